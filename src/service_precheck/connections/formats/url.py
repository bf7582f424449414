"""Split `SCHEME://USER:PASSWORD@HOST:PORT,HOST/PATH?QUERY` (RFC 3986), also for JDBC and R2DBC."""

import re
from collections.abc import Callable
from typing import NamedTuple

from service_precheck.connections.connection import Parts
from service_precheck.connections.kinds import Format, Kind
from service_precheck.connections.text import Text
from service_precheck.core.errors import InvalidInput, invalid
from service_precheck.core.secret_names import password_start
from service_precheck.core.secrets import Password
from service_precheck.core.text import percent_decoded
from service_precheck.net.addresses import is_address

from . import credentials


class Url(NamedTuple):
    """The pieces of a URL, not yet decoded. The path starts with its slash."""

    userinfo: Text
    hosts: Text
    path: Text
    query: Text


def cut(text: Text, kind: Kind) -> Url:
    """Cut the text after `://`. Raises UsageError if its credentials have several readings."""
    start = credentials.hosts_start(text.outline, kind)
    address, query = text[start:].cut("?")
    hosts, _ = address.cut("/")
    if any(":" in host and is_address(host) for host in hosts.outline.split(",")):
        raise invalid("an IPv6 address needs brackets", "write [ADDRESS]:PORT", part=hosts.outline)
    return Url(text[: max(start - 1, 0)], hosts, address[len(hosts.outline) :], query)


def split(text: Text, kind: Kind) -> Parts:
    """Return the parts of a driver's URL, from the text after its prefix. Raises UsageError."""
    mode = ""
    if kind.format in (Format.JDBC, Format.R2DBC):
        mode, text = _without_mode(text)
    decode: Callable[[str], str] = percent_decoded
    if kind.format is Format.JDBC and kind.driver == "mariadb":
        decode = str
    elif kind.format is Format.JDBC and kind.service in ("mysql", "postgresql"):
        if kind.service == "mysql":
            # Connector/J trims the database and each parameter, so YAML may fold its URL.
            text = Text.join(text.split(r" +(?=[?&])|(?<=[?&]) +"))
        text = text.replace("+", " ")
    url = cut(text, kind)
    user, password = url.userinfo.cut(":")
    query = _with_spaces(url.query, kind)
    return Parts(
        kind,
        hosts=tuple(filter(None, url.hosts.joined().split(","))),
        user=user.joined(decode),
        password=Password(password.joined(decode)),
        database=url.path[1:].joined(decode),
        segments=tuple(segment.joined(decode) for segment in url.path[1:].split("/")),
        parameters=parameters(query, decode),
        mode=mode,
        problems=credentials.problems(url.userinfo.outline, kind) + query_problems(query, kind),
        notes=credentials.notes(url.userinfo.outline, kind),
    )


def _with_spaces(query: Text, kind: Kind) -> Text:
    """Return a query with a space in place of each + that its driver reads as one.

    SQLAlchemy, asyncpg, node-postgres and Prisma decode a query like a form, but libpq does not.
    """
    is_sql_url = kind.format is Format.URL and kind.service in ("mysql", "postgresql")
    if kind.service == "redis" or (is_sql_url and kind.driver):
        return query.replace("+", " ")
    if not is_sql_url:
        return query
    pairs = query.split("(?=&)")
    return Text.join(
        [pair.replace("+", " ") if _is_not_for_libpq(pair.outline) else pair for pair in pairs]
    )


def _is_not_for_libpq(pair: str) -> bool:
    """Return True for a parameter that libpq lacks, and for options that fail with a literal +."""
    name, _, value = pair.removeprefix("&").partition("=")
    if name == "options":
        return bool(re.search(r"^(-\w)?\+|\+(-|%2[Dd]|$)", value))
    return name.lower() in ("search_path", "currentschema", "schema")


def _without_mode(text: Text) -> tuple[str, Text]:
    """Return the mode in `replication://a,b/shop`, and the text after the slashes."""
    if found := re.match(r"(?:([^/?]*):)?//", text.outline):
        return found[1] or "", text[found.end() :]
    # `jdbc:postgresql:shop` names only a database.
    return "", text if text.outline.startswith("/") else Text.join([Text("/"), text])


def parameters(query: Text, decode: Callable[[str], str]) -> tuple[tuple[str, str], ...]:
    """Return the names and values in a query."""
    pairs = (pair.cut("=") for pair in query.split("&") if pair)
    return tuple((name.joined(decode), value.joined(decode)) for name, value in pairs)


def query_problems(query: Text, kind: Kind) -> tuple[InvalidInput, ...]:
    """Return an error if a parameter would vanish, for example in the value of another one."""
    if kind.service == "mongodb" and ";" in query:
        # PyMongo accepts it between parameters, but other drivers do not.
        advice = "write & between parameters, or %3B in a value"
        return (InvalidInput("the URL's query contains a semicolon", advice),)
    for pair in query.split("&"):
        if "=" not in pair and "=" in pair.joined():
            advice = "write each name in the target, as in ?sslmode=env(MODE)"
            return (InvalidInput("a variable cannot contain whole parameters", advice),)
        before, _, after = pair.outline.partition("?")
        # A password may contain any text, and some drivers do not decode it.
        if "=" in after and not password_start(before):
            advice = "write & between parameters, or %3F in a value"
            return (InvalidInput("the URL contains a second ?", advice),)
    return ()

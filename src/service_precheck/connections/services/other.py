"""Read `HOST:PORT`, and the URLs without a reader of their own, such as `http://` or `mssql://`.

Their paths and queries stay encoded, because the server or the probe interprets them.
"""

import re
from functools import partial
from urllib.parse import quote

from service_precheck.connections.connection import Connection, Unsupported
from service_precheck.connections.formats import credentials, url
from service_precheck.connections.hosts import Host, checked_port, read_host
from service_precheck.connections.kinds import Format, Kind, is_dialect
from service_precheck.connections.text import Text, strictly_decoded
from service_precheck.core.errors import InvalidInput, UsageError, invalid
from service_precheck.core.secrets import Password

# Besides letters, digits and `_.-~`, these characters of a variable's value stay as they are.
_IN_QUERY = "!\"'()*,<>[\\]^`{|}"
_IN_PATH = "!\"&'()+,/:;<=>\\]^`|}"


def read(text: Text, kind: Kind) -> Connection:
    """Return what the text after the prefix requires. Raises UsageError."""
    if kind.format is Format.BARE and ("@" in text or "?" in text):
        raise invalid("credentials and parameters need a scheme")
    parts = url.cut(text, kind)
    if kind.scheme.startswith("oracle") and parts.hosts.outline.startswith("("):
        # SQLAlchemy takes a descriptor only as a parameter.
        descriptor = Text.join([parts.hosts, parts.path]).joined(value=quote)
        dsn = Text(f"dsn={quote(descriptor, safe='%&=')}" + ("&" if parts.query else ""))
        parts = url.Url(parts.userinfo, Text(), Text(), Text.join([dsn, parts.query]))
    problems = list(credentials.problems(parts.userinfo.outline, kind))
    user = password = ""
    try:
        user, password = (part.joined(strictly_decoded) for part in parts.userinfo.cut(":"))
    except UsageError as error:
        problems += error.errors
    path, query = _encoded(parts.path, _IN_PATH), _encoded(parts.query, _IN_QUERY)
    if kind.scheme.startswith("mssql"):
        # People rarely encode the spaces in `driver=ODBC Driver 18 for SQL Server`.
        query = re.sub(r"(?i)(?<=driver=)[\w {}.]+(?=[&;]|$)", lambda name: quote(name[0]), query)
    if found := re.search("[^!-~].*", path + query):
        problem = "the path or query contains a space or a character that is not ASCII"
        advice = "percent-encode it, as in %20 for a space"
        problems.append(InvalidInput(problem, advice, part=found[0]))
    return Connection(
        kind.scheme,
        _hosts(parts.hosts.joined(), kind.scheme),
        user=user,
        password=Password(password),
        path=path,
        query=query,
        unsupported=tuple(map(Unsupported, problems)),
    )


def _encoded(text: Text, safe: str) -> str:
    # The gate never sends a fragment, so a # in a variable's URL is ordinary text.
    return text.joined(lambda syntax: syntax.replace("#", "%23"), partial(quote, safe=safe))


def _hosts(text: str, scheme: str) -> tuple[Host, ...]:
    if scheme.startswith("mssql"):
        # Microsoft's tools write a comma before the port.
        text = re.sub(r",(?=\d+$)", ":", text)
    instance = "\\" in text and re.fullmatch(r"([\w.-]+\\\w+)(?::(\d+))?", text)
    if instance and is_dialect(scheme):
        return (Host(instance[1], checked_port(instance[2] or "")),)
    return tuple(map(read_host, text.split(","))) if text else ()

"""Split a connection string of .NET, and find its protocol.

See "Connection string syntax" in ADO.NET's documentation. Any word may be a part of a password, so
messages contain only our own keywords and the numbers of settings.
"""

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from service_precheck.connections.connection import Parts
from service_precheck.connections.demands import OFF, cannot_honour, may_demand
from service_precheck.connections.kinds import Format, Kind
from service_precheck.connections.text import Text
from service_precheck.core.errors import InvalidInput, invalid, port_only
from service_precheck.core.secret_names import password_start

from .dotnet_keywords import (
    DATABASES,
    OF_OTHER_APIS,
    OF_WINDOWS,
    PROTOCOLS,
    REDIS,
    UNKNOWN_PROTOCOL,
    WIDESPREAD,
    Keywords,
    plain,
)

# `NAME=VALUE;`. Inside quotes, a doubled quote means one quote. A doubled = belongs to the name.
_SETTING = re.compile(
    r"(?P<name>[\w -]++)=(?!=) *+"
    r"""(?P<value>"(?>(?:[^"]|"")*)"|'(?>(?:[^']|'')*)'|(?!["'])[^;]*+) *+(?:;[; ]*+|\Z)"""
)
_HOW_TO_NAME = (
    "start the target with dotnet:postgresql:, dotnet:mysql:, dotnet:sqlserver: or dotnet:redis:, "
    "as in dotnet:postgresql:env(NAME)"
)


class _Setting(NamedTuple):
    """A keyword as in `Keywords`, its value, and its position from 1.

    A host of Redis has no keyword. `has_password` means that the value contains `password=`.
    """

    keyword: str
    value: str
    number: int
    has_password: bool = False

    def __repr__(self) -> str:
        return self.place

    @property
    def place(self) -> str:
        return f"part {self.number} of the connection string"


def split(text: Text, kind: Kind) -> Parts:
    """Return the parts of the text after the prefix, all as parameters. Raises UsageError.

    The parameters have the names in `Keywords.parameters`. The last value counts, and an empty one
    means the default. The scheme or the prefix of `kind` may name the protocol.
    """
    named = kind.scheme or kind.prefix.removeprefix("dotnet:").removesuffix(":")
    if named and named not in PROTOCOLS:
        raise invalid("the protocol after dotnet: is unknown", _HOW_TO_NAME)
    problems: list[InvalidInput] = []
    if kind.format is Format.DOTNET_REDIS:
        settings = _between_commas(text, problems)
        protocol = named or _protocol_of(settings, {"redis": REDIS})
    else:
        settings = _between_semicolons(text)
        protocol = named or _protocol_of(settings, DATABASES)
    keywords = PROTOCOLS.get(protocol, UNKNOWN_PROTOCOL)
    values, others = {}, {}
    for setting in settings:
        if name := keywords.parameter(setting.keyword):
            values[name] = setting.value
        else:
            others[setting.keyword] = setting
    parameters = {name: value for name, value in values.items() if value}
    unused = [setting for setting in others.values() if setting.value]
    problems += _problems(settings, keywords)
    problems += filter(None, (_reason_not_to_ignore(setting, keywords) for setting in unused))
    if "host" not in parameters:
        advice = "add Server=HOST, or HOST for Redis"
        problems.append(InvalidInput("the connection string names no server", advice))
    return Parts(
        kind._replace(scheme=keywords.service),
        parameters=tuple(parameters.items()),
        problems=tuple(problems),
        notes=tuple(
            f"the gate does not know {setting.place}, and ignores it"
            for setting in unused
            if not keywords.accepts(setting.keyword)
        ),
    )


def _between_semicolons(text: Text) -> list[_Setting]:
    settings: list[_Setting] = []
    outline = text.outline
    position = len(outline) - len(outline.lstrip("; "))
    while position < len(outline):
        number = len(settings) + 1
        found = _SETTING.match(outline, position)
        if not found:
            raise invalid(
                f"part {number} of the connection string is not valid",
                'write NAME=VALUE, or NAME="VALUE" if the value has a semicolon, a = or a quote, '
                "and %23 for a #",
            )
        keyword, value = plain(text.group(found, "name").joined()), text.group(found, "value")
        has_password = password_start(value.outline) > 0
        settings.append(_Setting(keyword, _unquoted(value), number, has_password))
        position = found.end()
    return settings


def _unquoted(value: Text) -> str:
    quote = value.outline[:1]
    if quote in ("'", '"'):
        return value[1:-1].joined(lambda syntax: syntax.replace(quote * 2, quote))
    return value.strip().joined()


def _between_commas(text: Text, problems: list[InvalidInput]) -> list[_Setting]:
    """Split a string for Redis, which has no quotes. Its hosts become one setting."""
    hosts = []
    settings: list[_Setting] = []
    follows_password = False
    for number, part in enumerate(text.split(","), 1):
        name, value = (word.strip() for word in part.cut("="))
        if "=" in part:
            has_password = password_start(value.outline) > 0
            settings.append(_Setting(plain(name.joined()), value.joined(), number, has_password))
            follows_password |= settings[-1].keyword.endswith("password")
        elif name and follows_password:
            problem = "a host follows the password, so it may be a part of the password"
            advice = "write the hosts first, and use a password without a comma"
            problems.append(InvalidInput(problem, advice))
            break
        elif name:
            hosts.append(name.joined())
    return [*settings, _Setting("host", ",".join(hosts), 1)]


def possible_databases(text: Text) -> set[str]:
    """Return the protocols whose drivers accept a string without a prefix. Raises UsageError."""
    possible, _ = _fitting(_between_semicolons(text), DATABASES)
    return possible


def _protocol_of(settings: list[_Setting], protocols: Mapping[str, Keywords]) -> str:
    """Return the only protocol that fits all settings if one of them is evidence, or else ""."""
    possible, has_evidence = _fitting(settings, protocols)
    return possible.pop() if len(possible) == 1 and has_evidence else ""


def _fitting(settings: list[_Setting], protocols: Mapping[str, Keywords]) -> tuple[set[str], bool]:
    """Return the protocols that fit all settings, and whether one of the settings is evidence."""
    possible = set(protocols)
    has_evidence = False
    for keyword, value, *_ in settings:
        accepting = {name for name, known in protocols.items() if known.accepts(keyword)}
        if shown := {name for name in accepting if protocols[name].is_sign(keyword, value)}:
            possible &= shown
            has_evidence = True
        elif accepting:
            possible &= accepting
            has_evidence |= keyword not in WIDESPREAD
    return possible, has_evidence


def _problems(settings: list[_Setting], keywords: Keywords) -> Iterator[InvalidInput]:
    """Yield the reasons not to trust the string as a whole."""
    if any(setting.keyword in OF_OTHER_APIS for setting in settings):
        yield InvalidInput(
            "the gate does not read the connection strings of ODBC or OLE DB",
            "write a URL like SCHEME://USER@HOST:PORT/DATABASE#password-env=VARIABLE",
        )
    if keywords is UNKNOWN_PROTOCOL:
        problem = "this .NET connection string does not show which kind of server it is for"
        yield InvalidInput(problem, _HOW_TO_NAME)
    for setting in settings:
        if setting.has_password and not keywords.parameter(setting.keyword).endswith("password"):
            yield InvalidInput(f"the password is inside {setting.place}", "separate the two")


def _reason_not_to_ignore(setting: _Setting, keywords: Keywords) -> InvalidInput | None:
    """Return an error if the gate might open too early, or be less careful, without a setting."""
    keyword, is_on = setting.keyword, setting.value.lower() not in OFF
    if re.search("#[a-z-]+=", setting.value):
        advice = "write options after env(NAME), not in its value"
        return InvalidInput(f"{setting.place} contains an option", advice)
    if keyword in OF_WINDOWS and is_on:
        advice = (
            f"use User ID= and Password= instead, or {port_only('credentials or the database')}"
        )
        return InvalidInput("the gate does not support Windows authentication", advice)
    if keywords.accepts(keyword):
        is_unsupported = is_on and keyword in keywords.unsupported.split()
        return cannot_honour(f"{keyword}=") if is_unsupported else None
    if may_demand(keyword, setting.value):
        return cannot_honour(setting.place)
    if any(known.parameter(keyword) for known in PROTOCOLS.values()):
        problem = f"{setting.place} is for the driver of another protocol"
        return InvalidInput(problem, "use this driver's keyword")
    return None


def contains_setting(text: str, kind: Kind) -> bool:
    """Return True for a text such as `name=db;SSL Mode=VerifyFull`, after a string of this kind."""
    separator = "," if kind.format is Format.DOTNET_REDIS else ";"
    names = re.findall(rf"{separator}([\w -]++)=", text)
    return any(known.accepts(plain(name)) for name in names for known in PROTOCOLS.values())

"""Split a connection string of .NET, and find its protocol. The functions raise UsageError.

See "Connection string syntax" in ADO.NET's documentation. Any word may be a part of a password, so
messages contain only our own keywords and the numbers of settings.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field

from service_precheck.core.errors import UsageError, invalid, port_only
from service_precheck.core.text import percent_decoded
from service_precheck.targets.drivers.demands import OFF, cannot_honour, may_demand
from service_precheck.targets.drivers.driver_urls import is_dotnet_redis, literal

from .keywords import DATABASES, OF_OTHER_APIS, OF_WINDOWS, PROTOCOLS, REDIS, WIDESPREAD, Keywords

# `NAME=VALUE;`. Inside quotes, a doubled quote means one quote. A doubled = belongs to the name.
_SETTING = re.compile(
    r"([\w -]++)=(?!=) *+"
    r"""("(?>(?:[^"]|"")*)"|'(?>(?:[^']|'')*)'|(?!["'])[^;]*+) *+(?:;[; ]*+|\Z)"""
)
_PASSWORD = re.compile(r"(?i)(password|passwd|pwd|psw)\s*=")
_HOW_TO_NAME = (
    "start the target with dotnet:postgresql:, dotnet:mysql:, dotnet:sqlserver: or dotnet:redis:, "
    "as in dotnet:postgresql:env(NAME)"
)


@dataclass(frozen=True, repr=False)
class Setting:
    """A keyword as in `Keywords`, its decoded value, and its position from 1."""

    keyword: str
    value: str
    number: int


@dataclass(repr=False)
class ConnectionString:
    """A key of `PROTOCOLS`, the parameters that have a value, and notes for the log."""

    protocol: str
    parameters: dict[str, str] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)


def read(text: str) -> ConnectionString:
    """Return the content of a connection string, which may follow `dotnet:PROTOCOL:`."""
    is_redis = is_dotnet_redis(text)
    protocol = ""
    if named := re.match("dotnet:([A-Za-z]+):", text):
        protocol, text = named[1], text[named.end() :]
        if protocol not in PROTOCOLS:
            raise invalid("the protocol after dotnet: is unknown", _HOW_TO_NAME)
    settings = _split_at_commas(text) if is_redis else split_at_semicolons(text)
    if any(setting.keyword in OF_OTHER_APIS for setting in settings):
        raise invalid(
            "the gate does not read the connection strings of ODBC or OLE DB",
            "write a URL like SCHEME://USER@HOST:PORT/DATABASE#password-env=VARIABLE",
        )
    if not protocol:
        protocol = protocol_of(settings, {"redis": REDIS} if is_redis else DATABASES)
    if not protocol:
        raise invalid(
            "this .NET connection string does not show which kind of server it is for", _HOW_TO_NAME
        )
    return _interpret(settings, protocol)


def reject_settings_in(options: list[str], protocol: str) -> None:
    """Reject `#name=db;SSL Mode=VerifyFull`, where the setting would be a part of the name."""
    separator = "," if protocol == "redis" else ";"
    for option in options:
        for name in re.findall(rf"{separator}([\w -]++)=", option):
            if PROTOCOLS[protocol].accepts(plain(name)):
                raise invalid(
                    "a setting follows a #", "write options last, and %23 for a # in a value"
                )


def plain(word: str) -> str:
    """Return a word in lower case, without spaces, hyphens or underscores."""
    return re.sub("[ _-]", "", word.lower())


def split_at_semicolons(text: str) -> list[Setting]:
    """Return the settings in a string for a database."""
    settings: list[Setting] = []
    rest = literal(text).lstrip("; ")
    while rest:
        number = len(settings) + 1
        found = _SETTING.match(rest)
        if not found:
            raise invalid(
                f"{_place(number)} is not valid",
                'write NAME=VALUE, or NAME="VALUE" if the value has a semicolon, a = or a quote, '
                "and %23 for a #",
            )
        settings.append(Setting(plain(found[1]), percent_decoded(_unquoted(found[2])), number))
        rest = rest[found.end() :]
    return settings


def _unquoted(value: str) -> str:
    if value.startswith(("'", '"')):
        return value[1:-1].replace(value[0] * 2, value[0])
    return value.strip()


def _split_at_commas(text: str) -> list[Setting]:
    """Split a string for Redis, which has no quotes. Its hosts become one setting."""
    hosts = []
    settings: list[Setting] = []
    follows_password = False
    for number, part in enumerate(literal(text).split(","), 1):
        name, equals, value = (percent_decoded(word.strip()) for word in part.partition("="))
        if equals:
            settings.append(Setting(plain(name), value, number))
            follows_password |= plain(name).endswith("password")
        elif name and follows_password:
            raise invalid(
                "a host follows the password, so it may be a part of the password",
                "write the hosts first, and use a password without a comma",
            )
        elif name:
            hosts.append(name)
    return [*settings, Setting("host", ",".join(hosts), 1)]


def protocol_of(settings: list[Setting], protocols: Mapping[str, Keywords] = DATABASES) -> str:
    """Return the only protocol that fits all settings if one of them is evidence, or else ""."""
    possible = set(protocols)
    has_evidence = False
    for setting in settings:
        accepting = {name for name, known in protocols.items() if known.accepts(setting.keyword)}
        if shown := {name for name in accepting if _is_sign(setting, protocols[name])}:
            possible &= shown
            has_evidence = True
        elif accepting:
            possible &= accepting
            has_evidence |= setting.keyword not in WIDESPREAD
    return possible.pop() if len(possible) == 1 and has_evidence else ""


def _is_sign(setting: Setting, keywords: Keywords) -> bool:
    pattern = keywords.signs.get(keywords.parameter(setting.keyword))
    return bool(pattern and re.fullmatch(pattern, setting.value.lower()))


def _interpret(settings: list[Setting], protocol: str) -> ConnectionString:
    """Turn settings into parameters. The last value counts, and an empty one means the default."""
    keywords = PROTOCOLS[protocol]
    found = ConnectionString(protocol)
    unused = {}
    for setting in settings:
        name = keywords.parameter(setting.keyword)
        if _PASSWORD.search(setting.value) and not name.endswith("password"):
            raise invalid(f"the password is inside {_place(setting.number)}", "separate the two")
        if not name:
            unused[setting.keyword] = setting
        elif setting.value:
            found.parameters[name] = setting.value
        else:
            found.parameters.pop(name, "")
    for setting in unused.values():
        if setting.value:
            found.notes += _ignore(setting, keywords)
    if "host" not in found.parameters:
        raise invalid("the connection string names no server", "add Server=HOST, or HOST for Redis")
    return found


def _ignore(setting: Setting, keywords: Keywords) -> list[str]:
    """Return the notes for a setting that the gate does not use, unless it may demand security."""
    place = _place(setting.number)
    if re.search("#[a-z-]+=", setting.value):
        raise invalid(
            f"{place} contains an option", "write options after env(NAME), not in its value"
        )
    if setting.keyword in OF_WINDOWS and setting.value.lower() not in OFF:
        raise invalid(
            "the gate does not support Windows authentication",
            f"use User ID= and Password= instead, or {port_only('credentials or the database')}",
        )
    if setting.keyword in keywords.unsupported.split() and setting.value.lower() not in OFF:
        raise UsageError(cannot_honour(f"{setting.keyword}="))
    if keywords.accepts(setting.keyword):
        return []
    if may_demand(setting.keyword, setting.value):
        raise UsageError(cannot_honour(place))
    if any(known.parameter(setting.keyword) for known in PROTOCOLS.values()):
        # Without this port, user or database, the gate might open too early.
        raise invalid(f"{place} is for the driver of another protocol", "use this driver's keyword")
    return [f"the gate does not know {place}, and ignores it"]


def _place(number: int) -> str:
    return f"part {number} of the connection string"

"""Find the place of a variable in an address, from the typed text before and after it.

The place decides what a value can do. As an address, it goes to a format's reader, and may bring
hosts and parameters along. Anywhere else, it is one field, so a `@` in a password stays there.

This runs before any value is known, and the address need not even be complete: `env(URL)?a=env(B)`.
So it cannot use the formats' readers, and is a second, much smaller parser. It only has to tell a
field from an address. If it takes a field for an address, the value can add settings.

**To add a format,** add a case to `place_between`, and an example to `test_places.py`. That test
checks that this module and the readers agree on each field of each format.

| the variable is | in | place |
|---|---|---|
| before the end of the scheme | `env(URL)`, `clickhouse+env(URL)` | ADDRESS |
| after `NAME=` | `host=env(A)`, `env(URL)&x=env(A)`, `db/shop?x=env(A)` | SETTING, PARAMETER |
| after `NAME=`, with a name like `password` | `host=db password=env(A)` | PASSWORD |
| between two settings | `host=db env(A)` | ADDRESS |
| before the `@` that precedes the hosts | `mysql://env(A):env(B)@db` | USER, PASSWORD |
| after a `/`, or in a scheme without hosts | `http://api/env(A)`, `file://env(A)` | PATH |
| anywhere else | `mysql://env(A)/shop`, `mysql://env(A)` | HOST, ADDRESS |

`before` and `after` are outlines, in which another variable is one letter.
"""

import re
from typing import NamedTuple

from service_precheck.connections.kinds import Format, kind_of
from service_precheck.core.secret_names import is_secret, password_start
from service_precheck.targets import schemes
from service_precheck.targets.target import Form

from .template import Place


class Location(NamedTuple):
    """A place, and the name of the parameter or the setting whose value is there, if any."""

    place: Place
    parameter: str = ""


_ADDRESS, _PATH = Location(Place.ADDRESS), Location(Place.PATH)
# In `env(STRING);Database=` and `env(URL)&password=`, only the separator shows the format.
_AFTER_VARIABLE = r"[^?/ &;,]*+(?P<separator>[ &;,])[^?=]*+="
# A backslash with its character, or a whole value like `='a b'`, `="a;b"` or `={a;b}`
_QUOTED = r"""\\.|= *(?:'(?:\\.|[^\\'])*'|"[^"]*"|\{[^}]*\})"""
# The start of a value in quotes or braces, or a backslash at the very end
_OPEN_QUOTE = r"""= *['"{]|\\$"""


def place_between(before: str, after: str) -> Location:
    """Return the location of the variable between two outlines."""
    kind = kind_of(f"{before}_{after}")
    if len(before) < len(kind.prefix):
        return _ADDRESS
    before = before[len(kind.prefix) :]
    match kind.format:
        case Format.LIBPQ:  # host=db dbname=shop
            return _in_settings(before, " ")
        case Format.PDO | Format.DOTNET:  # Host=db;Database=shop
            return _in_settings(before, ";")
        case Format.DOTNET_REDIS:  # cache:6379,ssl=true
            return _in_settings(before, ",")
        case Format.SQL_SERVER if ";" in before:  # jdbc:sqlserver://db;databaseName=shop
            return _in_settings(before, ";")
        case Format.BARE if found := re.match(_AFTER_VARIABLE, before):
            return _in_settings(before, found["separator"])
        case Format.ORACLE:  # jdbc:oracle:thin:app/secret@db:1521/shop
            return _in_oracle(before, after)
        case Format.GO if "@tcp(" in after or "@unix(" in after:  # app:secret@tcp(db:3306)/shop
            return _in_credentials(before, ":")
        case Format.URL if _has_no_hosts(kind.scheme):  # file:///run/done
            return _PATH
        case Format.JDBC | Format.R2DBC:  # jdbc:mysql:replication://db/shop
            return _in_url(before.split("//", 1)[-1], after, has_scheme=True)
        case _:
            return _in_url(before, after, has_scheme=bool(kind.prefix))


def _has_no_hosts(name: str) -> bool:
    scheme = schemes.built_in(name)
    return scheme is not None and scheme.form in (Form.PATH, Form.OBJECT)


def _in_url(before: str, after: str, *, has_scheme: bool) -> Location:
    """Return a location in `USER:PASSWORD@HOST/PATH?NAME=VALUE`."""
    precedes_hosts = re.match("[^/?]*@", after)
    follows_hosts = re.search("[/?]", before.rpartition("://")[2])
    if precedes_hosts and not follows_hosts:
        return _in_credentials(before, ":")
    if "?" in before:
        last_parameter = before.partition("?")[2].rpartition("&")[2]
        return _in_value_of(last_parameter.partition("=")[0], Place.PARAMETER)
    if "/" in before or before.endswith("unix("):
        return _PATH
    # Without a typed path, the value may bring its own: `postgresql://env(REST)`.
    has_typed_path = re.search("[/?;]", after)
    return Location(Place.HOST) if has_scheme and has_typed_path else _ADDRESS


def _in_credentials(before: str, separator: str) -> Location:
    """Return a location in a user and a password, with the separator between them."""
    return Location(Place.PASSWORD if separator in before else Place.USER)


def _in_oracle(before: str, after: str) -> Location:
    if "@" in after:
        return _in_credentials(before, "/")
    return _in_url(before, after, has_scheme=False) if "?" in before else _ADDRESS


def _in_settings(before: str, separator: str) -> Location:
    """Between two settings, a variable may contain whole settings. After `NAME=`, it may not."""
    # A separator inside a finished value must not count.
    unquoted = re.sub(_QUOTED, "=_", before)
    # libpq allows a space between the = and its value.
    last_setting = re.sub("= +$", "=", unquoted).rpartition(separator)[2]
    if "=" not in last_setting and not re.search(_OPEN_QUOTE, unquoted):
        return _ADDRESS
    before_equals = unquoted.rpartition("=")[0].rstrip()
    return _in_value_of(re.split("[ &;,]", before_equals)[-1], Place.SETTING)


def _in_value_of(name: str, place: Place) -> Location:
    is_password = is_secret(name) or password_start(f"{name}=")
    return Location(Place.PASSWORD if is_password else place, name)

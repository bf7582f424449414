"""Find the place of a variable in an address, from the typed text before and after it.

This runs before any value is known, and the address need not even be complete: `env(URL)?a=env(B)`.
So it cannot use the formats' readers. It only has to tell a field from an address. If it takes a
field for an address, the value can add settings. `test_places.py` guards against this: it checks
that this module and the readers agree on each field of each format. Add a new format there.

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

from service_precheck.connections.kinds import Format, kind_of
from service_precheck.core.secret_names import is_secret, password_start
from service_precheck.targets import schemes
from service_precheck.targets.target import Form

from .template import Place

# The character between two settings.
_SEPARATORS = {Format.LIBPQ: " ", Format.PDO: ";", Format.DOTNET: ";", Format.DOTNET_REDIS: ","}
# Only the value shows the format, as in `env(STRING);Database=` or `env(URL)&password=`.
_AFTER_VARIABLE = r"[^?/ &;,]*+(?P<separator>[ &;,])[^?=]*+="
# A backslash with its character, or a whole value in quotes or braces.
_QUOTED = r"""\\.|= *(?:'(?:\\.|[^\\'])*'|"[^"]*"|\{[^}]*\})"""


def place_between(before: str, after: str) -> tuple[Place, str]:
    """Return the place, and the name of the parameter or setting whose value it is in, or ""."""
    kind = kind_of(f"{before}_{after}")
    rest = before[len(kind.prefix) :]
    if len(before) < len(kind.prefix):
        return Place.ADDRESS, ""
    if kind.format in _SEPARATORS:
        return _in_settings(rest, _SEPARATORS[kind.format])
    if kind.format is Format.ORACLE:
        return _in_oracle(rest, after)
    if kind.format is Format.GO and ("@tcp(" in after or "@unix(" in after):
        return _in_credentials(rest), ""
    scheme = schemes.built_in(kind.scheme) if kind.format is Format.URL else None
    if scheme and scheme.form in (Form.PATH, Form.OBJECT):
        return Place.PATH, ""
    if kind.format in (Format.JDBC, Format.R2DBC):
        rest = rest.split("//", 1)[-1]
    if kind.format is Format.SQL_SERVER and ";" in rest:
        return _in_settings(rest, ";")
    if kind.format is Format.BARE and (found := re.match(_AFTER_VARIABLE, rest)):
        return _in_settings(rest, found["separator"])
    return _in_url(rest, after, has_scheme=bool(kind.prefix))


def _in_url(before: str, after: str, *, has_scheme: bool) -> tuple[Place, str]:
    _, mark, query = before.partition("?")
    if re.match("[^/?]*@", after) and not re.search("[/?]", before.rpartition("://")[2]):
        return _in_credentials(before), ""
    if mark:
        return _value_of(query.rpartition("&")[2].partition("=")[0], Place.PARAMETER)
    if "/" in before or before.endswith("unix("):
        return Place.PATH, ""
    # Without a typed path, the value may bring its own: `postgresql://env(REST)`.
    return Place.HOST if has_scheme and re.search("[/?;]", after) else Place.ADDRESS, ""


def _in_credentials(before: str) -> Place:
    return Place.PASSWORD if ":" in before else Place.USER


def _in_oracle(before: str, after: str) -> tuple[Place, str]:
    if "@" in after:
        return Place.PASSWORD if "/" in before else Place.USER, ""
    return _in_url(before, after, has_scheme=False) if "?" in before else (Place.ADDRESS, "")


def _in_settings(before: str, separator: str) -> tuple[Place, str]:
    """Between two settings, a variable may contain whole settings. After `NAME=`, it may not."""
    unquoted = re.sub(_QUOTED, "=_", before)
    has_open_quote = re.search(r"""= *['"{]|\\$""", unquoted)
    # libpq allows a space between the = and its value.
    last = re.sub("= +$", "=", unquoted).rpartition(separator)[2]
    if "=" not in last and not has_open_quote:
        return Place.ADDRESS, ""
    name = re.split("[ &;,]", unquoted.rpartition("=")[0].rstrip())[-1]
    return _value_of(name, Place.SETTING)


def _value_of(name: str, place: Place) -> tuple[Place, str]:
    return Place.PASSWORD if is_secret(name) or password_start(f"{name}=") else place, name

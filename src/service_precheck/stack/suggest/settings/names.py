"""Group variables by their names. `SHOP_DB_HOST` and `SHOP_DB_USER` share a stem."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from service_precheck.stack.model.containers.settings import Meaning, key_named, letters

_LOGIN_VARIABLE = re.compile(
    r"""(?P<stem>\w{0,200}?) _*+
    (?: (?P<user> USER(?:_?NAME)? )
      | (?P<password> PASS(?:W(?:OR)?D)? | PWD ) (?:_FILE)?
      | (?P<database> DATABASE | DB | DBNAME | NAME | VHOST )
    )""",
    re.IGNORECASE | re.VERBOSE,
)
# The end of the letters of `SHOP_CONNECTION_STRING`.
_CONNECTION_STRING = re.compile("conn(?:ection)?(?:string)?$")
# `--user app` or `--username=app` in a command.
USER_OPTION = re.compile(r"\s--user(?:name)?[= ](\w[\w.-]*)(?!\S)")


@dataclass
class LoginVariables:
    """The names of the variables for one login. A part without a variable is ""."""

    user: str = ""
    password: str = ""
    database: str = ""


def logins_by_stem(names: Iterable[str]) -> dict[str, LoginVariables]:
    """Return the logins among some variables, by a stem such as `shop_db`."""
    logins: dict[str, LoginVariables] = {}
    for name in names:
        match = _LOGIN_VARIABLE.fullmatch(name)
        if not match:
            continue
        login = logins.setdefault(match["stem"].lower(), LoginVariables())
        if match["user"]:
            login.user = name
        elif match["password"]:
            login.password = name
        else:
            login.database = name
    return logins


def password_stem(name: str) -> str | None:
    """Return `shop_db` for `SHOP_DB_PASSWORD`, or None if a variable is not a password."""
    match = _LOGIN_VARIABLE.fullmatch(name)
    if match and match["password"]:
        return match["stem"].lower()
    return None


def stem_of(address: str) -> str:
    """Return the letters that an address shares with its settings: `shopdb` for `SHOP_DB_HOST`."""
    key = key_named(address.removesuffix("_FILE"))
    if key.meaning is Meaning.HOST:
        return letters(key.stem)
    return _CONNECTION_STRING.sub("", letters(address))


def words_in(name: str) -> list[str]:
    """Return the words of a name in any style, in lower case."""
    return [word.lower() for word in re.findall(r"[A-Z]?[a-z\d]+|[A-Z\d]+(?![a-z])", name)]

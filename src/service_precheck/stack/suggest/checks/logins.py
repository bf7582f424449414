"""Find the logins that a client may use, and write them as a target needs them."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace

from service_precheck.stack.model.containers.resolved import VARIABLE
from service_precheck.stack.model.containers.settings import letters
from service_precheck.stack.suggest.settings.client import ClientSettings
from service_precheck.stack.suggest.settings.files import mount_for
from service_precheck.stack.suggest.settings.names import (
    USER_OPTION,
    LoginVariables,
    logins_by_stem,
    stem_of,
)
from service_precheck.targets.target import quoted

# A name, or `$(VARIABLE)`.
_WORD = r"(?:[\w.-]+|\$\(\w+\))"
# A URL whose password, if it has one, is a variable: `postgres://app:$(PASSWORD)@db/shop`.
_LITERAL_URL = re.compile(
    rf"""://
    (?: (?P<user>{_WORD}?) : \$\( (?P<password>\w+) \) @ )?
    [^/@?;]++                               # the host and the port
    (?: / (?: (?P<database>{_WORD}) | / )? )?
    (?: [?;] [^@]{{0,2000}}+ )?             # the parameters
    $""",
    re.VERBOSE,
)


@dataclass(frozen=True)
class ClientLogin:
    """A login. `user` and `database` are encoded for a target, or `env(NAME)`, or ""."""

    user: str = ""
    password_variable: str = ""
    database: str = ""


NO_LOGIN = ClientLogin()


def possible_logins(client: ClientSettings) -> list[ClientLogin]:
    """Return the logins in all variables whose names fit the kind of server."""
    return [_in_variables(names, client) for names in client.logins.values()]


def own_login(client: ClientSettings) -> ClientLogin:
    """Return the login in the address. The variables with its stem provide the missing parts."""
    names = client.logins.get(client.stem, LoginVariables())
    login = _in_variables(names, client)
    if _may_be_for_other_server(names.password, client):
        login = replace(login, password_variable="")
    in_url = login_in_url(client)
    if in_url is None:
        return login
    if in_url.user:
        login = replace(login, user=in_url.user)
    if in_url.password_variable:
        login = replace(login, password_variable=in_url.password_variable)
    if in_url.database:
        login = replace(login, database=in_url.database)
    return login


def login_in_url(client: ClientSettings) -> ClientLogin | None:
    """Return the parts of a URL in the pod's own manifest, or None if we cannot take it apart."""
    if not client.has_one_url or client.address_variable.value_from:
        return None
    url = _LITERAL_URL.search(client.address_variable.value)
    if not url:
        return None
    user, password_variable, database = url.groups("")
    return ClientLogin(_word(user, client), password_variable, _word(database, client))


def _in_variables(names: LoginVariables, client: ClientSettings) -> ClientLogin:
    return ClientLogin(_value(names.user, client), names.password, _value(names.database, client))


def _word(word: str, client: ClientSettings) -> str:
    """Return a part of a URL, which may be `$(NAME)`, as a target needs it."""
    return VARIABLE.sub(lambda use: _value(use[1], client), word)


def _value(name: str, client: ClientSettings) -> str:
    """Return a user or a database if its variable is a literal, or else `env(NAME)`."""
    if not name:
        return ""
    variable = client.variables.get(name)
    if variable is None or variable.value_from or variable.path:
        return f"env({name})"
    return quoted(variable.value, b"/?,()")


def _may_be_for_other_server(password_variable: str, client: ClientSettings) -> bool:
    """Return True if another address may own the password that has this address's stem."""
    if not client.stem or client.neighbors.share(stem_of(client.address_name)):
        return True
    for name, scheme in client.neighbors.others.items():
        if f"$({password_variable})" in client.variable(name).value:
            return True
        # Our URL could contain its password, so a separate one more likely belongs to the other.
        is_rival = client.has_one_url and scheme == client.server.scheme
        if is_rival and not _has_own_password(name, client):
            return True
    return False


def _has_own_password(address_name: str, client: ClientSettings) -> bool:
    if "@" in client.variable(address_name).value:
        return True
    for stem, login in logins_by_stem(client.variables).items():
        if login.password and letters(stem) == stem_of(address_name):
            return True
    return False


def login_options(login: ClientLogin, client: ClientSettings) -> str:
    """Return the options for a login, or "" if the gate cannot share its password."""
    password_option = _password_option(login.password_variable, client)
    if not password_option:
        return ""
    if login.user:
        return f"#user={login.user}{password_option}"
    users = set(USER_OPTION.findall(" ".join(client.container.spec.words)))
    if len(users) == 1:
        return f"#user={users.pop()}{password_option}"
    return password_option


def _password_option(name: str, client: ClientSettings) -> str:
    path = client.variable(name).path
    if path:
        return f"#password-file={path}" if mount_for(path, client.container) else ""
    if name in client.shared:
        return f"#password-env={name}"
    return ""

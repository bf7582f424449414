"""Judge whether a server is a workload's own database, without which it cannot work."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from urllib.parse import unquote

from service_precheck.catalogue.lookup import login_rules
from service_precheck.catalogue.rows import Category
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.api.sources import EnvVar, SourceKind
from service_precheck.stack.model.containers.resolved import VARIABLE, as_started
from service_precheck.stack.model.containers.settings import letters, port_in
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import servers
from service_precheck.stack.suggest.settings.client import ClientSettings
from service_precheck.stack.suggest.settings.names import LoginVariables
from service_precheck.stack.suggest.settings.neighbors import named_servers
from service_precheck.stack.suggest.settings.variables import port_variable

from .server import ServerSettings

# The login in a URL, or in a string of Go's driver for MySQL.
_IN_URL = re.compile(r"(?:[\w+:]+://)?(?P<user>[^:/@]++)(?::(?P<password>.*))?@")
_IN_PARAMETER = re.compile(r"(?i)(?<![^?&; ])(?:user(?:name| id)?|uid)=(?P<user>[^&; ]+)")


@dataclass(frozen=True)
class _Login:
    """A login of the application. `secret` provides its password. An unknown part is ""."""

    user: str = field(repr=False)
    password: str = field(repr=False)
    secret: Reference | None


def is_own_database(client: ClientSettings, server: ServerSettings | None) -> bool:
    """Return True if the input has a database's server, and creates the client's login on it.

    This does not depend on whether the gate can use the login, too.
    """
    if server is None or client.server.category is not Category.DATABASE:
        return False
    if not client.edge.is_sure or not client.rules.is_shared:
        return False
    if _only_observes(client) or _has_guessed_port(client):
        return False
    return any(_is_created(login, client, server) for login in _logins(client))


def _only_observes(client: ClientSettings) -> bool:
    """Return True for an exporter, which must run to report that its database is down."""
    return "exporter" in client.container.spec.image_name


def _has_guessed_port(client: ClientSettings) -> bool:
    """Return True if the client's port is hidden, and an operator's Service may have another."""
    edge = client.edge
    if edge.port or edge.service is None or edge.service.is_complete:
        return False
    name = port_variable(client.address_name, client.container)
    return bool(name) and not port_in(client.container.reveal(name) or "")


def _is_dedicated(server: ServerSettings, client: ClientSettings) -> bool:
    """Return False if a client may use the administrator's login only to manage a server."""
    if server.container.workload.namespace != client.edge.client.namespace:
        return False
    return not _has_other_database(client)


def _has_other_database(client: ClientSettings) -> bool:
    """Return True if a workload names a second database. Two Services may lead to the same one."""
    stack = client.container.stack
    own = _backends(client.edge, stack)
    for edge, other in named_servers(client.container.workload, stack):
        if login_rules(other.scheme).database_needs_login and _backends(edge, stack) != own:
            return True
    return False


def _backends(edge: Edge, stack: Stack) -> list[Workload]:
    return servers(edge.service, stack) if edge.service else []


def _is_created(login: _Login, client: ClientSettings, server: ServerSettings) -> bool:
    is_admin = login.user == client.rules.built_in_user or login.user in server.accounts.root_users
    may_be_admin = is_admin or not login.user
    if may_be_admin and not _is_dedicated(server, client):
        return False
    if server.operated:
        return server.operated.creates_login(login.user, login.secret)
    if login.user in server.accounts.users:
        return True
    return may_be_admin and login.password in server.accounts.passwords


def _logins(client: ClientSettings) -> Iterator[_Login]:
    """Yield the login in the address, or else those in the variables that belong to it."""
    address = _expanded(client.address_name, client)
    if found := _IN_PARAMETER.search(address) or _IN_URL.match(address):
        password = unquote(found.groupdict("").get("password", ""))
        for name in (client.address_name, *VARIABLE.findall(client.address_variable.value)):
            yield _Login(unquote(found["user"]), password, _secret_of(name, client))
        return
    for names in _login_variables(client):
        user, password = _expanded(names.user, client), _expanded(names.password, client)
        if user or password:
            yield _Login(user, password, _secret_of(names.password, client))


def _login_variables(client: ClientSettings) -> list[LoginVariables]:
    own = client.logins.get(client.stem, LoginVariables())
    if client.stem and (own.user or own.password):
        return [own]
    if _has_other_database(client):
        return []
    is_taken = client.neighbors.share
    return [login for stem, login in client.logins.items() if not is_taken(letters(stem))]


def _expanded(name: str, client: ClientSettings) -> str:
    values = {other: variable.value for other, variable in client.variables.items()}
    return as_started(client.variable(name).value, values)


def _secret_of(name: str, client: ClientSettings) -> Reference | None:
    source = client.container.declarations.get(name, EnvVar()).source
    if source is None or source.kind is not SourceKind.SECRET:
        return None
    return Reference("", "secret", client.edge.client.namespace, source.name)

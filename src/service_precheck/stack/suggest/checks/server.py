"""Read the users, passwords and databases that a server creates on its own."""

from __future__ import annotations

import re
from dataclasses import dataclass, field

from service_precheck.catalogue.lookup import login_rules
from service_precheck.catalogue.rows import LoginRules
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.needs.servers import names_scheme
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Where
from service_precheck.stack.model.producers.servers import OperatedServer, operated_server
from service_precheck.stack.model.routing.ports import Backend
from service_precheck.stack.model.routing.route import Route, route
from service_precheck.stack.suggest.settings.client import ClientSettings
from service_precheck.stack.suggest.settings.files import file_contents, without_comments
from service_precheck.stack.suggest.settings.names import USER_OPTION, logins_by_stem, password_stem
from service_precheck.stack.suggest.settings.variables import variables_of

# `$NAME`, `${NAME}` or `$(NAME)`
_VARIABLE_USE = re.compile(r"\$[({]?(\w+)")
# What follows a directive: a variable, or else a literal.
_DIRECTIVE_VALUE = rf"""\s+["']?(?:{_VARIABLE_USE.pattern}|([^\s"']+))"""
_SQL_NAME = r"""(?:if not exists )?["'`]?([\w-]+)"""
_CREATE_USER = re.compile(f"(?i)create (?:user|role) {_SQL_NAME}")
_CREATE_DATABASE = re.compile(f"(?i)create database {_SQL_NAME}")
# The words after the product in a server's own passwords, as in `MONGO_INITDB_ROOT_PASSWORD`.
_SERVER_WORDS = frozenset(("admin", "default", "initdb", "postgres", "root"))


@dataclass
class Accounts:
    """What a server's settings show. We do not know which password belongs to which user."""

    users: set[str] = field(default_factory=set, repr=False)
    root_users: set[str] = field(default_factory=set, repr=False)
    passwords: set[str] = field(default_factory=set, repr=False)
    databases: set[str] = field(default_factory=set, repr=False)
    has_built_in_databases: bool = True

    @property
    def is_empty(self) -> bool:
        """True if the settings neither confirm nor refute any login."""
        return self == Accounts()


@dataclass(frozen=True, eq=False)
class ServerSettings:
    """The server's end of an edge. `text` has its command, files and variables, for searches."""

    container: ResolvedContainer
    accounts: Accounts
    text: str = field(repr=False)
    operated: OperatedServer | None = None

    @property
    def image(self) -> str:
        """The image with its tag, which may name the product, but without its registry."""
        return self.container.spec.image.rpartition("/")[2]


def server_settings(client: ClientSettings) -> ServerSettings | None:
    """Return the settings of a client's first backend, or None if the stack has none."""
    stack = client.container.stack
    match route(client.edge.client, client.edge.address, client.server.port, stack):
        case Route(backends=(first, *_), service=service):
            return _read(first, service, client.server.scheme, stack)
        case _:
            return None


@once_per_stack
def _read(backend: Backend, service: Service, scheme: str, stack: Stack) -> ServerSettings:
    container = ResolvedContainer(backend.container, Where.MAIN, backend.workload, stack)
    if operated := operated_server(service, stack):
        known = Accounts(users=set(operated.users), databases=set(operated.databases))
        return ServerSettings(container, known, "", operated)
    command = " ".join(container.spec.words)
    script = without_comments("\n".join((command, *file_contents(container))))
    values = _own_variables(container, script, scheme)
    accounts = _accounts(values, script, login_rules(scheme))
    assignments = [f"{name}={value}" for name, value in values.items()]
    return ServerSettings(container, accounts, "\n".join((script, *assignments)))


def _own_variables(container: ResolvedContainer, script: str, scheme: str) -> dict[str, str]:
    """Return the variables that a server reads. With `envFrom`, it also gets those of clients."""
    used = {variable.name for variable in container.spec.env}
    used.update(_VARIABLE_USE.findall(script))
    values = {}
    for name, variable in variables_of(container).items():
        # `ALLOW_EMPTY_PASSWORD` is not a password.
        if "EMPTY" in name:
            continue
        if name in used or _is_read_by_image(name, scheme):
            values[name] = variable.value
    return values


def _is_read_by_image(name: str, scheme: str) -> bool:
    """Return True for `REDIS_PASSWORD`, but not for a client's `QUEUE_REDIS_PASSWORD`."""
    stem = password_stem(name)
    if stem is None:
        return names_scheme(name, scheme)
    product, *rest = stem.split("_")
    return names_scheme(product, scheme) and _SERVER_WORDS.issuperset(rest)


def _accounts(values: dict[str, str], script: str, rules: LoginRules) -> Accounts:
    accounts = Accounts()
    for login in logins_by_stem(values).values():
        if login.user:
            accounts.users.add(values[login.user])
        if login.password:
            accounts.passwords.add(values[login.password])
        if login.database and rules.has_databases:
            accounts.databases.add(values[login.database])
    if only := values.get(rules.only_database_variable):
        accounts.has_built_in_databases = only.strip("/") in rules.built_in_databases
    accounts.root_users = {value for name, value in values.items() if "ROOT_USER" in name}

    accounts.users.update(_CREATE_USER.findall(script))
    accounts.users.update(USER_OPTION.findall(script))
    accounts.databases.update(_CREATE_DATABASE.findall(script))
    if rules.password_directive:
        directives = re.findall(rules.password_directive + _DIRECTIVE_VALUE, script)
        if directives:
            accounts.passwords = {values.get(name, literal) for name, literal in directives}
    return accounts

"""Choose the strongest target that the manifests justify.

We guess targets from the client's settings, and read them with the gate's parser. If the server's
settings show its users and databases, they must confirm a guess. Otherwise, a login counts only if
it clearly belongs to the address, and the client is unlikely to create it.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from itertools import product

from service_precheck.catalogue.lookup import (
    login_rules,
    scheme_with_tls,
    service_named,
    tls_schemes,
)
from service_precheck.catalogue.rows import Category
from service_precheck.catalogue.services import SERVICES
from service_precheck.core.errors import OperatorError
from service_precheck.kubernetes.objects import Json, parts, text
from service_precheck.stack.model.containers import VARIABLE, command, containers, mounted
from service_precheck.stack.model.edges import Edge
from service_precheck.stack.model.evidence import Origin
from service_precheck.stack.model.names import place_of
from service_precheck.stack.model.objects import Stack, Workload, once_per_stack
from service_precheck.stack.model.servers import Server, listener, names_scheme
from service_precheck.stack.model.settings import key_named
from service_precheck.targets import schemes
from service_precheck.targets.drivers.demands import Tls
from service_precheck.targets.groups import leaves
from service_precheck.targets.parsing.grammar import parse_all
from service_precheck.targets.parsing.variables import REFERENCE
from service_precheck.targets.target import Target, quoted

from .neighbors import letters, neighbors_of, stem_of
from .security import SecurityReader
from .variables import Variable, mount_for, revealed, variables_of

_LOGIN_VARIABLE = re.compile(
    r"(?P<stem>\w{0,200}?)_*+(?:(?P<user>USER(?:_?NAME)?)|(?P<password>PASS(?:W(?:OR)?D)?|PWD)(?:_FILE)?"
    r"|(?P<database>DATABASE|DB|DBNAME|NAME|VHOST))",
    re.IGNORECASE,
)
_WORD = r"(?:[\w.-]+|\$\(\w+\))"
_URL = re.compile(
    rf"://(?:(?P<user>{_WORD}?):\$\((?P<password>\w+)\)@)?[^/@?;]++"
    rf"(?:/(?:(?P<database>{_WORD})|/)?)?(?:[?;][^@]{{0,2000}}+)?$"
)
_USER_OPTION = re.compile(r"\s--user(?:name)?[= ](\w[\w.-]*)(?!\S)")
_CREATE = re.compile(r"""(?i)create (user|role|database) (?:if not exists )?["'`]?([\w-]+)""")
_IS_ON = r"""[\w.-]{0,200}+(?!["' =:]*(?:no|false|off|0|disabled?|prefer(?:red)?)\b)"""
# The signs of TLS in the settings of a server.
_TLS = re.compile(
    rf"(?i)(?:{'|'.join(tls_schemes())})://|(?<![a-z])(?:tls|ssl){_IS_ON}"
    r"|\bsecure=true|_ca(?:_?(?:cert|file|path))*="
)
# Other reasons against a login, and their signs in the settings.
_OBSTACLES = {
    "a client may have to form the cluster": re.compile(
        rf"(?i)(?:repl(?:ica_)?set|cluster[-_]enabled|(?:redis|valkey)_nodes){_IS_ON}"
    ),
    "a login would disconnect the user's other client": re.compile(
        rf"(?i)use_username_as_client_?id{_IS_ON}"
    ),
}
# The commands that form or repair a cluster of Redis or MongoDB.
_FORMS_CLUSTER = re.compile(
    r"(?i)--cluster\s++(?:create|add-node|fix)|\bcluster\s++(?:meet|addslots)|redis-trib"
    r"|\brs\.initiate|replSetInitiate"
)
# One server may speak several protocols, so the signs of all services count.
_PASSWORD_SIGNS = [known.login.signs for known in SERVICES if known.login]
_NEEDS_PASSWORD = re.compile("|".join(filter(None, _PASSWORD_SIGNS)), re.IGNORECASE)
# Most MQTT brokers refuse anonymous clients by default, or keep their users in a database.
_OPEN_BROKER = re.compile(r"(?i)allow_anonymous\W+(?:true|on)|mosquitto-no-auth")
_REQUIRED_PASSWORD = re.compile(r"""requirepass\s+["']?(?:\$[({]?(\w+)|([^\s"']+))""")
# The words after the product in the names of a server's own passwords.
_SERVER_WORDS = frozenset(("ADMIN", "DEFAULT", "INITDB", "POSTGRES", "ROOT"))
_SETUP = re.compile(r"(?i)create|prepare|setup")
_PROXY = re.compile(r"proxy|bouncer|pool")


@dataclass(frozen=True)
class Check:
    """The text of a target, and what it needs. `limit` is the reason why it is not stronger."""

    target: str
    limit: str = ""
    strength: int = 0
    sources: dict[str, Json] = field(default_factory=dict)
    mounts: tuple[Json, ...] = ()


def public_host(edge: Edge, stack: Stack) -> str:
    """Return an edge's host. If a Secret provides it, return the name of its Service, or ""."""
    if edge.evidence.origin is not Origin.SECRET:
        return edge.address
    place = place_of(edge.address, edge.client.namespace, stack)
    if not place or not edge.service:
        return ""
    return place.host.removesuffix(f".{edge.client.namespace}.svc")


def strongest(edge: Edge, server: Server, workload: Workload, stack: Stack) -> Check | None:
    """Return the check for an edge, or None if the address is secret or incomplete."""
    client = _Client(edge, server, workload, stack)
    checks = _checks(client, edge, server, stack)
    return max((c for c in checks if c.target), key=lambda check: check.strength, default=None)


def _checks(client: _Client, edge: Edge, server: Server, stack: Stack) -> Iterator[Check]:
    if not _can_speak_to(server):
        yield client.check(client.address)
        return
    backend = None
    if edge.service and (backends := stack.servers(edge.service)):
        container, _ = listener(edge.service, server.port, stack)
        backend = _backend(container, backends[0], stack)(server.scheme)
    if obstacle := _obstacle(client, backend):
        yield client.check(client.address, f"only the port: {obstacle}")
        return
    limit = f"no login: {client.security.doubt or 'none that the gate can share and confirm'}"
    yield client.check(client.address, limit)
    for guess, target, is_own in client.guesses():
        if password := client.password(target):
            if client.security.doubt:
                continue
            is_trusted = is_own and not client.may_create(target)
            if backend.accepts(target, password, is_trusted=is_trusted) if backend else is_trusted:
                yield client.check(guess, strength=2 + bool(target.path.strip("/")))
        elif backend and backend.answers(target, edge, has_password=client.has_password):
            yield client.check(guess, limit if client.has_password else "", strength=1)


def _can_speak_to(server: Server) -> bool:
    """Return True if we know a server's login rules, and its port speaks our probe's protocol."""
    known = service_named(server.scheme)
    if known is None or known.login is None:
        return False
    return server.port == known.default_port or not known.has_other_protocols


def _obstacle(client: _Client, backend: _Backend | None) -> str:
    """Return the reason why the gate can check only the port, or ""."""
    if client.security.obstacle:
        return client.security.obstacle
    if backend and backend.may_use_tls and client.security.demands.tls < Tls.ENCRYPTED:
        return "the server may use TLS"
    if backend and backend.obstacle:
        return backend.obstacle
    if client.forms_cluster:
        return "the workload may form the cluster"
    return _obstacle_in(client.settings)


@once_per_stack
def _forms_cluster(workload: Workload, stack: Stack) -> bool:
    """Return True if a command or a mounted script of any container forms a cluster."""
    for container, _ in containers(workload):
        files = map(revealed, mounted(container, workload, stack).values())
        if _FORMS_CLUSTER.search(" ".join((*command(container), *files))):
            return True
    return False


def _obstacle_in(settings: str) -> str:
    return next((reason for reason, sign in _OBSTACLES.items() if sign.search(settings)), "")


def _protocol(target: Target) -> str:
    """Return the name of a target's scheme without TLS."""
    return target.scheme.plain or target.scheme.name


def _roles(variables: Iterable[str]) -> dict[str, dict[str, str]]:
    """Return the names of the variables for `user`, `password` and `database`, by their stem."""
    found: dict[str, dict[str, str]] = {}
    for match in filter(None, map(_LOGIN_VARIABLE.fullmatch, variables)):
        found.setdefault(match["stem"].lower(), {})[str(match.lastgroup)] = match[0]
    return found


class _Client:
    """The settings with which a container reaches one server."""

    def __init__(self, edge: Edge, server: Server, workload: Workload, stack: Stack) -> None:
        named = {text(container, "name"): container for container, _ in containers(workload)}
        self._container, self._workload = named[edge.evidence.container], workload
        self._scheme, self._name = server.scheme, edge.evidence.name
        self._rules = login_rules(server.scheme)
        self._variables = variables_of(self._container, workload, stack)
        # One gate serves all containers, so each name can have only one source.
        self._shared = {name for name, variable in self._variables.items() if variable.source} - {
            name
            for container in named.values()
            for name, other in variables_of(container, workload, stack).items()
            if other.source and self._variables.get(name, other).source != other.source
        }
        self._own = self._variables.get(self._name, Variable("", {}))
        self._stem = stem = key_named(self._name).stem
        self._logins = {
            other.replace("__", "_"): names
            for other, names in _roles(self._variables).items()
            if other.replace("__", "_") == stem
            or names_scheme(other, server.scheme)
            or (server.category is Category.DATABASE and other.endswith(("db", "database")))
        }
        roles = {role for names in self._logins.values() for role in names}
        self.has_password = "@" in self._own.value or "password" in roles
        self.forms_cluster = self._rules.clients_form_cluster and _forms_cluster(workload, stack)
        self._neighbors = neighbors_of(edge, server, self._container, workload, stack)
        reader = SecurityReader(server, self._neighbors, self._container, workload, stack)
        self.security = reader.read(self._name)
        # With several URLs in a value, a login could belong to any of them.
        self._is_url = bool(edge.scheme) and self._own.value.count("://") == 1
        self.settings = "\n".join(
            f"{name}={variable.value}"
            for name, variable in self._variables.items()
            if name == self._name or (stem and name.lower().startswith(stem))
        )
        host = public_host(edge, stack)
        # An SRV record or an unknown variable may lead to another port than the default.
        has_unknown_port = not (edge.port or edge.service) and f"{host}:$" in self._own.value
        is_direct = host and not has_unknown_port and not edge.scheme.endswith("+srv")
        self.address = f"{host}:{server.port}" if is_direct else ""
        if edge.evidence.origin is Origin.SECRET and self._name in self._shared:
            self.address = {
                edge.address: f"env({self._name}):{server.port}",
                f"{edge.address}:{server.port}": f"env({self._name})",
            }.get(self._own.value, self.address)
        # A certificate may not contain the name of the Service, which replaces a secret host.
        self._is_renamed = host != edge.address and not REFERENCE.match(self.address)

    def guesses(self) -> Iterator[tuple[str, Target, bool]]:
        """Yield the targets that the gate's parser accepts, with True for the client's own one."""
        logins = {
            stem: {role: f"$({name})" for role, name in names.items()}
            for stem, names in self._logins.items()
        }
        own = dict(logins.get(self._stem, {}))
        if self._is_contested(own.get("password", "")):
            own.pop("password", None)
        url = _URL.search(self._own.value) if self._is_url and not self._own.source else None
        if url:
            own |= {role: word for role, word in url.groupdict().items() if word}
        urls = self._whole_url()
        # Without a URL, other protocols may have TLS or a virtual host in settings that we miss.
        is_sql_host = self._rules.is_sql and "://" not in self._own.value
        is_clear = urls or is_sql_host or (url and self._scheme != "mongodb")
        every = (own, *logins.values())
        urls += self._built_urls(login.get("database", "") for login in (*every, {}))
        values = {name: self._variables[name].value for name in self._shared}
        for start, login in product(dict.fromkeys(urls), ({}, *every)):
            guess = VARIABLE.sub(self._spelled, start + self._options(login))
            is_own = bool(is_clear) and start == urls[0] and login in ({}, own)
            with suppress(OperatorError):
                for target in leaves(parse_all([(guess, "")], values, probed=False)):
                    if _protocol(target) == self._scheme:
                        yield guess, target, is_own

    def _is_contested(self, password: str) -> bool:
        """Return True if the `$(PASSWORD)` with the address's stem may be another server's."""
        if not self._stem or self._neighbors.share(stem_of(self._name)):
            return True
        logins = _roles(self._variables)
        with_password = {letters(stem) for stem in logins if "password" in logins[stem]}
        for name, scheme in self._neighbors.others.items():
            value = self._variables[name].value if name in self._variables else ""
            if password in value:
                return True
            # A URL can contain its password, so a separate one more likely belongs to a host.
            lacks_password = "@" not in value and stem_of(name) not in with_password
            if self._is_url and scheme == self._scheme and lacks_password:
                return True
        return False

    def _whole_url(self) -> list[str]:
        """Return the variable with the client's URL, if the gate can share it."""
        if self._name not in self._shared or "://" not in self._own.value:
            return []
        options = "" if self.security.is_in_address else self._secured()[1]
        return [f"env({self._name}){options}"]

    def _built_urls(self, databases: Iterable[str]) -> list[str]:
        """Return a URL for each database, with the client's demands but without a login."""
        if not self.address or (self._is_renamed and self.security.demands.tls is Tls.VERIFIED):
            return []
        scheme, options = self._secured()
        return [f"{scheme}://{self.address}/{name}".rstrip("/") + options for name in databases]

    def _secured(self) -> tuple[str, str]:
        """Return the scheme and the options that honour the client's demands."""
        demands = self.security.demands
        name = scheme_with_tls(self._scheme) if demands.tls >= Tls.ENCRYPTED else self._scheme
        scheme = schemes.built_in(name)
        assert scheme is not None
        return name, "".join(f"#{option}" for option in demands.options(scheme))

    def may_create(self, target: Target) -> bool:
        """Return True if the workload itself may create the login or the database of a target."""
        is_admin = target.login_user in ("", self._rules.built_in_user)
        return bool(
            (self._rules.is_sql and (is_admin or not target.path.strip("/")))
            or self._workload.kind == "Job"
            or self._workload.pod.get("initContainers")
            or _SETUP.search(" ".join((self.settings, *command(self._container))))
        )

    def password(self, target: Target) -> str:
        """Return the password that the gate would send."""
        if target.scheme.option("password-env") is None:
            return target.password
        name, path = target.text("password-env"), target.text("password-file")
        found = (v.value for n, v in self._variables.items() if n == name or v.path == path != "")
        return next(found, target.password)

    def check(self, target: str, limit: str = "", strength: int = 0) -> Check:
        """Return a target with the variables and the mounts that it uses."""
        names = re.findall(r"(?:env\(|#password-env=)([\w.-]+)", target)
        sources = {name: self._variables[name].source for name in names}
        paths = re.findall("#password-file=(.*)", target)
        if strength:
            paths += self.security.demands.files
        mounts = tuple(mount_for(path, self._container, self._workload) for path in paths)
        return Check(target, limit, strength, sources, mounts)

    def _options(self, login: dict[str, str]) -> str:
        users = set(_USER_OPTION.findall(" ".join(command(self._container))))
        user = login.get("user") or (users.pop() if len(users) == 1 else "")
        name = login.get("password", "").strip("$()")
        start = user and f"#user={user}"
        if name in self._variables and (path := self._variables[name].path):
            mount = mount_for(path, self._container, self._workload)
            return f"{start}#password-file={path}" if mount else ""
        return f"{start}#password-env={name}" if name in self._shared else ""

    def _spelled(self, use: re.Match[str]) -> str:
        """Replace `$(NAME)` of a user or a database with its value, if this is a literal."""
        variable = self._variables.get(use[1])
        is_literal = variable and not variable.source and not variable.path
        return quoted(variable.value, b"/?,()") if variable and is_literal else f"env({use[1]})"


class _Backend:
    """The users, passwords and databases that a server creates on its own."""

    def __init__(self, container: Json, scheme: str, workload: Workload, stack: Stack) -> None:
        started = " ".join(command(container))
        files = list(map(revealed, mounted(container, workload, stack).values()))
        script = re.sub(r"(?m)^[ \t]*#.*", "", "\n".join((started, *files)))
        # With `envFrom`, a server also gets settings that are only for its clients.
        used = {text(item, "name") for item in parts(container, "env")}
        used.update(re.findall(r"\$[({]?(\w+)", script))
        values = {
            name: variable.value
            for name, variable in variables_of(container, workload, stack).items()
            if (name in used or _is_read_by_server(name, scheme)) and "EMPTY" not in name
        }
        self._known = _logins_in(values, script, scheme)
        settings = "\n".join((script, *(f"{name}={value}" for name, value in values.items())))
        self.obstacle, self.may_use_tls = _obstacle_in(settings), bool(_TLS.search(settings))
        image = text(container, "image").rpartition("/")[2]
        self._names, self._is_proxy = f"{image} {started}", bool(_PROXY.search(image))
        volumes = parts(workload.pod, "volumes")
        has_config = ".conf" in started or any("configMap" in volume for volume in volumes)
        is_bare = image.startswith("eclipse-mosquitto") and not container.get("volumeMounts")
        self._may_need_password = bool(
            _NEEDS_PASSWORD.search(settings)
            or self._known["password"]
            or self._known["user"] - {"default"}
            or (scheme == "mqtt" and not is_bare and not _OPEN_BROKER.search(settings))
            # The input does not contain the server's configuration file.
            or (scheme != "redis" and has_config and not any(files))
            or any("secretRef" in source for source in parts(container, "envFrom"))
            or any("secret" in volume for volume in volumes)
        )

    def accepts(self, target: Target, password: str, *, is_trusted: bool) -> bool:
        """Return True if the server has the login and the database of a target.

        A trusted password may come from another Secret than the server's.
        """
        known, scheme = self._known, _protocol(target)
        if not any(known.values()):
            return is_trusted
        rules = login_rules(scheme)
        users = known["user"] | {rules.built_in_user}
        user, database = target.login_user, target.path.strip("/")
        # In ClickHouse's image, another user replaces the default one.
        if scheme == "redis" or (scheme == "clickhouse" and users == {"default"}):
            user = user or "default"
        if scheme == "mongodb":
            # The path names the database of the user, which only a whole URL shows.
            has_database = bool(target.password) or (not database and user in known["root"])
        else:
            database = database or (user if scheme == "postgresql" else "")
            databases = (*known["database"], *rules.built_in_databases)
            has_database = scheme == "redis" or database in databases
        has_login = user in users and (is_trusted or password in known["password"])
        return rules.is_shared and has_database and has_login

    def answers(self, target: Target, edge: Edge, *, has_password: bool) -> bool:
        """Return True if a target without a login can become ready."""
        names = f"{self._names} {edge.scheme} {edge.evidence.name}"
        if self._is_proxy or not names_scheme(names, _protocol(target)):
            return False
        if target.user or target.path.strip("/"):
            return False
        if login_rules(_protocol(target)).is_optional:
            return True
        return not (has_password or self._may_need_password)


def _is_read_by_server(name: str, scheme: str) -> bool:
    """Return True for `REDIS_PASSWORD`, but not for a client's `QUEUE_REDIS_PASSWORD`."""
    login = _LOGIN_VARIABLE.fullmatch(name)
    if login and login["password"]:
        product_name, *rest = login["stem"].upper().split("_")
        return names_scheme(product_name, scheme) and _SERVER_WORDS.issuperset(rest)
    return names_scheme(name, scheme)


def _logins_in(values: dict[str, str], script: str, scheme: str) -> defaultdict[str, set[str]]:
    """Return each `user`, `root` user, `password` and `database` in a server's settings."""
    known = defaultdict[str, set[str]](set)
    for names in _roles(values).values():
        for role, name in names.items():
            if role != "database" or login_rules(scheme).has_databases:
                known[role].add(values[name])
    for kind, name in _CREATE.findall(script):
        known["database" if kind.lower() == "database" else "user"].add(name)
    known["user"].update(_USER_OPTION.findall(script))
    if required := _REQUIRED_PASSWORD.findall(script):
        known["password"] = {values.get(name, word) for name, word in required}
    known["root"].update(value for name, value in values.items() if "ROOT_USER" in name)
    return known


@once_per_stack
def _backend(container: Json, workload: Workload, stack: Stack) -> Callable[[str], _Backend]:
    """Return a function that reads a server's settings once for each scheme."""
    return cache(lambda scheme: _Backend(container, scheme, workload, stack))

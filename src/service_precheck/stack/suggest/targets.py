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

from service_precheck.core.errors import OperatorError
from service_precheck.kubernetes.objects import Json, parts, text, values_at
from service_precheck.stack.model.containers import VARIABLE, command, containers, mounted
from service_precheck.stack.model.edges import Edge
from service_precheck.stack.model.evidence import Origin
from service_precheck.stack.model.names import place_of
from service_precheck.stack.model.objects import Stack, Workload, once_per_stack
from service_precheck.stack.model.servers import Category, Server, listener, names_scheme
from service_precheck.stack.model.settings import key_named
from service_precheck.targets.grammar import parse_all
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target, quoted

from .variables import Variable, revealed, variables_of

# The schemes with which we log in, and the user that each server has by default.
_BUILT_IN_USERS = {
    "amqp": None,
    "clickhouse": "default",
    "mongodb": None,
    "mqtt": None,
    "mysql": "root",
    "nats": None,
    "postgresql": "postgres",
    "redis": "default",
}
# The databases that always exist. With other servers, a target may omit the database or vhost.
_BUILT_IN_DATABASES = {"clickhouse": ("", "default"), "postgresql": ("postgres",)}
# These can be ready without a login, even if the server requires one.
_ANONYMOUS = ("amqp", "cassandra", "etcd", "kafka", "mongodb", "mysql", "postgresql", "zookeeper")
_SQL = ("clickhouse", "mysql", "postgresql")
# On other ports, these servers may expect TLS, WebSocket, a native protocol or other servers.
_PLAIN_PORTS = {"clickhouse": 8123, "mqtt": 1883, "nats": 4222}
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
# The reasons against a login, and their signs in the settings.
_OBSTACLES = {
    "only the port: the server may use TLS": re.compile(
        rf"(?i)(?:https|rediss|amqps|mqtts|wss)://|(?<![a-z])(?:tls|ssl){_IS_ON}"
        r"|\bsecure=true|_ca(?:_?(?:cert|file|path))*="
    ),
    "only the port: a client may have to form the cluster": re.compile(
        rf"(?i)(?:repl(?:ica_)?set|cluster-enabled){_IS_ON}"
    ),
    "only the port: a login would disconnect the user's other client": re.compile(
        rf"(?i)use_username_as_client_?id{_IS_ON}"
    ),
}
_NEEDS_PASSWORD = re.compile(
    r"(?i)requirepass|aclfile|\buser default\b"  # Redis
    r"|\B-(?:auth|pass)|\b(?:accounts|authorization|operator)\W*[:={]"  # NATS
    r"|allow_anonymous\W+(?:false|off)|password_file|plugin\s|authentication(?:__|\s*=)"  # MQTT
    r"|<password|<users|\busers:"  # ClickHouse
)
# Most MQTT brokers refuse anonymous clients by default, or keep their users in a database.
_OPEN_BROKER = re.compile(r"(?i)allow_anonymous\W+(?:true|on)|mosquitto-no-auth")
_MODES = ("*.defaultMode", "*.items.*.mode", "*.sources.*.*.items.*.mode")
_REQUIRED_PASSWORD = re.compile(r"""requirepass\s+["']?(?:\$[({]?(\w+)|([^\s"']+))""")
# The gate negotiates such TLS on its own, and needs no certificate for it.
_UNVERIFIED_TLS = re.compile(r"(?i)ssl.?mode=required?\b")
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
    is_plain = _PLAIN_PORTS.get(server.scheme, server.port) == server.port
    if not is_plain or server.scheme not in (*_BUILT_IN_USERS, *_ANONYMOUS):
        yield client.check(client.address)
        return
    backend = None
    if edge.service and (backends := stack.servers(edge.service)):
        container, _ = listener(edge.service, server.port, stack)
        backend = _backend(container, backends[0], stack)(server.scheme)
    obstacle = (backend and backend.obstacle) or _obstacle(client.settings)
    limit = "no login: none that the gate can share and confirm"
    yield client.check(client.address, obstacle or limit)
    for guess, target, is_own in () if obstacle else client.guesses():
        if password := client.password(target):
            is_trusted = is_own and not client.may_create(target)
            if backend.accepts(target, password, is_trusted=is_trusted) if backend else is_trusted:
                yield client.check(guess, strength=2 + bool(target.path.strip("/")))
        elif backend and backend.answers(target, edge, has_password=client.has_password):
            yield client.check(guess, limit * client.has_password, strength=1)


def _obstacle(settings: str) -> str:
    settings = _UNVERIFIED_TLS.sub("", settings)
    return next((reason for reason, sign in _OBSTACLES.items() if sign.search(settings)), "")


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
        # The name of a file's variable counts even if the input does not have the file.
        names = (text(item, "name") for item in parts(self._container, "env"))
        files = {name: Variable("", {}) for name in names if name.endswith("_FILE")}
        self.settings = "\n".join(
            f"{name}={variable.value}"
            for name, variable in (files | self._variables).items()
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

    def guesses(self) -> Iterator[tuple[str, Target, bool]]:
        """Yield the targets that the gate's parser accepts, with True for the client's own one."""
        plain = f"{self._scheme}://{self.address}"
        urls = [f"env({self._name})"] * (self._name in self._shared and "://" in self._own.value)
        logins = {
            stem: {role: f"$({name})" for role, name in names.items()}
            for stem, names in self._logins.items()
        }
        own = logins.get(self._stem, {})
        if url := not self._own.source and _URL.search(self._own.value):
            own = own | {role: word for role, word in url.groupdict().items() if word}
        # Without a URL, other protocols may have TLS or a virtual host in settings that we miss.
        is_sql_host = self._scheme in _SQL and "://" not in self._own.value
        is_clear = urls or is_sql_host or (url and self._scheme != "mongodb")
        every = (own, *logins.values())
        if self.address:
            urls += (f"{plain}/{login.get('database', '')}".rstrip("/") for login in (*every, {}))
        values = {name: self._variables[name].value for name in self._shared}
        for start, login in product(dict.fromkeys(urls), ({}, *every)):
            guess = VARIABLE.sub(self._spelled, start + self._options(login))
            is_own = bool(is_clear) and start == urls[0] and login in ({}, own)
            with suppress(OperatorError):
                for target in leaves(parse_all([(guess, "")], values, probed=False)):
                    if target.scheme.name == self._scheme:
                        yield guess, target, is_own

    def may_create(self, target: Target) -> bool:
        """Return True if the workload itself may create the login or the database of a target."""
        is_admin = target.login_user in ("", _BUILT_IN_USERS.get(self._scheme))
        return bool(
            (self._scheme in _SQL and (is_admin or not target.path.strip("/")))
            or self._workload.kind == "Job"
            or self._workload.pod.get("initContainers")
            or _SETUP.search(" ".join((self.settings, *command(self._container))))
        )

    def password(self, target: Target) -> str:
        """Return the password that the gate would send."""
        name, path = target.text("password-env"), target.text("password-file")
        found = (v.value for n, v in self._variables.items() if n == name or v.path == path != "")
        return next(found, target.password)

    def check(self, target: str, limit: str = "", strength: int = 0) -> Check:
        """Return a target with the variables and the mounts that it uses."""
        names = re.findall(r"(?:env\(|#password-env=)([\w.-]+)", target)
        sources = {name: self._variables[name].source for name in names}
        path = target.partition("#password-file=")[2]
        return Check(target, limit, strength, sources, self._mounts(path))

    def _options(self, login: dict[str, str]) -> str:
        users = set(_USER_OPTION.findall(" ".join(command(self._container))))
        user = login.get("user") or (users.pop() if len(users) == 1 else "")
        name = login.get("password", "").strip("$()")
        start = user and f"#user={user}"
        if name in self._variables and (path := self._variables[name].path):
            return f"{start}#password-file={path}" if self._mounts(path) else ""
        return f"{start}#password-env={name}" if name in self._shared else ""

    def _spelled(self, use: re.Match[str]) -> str:
        """Replace `$(NAME)` of a user or a database with its value, if this is a literal."""
        variable = self._variables.get(use[1])
        is_literal = variable and not variable.source and not variable.path
        return quoted(variable.value, b"/?,()") if variable and is_literal else f"env({use[1]})"

    def _mounts(self, path: str) -> tuple[Json, ...]:
        """Return the mount of a Secret with this file, if every user may read it."""
        readable = {
            text(volume, "name")
            for volume in parts(self._workload.pod, "volumes")
            if {"secret", "projected"} & set(volume)
            and not any(mode for place in _MODES for mode in values_at(volume, place))
        }
        return tuple(
            mount | {"readOnly": True}
            for mount in parts(self._container, "volumeMounts")
            if text(mount, "name") in readable
            and f"{path}/".startswith(text(mount, "mountPath").rstrip("/") + "/")
        )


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
            if (name in used or names_scheme(name, scheme)) and "EMPTY" not in name
        }
        self._known = _logins_in(values, script, scheme)
        settings = "\n".join((script, *(f"{name}={value}" for name, value in values.items())))
        self.obstacle = _obstacle(settings)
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
        known, scheme = self._known, target.scheme.name
        if not any(known.values()):
            return is_trusted
        users = known["user"] | {_BUILT_IN_USERS.get(scheme)}
        user, database = target.login_user, target.path.strip("/")
        # In ClickHouse's image, another user replaces the default one.
        if scheme == "redis" or (scheme == "clickhouse" and users == {"default"}):
            user = user or "default"
        if scheme == "mongodb":
            # The path names the database of the user, which only a whole URL shows.
            has_database = bool(target.password) or (not database and user in known["root"])
        else:
            database = database or (user if scheme == "postgresql" else "")
            databases = (*known["database"], *_BUILT_IN_DATABASES.get(scheme, ("", "%2F")))
            has_database = scheme == "redis" or database in databases
        has_login = user in users and (is_trusted or password in known["password"])
        return scheme in _BUILT_IN_USERS and has_database and has_login

    def answers(self, target: Target, edge: Edge, *, has_password: bool) -> bool:
        """Return True if a target without a login can become ready."""
        names = f"{self._names} {edge.scheme} {edge.evidence.name}"
        if self._is_proxy or not names_scheme(names, target.scheme.name):
            return False
        if target.user or target.path.strip("/"):
            return False
        return target.scheme.name in _ANONYMOUS or not (has_password or self._may_need_password)


def _logins_in(values: dict[str, str], script: str, scheme: str) -> defaultdict[str, set[str]]:
    """Return each `user`, `root` user, `password` and `database` in a server's settings."""
    known = defaultdict[str, set[str]](set)
    for names in _roles(values).values():
        for role, name in names.items():
            if role != "database" or scheme not in ("mqtt", "nats"):
                known[role].add(values[name])
    for kind, name in _CREATE.findall(script):
        known["database" if kind.lower() == "database" else "user"].add(name)
    known["user"].update(_USER_OPTION.findall(script))
    known["password"].update(values.get(n, word) for n, word in _REQUIRED_PASSWORD.findall(script))
    known["root"].update(value for name, value in values.items() if "ROOT_USER" in name)
    return known


@once_per_stack
def _backend(container: Json, workload: Workload, stack: Stack) -> Callable[[str], _Backend]:
    """Return a function that reads a server's settings once for each scheme."""
    return cache(lambda scheme: _Backend(container, scheme, workload, stack))

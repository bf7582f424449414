"""Run discovery for a gate, as far as the manifests show the container's settings."""

import re
from collections.abc import Sequence
from contextlib import suppress

from service_precheck.auto.planning.found_targets import discover
from service_precheck.core.file_settings import NO_FILES
from service_precheck.discovery.files import with_env_file, with_file
from service_precheck.discovery.for_variable import server_named
from service_precheck.discovery.servers.index import is_switched_off
from service_precheck.discovery.settings.names import Meaning, key_named
from service_precheck.discovery.settings.values import Settings
from service_precheck.formats.text import InvalidText
from service_precheck.stack.model.names.hosts import service_at
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.targets.auto import FILE, LOGIN
from service_precheck.targets.groups import Group, GroupKind, Node, leaves
from service_precheck.targets.target import Target

from .resolved import ResolvedContainer

# Discovery takes this for a placeholder, so it does not assume a default port in its place.
_UNKNOWN = "${UNKNOWN}"
_URL_WITH_PASSWORD = re.compile(r"[\w+:]+://[^/:@]*:[^@]+@")


def guessed_targets(
    auto: Target,
    written: Sequence[Node],
    gate: ResolvedContainer,
    *,
    env_files: Sequence[str] = (),
) -> list[Node]:
    """Return the targets and groups that `auto` would add to the written ones."""
    # A variable overrides a file, even if the manifests do not show its value.
    variables = _variables(gate)
    for name, address in gate.secret_addresses.items():
        if _URL_WITH_PASSWORD.match(gate.reveal(name) or ""):
            # The gate never takes a server with a password for a leftover.
            variables[name] = address.replace("://", "://unknown:unknown@", 1)
    loaded: dict[str, str] = {}
    for path in env_files:
        with suppress(InvalidText):
            loaded = with_env_file(loaded, gate.files.get(path, ""), variables)
    variables, files = loaded | variables, NO_FILES
    for path in auto[FILE]:
        with suppress(InvalidText):
            files = with_file(files, path, gate.files.get(path, ""), variables)
    # The manifests hide most credentials. Without logins, a written target replaces the guess for
    # its server, so that each problem appears once.
    auto = auto.with_option(LOGIN, False)
    pod = gate.workload.pod_names
    found = discover(variables, auto, written, pod, files=files)
    return [at_offered_port(node, gate.workload.namespace, gate.stack) for node in found.targets]


def switched_off_variables(container: ResolvedContainer) -> set[str]:
    """Return the variables of the servers beside a setting such as `REDIS_ENABLED=false`."""
    settings = Settings(_variables(container))
    return {name for name in settings.values if is_switched_off(settings, key_named(name))}


def _variables(gate: ResolvedContainer) -> dict[str, str]:
    return dict.fromkeys(gate.environment, _UNKNOWN) | gate.expanded()


def may_hide_login(gate: ResolvedContainer, name: str) -> bool:
    """Return True if `env(NAME)` may get credentials from variables that we cannot see."""
    value = gate.variables.get(name, "")
    if "://" not in value:
        return True
    return "@" not in value and server_named(gate.variables, name, {}) is not None


def hides_port(gate: ResolvedContainer, name: str) -> bool:
    """Return True if the server of `env(DB_HOST)` is unknown, because `DB_PORT` is."""
    key, values = key_named(name), _variables(gate)
    ports = (key_named(other) for other in values if values[other] == _UNKNOWN)
    is_bare = key.names_backing_service and ":" not in values.get(name, "")
    return is_bare and any(
        port.meaning is Meaning.PORT and port.connection in key.connections for port in ports
    )


def password_variable(gate: ResolvedContainer, host: str) -> str:
    """Return the variable whose password discovery sends to a host, or "" if that is unknown."""
    values = _variables(gate)
    for name in (name for name in values if host in values[name]):
        server = server_named(values, name, {})
        for connection in server.connections if server else ():
            if connection.sources.password and host in dict(connection.hosts):
                return connection.sources.password
    return ""


def is_inferred(node: Node) -> bool:
    """Return True for the targets of `env(NAME)`. Hidden variables may change their names."""
    return all(target.settings for target in leaves(node))


def at_offered_port(node: Node, namespace: str, stack: Stack) -> Node:
    """Reduce `any(db:5432, db:3306)` to the ports that the Service has, or else to the first."""
    if not isinstance(node, Group) or node.kind is not GroupKind.ANY:
        return node
    targets = list(leaves(node))
    is_one_host = len({target.host for target in targets}) == 1
    if not is_one_host or not all(target.port for target in targets):
        return node
    service = service_at(targets[0].host, namespace, stack)
    offered = [target for target in targets if service and target.port in service.ports]
    if len(offered) == len(targets):
        return node
    return node.replace(members=tuple(offered or targets[:1]), products=())

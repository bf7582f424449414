"""Find the gates that exit because `auto` has nothing to check, or that wait for nothing."""

from collections.abc import Iterator

from service_precheck.arguments import WAIT_FOR
from service_precheck.catalogue.lookup import default_port, service_named
from service_precheck.discovery.settings.names import key_named
from service_precheck.stack.lint.connections.check import check_connection
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.model.api.injection import is_injected
from service_precheck.stack.model.containers.discovered import (
    guessed_targets,
    switched_off_variables,
)
from service_precheck.stack.model.containers.gates import gate, is_gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_containers
from service_precheck.stack.model.graphs import reachable
from service_precheck.stack.model.names.hosts import place_of
from service_precheck.stack.model.needs.edges import Edge, address_edges, needs, wait_edges
from service_precheck.stack.model.needs.evidence import Origin
from service_precheck.stack.model.needs.servers import server_of
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Where, Workload
from service_precheck.stack.model.routing.selectors import servers, services_of
from service_precheck.stack.model.start.startup import Startup
from service_precheck.targets.auto import IGNORE, REQUIRED
from service_precheck.targets.common_options import OPTIONAL

from .exits import discover_in_shown, is_closed, provable_settings, proven_errors


def check_empty_gate(container: ResolvedContainer, startup: Startup) -> Iterator[Finding]:
    """Yield the errors for which `auto` ends a gate, or a warning with missing targets."""
    if not is_gate(container.spec) or not is_closed(container):
        return
    if errors := list(_exits(container, startup)):
        yield from errors
    elif container.where is Where.INIT and _is_empty_by_accident(container):
        targets = _missing_targets(container.workload, startup)
        if use := _use(container, targets):
            problem, remedy = f"its gate waits for nothing, but {use}", _remedy(container, targets)
            yield Finding(Level.WARNING, Rule.EMPTY, container.workload, problem, remedy)


def _exits(container: ResolvedContainer, startup: Startup) -> Iterator[Finding]:
    workload = container.workload
    rule, errors = proven_errors(container)
    for error in errors:
        problem, remedy = f"its gate will exit with status 2: {error.problem}", error.correction
        if rule is Rule.EMPTY:
            targets = _missing_targets(workload, startup)
            remedy = _remedy(container, targets)
            if use := _use(container, targets):
                problem += f", but {use}"
        yield Finding(Level.ERROR, rule, workload, problem, remedy)


def _use(container: ResolvedContainer, targets: dict[str, Edge]) -> str:
    """Return the evidence that the pod uses a server of which its gate knows nothing, or ""."""
    if targets:
        used = (f"{edge.address} ({edge.evidence})" for edge in targets.values())
        return f"the pod uses {' and '.join(used)}"
    for other, names in _hidden_addresses(container):
        return f"{other} has {' and '.join(names)}"
    return ""


def _remedy(container: ResolvedContainer, targets: dict[str, Edge]) -> str:
    """Return the ways to give a gate something to wait for."""
    place = f"the args of {container.name}"
    if is_injected(container.spec):
        place, source = f"the annotation {WAIT_FOR}", ""
    elif targets:
        source = _source_of_variables(container, len(targets))
    else:
        source = next((other for other, _ in _hidden_addresses(container)), "")
    written, auto = " and ".join(targets) or "the servers", gate(container).auto
    remedy = f"add {written} to {place}"
    if auto and auto[REQUIRED]:
        remedy = f"write {written} in place of auto#required"
    if source:
        return f"copy env and envFrom from {source} to {container.name}, or {remedy}"
    return remedy if targets else f"{remedy}, or remove the gate"


def _hidden_addresses(container: ResolvedContainer) -> Iterator[tuple[str, list[str]]]:
    """Yield each main container with its hidden variables like `DATABASE_URL`, if it has any."""
    if is_injected(container.spec):
        return
    for other in resolved_containers(container.workload, container.stack):
        used = sorted(other.declarations.keys() - switched_off_variables(other))
        hidden = (key_named(name) for name in used if other.reveal(name) is None)
        names = [key.name for key in hidden if key.is_address and key.names_backing_service]
        if names and other.where is Where.MAIN:
            yield other.name, names


def _is_empty_by_accident(container: ResolvedContainer) -> bool:
    """Return False if a gate may have a target, or if the user has chosen not to wait."""
    annotations, call = container.workload.template.metadata.annotations, gate(container)
    if is_injected(container.spec) and not annotations.get(WAIT_FOR):
        # The Component adds its gate for the label alone.
        return True
    if call.auto is None or call.auto[OPTIONAL] or call.targets:
        return False
    settings = provable_settings(container)
    if settings is None or settings.may_hide_server:
        return False
    return not discover_in_shown(container, call.auto.without(IGNORE)).targets


def _missing_targets(workload: Workload, startup: Startup) -> dict[str, Edge]:
    """Return a target for each backing service that the pod can wait for, with its evidence."""
    stack = startup.stack
    gated = (edge for edge in wait_edges(workload, stack) if edge.wait and edge.wait.is_gate)
    covered = {_destination(edge, stack) for edge in gated}
    places = {container.name: where for container, where in workload.containers.items()}
    containers = resolved_containers(workload, stack)
    unneeded = {name for container in containers for name in switched_off_variables(container)}
    edges = [edge for edge in address_edges(workload, stack) if edge.is_sure]
    edges = [edge for edge in edges if edge.evidence.name not in unneeded]
    # The application's own settings come first, and among them those with a port.
    edges.sort(key=lambda edge: (places[edge.evidence.container] is Where.INIT, not edge.port))
    targets = {}
    for edge in edges:
        if _destination(edge, stack) in covered or places[edge.evidence.container] is Where.SIDECAR:
            continue
        target = _target_for(edge, stack)
        # Other rules report an address that cannot work.
        if not target or any(check_connection(edge, stack)) or _leads_back(edge, workload, startup):
            continue
        covered.add(_destination(edge, stack))
        targets[target] = edge
    return targets


def _destination(edge: Edge, stack: Stack) -> frozenset[Workload] | str:
    """Return the workloads behind an address, which several Services may share, or the address."""
    return frozenset(servers(edge.service, stack) if edge.service else ()) or edge.address


def _target_for(edge: Edge, stack: Stack) -> str:
    """Return a target that needs no options, or "" unless the edge shows a backing service."""
    server = server_of(edge, stack)
    # An SRV record has neither an address nor a port.
    if not server.category.is_backing_service or edge.scheme.endswith("+srv"):
        return ""
    # A password of digits may look like a port.
    public_ports = (default_port(server.scheme), *(edge.service.ports if edge.service else ()))
    may_be_secret = edge.evidence.origin is Origin.SECRET and server.port not in public_ports
    # Unlike a single member of a cluster, its Service stays available during an upgrade.
    place = place_of(edge.address, edge.client.namespace, stack)
    host = edge.address.removeprefix(f"{place.pod}.") if place else edge.address
    address = f"{host}:{'PORT' if may_be_secret or not server.port else server.port}"
    # Other probes may need a password or TLS. Those of PostgreSQL and MySQL work without both.
    known = service_named(server.scheme)
    return f"{known.name}://{address}" if known and known.negotiates_tls else address


def _leads_back(edge: Edge, workload: Workload, startup: Startup) -> bool:
    """Return True if a server is the workload itself, uses it, or starts only after it."""
    stack = startup.stack
    if edge.service is None:
        # The files may lack the namespace in `zk-0.zk.prod.svc`.
        own_names = {service.name for service in services_of(workload, stack)}
        return not own_names.isdisjoint(edge.address.split(".")[:2])

    def used_by(client: Workload) -> Iterator[Workload]:
        for onward in needs(client, stack):
            if onward.service:
                yield from servers(onward.service, stack)
            elif isinstance(onward.server, Workload):
                yield onward.server

    return any(
        workload in {server, *reachable(server, used_by)} or startup.comes_after(server, workload)
        for server in servers(edge.service, stack)
    )


def _source_of_variables(container: ResolvedContainer, count: int) -> str:
    """Return the name of a container in whose variables `auto` finds so many servers, or ""."""
    auto = gate(container).auto
    for other in resolved_containers(container.workload, container.stack):
        if auto is None or other.where is not Where.MAIN:
            continue
        if len(guessed_targets(auto, (), other)) == count:
            return other.name
    return ""

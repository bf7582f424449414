"""Find errors in waits that only look up the name of a Service."""

from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.lint.replicas import pod_count
from service_precheck.stack.model.containers.commands import commands_run
from service_precheck.stack.model.containers.resolved import resolved_container
from service_precheck.stack.model.needs.edges import Edge, needs
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.targets.options.dns import SERVER, TYPE
from service_precheck.targets.options.readiness import MIN
from service_precheck.targets.target import Target


def too_few_addresses(edge: Edge, service: Service, stack: Stack) -> Finding | None:
    """Return the finding that a `dns:` target needs more addresses than a Service has."""
    least = _needed_addresses(edge)
    if least == 1:
        return None
    start = f"it waits for {least} addresses of {edge.address}, but {service} has only"
    if service.has_cluster_ip:
        remedy = "use a headless Service (clusterIP: None), which has an address for each ready pod"
        return Finding(Level.ERROR, Rule.ADDRESSES, edge.client, f"{start} its cluster IP", remedy)
    count = pod_count(service, stack)
    if not count or count >= least:
        return None
    remedy = f"write #min={count}, or add replicas"
    return Finding(Level.WARNING, Rule.ADDRESSES, edge.client, f"{start} {count}", remedy)


def name_only(edge: Edge, service: Service, stack: Stack) -> Finding | None:
    """Return the finding that a workload waits for a cluster IP, but never for a connection."""
    if service.is_headless or not _awaited_name(edge):
        return None
    if edge.server in _connected_servers(edge.client, stack) or _saves_address(edge, stack):
        return None
    port = next(iter(service.ports), "PORT")
    host = edge.address
    problem = f"it waits for the DNS name {host}, which resolves even if no pod of {service} runs"
    return Finding(Level.WARNING, Rule.NAME_ONLY, edge.client, problem, f"wait for {host}:{port}")


def _saves_address(edge: Edge, stack: Stack) -> bool:
    """Return True if a script needs the address itself, as for the configuration of a proxy."""
    assert isinstance(edge.client, Workload)
    container = resolved_container(edge.evidence.container, edge.client, stack)
    saved = (command for command in commands_run(container) if command.context.is_saved)
    return any(edge.address in command.arguments for command in saved)


def _needed_addresses(edge: Edge) -> int:
    """Return how many addresses the cluster's DNS server must return for a host."""
    target = _awaited_name(edge)
    if target is None or target[SERVER]:
        return 1
    if target[TYPE] not in ("", "A", "AAAA"):
        return 1
    return target[MIN] or 1


def _awaited_name(edge: Edge) -> Target | None:
    """Return the target if a workload retries only until its name resolves."""
    wait = edge.wait
    if wait is None or not edge.blocks or is_connection(edge):
        return None
    if wait.is_gate or (wait.check and wait.check.is_retried):
        return edge.target
    return None


def is_connection(edge: Edge) -> bool:
    """Return True if a wait connects to a host, instead of only looking up its name."""
    if edge.wait is None or edge.target is None or edge.names_object:
        return False
    return edge.wait.connects or edge.target.scheme.name != "dns"


@once_per_stack
def _connected_servers(client: Workload | Release, stack: Stack) -> set[Object | None]:
    return {edge.server for edge in needs(client, stack) if edge.waits and is_connection(edge)}

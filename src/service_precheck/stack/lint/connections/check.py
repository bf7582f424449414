"""Follow each connection of a workload, and choose the rule for the place where it ends."""

from collections.abc import Iterator
from dataclasses import replace

from service_precheck.stack.lint.findings import Finding, Level, Rule, action_of, missing
from service_precheck.stack.lint.replicas import inactive_servers
from service_precheck.stack.model.containers.resolved import resolved_containers
from service_precheck.stack.model.names.hosts import Place, service_at
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.needs.evidence import Origin
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.producers.creators import has_creator, may_be_unseen
from service_precheck.stack.model.producers.producer import producer
from service_precheck.stack.model.routing.faults import (
    LacksSvc,
    NoPods,
    NoPort,
    NoService,
    NoSuchPod,
    OtherServiceName,
    UnknownPortName,
)
from service_precheck.stack.model.routing.route import Outside, Route, route
from service_precheck.stack.shell.waits import Address
from service_precheck.targets.schemes import built_in

from .lookups import name_only, too_few_addresses
from .near_misses import near_miss, twin_elsewhere
from .pods import no_pods, no_such_pod, other_service_name
from .ports import blocked_guess, no_listener, no_port, no_port_name


def check_connection(edge: Edge, stack: Stack) -> Iterator[Finding]:
    """Yield the first error on the way to each host of an edge."""
    if not _needs_server(edge):
        return
    for connection in (edge, *_further_hosts(edge, stack)):
        if finding := _first_error(connection, stack):
            yield finding


def _needs_server(edge: Edge) -> bool:
    if edge.wait is None:
        # A doubtful name counts only if it nearly matches a Service.
        return edge.is_sure or not edge.service
    check = edge.wait.check
    return check is None or not check.is_inverted


def _further_hosts(edge: Edge, stack: Stack) -> Iterator[Edge]:
    """Yield an edge for each host after the first one, in a target such as `kafka://a,b`."""
    if edge.target is None:
        return
    for host, port in edge.target.more:
        server = service_at(host, edge.client.namespace, stack)
        blocks = edge.blocks and host == edge.address
        yield replace(edge, address=host, port=port, server=server, blocks=blocks)


def _first_error(edge: Edge, stack: Stack) -> Finding | None:
    destination = route(edge.client, edge.address, _likely_port(edge, stack), stack)
    match destination:
        case LacksSvc():
            return _lacks_svc(edge, destination, stack)
        case NoService():
            return no_service(edge, destination, _default_port(edge, stack), stack)
        case NoPort():
            return no_port(edge, destination, stack)
        case NoPods():
            return no_pods(edge, destination.service, stack)
        case NoSuchPod():
            return no_such_pod(edge, destination)
        case OtherServiceName():
            return other_service_name(edge, destination)
        case UnknownPortName():
            return no_port_name(edge, destination)
        case Outside(Service() as service):
            return too_few_addresses(edge, service, stack)
        case Route(service=service):
            return (
                too_few_addresses(edge, service, stack)
                or inactive_servers(edge, service, stack)
                or no_listener(edge, destination, stack)
                or blocked_guess(edge, destination)
                or name_only(edge, service, stack)
            )
        case _:
            return None


def _likely_port(edge: Edge, stack: Stack) -> int | None:
    """Return the given port, the client's default, or the only one that can work."""
    if edge.port:
        return edge.port
    if default := _default_port(edge, stack):
        return default
    service = edge.service
    if service and service.has_cluster_ip and len(service.ports) == 1:
        return service.ports[0]
    return None


def _default_port(edge: Edge, stack: Stack) -> int | None:
    """Return the port of the client's protocol if the manifests clearly give no other."""
    scheme = None
    if edge.wait and edge.wait.check:
        check = edge.wait.check
        if isinstance(check.subject, Address) and not check.subject.port:
            scheme = built_in(check.scheme)
    elif _omits_port(edge, stack):
        scheme = built_in(edge.scheme)
    return scheme.port if scheme else None


def _omits_port(edge: Edge, stack: Stack) -> bool:
    """Return True if a variable has no port, and nothing suggests that the program adds one."""
    if edge.port or edge.evidence.origin is not Origin.VARIABLE:
        return False
    if edge.service is None or len(edge.service.ports) != 1:
        return False
    assert isinstance(edge.client, Workload)
    for container in resolved_containers(edge.client, stack):
        values = " ".join(container.variables.values())
        if f"{edge.address}:" in values or str(edge.service.ports[0]) in values:
            return False
    return True


def _lacks_svc(edge: Edge, fault: LacksSvc, stack: Stack) -> Finding | None:
    """Return the finding for a host such as `db.shop.cluster.local`."""
    if fault.place.namespace not in stack.namespaces:
        return _in_other_namespace(edge, fault.place, stack)
    if fault.service:
        level = Level.of(is_sure=edge.blocks)
    elif edge.blocks:
        # Somebody may have added the name to the cluster's DNS server.
        level = Level.WARNING
    else:
        return no_service(edge, NoService(fault.place), None, stack)
    problem = f"it {action_of(edge)}, but the name lacks .svc"
    remedy = f"write {fault.place.host}"
    return Finding(level, Rule.MISSING, edge.client, problem, remedy, edge.address)


def no_service(
    edge: Edge, fault: NoService, default_port: int | None, stack: Stack
) -> Finding | None:
    """Return the finding that there is no such Service, if there is enough evidence."""
    place = fault.place
    action = action_of(edge)
    if fault.alias:
        action += f", another name for {fault.alias.external_name.removesuffix('.')}"
    elif finding := _in_other_namespace(edge, place, stack):
        return finding
    if place.namespace not in stack.namespaces or producer(place.reference, stack):
        return None

    near = near_miss(edge, place, default_port, stack)
    is_created = has_creator("service", place.namespace, [place.service], stack)
    what = f"service {place.service}"
    if edge.blocks and near.is_clear:
        may_exist = is_created or may_be_unseen(place.service, near.hosts, stack)
        return missing(edge.client, action, what, near.hosts, is_sure=not may_exist)
    if is_created:
        return None
    if edge.blocks or near.is_clear:
        return missing(edge.client, action, what, near.hosts, is_sure=False)
    return None


def _in_other_namespace(edge: Edge, place: Place, stack: Stack) -> Finding | None:
    """Return the finding that a Service with this name and port is in another namespace."""
    twin = twin_elsewhere(edge, place, stack)
    if twin is None or has_creator("service", place.namespace, [place.service], stack):
        return None
    is_expected = edge.blocks and place.namespace in stack.namespaces
    are_apart = _are_apart(edge, twin)
    if not are_apart and not is_expected:
        return None
    host = replace(place, namespace=twin.namespace).host
    if ".svc" not in edge.address:
        host = host.removesuffix(".svc")
    what = f"service {place.service} in the namespace {place.namespace}"
    is_sure = is_expected and are_apart and not stack.has_unseen_parts
    return missing(edge.client, action_of(edge), what, [host], is_sure=is_sure)


def _are_apart(edge: Edge, twin: Service) -> bool:
    """Return False if `kubectl apply --namespace` may bring a host and a Service together."""
    if not twin.has_chosen_namespace:
        return False
    return "." in edge.address or edge.client.has_chosen_namespace

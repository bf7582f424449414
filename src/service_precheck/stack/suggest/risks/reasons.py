"""Find the reasons not to wait for a server, along the way from the client to its pods."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_container
from service_precheck.stack.model.names.hosts import Place, intended_place, lacking_svc
from service_precheck.stack.model.names.spelling import namesakes
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.needs.evidence import Origin
from service_precheck.stack.model.needs.servers import Server
from service_precheck.stack.model.needs.switches import is_turned_off
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.producers.creators import creators_of
from service_precheck.stack.model.routing.faults import (
    NoPods,
    NoPort,
    NoService,
    NoSuchPod,
    OldSubdomain,
    OtherServiceName,
    UnknownPortName,
)
from service_precheck.stack.model.routing.policies import blocking_egress
from service_precheck.stack.model.routing.route import Outside, Route, route

from .lost_fields import LOST_FIELD, partly_read
from .order import is_created_in_time, may_run_alone, risks_of_order
from .stores import may_serve_itself, risks_between_stores

_MESH_SWITCHES = ("istio-injection", "linkerd.io/inject", "sidecar.istio.io/inject")

_BLOCKED = "a NetworkPolicy may block the connection"
_NO_PODS = "the input has no running pods for this Service"
_NO_SUCH_POD = "no pod has this name"
_NO_TCP_PORT = "the Service has no TCP port {}"
_UNDECLARED_PORT = "port {} leads to no port that the server declares"
_UNSEEN = "the input does not show this server, or when it starts"


def risks(edge: Edge, server: Server, client: Workload, stack: Stack) -> Iterator[str]:
    """Yield the reasons not to wait for a server, the clearest first."""
    container = resolved_container(edge.evidence.container, client, stack)
    yield from _of_client(edge.evidence.name, container)
    if not edge.is_sure and not _is_likely_store(edge, server):
        yield "the workload may not use this address"
    if not server.port and edge.service and not edge.service.is_external:
        yield "the port is unknown"
    if edge.address in client.aliases:
        yield "this name in hostAliases may lead to a sidecar"
    yield from _of_destination(edge, server, client, stack)


def risks_of_hidden_server(
    setting: str, server: Server, container: ResolvedContainer
) -> Iterator[str]:
    """Yield the reasons not to wait for a server whose host is unknown, the clearest first."""
    client, stack = container.workload, container.stack
    yield from _of_client(setting, container)
    if may_serve_itself(server, client, stack):
        yield "the hidden address may lead to the workload itself"
    if blocking_egress(client, "", server.port, stack):
        yield _BLOCKED


def _of_client(setting: str, container: ResolvedContainer) -> Iterator[str]:
    client, stack = container.workload, container.stack
    if client in partly_read(stack):
        yield LOST_FIELD
    if is_turned_off(setting, container):
        yield "another setting turns this store off"
    if may_run_alone(client):
        yield "this hook may run while the server does not exist"
    if _is_in_mesh(client, stack):
        yield "the proxy of a service mesh may start only after the gate"


def _is_likely_store(edge: Edge, server: Server) -> bool:
    """Return True if a doubtful address is worth a limited wait, because its store should exist."""
    if not server.category.is_store:
        return False
    return edge.service is not None or edge.evidence.origin is Origin.FILE


def _of_destination(edge: Edge, server: Server, client: Workload, stack: Stack) -> Iterator[str]:
    match route(client, edge.address, server.port, stack):
        case Route() as found if found.service == edge.service:
            yield from _of_pods(found, server, client, stack)
            yield from _of_port(found)
        case Route():
            # `server_of` has judged the Service with the externalName, not these pods.
            yield _UNSEEN
        case NoPort(port=port):
            yield _NO_TCP_PORT.format(port)
        case UnknownPortName(port=port):
            yield _UNDECLARED_PORT.format(port)
        case NoSuchPod() | OtherServiceName() | OldSubdomain():
            yield _NO_SUCH_POD
        case Outside(Service() as service) if _has_endpoints(service, stack):
            if blocking_egress(client, "", server.port, stack):
                yield _BLOCKED
        case NoPods() | Outside(Service(external_name="")):
            yield _NO_PODS
        case Outside(Service() as alias) | NoService(alias=Service() as alias):
            yield from _of_unseen_server(alias.external_name, server, client, stack)
        case Outside() | NoService():
            yield from _of_unseen_server(edge.address, server, client, stack)
        case _:
            yield _UNSEEN


def _of_pods(found: Route, server: Server, client: Workload, stack: Stack) -> Iterator[str]:
    if client in found.servers:
        yield "these are the workload's own pods"
    if not any(map(_keeps_running, found.servers)):
        yield _NO_PODS
    if found.pod and not found.has_stable_pod_name:
        yield _NO_SUCH_POD
    for backend in found.servers:
        yield from risks_between_stores(backend, server, client, stack)
        yield from risks_of_order(backend, client, stack)


def _keeps_running(workload: Workload) -> bool:
    if workload.inactivity:
        return False
    return workload.lifetime not in (Lifetime.TASK, Lifetime.SCHEDULE)


def _of_port(found: Route) -> Iterator[str]:
    if not found.carries_tcp:
        yield _NO_TCP_PORT.format(found.port)
    # The ports of a sidecar prove nothing about a server that declares none.
    declares_ports = any(backend.container.ports for backend in found.backends)
    is_unknown = not any(backend.port for backend in found.backends)
    if is_unknown or (declares_ports and found.undeclared_port):
        yield _UNDECLARED_PORT.format(found.port)
    if found.blocking_policies:
        yield _BLOCKED


def _of_unseen_server(host: str, server: Server, client: Workload, stack: Stack) -> Iterator[str]:
    place = intended_place(host, client.namespace, stack)
    if lacking_svc(host) or (place and not _may_appear(place, server, client, stack)):
        yield _UNSEEN
    if blocking_egress(client, host, server.port, stack):
        yield _BLOCKED


def _may_appear(place: Place, server: Server, client: Workload, stack: Stack) -> bool:
    """Return True if an operator, an unread chart or another repository should add a Service."""
    if not server.category.is_store:
        return False
    if creators_of(place.service, place.namespace, stack):
        return is_created_in_time(place, client, stack)
    is_foreign = all(workload.namespace != place.namespace for workload in stack.workloads)
    return is_foreign and not namesakes("service", place.service, stack)


def _has_endpoints(service: Service, stack: Stack) -> bool:
    """Return True if the input lists the addresses for a Service without a selector."""
    if stack.named("endpoints", service.namespace, service.name):
        return True
    return any(
        item.metadata.labels.get("kubernetes.io/service-name") == service.name
        for item in stack.objects
        if item.kind == "EndpointSlice" and item.namespace == service.namespace
    )


def _is_in_mesh(client: Workload, stack: Stack) -> bool:
    marks = {
        **stack.namespace_labels(client.namespace),
        **client.labels,
        **client.template.metadata.annotations,
    }
    return any(marks.get(switch) in ("enabled", "true") for switch in _MESH_SWITCHES)

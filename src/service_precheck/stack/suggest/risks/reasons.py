"""Find the reasons not to wait for a server, along the way from the client to its pods."""

from __future__ import annotations

import re
from collections.abc import Iterator

from service_precheck.discovery.keys import Meaning
from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_container
from service_precheck.stack.model.names.hosts import Place, intended_place, lacking_svc
from service_precheck.stack.model.names.spelling import namesakes
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.needs.evidence import Origin
from service_precheck.stack.model.needs.servers import Server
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
from service_precheck.stack.suggest.reasons import Reason
from service_precheck.targets.drivers.demands import OFF

from .backing_services import may_serve_itself, risks_between_services
from .lost_fields import partly_read
from .mesh import has_late_proxy
from .order import is_created_in_time, may_run_alone, risks_of_order

_EMBEDDED = re.compile(r"(?i)sqlite|\b(?:h2|memory)\b")


def risks(edge: Edge, server: Server, client: Workload, stack: Stack) -> Iterator[Reason]:
    """Yield the reasons not to wait for a server, the clearest first."""
    container = resolved_container(edge.evidence.container, client, stack)
    yield from _of_client(edge.evidence.name, container)
    if not edge.is_sure and not _is_likely_backing_service(edge, server):
        yield Reason.MAY_BE_UNUSED
    if not server.port and edge.service and not edge.service.is_external:
        yield Reason.UNKNOWN_ADDRESS
    if edge.address in client.aliases:
        yield Reason.HOST_ALIAS
    yield from _of_destination(edge, server, client, stack)


def risks_of_hidden_server(
    setting: str, server: Server, container: ResolvedContainer
) -> Iterator[Reason]:
    """Yield the reasons not to wait for a server whose host is unknown, the clearest first."""
    client, stack = container.workload, container.stack
    yield from _of_client(setting, container)
    if may_serve_itself(server, client, stack):
        yield Reason.OWN_PODS
    if blocking_egress(client, "", server.port, stack):
        yield Reason.NETWORK_POLICY


def _of_client(setting: str, container: ResolvedContainer) -> Iterator[Reason]:
    client, stack = container.workload, container.stack
    if client in partly_read(stack):
        yield Reason.INVALID_FIELD
    if _is_turned_off(setting, container):
        yield Reason.TURNED_OFF
    if may_run_alone(client):
        yield Reason.EARLY_HOOK
    if has_late_proxy(client, stack):
        yield Reason.MESH


def _is_turned_off(setting: str, container: ResolvedContainer) -> bool:
    """Return True for `DB_TYPE=sqlite` or `REDIS_ENABLED=false`. Charts set the address anyway."""
    switches = map(container.reveal, container.partners(setting, Meaning.SWITCH))
    drivers = map(container.reveal, container.partners(setting, Meaning.DRIVER))
    is_off = any(value is not None and value.lower() in OFF for value in switches)
    return is_off or any(_EMBEDDED.search(value or "") for value in drivers)


def _is_likely_backing_service(edge: Edge, server: Server) -> bool:
    """Return True if a doubtful address is worth a short wait, because its server should exist."""
    if not server.category.is_backing_service:
        return False
    return edge.service is not None or edge.evidence.origin is Origin.FILE


def _of_destination(edge: Edge, server: Server, client: Workload, stack: Stack) -> Iterator[Reason]:
    match route(client, edge.address, server.port, stack):
        case Route() as found if found.service == edge.service:
            yield from _of_pods(found, server, client, stack)
            yield from _of_port(found)
        case Route():
            # `server_of` has judged the Service with the externalName, not these pods.
            yield Reason.UNSEEN_SERVER
        case NoPort():
            yield Reason.NO_TCP_PORT
        case UnknownPortName():
            yield Reason.UNDECLARED_PORT
        case NoSuchPod() | OtherServiceName() | OldSubdomain():
            yield Reason.NO_SUCH_POD
        case Outside(Service() as service) | NoPods(service) if _has_endpoints(service, stack):
            if blocking_egress(client, "", server.port, stack):
                yield Reason.NETWORK_POLICY
        case NoPods() | Outside(Service(external_name="")):
            yield Reason.NO_PODS
        case Outside(Service() as alias) | NoService(alias=Service() as alias):
            yield from _of_unseen_server(alias.external_name, server, client, stack)
        case Outside() | NoService():
            yield from _of_unseen_server(edge.address, server, client, stack)
        case _:
            yield Reason.UNSEEN_SERVER


def _of_pods(found: Route, server: Server, client: Workload, stack: Stack) -> Iterator[Reason]:
    if client in found.servers:
        yield Reason.OWN_PODS
    if not any(map(_keeps_running, found.servers)):
        yield Reason.NO_PODS
    if found.pod and not found.has_stable_pod_name:
        yield Reason.NO_SUCH_POD
    for backend in found.servers:
        yield from risks_between_services(backend, server, client, stack)
        yield from risks_of_order(backend, client, stack)


def _keeps_running(workload: Workload) -> bool:
    if workload.inactivity:
        return False
    return workload.lifetime not in (Lifetime.TASK, Lifetime.SCHEDULE)


def _of_port(found: Route) -> Iterator[Reason]:
    if not found.carries_tcp:
        yield Reason.NO_TCP_PORT
    # The ports of a sidecar prove nothing about a server that declares none.
    declares_ports = any(backend.container.ports for backend in found.backends)
    is_unknown = not any(backend.port for backend in found.backends)
    if is_unknown or (declares_ports and found.undeclared_port):
        yield Reason.UNDECLARED_PORT
    if found.blocking_policies:
        yield Reason.NETWORK_POLICY


def _of_unseen_server(
    host: str, server: Server, client: Workload, stack: Stack
) -> Iterator[Reason]:
    place = intended_place(host, client.namespace, stack)
    if lacking_svc(host) or (place and not _may_appear(place, server, client, stack)):
        yield Reason.UNSEEN_SERVER
    if blocking_egress(client, host, server.port, stack):
        yield Reason.NETWORK_POLICY


def _may_appear(place: Place, server: Server, client: Workload, stack: Stack) -> bool:
    """Return True if an operator, an unread chart or another repository should add a Service."""
    if not server.category.is_backing_service:
        return False
    if creators_of(place.service, place.namespace, stack):
        return is_created_in_time(place, client, stack)
    is_foreign = all(workload.namespace != place.namespace for workload in stack.workloads)
    return is_foreign and not namesakes("service", place.service, stack)


def _has_endpoints(service: Service, stack: Stack) -> bool:
    """Return True if the input lists the endpoints of a Service whose pods it lacks."""
    if stack.named("endpoints", service.namespace, service.name):
        return True
    return any(
        item.metadata.labels.get("kubernetes.io/service-name") == service.name
        for item in stack.objects
        if item.kind == "EndpointSlice" and item.namespace == service.namespace
    )

"""Guess which Service a client means, if its host is not the name of any."""

from collections.abc import Iterable
from dataclasses import dataclass

from service_precheck.core.errors import is_typo, similar
from service_precheck.stack.model.names.hosts import Place, set_of, set_with_pod
from service_precheck.stack.model.names.spelling import lookalikes, namesakes
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.routing.selectors import services_of

from .pods import is_own_service

# Unrelated servers share these ports.
_WEB_PORTS = (80, 443, 8080)


@dataclass(frozen=True)
class NearMiss:
    """The hosts that a client may mean. It `is_clear` if the error is obvious."""

    hosts: list[str]
    is_clear: bool


def twin_elsewhere(edge: Edge, place: Place, stack: Stack) -> Service | None:
    """Return a Service with the right name and port, if possible in the client's namespace."""
    twins = _services(namesakes("service", place.service, stack), edge, place)
    twins = _accepting(twins, edge.port)
    return max(twins, key=lambda twin: twin.namespace == edge.client.namespace, default=None)


def near_miss(edge: Edge, place: Place, default_port: int | None, stack: Stack) -> NearMiss:
    """Return the likely hosts in the namespace of a place."""
    name = place.service
    owner = set_with_pod(name, place.namespace, stack)
    if owner and owner.is_complete and owner.spec.service_name:
        # In a setting, the name of a pod without a port is often only its identity.
        is_clear = edge.blocks or edge.port is not None
        return NearMiss([f"{name}.{owner.spec.service_name}"], is_clear)
    if own := _of_named_workload(edge, place, stack):
        return NearMiss(similar(name, own) or own, is_clear=True)
    others = _services(lookalikes("service", place.namespace, name, stack), edge, place)
    return _by_spelling(edge, name, others, edge.port or default_port)


def _of_named_workload(edge: Edge, place: Place, stack: Stack) -> list[str]:
    """Return the Services of the workload whose name the client uses as a host."""
    name = set_of(place.pod) or place.service
    found: list[Service] = []
    for workload in stack.workloads_named(place.namespace, name):
        found += _services(services_of(workload, stack), edge, place)
    return _names(_accepting(found, edge.port))


def _by_spelling(edge: Edge, name: str, others: list[Service], port: int | None) -> NearMiss:
    with_port = [other.name for other in others if port in other.ports]
    near = similar(name, _names(_accepting(others, edge.port)))
    if near:
        meant = near[0]
        has_telling_port = meant in with_port and port not in _WEB_PORTS
        is_related = has_telling_port and (name in meant or meant in name)
        return NearMiss(near, is_clear=edge.blocks or is_related or is_typo(name, meant))
    if prefixed := _with_prefix(edge.client, name, with_port):
        return prefixed
    return NearMiss(similar(name, _names(others)), is_clear=False)


def _with_prefix(client: Object, name: str, services: list[str]) -> NearMiss | None:
    """kustomize's namePrefix changes the names of objects, but not the hosts in their arguments."""
    prefixed = [other for other in services if other.endswith(f"-{name}")]
    like_client = [other for other in prefixed if client.name.startswith(other.removesuffix(name))]
    if like_client:
        return NearMiss(like_client, is_clear=True)
    if len(prefixed) == 1:
        return NearMiss(prefixed, is_clear=False)
    return None


def _services(candidates: Iterable[Object], edge: Edge, place: Place) -> list[Service]:
    """Return the Services that a client may mean."""
    found = []
    for service in candidates:
        if not isinstance(service, Service) or service.external_name.startswith(place.host):
            continue
        if _may_be_sibling(place, service):
            continue
        # The exporter behind `db-metrics` needs another `db`, but a peer may name its own pods.
        if place.pod or not is_own_service(edge, service):
            found.append(service)
    return found


def _may_be_sibling(place: Place, service: Service) -> bool:
    """Return True if a Service's operator may create another one that our table does not list."""
    producer = service.expected_from
    if producer is None or place.namespace != service.namespace:
        return False
    return f"{producer.name}-" in place.service and not is_typo(place.service, service.name)


def _names(services: list[Service]) -> list[str]:
    return [service.name for service in services]


def _accepting(services: list[Service], port: int | None) -> list[Service]:
    """Return the Services of which it is not known that they lack a port."""
    if port is None:
        return services
    return [item for item in services if item.is_headless or not item.ports or port in item.ports]

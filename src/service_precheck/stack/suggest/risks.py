"""Find the reasons why a gate might never open, besides the deadlocks that `Startup` finds."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.catalogue.rows import Category
from service_precheck.kubernetes.objects import part, text, values_at
from service_precheck.stack.model.creators import creators_of
from service_precheck.stack.model.edges import Edge
from service_precheck.stack.model.evidence import Evidence
from service_precheck.stack.model.graphs import reachable
from service_precheck.stack.model.names import lacking_svc, place_of, service_at
from service_precheck.stack.model.objects import (
    HOOK,
    Object,
    Release,
    Service,
    Stack,
    Workload,
    once_per_stack,
)
from service_precheck.stack.model.orders import ARGO_HOOK, WAVE, release_of
from service_precheck.stack.model.servers import Server, listener, server_of, service_port

from .policies import is_allowed, namespace_labels

# During other hooks, a server may not exist yet, or no longer.
_LATE_HOOKS = {"post-install", "post-upgrade", "post-rollback", "PostSync", "Sync"}
# For other versions, kustomize does not know how to merge lists.
_API_VERSIONS = ("apps/v1", "batch/v1", "v1")
_MESH_SWITCHES = ("istio-injection", "linkerd.io/inject", "sidecar.istio.io/inject")


def risks(edge: Edge, server: Server, client: Workload, stack: Stack) -> Iterator[str]:
    """Yield the reasons not to wait for a server, the clearest first."""
    if not edge.is_sure:
        yield "the workload may not use this address"
    if not server.port:
        yield "the port is unknown"
    if _hooks(client) - _LATE_HOOKS:
        yield "this hook may run while the server does not exist"
    host = edge.service.external_name if edge.service else edge.address
    if edge.service and not edge.service.external_name:
        yield from _of_pods(edge, edge.service, server, client, stack)
        yield from _of_port(edge.service, server.port, client, stack)
    elif _may_be_inside(host, edge, stack) and not _is_created(host, server, client, stack):
        yield "the input does not show this server, or when it starts"
    elif not is_allowed(client, None, server.port, stack):
        yield "a NetworkPolicy may block the connection"
    yield from _of_client(edge, client, stack)


def _of_client(edge: Edge, client: Workload, stack: Stack) -> Iterator[str]:
    can_merge = text(client.manifest, "apiVersion") in _API_VERSIONS
    if client.pod.get("initContainers") and not can_merge:
        yield "with this apiVersion, a patch would replace the other init containers"
    marks = namespace_labels(client.namespace, stack) | client.labels
    marks |= part(client.template, "metadata", "annotations")
    if any(marks.get(switch) in ("enabled", "true") for switch in _MESH_SWITCHES):
        yield "the proxy of a service mesh may start only after the gate"
    if edge.address in client.aliases:
        yield "this name in hostAliases may lead to a sidecar"


def _of_pods(
    edge: Edge, service: Service, server: Server, client: Workload, stack: Stack
) -> Iterator[str]:
    backends = stack.servers(service)
    if client in backends:
        yield "these are the workload's own pods"
    if all(backend.is_off or backend.kind in ("CronJob", "Job") for backend in backends):
        yield "the input has no running pods for this Service"
    place = place_of(edge.address, client.namespace, stack)
    governed = (b for b in backends if text(b.manifest, "spec", "serviceName") == service.name)
    pods = {pod for backend in governed for pod in backend.pods if service.is_headless}
    if place and place.pod and place.pod not in pods:
        yield "no pod has this name"
    for backend in backends:
        yield from _of_backend(backend, server, list(_served(edge, client, stack)), client, stack)


def _of_backend(
    backend: Workload, server: Server, served: list[Server], client: Workload, stack: Stack
) -> Iterator[str]:
    has_same_image, has_same_port = (
        _values(backend, path) & _values(client, path)
        for path in ("image", "ports.*.containerPort")
    )
    kind, kinds = (server.category, server.scheme), {(own.category, own.scheme) for own in served}
    if server.category.is_store and has_same_image and (has_same_port or kind in kinds):
        yield "the server is a peer, which may need this workload"
    # Kafka needs ZooKeeper, and a pooler its database. Other stores only share their settings.
    if kinds - {kind} and server.category is not Category.COORDINATION:
        yield "the workload is a store itself, and may not use this address"
    if _hooks(backend):
        yield "the server is a hook, which may be deleted"
    release = release_of(backend, stack)
    if release and release_of(client, stack) in _earlier(release, stack):
        yield f"Flux applies the server later, with {release}"


def _of_port(service: Service, port: int | None, client: Workload, stack: Stack) -> Iterator[str]:
    container, target = listener(service, port, stack)
    declared = values_at(container, "ports.*.containerPort")
    entry = service_port(service, port)
    if entry.get("protocol", "TCP") != "TCP" or not (entry or service.is_headless):
        yield f"the Service has no TCP port {port}"
    if service.is_headless:
        target = port
    if target is None or (declared and target not in declared):
        yield f"port {port} leads to no port that the server declares"
    if not all(is_allowed(client, backend, target, stack) for backend in stack.servers(service)):
        yield "a NetworkPolicy may block the connection"


def _may_be_inside(host: str, edge: Edge, stack: Stack) -> bool:
    """Return True if a host may be in the cluster. `db.data` may name an unknown namespace."""
    place = place_of(host, edge.client.namespace, stack)
    return bool(place or lacking_svc(host)) or host.count(".") == 1


def _is_created(host: str, server: Server, client: Workload, stack: Stack) -> bool:
    """Return True if an operator or a chart creates a store, and not only after the client."""
    place = place_of(host, client.namespace, stack)
    if not place or not server.category.is_store or service_at(host, client.namespace, stack):
        return False
    creators = creators_of(place.service, place.namespace, stack)
    release = release_of(client, stack)
    earlier = _earlier(release, stack) if release else set()
    return bool(creators) and all(
        (creator.applied_by == client.applied_by or release_of(creator, stack) in earlier)
        and not _hooks(creator)
        and text(creator.annotations, WAVE) == text(client.annotations, WAVE)
        for creator in creators
    )


def _hooks(resource: Object) -> set[str]:
    names = (text(resource.annotations, name) for name in (HOOK, ARGO_HOOK))
    return set(" ".join(names).replace(",", " ").split())


def _values(workload: Workload, path: str) -> set[str]:
    return set(map(str, values_at(workload.pod, f"containers.*.{path}")))


def _served(edge: Edge, workload: Workload, stack: Stack) -> Iterator[Server]:
    """Yield the stores that a workload provides."""
    for service in stack.services_of.get(workload, ()):
        own = Edge(workload, service.name, service, Evidence(edge.evidence.origin))
        if (server := server_of(own, stack)).category.is_store:
            yield server


@once_per_stack
def _earlier(release: Release, stack: Stack) -> set[Release]:
    """Return the releases on which a release depends, also through others."""
    return reachable(release, lambda other: map(stack.release, other.depends_on))

"""Tell what kind of server an edge leads to."""

from __future__ import annotations

from dataclasses import dataclass

from service_precheck.catalogue.lookup import (
    STORES,
    default_port,
    service_named,
    tls_schemes,
)
from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.catalogue.services import SERVICES
from service_precheck.stack.model.api.networking import ServicePort
from service_precheck.stack.model.containers.resolved import resolved_containers
from service_precheck.stack.model.containers.settings import port_in
from service_precheck.stack.model.names.keys import (
    Meaning,
    key_named,
    names_scheme,
    products_in,
    store_in,
)
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.ports import service_port
from service_precheck.stack.model.routing.route import backends

from .edges import Edge

_TELEMETRY = [known for known in SERVICES if known.category is Category.TELEMETRY]
_WEB_SCHEMES = ("http", "https", "ws", "wss")


@dataclass(frozen=True)
class Server:
    """What an edge leads to.

    scheme: our scheme for its protocol, without TLS, or "".
    port: that of the edge, or else the one that the client most likely uses.
    """

    category: Category
    scheme: str = ""
    port: int | None = None

    @property
    def has_quorum(self) -> bool:
        """True if its cluster serves as long as a majority of the members does."""
        known = service_named(self.scheme)
        if known is None:
            return self.category is Category.COORDINATION
        return known.has_quorum


def server_of(edge: Edge, stack: Stack) -> Server:
    """Return what an edge leads to. The exporter or the web page of a store is not the store."""
    port = _port_of(edge)
    # An application may send its traces to a queue. For a collector, this queue is a store.
    if _names_telemetry(edge.evidence.name) and not _names_telemetry(edge.client.name):
        return Server(Category.TELEMETRY, port=port)
    for known in products_in(edge.scheme):
        if known.category.is_store:
            return _server(known, port or _usual_port(known, edge))
    if port or not edge.service or not edge.service.ports:
        return _at_port(edge, port, stack)
    servers = [_at_port(edge, offered, stack) for offered in edge.service.ports]
    return _most_likely(servers, edge.evidence.name)


def _server(known: KnownService, port: int | None) -> Server:
    if known.probe:
        return Server(known.category, known.name, port)
    return Server(known.category, port=port)


def _names_telemetry(name: str) -> bool:
    return any(known.category is Category.TELEMETRY for known in products_in(name))


def _port_of(edge: Edge) -> int | None:
    """Return the port of an edge, or the one that a scheme for the web or for TLS implies."""
    if edge.port:
        return edge.port
    if edge.scheme in _WEB_SCHEMES or edge.scheme in tls_schemes():
        return default_port(edge.scheme)
    return None


def _usual_port(store: KnownService, edge: Edge) -> int | None:
    """Return the port that a client probably uses for a store's URL without a port."""
    if store.port_depends_on_driver:
        offered = edge.service.ports if edge.service else ()
        return next((port for port in store.shared_ports if port in offered), None)
    # Examples are `mqtt+ssl://` and `nats-leaf://`.
    is_variant = not edge.scheme.isalnum()
    if store.has_other_protocols and is_variant:
        return None
    return store.default_port


def _most_likely(servers: list[Server], setting: str) -> Server:
    """Choose among the servers at the ports of a Service, for a setting that has no port."""
    stores = [server for server in servers if server.category.is_store]
    for store in stores:
        if names_scheme(setting, store.scheme):
            return store
    if stores:
        return stores[0]
    likely = [server for server in servers if server.category is Category.SERVICE]
    if not likely:
        likely = servers
    if len(likely) == 1:
        return likely[0]
    return Server(likely[0].category)


@dataclass(frozen=True)
class _Clues:
    """What the manifests show about the server at one port.

    name: the name of the Service, or the first label of the host.
    label: the `appProtocol` of the Service's port, or else its name.
    image: the name of the container's image, without the registry and the tag.
    """

    name: str
    pod_port: int | None
    label: str = ""
    image: str = ""

    @property
    def names(self) -> str:
        return f"{self.label} {self.image} {self.name}"


def _clues(edge: Edge, port: int | None, stack: Stack) -> _Clues:
    if not edge.service:
        return _Clues(edge.address.partition(".")[0], port)
    entry = service_port(edge.service, port) or ServicePort()
    label = entry.app_protocol or entry.name
    found = backends(edge.service, "", port, stack)
    if found:
        return _Clues(edge.service.name, found[0].port, label, found[0].container.image_name)
    return _Clues(edge.service.name, port_in(str(entry.target_port)), label)


def _at_port(edge: Edge, port: int | None, stack: Stack) -> Server:
    clues = _clues(edge, port, stack)
    has_telemetry_port = any(port in known.ports for known in _TELEMETRY)
    if has_telemetry_port or _names_telemetry(f"{clues.label} {clues.image}"):
        return Server(Category.TELEMETRY, port=port)
    if store := _store_by_port(edge, port, clues):
        return _server(store, port)
    if store := _store_by_name(edge, port, clues):
        return _server(store, port)
    if store := _store_by_settings(edge, stack):
        return _server(store, port or store.default_port)
    if _names_telemetry(clues.names):
        return Server(Category.TELEMETRY, port=port)
    if not edge.scheme and key_named(edge.evidence.name).category is Category.DATABASE:
        return Server(Category.DATABASE, port=port)
    return Server(Category.SERVICE, port=port)


def _store_by_port(edge: Edge, port: int | None, clues: _Clues) -> KnownService | None:
    """Return the store that usually has the port of the Service, or that of its pods."""
    ports = {port, clues.pod_port}
    named = products_in(f"{clues.names} {edge.evidence.name}")
    for store in STORES:
        if ports.intersection(store.ports):
            return store
        if store in named and ports.intersection(store.shared_ports):
            return store
    return None


def _store_by_name(edge: Edge, port: int | None, clues: _Clues) -> KnownService | None:
    """Return the store at an unusual port. Only a whole name counts, unlike `mongo-express`."""
    names = [clues.label.removeprefix("tcp-")]
    is_only_port = edge.service is not None and edge.service.ports == (port,)
    if is_only_port and edge.scheme not in _WEB_SCHEMES:
        names.append(clues.image)
    for name in names:
        known = service_named(name)
        if known and known.category.is_store:
            return known
    return None


def _store_by_settings(edge: Edge, stack: Stack) -> KnownService | None:
    """Return the store that a client's own words suggest for a server that the stack lacks."""
    if edge.scheme not in ("", "tcp") or edge.wait or not isinstance(edge.client, Workload):
        return None
    if edge.service and not edge.service.is_external:
        return None
    setting = edge.evidence.name
    stores = [
        store_in(container.reveal(name) or "")
        for container in resolved_containers(edge.client, stack)
        if container.name == edge.evidence.container
        for name in container.partners(setting, Meaning.DRIVER)
    ]
    stores.append(key_named(setting).store)
    # At an unusual port, the host `rabbitmq` may serve its web page.
    if not edge.port:
        stores.append(store_in(edge.address.partition(".")[0]))
    # A server with pages is often behind an Ingress, at another port.
    return next((store for store in stores if store and not store.has_pages), None)

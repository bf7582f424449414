"""Tell what kind of server an edge leads to."""

from dataclasses import dataclass

from service_precheck.catalogue.lookup import (
    BACKING_SERVICES,
    default_port,
    service_named,
    tls_schemes,
)
from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.catalogue.services import SERVICES
from service_precheck.discovery.settings.names import Meaning, key_named
from service_precheck.discovery.settings.words import backing_service_in, names_scheme, products_in
from service_precheck.stack.model.api.networking import ServicePort
from service_precheck.stack.model.containers.resolved import resolved_containers
from service_precheck.stack.model.containers.settings import port_in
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
    """Return what an edge leads to. A database's exporter or web interface is not a database."""
    port = _port_of(edge)
    # An application may send its traces to a queue. For a collector, it is a backing service.
    if _names_telemetry(edge.evidence.name) and not _names_telemetry(edge.client.name):
        return Server(Category.TELEMETRY, port=port)
    for known in products_in(edge.scheme):
        if known.category.is_backing_service:
            return _server(known, port or _usual_port(known, edge))
    if port or not edge.service or not edge.service.ports:
        return _at_port(edge, port, stack)
    servers = [_at_port(edge, offered, stack) for offered in edge.service.ports]
    return _most_likely(servers, edge.evidence.name)


def _server(known: KnownService, port: int | None) -> Server:
    return Server(known.category, known.name if known.probe else "", port)


def _names_telemetry(name: str) -> bool:
    return any(known.category is Category.TELEMETRY for known in products_in(name))


def _port_of(edge: Edge) -> int | None:
    """Return the port of an edge, or the one that a scheme for the web or for TLS implies."""
    if edge.port:
        return edge.port
    if edge.scheme in _WEB_SCHEMES or edge.scheme in tls_schemes():
        return default_port(edge.scheme)
    return None


def _usual_port(product: KnownService, edge: Edge) -> int | None:
    """Return the port that a client probably uses for a backing service's URL without a port."""
    if product.port_depends_on_driver:
        offered = edge.service.ports if edge.service else ()
        return next((port for port in product.shared_ports if port in offered), None)
    # Examples are `mqtt+ssl://` and `nats-leaf://`.
    is_variant = not edge.scheme.isalnum()
    if product.has_other_protocols and is_variant:
        return None
    return product.default_port


def _most_likely(servers: list[Server], setting: str) -> Server:
    """Choose among the servers at the ports of a Service, for a setting that has no port."""
    backing_services = [server for server in servers if server.category.is_backing_service]
    for server in backing_services:
        if names_scheme(setting, server.scheme):
            return server
    if backing_services:
        return backing_services[0]
    likely = [server for server in servers if server.category is Category.SERVICE] or servers
    return likely[0] if len(likely) == 1 else Server(likely[0].category)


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
    if product := _product_by_port(edge, port, clues):
        return _server(product, port)
    if product := _product_by_name(edge, port, clues):
        return _server(product, port)
    if product := _product_by_settings(edge, stack):
        return _server(product, port or product.default_port)
    if _names_telemetry(clues.names):
        return Server(Category.TELEMETRY, port=port)
    if not edge.scheme and key_named(edge.evidence.name).category is Category.DATABASE:
        return Server(Category.DATABASE, port=port)
    return Server(Category.SERVICE, port=port)


def _product_by_port(edge: Edge, port: int | None, clues: _Clues) -> KnownService | None:
    """Return the backing service that usually has the port of the Service, or that of its pods."""
    ports = {port, clues.pod_port}
    named = products_in(f"{clues.names} {edge.evidence.name}")
    for product in BACKING_SERVICES:
        if ports.intersection(product.ports):
            return product
        if product in named and ports.intersection(product.shared_ports):
            return product
    return None


def _product_by_name(edge: Edge, port: int | None, clues: _Clues) -> KnownService | None:
    """Return the product at an unusual port. Only a whole name counts, unlike `mongo-express`."""
    names = [clues.label.removeprefix("tcp-")]
    is_only_port = edge.service is not None and edge.service.ports == (port,)
    if is_only_port and edge.scheme not in _WEB_SCHEMES:
        names.append(clues.image)
    for name in names:
        known = service_named(name)
        if known and known.category.is_backing_service:
            return known
    return None


def _product_by_settings(edge: Edge, stack: Stack) -> KnownService | None:
    """Return the product that a client's own words suggest for a server that the stack lacks."""
    if edge.scheme not in ("", "tcp") or edge.wait or not isinstance(edge.client, Workload):
        return None
    if edge.service and not edge.service.is_external:
        return None
    setting = edge.evidence.name
    products = [
        backing_service_in(container.reveal(name) or "")
        for container in resolved_containers(edge.client, stack)
        if container.name == edge.evidence.container
        for name in container.partners(setting, Meaning.DRIVER)
    ]
    products.append(key_named(setting).backing_service)
    # At an unusual port, the host `rabbitmq` may serve its web interface.
    if not edge.port:
        products.append(backing_service_in(edge.address.partition(".")[0]))
    # An HTTP server is often behind an Ingress, at another port.
    return next((product for product in products if product and not product.serves_http), None)

"""The objects that send requests to Services: Ingresses, and the routes of the Gateway API."""

from collections.abc import Iterator
from dataclasses import dataclass

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.gateways import (
    ParentRef,
    ParentStatus,
    RouteMatch,
    RouteRule,
    RouteSpec,
)
from service_precheck.stack.model.api.meta import Condition, Reference
from service_precheck.stack.model.api.networking import (
    IngressBackend,
    IngressSpec,
    LoadBalancerStatus,
)

from .base import Object

# A further kind with `parentRefs` and `backendRefs` needs only its name here.
ROUTE_KINDS = ("httproute", "grpcroute")


@dataclass(frozen=True)
class Forwarding:
    """The Service and the port that get some `requests`, such as `shop.example/api`.

    is_idle: True if its weight is 0, so that it gets none of them at present.
    """

    requests: str
    service: Reference
    port: int | str
    is_idle: bool = False


class Router(Object):
    """An object that sends the requests for some `hosts` to Services.

    forwardings: its backends, without those of other kinds.
    """

    hosts: tuple[str, ...]
    forwardings: list[Forwarding]


class Ingress(Router):
    """An Ingress. It `has_address` if a controller has reported where it serves it."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.spec = self._read(IngressSpec, "spec")
        self.has_address = bool(self._read(LoadBalancerStatus, "status", "loadBalancer").ingress)
        self.hosts = tuple(rule.host for rule in self.spec.rules)
        self.forwardings = []
        for rule in self.spec.rules:
            for path in rule.http.paths:
                self.forwardings += self._to_service(rule.host + path.path, path.backend)
        self.forwardings += self._to_service("unmatched requests", self.spec.default_backend)

    @property
    def tls_secrets(self) -> list[Reference]:
        """The Secrets with its certificates."""
        names = [entry.secret_name for entry in self.spec.tls if entry.secret_name]
        return [Reference("", "secret", self.namespace, name) for name in names]

    @property
    def orders_certificates(self) -> bool:
        """True if it asks cert-manager to create a Certificate for each of these Secrets."""
        keys = {"cert-manager.io/issuer", "cert-manager.io/cluster-issuer"}
        return not keys.isdisjoint(self.annotations)

    def _to_service(self, requests: str, backend: IngressBackend) -> Iterator[Forwarding]:
        if backend.service is None:
            return
        service = Reference("", "service", self.namespace, backend.service.name)
        port = backend.service.port
        # With this port, AWS's controller takes the name for an action in an annotation.
        if port.name != "use-annotation":
            yield Forwarding(requests, service, port.name or port.number)


@dataclass(frozen=True)
class Attachment:
    """A parent of a route, and what its controller reports about the route's current spec."""

    parent: Reference
    conditions: tuple[Condition, ...]

    @property
    def is_accepted(self) -> bool:
        """True if the parent serves the route, at least in part."""
        return any(item.type == "Accepted" and item.is_true for item in self.conditions)

    @property
    def objections(self) -> list[Condition]:
        """The conditions with which the parent rejects the route, or a part of it."""
        return list(filter(_is_objection, self.conditions))


def _is_objection(condition: Condition) -> bool:
    match condition.type:
        case "Accepted" | "ResolvedRefs":
            return condition.is_false and condition.reason != "Pending"
        case "PartiallyInvalid":
            return condition.is_true
        case _:
            return False


class GatewayRoute(Router):
    """A route of the Gateway API, such as an HTTPRoute."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.spec = self._read(RouteSpec, "spec")
        self._reports = self._read(tuple[ParentStatus, ...], "status", "parents")
        self.hosts = self.spec.hostnames
        self.forwardings = []
        for rule in self.spec.rules:
            self.forwardings += self._to_services(rule)

    def _to_services(self, rule: RouteRule) -> Iterator[Forwarding]:
        first_host = next(iter(self.hosts), "")
        first_match = next(iter(rule.matches), RouteMatch())
        requests = first_host + first_match.path.value
        for backend in rule.backend_refs:
            reference = backend.seen_from(self.namespace)
            if reference.full_kind == "service":
                yield Forwarding(requests, reference, backend.port, is_idle=backend.weight == 0)

    @property
    def attachments(self) -> list[Attachment]:
        """One item for each parent in the spec. The status may still list former parents."""
        found = []
        for parent in self.spec.parent_refs:
            conditions: list[Condition] = []
            for report in self._reports:
                if self._is_same_parent(report.parent_ref, parent):
                    conditions += filter(self._is_current, report.conditions)
            found.append(Attachment(parent.seen_from(self.namespace), tuple(conditions)))
        return found

    def _is_same_parent(self, reported: ParentRef, wanted: ParentRef) -> bool:
        if reported.seen_from(self.namespace) != wanted.seen_from(self.namespace):
            return False
        return reported.section_name in ("", wanted.section_name)

    def _is_current(self, condition: Condition) -> bool:
        # The field is optional.
        if not condition.observed_generation:
            return True
        return condition.observed_generation >= self.metadata.generation

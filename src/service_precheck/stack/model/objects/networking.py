"""The objects that lead traffic to pods, or keep it away."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.networking import (
    IngressBackend,
    IngressSpec,
    LoadBalancerStatus,
    PolicySpec,
    ServiceSpec,
)

from .base import Object


class Service(Object):
    """A Service."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.spec = self._read(ServiceSpec, "spec")

    @property
    def is_headless(self) -> bool:
        """True if the Service has no address of its own, so that its name resolves to its pods."""
        return self.spec.cluster_ip == "None"

    @property
    def has_cluster_ip(self) -> bool:
        """True if the Service has its own address, which forwards only the Service's ports."""
        return not (self.is_headless or self.external_name)

    @property
    def is_external(self) -> bool:
        """True if Kubernetes does not choose the Service's pods."""
        return self.spec.type == "ExternalName" or not self.spec.selector

    @property
    def external_name(self) -> str:
        """The host for which the Service is only another name, or ""."""
        return self.spec.external_name

    @property
    def publishes_early(self) -> bool:
        """True if the names of pods resolve before the pods are ready."""
        return self.spec.publish_not_ready_addresses

    @cached_property
    def ports(self) -> tuple[int, ...]:
        """The ports of the Service. There are none if one is unknown, such as `${PORT}`."""
        ports = tuple(entry.port for entry in self.spec.ports)
        return ports if all(ports) else ()


@dataclass(frozen=True)
class Forwarding:
    """The Service and the port that get some `requests`, such as `shop.example/api`."""

    requests: str
    service: str
    port: int | str


class Ingress(Object):
    """An Ingress. It `has_address` if a controller has reported where it serves it."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.spec = self._read(IngressSpec, "spec")
        self.has_address = bool(self._read(LoadBalancerStatus, "status", "loadBalancer").ingress)
        self.hosts = tuple(rule.host for rule in self.spec.rules)

    @property
    def forwardings(self) -> list[Forwarding]:
        """The paths that lead to Services."""
        found: list[Forwarding] = []
        for rule in self.spec.rules:
            for path in rule.http.paths:
                found += _to_service(rule.host + path.path, path.backend)
        found += _to_service("unmatched requests", self.spec.default_backend)
        return found


def _to_service(requests: str, backend: IngressBackend) -> Iterator[Forwarding]:
    if backend.service is None:
        return
    port = backend.service.port
    # With this port, AWS's controller takes the name for an action in an annotation.
    if port.name != "use-annotation":
        yield Forwarding(requests, backend.service.name, port.name or port.number)


class HttpRoute(Object):
    """An HTTPRoute of the Gateway API."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.hosts = self._read(tuple[str, ...], "spec", "hostnames")


class NetworkPolicy(Object):
    """A NetworkPolicy."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.spec = self._read(PolicySpec, "spec")

"""The objects that lead traffic to pods, or keep it away."""

from functools import cached_property

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.networking import (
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
    def lacks_external_address(self) -> bool:
        """True for a LoadBalancer that has no address, neither in its status nor in its spec."""
        if self.spec.type != "LoadBalancer" or self.spec.external_ips:
            return False
        return not self._try_to_read(LoadBalancerStatus, "status", "loadBalancer").ingress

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


class NetworkPolicy(Object):
    """A NetworkPolicy."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.spec = self._read(PolicySpec, "spec")

"""The one answer to "where does this connection go?".

It describes how the objects are wired. Whether the backends are ready is up to the caller.
"""

from dataclasses import dataclass

from service_precheck.stack.model.names.hosts import (
    intended_place,
    lacking_svc,
    place_of,
    service_at,
    service_of,
)
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import NetworkPolicy, Service
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.routers import Router
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload

from .faults import Fault, LacksSvc, NoPods, NoPort, NoService, UndeclaredPort
from .pod_names import members_named, pod_name_fault
from .policies import blocking_backend
from .ports import (
    Backend,
    backend_at,
    members,
    service_port,
    target_port,
    undeclared_port,
    unknown_port_name,
)
from .selectors import servers


@dataclass(frozen=True)
class Outside:
    """The host leads to no pods that Kubernetes chooses.

    `service` is the one on the way, if any. It has an externalName, or no selector.
    """

    service: Service | None = None


@dataclass(frozen=True)
class Route:
    """A connection that leads to pods.

    pod: the host name of the only pod that it leads to, or "".
    port: the number of the Service's port, or None for any.
    backends: where it ends. This is empty only if the one pod does not exist at present.
    """

    client: Object
    service: Service
    pod: str
    port: int | None
    backends: tuple[Backend, ...]
    _stack: Stack

    @property
    def servers(self) -> list[Workload]:
        """The workloads that serve the Service, or should."""
        return servers(self.service, self._stack)

    @property
    def pods(self) -> list[Pod]:
        """The pods among the backends, whether they are ready or not."""
        return [backend.workload for backend in self.backends if isinstance(backend.workload, Pod)]

    @property
    def local_pods(self) -> list[Pod] | None:
        """The pods on the client's node if `internalTrafficPolicy` allows no others, or None."""
        if self.service.is_headless or self.service.spec.internal_traffic_policy != "Local":
            return None
        if not isinstance(self.client, Pod):
            return None
        return [pod for pod in self.pods if pod.node == self.client.node]

    def port_of(self, pod: Pod) -> int | None:
        """Return the number of the port at which one of the `pods` gets the connection, or None."""
        return next(backend.port for backend in self.backends if backend.workload == pod)

    @property
    def undeclared_port(self) -> UndeclaredPort | None:
        """The suspicion that the backends do not listen on the port, or None."""
        if self.port is None:
            return None
        return undeclared_port(self.service, self.port, self._stack)

    @property
    def blocking_policies(self) -> list[NetworkPolicy]:
        """The policies that keep the client from a backend, if the network enforces them."""
        if not isinstance(self.client, Workload):
            return []
        policies = []
        for backend in self.backends:
            policies += blocking_backend(self.client, backend, self._stack)
        return list(dict.fromkeys(policies))


Destination = Route | Outside | Fault


def route(client: Object, host: str, port: int | str | None, stack: Stack) -> Destination:
    """Return the backends of a client's connection, or the first fault on the way.

    `port` is a number, the name of a Service's port, or None for any port.
    """
    if isinstance(client, Workload):
        host = _after_hosts_file(client, host, stack)
    place = intended_place(host, client.namespace, stack)
    service = service_of(place, stack)
    if place is None or place.service == "kubernetes":
        return Outside(service)
    if lacking_svc(host):
        return LacksSvc(place, service)
    if service is None:
        return NoService(place)
    if service.external_name:
        return _through_alias(client, service, port, stack)
    return _through(client, service, place.pod, port, stack)


def _after_hosts_file(client: Workload, host: str, stack: Stack) -> str:
    """Return the address for a name in a pod's `/etc/hosts`, and any other name as it is."""
    if host in client.aliases:
        return client.aliases[host]
    is_own_name = host == client.pod.hostname or client.pod_names == (host,)
    if is_own_name and not service_at(host, client.namespace, stack):
        return "localhost"
    return host


def _through_alias(
    client: Object, alias: Service, port: int | str | None, stack: Stack
) -> Destination:
    # Only a full name resolves, and another domain may belong to another cluster.
    host = alias.external_name.removesuffix(".")
    if not host.endswith(".svc.cluster.local"):
        return Outside(alias)
    place = place_of(host, alias.namespace, stack)
    if place is None or place.service == "kubernetes":
        return Outside(alias)
    service = service_of(place, stack)
    if service is None:
        return NoService(place, alias)
    if isinstance(port, str):
        port = _number_of(alias, port)
    return _through(client, service, place.pod, port, stack)


def _through(
    client: Object, service: Service, pod: str, port: int | str | None, stack: Stack
) -> Destination:
    if port is not None and _lacks_port(client, service, port):
        return NoPort(service, port)
    if service.is_external:
        return Outside(service)
    if isinstance(port, str):
        port = _number_of(service, port)
    if fault := _fault_behind(service, pod, port, stack):
        return fault
    return Route(client, service, pod, port, backends(service, pod, port, stack), stack)


def _number_of(service: Service, name: str) -> int | None:
    entry = service_port(service, name)
    return entry.port if entry else None


def _lacks_port(client: Object, service: Service, port: int | str) -> bool:
    if service_port(service, port) or not service.ports or not service.is_complete:
        return False
    if isinstance(client, Router):
        # Its controller looks the port up, even in a headless Service.
        return True
    return service.has_cluster_ip or isinstance(port, str)


@once_per_stack
def _fault_behind(service: Service, pod: str, port: int | None, stack: Stack) -> Fault | None:
    if not servers(service, stack):
        return NoPods(service)
    if pod and (fault := pod_name_fault(service, pod, stack)):
        return fault
    if port is None:
        return None
    return unknown_port_name(service, port, stack)


@once_per_stack
def backends(service: Service, pod: str, port: int | None, stack: Stack) -> tuple[Backend, ...]:
    """Return the backends for a port of a Service, or only that of the `pod`, despite any fault."""
    found = members(service, stack)
    if pod:
        found = members_named(service, pod, stack)
    target = None if port is None else target_port(service, port)
    return tuple(backend_at(member, target) for member in found)

"""What can be wrong on the way from a client to a pod.

With a `Fault`, the connection cannot work. The other classes are suspicions about a `Route`.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from service_precheck.stack.model.names.hosts import Place
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload


@dataclass(frozen=True)
class LacksSvc:
    """The host is `db.shop.cluster.local`. `service` is the one at the intended place, if any."""

    place: Place
    service: Service | None


@dataclass(frozen=True)
class NoService:
    """The stack has no Service at a place. `alias` is the Service whose externalName leads here."""

    place: Place
    alias: Service | None = None


@dataclass(frozen=True)
class ServiceFault:
    """A fault behind a Service that exists. Its name still resolves, unless it is headless."""

    service: Service


@dataclass(frozen=True)
class NoPort(ServiceFault):
    """The Service has no port with this number or name."""

    port: int | str


@dataclass(frozen=True)
class NoPods(ServiceFault):
    """The selector matches no pod and no template."""


@dataclass(frozen=True)
class NoSuchPod(ServiceFault):
    """No pod behind the Service has this host name.

    names: those of all its pods, or none if some are not known in advance.
    owner: the StatefulSet that would have the pod with more replicas, or None.
    """

    pod: str
    names: tuple[str, ...]
    owner: Workload | None


@dataclass(frozen=True)
class OtherServiceName(ServiceFault):
    """The `serviceName` of the pod's StatefulSet is another Service, or empty."""

    pod: str
    owner: Workload


@dataclass(frozen=True)
class OldSubdomain(ServiceFault):
    """A StatefulSet with a new `serviceName` has adopted this pod, which keeps its old name."""

    pod: Pod


@dataclass(frozen=True)
class UnknownPortName(ServiceFault):
    """The Service forwards a `port` to a `name` that is not among the pods' `declared` ports."""

    port: int
    name: str
    declared: Mapping[int, str]


Fault = (
    LacksSvc
    | NoService
    | NoPort
    | NoPods
    | NoSuchPod
    | OtherServiceName
    | OldSubdomain
    | UnknownPortName
)


@dataclass(frozen=True)
class UndeclaredPort:
    """A `port` of a Service leads to a `target` port, but its pods declare or probe only others.

    A server need not declare its ports, so this may work.

    declared: the pods' ports, with their names.
    unused: those of them to which no port of the Service leads.
    is_plausible: True if the pods' settings mention the target, or a server declares no ports.
    """

    service: Service
    port: int
    target: int
    declared: Mapping[int, str]
    unused: tuple[int, ...]
    is_plausible: bool

"""Read the result of `Cluster.route`."""

from dataclasses import dataclass

from service_precheck.stack.model.names.hosts import Place
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.faults import (
    NoService,
    NoSuchPod,
    OldSubdomain,
    OtherServiceName,
    ServiceFault,
)
from service_precheck.stack.model.routing.route import Destination, Outside, Route
from service_precheck.stack.model.routing.selectors import selects


@dataclass(frozen=True)
class Unreadable:
    """A connection leads into a namespace whose objects are unknown."""

    place: Place


def service_in(destination: Destination | Unreadable) -> Service | None:
    """Return the Service that a connection arrives at, or None."""
    if isinstance(destination, Route | Outside | ServiceFault):
        return destination.service
    return None


def place_in(destination: Destination | Unreadable) -> Place | None:
    """Return the Service or pod that a connection is for, even a missing one; or None."""
    match destination:
        case NoService(place=place) | Unreadable(place=place):
            return place
        case Route() | NoSuchPod() | OtherServiceName():
            pod = destination.pod
        case OldSubdomain():
            pod = destination.pod.name
        case _:
            pod = ""
    service = service_in(destination)
    if service is None:
        return None
    return Place(service.name, service.namespace, pod)


def ready_pods_in(destination: Destination | Unreadable) -> list[Pod]:
    """Return the pods that a connection leads to, if Kubernetes reports them as ready."""
    if not isinstance(destination, Route):
        return []
    return [pod for pod in destination.pods if pod.ready_since]


def leads_to(destination: Destination | Unreadable, workload: Workload) -> bool:
    """Return True if a workload or a pod is behind the Service of a connection."""
    service = service_in(destination)
    return service is not None and selects(service, workload)

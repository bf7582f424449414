"""Find out which Service a host name means.

See "DNS for Services and Pods" in the Kubernetes documentation.
"""

import re
from dataclasses import dataclass

from service_precheck.net.addresses import is_address
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload

from .spelling import namesakes

LOCAL = ("localhost", "127.0.0.1")
# The name or the host of a cluster's member, such as `zk-0.zk`.
MEMBER = re.compile(r"(?P<set>[\w-]+)-(?P<ordinal>\d+)(?P<domain>\..*)?")
# At the end of a host name, these labels are top-level domains, not namespaces.
_DOMAINS = ("com", "example", "internal", "invalid", "io", "local", "net", "org")
# These can be either.
_MAY_BE_DOMAIN = re.compile(r"..|app|cloud|consul|dev|home|lan|local\w+")


@dataclass(frozen=True)
class Place:
    """A Service, or one pod of it, that a host name means. `pod` is "" for the whole Service."""

    service: str
    namespace: str
    pod: str = ""

    @property
    def reference(self) -> Reference:
        """The reference to the Service."""
        return Reference("", "service", self.namespace, self.service)

    @property
    def host(self) -> str:
        """The name that means this place in every namespace."""
        return f"{self.pod}.{self.service}.{self.namespace}.svc".removeprefix(".")


@once_per_stack
def place_of(host: str, namespace: str, stack: Stack) -> Place | None:
    """Return what a host means in a namespace, or None if it is outside the cluster."""
    if is_address(host):
        return _by_cluster_ip(stack).get(host)
    labels = host.lower().removesuffix(".").split(".")
    if labels == ["localhost"]:
        return None
    if "svc" in labels[1:]:
        return _of_full_name(labels, namespace)
    if len(labels) == 1:
        return Place(labels[0], namespace)
    if len(labels) > 3 or host.endswith("."):
        return None
    return _of_short_name(labels, namespace, stack)


def _of_full_name(labels: list[str], namespace: str) -> Place:
    """Return the place for `db-0.db.shop.svc`, with any domain after it."""
    last_svc = len(labels) - 1 - labels[::-1].index("svc")
    if last_svc == 1:
        return Place(labels[0], namespace)
    *pod, service, its_namespace = labels[:last_svc]
    return Place(service, its_namespace, ".".join(pod))


def _of_short_name(labels: list[str], namespace: str, stack: Stack) -> Place | None:
    """Return the place for `db.shop`, `db-0.db.shop` or `db-0.db`, but not for `example.org`."""
    *pod, first, last = labels
    if last in stack.namespaces:
        return Place(first, last, ".".join(pod))
    if pod:
        return None
    if (namespace, last) in stack.services or set_with_pod(first, namespace, stack):
        return Place(last, namespace, first)
    return None


@once_per_stack
def _by_cluster_ip(stack: Stack) -> dict[str, Place]:
    services = stack.services.values()
    return {item.spec.cluster_ip: Place(item.name, item.namespace) for item in services}


def service_of(place: Place | None, stack: Stack) -> Service | None:
    """Return the Service of a place, or None if the stack lacks it."""
    if place is None:
        return None
    return stack.services.get((place.namespace, place.service))


def service_at(host: str, namespace: str, stack: Stack) -> Service | None:
    """Return the Service that a host means in a namespace, or None."""
    return service_of(place_of(host, namespace, stack), stack)


def namespace_in(host: str) -> str:
    """Return the namespace that a host name such as `db.shop` may contain, or ""."""
    labels = host.split(".")
    if is_address(host) or len(labels) not in (2, 3):
        return ""
    if labels[-1] in _DOMAINS:
        return ""
    return labels[-1]


def intended_place(host: str, namespace: str, stack: Stack) -> Place | None:
    """Return the place for a host, even if it lacks `.svc` or names an unknown namespace."""
    if place := place_of(lacking_svc(host) or host, namespace, stack):
        return place
    name, _, rest = host.partition(".")
    if not rest or rest != namespace_in(host) or _MAY_BE_DOMAIN.fullmatch(rest):
        return None
    # Only a Service with this name shows that `db.shop` is meant for the cluster.
    return Place(name, rest) if namesakes("service", name, stack) else None


def set_of(label: str) -> str:
    """Return the name of the StatefulSet that would have a pod with this name, or ""."""
    name, _, ordinal = label.rpartition("-")
    return name if ordinal.isdecimal() else ""


def set_with_pod(label: str, namespace: str, stack: Stack) -> Workload | None:
    """Return the StatefulSet `db` for `db-0`, even if it has too few replicas; or None."""
    for workload in stack.workloads_named(namespace, set_of(label)):
        if workload.traits.numbers_pods:
            return workload
    return None


def lacking_svc(host: str) -> str:
    """Return `db.shop` for `db.shop.cluster.local`, which lacks `.svc`, and "" for other names."""
    short, _, rest = host.lower().removesuffix(".").partition(".cluster.")
    if rest != "local" or "svc" in short.split("."):
        return ""
    return short

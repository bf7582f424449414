"""Find out which Service or pod a host name means, as the DNS server of the cluster does.

See "DNS for Services and Pods" in the Kubernetes documentation.
"""

from __future__ import annotations

import re
from dataclasses import dataclass

from service_precheck.net.addresses import is_address

from .objects import Service, Stack
from .spelling import namesakes

LOCAL = ("localhost", "127.0.0.1")
_TOP_LEVEL_DOMAIN = re.compile(r"..|app|cloud|com|consul|dev|home|internal|lan|local\w*|net|org")


@dataclass(frozen=True)
class Place:
    """A Service, or one pod of it, that a host name means. `pod` is "" for the whole Service."""

    service: str
    namespace: str
    pod: str = ""

    @property
    def host(self) -> str:
        """The name that means this place in every namespace."""
        return f"{self.pod}.{self.service}.{self.namespace}.svc".removeprefix(".")


def place_of(host: str, namespace: str, stack: Stack) -> Place | None:
    """Return what a host name means in a namespace, or None if it is outside the cluster."""
    labels = host.lower().removesuffix(".").split(".")
    if is_address(host) or labels == ["localhost"]:
        return None
    if "svc" in labels[1:]:
        end = len(labels) - 1 - labels[::-1].index("svc")
        *pod, service, where = labels[:end] if end > 1 else (*labels[:end], namespace)
        return Place(service, where, ".".join(pod))
    if len(labels) == 1:
        return Place(labels[0], namespace)
    if len(labels) > 3 or host.endswith("."):
        return None
    *first, last = labels
    if (last, first[-1]) in stack.services or last in stack.namespaces:
        # `db.shop` or `db-0.db.shop`
        return Place(first[-1], last, ".".join(first[:-1]))
    if len(labels) == 2 and (
        (namespace, last) in stack.services
        or stack.named("statefulset", namespace, set_of(labels[0]))
    ):
        return Place(last, namespace, labels[0])
    return None


def service_at(host: str, namespace: str, stack: Stack) -> Service | None:
    """Return the Service that a host name means in a namespace, or None."""
    place = place_of(host, namespace, stack)
    return stack.services.get((place.namespace, place.service)) if place else None


def stray_place(host: str, stack: Stack) -> Place | None:
    """Return the place for `db.shop` if the stack has a Service `db`, but not that namespace."""
    name, _, rest = host.partition(".")
    is_namespace = rest and "." not in rest and not _TOP_LEVEL_DOMAIN.fullmatch(rest)
    return Place(name, rest) if is_namespace and namesakes("service", name, stack) else None


def set_of(label: str) -> str:
    """Return the name of the StatefulSet that would have a pod with this name, or ""."""
    name, _, ordinal = label.rpartition("-")
    return name if ordinal.isdecimal() else ""


def lacking_svc(host: str) -> str:
    """Return `db.shop` for `db.shop.cluster.local`, which lacks `.svc`.

    For other names, return "".
    """
    short, _, rest = host.lower().removesuffix(".").partition(".cluster.")
    return short if rest == "local" and "svc" not in short.split(".") else ""

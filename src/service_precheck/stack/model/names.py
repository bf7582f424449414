"""Find out which objects a host name, a `kube:` target or a selector means.

For host names, see "DNS for Services and Pods" in the Kubernetes documentation.
"""

from __future__ import annotations

import re
from collections import defaultdict
from dataclasses import dataclass

from service_precheck.kubernetes.kinds import built_in
from service_precheck.kubernetes.objects import Json, part
from service_precheck.net.addresses import is_address
from service_precheck.protocols.kube.options import Spec
from service_precheck.targets.target import Target

from .objects import Object, Service, Stack, Workload, once_per_stack
from .spelling import namesakes

LOCAL = ("localhost", "127.0.0.1")
_TOP_LEVEL_DOMAIN = re.compile(r"..|app|cloud|com|consul|dev|home|internal|lan|local\w*|net|org")
_EQUALS = re.compile(r" *([\w./-]+) *==? *([\w.-]*) *")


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
    """Return `db.shop` for `db.shop.cluster.local`, which lacks `.svc`, and "" for other names."""
    short, _, rest = host.lower().removesuffix(".").partition(".cluster.")
    return short if rest == "local" and "svc" not in short.split(".") else ""


def name_of(target: Target, workload: Workload) -> tuple[str, str, str] | None:
    """Return the kind, namespace and name of the object that a target needs to be ready."""
    spec = Spec.from_target(target)
    kind = built_in(spec.kind)
    if kind is None or spec.absent or spec.exists or not spec.name:
        return None
    return kind.name, spec.namespace or workload.namespace, spec.name


def object_of(target: Target, workload: Workload, stack: Stack) -> Object | None:
    """Return the object that a `kube:` target names, if it must be more than just there.

    For a pod such as `db-0`, return the StatefulSet `db`, even if it has too few replicas.
    """
    named = name_of(target, workload)
    if named is None:
        return None
    kind, namespace, name = named
    found = stack.named(*named)
    if found is None and kind == "pod" and (owner := set_of(name)):
        return stack.named("statefulset", namespace, owner)
    return found


def named_by(target: Target, workload: Workload, stack: Stack) -> Object | None:
    """Return the object of a `kube:` target, or the Service at the host of another target."""
    if target.scheme.name == "kube":
        return object_of(target, workload, stack)
    return service_at(target.host, workload.namespace, stack)


def selected(kind: str, selector: str, namespace: str, stack: Stack) -> list[Workload]:
    """Return the workloads that are or create objects of a kind with a selector's labels.

    The list is empty unless the selector has the form `app=db,tier=main`. Others, such as
    `app!=db`, easily match objects outside the files. The namespace "" means all namespaces.
    """
    found = [_EQUALS.fullmatch(requirement) for requirement in selector.split(",")]
    keys = [(kind, namespace, match[1], match[2]) for match in found if match]
    if len(keys) < len(found):
        return []
    fewest, *others = sorted((_index(stack).get(key, {}) for key in keys), key=len)
    return [workload for workload in fewest if all(workload in other for other in others)]


@once_per_stack
def _index(stack: Stack) -> dict[tuple[str, ...], dict[Workload, None]]:
    """Return the workloads for each kind, namespace, label and value."""
    index = defaultdict[tuple[str, ...], dict[Workload, None]](dict)
    for workload in stack.workloads:
        for kind in ("pod", "job", workload.kind.lower()):
            for label, value in _labels(kind, workload).items():
                for namespace in ("", workload.namespace):
                    index[kind, namespace, label, str(value)][workload] = None
    return index


def _labels(kind: str, workload: Workload) -> Json:
    """Return the labels of a workload's objects of one kind, if it has any."""
    if kind == "pod":
        # Kubernetes gives the pods of a job these labels.
        added = ("job-name", "batch.kubernetes.io/job-name") if workload.kind == "Job" else ()
        return {**workload.labels, **dict.fromkeys(added, workload.name)}
    if kind == "job" and workload.kind in ("CronJob", "Job"):
        job = part(workload.manifest, "spec", "jobTemplate") or workload.manifest
        # A job without labels gets those of its pods.
        return part(job, "metadata", "labels") or workload.labels
    if kind == workload.kind.lower() and kind in ("daemonset", "deployment", "statefulset"):
        return part(workload.manifest, "metadata", "labels")
    return {}

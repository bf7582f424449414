"""Find out what is in the way of a `kube:` target, from the objects of the cluster."""

from __future__ import annotations

from service_precheck.kubernetes.kinds import Kind, built_in
from service_precheck.kubernetes.objects import text
from service_precheck.kubernetes.rules import judge
from service_precheck.protocols.kube.options import Criterion, Spec
from service_precheck.stack.model.names import Place
from service_precheck.stack.model.objects import Object, Workload

from . import operators, services
from .answer import Diagnosis, Subject
from .cluster import Cluster
from .pending_pods import unbound
from .pods import time_of

_WORKLOADS = ("daemonset", "deployment", "job", "pod", "statefulset")


def blockers(
    cluster: Cluster, spec: Spec, waiter: Workload, *, waits: bool
) -> list[Subject | Diagnosis]:
    """Return what is in the way of a target.

    `waits` is True if the gate has reported that it is not ready.

    For built-in kinds that the search does not read, the list is empty. The log explains these.
    """
    namespace = spec.namespace or waiter.namespace
    if _is_custom(spec):
        return operators.target_blockers(cluster, spec, namespace)
    if not (kind := _visible_kind(cluster, spec, namespace)):
        return []
    rule = spec.judged_by(kind)
    if rule == Criterion.ENDPOINTS:
        place = Place(spec.name, namespace)
        found = services.blockers(cluster, place, services.ANY_PORT, waiter)
        service = cluster.service(place)
        # With `#min=`, one ready pod is not enough.
        return found or (cluster.down_behind(service) if waits and service else [])
    objects = _objects(cluster, spec, kind, namespace)
    if spec.name and not objects:
        return [services.no_object(cluster, kind.name, namespace, spec.name, waiter)]
    if (rule != Criterion.RULES or spec.min_ready or spec.same_node) and not waits:
        return []
    found = []
    for resource in objects:
        if isinstance(resource, Workload):
            found += [] if cluster.is_up(resource) else cluster.subjects(resource)
        elif kind.name != "service" and (claim := unbound(cluster, resource, waiter)):
            found.append(claim[0])
    return list(dict.fromkeys(found))


def has_recovered(cluster: Cluster, spec: Spec, waiter: Workload, last_attempt: float) -> bool:
    """Return True if a target's objects show that the gate's line is out of date."""
    namespace = spec.namespace or waiter.namespace
    if _is_custom(spec):
        return operators.has_enough(spec, operators.target_verdicts(cluster, spec, namespace))
    if spec.same_node or not (kind := _visible_kind(cluster, spec, namespace)):
        return False
    rule, objects = spec.judged_by(kind), _objects(cluster, spec, kind, namespace)
    if rule == Criterion.ENDPOINTS:
        service = cluster.service(Place(spec.name, namespace))
        count = (
            sum(pod.is_ready(cluster.now) for pod in cluster.selected(service)) if service else 0
        )
    elif rule == Criterion.RULES:
        count = sum(judge(kind, resource.manifest).ready for resource in objects)
    else:
        # Only the gate compares fields. But its line cannot be about an object that is younger than
        # the line.
        times = [
            time_of(resource.manifest, "metadata", "creationTimestamp") for resource in objects
        ]
        count = len(times) if min(times, default=0) > last_attempt else 0
    return count >= (spec.min_ready or 1)


def _is_custom(spec: Spec) -> bool:
    """Return True if a target depends on the status of custom resources in one namespace."""
    return not (built_in(spec.kind) or spec.exists or spec.absent or spec.all_namespaces)


def _visible_kind(cluster: Cluster, spec: Spec, namespace: str) -> Kind | None:
    """Return the kind of a target, or None if the search cannot see its objects."""
    kind = built_in(spec.kind)
    if kind is None or kind.name not in (*_WORKLOADS, "service", "persistentvolumeclaim"):
        return None
    if spec.absent or spec.all_namespaces or not cluster.requests.can_read(namespace):
        return None
    return kind


def _objects(cluster: Cluster, spec: Spec, kind: Kind, namespace: str) -> list[Object]:
    """Return the objects that a target names or selects."""
    known = cluster.pods if kind.name == "pod" else cluster.stack.objects
    same = {
        candidate.name: candidate
        for candidate in known
        if (candidate.kind.lower(), candidate.namespace) == (kind.name, namespace)
    }
    names = [spec.name]
    if not spec.name:
        manifests = cluster.requests.get(kind.plural, namespace, f"--selector={spec.selector}")
        names = [text(manifest, "metadata", "name") for manifest in manifests]
    return [same[name] for name in names if name in same]

"""Follow an operator's object to the workloads and pods that it owns.

The role `view` covers only some custom kinds. For the others, the `ownerReferences` of the
workloads still show the way.
"""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.kubernetes.discovery import split_kind
from service_precheck.kubernetes.objects import text
from service_precheck.protocols.kube.fields import compare_fields
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model.objects import Object, Reference, Workload

from .answer import Diagnosis, Kind, Step, Subject
from .cluster import Cluster
from .pods import should_be_up
from .releases import is_ready, is_release

# For example, a Kafka owns a node pool, which owns a pod set, which owns a pod.
MAX_OWNER_DEPTH = 4


def owned_by(cluster: Cluster, owner: Reference) -> list[Workload]:
    """Return the workloads and single pods that an object owns, also through other objects."""
    owned = [
        workload
        for workload in cluster.stack.workloads
        if any(map(owner.means, _ancestors(cluster, workload)))
    ]
    # An old backup that has failed does not explain a server.
    return [workload for workload in owned if should_be_up(workload)] or owned


def steps(cluster: Cluster, resource: Object) -> list[Step]:
    """Return why an operator's object is not ready. The list is empty if it is ready."""
    verdict = verdict_on(resource)
    blockers = _blockers(cluster, resource, verdict)
    return [Step(Subject.of(resource), verdict.seen, blocker) for blocker in blockers]


def verdict_on(resource: Object, spec: Spec | None = None) -> Verdict:
    """Return the gate's verdict on an object, with the options of a target if there is one."""
    if text(resource.manifest, "metadata", "deletionTimestamp"):
        return Verdict(Cause.NOT_READY, "is being deleted")
    if spec and (spec.conditions or spec.paths):
        return compare_fields(resource.manifest, spec.conditions, spec.paths, hidden=False)
    return resource.verdict


def target_blockers(cluster: Cluster, spec: Spec, namespace: str) -> list[Subject | Diagnosis]:
    """Return what is in the way of a `kube:` target with a custom kind."""
    if not cluster.requests.can_read(namespace):
        return []
    verdicts = target_verdicts(cluster, spec, namespace)
    if not verdicts:
        kind, _, group = split_kind(spec.kind)
        return cluster.down_among(owned_by(cluster, Reference(group, kind, namespace, spec.name)))
    if has_enough(spec, verdicts):
        return []
    return [blocker for item in verdicts.items() for blocker in _blockers(cluster, *item)]


def target_verdicts(cluster: Cluster, spec: Spec, namespace: str) -> dict[Object, Verdict]:
    """Return the gate's verdict on each readable object that a target names or selects."""
    if spec.name:
        found = cluster.resources(spec.kind, namespace, spec.name)
    else:
        items = cluster.requests.find(spec.kind, namespace, f"--selector={spec.selector}")
        found = [Object(item, namespace) for item in items or ()]
    return {resource: verdict_on(resource, spec) for resource in found}


def has_enough(spec: Spec, verdicts: dict[Object, Verdict]) -> bool:
    """Return True if these verdicts open a gate."""
    every = len(verdicts) if spec.needs_all or not spec.min_ready else 0
    return sum(verdict.ready for verdict in verdicts.values()) >= max(1, spec.min_ready, every)


def _blockers(cluster: Cluster, resource: Object, verdict: Verdict) -> list[Subject | Diagnosis]:
    if verdict.ready:
        return []
    if is_release(resource) and not is_ready(resource):
        return [Subject.of(resource)]
    sentence = f"the {resource.kind} {cluster.called(resource)} does not report that it is ready"
    command = cluster.command(
        resource.namespace, f"describe {resource.reference.full_kind} {resource.name}"
    )
    advice = verdict.hint or "then read the log of its operator"
    quotes = (f"it {verdict.seen}",)
    cause = Diagnosis(Kind.DEPENDENCY, sentence, (resource,), command, advice, quotes=quotes)
    return cluster.down_among(owned_by(cluster, resource.reference)) or [cause]


def _ancestors(
    cluster: Cluster, resource: Object, depth: int = MAX_OWNER_DEPTH
) -> Iterator[Reference]:
    for owner in resource.owners if depth else ():
        yield owner
        for parent in cluster.resources(owner.full_kind, owner.namespace, owner.name):
            yield from _ancestors(cluster, parent, depth - 1)

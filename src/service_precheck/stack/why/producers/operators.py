"""Follow an operator's object to the workloads and pods that it owns.

The role `view` covers only some custom kinds. For the others, the `ownerReferences` of the
workloads still show the way.
"""

from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.releases import Release
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.steps import Blockers, Diagnosis, Step, Subject
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import should_be_up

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
    subject, seen = Subject(resource), verdict_on(resource).seen
    return [Step(subject, seen, blocker) for blocker in blockers(cluster, resource)]


def verdict_on(resource: Object, spec: Spec | None = None) -> Verdict:
    """Return the gate's verdict on an object, with the options of a target if there is one."""
    if resource.metadata.deletion_timestamp:
        return Verdict(Cause.NOT_READY, "is being deleted")
    if spec:
        return resource.verdict_for(spec)
    return resource.verdict


def blockers(cluster: Cluster, resource: Object, spec: Spec | None = None) -> Blockers:
    """Return what keeps an operator's object from being ready, for a target if there is one."""
    if (verdict := verdict_on(resource, spec)).ready:
        return []
    workload = cluster.stack.get(resource.reference)
    if isinstance(workload, Workload) and not cluster.is_up(workload):
        return cluster.down_among([workload])
    if isinstance(resource, Release) and not resource.is_ready:
        return [Subject(resource)]
    sentence = f"the {resource.kind} {cluster.called(resource)} does not report that it is ready"
    words = f"describe {resource.reference.full_kind} {resource.name}"
    command = cluster.command(resource.namespace, words)
    advice = verdict.hint or "then read the log of its operator"
    quotes = (f"it {verdict.seen}",)
    cause = Diagnosis(
        Trouble.DEPENDENCY, sentence, (resource.reference,), command, advice, quotes=quotes
    )
    return cluster.down_among(owned_by(cluster, resource.reference)) or [cause]


def _ancestors(
    cluster: Cluster, resource: Object, depth: int = MAX_OWNER_DEPTH
) -> Iterator[Reference]:
    for owner in resource.owners if depth else ():
        yield owner
        for parent in cluster.resources(owner.full_kind, owner.namespace, owner.name):
            yield from _ancestors(cluster, parent, depth - 1)

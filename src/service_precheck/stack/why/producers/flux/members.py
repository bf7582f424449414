"""Examine the objects that a release has applied."""

from collections import defaultdict

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import RELEASES
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Step, Subject
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.fetching import releases
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import should_be_up
from service_precheck.stack.why.producers.reports import report


def applied_workloads(cluster: Cluster, release: Release) -> list[Workload]:
    """Return the workloads that a release has applied, and that should be up."""
    return _workloads_by_release(cluster.stack).get(release.reference, [])


@once_per_stack
def _workloads_by_release(stack: Stack) -> dict[Reference | None, list[Workload]]:
    index = defaultdict(list)
    for workload in filter(should_be_up, stack.workloads):
        index[workload.applied_by].append(workload)
    return index


def member_steps(cluster: Cluster, release: Release, members: list[Reference]) -> list[Step]:
    """Return a step to each of these objects, or of a chart's workloads, that is not up."""
    namespaces = releases.destinations(release)
    if not namespaces:
        return []
    namespaces |= {member.namespace for member in members}
    for namespace in sorted(namespaces):
        cluster.requests.include(namespace)
    if release.kind == "HelmRelease":
        members = [workload.reference for workload in applied_workloads(cluster, release)]
    steps = []
    for member in members:
        if member == release.reference:
            continue
        for subject in _down(cluster, member):
            steps.append(Step(Subject(release), f"waits for {subject}", subject))
    return steps


def _down(cluster: Cluster, member: Reference) -> list[Subject]:
    if member.group in RELEASES.values():
        child = cluster.releases.get(member)
        if child and not child.is_ready:
            return [Subject(child)]
    found = cluster.stack.named(member.kind, member.namespace, member.name)
    if isinstance(found, Workload) and should_be_up(found) and not cluster.is_up(found):
        return cluster.subjects(found)
    return []


def deletion_steps(
    cluster: Cluster, release: Release, namespace: str, name: str | None = None
) -> list[Step]:
    """Return a step if workloads of a ready release are gone, or the one with this name."""
    if not cluster.releases.is_current(release):
        return []
    gone = []
    for member in release.inventory:
        is_meant = member.namespace == namespace and name in (None, member.name)
        if is_meant and cluster.has_lost(member):
            gone.append(str(member))
    if not gone:
        return []
    state = f"has not restored the deleted {first_few(gone)}"
    command = releases.flux_command("resume" if release.is_suspended else "reconcile", release)
    if release.kind == "HelmRelease" and not release.is_suspended:
        command += " --force"
    return [report(cluster, release, CauseKind.MISSING, state, advice=f"then run {command}")]

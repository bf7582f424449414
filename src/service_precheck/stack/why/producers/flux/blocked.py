"""Find out what keeps Flux from applying the latest revision of a release."""

from dataclasses import replace

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Diagnosis, Step, Subject
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.producers.reports import report

from . import status
from .members import member_steps


def blocked_steps(cluster: Cluster, release: Release) -> list[Step]:
    """Return why a release is blocked. The list is empty if it is not."""
    if not release.is_suspended:
        step = _source_step(cluster, release)
        if step:
            return [step]
    if cluster.releases.is_current(release):
        return []
    if release.is_suspended:
        return [status.unreconciled(cluster, release)]
    return _after_fetching(cluster, release)


def _source_step(cluster: Cluster, release: Release) -> Step | None:
    for reference in reversed(cluster.releases.sources(release)):
        if cluster.releases.is_missing(reference):
            return _missing(cluster, release, reference)
        source = cluster.releases.source(reference)
        if source is None:
            continue
        problem = status.source_problem(cluster, source)
        if problem is None:
            continue
        words = f"waits for {source}"
        if source.status.artifact:
            words = f"has only an old revision of {source}"
        return replace(problem, subject=Subject(release), text=words)
    return None


def _after_fetching(cluster: Cluster, release: Release) -> list[Step]:
    ready = release.condition("Ready")
    if ready.status == "Unknown":
        if release.last_result == "ReconciliationFailed":
            return [status.in_progress(cluster, release)]
        return []
    if _is_stale(release) or ready.reason == "DependencyNotReady":
        steps = _dependency_steps(cluster, release)
        if not steps:
            steps = [_idle(cluster, release)]
        return steps
    if _has_applied(cluster, release):
        return []
    return [status.failure(cluster, release)]


def _is_stale(release: Release) -> bool:
    """Return True if a release that is not current reports on an older spec or revision."""
    return release.condition("Ready").is_true or not release.is_observed


def _has_applied(cluster: Cluster, release: Release) -> bool:
    """Return True if a release has failed only because its objects are not up."""
    reason = release.condition("Ready").reason
    # Helm has the same reason for a rejected object as for a workload that stays down.
    if reason in ("InstallFailed", "UpgradeFailed"):
        return bool(member_steps(cluster, release, []))
    return reason.startswith("HealthCheck")


def _dependency_steps(cluster: Cluster, release: Release) -> list[Step]:
    steps = []
    for reference in release.depends_on:
        needed = cluster.releases.get(reference)
        if needed and not cluster.releases.is_current(needed):
            steps.append(Step(Subject(release), f"waits for {needed}", Subject(needed)))
        elif cluster.releases.is_missing(reference):
            steps.append(_missing(cluster, release, reference))
    return steps


def _idle(cluster: Cluster, release: Release) -> Step:
    """Return the step of a release that waits although no dependency is known to be down."""
    if _is_stale(release):
        return status.unreconciled(cluster, release)
    has_rule = any(item.ready_expr for item in release.spec.depends_on)
    are_readable = all(map(cluster.releases.get, release.depends_on))
    if has_rule or not are_readable:
        return status.failure(cluster, release)
    state = "has not noticed yet that its dependencies are ready"
    return report(cluster, release, CauseKind.STARTING, state)


def _missing(cluster: Cluster, release: Release, absent: Reference) -> Step:
    """Return the step to a missing source or dependency, or to the parent that may have it."""
    words = f"waits for {absent}, which does not exist"
    parent = cluster.releases.get(release.applied_by)
    if parent and parent != release:
        reason = parent.condition("Ready").reason
        if reason in ("BuildFailed", "ReconciliationFailed"):
            return Step(Subject(release), words, Subject(parent))
    sentence = f"there is no {absent.kind} {cluster.called(absent)}"
    command = cluster.command("", f"get {absent.kind} -A")
    advice = f"then correct the reference in {release}, or add it to Git"
    elsewhere = cluster.releases.namespaces.get((absent.kind, absent.name))
    if elsewhere:
        advice = f"it is in {first_few(elsewhere)}; set that namespace in dependsOn of {release}"
    cause = Diagnosis(CauseKind.MISSING, sentence, (release.reference,), command, advice)
    return Step(Subject(release), words, cause)

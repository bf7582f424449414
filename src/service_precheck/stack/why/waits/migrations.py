"""Go on from a database that lacks a migration to the Job that should run it."""

from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.stack.model.names.targets import named_by
from service_precheck.stack.model.needs.edges import needs
from service_precheck.stack.model.needs.migrations import is_migration
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Blocker, Diagnosis, Step, Subject
from service_precheck.stack.why.clients.waiter import LiveWaiter
from service_precheck.stack.why.producers.hooks import pending_hook, runs_after_upgrades


def to_migration(waiter: LiveWaiter, step: Step) -> Step:
    """Return the step, with a better end if it only repeats a cause about a migration."""
    if step.reported not in (Cause.MIGRATION_PENDING, Cause.MIGRATION_FAILED):
        return step
    if step.kind not in (CauseKind.DEPENDENCY, CauseKind.OUTSIDE):
        return step
    return replace(step, to=_blocker(waiter, step))


def _blocker(waiter: LiveWaiter, step: Step) -> Blocker:
    job = _migration_job(waiter, step)
    if job and not waiter.cluster.is_up(job):
        return Subject(job)
    if job and not waiter.has_tried_since(job.status.completion_time):
        return waiter.just_ready(step.target)
    if step.reported is Cause.MIGRATION_FAILED:
        sentence = f"a migration of {step.target} has failed"
        advice = "then repair it with your migration tool, and run it again"
        return waiter.blame(
            CauseKind.DEPENDENCY, sentence, "precheck help migration-failed --in pod", advice
        )
    if job:
        return _despite_success(waiter, step, job)
    return _without_job(waiter, step)


def _migration_job(waiter: LiveWaiter, step: Step) -> Workload | None:
    """Return the newest migration with the waiter's image, or else with its database, or None."""
    jobs = []
    for workload in waiter.cluster.stack.workloads:
        if workload.namespace == waiter.pod.namespace and is_migration(workload):
            jobs.append(workload)
    related = [job for job in jobs if job.image_name == waiter.pod.image_name]
    if not related:
        related = [job for job in jobs if _shares_database(job, waiter, step)]
    return max(related, key=lambda job: job.created, default=None)


def _shares_database(job: Workload, waiter: LiveWaiter, step: Step) -> bool:
    """Return True if a Job uses one of the gate's Secrets or ConfigMaps, or the same Service."""
    of_gate = {(source.kind, source.name) for source in waiter.container.spec.variable_sources}
    if any((source.kind, source.name) in of_gate for source in job.sources):
        return True
    if step.awaited is None:
        return False
    stack = waiter.cluster.stack
    database = named_by(step.awaited, waiter.pod, stack)
    return database is not None and any(edge.server == database for edge in needs(job, stack))


def _despite_success(waiter: LiveWaiter, step: Step, job: Workload) -> Diagnosis:
    cluster = waiter.cluster
    name = f"the job {cluster.called(job)}"
    if runs_after_upgrades(job) and job.status.completion_time < waiter.pod.created:
        hook = pending_hook(cluster, waiter.pod, f"the new version of {name}")
        if hook:
            return hook
    age = cluster.since(job.status.completion_time)
    sentence = f"{step.target} lacks a migration, although {name} succeeded {age} ago"
    advice = f"then run it with the version and the database of {waiter.name}"
    return cluster.blame(CauseKind.DEPENDENCY, job, sentence, advice, f"logs {job}")


def _without_job(waiter: LiveWaiter, step: Step) -> Diagnosis:
    hook = pending_hook(waiter.cluster, waiter.pod, f"the migration of {step.target}")
    if hook:
        return hook
    sentence = f"{step.target} lacks a migration, and no job in the namespace seems to run it"
    command = waiter.cluster.command(waiter.pod.namespace, "get jobs")
    advice = f"then run the migration; if {waiter.name} runs it at startup, remove this wait"
    return waiter.blame(CauseKind.DEPENDENCY, sentence, command, advice)

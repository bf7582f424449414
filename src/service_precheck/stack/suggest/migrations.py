"""Find the Job that migrates the database of a suggestion."""

from __future__ import annotations

from collections import defaultdict

from service_precheck.stack.model.needs.migrations import is_migration
from service_precheck.stack.model.objects.base import HOOK
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.start.orders import ARGO_HOOK, is_in_earlier_wave
from service_precheck.stack.suggest.targets.check import Strength

from .suggestion import Decision, Suggestion

_WITH_MIGRATION_OPTION = ("mysql", "postgresql")


def note_migrations(suggestions: list[Suggestion], stack: Stack) -> None:
    """Set `migration` wherever a Job of the same application names the same database."""
    jobs = defaultdict(list)
    for suggestion in suggestions:
        job = suggestion.workload
        if is_migration(job) and not _runs_after_pods(job):
            jobs[job.namespace, suggestion.name].append(job)
    for suggestion in suggestions:
        client = suggestion.workload
        if suggestion.decision is Decision.WRITE or is_migration(client):
            continue
        if not _may_have_migrations(suggestion):
            continue
        for job in jobs[client.namespace, suggestion.name]:
            if _is_same_application(job, suggestion) and not is_in_earlier_wave(client, job, stack):
                suggestion.migration = job


def _is_same_application(job: Workload, suggestion: Suggestion) -> bool:
    client = suggestion.workload
    if suggestion.is_hidden:
        # Every application has a DATABASE_URL.
        return not set(job.sources).isdisjoint(client.sources)
    return job.applied_by == client.applied_by or job.image_name == client.image_name


def _runs_after_pods(job: Workload) -> bool:
    """Return True for a hook that may wait until the pods are ready."""
    return any("post" in job.annotations.get(name, "").lower() for name in (HOOK, ARGO_HOOK))


def _may_have_migrations(suggestion: Suggestion) -> bool:
    if suggestion.scheme:
        return suggestion.scheme in _WITH_MIGRATION_OPTION
    return Strength.URL in suggestion.strengths

"""Decide whether a Kustomization has applied the artifact of its source."""

from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.rollout.holds import Hold
from service_precheck.stack.rollout.sources.gitops.trace import Trace

from .holds import failed, unattempted
from .inputs import changed_input

_CHECK_FAILED = "HealthCheckFailed"


def before_applying(trace: Trace, release: Release, revision: str) -> Hold | None:
    """Return None if it has applied a revision with its present spec and variables."""
    changed_at, unread = changed_input(trace, release)
    if unread and release.is_observed and release.status.last_attempted_revision == revision:
        return unread
    if _has_passed(release, revision, changed_at) or _is_checking(release, revision):
        return None
    ready = release.condition("Ready")
    # Flux reports a missing folder before it sets lastAttemptedRevision.
    activity = release.condition("Reconciling").message
    is_attempted = release.status.last_attempted_revision == revision or revision in activity
    if not release.is_observed:
        return unattempted(release)
    if release.condition("Stalled").is_true or (is_attempted and ready.is_false):
        return failed(release, trace.deadline)
    if is_attempted:
        return Hold(release, "is applying the commit")
    return unattempted(release)


def health_check(release: Release) -> Hold | None:
    """Return a hold while Flux's own check of an applied revision matters.

    After a failure, Flux checks again only at its interval. We see sooner that the objects are up,
    except for the kinds with the user's own expressions.
    """
    if _has_passed(release, release.status.last_attempted_revision):
        return None
    check = release.condition("Healthy")
    has_own_rule = any(f"{rule.kind}/" in check.message for rule in release.spec.health_check_exprs)
    if check.is_false and not has_own_rule:
        return None
    return Hold(release, "has not passed its health checks yet", (check.message,), is_fallback=True)


def _has_passed(release: Release, revision: str, since: float = 0) -> bool:
    """Return True if an attempt at a revision has succeeded after a time."""
    status = release.status
    if status.observed_generation != release.metadata.generation:
        return False
    # A forced push may return to the last success, after Flux has applied another commit.
    last = [entry.metadata.revision for entry in status.history[:1]]
    if {status.last_applied_revision, status.last_attempted_revision, *last} != {revision}:
        return False
    successes = (e for e in status.history if e.last_reconciled_status == "ReconciliationSucceeded")
    return not since or release.is_ready or any(e.last_reconciled >= since for e in successes)


def _is_checking(release: Release, revision: str) -> bool:
    """Return True if it has applied a revision, and only its health checks have not passed."""
    check = release.condition("Healthy")
    is_attempted = release.status.last_attempted_revision == revision
    if not is_attempted or check.observed_generation != release.metadata.generation:
        return False
    ready, activity = release.condition("Ready"), release.condition("Reconciling").message
    has_failed = _CHECK_FAILED in (ready.reason, release.last_result)
    # After a success, Flux changes the conditions a moment before the other fields.
    is_running = f"health checks for revision {revision}" in activity
    return has_failed or is_running or (ready.is_true and revision in ready.message)

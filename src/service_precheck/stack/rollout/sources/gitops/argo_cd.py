"""Find out how far a commit has come in an Application.

`status.sync` has the commit that Argo CD has last compared, and `operationState` the one that it
has last synced. A commit that changes nothing gets no sync. The Application's health does not
count: it stays Healthy while the old version runs, and Progressing for an Ingress without an
address.
"""

import math
from collections.abc import Iterable

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.operators.applications import (
    FAILED_PHASES,
    Application,
    tracked_by,
)
from service_precheck.stack.rollout.holds import Hold
from service_precheck.stack.rollout.release import Hook
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.producers.argo_cd import sync_failure

from .commit import Tip, poll_advice
from .errors import is_outage, reason_for
from .trace import Trace, other_cluster, unfollowable

# By default, Argo CD remembers the commit of a branch for at most this many seconds.
_CACHE_SECONDS = 180
_INSTANCE = "app.kubernetes.io/instance"


def follow_application(trace: Trace, application: Application) -> None:
    """Add the members and the holds of an Application. Raises UsageError."""
    if not application.is_local:
        raise other_cluster(application.reference)
    children = (item.reference for item in application.members)
    if child := next((i for i in children if i.full_kind == application.reference.full_kind), None):
        problem = f"{application} contains other Applications, each with its own commit"
        raise unfollowable(problem, f"follow each of them, such as {child}")
    parent = _parent(trace, application)
    if not _branches(application) and not (parent and _branches(parent)):
        problem = f"{application} deploys only charts from a registry, so it has no commit"
        raise unfollowable(problem)
    if hold := (parent and _in_parent(trace, parent, application)) or _before_sync(
        trace, application
    ):
        trace.hold(hold)
    elif _has_attempted(trace, application):
        trace.began = application.status.operation_state.started_at
        _follow_sync(trace, application)
    else:
        _follow_without_sync(trace, application)


def _branches(application: Application) -> set[tuple[str, str]]:
    return {source.branch for source in application.sources if not source.chart}


def _before_sync(trace: Trace, application: Application) -> Hold | None:
    """Return a hold unless Argo CD has compared the commit with the cluster."""
    refresh = f"argocd app get {application.name} --refresh"
    if errors := application.source_errors:
        return _source_error(trace, application, errors[0].message, refresh)
    revisions = zip(application.sources, application.status.sync.each, strict=False)
    tips = [Tip(s.branch, s.branch[1], revision) for s, revision in revisions if not s.chart]
    # For a chart from a registry, the commit is that of the parent.
    has_commit = not _branches(application) or any(map(trace.commit.has_reached, tips))
    if has_commit and application.status.sync.status != "Unknown":
        return None
    tips.sort(key=lambda tip: not trace.commit.descends_from(tip.hash))
    words, advice = trace.commit.explain_absence(tips[0] if tips else Tip("", "", ""), refresh)
    return Hold(application, words, advice=advice)


def _is_our_error(trace: Trace, application: Application) -> bool:
    """Return True if the source fails at our commit or a later one. The status names none."""
    status = application.status
    synced = status.operation_state.sync_result.each
    if any(map(trace.commit.is_contained_in, synced)):
        return True
    if application.source_errors[0].last_transition_time < (trace.commit.time or trace.start):
        return status.reconciled_at >= trace.start + _CACHE_SECONDS
    # A webhook may be quicker than our start. If our parent has synced, no other commit can fail.
    has_synced_parent = any(item in trace.commit.parents for item in synced)
    return has_synced_parent or status.reconciled_at >= trace.start


def _source_error(trace: Trace, application: Application, message: str, refresh: str) -> Hold:
    if not _is_our_error(trace, application):
        words = "cannot build its source, but perhaps at an earlier commit"
        return Hold(application, words, (message,), poll_advice(refresh))
    # An outage of the Git server is not a fault of the commit.
    reason = Reason.OTHER if is_outage(message) else reason_for(message)
    return Hold(
        application,
        "cannot build its latest commit",
        (message,),
        "then push a fix to Git",
        CauseKind.ARGO_CD,
        reason,
        tried_at=math.inf if reason is Reason.BROKEN_COMMIT else application.status.reconciled_at,
    )


def _parent(trace: Trace, application: Application) -> Application | None:
    """Return the Application that applies another, or None. Argo CD 2 tracks it by a label."""
    tracked = tracked_by(application)
    name = tracked.name if tracked else application.metadata.labels.get(_INSTANCE)
    for candidate in (application.reference._replace(name=name) if name else None, tracked):
        parent = trace.parent(Application, candidate)
        if parent and parent != application and application.reference in parent.products:
            return parent
    return None


def _in_parent(trace: Trace, parent: Application, application: Application) -> Hold | None:
    """Return a hold while the commit may still change the Application itself."""
    own, commits = _branches(application), parent.status.sync.each
    # The parent may have another name for our branch, such as HEAD.
    has_commit = any(map(trace.commit.is_contained_in, commits))
    if own and own.isdisjoint(_branches(parent)) and not has_commit:
        if any(map(trace.commit.descends_from, commits)):
            trace.doubts.append(f"{parent} applies {application}, and has an earlier commit.")
        return None
    if hold := _before_sync(trace, parent):
        return hold
    unsynced = parent.unreached if _has_attempted(trace, parent) else _out_of_sync(parent)
    if application.reference in unsynced:
        return _unsynced(parent, [application.reference])
    return None if application.is_observed else Hold(application, "has not read its new spec yet")


def _has_attempted(trace: Trace, application: Application) -> bool:
    """Return True if the last sync is for the compared commit, or for an equal one of ours."""
    status = application.status
    synced = status.operation_state.sync_result.each
    if not application.has_synced_spec:
        return False
    if synced == status.sync.each:
        return True
    return status.sync.status == "Synced" and any(map(trace.commit.is_contained_in, synced))


def _follow_without_sync(trace: Trace, application: Application) -> None:
    operation, automation = application.status.operation_state, application.automation
    different = _out_of_sync(application)
    if automation.enabled and automation.prune and application.status.sync.status == "OutOfSync":
        different += (i.reference for i in application.status.resources if i.requires_pruning)
    if not different:
        trace.add(application.products)
        trace.doubts.append("No object differs, so Argo CD has run no sync, and no hook.")
    if not different and (owner := application.controller):
        trace.doubts.append(f"If the commit changes {owner}, that change may not be live yet.")
    if not different and operation.phase in FAILED_PHASES:
        trace.doubts.append("The last sync, for an earlier commit, has failed.")
    if operation.phase == "Running" and not any(operation.sync_result.each):
        trace.hold(Hold(application, "is syncing"))
    elif operation.phase in ("Running", "Terminating"):
        words = "is still syncing an earlier commit"
        # Ending a sync would kill its running hook, which may be a migration.
        is_stuck = operation.finished_at or application.status.health.status == "Degraded"
        can_end = is_stuck and not any(item.hook_type for item in application.awaited)
        advice = (
            f"to end that sync, run argocd app terminate-op {application.name}" if can_end else ""
        )
        trace.hold(
            Hold(application, words, (operation.message,), advice, is_fallback=not different)
        )
    elif different:
        trace.hold(_unsynced(application, different))


def _out_of_sync(application: Application) -> list[Reference]:
    return [item.reference for item in application.members if item.status == "OutOfSync"]


def _unsynced(application: Application, names: Iterable[Reference]) -> Hold:
    words = f"has not synced {first_few(names)} yet"
    if application.automation.enabled:
        return Hold(application, words, (application.condition("SyncError").message,))
    advice = f"it waits for a manual sync; to start one, run argocd app sync {application.name}"
    return Hold(application, words, advice=advice)


def _follow_sync(trace: Trace, application: Application) -> None:
    operation = application.status.operation_state
    results = operation.sync_result.resources
    reached = {result.reference for result in results if result.status == "Synced"}
    left = application.unreached
    has_failed_hook = any(result.hook_type for result in operation.failures)
    has_ended = operation.phase in ("Succeeded", *FAILED_PHASES)
    if has_ended and not left and not has_failed_hook:
        trace.add(application.products)
        drifted = _out_of_sync(application)
        if drifted and application.status.reconciled_at > operation.finished_at:
            trace.doubts.append(f"Argo CD still reports {first_few(drifted)} as OutOfSync.")
        return
    # The objects of later waves are still those of an earlier commit.
    trace.add(member for member in application.products if member in reached)
    trace.add((result.reference for result in results if result.hook_type), Hook.BEFORE)
    if operation.phase == "Succeeded":
        # Somebody has synced only some objects.
        trace.hold(_unsynced(application, left))
    elif operation.finished_at or has_ended:
        trace.hold(_failure(application, is_final=has_ended, is_in_hook=has_failed_hook))
    else:
        trace.hold(Hold(application, "is syncing", (operation.message,), is_fallback=True))


def _failure(application: Application, *, is_final: bool, is_in_hook: bool) -> Hold:
    """Return the hold of a failed sync. Until its retry, a sync has the time of its end, too."""
    operation = application.status.operation_state
    words, messages = sync_failure(application)
    reason = Reason.GIVEN_UP if is_final else reason_for(" ".join(messages))
    return Hold(
        application,
        words,
        messages,
        "then push a fix to Git",
        CauseKind.ARGO_CD,
        reason,
        tried_at=operation.finished_at if reason is Reason.FAILED_SYNC else math.inf,
        is_fallback=is_in_hook and not is_final,
    )

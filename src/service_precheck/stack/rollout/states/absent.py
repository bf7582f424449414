"""Decide what it means that an object of a release does not exist."""

from dataclasses import replace

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.workload_kinds import workload_kind
from service_precheck.stack.rollout.keeper import end_in, job_events
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Step, Subject, is_job

from .status import Scene, State, Status, up


def absent_status(
    scene: Scene, item: Reference, *, was_applied: bool, may_be_old: bool = False
) -> Status:
    """Return the status of an object. Kubernetes may have deleted a Job after its end.

    If it `may_be_old`, its events may have expired, too.
    """
    cluster = scene.cluster
    name = f"the {item.kind} {cluster.called(item)}"
    if is_job(item):
        reply = cluster.requests.reply(job_events(item))
        end = end_in(reply, item)
        has_expired = may_be_old and not end and not reply.error
        if has_expired or (end and end.reason == "Completed"):
            return up(item)
        if end:
            advice = "to keep its log, raise ttlSecondsAfterFinished"
            cause = cluster.blame(CauseKind.JOB, item, f"{name} has failed", advice, "get events")
            cause = cause.with_reason(Reason.FAILED_JOB)
            step = Step(Subject(item), "has failed, and is deleted now", cause, (end.message,))
            return Status(State.NOT_UP, item, [step])
        if reply.error and was_applied:
            note = f"{item} has been deleted, and without its events, its result is unknown."
            return Status(State.UNKNOWN, item, notes=[note])
    if not was_applied:
        status = scene.starting(item, f"{name} does not exist yet", "is not applied")
        return replace(status, state=State.NOT_APPLIED)
    if not workload_kind(item):
        # An operator or a hook may remove an object that has served its purpose.
        return up(item, f"{item} has been deleted.")
    cause = cluster.blame(CauseKind.MISSING, item, f"{name} has been deleted", words="get events")
    step = Step(Subject(item), "no longer exists", cause.with_reason(Reason.MISSING))
    return Status(State.NOT_UP, item, [step])

"""Find out why the API server refuses to create the pods of a workload."""

import re
from dataclasses import dataclass, replace

from service_precheck.core.text import listed
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Diagnosis, Edit, Step, Subject, editable
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.pods.missing import missing_in_message, reference_to
from service_precheck.stack.why.producers.reports import quote_message

from .webhooks import FailedCall, FailingWebhook, failed_call

_QUOTA = re.compile(r"(?:exceeded|failed) quota: ([\w.-]+)")


@dataclass(frozen=True)
class Rejection:
    """The API server's message, and when it was last reported: seconds since 1970, or 0."""

    message: str
    time: float


def rejection_steps(cluster: Cluster, workload: Workload) -> list[Step]:
    """Return why the API server refuses a workload's pods. The list is empty if it does not."""
    rejection = _last_rejection(cluster, workload)
    if rejection is None:
        return []
    words = "cannot create a pod"
    if rejection.time:
        words += f" (last reported {cluster.since(rejection.time)} ago)"
    if call := failed_call(rejection.message, rejection.time):
        return _webhook_steps(cluster, workload, call, words)
    # Leave out the name of the pod that does not exist.
    message = rejection.message.rpartition("is forbidden: ")[2]
    cause = _with_way_to_retry(cluster, workload, _diagnose(cluster, workload, message))
    if "exceeded quota" not in message or not cluster.is_draining(workload.namespace):
        cause = cause.with_reason(Reason.REJECTED_POD)
    return [Step(Subject(workload), words, cause, (message,)).as_of(rejection.time)]


def _webhook_steps(
    cluster: Cluster, workload: Workload, call: FailedCall, words: str
) -> list[Step]:
    words += f", because the webhook {call.webhook} fails"
    quotes = (quote_message(call.error),)
    blockers = FailingWebhook(cluster, workload, call).blockers()
    return [Step(Subject(workload), words, end, quotes, target=call.webhook) for end in blockers]


def _with_way_to_retry(cluster: Cluster, workload: Workload, cause: Diagnosis) -> Diagnosis:
    """The pauses between attempts grow to 16 min, and the old refusal stays until the next one."""
    restart = cluster.restart_command(workload)
    # The restart of a custom kind may only delete its pods, without a new revision.
    if not restart or workload.traits.is_custom:
        return cause
    return replace(cause, advice=cause.advice + f"; to retry right after the fix, run {restart}")


def _last_rejection(cluster: Cluster, workload: Workload) -> Rejection | None:
    condition = workload.condition("ReplicaFailure")
    events = [event for event in cluster.events(workload) if event.reason == "FailedCreate"]
    if not condition.is_present:
        # A Deployment without this condition is no longer refused, whatever its events show.
        if workload.traits.has_replica_sets or not events:
            return None
        return Rejection(events[0].message, events[0].time)
    # The condition shows only the first refusal, but an event may be about an old template.
    first = Rejection(condition.message, condition.last_update_time)
    if not events or events[0].time < first.time:
        return first
    if failed_call(first.message, first.time):
        # The error changes while the webhook's server recovers.
        return Rejection(events[0].message, events[0].time)
    return Rejection(first.message, events[0].time)


def _diagnose(cluster: Cluster, workload: Workload, message: str) -> Diagnosis:
    if cause := missing_in_message(cluster, message, workload):
        return cause
    if found := _QUOTA.search(message):
        quota = reference_to("ResourceQuota", workload.namespace, found[1])
        return _against_quota(cluster, workload, quota, message)
    sentence = f"Kubernetes refuses to create the pods of {cluster.called(workload)}"
    command = cluster.command(workload.namespace, f"get {workload.template_source} -o yaml")
    advice = Edit("then correct the template", workload)
    return Diagnosis(CauseKind.REJECTED, sentence, (workload.reference,), command, advice)


def _against_quota(
    cluster: Cluster, workload: Workload, quota: Reference, message: str
) -> Diagnosis:
    command = cluster.command(quota.namespace, f"describe resourcequota {quota.name}")
    advice = f"then change the quota, or the resources of {editable(workload)}"
    if "exceeded quota" not in message:
        sentence = f"the quota {cluster.called(quota)} requires requests or limits"
        return Diagnosis(CauseKind.REJECTED, sentence, (workload.reference,), command, advice)
    sentence = f"the quota {cluster.called(quota)} is too small for more pods"
    limits = message.partition("limited: ")[2]
    if resources := re.findall(r"([\w./-]+)=", limits):
        sentence += f" ({listed(resources)})"
    return Diagnosis(CauseKind.REJECTED, sentence, (quota,), command, advice)

"""Explain an update that a workload's controller has given up, or has paused.

These rules read fields that Argo's Rollout has introduced. They apply to any kind that has them.
"""

from dataclasses import replace

from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import pods_behind, services_of
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, Edit, Step, Subject
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.pods.missing import missing
from service_precheck.stack.why.producers.reports import quote_message


def failed_update(cluster: Cluster, workload: Workload) -> Step | None:
    """Return why an update cannot end, even if all pods become ready; or None."""
    if cluster.lacks(workload.template_source):
        cause = missing(cluster, workload.template_source, workload)
        advice = Edit("then create it, or correct workloadRef", workload, in_template=False)
        return Step(Subject(workload), "has no pod template", replace(cause, advice=advice))
    if workload.has_stale_status:
        return None
    invalid = workload.condition("InvalidSpec")
    if invalid.is_true:
        advice = Edit("then correct this field", workload, in_template=False)
        if workload.spec.workload_ref:
            advice += f" or {workload.template_source}"
        return _failure(cluster, workload, "has an invalid spec", invalid.message, advice)
    if workload.is_aborted:
        return _aborted(cluster, workload)
    return None


def _aborted(cluster: Cluster, workload: Workload) -> Step:
    message = workload.status.message
    progress = workload.condition("Progressing")
    if progress.is_false:
        message = progress.message
    advice = Edit("then fix or revert the new version", workload)
    if workload.traits.retry:
        retry = cluster.command(workload.namespace, workload.traits.retry.format(workload.name))
        advice += f"; if it was a false alarm, run {retry}"
    state = "has aborted its update"
    return _failure(cluster, workload, state, message, advice, reason=Reason.FINAL_FAILURE)


def degraded(cluster: Cluster, workload: Workload) -> Step:
    """Return the step for a failure that only the workload's phase and message show."""
    return _failure(cluster, workload, "is degraded", workload.status.message, "")


def _failure(
    cluster: Cluster,
    workload: Workload,
    state: str,
    message: str,
    advice: Advice,
    *,
    reason: Reason = Reason.OTHER,
) -> Step:
    sentence = f"{cluster.called(workload)} {state}"
    cause = cluster.blame(CauseKind.ROLLOUT, workload, sentence, advice).with_reason(reason)
    words = state
    if _has_stable_pod(cluster, workload):
        words += ", and still runs its stable version"
    quotes = (quote_message(message),) if message else ()
    return Step(Subject(workload), words, cause, quotes)


def _has_stable_pod(cluster: Cluster, workload: Workload) -> bool:
    ready = filter(cluster.is_ready, cluster.stack.pods_of(workload))
    return any(pod.revision == workload.status.stable_revision for pod in ready)


def awaiting_promotion(cluster: Cluster, workload: Workload) -> Step:
    """Return the step for a pause, which is a normal part of a gradual update."""
    advice = ""
    if workload.traits.resume:
        resume = cluster.command(workload.namespace, workload.traits.resume.format(workload.name))
        advice = f"if the pause has no duration and the new version works, run {resume}"
    sentence = f"the update of {cluster.called(workload)} is paused"
    cause = cluster.blame(CauseKind.STARTING, workload, sentence, advice)
    reasons = tuple(pause.reason for pause in workload.status.pause_conditions)
    return Step(Subject(workload), "is waiting to be promoted", cause, reasons)


def idle_preview(cluster: Cluster, workload: Workload) -> Step | None:
    """Return a step if the Service for a workload's next version has no pods, or None."""
    for service in services_of(workload, cluster.stack):
        if service.name in workload.preview_services and not pods_behind(service, cluster.stack):
            sentence = (
                f"the service {cluster.called(service)} is only for previews, and none is running"
            )
            command = cluster.describe_command(workload)
            advice = "then use its active or stable Service"
            cause = Diagnosis(CauseKind.OFF, sentence, (service.reference,), command, advice)
            return Step(Subject(workload), "is up, and has no update in progress", cause)
    return None

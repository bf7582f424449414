"""Find out why a workload's controller does not create the pods that it should."""

from dataclasses import replace

from service_precheck.stack.model.api.workloads import WorkloadStatus
from service_precheck.stack.model.objects.workloads import Inactivity, Workload
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Diagnosis, Step, Subject, is_job
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.pods.explainer import STUCK
from service_precheck.stack.why.pods.pending import PendingPod
from service_precheck.stack.why.producers.reports import quote_message

from .rejections import rejection_steps
from .updates import awaiting_promotion, degraded, failed_update

_RESUME = '{"spec":{"suspend":false}}'
_UNPAUSE = '{"spec":{"paused":false}}'


def controller_steps(cluster: Cluster, workload: Workload, pod_name: str) -> list[Step]:
    """Return why a workload lacks pods. Those that it has are ready, or have an old template."""
    subject = Subject(workload, pod_name)
    first = cluster.subjects(workload)[0]
    if workload.is_ordered and first.pod and first != subject:
        words = f"does not exist yet, because the StatefulSet first waits for {first.pod}"
        return [Step(subject, words, first)]
    steps = rejection_steps(cluster, workload)
    if failure := failed_update(cluster, workload):
        steps.append(failure)
    if steps:
        return steps
    return [_rollout_step(cluster, workload, subject)]


def _rollout_step(cluster: Cluster, workload: Workload, subject: Subject) -> Step:
    if workload.awaits_promotion and cluster.count_ready(workload):
        return awaiting_promotion(cluster, workload)
    if workload.spec.paused:
        cause = switched_off(cluster, workload, Inactivity.PAUSED)
        return Step(subject, "does not continue its rollout", cause)
    if workload.traits.covers_nodes and cluster.is_up(workload):
        return Step(subject, "has no pods", _fits_no_node(cluster, workload))
    pods = cluster.stack.pods_of(workload)
    if pods and pods[0].was_stopped:
        return PendingPod(cluster, pods[0]).down_as_a_whole()
    return _status_step(cluster, workload, subject)


def _status_step(cluster: Cluster, workload: Workload, subject: Subject) -> Step:
    """Return what a workload's status reports, if nothing else shows a reason."""
    if workload.has_stale_status:
        words = "has changes that its controller has not processed yet"
        return Step(subject, words, _under_way(cluster, workload))
    if workload.status.phase == "Degraded":
        return degraded(cluster, workload)
    progress = workload.condition("Progressing")
    if progress.is_false:
        quotes = (quote_message(progress.message),)
        sentence = f"the rollout of {cluster.called(workload)} is stuck"
        cause = cluster.blame(CauseKind.UNKNOWN, workload, sentence)
        return Step(subject, "has too few pods", cause, quotes)
    if _is_ignored(cluster, workload):
        words = f"has had no status for {cluster.since(workload.created)}"
        return Step(subject, words, _no_controller(cluster, workload))
    words = "has no pods yet" if workload.verdict.ready else workload.verdict.seen
    return Step(subject, words, _under_way(cluster, workload))


def _is_ignored(cluster: Cluster, workload: Workload) -> bool:
    if not workload.traits.is_custom or workload.conditions:
        return False
    return workload.status == WorkloadStatus() and cluster.now - workload.created > STUCK


def _no_controller(cluster: Cluster, workload: Workload) -> Diagnosis:
    sentence = f"no controller has processed the {workload.kind} {cluster.called(workload)}"
    command = cluster.command("", "get deployments -A")
    advice = f"then check that the controller for {workload.traits.resource} runs"
    return Diagnosis(CauseKind.ROLLOUT, sentence, (workload.reference,), command, advice)


def switched_off(cluster: Cluster, workload: Workload, state: Inactivity) -> Diagnosis:
    """Return the cause that somebody has scaled down, suspended or paused a workload."""
    if state is Inactivity.SUSPENDED and workload.queue:
        sentence = f"{cluster.called(workload)} waits for its turn in Kueue"
        return cluster.blame(CauseKind.STARTING, workload, sentence)
    sentence = f"{cluster.called(workload)} {state}"
    if is_job(workload):
        sentence = f"the job {sentence}"
    start = cluster.command(workload.namespace, _way_to_start(workload, state))
    advice = f"unless somebody has stopped it on purpose, run {start}"
    cause = cluster.blame(CauseKind.OFF, workload, sentence, advice)
    cause = replace(cause, products=cause.objects)
    # A queue or a person may resume the others at any time.
    return cause.with_reason(Reason.SCALED_TO_ZERO) if state is Inactivity.SCALED_TO_ZERO else cause


def _way_to_start(workload: Workload, state: Inactivity) -> str:
    match state:
        case Inactivity.SCALED_TO_ZERO:
            return f"scale {workload} --replicas=1"
        case Inactivity.PAUSED if not workload.traits.resume:
            return f"patch {workload} --type=merge -p '{_UNPAUSE}'"
        case Inactivity.PAUSED:
            return workload.traits.resume.format(workload.name)
        case Inactivity.SUSPENDED:
            return f"patch {workload.kind.lower()} {workload.name} -p '{_RESUME}'"


def _fits_no_node(cluster: Cluster, workload: Workload) -> Diagnosis:
    sentence = f"no node fits {cluster.called(workload)}"
    advice = "then compare its nodeSelector, affinity and tolerations with the nodes"
    return cluster.blame(
        CauseKind.SCHEDULING, workload, sentence, advice, f"get {workload} -o yaml"
    )


def _under_way(cluster: Cluster, workload: Workload) -> Diagnosis:
    name = cluster.called(workload)
    sentence = f"{name} is starting"
    if cluster.count_ready(workload):
        sentence = f"the rollout of {name} is still in progress"
    return cluster.blame(CauseKind.STARTING, workload, sentence)

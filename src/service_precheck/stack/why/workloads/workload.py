"""Choose what to examine if a workload is not up: some of its pods, or its controller."""

import math
from collections.abc import Hashable
from dataclasses import replace

from service_precheck.stack.model.needs.waits import waits
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Diagnosis, Step, Subject, is_job
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import containers_of, main_containers
from service_precheck.stack.why.traffic.ports import not_listening
from service_precheck.stack.why.traffic.services import outdated
from service_precheck.stack.why.waits import programs
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target

from .controller import controller_steps, switched_off
from .jobs import JobAttempts
from .pod import pod_steps
from .updates import failed_update, idle_preview

# The pods of a workload are usually alike. The search examines at most this many that differ.
MAX_PODS = 3


def workload_steps(cluster: Cluster, workload: Workload, pod_name: str) -> list[Step]:
    """Return the first steps towards the causes of a workload that is not up, at least one.

    `pod_name` names the only pod to examine, or is "".
    """
    if workload.inactivity:
        cause = switched_off(cluster, workload, workload.inactivity)
        return [Step(Subject(workload), "starts no pods", cause)]
    if is_job(workload):
        return _job_steps(cluster, workload, pod_name)
    return _present_steps(cluster, workload, pod_name)


def _job_steps(cluster: Cluster, job: Workload, pod_name: str) -> list[Step]:
    attempts = JobAttempts(cluster, job, _pods_named(cluster, job, pod_name))
    if attempts.keep_failing:
        return attempts.failure_steps()
    steps = _present_steps(cluster, job, pod_name)
    if attempts.include_a_failure and all(step.kind is CauseKind.STARTING for step in steps):
        return [attempts.retry_step()]
    return steps


def _present_steps(cluster: Cluster, workload: Workload, pod_name: str) -> list[Step]:
    """Return what is in the way of the pods that a workload has now, or should have."""
    # A StatefulSet does not replace a pod before it is gone, and nothing replaces a single pod.
    if pod_name or isinstance(workload, Pod):
        pods = _pods_named(cluster, workload, pod_name)
    else:
        pods = cluster.current_pods(workload)
    if samples := _samples(_down_pods(cluster, workload, pods)):
        steps: list[Step] = []
        for pod in samples:
            own = pod_steps(cluster, pod)
            steps += own if _counts(cluster, workload, pod) else map(Step.as_guess, own)
        if failure := failed_update(cluster, workload):
            return [*steps, failure]
        if isinstance(workload, Pod) and workload.state.phase == "Failed":
            return list(map(_as_final, steps))
        return _redirect_if_outdated(cluster, workload, pod_name, samples[0], steps)
    if pods and (pod_name or cluster.is_up(workload)):
        if preview := idle_preview(cluster, workload):
            return [preview]
        return _ready_too_early(cluster, pods[0])
    return controller_steps(cluster, workload, pod_name)


def _counts(cluster: Cluster, workload: Workload, pod: Pod) -> bool:
    """Return False for an old pod whose faults may end with its replacement."""
    if cluster.has_new_template(pod):
        return True
    waits_for_it = workload.is_ordered and not workload.updates_on_delete
    return (
        waits_for_it and not workload.has_stale_status and _is_left_in_stateful_set(workload, pod)
    )


def _as_final(step: Step) -> Step:
    """Nothing restarts a single pod that has failed."""
    if isinstance(step.to, Subject):
        return step
    return replace(step, to=step.to.with_reason(Reason.FAILED_JOB), true_at=math.inf)


def _pods_named(cluster: Cluster, workload: Workload, pod_name: str) -> list[Pod]:
    return [pod for pod in cluster.stack.pods_of(workload) if pod_name in ("", pod.name)]


def _down_pods(cluster: Cluster, workload: Workload, pods: list[Pod]) -> list[Pod]:
    """Return the pods that keep a workload from being up. `pods` has the newest first."""
    down = pods
    if not is_job(workload):
        down = [pod for pod in pods if not cluster.is_ready(pod)]
    lasting = [pod for pod in down if _will_stay(pod, workload, pods[0])]
    return lasting or down


def _will_stay(pod: Pod, workload: Workload, youngest: Pod) -> bool:
    """During a rollout, the pods with the old template are about to go, unless it is gradual."""
    status = workload.status
    return pod.revision in (youngest.revision, status.current_pod_hash, status.stable_revision)


def _samples(pods: list[Pod]) -> list[Pod]:
    """Return the newest pod in each state."""
    by_state = {_state(pod): pod for pod in reversed(pods)}
    return list(by_state.values())[:MAX_PODS]


def _state(pod: Pod) -> Hashable:
    """Return a value that is the same for pods that probably have the same problem."""
    states = (
        (item.holds_back, item.is_ready, item.exit_code, bool(item.ended))
        for item in containers_of(pod)
    )
    return pod.revision, bool(pod.node), *states


def _ready_too_early(cluster: Cluster, pod: Pod) -> list[Step]:
    """Return why a pod refuses connections although it is ready. Its command may still wait."""
    steps = []
    for container in main_containers(pod):
        steps += programs.waiting(cluster, container)
    if steps:
        return steps
    return [Step(cluster.subject(pod), "is ready", not_listening(cluster, pod))]


def _redirect_if_outdated(
    cluster: Cluster, workload: Workload, pod_name: str, pod: Pod, steps: list[Step]
) -> list[Step]:
    """Lead the steps of a pod with an old template to the reason why it still exists."""
    if not _is_left_over(cluster, workload, pod_name, pod):
        return steps
    curable = [step for step in steps if _new_pod_may_help(cluster, workload, pod, step)]
    if not curable:
        return steps
    # A StatefulSet replaces a pod only after it has become ready, so somebody must delete the pod.
    if workload.traits.numbers_pods or workload.updates_on_delete:
        state = f"still has the old template of its {workload.kind}"
        cause = outdated(cluster, pod, state, "template")
        return [_to_old_pod(step, cause) if step in curable else step for step in steps]
    rollout = controller_steps(cluster, workload, pod_name)
    redirected = []
    for step in steps:
        if step in curable:
            words = f"has an old pod that {step.full_text}"
            redirected.append(Step(Subject(workload), words, rollout[0].to, step.quotes))
        else:
            redirected.append(step)
    return redirected + rollout


def _to_old_pod(step: Step, cause: Diagnosis) -> Step:
    """A pod that is merely not ready may still become so, and then the rollout goes on."""
    is_broken = isinstance(step.to, Diagnosis) and step.to.reason is not Reason.OTHER
    return replace(step, to=cause.with_reason(Reason.OLD_POD) if is_broken else cause)


def _new_pod_may_help(cluster: Cluster, workload: Workload, pod: Pod, step: Step) -> bool:
    if isinstance(step.to, Subject):
        # Another workload that is down remains the cause if a new pod would wait for it, too.
        return not _awaited(cluster, pod) <= _awaited(cluster, workload)
    # A slow pod needs only time, and deleting a pod does not help if its node is lost.
    return step.kind not in (CauseKind.STARTING, CauseKind.NODE)


def _awaited(cluster: Cluster, workload: Workload) -> set[Target]:
    """Return the targets that a pod or a template waits for."""
    targets: set[Target] = set()
    for wait in waits(workload, cluster.stack):
        targets.update(leaves(wait.node))
    return targets


def _is_left_over(cluster: Cluster, workload: Workload, pod_name: str, pod: Pod) -> bool:
    """Return True if a pod has an old template, and its workload has not created a replacement."""
    if workload.traits.numbers_pods:
        return _is_left_in_stateful_set(workload, pod)
    if pod_name:
        return False
    if workload.traits.has_replica_sets:
        return _is_left_in_replica_set(workload, pod, cluster.current_pods(workload))
    if workload.traits.covers_nodes:
        return _is_left_in_daemon_set(workload, pod, cluster.current_pods(workload))
    return False


def _is_left_in_stateful_set(workload: Workload, pod: Pod) -> bool:
    if workload.status.update_revision in ("", pod.revision):
        return False
    return pod.name not in workload.pods_below_partition


def _is_left_in_replica_set(workload: Workload, pod: Pod, pods: list[Pod]) -> bool:
    if pod.revision == workload.status.stable_revision:
        return False
    if not workload.status.updated_replicas:
        return True
    # The youngest pod may only replace an old one.
    if pod.revision in (pods[0].revision, workload.newest_revision):
        return False
    return workload.condition("ReplicaFailure").is_present or workload.spec.paused


def _is_left_in_daemon_set(workload: Workload, pod: Pod, pods: list[Pod]) -> bool:
    if pod.revision != pods[0].revision:
        return workload.updates_on_delete
    # During a surge, the status counts only the older pod on each node.
    are_alike = all(other.revision == pod.revision for other in pods)
    return are_alike and not workload.status.updated_number_scheduled

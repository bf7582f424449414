"""Choose what to examine if a workload is not up: some of its pods, or its controller."""

from collections.abc import Hashable

from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.steps import Step, Subject, are_only_slow, is_job
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import containers_of, main_containers
from service_precheck.stack.why.traffic.ports import not_listening
from service_precheck.stack.why.waits import programs

from .controller import controller_steps, switched_off
from .jobs import JobAttempts
from .old_pods import redirect_if_outdated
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
    if are_only_slow(steps) and attempts.include_a_failure:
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
        steps = []
        for pod in samples:
            steps += pod_steps(cluster, pod)
        if failure := failed_update(cluster, workload):
            return [*steps, failure]
        return redirect_if_outdated(cluster, workload, pod_name, samples[0], steps)
    if pods and (pod_name or cluster.is_up(workload)):
        if preview := idle_preview(cluster, workload):
            return [preview]
        return _ready_too_early(cluster, pods[0])
    return controller_steps(cluster, workload, pod_name)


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

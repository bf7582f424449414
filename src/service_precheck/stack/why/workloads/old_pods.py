"""Recognize a broken pod whose workload already has a newer template."""

from dataclasses import replace

from service_precheck.stack.model.needs.waits import waits
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Step, Subject
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.traffic.services import outdated
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target

from .controller import controller_steps


def redirect_if_outdated(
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
        return [replace(step, to=cause) if step in curable else step for step in steps]
    rollout = controller_steps(cluster, workload, pod_name)
    redirected = []
    for step in steps:
        if step in curable:
            words = f"has an old pod that {step.full_text}"
            redirected.append(Step(Subject(workload), words, rollout[0].to, step.quotes))
        else:
            redirected.append(step)
    return redirected + rollout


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

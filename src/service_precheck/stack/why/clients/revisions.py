"""Find out why the pods that answer a client still have an old template."""

from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.route import Route
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Blocker, Diagnosis, Subject
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.destinations import ready_pods_in

from .waiter import LiveWaiter


def old_revision(waiter: LiveWaiter, route: Route) -> Blocker | None:
    """Return what keeps the ready pods of a route from being updated, or None."""
    pods = ready_pods_in(route)
    owner = waiter.cluster.stack.owner(pods[0])
    if all(_is_held_back(pod, owner) for pod in pods):
        return _held_back(waiter.cluster, owner, pods)
    return unfinished_rollout(waiter, route)


def unfinished_rollout(waiter: LiveWaiter, route: Route) -> Subject | None:
    """Return another workload at the end of a route whose rollout is incomplete, or None."""
    for server in route.servers:
        if server == waiter.workload:
            continue
        has_old_pods = server.status.updated_replicas < server.status.replicas
        if has_old_pods and not waiter.cluster.is_up(server):
            return waiter.cluster.subjects(server)[0]
    return None


def _is_held_back(pod: Pod, owner: Workload) -> bool:
    """Return True if the update strategy of a StatefulSet keeps a pod at an old revision."""
    newest = owner.status.update_revision
    if not newest or pod.revision == newest:
        return False
    if owner.updates_on_delete:
        return pod.name in owner.pod_names
    return pod.name in owner.pods_below_partition


def _held_back(cluster: Cluster, owner: Workload, pods: list[Pod]) -> Diagnosis:
    strategy = owner.spec.update_strategy
    if owner.updates_on_delete:
        setting = "the update strategy OnDelete"
        remedy = "run " + cluster.command(owner.namespace, f"delete pod {pods[0].name}")
        if len(pods) > 1:
            remedy += " and replace the others one at a time"
    else:
        setting = f"partition: {strategy.rolling_update.partition}"
        remedy = f"lower the partition in {owner}"
    who = f"{pods[0].name} runs" if len(pods) == 1 else f"{len(pods)} pods run"
    reason = f"the StatefulSet {cluster.called(owner)} has {setting}"
    sentence = f"{who} an old revision, because {reason}"
    command = cluster.command(owner.namespace, "get pods -L controller-revision-hash")
    newest = owner.status.update_revision
    advice = f"if the client needs the revision {newest}, {remedy}; otherwise check its request"
    return Diagnosis(CauseKind.OUTDATED, sentence, (owner.reference,), command, advice)

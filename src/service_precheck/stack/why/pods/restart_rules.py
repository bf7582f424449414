"""Recognise a crash loop under the restart rule `RestartAllContainers` of Kubernetes 1.36.

The kubelet then removes all containers of the pod, and starts them again without a back-off. The
status has neither the exit code nor the time of the crash, and mostly shows `PodInitializing`. Only
the number of restarts tells such a loop from a normal start.
"""

from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Diagnosis, Edit, Step
from service_precheck.stack.why.answer.words import times
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import (
    LiveContainer,
    containers_of,
    main_containers,
)

REASON = "RestartingAllContainers"
# Each outage of a dependency causes one restart, so a few are normal. A loop has at least this
# many, and one more for each day of the pod's age.
MIN_RESTARTS = 5
DAY_SECONDS = 86400
# If a container has run for this many seconds, the pod is not in a fast loop now.
MAX_RUN_SECONDS = 60


def restart_loop(cluster: Cluster, pod: Pod) -> list[Step]:
    """Return the step for a pod in such a loop, and none for another pod."""
    restarted = [item for item in main_containers(pod) if item.end.reason == REASON]
    restarts = max((item.restarts for item in restarted), default=0)
    days = (cluster.now - pod.metadata.creation_timestamp) // DAY_SECONDS
    if restarts < MIN_RESTARTS + max(days, 0):
        return []
    if not all(_is_starting(cluster, item) for item in containers_of(pod)):
        return []
    workload = cluster.stack.owner(pod)
    name = cluster.called(pod.owner or pod)
    sentence = f"{name} keeps crashing, and RestartAllContainers restarts it without a back-off"
    command = cluster.command(pod.namespace, f"logs {pod.name} --all-containers --follow")
    advice = Edit(
        "the rule discards the log of each crash; to keep it, remove restartPolicyRules",
        workload,
        ", or list only the exit code for a lost connection",
    )
    cause = Diagnosis(
        CauseKind.CRASH, sentence, (workload.reference,), command, advice, reason=Reason.CRASH
    )
    return [Step(cluster.subject(pod), f"was restarted {times(restarts)}", cause)]


def _is_starting(cluster: Cluster, container: LiveContainer) -> bool:
    """Return False for a container that runs steadily, or that has another problem."""
    if container.running_since:
        return cluster.now - container.running_since <= MAX_RUN_SECONDS
    return container.waiting.reason in ("", "ContainerCreating", "PodInitializing", REASON)

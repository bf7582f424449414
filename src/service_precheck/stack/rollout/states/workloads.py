"""Decide when a workload of a release is up.

kubectl's condition is not enough: a container without a readiness probe is ready from its start,
and any container may be ready between two crashes. `why` distrusts a pod for minutes after a crash,
which is too long for a pipeline.
"""

import math

from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.steps import is_job
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import LiveContainer, containers_of

from .status import Scene, State, Status, up

# A container without a readiness probe must have run for this many seconds.
MIN_RUN_SECONDS = 15
# After a crash, it must outlast its last run by the first number, but need not exceed the second.
_MARGIN_SECONDS = 5
_MAX_RUN_SECONDS = 120


class Runs:
    """Knows since when each container has run. A node's clock may be ahead of the cluster's."""

    def __init__(self) -> None:
        self._first_seen: dict[tuple[str, str, float], float] = {}

    def status(self, scene: Scene, workload: Workload) -> Status:
        """Return the status of a workload."""
        cluster = scene.cluster
        if workload.awaits_promotion and not workload.has_stale_status:
            return up(workload, f"The update of {workload} is paused until its promotion.")
        time = self._up_at(cluster, workload)
        if time <= cluster.now:
            if workload.status.desired_number_scheduled == 0:
                return up(workload, f"No node fits {workload}, so it has no pods.")
            return up(workload)
        if not cluster.is_up(workload):
            return Status(State.NOT_UP, workload, scene.walk.from_topic([workload]), up_at=time)
        sentence = f"{cluster.called(workload)} is ready, but must keep running a little longer"
        words = "has no readiness probe, or has crashed before"
        return scene.starting(workload, sentence, words, time)

    def count_up(self, cluster: Cluster, workload: Workload) -> int:
        """Return how many pods with the new template are up, or have succeeded."""
        if is_job(workload):
            return workload.status.succeeded
        times = (self._proven_at(pod, cluster.now) for pod in _new_pods(cluster, workload))
        return sum(time <= cluster.now for time in times)

    def _up_at(self, cluster: Cluster, workload: Workload) -> float:
        """Return the time from which a workload is up unless it crashes. It may be infinite."""
        if not workload.verdict.ready:
            return math.inf
        if is_job(workload):
            return 0
        # With `OnDelete` or a partition, all pods may still have the old template.
        pods = _new_pods(cluster, workload) or _active_pods(cluster, workload)
        times = sorted(self._proven_at(pod, cluster.now) for pod in pods)
        if workload.traits.covers_nodes:
            # The status does not count the pods on nodes that are down.
            times = times[: workload.status.desired_number_scheduled]
        # The list of pods may be a moment older than the status.
        needs_pods = workload.traits.has_replicas and workload.replicas > 0
        return max(times, default=math.inf if needs_pods else 0)

    def _proven_at(self, pod: Pod, now: float) -> float:
        if not pod.ready_since:
            return math.inf
        times = [0.0]
        for item in containers_of(pod):
            if not item.must_end and not item.has_succeeded:
                seen = self._first_seen.setdefault((pod.name, item.name, item.running_since), now)
                start = min(item.running_since, seen) if item.running_since else math.inf
                times.append(start + _needed_run(item))
        return max(times)


def _new_pods(cluster: Cluster, workload: Workload) -> list[Pod]:
    return [pod for pod in _active_pods(cluster, workload) if cluster.has_new_template(pod)]


def _active_pods(cluster: Cluster, workload: Workload) -> list[Pod]:
    return [pod for pod in cluster.stack.pods_of(workload) if pod.is_active]


def _needed_run(container: LiveContainer) -> float:
    needed = 0.0 if container.is_init or container.spec.readiness_probe else MIN_RUN_SECONDS
    if container.end.started_at:
        last_run = container.ended - container.end.started_at
        needed = max(needed, min(last_run + _MARGIN_SECONDS, _MAX_RUN_SECONDS))
    return needed

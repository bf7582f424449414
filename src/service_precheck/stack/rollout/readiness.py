"""Decide when a workload of a release is up.

kubectl's condition is not enough: a container without a readiness probe is ready from its start,
and any container may be ready between two crashes. `why` distrusts a pod for minutes after a crash,
which is too long for a pipeline.
"""

import math

from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.steps import is_job
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import LiveContainer, containers_of

# A container without a readiness probe must have run for this many seconds.
MIN_RUN_SECONDS = 15
# After a crash, it must outlast its last run by the first number, but need not exceed the second.
_MARGIN_SECONDS = 5
_MAX_RUN_SECONDS = 120


def up_at(cluster: Cluster, workload: Workload) -> float:
    """Return the time from which a workload is up unless it crashes. It may be infinite."""
    if not workload.verdict.ready:
        return math.inf
    if is_job(workload):
        return 0
    # With `OnDelete` or a partition, all pods may still have the old template.
    pods = _new_pods(cluster, workload) or _active_pods(cluster, workload)
    # The list of pods may be a moment older than the status.
    needs_pods = workload.traits.has_replicas and workload.replicas > 0
    return max(map(_proven_at, pods), default=math.inf if needs_pods else 0)


def progress_of(cluster: Cluster, workload: Workload) -> int:
    """Return how many pods with the new template are up, or have succeeded."""
    if is_job(workload):
        return workload.status.succeeded
    return sum(_proven_at(pod) <= cluster.now for pod in _new_pods(cluster, workload))


def _new_pods(cluster: Cluster, workload: Workload) -> list[Pod]:
    return [pod for pod in _active_pods(cluster, workload) if cluster.has_new_template(pod)]


def _active_pods(cluster: Cluster, workload: Workload) -> list[Pod]:
    return [pod for pod in cluster.stack.pods_of(workload) if pod.is_active]


def _proven_at(pod: Pod) -> float:
    if not pod.ready_since:
        return math.inf
    running = (item for item in containers_of(pod) if not item.must_end)
    return max((item.running_since or math.inf) + _needed_run(item) for item in running)


def _needed_run(container: LiveContainer) -> float:
    needed = 0.0 if container.is_init or container.spec.readiness_probe else MIN_RUN_SECONDS
    if container.end.started_at:
        last_run = container.ended - container.end.started_at
        needed = max(needed, min(last_run + _MARGIN_SECONDS, _MAX_RUN_SECONDS))
    return needed

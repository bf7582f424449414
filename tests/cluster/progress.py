"""Find out whether the pods of a stack have got as far as those in its snapshot."""

from collections import Counter
from collections.abc import Iterable

from harness.cluster.helpers import Cluster, Object

# After this many restarts, a container is in a crash loop.
RESTARTS = 3


def stages(objects: Iterable[Object]) -> Counter[str]:
    """Count the pods, and their containers in each stage, such as "db: ready"."""
    found: Counter[str] = Counter()
    for pod in objects:
        if pod["kind"] == "Pod":
            found["pods"] += 1
            found.update(f"{status['name']}: {_stage(status)}" for status in _statuses(pod))
    return found


def gate_has_reported(cluster: Cluster, pod: Object) -> bool:
    """Return False if a pod's gate runs, but has not finished its first attempt."""
    if "precheck: running" not in stages([pod]):
        return True
    name, namespace = pod["metadata"]["name"], pod["metadata"]["namespace"]
    log = cluster.kubectl("logs", name, "-c", "precheck", "-n", namespace, check=False)
    return " waiting: " in log


def _statuses(pod: Object) -> list[Object]:
    status = pod["status"]
    return [*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ())]


def _stage(status: Object) -> str:
    if status["restartCount"] >= RESTARTS:
        return "crash loop"
    if status["ready"]:
        return "ready"
    ((state, details),) = status["state"].items()
    # The kubelet alternates between these two.
    return str(details.get("reason", state)).replace("ErrImagePull", "ImagePullBackOff")

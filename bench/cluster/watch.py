"""Follows the pods of a namespace: when they become Ready, and how often they restart."""

import json
import subprocess
import threading
import time
from collections import Counter
from typing import TYPE_CHECKING, Any, Self

from bench.launch import Failed
from harness.cluster.helpers import Cluster
from tools.cluster.addons import KUBECTL

from .variants import is_gate

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import TracebackType

Object = dict[str, Any]


class Pods:
    """The pods of a namespace, as a watch last reported them.

    `waits` recognises a gate by its status.
    """

    def __init__(self, waits: Callable[[Object], bool] = is_gate) -> None:
        self._waits = waits
        self._pods: dict[str, Object] = {}
        # The container IDs of the gates, or of the containers that replace them.
        self.gates: set[str] = set()

    def take(self, event: Object) -> None:
        """Process an event of the watch."""
        pod = event["object"]
        if event["type"] == "ERROR":
            raise Failed(f"the watch ended: {pod.get('message')}")
        self._pods[pod["metadata"]["uid"]] = pod
        for status in pod["status"].get("initContainerStatuses", ()):
            if self._waits(status):
                self.gates |= {identity for identity in _identities(status) if identity}

    def ready(self) -> Counter[str]:
        """Return how many pods of each `app` are Ready or complete."""
        return Counter(
            pod["metadata"]["labels"]["app"] for pod in self._pods.values() if _good(pod)
        )

    def restarts(self) -> int:
        """Return the number of container restarts. A failed pod of a Job counts as one."""
        return sum(
            sum(status["restartCount"] for status in _statuses(pod))
            + (pod["status"]["phase"] == "Failed")
            for pod in self._pods.values()
        )

    def not_ready(self) -> str:
        """Return one line with the pods that are not Ready, and why."""
        names = []
        for pod in self._pods.values():
            if not _good(pod):
                waits = [
                    f"{status['name']}: {kind.get('reason', '')}"
                    for status in _statuses(pod)
                    for state, kind in status["state"].items()
                    if state != "running" and kind.get("reason") != "Completed"
                ]
                names.append(f"{pod['metadata']['name']} ({', '.join(waits)})")
        return "; ".join(names)


def _good(pod: Object) -> bool:
    if "deletionTimestamp" in pod["metadata"]:
        return False
    conditions = pod["status"].get("conditions", ())
    return pod["status"]["phase"] == "Succeeded" or any(
        condition["type"] == "Ready" and condition["status"] == "True" for condition in conditions
    )


def _statuses(pod: Object) -> list[Object]:
    status = pod["status"]
    return [*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ())]


def _identities(status: Object) -> list[str]:
    ended = status.get("lastState", {}).get("terminated", {}).get("containerID", "")
    return [
        container_id.rpartition("/")[2] for container_id in (status.get("containerID", ""), ended)
    ]


class Watch:
    """A watch on the pods of a namespace, until the context ends."""

    def __init__(
        self, cluster: Cluster, namespace: str, waits: Callable[[Object], bool] = is_gate
    ) -> None:
        self._words = cluster.inside(
            *KUBECTL, "get", "--raw", f"/api/v1/namespaces/{namespace}/pods?watch=1"
        )
        self.pods = Pods(waits)
        self._changed = threading.Condition()
        self._at = 0.0
        self._error = ""

    def __enter__(self) -> Self:
        self._popen = subprocess.Popen(
            self._words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE
        )
        self._thread = threading.Thread(target=self._read, daemon=True)
        self._thread.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._popen.kill()
        self._thread.join()
        self._popen.communicate()

    def until(self, wanted: Counter[str], timeout: float, settle: float = 0.0) -> float:
        """Wait until the wanted pods of each app are Ready, and stay so for `settle` seconds.

        Return the `time.time()` at which they first were Ready.
        """
        end = time.monotonic() + timeout
        with self._changed:
            while True:
                if self._error:
                    raise Failed(self._error)
                if self.pods.ready() >= wanted:
                    at = self._at
                    if not self._changed.wait_for(
                        lambda: bool(self._error) or not self.pods.ready() >= wanted, settle
                    ):
                        return at
                elif not self._changed.wait(end - time.monotonic()):
                    raise Failed(f"not Ready after {timeout:.0f} s: {self.pods.not_ready()}")

    def _read(self) -> None:
        assert self._popen.stdout is not None
        try:
            for line in self._popen.stdout:
                event = json.loads(line)
                with self._changed:
                    self._at = time.time()
                    self.pods.take(event)
                    self._changed.notify_all()
            error = "the watch on pods ended"
        except (Failed, ValueError) as why:
            error = str(why)
        with self._changed:
            self._error = error
            self._changed.notify_all()

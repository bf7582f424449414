"""Take the shop through five releases, and delete a running pod during or after each one.

The namespace has the admission policy, and enforces Pod Security `restricted`.
The tests and the benchmark share this story. The application itself shows both kinds of error:

- A pod *starts early* if the application crashes, because a query fails.
- A pod is *blocked* if it does not start, although the pod that it replaces ran the same queries.
"""

import shlex
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from enum import Enum, auto

from harness.cluster.helpers import DATABASE, TIMEOUT_SECONDS, Namespace, Object, until
from harness.cluster.migrations.deployers import Deployer
from harness.cluster.migrations.versions import FAILING, FIRST, QUICK, SLOW, TAKE_LOCK
from harness.cluster.policy import installed
from harness.cluster.workloads import RESTRICTED

IN_DATABASE = ("exec", "deployment/database", "--")
CLIENT = ("mariadb", "--no-defaults", "--user=root", "--socket=/tmp/mysql.sock", "--silent", "shop")
COUNT_WAITING = "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'User lock'"


class Step(Enum):
    """A release in the story."""

    INSTALL = "install"
    UPGRADE = "upgrade"
    SLOW_MIGRATION = "slow migration"
    FAILED_MIGRATION = "failed migration"
    ROLLBACK = "rollback"


class PodState(Enum):
    """How far a pod has come. It is `STARTING` both before its gate runs and after it opens."""

    STARTING = auto()
    AT_GATE = auto()
    CRASHING = auto()
    READY = auto()


@dataclass(frozen=True)
class ShopPod:
    """A pod of the shop. `has_crashed` stays true after a later start has succeeded."""

    name: str
    state: PodState
    has_crashed: bool


class Releases:
    """One run of the story. A pod is blocked once its gate has waited for `patience` seconds."""

    def __init__(
        self, namespace: Namespace, deployer: Deployer, patience: float = TIMEOUT_SECONDS
    ) -> None:
        self.early_starts: set[Step] = set()
        self.blocked_pods: set[Step] = set()
        self._namespace = namespace
        self._deployer = deployer
        self._patience = patience

    def run(self) -> Iterator[Step]:
        """Yield each step at its end. Yield the slow migration while it is still running."""
        with installed(self._namespace):
            self._namespace.cluster.kubectl("label", "namespace", self._namespace.name, RESTRICTED)
            yield from self._steps()

    def _steps(self) -> Iterator[Step]:
        self._namespace.apply(DATABASE)
        for step, version in ((Step.INSTALL, FIRST), (Step.UPGRADE, QUICK)):
            self._deployer.release(version)
            self._deployer.wait_for_success()
            self._check_new_pod(step, version)
            self._replace_pod(step, version)
            yield step

        with holding_lock(self._namespace):
            self._deployer.release(SLOW)
            until(lambda: sql(self._namespace, COUNT_WAITING) == ["1"], "the slow migration")
            self._replace_pod(Step.SLOW_MIGRATION, QUICK)
            self._check_new_pod(Step.SLOW_MIGRATION, SLOW)
            yield Step.SLOW_MIGRATION
        self._deployer.wait_for_success()
        self._check_new_pod(Step.SLOW_MIGRATION, SLOW)

        self._deployer.release(FAILING)
        until(lambda: "Unknown column 'typo'" in self.job_log(), "the failed migration")
        self._deployer.wait_for_failure()
        self._replace_pod(Step.FAILED_MIGRATION, SLOW)
        self._check_new_pod(Step.FAILED_MIGRATION, FAILING)
        yield Step.FAILED_MIGRATION

        self._deployer.roll_back()
        self._deployer.wait_for_success()
        self._replace_pod(Step.ROLLBACK, SLOW)
        yield Step.ROLLBACK

    def pods(self, version: int) -> list[ShopPod]:
        """Return the pods of a version, except those that are being deleted."""
        found = []
        for pod in self._namespace.get("pods", "--selector=app=shop")["items"]:
            if "deletionTimestamp" in pod["metadata"]:
                continue
            if pod["spec"]["containers"][0]["image"].endswith(f":{version}"):
                found.append(_shop_pod(pod))
        return found

    def gate_log(self, version: int) -> str:
        """Return the gate's log in the pod of a version, or kubectl's error if there is none."""
        (pod,) = self.pods(version)
        return self._namespace.kubectl("logs", pod.name, "--container=precheck", check=False)

    def job_log(self) -> str:
        """Return the log of the migration, or kubectl's error if there is none."""
        return self._namespace.kubectl("logs", "--selector=app=migrate", check=False)

    def _check_new_pod(self, step: Step, version: int) -> None:
        """Record it if the pod of a version has started early."""
        if self._started_pod(version).has_crashed:
            self.early_starts.add(step)

    def _replace_pod(self, step: Step, version: int) -> None:
        """Delete the running pod of a version. Record it if its replacement is blocked."""
        (running,) = self.pods(version)
        assert running.state is PodState.READY, self._namespace.problems()
        self._namespace.kubectl("delete", "pod", running.name, "--wait=false")
        replacement = self._started_pod(version)
        deadline = time.monotonic() + self._patience
        while replacement.state is PodState.AT_GATE:
            if time.monotonic() > deadline:
                self.blocked_pods.add(step)
                return
            time.sleep(0.5)
            replacement = self._started_pod(version)
        assert replacement.state is PodState.READY, "the schema of a running version is gone"

    def _started_pod(self, version: int) -> ShopPod:
        """Return the pod of a version, as soon as it exists and is not `STARTING`."""
        started: list[ShopPod] = []

        def has_started() -> bool:
            started.extend(pod for pod in self.pods(version) if pod.state is not PodState.STARTING)
            return bool(started)

        until(has_started, self._namespace.problems)
        return started[0]


def sql(namespace: Namespace, statement: str) -> list[str]:
    """Run a statement as the database's administrator, and return the words of its result."""
    return namespace.kubectl(*IN_DATABASE, *CLIENT, f"--execute={statement}").split()


@contextmanager
def holding_lock(namespace: Namespace) -> Iterator[None]:
    """Hold the lock that the slow migration needs, in a session that lasts until its KILL."""
    holder = shlex.join([*CLIENT, f"--execute={TAKE_LOCK} DO SLEEP(3600)"])
    namespace.kubectl(*IN_DATABASE, "sh", "-c", f"{holder} >/dev/null 2>&1 &")
    until(lambda: sql(namespace, "SELECT IS_FREE_LOCK('slow')") == ["0"], "the lock")
    yield
    sql(namespace, "KILL IS_USED_LOCK('slow')")


def _shop_pod(pod: Object) -> ShopPod:
    name = pod["metadata"]["name"]
    for app in pod["status"].get("containerStatuses", ()):
        has_crashed = "terminated" in app["state"] or "terminated" in app["lastState"]
        if app["ready"]:
            return ShopPod(name, PodState.READY, has_crashed)
        if has_crashed:
            return ShopPod(name, PodState.CRASHING, has_crashed)
    for init in pod["status"].get("initContainerStatuses", ()):
        is_unfinished = "containerID" in init and not init["ready"]
        if init["name"] == "precheck" and is_unfinished:
            return ShopPod(name, PodState.AT_GATE, has_crashed=False)
    return ShopPod(name, PodState.STARTING, has_crashed=False)

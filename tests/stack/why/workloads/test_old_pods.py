"""Pods that do not have the newest template."""

import copy

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import Fault, cause_kinds, expect
from tests.stack.why.situations import QUOTA, ago, condition


def test_a_pod_with_the_old_template() -> None:
    """Somebody has corrected a StatefulSet, but it does not replace a pod that is not ready."""
    snapshot = Snapshot.of("slow-but-well")
    snapshot.now += 86_400
    snapshot.manifest("StatefulSet", "db")["status"]["updateRevision"] = "db-new"
    found = expect(snapshot, "shop", Fault(CauseKind.OUTDATED, "pod/db-0", "StatefulSet"))
    assert "kubectl delete pod db-0" in found.advice


@pytest.mark.parametrize(("has_claim", "kind"), [(True, "storage"), (False, "scheduling")])
def test_an_old_pod_without_a_node(has_claim: bool, kind: str) -> None:
    """A new template may also fix the volumes or the scheduling.

    But a partition keeps the old template.
    """
    snapshot = Snapshot.of("storage-class-missing")
    if not has_claim:
        snapshot.manifest("Pod", "mysql-0")["spec"]["volumes"] = []
    mysql = snapshot.manifest("StatefulSet", "mysql")
    mysql["status"]["updateRevision"] = "mysql-new"
    assert cause_kinds(snapshot, "shop") == ["outdated"]
    mysql["spec"]["updateStrategy"] = {"rollingUpdate": {"partition": 1}}
    assert cause_kinds(snapshot, "shop") == [kind]


def test_an_old_pod_that_is_only_slow() -> None:
    """The StatefulSet replaces this pod as soon as it is ready."""
    snapshot = Snapshot.of("slow-but-well")
    snapshot.manifest("StatefulSet", "db")["status"]["updateRevision"] = "db-new"
    assert cause_kinds(snapshot, "shop") == ["starting"]


def test_an_old_pod_with_a_removed_wait() -> None:
    """A wait leads to its cause only as long as the template has it."""
    snapshot = Snapshot.of("peers-start-in-order")
    before = cause_kinds(snapshot, "zk")
    zk = snapshot.manifest("StatefulSet", "zk")
    zk["status"]["updateRevision"] = "zk-new"
    assert cause_kinds(snapshot, "zk") == before == ["cycle"]
    del zk["spec"]["template"]["spec"]["initContainers"]
    assert cause_kinds(snapshot, "zk") == ["outdated"]


@pytest.mark.parametrize(
    ("replicas", "newest", "verdict"), [(1, "", "starting"), (2, "", "broken"), (1, "a1", "broken")]
)
def test_a_rollout_that_has_fixed_a_crash(replicas: int, newest: str, verdict: str) -> None:
    """A pod with an old template does not count if enough pods with the newest one are ready."""
    snapshot = Snapshot.of("all-is-up")
    deployment, old = (
        snapshot.manifest("Deployment", "orders"),
        copy.deepcopy(snapshot.manifest("Pod", "orders")),
    )
    deployment["spec"]["replicas"], deployment["status"]["replicas"] = replicas, 2
    old["metadata"].update(name="orders-a1-x", creationTimestamp=ago(snapshot, 86_400))
    old["metadata"]["labels"]["pod-template-hash"] = "a1"
    old["metadata"]["ownerReferences"][0]["name"] = "orders-a1"
    old["status"]["containerStatuses"][0].update(ready=False, state={"terminated": {"exitCode": 1}})
    snapshot.objects.append(old)
    if newest:
        condition(deployment, "Progressing")["message"] = (
            f'ReplicaSet "orders-{newest}" is progressing.'
        )
    assert snapshot.answer("orders").verdict == verdict


def test_a_pod_with_an_old_subdomain() -> None:
    """A StatefulSet with a new serviceName adopts the old pods, which keep their names."""
    snapshot = Snapshot.of("pod-under-the-wrong-service")
    snapshot.manifest("StatefulSet", "mysql")["spec"]["serviceName"] = "mysql"
    found = expect(
        snapshot, "shop", Fault(CauseKind.OUTDATED, "pod/mysql-0", "subdomain", "mysql-headless")
    )
    assert "kubectl delete pod mysql-0" in found.advice


@pytest.mark.parametrize("kind", ["rejected", "off", "starting"])
def test_a_removed_wait_without_a_new_pod(kind: str) -> None:
    """A cycle counts only as long as the template has the wait.

    After that, the rollout is the cause.
    """
    snapshot = Snapshot.of("two-wait-for-each-other")
    payments = snapshot.manifest("Deployment", "payments")
    del payments["status"]["updatedReplicas"]
    payments["status"]["conditions"] += [QUOTA] * (kind == "rejected")
    payments["spec"]["paused"] = kind == "off"
    assert cause_kinds(snapshot, "shop") == ["cycle"]
    del payments["spec"]["template"]["spec"]["initContainers"]
    assert cause_kinds(snapshot, "shop") == cause_kinds(snapshot, "payments") == [kind]
    # The old pod and the rollout each have a step.
    assert [step.subject.name for step in snapshot.answer("shop").steps].count("payments") == 2


def test_an_old_pod_of_a_daemon_set() -> None:
    """With `OnDelete`, somebody must delete the broken pods."""
    snapshot = Snapshot.of("daemonset-lacks-a-host-path")
    agent = snapshot.manifest("DaemonSet", "log-agent")
    agent["spec"]["updateStrategy"] = {"type": "OnDelete"}
    assert cause_kinds(snapshot, "log-agent") == ["storage"]
    del agent["status"]["updatedNumberScheduled"]
    assert cause_kinds(snapshot, "log-agent") == ["outdated"]

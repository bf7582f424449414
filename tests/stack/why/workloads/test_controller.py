"""Controllers that have not created or replaced all their pods."""

import copy

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import UP, Fault, cause_kinds, expect
from tests.stack.why.situations import QUOTA, ago, condition, stuck_rollout


def test_a_rollout_that_is_stuck() -> None:
    """The old pods are ready, so others need not wait. But the workload is not fully up."""
    snapshot = stuck_rollout()
    found = expect(snapshot, "orders", Fault(CauseKind.MISSING, "secret/orders-database"))
    assert found.answer.ready_pods == (1,)
    expect(snapshot, "service/orders", UP)


def test_an_old_refusal() -> None:
    """A refusal stays long after its fix. `why` shows its age, and how to retry."""
    snapshot = Snapshot.of("quota-refuses-the-pod")
    failure = condition(snapshot.manifest("Deployment", "orders"), "ReplicaFailure")
    message = "maximum memory usage per Container is 128Mi, but limit is 256Mi"
    failure.update(message=message, lastUpdateTime=ago(snapshot, 900))
    for event in (
        resource for resource in snapshot.objects if resource.get("reason") == "FailedCreate"
    ):
        event["lastTimestamp"] = ago(snapshot, 200)
    found = expect(snapshot, "shop", Fault(CauseKind.REJECTED, "deployment/orders"))
    assert "3 min" in found.steps
    assert message in found.text
    assert "kubectl rollout restart deployment/orders" in found.advice
    failure["type"] = "Other"
    assert snapshot.answer("shop").verdict == "starting"


def test_a_workload_with_a_ready_pod_is_not_starting() -> None:
    """Otherwise an answer could report that the same workload is both ready and starting."""
    snapshot = Snapshot.of("all-is-up")
    snapshot.manifest("Deployment", "orders")["status"]["replicas"] = 2
    expect(
        snapshot, "orders", Fault(CauseKind.STARTING, "", "rollout", command="deployment/orders")
    )
    new = copy.deepcopy(snapshot.manifest("Pod", "orders"))
    new["metadata"].update(name="orders-new", creationTimestamp=ago(snapshot, 0))
    new["status"] = {"phase": "Pending"}
    snapshot.objects.append(new)
    expect(snapshot, "orders", Fault(CauseKind.STARTING, "", "pod", command="orders-new"))


def test_a_refusal_in_the_middle_of_a_rollout() -> None:
    """One new pod is ready. The old one crashes, and a quota refuses its replacement."""
    snapshot = Snapshot.of("all-is-up")
    orders, old = (
        snapshot.manifest("Deployment", "orders"),
        copy.deepcopy(snapshot.manifest("Pod", "orders")),
    )
    orders["spec"]["replicas"] = orders["status"]["replicas"] = 2
    orders["status"]["conditions"].append(QUOTA)
    old["metadata"].update(name="orders-a1-x", creationTimestamp=ago(snapshot, 86_400))
    old["metadata"]["labels"]["pod-template-hash"] = "a1"
    old["metadata"]["ownerReferences"][0]["name"] = "orders-a1"
    old["status"]["containerStatuses"][0].update(ready=False, state={"terminated": {"exitCode": 1}})
    snapshot.objects.append(old)
    assert cause_kinds(snapshot, "orders") == ["rejected"]

"""Pods that wait for a volume."""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import Fault, expect
from tests.stack.why.situations import ago

CLAIM = "persistentvolumeclaim/data-mysql-0"


@pytest.mark.parametrize(
    ("reason", "age", "fault"),
    [
        (
            "ExternalProvisioning",
            20,
            Fault(CauseKind.STARTING, "", "mysql", command="describe pvc"),
        ),
        ("ExternalProvisioning", 600, Fault(CauseKind.STORAGE, CLAIM, command="describe pvc")),
        ("ProvisioningFailed", 20, Fault(CauseKind.STORAGE, CLAIM, command="describe pvc")),
        ("WaitForFirstConsumer", 600, Fault(CauseKind.SCHEDULING, "statefulset/mysql")),
    ],
)
def test_provisioners(reason: str, age: int, fault: Fault) -> None:
    """A new volume may take a while. A claim that waits for its pod is not the cause."""
    snapshot = Snapshot.of("storage-class-missing")
    snapshot.manifest("PersistentVolumeClaim", "data")["metadata"]["creationTimestamp"] = ago(
        snapshot, age
    )
    snapshot.manifest("Event", "data-mysql-0").update(
        reason=reason, message="words of the provisioner"
    )
    assert expect(snapshot, "shop", fault).chain == ["shop", "orders", "mysql-0"]


def test_a_claim_without_a_class() -> None:
    """Nothing provisions a volume for this claim, so the answer leads to the volumes that exist."""
    snapshot = Snapshot.of("storage-class-missing")
    message = "no persistent volumes available for this claim and no storage class is set"
    snapshot.manifest("Event", "data-mysql-0").update(reason="FailedBinding", message=message)
    found = expect(snapshot, "shop", Fault(CauseKind.STORAGE, CLAIM))
    assert found.cause.command == "kubectl get pv"
    assert "Released" in found.advice


def test_a_volume_of_another_claim() -> None:
    """A retained volume still refers to its deleted claim.

    Only the volume shows whether it is Released.
    """
    snapshot = Snapshot.of("storage-class-missing")
    message = 'volume "disk-1" already bound to a different claim.'
    snapshot.manifest("Event", "data-mysql-0").update(reason="FailedBinding", message=message)
    found = expect(
        snapshot, "shop", Fault(CauseKind.STORAGE, CLAIM, "disk-1", command="get pv disk-1")
    )
    assert "Released" in found.advice


@pytest.mark.parametrize(("age", "verdict"), [(5, "starting"), (60, "broken")])
def test_a_mount_error_of_a_new_pod(age: int, verdict: str) -> None:
    """The kubelet's first attempt to mount a volume may fail although nothing is broken."""
    snapshot = Snapshot.of("daemonset-lacks-a-host-path")
    for pod in (resource for resource in snapshot.objects if resource["kind"] == "Pod"):
        pod["metadata"]["creationTimestamp"] = ago(snapshot, age)
    assert snapshot.answer().verdict == verdict

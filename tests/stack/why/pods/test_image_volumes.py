"""Gates that cannot get the application's image as a volume.

The snapshot is from the test cluster with Debian 12's containerd 1.6. Both of its Deployments have
the annotation `file:///app-image/bin/sh`. The image of `typo` does not exist.
"""

from pathlib import Path

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import Fault, expect

RECORDED = Path(__file__).with_name("containerd-1.6.jsonl")


def test_an_old_runtime() -> None:
    """The answer names the node, and both remedies."""
    snapshot = Snapshot.read(RECORDED)
    node = snapshot.manifest("Pod", "shop")["spec"]["nodeName"]
    fault = Fault(CauseKind.CONTAINER, f"node/{node}", "image volumes", command="get nodes")
    answer = expect(snapshot, "shop", fault)
    assert "containerd to 2.1" in answer.text
    assert "copy the files" in answer.text


def test_the_same_message_without_an_image_volume() -> None:
    """Then the runtime's version is not the cause."""
    snapshot = Snapshot.read(RECORDED)
    for volume in snapshot.manifest("Pod", "shop")["spec"]["volumes"]:
        volume.pop("image", None)
    expect(snapshot, "shop", Fault(CauseKind.CONTAINER, "deployment/shop"))


def test_a_wrong_tag() -> None:
    """The workload needs the correction, not the policy."""
    fault = Fault(CauseKind.IMAGE, "deployment/typo", "registry.invalid/shop:9")
    expect(Snapshot.read(RECORDED), "typo", fault)

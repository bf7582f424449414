"""Pods whose containers do not run."""

import copy
import re

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import UP, Fault, ask, expect
from tests.stack.why.situations import ago, condition, waiting_for_api


def test_a_lost_node() -> None:
    """If a node stops reporting, its pods are not ready, although their containers still seem to
    be."""
    snapshot = waiting_for_api("api:80: did not answer [connect-timeout]")
    pod = snapshot.manifest("Pod", "api")
    condition(pod, "Ready").update(status="False", lastTransitionTime=ago(snapshot, 60))
    node = pod["spec"]["nodeName"]
    assert expect(snapshot, "web", Fault(CauseKind.NODE, f"node/{node}", node)).chain == [
        "web",
        "api",
    ]


@pytest.mark.parametrize(
    ("stack", "fault"),
    [
        ("slow-but-well", Fault(CauseKind.PROBE, "statefulset/db", "startup")),
        ("daemonset-lacks-a-host-path", Fault(CauseKind.UNKNOWN, "daemonset/log-agent", "kubelet")),
    ],
)
def test_nothing_starts_forever(stack: str, fault: Fault) -> None:
    """A day later, when the events are gone, a pod no longer counts as starting."""
    snapshot = Snapshot.of(stack)
    snapshot.now += 86_400
    snapshot.objects = [resource for resource in snapshot.objects if resource["kind"] != "Event"]
    expect(snapshot, "shop", fault)


def test_an_evicted_pod() -> None:
    """An evicted pod matters only if somebody asks about it, or if its workload has no other."""
    snapshot = Snapshot.of("all-is-up")
    ready = snapshot.manifest("Pod", "orders")
    evicted = copy.deepcopy(ready)
    evicted["metadata"]["name"] = "orders-old"
    evicted["status"] = {
        "phase": "Failed",
        "reason": "Evicted",
        "message": "The node was low on memory.",
    }
    snapshot.objects.append(evicted)
    expect(snapshot, "orders", UP)
    expect(
        snapshot, "pod/orders-old", Fault(CauseKind.NODE, "deployment/orders", command="orders-old")
    )
    snapshot.objects.remove(ready)
    assert "Evicted: The node was low on memory." in snapshot.text("orders")


@pytest.mark.parametrize("error", ["dial tcp: i/o timeout", "401 Unauthorized"])
def test_the_advice_for_an_image(error: str) -> None:
    """Pull secrets cannot help if the node does not reach the registry."""
    snapshot = Snapshot.of("image-cannot-be-pulled")
    for event in snapshot.objects:
        if event.get("message", "").startswith("Failed to pull"):
            event["message"] = f'Failed to pull image "registry.invalid/pricing:2.7.1": {error}'
    advice = expect(snapshot, "checkout", Fault(CauseKind.IMAGE, "deployment/pricing")).advice
    assert ("registry" in advice) == error.startswith("dial")
    assert ("imagePullSecrets" in advice) == error.startswith("401")


@pytest.mark.parametrize(
    ("seconds", "fault"),
    [
        (-150, Fault(CauseKind.STARTING, "", "db-0")),
        (0, Fault(CauseKind.STARTING, "", "db-0")),
        (150, Fault(CauseKind.NODE, "statefulset/db", "db-0")),
    ],
)
def test_a_pod_that_is_being_deleted(seconds: int, fault: Fault) -> None:
    """The node matters only after the pod's grace period."""
    snapshot = Snapshot.of("slow-but-well")
    snapshot.manifest("Pod", "db")["metadata"]["deletionTimestamp"] = ago(snapshot, seconds)
    found = expect(snapshot, "shop", fault)
    times = re.findall(r"\d+ (?:s|min)", found.answer.steps[-1].text)
    assert times == (["2 min"] if seconds else [])
    node = snapshot.manifest("Pod", "db")["spec"]["nodeName"]
    assert (node in found.text) == (seconds > 0)


def test_the_time_in_the_gate_does_not_count_as_stuck() -> None:
    """After a long wait, the gate opens, and the kubelet needs a moment to start the
    application."""
    snapshot = Snapshot.of("endpoint-reports-down")
    snapshot.now += 3600
    (gate,) = snapshot.manifest("Pod", "web")["status"]["initContainerStatuses"]
    gate["state"] = {"terminated": {"exitCode": 0, "finishedAt": ago(snapshot, 3)}}
    found = expect(snapshot, "web", Fault(CauseKind.STARTING))
    assert "3 s" in found.steps
    assert "image" not in found.steps


def test_the_time_without_a_node_does_not_count_as_stuck() -> None:
    """After a long wait, the pod gets a node, and the kubelet needs a moment to start it."""
    snapshot = Snapshot.of("endpoint-reports-down")
    snapshot.now += 3600
    web = snapshot.manifest("Pod", "web")
    condition(web, "PodScheduled")["lastTransitionTime"] = ago(snapshot, 3)
    (gate,) = web["status"]["initContainerStatuses"]
    gate["state"] = {"waiting": {"reason": "PodInitializing"}}
    found = expect(snapshot, "web", Fault(CauseKind.STARTING))
    assert "3 s" in found.steps
    assert "image" in found.steps
    snapshot.now -= 3
    assert "1 s" in ask(snapshot, "web").steps

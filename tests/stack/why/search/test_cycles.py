"""Workloads that wait for each other, or for themselves."""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Json, Snapshot
from tests.stack.why.asking import Fault, Found, expect
from tests.stack.why.situations import with_loop


def is_certain(found: Found) -> bool:
    """Return True if no step rests on a log, so that the workload will never be up."""
    return not any(step.quotes for step in found.answer.steps)


def test_a_cycle_with_a_way_out() -> None:
    """If one member of `any(...)` is enough, a cycle through another member is not a cause."""
    snapshot = Snapshot.of("two-wait-for-each-other")
    snapshot.logs = {}
    snapshot.manifest("Pod", "orders")["spec"]["initContainers"][0]["args"] = [
        "any(payments:80, bank:80)"
    ]
    found = expect(snapshot, "shop", Fault(CauseKind.MISSING, "deployment/orders", "bank"))
    assert [step.target for step in found.answer.steps if step.choice] == ["payments:80", "bank:80"]
    assert "any(...)" in found.text


def test_a_wait_for_localhost() -> None:
    """An init container cannot wait for a proxy in the same pod, unless that proxy is a sidecar."""
    snapshot = Snapshot.of("somebody-elses-wait-loop")
    pod = snapshot.manifest("Pod", "cart")
    pod["spec"]["initContainers"][0]["command"] = [
        "sh",
        "-c",
        "until nc localhost 5432; do sleep 1; done",
    ]
    found = expect(snapshot, "cart", Fault(CauseKind.CYCLE, "deployment/cart"))
    assert found.targets == ["localhost:5432"]
    assert is_certain(found)


@pytest.mark.parametrize(
    ("numbers", "is_published"), [("0 1 2", False), ("0 1 2", True), ("$PEERS", True)]
)
def test_a_loop_over_the_peers(numbers: str, is_published: bool) -> None:
    """The loop or its log shows the pod that OrderedReady never creates."""
    script = f"for i in {numbers}; do until nslookup zk-$i.zk.shop.svc; do sleep 4; done; done"
    log = f"** server can't find zk-{int(is_published)}.zk.shop.svc: NXDOMAIN\n"
    snapshot = with_loop(Snapshot.of("peers-start-in-order"), "zk-0", script, log)
    snapshot.manifest("Service", "zk")["spec"]["publishNotReadyAddresses"] = is_published
    text = expect(snapshot, "zk", Fault(CauseKind.CYCLE, "statefulset/zk", "OrderedReady")).text
    assert "podManagementPolicy: Parallel" in text
    assert ("publishNotReadyAddresses" in text) != is_published
    assert " zk.shop.svc" not in text


@pytest.mark.parametrize(
    "hint", [{"ports": [{"containerPort": 5432}]}, {"args": ["-p", "5432"]}, {}]
)
def test_a_wait_for_a_proxy_that_is_not_a_sidecar(hint: Json) -> None:
    """The pod needs its proxy, so the remedy keeps the wait. The proxy need not show its port."""
    snapshot = with_loop(
        Snapshot.of("endpoint-reports-down"), "web", "until nc 127.0.0.1 5432; do :; done", ""
    )
    proxy = {"name": "proxy", **hint}
    snapshot.manifest("Pod", "web")["spec"]["containers"].append(proxy)
    found = expect(snapshot, "web", Fault(CauseKind.CYCLE, "deployment/web", "5432", "proxy"))
    assert is_certain(found)
    assert ("proxy" in found.advice) == bool(hint)
    assert "restartPolicy: Always" in found.advice


@pytest.mark.parametrize(
    ("target", "kind"),
    [
        ("payments:80{}", CauseKind.STARTING),
        ("all(payments:80){}", CauseKind.STARTING),
        ("any(payments:80{}, http://payments)", CauseKind.CYCLE),
    ],
)
def test_a_cycle_with_a_timeout(target: str, kind: CauseKind) -> None:
    """A cycle is not a deadlock if `#on-timeout=start` will end it."""
    snapshot = Snapshot.of("two-wait-for-each-other")
    snapshot.logs = {}
    gate = snapshot.manifest("Pod", "orders")["spec"]["initContainers"][0]
    gate["args"] = [target.format("#timeout=2m#on-timeout=start")]
    expect(snapshot, "shop", Fault(kind, "deployment/orders deployment/payments"))


def test_a_wait_for_itself_with_a_timeout() -> None:
    """It delays every start and protects nothing, so it is a cycle. But the pod will start."""
    snapshot = Snapshot.of("waits-for-itself")
    gate = snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]
    gate["args"] = ["web:80#timeout=3m#on-timeout=start"]
    assert "never" not in expect(snapshot, "web", Fault(CauseKind.CYCLE, "deployment/web")).text

"""A question about a server or its Service agrees with the answer for its clients."""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import UP, Fault, expect
from tests.stack.why.situations import waiting_for_api


def test_pods_of_an_operator() -> None:
    """Without a known workload, pods share their cause by the name of their owner.

    One can ask about it.
    """
    snapshot = Snapshot.of("crash-with-last-words")
    snapshot.objects.remove(snapshot.manifest("Deployment", "search"))
    snapshot.manifest("Pod", "search")["metadata"]["ownerReferences"][0].update(
        kind="Cluster", name="es"
    )
    pod = snapshot.manifest("Pod", "search")["metadata"]["name"]
    for question in ("web", "cluster/es"):
        expect(snapshot, question, Fault(CauseKind.CRASH, f"pod/{pod}", "es", "78"))


@pytest.mark.parametrize(
    ("stack", "service", "fault"),
    [
        (
            "selector-matches-nobody",
            "orders",
            Fault(CauseKind.SELECTOR, "service/orders", "app=order"),
        ),
        ("secret-missing", "api", Fault(CauseKind.MISSING, "secret/api-database")),
    ],
)
def test_a_question_about_a_service(stack: str, service: str, fault: Fault) -> None:
    """A Service is not up if it leads to no ready pod."""
    expect(Snapshot.of(stack), f"svc/{service}", fault)


@pytest.mark.parametrize(
    ("stack", "question", "fault"),
    [
        ("gate-and-loop-wait-for-one-port", "db", Fault(CauseKind.PORT, "deployment/db", "5432")),
        (
            "gate-and-loop-wait-for-one-port",
            "service/db",
            Fault(CauseKind.PORT, "deployment/db", "5432"),
        ),
        (
            "target-port-leads-nowhere",
            "orders",
            Fault(CauseKind.PORT, "service/orders", "targetPort", "8080"),
        ),
        (
            "target-port-leads-nowhere",
            "service/orders",
            Fault(CauseKind.PORT, "service/orders", "targetPort", "8080"),
        ),
        (
            "selector-matches-nobody",
            "orders",
            Fault(CauseKind.SELECTOR, "service/orders", "app=order"),
        ),
    ],
)
def test_a_question_about_a_ready_culprit(stack: str, question: str, fault: Fault) -> None:
    """If the answer for a waiter blames a workload or its Service, the answer for this workload
    agrees."""
    assert "shop" in expect(Snapshot.of(stack), question, fault, is_ready=True).chain


def test_a_question_about_the_pod_of_a_ready_culprit() -> None:
    """The answer is that for its workload."""
    snapshot = Snapshot.of("gate-and-loop-wait-for-one-port")
    pod = snapshot.manifest("Pod", "db")["metadata"]["name"]
    fault = Fault(CauseKind.PORT, "deployment/db", "5432")
    assert "shop" in expect(snapshot, pod, fault, is_ready=True).chain


def test_a_ready_workload_without_its_service() -> None:
    """Others wait for a Service with the name of the workload, but nobody has created it."""
    snapshot = Snapshot.of("target-port-leads-nowhere")
    snapshot.objects.remove(snapshot.manifest("Service", "orders"))
    snapshot.logs = {}
    expect(
        snapshot,
        "orders",
        Fault(CauseKind.MISSING, "service/orders", "deployment/orders"),
        is_ready=True,
    )


@pytest.mark.parametrize("has_other_port", [False, True])
def test_a_broken_service_that_nobody_waits_for(has_other_port: bool) -> None:
    """The Service alone shows that nobody can reach a workload, unless another port leads to it."""
    snapshot = Snapshot.of("all-is-up")
    ports = snapshot.manifest("Service", "orders")["spec"]["ports"]
    ports[has_other_port:] = [{"port": 81, "targetPort": "wrong"}]
    fault = Fault(CauseKind.PORT, "service/orders", "targetPort", "wrong")
    expect(snapshot, "orders", UP if has_other_port else fault, is_ready=True)


def test_a_waiter_with_the_wrong_port() -> None:
    """A workload is up if the error is in the workload that waits for it."""
    snapshot = waiting_for_api("api:81: refused the connection [refused]")
    expect(snapshot, "api", UP)


def test_a_problem_in_the_gate_does_not_blame_the_server() -> None:
    """A file that the gate cannot read is not the server's fault."""
    snapshot = waiting_for_api("http://api:80/health: cannot read /token [local]")
    expect(snapshot, "api", UP)

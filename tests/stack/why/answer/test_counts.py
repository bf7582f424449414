"""The headline, the counts and the verdict of an answer agree."""

import re

import pytest

from service_precheck.stack.why.answer.answer import Conclusion
from tests.stack.broken import IN_CLUSTER, Broken
from tests.stack.snapshot import Snapshot
from tests.stack.why.situations import ago, condition, crashing_with, many


@pytest.mark.slow
@pytest.mark.parametrize("stack", IN_CLUSTER, ids=str)
def test_every_stack(stack: Broken) -> None:
    """The headline counts the workloads in `not_up`, and "up" means that there are none."""
    document = Snapshot.of(str(stack)).document()
    if count := re.match(r"(\d+) of \d+ workloads", document["answer"]):
        assert int(count[1]) == len(document["not_up"])
    assert document["verdict"] != "up" or not document["not_up"]
    assert document["verdict"] != "starting" or document["not_up"]


def late_start() -> Snapshot:
    """Return a stack in which `worker` has crashed until `rabbitmq` was ready, and is ready now."""
    snapshot = crashing_with("dial tcp rabbitmq:5672: connect: connection refused")
    for name in ("worker", "rabbitmq"):
        pod = snapshot.manifest("Pod", name)
        condition(pod, "Ready").update(status="True", lastTransitionTime=ago(snapshot, 2))
        running = {"running": {"startedAt": ago(snapshot, 2)}}
        pod["status"]["phase"] = "Running"
        (status,) = pod["status"]["containerStatuses"]
        status.update(state=running, ready=True, started=True)
        if name == "worker":
            end = {"exitCode": 1, "startedAt": ago(snapshot, 31), "finishedAt": ago(snapshot, 30)}
            status.update(restartCount=3, lastState={"terminated": end})
            key = f"shop/{pod['metadata']['name']}/worker"
            snapshot.logs[f"{key} --previous"] = snapshot.logs[key]
        deployment = snapshot.manifest("Deployment", name)
        deployment["status"] = Snapshot.of("all-is-up").manifest("Deployment", "orders")["status"]
    return snapshot


@pytest.mark.parametrize("question", ["", "worker"])
def test_ready_pods_after_a_late_start(question: str) -> None:
    """The crashes have a reason that is over, so they get only a note."""
    answer = late_start().answer(question)
    assert (answer.verdict, answer.down) == (Conclusion.UP, ())
    assert "worker" in answer.notes[0]


def test_a_ready_pod_after_other_crashes() -> None:
    """Nothing shows that these are over."""
    snapshot = late_start()
    snapshot.logs = dict.fromkeys(snapshot.logs, "panic: nil map")
    document = snapshot.document()
    assert (document["verdict"], document["not_up"]) == ("broken", ["deployment/worker"])


def test_a_slow_workload_besides_a_broken_one() -> None:
    """The headline counts both."""
    snapshot = Snapshot.of("slow-but-well")
    slow = len(snapshot.document()["not_up"])
    broken = Snapshot.of("no-gate-but-a-log")
    snapshot.objects += [broken.manifest(kind, "rabbitmq") for kind in ("Deployment", "Pod")]
    assert re.match(rf"{slow + 1} of \d+ .*\({slow} still starting\)", snapshot.text())


@pytest.mark.parametrize("copies", [0, 3])
def test_only_workloads_count_as_waiters(copies: int) -> None:
    """The Ingresses in front of a workload are affected, but they are not workloads."""
    snapshot = Snapshot.of("secret-missing")
    many(snapshot, "web", copies)
    for number in range(3):
        ingress = Snapshot.of("ingress-leads-nowhere").manifest("Ingress", "")
        ingress["metadata"]["name"] += str(number)
        ingress["spec"] = {"defaultBackend": {"service": {"name": "api", "port": {"number": 80}}}}
        snapshot.objects.append(ingress)
    assert re.findall(r"(\d+) workloads are only waiting", snapshot.text()) == ["4"] * bool(copies)

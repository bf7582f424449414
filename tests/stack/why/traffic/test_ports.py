"""Ports that a Service lacks, or on which nothing listens."""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Json, Snapshot
from tests.stack.why.asking import UP, Fault, expect
from tests.stack.why.situations import API_REFUSES, ago, condition, waiting_for_api


@pytest.mark.parametrize("has_probe", [True, False])
def test_the_advice_for_a_closed_port(has_probe: bool) -> None:
    """Only a pod without a readiness probe needs one."""
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    container = snapshot.manifest("Pod", "api")["spec"]["containers"][0]
    container.pop("readinessProbe", None)
    container.update({"readinessProbe": {"exec": {"command": ["true"]}}} if has_probe else {})
    assert ("readiness" in expect(snapshot, "web", API_REFUSES).advice) != has_probe


def test_nothing_listens_on_a_named_port() -> None:
    """The answer shows the number of a named port."""
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    snapshot.manifest("Service", "api")["spec"]["ports"][0]["targetPort"] = "main"
    ports = [{"name": "main", "containerPort": 8080}]
    snapshot.manifest("Pod", "api")["spec"]["containers"][0]["ports"] = ports
    expect(snapshot, "web", Fault(CauseKind.PORT, "deployment/api", "8080"))


@pytest.mark.parametrize("has_probe", [False, True])
def test_a_young_pod_that_refuses(has_probe: bool) -> None:
    """The server may listen only on 127.0.0.1, so the answer does not suggest waiting."""
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    pod = snapshot.manifest("Pod", "api")
    condition(pod, "Ready")["lastTransitionTime"] = ago(snapshot, 90)
    pod["spec"]["containers"][0].pop("readinessProbe", None)
    if has_probe:
        pod["spec"]["containers"][0]["readinessProbe"] = {"exec": {"command": ["true"]}}
    advice = expect(snapshot, "web", API_REFUSES).advice
    for fact in ("80", "0.0.0.0", "127.0.0.1"):
        assert fact in advice
    assert ("readiness" in advice) != has_probe


@pytest.mark.parametrize("ports", [[], [{"containerPort": 80}]])
def test_a_refused_port_that_only_the_service_names(ports: list[dict[str, int]]) -> None:
    """If the pod declares no port, the error may be in the Service."""
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    pod = snapshot.manifest("Pod", "api")
    condition(pod, "Ready")["lastTransitionTime"] = ago(snapshot, 90)
    pod["spec"]["containers"][0].pop("readinessProbe", None)
    pod["spec"]["containers"][0]["ports"] = ports
    assert ("targetPort" in expect(snapshot, "web", API_REFUSES).advice) == (not ports)


def test_a_wrong_port_of_a_service_without_a_selector() -> None:
    """Such a Service also forwards only its own ports."""
    snapshot = Snapshot.of("port-not-in-the-service")
    for resource in snapshot.objects:
        if resource["kind"] == "Service":
            del resource["spec"]["selector"]
    expect(snapshot, "", Fault(CauseKind.PORT, "deployment/cart", "6380", "6379"))


@pytest.mark.parametrize("question", ["", "api", "service/api"])
def test_a_worker_behind_a_service(question: str) -> None:
    """The answer names its pods."""
    snapshot = Snapshot.of("selector-also-matches-a-worker")
    (cause,) = snapshot.answer(question).causes
    assert cause.kind is CauseKind.SELECTOR
    assert snapshot.manifest("Pod", "worker")["metadata"]["name"] in snapshot.text(question)


@pytest.mark.parametrize(
    ("target", "worker", "has_note"),
    [
        ("main", {}, True),
        (8080, {"command": ["serve", "--port=8080"]}, True),
        (8080, {"readinessProbe": {"tcpSocket": {"port": 8080}}}, False),
    ],
    ids=["named", "argument", "probed"],
)
def test_a_second_workload_that_does_no_harm(target: object, worker: Json, has_note: bool) -> None:
    """Kubernetes skips the pods that lack a named port, and a pod need not declare its port."""
    snapshot = Snapshot.of("selector-also-matches-a-worker")
    snapshot.manifest("Service", "api")["spec"]["ports"][0]["targetPort"] = target
    snapshot.manifest("Pod", "worker")["spec"]["containers"][0].update(worker)
    assert ("worker" in expect(snapshot, "", UP).notes) == has_note


def test_a_second_workload_that_lacks_only_one_port() -> None:
    """It serves the Service's main port, so the missing port for metrics gets only a note."""
    snapshot = Snapshot.of("selector-also-matches-a-worker")
    snapshot.manifest("Service", "api")["spec"]["ports"].append({"name": "metrics", "port": 9090})
    snapshot.manifest("Pod", "api")["spec"]["containers"][0]["ports"] += [{"containerPort": 9090}]
    snapshot.manifest("Pod", "worker")["spec"]["containers"][0]["ports"] = [{"containerPort": 8080}]
    assert "worker" in expect(snapshot, "", UP).notes


def test_a_worker_that_differs_only_in_a_variable() -> None:
    """The same image and command do not prove the same program."""
    snapshot = Snapshot.of("selector-also-matches-a-worker")
    api, worker = (snapshot.manifest("Pod", name)["spec"] for name in ("api", "worker"))
    api["containers"][0].update(command=["app"], args=[])
    mode = {"env": [{"name": "MODE", "value": "worker"}], "ports": [], "readinessProbe": None}
    worker["containers"] = [api["containers"][0] | mode | {"name": "worker"}]
    assert [cause.kind for cause in snapshot.answer("").causes] == [CauseKind.SELECTOR]

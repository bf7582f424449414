"""`why` names the faults of Services whose pods are ready, and of those that are missing."""

import copy

import pytest

from tests.stack.snapshot import Snapshot
from tests.stack.twins import operators, stacks
from tests.stack.twins.cases import Case
from tests.stack.why.traffic.answers import causes, is_up_with_note


def recorded(build: stacks.Builder) -> Snapshot:
    return Snapshot.read(Case(build).snapshot)


@pytest.mark.parametrize("question", ["", "opera", "service/opera"])
def test_a_load_balancer_without_an_address(question: str) -> None:
    """It is starting at first, and broken later. An address in its spec counts, too."""
    snapshot = recorded(stacks.load_balancer)
    assert causes(snapshot, question) == [("starting", "service/opera")]
    snapshot.now += 3600
    assert causes(snapshot, question) == [("address", "service/opera")]
    snapshot.manifest("Service", "opera")["spec"]["externalIPs"] = ["192.0.2.1"]
    assert causes(snapshot, question) == []


def test_a_load_balancer_with_a_warning() -> None:
    """Its controller has failed, so more time does not help."""
    snapshot = recorded(stacks.load_balancer)
    metadata = snapshot.manifest("Service", "opera")["metadata"]
    event = {"kind": "Event", "type": "Warning", "message": "no available IPs"}
    snapshot.objects.append({**event, "metadata": metadata, "involvedObject": metadata})
    assert causes(snapshot) == [("address", "service/opera")]
    assert "no available IPs" in snapshot.text()


@pytest.mark.parametrize("question", ["", "hotel", "httproute/lobby"])
def test_a_dead_end(question: str) -> None:
    """Its workload and its route lead to the same cause."""
    snapshot = recorded(stacks.target_port)
    route = operators.route("lobby", "hotel", 80)
    route["metadata"]["namespace"] = "shop"
    snapshot.objects.append(route)
    assert causes(snapshot, question) == [("port", "service/hotel")]


@pytest.mark.parametrize(("port", "may_work"), [(8080, True), (80, False)])
def test_a_dead_end_besides_a_working_service(port: int, *, may_work: bool) -> None:
    """It may be for a further port, unless both Services have the same port."""
    snapshot = recorded(stacks.target_port)
    working = copy.deepcopy(snapshot.manifest("Service", "hotel"))
    working["metadata"]["name"] = "reception"
    working["spec"]["ports"] = [{"port": port, "targetPort": 8080}]
    snapshot.objects.append(working)
    assert is_up_with_note(snapshot, "hotel", "8000", "8080") is may_work


def test_a_further_service_as_in_kong() -> None:
    """Another Service offers the main port, and the probed one is only for the status."""
    snapshot = recorded(stacks.target_port)
    ports = snapshot.manifest("Pod", "hotel")["spec"]["containers"][0]["ports"]
    ports[0]["name"] = "status"
    ports.append({"name": "proxy", "containerPort": 9000})
    proxy = copy.deepcopy(snapshot.manifest("Service", "hotel"))
    proxy["metadata"]["name"] = "proxy"
    proxy["spec"]["ports"] = [{"port": 443, "targetPort": 9000}]
    assert causes(snapshot) == [("port", "service/hotel")]
    snapshot.objects.append(proxy)
    assert is_up_with_note(snapshot, "hotel", "8000")


def test_pods_that_declare_only_a_port_for_probes() -> None:
    """They must serve on another one, so the Service gets only a note."""
    snapshot = recorded(stacks.target_port)
    snapshot.manifest("Pod", "hotel")["spec"]["containers"][0]["ports"][0]["name"] = "healthz"
    assert is_up_with_note(snapshot, "hotel", "8000", "8080")


def test_a_namesake_in_another_namespace() -> None:
    """The command shows it, and the advice leaves the choice to the user."""
    (cause,) = Snapshot.of("short-name-of-another-namespace").answer("cart").causes
    assert cause.command == "kubectl get services -A"
    assert str(cause.advice).startswith("if you mean that one, write redis.NAMESPACE.svc")


def test_a_target_port_that_a_setting_mentions() -> None:
    """The pods may listen there, but the Service is still named."""
    snapshot = recorded(stacks.target_port)
    (container,) = snapshot.manifest("Pod", "hotel")["spec"]["containers"]
    container["env"] = [{"name": "TIMEOUT", "value": "8000"}]
    assert is_up_with_note(snapshot, "hotel", "8000", "8080")


def test_a_target_port_of_pods_without_a_probe() -> None:
    """The note names both ports. A headless Service has no target port."""
    snapshot = recorded(stacks.target_port)
    del snapshot.manifest("Pod", "hotel")["spec"]["containers"][0]["readinessProbe"]
    assert is_up_with_note(snapshot, "hotel", "8000", "8080")
    snapshot.manifest("Service", "hotel")["spec"]["clusterIP"] = "None"
    assert snapshot.answer().notes == ()

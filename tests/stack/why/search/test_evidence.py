"""`why` needs evidence for "up", but raises no false alarm. Each test changes a real snapshot."""

import copy

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Json, Snapshot
from tests.stack.why.asking import Fault, ask, causes, expect
from tests.stack.why.situations import ago


def add_custom(snapshot: Snapshot, kind: str, name: str, **status: object) -> Json:
    metadata = {"name": name, "namespace": "shop"}
    resource = {"apiVersion": "a.test/v1", "kind": kind, "metadata": metadata, "status": status}
    snapshot.objects.append(resource)
    return resource


def own(owner: Json, resource: Json) -> None:
    reference = {"apiVersion": owner["apiVersion"], "kind": owner["kind"], "controller": True}
    resource["metadata"]["ownerReferences"] = [reference | {"name": owner["metadata"]["name"]}]


@pytest.mark.parametrize(
    ("restarts", "runs", "verdict", "has_note"),
    [
        (2, 5, "broken", False),
        (9, 200, "broken", False),
        (1, 5, "up", True),
        (2, 700, "up", False),
        (9, 700, "up", False),
    ],
)
def test_restarts(restarts: int, runs: int, verdict: str, has_note: bool) -> None:
    """A ready container must clearly outlive its last run, and its average run."""
    snapshot = Snapshot.of("all-is-up")
    pod = snapshot.manifest("Pod", "orders")
    pod["spec"]["containers"][0]["readinessProbe"] = {"tcpSocket": {"port": 80}}
    pod["metadata"]["creationTimestamp"] = ago(snapshot, runs + 1800)
    end = {"exitCode": 1, "startedAt": ago(snapshot, runs + 60), "finishedAt": ago(snapshot, runs)}
    pod["status"]["containerStatuses"][0].update(
        restartCount=restarts,
        state={"running": {"startedAt": ago(snapshot, runs)}},
        lastState={"terminated": end},
    )
    snapshot.logs[f"shop/{pod['metadata']['name']}/orders --previous"] = "panic: nil map\n"
    assert snapshot.answer().verdict == verdict
    assert ("panic: nil map" in snapshot.text()) == (verdict == "broken")
    assert (pod["metadata"]["name"] in ask(snapshot).notes) == has_note


@pytest.mark.parametrize(
    ("stack", "name", "cause"),
    [
        ("empty-service-that-nobody-awaits", "prices", "selector service/prices-api"),
        ("ingress-leads-nowhere", "cart", "port ingress/front"),
    ],
)
def test_a_workload_behind_a_broken_route(stack: str, name: str, cause: str) -> None:
    """A Service or an Ingress that is meant for a workload belongs to the answer about it."""
    snapshot = Snapshot.of(stack)
    assert set(causes(snapshot, name)) == {cause}
    assert snapshot.answer(name).down == ()


def test_a_broken_route_without_workloads() -> None:
    """A namespace with only a Service still gets an answer."""
    snapshot = Snapshot.of("empty-service-that-nobody-awaits")
    snapshot.objects = [snapshot.manifest("Service", "prices")]
    assert causes(snapshot) == ["selector service/prices-api"]


def test_a_route_to_a_workload_that_is_switched_off() -> None:
    """This is a fault only for somebody who asks about the route."""
    snapshot = Snapshot.of("all-is-up")
    service, ingress = (
        Snapshot.of("ingress-leads-nowhere").manifest(kind, "") for kind in ("Service", "Ingress")
    )
    service["spec"]["selector"] = {"app": "spare"}
    ingress["spec"] = {"defaultBackend": {"service": {"name": "cart", "port": {"number": 80}}}}
    snapshot.objects += [service, ingress]
    assert snapshot.answer().verdict == "up"
    assert "deployment/spare" in " ".join(snapshot.answer().notes)
    expect(snapshot, "ingress/front", Fault(CauseKind.OFF, "deployment/spare", "0"))


@pytest.mark.parametrize("sign", ["label", "owner"])
def test_a_service_for_a_role_that_no_pod_has(sign: str) -> None:
    """Operators create a Service for replicas even if there is only a primary."""
    snapshot = Snapshot.of("all-is-up")
    primary = snapshot.manifest("Service", "orders")
    service = copy.deepcopy(primary)
    service["metadata"]["name"] = "orders-replicas"
    service["spec"]["selector"]["role"] = "replica"
    snapshot.objects.append(service)
    assert snapshot.answer().verdict == "broken"
    assert snapshot.answer("orders").verdict == "up"
    if sign == "label":
        snapshot.manifest("Pod", "orders")["metadata"]["labels"]["role"] = "primary"
    else:
        database = add_custom(snapshot, "Database", "orders", phase="Ready")
        own(database, service)
        assert snapshot.answer().verdict == "broken"
        own(database, primary)
    assert snapshot.answer().verdict == "up"


def test_a_selector_for_an_old_revision() -> None:
    """A label that Kubernetes adds to pods is not a role."""
    snapshot = Snapshot.of("all-is-up")
    snapshot.manifest("Service", "orders")["spec"]["selector"]["pod-template-hash"] = "old"
    assert snapshot.answer("orders").verdict == "broken"


def test_a_service_for_a_cron_job() -> None:
    """It has no pods between two runs."""
    snapshot = Snapshot.of("empty-service-that-nobody-awaits")
    template = {"metadata": {"labels": {"app": "price"}}}
    cron_job = add_custom(snapshot, "CronJob", "update")
    cron_job["spec"] = {"jobTemplate": {"spec": {"template": template}}}
    assert snapshot.answer().verdict == "up"


def test_ingresses_that_the_user_may_not_read() -> None:
    """The answer says so, and does not claim to have checked them."""
    snapshot = Snapshot.of("ingress-leads-nowhere")
    snapshot.forbidden.add("ingresses")
    assert "ingresses" in ask(snapshot).notes
    assert "ingress" not in str(snapshot.document()["checked"])


@pytest.mark.parametrize("path", ["broker.a.test/bus", "brokers.v1.a.test#all"])
def test_a_chain_of_owners(path: str) -> None:
    """A wait leads to the workloads that an object owns through other objects."""
    snapshot = Snapshot.of("secret-missing")
    snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]["args"] = [f"kube://{path}"]
    snapshot.logs.clear()
    pool = add_custom(snapshot, "Pool", "small")
    own(add_custom(snapshot, "Broker", "bus", phase="Pending"), pool)
    own(pool, snapshot.manifest("Deployment", "api"))
    assert expect(snapshot, "web", Fault(CauseKind.MISSING, "secret/api-database")).chain == [
        "web",
        "api",
    ]


@pytest.mark.parametrize(
    ("phase", "verdict"), [("Failed", "broken"), ("Brewing", "broken"), ("Ready", "up")]
)
def test_an_operators_object_with_ready_pods(phase: str, verdict: str) -> None:
    """Its own status counts, too."""
    snapshot = Snapshot.of("all-is-up")
    own(
        add_custom(snapshot, "Broker", "bus", phase=phase),
        snapshot.manifest("Deployment", "orders"),
    )
    assert snapshot.answer("broker/bus").verdict == verdict
    snapshot.manifest("Broker", "bus")["metadata"]["deletionTimestamp"] = ago(snapshot, 1)
    assert (
        "deleted" in expect(snapshot, "broker/bus", Fault(CauseKind.DEPENDENCY, "broker/bus")).text
    )
    snapshot.forbidden.add("broker")
    with pytest.raises(UsageError, match="status"):
        snapshot.answer("broker/bus")


@pytest.mark.parametrize("kind", ["secret", "Secrets.v1", "secrets.v1.", "secrets..", "cm"])
def test_no_spelling_requests_a_secret(kind: str) -> None:
    """Neither a question nor an owner makes `why` read Secrets or ConfigMaps."""
    snapshot = Snapshot.of("all-is-up")
    owner = {"apiVersion": "v1", "kind": kind, "metadata": {"name": "a"}}
    own(owner, snapshot.manifest("Deployment", "orders"))
    for question in (f"{kind}/b", "broker/b"):
        with pytest.raises(UsageError):
            snapshot.answer(question)
    assert not any(request.startswith(("get sec", "get cm")) for request in snapshot.requests)


def test_a_ready_object_that_has_scaled_to_zero() -> None:
    """Its idle workload is not a fault."""
    snapshot = Snapshot.of("all-is-up")
    own(
        add_custom(snapshot, "Broker", "bus", phase="Ready"),
        snapshot.manifest("Deployment", "spare"),
    )
    assert snapshot.answer("broker/bus").verdict == "up"


def test_a_quota_names_each_shortage() -> None:
    """The first line contains all resources that exceed the quota."""
    snapshot = Snapshot.of("quota-refuses-the-pod")
    for resource in snapshot.objects:
        for condition in resource.get("status", {}).get("conditions", ()):
            if condition["type"] == "ReplicaFailure":
                condition["message"] = "exceeded quota: small, limited: limits.cpu=1,pods=2"
    expect(snapshot, "", Fault(CauseKind.REJECTED, "resourcequota/small", "limits.cpu"))
    assert "pods" in ask(snapshot).cause.sentence.partition("limits.cpu")[2]

"""The advice names the place where a wrong setting can be changed."""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import Fault, Words, ask, expect
from tests.stack.why.situations import waiting_for_api


def has_remark(advice: Words, name: str) -> bool:
    """Return True if a remark follows an object, as in "job/a (create it again)"."""
    return f"{name} (" in advice.text


@pytest.mark.parametrize(
    ("stack", "field", "name", "needs_new_pods"),
    [
        ("peers-start-in-order", "podManagementPolicy: Parallel", "zk", False),
        ("pod-under-the-wrong-service", "serviceName: mysql", "mysql", True),
    ],
)
def test_immutable_fields_of_a_statefulset(
    stack: str, field: str, name: str, needs_new_pods: bool
) -> None:
    """Kubernetes rejects an update of these fields, so the advice includes creating the object
    again."""
    snapshot = Snapshot.of(stack)
    snapshot.objects = [
        resource
        for resource in snapshot.objects
        if resource["metadata"].get("name") != "mysql-headless"
    ]
    advice = ask(snapshot).advice
    assert field in advice
    assert has_remark(advice, f"statefulset/{name}")
    assert ("pods" in advice) == needs_new_pods


@pytest.mark.parametrize("kind", ["Job", "Pod"])
def test_immutable_workloads(kind: str) -> None:
    """Nobody can update the wait in a Job or in a single pod."""
    snapshot = Snapshot.of("pod-beyond-the-replicas")
    assert not has_remark(ask(snapshot, "consumer").advice, "deployment/consumer")
    workload, pod = (
        snapshot.manifest("Deployment", "consumer"),
        snapshot.manifest("Pod", "consumer"),
    )
    if kind == "Job":
        workload |= {"kind": kind, "apiVersion": "batch/v1", "status": {"active": 1}}
        pod["metadata"]["ownerReferences"][0] |= {
            "apiVersion": "batch/v1",
            "kind": kind,
            "name": "consumer",
        }
    else:
        snapshot.objects.remove(workload)
        pod["metadata"] |= {"name": "consumer", "ownerReferences": []}
    name = f"{kind.lower()}/consumer"
    assert has_remark(expect(snapshot, "consumer", Fault(CauseKind.MISSING, name)).advice, name)


@pytest.mark.parametrize(("value", "is_hidden"), [("redis:6379", False), ("other", True)])
def test_a_host_from_a_configmap(value: str, is_hidden: bool) -> None:
    """If the template does not contain a wrong host, the advice names the sources of its
    variables."""
    snapshot = Snapshot.of("short-name-of-another-namespace")
    gate = snapshot.manifest("Deployment", "cart")["spec"]["template"]["spec"]["initContainers"][0]
    gate |= {"args": [value], "envFrom": [{"configMapRef": {"name": "settings"}}]}
    advice = expect(snapshot, "cart", Fault(CauseKind.MISSING, "deployment/cart", "redis")).advice
    assert "deployment/cart" in advice
    assert ("configmap/settings" in advice) == is_hidden
    assert ("kubectl rollout restart deployment/cart" in advice) == is_hidden


def test_a_wrong_name_with_a_dot() -> None:
    """The template contains the name, so a Secret with other variables does not get the blame."""
    snapshot = waiting_for_api("kube://deployment/api.v2: there is none [missing-object]")
    template = snapshot.manifest("Deployment", "web")["spec"]["template"]
    for pod in (template, snapshot.manifest("Pod", "web")):
        pod["spec"]["containers"][0]["envFrom"] = [{"secretRef": {"name": "stripe"}}]
        pod["spec"]["initContainers"][0]["args"] = ["kube://deployment/api.v2"]
    advice = expect(snapshot, "web", Fault(CauseKind.MISSING, "deployment/web", "api.v2")).advice
    assert "deployment/web" in advice
    assert "secret/stripe" not in advice

"""`why` gets its routes and its workload kinds from the model."""

import json

import pytest

from service_precheck.stack.inputs.requests import Reply
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Json, Snapshot
from tests.stack.why.situations import waiting_for_api

ROLLOUTS = "rollouts.argoproj.io"


def from_team(name: str) -> Json:
    return {"from": [{"namespaceSelector": {"matchLabels": {"team": name}}}]}


def with_rollouts(stack: str) -> Snapshot:
    """Return a snapshot in which each Deployment has become a Rollout."""
    snapshot = Snapshot.of(stack)
    text = json.dumps(snapshot.objects)
    snapshot.objects = json.loads(text.replace("pod-template-hash", "rollouts-pod-template-hash"))
    for manifest in snapshot.objects:
        if manifest["kind"] == "Deployment":
            manifest.update(apiVersion="argoproj.io/v1alpha1", kind="Rollout")
            status = manifest["status"]
            status["phase"] = "Healthy" if status.get("readyReplicas") else "Progressing"
    return snapshot


@pytest.mark.parametrize(
    ("rule", "kind"),
    [
        ({}, CauseKind.DEPENDENCY),
        (from_team("sales"), CauseKind.DEPENDENCY),
        (from_team("other"), CauseKind.POLICY),
    ],
)
def test_a_policy_that_allows_the_connection(rule: Json, kind: CauseKind) -> None:
    """A policy is blamed only if none of its rules allows the client."""
    snapshot = waiting_for_api("api:80: did not answer [connect-timeout]")
    policy = {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": {"name": "allow", "namespace": "shop"},
        "spec": {"policyTypes": ["Ingress"], "ingress": [rule]},
    }
    namespace = {"kind": "Namespace", "metadata": {"name": "shop", "labels": {"team": "sales"}}}
    snapshot.objects += [policy, namespace]
    (explanation,) = snapshot.answer("web").explanations
    assert explanation.cause.kind == kind


def test_an_outside_host_with_the_name_of_a_service() -> None:
    """`orders.corp` is not a missing Service, although there is a Service `orders`."""
    snapshot = Snapshot.of("all-is-up")
    (container,) = snapshot.manifest("Deployment", "shop")["spec"]["template"]["spec"]["containers"]
    container["env"] = [{"name": "ORDERS_URL", "value": "http://orders.corp:80"}]
    assert snapshot.answer("shop").verdict == "up"


@pytest.mark.parametrize("question", ["", "web", "rollout/web", f"{ROLLOUTS}/web"])
def test_rollouts_are_workloads(question: str) -> None:
    """The search passes through Rollouts as it does through Deployments."""
    (expected,) = Snapshot.of("secret-missing").answer("web").explanations
    (found,) = with_rollouts("secret-missing").answer(question).explanations
    assert found.cause == expected.cause
    assert "rollout/web" in map(str, found.resources)


@pytest.mark.parametrize("status", [403, 404])
def test_without_the_list_of_rollouts(status: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """The answer is the same if kubectl cannot list a custom kind of workloads."""
    snapshot = Snapshot.of("all-is-up")
    expected, send, failure = snapshot.text(), snapshot.send, Reply(error="failed", status=status)
    monkeypatch.setattr(snapshot, "send", lambda r: failure if ROLLOUTS in str(r) else send(r))
    assert snapshot.text() == expected


@pytest.mark.parametrize("rest", ["/{}", "/{}s", "#selector=app={}"])
def test_a_target_for_a_rollout(rest: str) -> None:
    """A broken, a misspelt and a selected Rollout have the same causes as a Deployment."""

    def cause(snapshot: Snapshot, kind: str) -> tuple[str, list[str]]:
        snapshot.manifest(kind.partition(".")[0].title(), "api")["metadata"]["labels"] = {
            "app": "api"
        }
        gate = snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]
        gate["args"] = [f"kube://{kind}{rest.format('api')}"]
        (explanation,) = snapshot.answer("web", logs=False).explanations
        return explanation.cause.kind, [resource.name for resource in explanation.resources]

    expected = cause(Snapshot.of("secret-missing"), "deployment")
    assert expected[0] != CauseKind.UNKNOWN
    assert cause(with_rollouts("secret-missing"), "rollout.argoproj.io") == expected

"""`why` follows a webhook to its server. The tests change a real snapshot of this fault."""

from datetime import UTC, datetime

import pytest

from tests.stack.snapshot import STACKS, Snapshot

CALL = (
    'Internal error occurred: failed calling webhook "pods.example.org": failed to call webhook: '
)
POST = f'{CALL}Post "https://warden.elsewhere.svc:443/?timeout=1s": '
REFUSED = f"{POST}dial tcp 10.96.0.7:443: connect: connection refused"
NO_ENDPOINTS = f'{POST}no endpoints available for service "warden"'
TIMEOUT = f"{POST}context deadline exceeded"
DENIED = 'admission webhook "pods.example.org" denied the request: the label team is missing'
SERVER = "elsewhere/deployment/warden"
SERVICE = "elsewhere/service/warden"


def ago(snapshot: Snapshot, seconds: int) -> str:
    return datetime.fromtimestamp(snapshot.now - seconds, UTC).isoformat()


def rejected(message: str) -> Snapshot:
    """Return the snapshot with this reason for the refusal of `nursery`, a minute ago."""
    snapshot = Snapshot.read(STACKS.parent / "twins/snapshots/webhook.jsonl")
    snapshot.objects = [item for item in snapshot.objects if item.get("reason") != "FailedCreate"]
    failure = {"type": "ReplicaFailure", "status": "True", "message": message}
    failure["lastUpdateTime"] = ago(snapshot, 60)
    snapshot.manifest("Deployment", "nursery")["status"]["conditions"] = [failure]
    return snapshot


def add_event(snapshot: Snapshot, kind: str, message: str) -> None:
    uid = snapshot.manifest(kind, "nursery")["metadata"]["uid"]
    event = {
        "apiVersion": "v1",
        "kind": "Event",
        "metadata": {"name": "refusal", "namespace": "shop"},
        "type": "Warning",
        "reason": "FailedCreate",
        "message": f"Error creating: {message}",
        "involvedObject": {"kind": kind, "uid": uid},
        "lastTimestamp": ago(snapshot, 5),
    }
    snapshot.objects.append(event)


def start_server(snapshot: Snapshot, seconds_ago: int) -> None:
    ready = {"type": "Ready", "status": "True", "lastTransitionTime": ago(snapshot, seconds_ago)}
    snapshot.manifest("Pod", "warden")["status"] = {"phase": "Running", "conditions": [ready]}


def cause_in(snapshot: Snapshot) -> tuple[str, list[str]]:
    (cause,) = snapshot.document()["causes"]
    return cause["kind"], cause["objects"]


@pytest.mark.parametrize("message", [REFUSED, NO_ENDPOINTS, TIMEOUT])
def test_a_server_that_is_down(message: str) -> None:
    """The server's own problem is the cause, however the call fails."""
    assert cause_in(rejected(message)) == ("image", [SERVER])


@pytest.mark.parametrize(
    ("version", "kind"),
    [
        ("apps/v1", "StatefulSet"),
        ("apps/v1", "DaemonSet"),
        ("batch/v1", "Job"),
        ("argoproj.io/v1alpha1", "Rollout"),
    ],
)
def test_other_workloads(version: str, kind: str) -> None:
    """A Rollout has the same condition as a Deployment. The other kinds have only events."""
    snapshot = rejected(REFUSED)
    workload = snapshot.manifest("Deployment", "nursery")
    # As in a real cluster, the account shows the name of an otherwise empty namespace.
    metadata = {"name": "default", "namespace": "shop"}
    snapshot.objects.append({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata})
    workload.update(apiVersion=version, kind=kind)
    if kind != "Rollout":
        workload["status"] = {"observedGeneration": 1, "desiredNumberScheduled": 1}
        add_event(snapshot, kind, REFUSED)
    assert cause_in(snapshot) == ("image", [SERVER])


@pytest.mark.parametrize(
    ("message", "kind", "objects"),
    [
        (REFUSED, "port", [SERVER]),
        (TIMEOUT, "webhook", [SERVER]),
        (f"{POST}EOF", "webhook", [SERVER]),
        (f"{POST}x509: certificate signed by unknown authority", "webhook", [SERVER]),
        (NO_ENDPOINTS, "back-off", ["deployment/nursery"]),
        (REFUSED.replace(":443", ":9443"), "port", [SERVICE]),
        (REFUSED.replace("elsewhere", "gone"), "missing", ["gone/service/warden"]),
        (f"{CALL}the server could not find the requested resource", "webhook", []),
        (DENIED, "rejected", ["deployment/nursery"]),
    ],
)
def test_a_server_that_is_ready(message: str, kind: str, objects: list[str]) -> None:
    """The error decides. Only a refusal is the fault of the template."""
    snapshot = rejected(message)
    start_server(snapshot, 600)
    assert cause_in(snapshot) == (kind, objects)
    assert ("template" in snapshot.text()) == (message == DENIED)


def test_a_server_that_has_recovered() -> None:
    """An error from before the server was ready is not evidence against it."""
    snapshot = rejected(REFUSED)
    start_server(snapshot, 20)
    assert cause_in(snapshot) == ("back-off", ["deployment/nursery"])


def test_a_later_negative_answer() -> None:
    """The condition keeps the first error, so a newer event overrules it."""
    snapshot = rejected(REFUSED)
    add_event(snapshot, "Deployment", DENIED)
    assert cause_in(snapshot) == ("rejected", ["deployment/nursery"])


def test_an_unreadable_namespace() -> None:
    """The answer ends at the Service."""
    snapshot = rejected(REFUSED)
    snapshot.forbidden.add("--namespace=elsewhere")
    assert cause_in(snapshot) == ("outside", [SERVICE])


def test_a_url_outside() -> None:
    """The answer names the host, but not the path, which may contain a token."""
    snapshot = rejected(f'{CALL}Post "https://policy.example.org/hunter2?timeout=1s": EOF')
    assert cause_in(snapshot) == ("outside", [])
    assert "policy.example.org:443" in snapshot.text()
    assert "hunter2" not in snapshot.text()


def test_a_webhook_that_blocks_its_own_pods() -> None:
    """This deadlock needs a change of the webhook."""
    snapshot = rejected(REFUSED)
    snapshot.objects.remove(snapshot.manifest("Pod", "warden"))
    status = snapshot.manifest("Deployment", "nursery")["status"]
    snapshot.manifest("Deployment", "warden")["status"] = status
    assert cause_in(snapshot) == ("cycle", [SERVER])
    assert "namespaceSelector" in snapshot.text()

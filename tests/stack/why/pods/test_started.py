"""Containers that run, but neither become ready nor end."""

import copy

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.pods.explainer import ASK_AGAIN
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import Fault, expect
from tests.stack.why.situations import ago, waiting_for_api, with_log


def test_the_probe_of_another_container() -> None:
    """The events about a sidecar's probe do not explain the application's."""
    snapshot = Snapshot.of("readiness-gets-404")
    (event,) = copy.deepcopy(
        [resource for resource in snapshot.objects if "404" in resource.get("message", "")]
    )
    event["involvedObject"]["fieldPath"] = "spec.containers{proxy}"
    event.update(message="Readiness probe failed: other", lastTimestamp=ago(snapshot, -5))
    snapshot.objects.append(event)
    assert "statuscode: 404" in snapshot.text("web")


@pytest.mark.parametrize("refused", [True, False])
def test_a_closed_port_may_open_soon(refused: bool) -> None:
    """After a fix elsewhere, an application needs a moment to listen.

    Waiting does not fix a 404.
    """
    snapshot = Snapshot.of("readiness-gets-404")
    for event in snapshot.objects:
        if refused and event.get("reason") == "Unhealthy":
            event["message"] = "Readiness probe failed: 10.0.0.1:80: connect: connection refused"
    found = expect(snapshot, "web", Fault(CauseKind.PROBE, "deployment/api"))
    assert (ASK_AGAIN in found.advice) == refused


def test_the_log_behind_a_failing_probe() -> None:
    """A 404 looks like a wrong path, but the log may show another reason."""
    snapshot = Snapshot.of("readiness-gets-404")
    (key,) = (key for key in snapshot.logs if key.endswith("/api"))
    snapshot.logs[key] = "recovering\n" + "write error: No space left on device, token=abc\n" * 21
    (cause,) = snapshot.document("web")["causes"]
    event, *_, log = cause["steps"][-1]["quotes"]
    assert event == "Readiness probe failed: HTTP probe failed with statuscode: 404"
    assert log.endswith("write error: No space left on device, token=***")


@pytest.mark.parametrize(
    ("log", "port", "is_server"),
    [
        ("The proxy has started successfully and is ready for new connections!", 0, True),
        ("Listening on 127.0.0.1:5432", 0, True),
        ("", 5432, True),
        ("", 0, False),
        ("The database is ready", 0, False),
        ("Listening on :9090\napplying migration 17", 0, False),
        ("applying migration 17", 80, False),
    ],
)
def test_an_init_container_that_is_a_server(log: str, port: int, is_server: bool) -> None:
    """A sidecar without `restartPolicy: Always` never ends. A long migration is not broken."""
    snapshot = with_log(waiting_for_api("api:80"), "web", log)
    spec = snapshot.manifest("Pod", "web")["spec"]
    spec["containers"][0]["ports"] = [{"containerPort": 80}]
    ports = [{"containerPort": port}] if port else []
    spec["initContainers"] = [{"name": "precheck", "image": "other", "ports": ports}]
    fault = Fault(CauseKind.CONTAINER, "deployment/web") if is_server else Fault(CauseKind.STARTING)
    assert ("restartPolicy: Always" in expect(snapshot, "web", fault).advice) == is_server

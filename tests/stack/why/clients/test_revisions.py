"""Clients that reach an old revision of their server."""

import copy

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Json
from tests.stack.why.asking import Fault, expect
from tests.stack.why.situations import REFUSED, WEB_KEEPS_WAITING, ago, waiting_for_api, with_loop

API_IS_PAUSED = Fault(CauseKind.OFF, "deployment/api", "paused")


@pytest.mark.parametrize(
    ("updated", "fault"),
    [
        (0, API_IS_PAUSED),
        (1, Fault(CauseKind.DEPENDENCY, "deployment/api deployment/web", "http://api:80/v2")),
    ],
)
def test_a_wrong_answer_from_an_old_pod(updated: int, fault: Fault) -> None:
    """A paused rollout explains a 404, but only if it has pods left to replace."""
    snapshot = waiting_for_api("http://api:80/v2: GET /v2 returned 404 Not Found [missing-object]")
    api = snapshot.manifest("Deployment", "api")
    api["spec"]["paused"] = True
    api["status"]["updatedReplicas"] = updated
    assert "GET /v2 returned 404" in expect(snapshot, "web", fault).text
    assert len(snapshot.answer().explanations) == 1


@pytest.mark.parametrize(
    ("log", "updated", "is_followed"),
    [
        ("wget: server returned error: HTTP/1.1 404 Not Found", 0, True),
        ("", 0, True),
        ("wget: server returned error: HTTP/1.1 404 Not Found", 1, False),
        ("wget: download timed out", 0, False),
    ],
)
def test_a_loop_that_an_old_pod_answers(log: str, updated: int, is_followed: bool) -> None:
    """An unfinished rollout also explains a loop with an HTTP client, unless its connection
    fails."""
    script = "until wget -q http://api:80/v2; do sleep 3; done"
    snapshot = with_loop(waiting_for_api("api:80"), "web", script, log)
    probe = {"exec": {"command": ["true"]}}
    snapshot.manifest("Pod", "api")["spec"]["containers"][0]["readinessProbe"] = probe
    api = snapshot.manifest("Deployment", "api")
    api["spec"]["paused"] = True
    api["status"]["updatedReplicas"] = updated
    found = expect(snapshot, "web", API_IS_PAUSED if is_followed else WEB_KEEPS_WAITING)
    assert log in found.text


def test_a_closed_port_during_a_rollout() -> None:
    """The new pod may listen, so the answer is about the rollout and not about the old pod."""
    snapshot = waiting_for_api(REFUSED)
    snapshot.manifest("Deployment", "api")["status"]["replicas"] = 2
    new = copy.deepcopy(snapshot.manifest("Pod", "api"))
    new["metadata"].update(name="api-new", creationTimestamp=ago(snapshot, 0))
    new["metadata"]["labels"]["pod-template-hash"] = "new"
    new["metadata"]["ownerReferences"][0]["name"] = "api-new"
    new["status"] = {"phase": "Pending"}
    snapshot.objects.append(new)
    expect(snapshot, "web", Fault(CauseKind.STARTING, "", "api", command="api-new"))


@pytest.mark.parametrize(
    ("strategy", "is_old", "setting"),
    [
        ({"rollingUpdate": {"partition": 1}}, True, "partition: 1"),
        ({"type": "OnDelete"}, True, "OnDelete"),
        ({"rollingUpdate": {"partition": 1}}, False, ""),
        ({"type": "OnDelete"}, False, ""),
        ({"rollingUpdate": {"partition": 0}}, True, ""),
    ],
)
def test_a_wrong_answer_from_a_pod_that_stays_old(
    strategy: Json, is_old: bool, setting: str
) -> None:
    """The template may have the endpoint, although the update strategy keeps it from the pod."""
    snapshot = waiting_for_api("http://api/v2: GET /v2 returned 404 Not Found [missing-object]")
    owner, pod = snapshot.manifest("Deployment", "api"), snapshot.manifest("Pod", "api")["metadata"]
    owner["kind"], owner["spec"]["updateStrategy"] = "StatefulSet", strategy
    owner["status"]["updateRevision"] = "api-2"
    pod.update(
        name="api-0",
        ownerReferences=[
            {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "api", "controller": True}
        ],
    )
    del pod["labels"]["pod-template-hash"]
    pod["labels"]["controller-revision-hash"] = "api-1" if is_old else "api-2"
    outdated = Fault(CauseKind.OUTDATED, "statefulset/api", "api-0", setting)
    mismatch = Fault(CauseKind.DEPENDENCY, "statefulset/api deployment/web")
    found = expect(snapshot, "web", outdated if setting else mismatch)
    assert "404 Not Found" in found.text
    if "OnDelete" in setting:
        second = copy.deepcopy(snapshot.manifest("Pod", "api-0"))
        second["metadata"] |= {"name": "api-1", "uid": "second"}
        snapshot.objects.append(second)
        owner["spec"]["replicas"] = owner["status"]["readyReplicas"] = 2
        advice = expect(snapshot, "web", Fault(CauseKind.OUTDATED, "statefulset/api", "2")).advice
        # The advice now covers the other pod, but its command still deletes only one.
        assert advice != found.advice
        assert "kubectl delete pod api-0" in advice
        assert "api-1" not in advice

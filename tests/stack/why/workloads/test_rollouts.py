"""`why` explains Argo's Rollouts. The pods are real, but the tests write the statuses."""

import copy

import pytest

from service_precheck.core.errors import UsageError
from tests.stack.snapshot import STACKS, Json, Snapshot
from tests.stack.twins.operators import aborted_rollout, condition, healthy_rollout

SNAPSHOTS = STACKS.parent / "twins/snapshots"
LABEL = "rollouts-pod-template-hash"
NEW_HASH = "7c9d5f8b46"
FORBIDDEN = {"rollout", "rollouts.argoproj.io"}
FORUM = ["rollout/forum"]
INVALID = {"conditions": [condition("InvalidSpec", "True", "InvalidSpec", "no strategy")]}
TIMED_OUT = {
    "phase": "Degraded",
    "message": "ProgressDeadlineExceeded: late",
    "conditions": [condition("Progressing", "False", "ProgressDeadlineExceeded", "late")],
}


def paused(reason: str) -> Json:
    return {"phase": "Paused", "pauseConditions": [{"reason": reason}], "currentPodHash": NEW_HASH}


def forum(status: Json) -> Snapshot:
    """Return a Rollout with a ready stable pod, and these changes to a healthy status."""
    snapshot = Snapshot.read(SNAPSHOTS / "rollout-aborted.jsonl")
    snapshot.manifest("Rollout", "forum")["status"] = healthy_rollout() | status
    return snapshot


def gallery() -> Snapshot:
    """Return a Rollout whose `workloadRef` has a wrong image."""
    return Snapshot.read(SNAPSHOTS / "rollout-workload-ref.jsonl")


def add_canary(snapshot: Snapshot) -> Json:
    pod = copy.deepcopy(snapshot.manifest("Pod", "forum"))
    pod["metadata"]["name"] = "canary"
    pod["metadata"]["labels"][LABEL] = NEW_HASH
    pod["metadata"]["ownerReferences"][0]["name"] = f"forum-{NEW_HASH}"
    snapshot.objects.insert(0, pod)
    return pod


def lose_image(pod: Json) -> None:
    pod["status"]["conditions"] = []
    (container,) = pod["status"]["containerStatuses"]
    container.update(ready=False, state={"waiting": {"reason": "ErrImagePull"}})


def causes(snapshot: Snapshot, question: str = "") -> dict[str, list[str]]:
    return {cause["kind"]: cause["objects"] for cause in snapshot.document(question)["causes"]}


@pytest.mark.parametrize("question", ["", "rollout/forum"])
@pytest.mark.parametrize(
    ("status", "kind", "quote"),
    [
        (aborted_rollout(), "rollout", "error-rate"),
        (INVALID, "rollout", "no strategy"),
        (TIMED_OUT, "rollout", "late"),
        ({"phase": "Degraded", "message": "token=hunter2"}, "rollout", "token=***"),
    ],
)
def test_a_failed_update(question: str, status: Json, kind: str, quote: str) -> None:
    """The answer quotes the controller, although all pods are ready."""
    snapshot = forum(status)
    assert causes(snapshot, question) == {kind: FORUM}
    assert quote in snapshot.text(question)


def test_a_stale_abort() -> None:
    """After a change of the spec, the old status does not count."""
    snapshot = forum(aborted_rollout())
    snapshot.manifest("Rollout", "forum")["metadata"]["generation"] = 2
    assert causes(snapshot) == {"starting": []}


@pytest.mark.parametrize("reason", ["CanaryPauseStep", "BlueGreenPause"])
def test_a_pause(reason: str) -> None:
    """A pause is not a fault, and the Service is up meanwhile."""
    snapshot = forum(paused(reason))
    add_canary(snapshot)
    assert causes(snapshot) == {"starting": []}
    assert "rollouts promote forum" in snapshot.text()
    assert causes(snapshot, "service/forum") == {}


@pytest.mark.parametrize("pod", ["canary", "forum"])
def test_a_broken_pod_during_a_pause(pod: str) -> None:
    """Ready pods of one version do not hide a broken pod of the other."""
    snapshot = forum(paused("BlueGreenPause"))
    add_canary(snapshot)
    lose_image(snapshot.manifest("Pod", pod))
    assert causes(snapshot) == {"image": FORUM}


def test_a_broken_stable_pod_after_an_abort() -> None:
    """Each of the two faults needs its own fix."""
    snapshot = forum(aborted_rollout() | {"updatedReplicas": 0})
    lose_image(snapshot.manifest("Pod", "forum"))
    assert causes(snapshot) == {"image": FORUM, "rollout": FORUM}


def test_a_service_for_a_revision_without_pods() -> None:
    """This is a fault of the namespace, unless the Service is only for previews."""
    snapshot = forum({})
    snapshot.manifest("Service", "forum")["spec"]["selector"][LABEL] = NEW_HASH
    assert causes(snapshot) == {"selector": ["service/forum"]}
    strategy = {"blueGreen": {"previewService": "forum"}}
    snapshot.manifest("Rollout", "forum")["spec"]["strategy"] = strategy
    assert causes(snapshot) == {}
    assert causes(snapshot, "rollout/forum") == {}
    assert causes(snapshot, "service/forum") == {"off": ["service/forum"]}


def test_no_controller() -> None:
    """A Rollout without a status does not count as starting for ever."""
    snapshot = forum({})
    del snapshot.manifest("Rollout", "forum")["status"]
    snapshot.objects.remove(snapshot.manifest("Pod", "forum"))
    snapshot.now += 600
    assert causes(snapshot) == {"rollout": FORUM}


@pytest.mark.parametrize("question", ["", "service/gallery", "deployment/gallery-template"])
@pytest.mark.parametrize(
    ("forbidden", "edited"),
    [(set(), "deployment/gallery-template"), (FORBIDDEN, "rollout/gallery")],
)
def test_a_borrowed_template(question: str, forbidden: set[str], edited: str) -> None:
    """The Deployment without replicas is never a cause, even if the Rollout is unreadable."""
    snapshot = gallery()
    snapshot.forbidden = forbidden
    (cause,) = snapshot.document(question)["causes"]
    assert cause["kind"] == "image"
    assert cause["advice"].endswith(edited)


def test_a_missing_template() -> None:
    """The advice is about the Rollout, because it has the wrong name."""
    snapshot = gallery()
    snapshot.objects.remove(snapshot.manifest("Pod", "gallery"))
    snapshot.manifest("Rollout", "gallery")["spec"]["workloadRef"]["name"] = "galery"
    (cause,) = snapshot.document()["causes"]
    assert (cause["kind"], cause["objects"]) == ("missing", ["deployment/galery"])
    assert cause["advice"].endswith("rollout/gallery")


def test_forbidden_rollouts() -> None:
    """Ready pods do not show that their Rollout is up, and missing pods not that it is absent."""
    snapshot = forum(aborted_rollout())
    snapshot.forbidden = FORBIDDEN
    assert snapshot.document()["verdict"] == "unknown"
    with pytest.raises(UsageError, match="cannot list"):
        snapshot.answer("rollout/other")

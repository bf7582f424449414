"""`why` leads from a missing migration to its Job, and recognizes a Helm hook that has not run.

`tests/cluster/test_why_helm.py` checks the annotations and conditions with the real Helm.
"""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Json, Snapshot
from tests.stack.why import releases
from tests.stack.why.asking import Fault, ask, cause_kinds, expect
from tests.stack.why.situations import ago, condition, with_log

DATABASE = "postgresql://db.example.org:5432/shop"
HOOK = Fault(CauseKind.HOOK, "deployment/shop", "store", command="helm get hooks store")
NO_JOB = Fault(CauseKind.DEPENDENCY, "deployment/shop", "no job", command="get jobs")
# The stacks in which the job has failed, is running, or is complete under another name.
FAILED, RUNNING, COMPLETE = "migration-failed", "job-still-running", "job-does-not-exist"


def gate_of(snapshot: Snapshot) -> Json:
    gate: Json = snapshot.manifest("Pod", "shop")["spec"]["initContainers"][0]
    return gate


def waiting_for_schema(stack: str, cause: str = "migration-pending") -> Snapshot:
    snapshot = Snapshot.of(stack)
    gate_of(snapshot)["args"] = [f"{DATABASE}#user=app#migration-tool=rails#migration=10"]
    (status,) = snapshot.manifest("Pod", "shop")["status"]["initContainerStatuses"]
    status.update(state={"running": {"startedAt": ago(snapshot, 60)}}, lastState={}, restartCount=0)
    line = f"2026-12-25T03:00:00Z waiting: {DATABASE}: at 9, needs 10 [{cause}]\n"
    return with_log(snapshot, "shop", line)


def without_job(snapshot: Snapshot) -> Snapshot:
    for kind in ("Job", "Pod"):
        snapshot.objects.remove(snapshot.manifest(kind, "migrate"))
    return snapshot


def from_helm(snapshot: Snapshot, release: str = "store") -> Snapshot:
    annotations = {"meta.helm.sh/release-name": release, "meta.helm.sh/release-namespace": "shop"}
    snapshot.manifest("Deployment", "shop")["metadata"]["annotations"] = annotations
    return snapshot


@pytest.mark.parametrize("cause", ["migration-pending", "migration-failed"])
def test_an_unfinished_job_is_the_cause(cause: str) -> None:
    """The pod does not name the Job, but both have the same image."""
    failed = expect(waiting_for_schema(FAILED, cause), "shop", Fault(CauseKind.JOB, "job/migrate"))
    assert "at 9, needs 10" in failed.text
    running = expect(waiting_for_schema(RUNNING, cause), "shop", Fault(CauseKind.STARTING))
    assert running.chain == ["shop", "migrate"]


def test_a_job_with_another_image_needs_the_same_settings() -> None:
    """Otherwise, it may be the migration of another application."""
    snapshot = waiting_for_schema(FAILED)
    (container,) = snapshot.manifest("Job", "migrate")["spec"]["template"]["spec"]["containers"]
    container["image"] = "flyway"
    expect(snapshot, "shop", NO_JOB)
    container["envFrom"] = gate_of(snapshot)["envFrom"] = [{"secretRef": {"name": "db"}}]
    assert cause_kinds(snapshot, "shop") == [CauseKind.JOB]


def test_a_complete_job_has_not_run_this_migration() -> None:
    """It is to blame, unless it has only just ended."""
    snapshot = waiting_for_schema(COMPLETE)
    expect(snapshot, "shop", Fault(CauseKind.DEPENDENCY, "job/migrate-v42", command="logs"))
    snapshot.manifest("Job", "migrate")["status"]["completionTime"] = ago(snapshot, 1)
    assert cause_kinds(snapshot, "shop") == [CauseKind.STARTING]


def test_a_failed_migration_without_a_job() -> None:
    """Something has run, so it is not a pending hook."""
    snapshot = from_helm(without_job(waiting_for_schema(COMPLETE, "migration-failed")))
    fault = Fault(CauseKind.DEPENDENCY, "deployment/shop", "failed")
    assert "repair" in expect(snapshot, "shop", fault).advice


@pytest.fixture(params=["job", "schema"])
def stuck(request: pytest.FixtureRequest) -> Snapshot:
    """Return a release whose new pod waits for a missing Job, or for its migration."""
    if request.param == "job":
        return from_helm(Snapshot.of(COMPLETE))
    return from_helm(waiting_for_schema(COMPLETE))


def test_a_hook_in_an_installation(stuck: Snapshot) -> None:
    """The answer needs no Secret."""
    assert "helm.sh/hook" in expect(without_job(stuck), "shop", HOOK).advice
    assert "secret" not in " ".join(stuck.requests)


def test_a_hook_in_an_upgrade(stuck: Snapshot) -> None:
    """The last release's Job shows whether the next one is a hook."""
    old = stuck.manifest("Job", "migrate")
    old["status"]["completionTime"] = ago(stuck, 9000)
    assert CauseKind.HOOK not in cause_kinds(stuck, "shop")
    old["metadata"]["annotations"] = {"helm.sh/hook": "post-install,post-upgrade"}
    expect(stuck, "shop", HOOK)


def test_no_hook_after_a_complete_rollout(stuck: Snapshot) -> None:
    """Helm does not wait for the replacement of an evicted pod."""
    progress = condition(stuck.manifest("Deployment", "shop"), "Progressing")
    progress["reason"] = "NewReplicaSetAvailable"
    assert CauseKind.HOOK not in cause_kinds(without_job(stuck), "shop")


def test_a_hook_of_a_stateful_set() -> None:
    """It has no condition about progress, so its age and its revisions show a rollout."""
    snapshot = from_helm(without_job(Snapshot.of(COMPLETE)))
    owner = snapshot.manifest("Deployment", "shop")
    owner.update(kind="StatefulSet", status={"observedGeneration": 1, "replicas": 1})
    metadata = snapshot.manifest("Pod", "shop")["metadata"]
    metadata["name"] = "shop-0"
    metadata["ownerReferences"][0].update(kind="StatefulSet", name="shop")
    assert cause_kinds(snapshot, "shop") == [CauseKind.HOOK]
    owner["metadata"]["creationTimestamp"] = ago(snapshot, 9000)
    assert cause_kinds(snapshot, "shop") == [CauseKind.MISSING]
    owner["status"].update(currentRevision="old", updateRevision="new")
    metadata["labels"] = {"app": "shop", "controller-revision-hash": "new"}
    assert cause_kinds(snapshot, "shop") == [CauseKind.HOOK]


def test_a_hook_under_flux(stuck: Snapshot) -> None:
    """A HelmRelease is ready only after its hooks, and has its own namespace for Helm's records."""
    release = releases.add(without_job(stuck), "HelmRelease", "store")
    releases.apply(release, stuck.manifest("Deployment", "shop"))
    assert CauseKind.HOOK not in cause_kinds(stuck, "shop")
    for reason in ("Progressing", "InstallFailed"):
        releases.report(release, reason)
        found = expect(stuck, "shop", HOOK)
        assert "Flux" in found.sentence
        assert found.cause.command.endswith("-n flux-system")


def test_a_forged_release_name(stuck: Snapshot) -> None:
    """An annotation may contain any text, which must not reach the next command."""
    assert "reboot" not in ask(from_helm(without_job(stuck), "a; reboot"), "shop").text

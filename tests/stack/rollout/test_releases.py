"""Names, manifests and labels choose the workloads of a release."""

import copy

import pytest

from harness.builders import workload
from tests.stack.rollout.simulation import manifests_of, rollout
from tests.stack.snapshot import Snapshot
from tests.stack.why.situations import ago, condition


def job_event(snapshot, reason, age=1):
    about = {"kind": "Job", "name": "migrate", "namespace": "shop"}
    event = {"apiVersion": "v1", "kind": "Event", "metadata": {"name": reason, "namespace": "shop"}}
    return event | {"involvedObject": about, "reason": reason, "lastTimestamp": ago(snapshot, age)}


@pytest.mark.parametrize(
    "words",
    [
        "orders",
        "deployment/orders",
        "deploy orders",
        "Deployment.apps/orders orders",
        "shop/deploy/orders -n x",
    ],
)
def test_spellings(words):
    """The command accepts kubectl's spellings, and a namespace before them."""
    run = rollout(Snapshot.of("all-is-up"), *words.split())
    assert run.document["workloads"] == ["shop/deployment/orders"]


def test_manifests():
    """The command follows the workloads of a file, whatever else it contains."""
    run = rollout(Snapshot.of("migration-failed"), manifests=manifests_of("migration-failed"))
    assert {"shop/job/migrate", "shop/deployment/shop"} <= set(run.document["workloads"])
    assert run.kinds == ["job"]


def test_several_namespaces():
    """Each object is in its own namespace, or else in the default one."""
    snapshot = Snapshot.of("cause-in-another-namespace")
    manifests = copy.deepcopy(
        [item for item in snapshot.objects if "template" in item.get("spec", ())]
    )
    (shop,) = (item for item in manifests if item["metadata"]["name"] == "shop")
    del shop["metadata"]["namespace"]
    run = rollout(snapshot, manifests=manifests)
    assert len(run.document["why"]["not_up"]) == 2
    assert "in the namespace elsewhere" in run.log


def test_what_manifests_leave_out():
    """The log names each workload that the command does not follow, with the reason."""
    hook = workload("hook", kind="Job") | {"apiVersion": "batch/v1"}
    hook["metadata"]["annotations"] = {"helm.sh/hook": "pre-install"}
    snapshot = Snapshot.of("all-is-up")
    manifests = [
        snapshot.manifest("Deployment", "orders"),
        hook,
        workload("set", kind="ReplicaSet"),
    ]
    run = rollout(snapshot, manifests=manifests)
    assert run.status == 0
    assert run.document["ignored"] == ["shop/job/hook", "shop/replicaset/set"]
    assert "ignoring replicaset/set, because" in run.log


@pytest.mark.parametrize(
    ("failed", "applied", "is_ignored"),
    [(5, 8, False), (8, 5, False), (100, 200, False), (100, 5, True), (1000, 2000, True)],
)
def test_labels_and_a_failed_job(failed, applied, is_ignored):
    """The Job counts unless it had failed before the last change, or long before the command."""
    snapshot = Snapshot.of("all-is-up")
    job = Snapshot.of("migration-failed").manifest("Job", "migrate")
    job["metadata"]["name"] = "earlier"
    job["metadata"]["creationTimestamp"] = ago(snapshot, failed + 3)
    condition(job, "Failed")["lastTransitionTime"] = ago(snapshot, failed)
    orders = snapshot.manifest("Deployment", "orders")
    status_update = {"time": ago(snapshot, 0), "subresource": "status"}
    orders["metadata"]["managedFields"] = [{"time": ago(snapshot, applied)}, status_update]
    for item in (job, orders):
        item["metadata"]["labels"] = {"release": "shop"}
    snapshot.objects.append(job)
    run = rollout(snapshot, "-l", "release=shop", "-A")
    assert run.document["ignored"] == ["shop/job/earlier"] * is_ignored
    assert run.status == (not is_ignored)


@pytest.mark.parametrize(
    ("reasons", "status"),
    [
        (["Completed"], 0),
        (["Completed", "BackoffLimitExceeded"], 1),
        (["BackoffLimitExceeded", "Completed"], 0),
        (["Completed", "SuccessfulCreate"], 2),
    ],
)
def test_a_job_that_is_deleted_already(reasons, status):
    """Its last event shows how it has ended."""
    snapshot = Snapshot.of("all-is-up")
    snapshot.objects[:] = [item for item in snapshot.objects if "migrate" not in str(item)]
    snapshot.objects += (job_event(snapshot, reason, 9 - at) for at, reason in enumerate(reasons))
    assert rollout(snapshot, "job/migrate").status == status


def test_a_workload_that_somebody_deletes():
    """`kubectl replace --force` would bring it back, so it gets the grace period."""
    snapshot = Snapshot.of("readiness-gets-404")
    api = snapshot.manifest("Deployment", "api")
    run = rollout(snapshot, "api", script=lambda _: api["metadata"].update(name="other"))
    assert (run.result, run.kinds) == ("lasting-cause", ["missing"])
    assert run.seconds >= 60


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("-n shop", "write deployment/shop, -f app.yaml, -l app=shop or -- helm"),
        ("orders -l app=shop", "only one of them"),
        ("helm upgrade --install shop hunter2", "write precheck rollout -- helm"),
        ("orders -A", "-A needs a selector"),
        (
            "odrers",
            "there is no workload odrers in the namespace shop; did you mean deployment/orders?",
        ),
        ("job/orders", "there is no job orders"),
        ("status deployment/orders", "leave out the word status"),
        ("app.yaml", "a file needs -f"),
        ("service/orders", "name a Deployment"),
        ("postgres://a:hunter2@db", "this is not the name of a workload (argument 2)"),
        ("-l app=none", "check the labels and the namespace"),
        ("-f absent.yaml", "cannot read the file"),
        ("app orders", "there is no workload app"),
        ("kustomization/apps", "add --revision HEAD"),
        ("hr/shop", "add --revision HEAD"),
        ("applications.argoproj.io/shop", "add --revision HEAD"),
        ("orders --revision=HEAD", "exactly one Kustomization"),
        ("ks/a ks/b --revision=HEAD", "exactly one Kustomization"),
        ("-l app=shop --revision=HEAD", "exactly one Kustomization"),
        ("orders --grace=soon", "--grace"),
    ],
)
def test_errors(words, message):
    """The message says what to write instead, and the status is 2."""
    run = rollout(Snapshot.of("all-is-up"), *words.split())
    assert (run.status, run.stdout) == (2, "")
    assert message in run.log
    assert "hunter2" not in run.log


def test_an_empty_pipe():
    """The command before it has probably failed, so this is not a success."""
    run = rollout(Snapshot.of("all-is-up"), manifests=[])
    assert run.status == 2
    assert "the command before the pipe" in run.log


def test_a_deleted_job_without_its_events():
    """Nobody knows how it has ended, so no script may roll back."""
    snapshot = Snapshot.of("job-still-running")
    snapshot.forbidden = {"events"}
    job = snapshot.manifest("Job", "migrate")
    run = rollout(snapshot, "job/migrate", script=lambda _: job["metadata"].update(name="other"))
    assert (run.status, run.result) == (2, "unknown")


@pytest.mark.parametrize(
    ("in_manifest", "labels", "result"),
    [
        (True, {}, "up"),
        (False, {}, "timeout"),
        (True, {"kueue.x-k8s.io/queue-name": "a"}, "timeout"),
    ],
)
def test_a_suspended_job(in_manifest, labels, result):
    """It counts if a queue has suspended it until its turn."""
    snapshot = Snapshot.of("job-suspended")
    snapshot.manifest("Job", "")["metadata"]["labels"] = labels
    job = copy.deepcopy(snapshot.manifest("Job", ""))
    job["spec"]["suspend"] = in_manifest
    run = rollout(snapshot, "--timeout=5s", manifests=[job])
    assert run.result == result
    assert ("Kueue" in run.document["answer"]) == bool(labels)

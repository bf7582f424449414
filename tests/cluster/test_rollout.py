"""`precheck rollout` follows real releases. The benchmark has many more."""

import json

import pytest

from harness.cluster import rotation
from harness.cluster.asking import User
from harness.cluster.helpers import new
from harness.cluster.releases import BROKEN, HEALTHY
from harness.cluster.workloads import job, server, workload
from harness.process import CLI, run

pytestmark = pytest.mark.timeout(600)
RELEASES = {release.name: release for release in (*BROKEN, *HEALTHY)}


def follow(namespace, objects, tmp_path, *options):
    """Apply some objects, and follow their file as a user with the role `view`."""
    user = User.viewer(namespace, everywhere=False)
    manifests = tmp_path / "release.json"
    manifests.write_text(json.dumps(new("List", "all", items=namespace.apply(*objects))))
    words = ("rollout", "-f", str(manifests), "--output=json", *options)
    done = run(*words, command=namespace.cluster.inside(*CLI), env=user.variables, timeout=500)
    return done.status, json.loads(done.stdout)


@pytest.mark.smoke
def test_a_healthy_release(namespace, tmp_path):
    """Each kind comes up, although Kubernetes deletes the Job as soon as it succeeds."""
    others = [workload(kind, kind.lower(), server()) for kind in ("StatefulSet", "DaemonSet")]
    objects = [*RELEASES["job-is-deleted-at-once"].objects, *others]
    status, result = follow(namespace, objects, tmp_path)
    assert (status, result["result"], len(result["workloads"])) == (0, "up", 4)


@pytest.mark.parametrize("name", ["migration-failed", "secret-missing", "upgrade-crashes"])
def test_a_broken_release(namespace, tmp_path, name):
    """The command stops before its timeout, and names the cause."""
    release = RELEASES[name]
    if release.before:
        namespace.apply(*release.before)
        namespace.wait_ready()
    status, result = follow(namespace, release.objects, tmp_path, "--grace=10s")
    assert (status, result["result"]) == (1, "lasting-cause")
    assert {cause["kind"] for cause in result["why"]["causes"]} == release.kinds


@pytest.mark.usefixtures("services")
@pytest.mark.parametrize("kind", ["Deployment", "Job"])
def test_a_wrong_password(namespace, tmp_path, kind):
    """The gate of a Deployment restarts, and that of a Job keeps trying."""
    rotation.start_postgres(namespace)
    client = rotation.client("shop", "db", "auto")
    client = rotation.through_component(rotation.as_job(client) if kind == "Job" else client)
    objects = [rotation.secret("db", rotation.OLD_PASSWORD), client]
    status, result = follow(namespace, objects, tmp_path, "--grace=10s")
    assert (status, result["result"]) == (1, "lasting-cause")
    assert "secret/db" in json.dumps(result["why"]["causes"])
    assert rotation.OLD_PASSWORD not in json.dumps(result)


def test_a_failed_job_that_is_deleted_at_once(namespace, tmp_path):
    """Its absence does not count as a success."""
    failing = job("migrate", "exit 1")
    failing["spec"]["ttlSecondsAfterFinished"] = 0
    status, result = follow(namespace, [failing], tmp_path)
    assert (status, [cause["kind"] for cause in result["why"]["causes"]]) == (1, ["job"])


def test_the_progress_deadline(namespace, tmp_path):
    """It ends the wait for a readiness probe."""
    slow = workload("Deployment", "shop", progressDeadlineSeconds=15)
    assert follow(namespace, [slow], tmp_path)[1]["result"] == "progress-deadline"

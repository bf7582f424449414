"""The job example: a migration waits for its database, and an app waits for the migration."""

from __future__ import annotations

import subprocess

import pytest
import yaml

from tests.bed.process import TOOLBOX
from tests.cluster.bed import (
    EXAMPLES,
    Namespace,
    expected_log,
    gate_result,
    ready_since,
    started_at,
    until,
)

pytestmark = [pytest.mark.timeout(600), pytest.mark.usefixtures("services")]

STORY = EXAMPLES / "job"


@pytest.fixture(scope="module")
def story(module_namespace: Namespace, services: None) -> Namespace:
    """Apply the job example, and wait until all its workloads are ready."""
    module_namespace.apply(STORY)
    module_namespace.wait_ready()
    return module_namespace


def test_containers_start_in_order(story: Namespace) -> None:
    """The migration starts after the database is ready, and the app starts after the migration has
    ended.

    No container restarts.
    """
    restarts = story.restarts()
    assert set(restarts.values()) == {0}, restarts
    assert len(restarts) == 5
    database, migrate, shop = (story.pod(app) for app in ("database", "migrate", "shop"))
    (status,) = migrate["status"]["containerStatuses"]
    migrated = status["state"]["terminated"]
    assert migrated["startedAt"] >= gate_result(migrate)["finishedAt"] >= ready_since(database)
    assert started_at(shop) >= gate_result(shop)["finishedAt"] >= migrated["finishedAt"]
    # The first pod of the job succeeded.
    assert story.get("job", "migrate")["status"].get("failed", 0) == 0


def test_logs(story: Namespace) -> None:
    """The gates' logs contain the expected lines.

    A gate that has opened leaves no termination message.
    """
    for app in ("migrate", "shop"):
        pod = story.pod(app)
        log = story.gate_log(pod)
        assert set(expected_log(f"job-{app}")) <= set(log), log
        assert "message" not in gate_result(pod)


def test_role_is_the_printed_one(story: Namespace) -> None:
    """The example's Role and RoleBinding are the ones that `precheck rbac` prints for its
    target."""
    words = ("rbac", "--name=shop", "--service-account=shop", f"--namespace={story.name}")
    printed = subprocess.run(
        [*TOOLBOX, *words, "kube://job/migrate"], capture_output=True, text=True, check=True
    )
    kinds = ("Role", "RoleBinding")
    in_example = {
        resource["kind"]: resource
        for resource in story.rendered(STORY)
        if resource["kind"] in kinds
    }
    # The namespace of an account defaults to that of its RoleBinding.
    in_example["RoleBinding"]["subjects"][0].setdefault("namespace", story.name)
    assert {
        resource["kind"]: resource for resource in yaml.safe_load_all(printed.stdout)
    } == in_example


def test_deleted_job(story: Namespace) -> None:
    """If you delete the Job, new pods of the app wait until you create the Job again."""
    story.kubectl("delete", "job", "migrate")
    story.kubectl("delete", "pods", "--selector=app=shop")
    until(
        lambda: "[missing-object]" in story.kubectl("logs", "-lapp=shop", "-cprecheck"),
        story.problems,
    )
    (job,) = [resource for resource in story.rendered(STORY) if resource["kind"] == "Job"]
    (container,) = job["spec"]["template"]["spec"]["containers"]
    container["args"] = ["--execute=SELECT 1"]
    story.apply(job)
    story.wait_ready()
    assert set(story.restarts().values()) == {0}

"""The recipe in the guide to migrations.

Its test with Flux is in `test_flux.py`, because only one process can run Flux's controller.
"""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.cluster.helpers import Namespace, until
from tests.cluster.migrations.deployers import Deployer, HelmDeployer
from tests.cluster.migrations.story import Releases, Step
from tests.cluster.migrations.versions import EXAMPLE, FAILING, SLOW, load_images
from tests.cluster.test_manifests import program
from tests.helpers.fixtures import Enter
from tests.helpers.process import CLI, run

pytestmark = [pytest.mark.timeout(900)]


def assert_safe_releases(namespace: Namespace, deployer: Deployer) -> None:
    """Run the story. Fail at the first early start or blocked pod."""
    load_images(namespace.cluster)
    releases = Releases(namespace, deployer)

    def wait_for_closed_gate(version: int) -> None:
        until(lambda: "is running or has failed" in releases.gate_log(version), namespace.problems)

    for step in releases.run():
        assert releases.early_starts == set()
        assert releases.blocked_pods == set()
        assert set(namespace.restarts().values()) == {0}
        if step is Step.SLOW_MIGRATION:
            wait_for_closed_gate(SLOW)
        if step is Step.FAILED_MIGRATION:
            wait_for_closed_gate(FAILING)

    # The old version's Job succeeds, and leaves the failed migration for a person to repair.
    namespace.wait_ready()
    until(lambda: "nothing to do" in releases.job_log(), releases.job_log)
    assert releases.sql("SELECT version, dirty FROM schema_migrations") == [str(FAILING), "1"]
    assert releases.pods(FAILING) == []

    # The Job's script also succeeds if the newer migration has not failed.
    releases.sql("UPDATE schema_migrations SET dirty = FALSE")
    (pod,) = releases.pods(SLOW)
    assert "nothing to do" in namespace.kubectl("exec", pod.name, "--", "sh", "/app/migrate.sh")


@pytest.mark.usefixtures("services")
def test_releases_with_helm(namespace: Namespace, tmp_path: Path, enter: Enter) -> None:
    """With the guide's commands, no pod starts early and no gate blocks a pod."""
    assert_safe_releases(namespace, HelmDeployer(namespace, tmp_path, enter))


@pytest.mark.parametrize(
    ("tool", "verb", "folder"), [("helm", "template", "chart"), ("kustomize", "build", "flux")]
)
def test_lint_accepts_the_recipe(tool: str, verb: str, folder: str, tmp_path: Path) -> None:
    """`lint` has no warning, although the migration files exist only in the pod."""
    shutil.copy(EXAMPLE / "database.yaml", tmp_path)
    (tmp_path / "release.yaml").write_text(program(tool, verb, str(EXAMPLE / folder)))
    done = run("lint", str(tmp_path), command=CLI)
    assert done.stdout == "checked 3 workloads: 0 errors, 0 warnings\n"

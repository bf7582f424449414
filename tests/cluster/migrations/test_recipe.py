"""The recipe in the guide to migrations.

Its test with Flux is in `test_flux.py`, because only one process can run Flux's controller.
"""

import re
import shutil
from pathlib import Path

import pytest

from harness.cluster.helpers import DATABASE, Namespace
from harness.cluster.migrations.deployers import HelmDeployer
from harness.cluster.migrations.django_shop import DJANGO_SHOP, load_django_images
from harness.cluster.migrations.versions import EXAMPLE, FAILING, SLOW
from harness.cluster.workloads import program
from harness.fixtures import Enter
from harness.guides import blocks, guide
from harness.process import CLI, run
from tests.cluster.migrations.outcomes import assert_safe_releases, tell_story

pytestmark = [pytest.mark.timeout(900)]


@pytest.mark.usefixtures("services")
def test_releases_with_helm(namespace: Namespace, tmp_path: Path, enter: Enter) -> None:
    """With the guide's commands, no pod starts early and no gate blocks a pod."""
    assert_safe_releases(namespace, HelmDeployer(namespace, tmp_path, enter))


@pytest.mark.usefixtures("services")
def test_releases_with_django(namespace: Namespace, tmp_path: Path, enter: Enter) -> None:
    """The same chart works with Django's path. The gate's log names the app that is behind."""
    load_django_images(namespace.cluster)
    deployer = HelmDeployer(namespace, tmp_path, enter, DJANGO_SHOP)
    reports = {SLOW: "needs catalog.0003_stock", FAILING: "needs orders.0001_initial"}
    tell_story(namespace, deployer, reports)


@pytest.mark.parametrize(
    ("tool", "verb", "folder"), [("helm", "template", "chart"), ("kustomize", "build", "flux")]
)
def test_lint_accepts_the_recipe(tool: str, verb: str, folder: str, tmp_path: Path) -> None:
    """`lint` has no warning, although the migration files exist only in the pod."""
    shutil.copy(DATABASE, tmp_path)
    (tmp_path / "release.yaml").write_text(program(tool, verb, str(EXAMPLE / folder)))
    done = run("lint", str(tmp_path), command=CLI)
    assert done.stdout == "checked 3 workloads: 0 errors, 0 warnings\n"


def test_lint_reports_the_hook_that_the_guide_replaces(tmp_path: Path) -> None:
    """The guide's change leads from a deadlock to the example."""
    (change,) = blocks(guide("migrations"), "diff")
    removed, added = (re.findall(rf"(?m)^[{sign}](.*\n)", change) for sign in "-+")
    chart = shutil.copytree(EXAMPLE / "chart", tmp_path / "chart")
    job = chart / "templates/migrate.yaml"
    job.write_text(job.read_text().replace("".join(added), "".join(removed)))
    (tmp_path / "release.yaml").write_text(program("helm", "template", str(chart)))
    done = run("lint", str(tmp_path / "release.yaml"), str(DATABASE), command=CLI)
    assert "make migrate a plain Job" in " ".join(done.stdout.split())

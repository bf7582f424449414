"""The chart of the guide for authors, in a restricted namespace without the admission policy."""

import re
import shutil
from pathlib import Path

import pytest

from harness.cluster.helpers import DATABASE, ROOT, Cluster, Namespace, new, until
from harness.cluster.migrations.django_shop import DJANGO_SHOP, load_django_images
from harness.cluster.migrations.story import holding_lock
from harness.cluster.migrations.versions import FIRST, SLOW, load_images
from harness.cluster.workloads import BUSYBOX, LOGGED_IN, OURS, program
from harness.guides import guide
from harness.process import CLI, run

pytestmark = [pytest.mark.timeout(900), pytest.mark.usefixtures("services")]

CHART = ROOT / "examples/helm/shop"
DEPLOYMENTS = ("catalogue", "frontend", "shop")


@pytest.fixture(scope="module", autouse=True)
def _shop_images(cluster: Cluster) -> None:
    load_images(cluster)


def release(namespace: Namespace, version: int, chart: Path = CHART, image: str = "shop") -> None:
    """Install or upgrade the chart, without waiting for its pods."""
    values = f"--set=image={image}:{version},precheck.image={OURS},standInImage={BUSYBOX}"
    words = ("upgrade", "--install", "shop", str(chart), f"--namespace={namespace.name}", values)
    program("helm", *words, inside=namespace.cluster)


def gate_log(namespace: Namespace, app: str) -> str:
    """Return the log of the gates in an application's pods, or kubectl's error."""
    words = ("logs", f"--selector=app={app}", "--container=precheck", "--tail=-1")
    return namespace.kubectl(*words, check=False)


def wait_for_log(namespace: Namespace, app: str, text: str) -> None:
    until(lambda: text in gate_log(namespace, app), namespace.problems)


def set_password(namespace: Namespace, password: str) -> None:
    namespace.apply(new("Secret", "database", stringData={"DB_PASSWORD": password}))


@pytest.mark.smoke
def test_install_and_upgrade(restricted: Namespace) -> None:
    """All pods wait for a late database, and the new shop for its migration. Nothing restarts."""
    set_password(restricted, "app-secret")
    release(restricted, FIRST)
    for app in (*DEPLOYMENTS, "migrate"):
        wait_for_log(restricted, app, "waiting:")
    restricted.apply(DATABASE)
    restricted.wait_ready(300)
    assert LOGGED_IN in gate_log(restricted, "catalogue")
    assert "GET /healthz returned 200" in gate_log(restricted, "frontend")
    assert set(restricted.restarts().values()) == {0}

    # The migration of this version waits for the lock.
    with holding_lock(restricted):
        release(restricted, SLOW)
        wait_for_log(restricted, "shop", "is running or has failed")
        assert restricted.get("deployment", "shop")["status"]["availableReplicas"] == 1
    restricted.wait_ready(300)
    assert set(restricted.restarts().values()) == {0}


def test_django(restricted: Namespace, tmp_path: Path) -> None:
    """With the page's other command, the shop waits for the migrations of a Django project."""
    load_django_images(restricted.cluster)
    (command,) = re.findall(r"For Django, .*?`(\[cp.*?)`", guide("charts"))
    chart = shutil.copytree(CHART, tmp_path / "chart")
    template = chart / "templates/shop.yaml"
    template.write_text(re.sub(r"\[cp, .*", command, template.read_text()))
    set_password(restricted, "app-secret")
    restricted.apply(DATABASE)
    release(restricted, FIRST, chart, DJANGO_SHOP.image)
    restricted.wait_ready(300)
    assert "1 Django app" in gate_log(restricted, "shop")

    with holding_lock(restricted):
        release(restricted, SLOW, chart, DJANGO_SHOP.image)
        wait_for_log(restricted, "shop", "needs catalog.0003_stock")
    restricted.wait_ready(300)
    assert set(restricted.restarts().values()) == {0}


def test_a_corrected_secret(restricted: Namespace) -> None:
    """After two minutes, the gate restarts with the new password. The pod does not start before."""
    restricted.apply(DATABASE)
    restricted.wait_ready(300)
    set_password(restricted, "outdated")
    release(restricted, FIRST)
    wait_for_log(restricted, "catalogue", "[auth-refused]")
    # With a shorter hash, the gate would hold. Only a change of the pod template changes the hash.
    assert len(restricted.pod("catalogue")["metadata"]["labels"]["pod-template-hash"]) >= 9
    set_password(restricted, "app-secret")
    restricted.kubectl("rollout", "status", "deployment/catalogue", "--timeout=8m")

    (gate,) = restricted.pod("catalogue")["status"]["initContainerStatuses"]
    assert gate["restartCount"] == 1
    assert LOGGED_IN in gate_log(restricted, "catalogue")


def test_lint_accepts_the_chart(tmp_path: Path) -> None:
    """`lint` has no warning."""
    shutil.copy(DATABASE, tmp_path)
    (tmp_path / "release.yaml").write_text(program("helm", "template", "shop", str(CHART)))
    done = run("lint", str(tmp_path), command=CLI)
    assert done.stdout == "checked 5 workloads: 0 errors, 0 warnings\n"

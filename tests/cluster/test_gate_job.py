"""The Job that runs the gate, with Helm. `test_flux.py` tests it with Flux."""

import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from harness.cluster.helpers import EXAMPLES, Namespace, new, until
from harness.cluster.workloads import OURS, program
from service_precheck.core.project import DEFAULT_IMAGE

pytestmark = [pytest.mark.timeout(300)]

FOLDER = EXAMPLES / "gate-job"


def test_helm_waits_for_the_job(namespace: Namespace, tmp_path: Path) -> None:
    """Helm returns only after the target is ready. An upgrade can change the targets."""
    (name,) = re.findall(r"`(name: .+?)`", (FOLDER / "README.md").read_text())
    job = (FOLDER / "gate.yaml").read_text().replace("name: dependencies", name)
    job = job.replace(f"image: {DEFAULT_IMAGE}", f"image: {OURS}")
    # A name is ready without a pod, which saves time.
    job = job.replace("http://cache/ready", "cache")
    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 0.1.0}")
    (tmp_path / "templates").mkdir()

    def upgrade(template: str) -> None:
        (tmp_path / "templates/gate.yaml").write_text(template)
        words = ("upgrade", "--install", "shop", str(tmp_path), f"--namespace={namespace.name}")
        program(
            "helm", *words, "--wait", "--wait-for-jobs", "--timeout=100s", inside=namespace.cluster
        )

    def log(revision: int) -> str:
        return namespace.kubectl("logs", f"job/dependencies-{revision}", check=False)

    with ThreadPoolExecutor() as pool:
        helm = pool.submit(upgrade, job)
        until(lambda: "[name-not-found]" in log(1), namespace.problems)
        assert not helm.done()
        namespace.apply(new("Service", "cache", spec={"ports": [{"port": 80}]}))
        helm.result()
    assert namespace.get("job", "dependencies-1")["status"]["succeeded"] == 1
    upgrade(job.replace('"cache"', '"cache", "localhost"'))
    assert "both dependencies are ready" in log(2)

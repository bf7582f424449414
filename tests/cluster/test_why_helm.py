"""`precheck why` recognizes a hook of the real Helm, with the role `view`."""

import json
import shlex
from pathlib import Path

import pytest

from harness.cluster.asking import SWAPS, User
from harness.cluster.helpers import Namespace, until
from harness.cluster.workloads import program
from tests.stack.snapshot import STACKS

pytestmark = [pytest.mark.timeout(300)]


def test_a_hook_that_has_not_run(namespace: Namespace, tmp_path: Path) -> None:
    """The pod waits for a post-install hook, and Helm for the pod. The next command shows it."""
    manifests = (STACKS / "helm-wait-never-ends/manifests.yaml").read_text()
    for written, instead in SWAPS.items():
        manifests = manifests.replace(written, instead)
    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 0.1.0}")
    (tmp_path / "templates").mkdir()
    (tmp_path / "templates/shop.yaml").write_text(manifests)
    install = ("install", "store", str(tmp_path), f"--namespace={namespace.name}")
    program("helm", *install, "--wait", "--timeout=1s", inside=namespace.cluster, fails=True)
    viewer = User.viewer(namespace, everywhere=False)
    log = "logs", "deployment/shop", "--container=precheck"
    until(lambda: "[missing-object]" in namespace.kubectl(*log, check=False), namespace.problems)
    namespace.wait_for_running_gate()
    (cause,) = json.loads(viewer.why("shop", "--output=json").stdout)["causes"]
    assert cause["kind"] == "hook"
    assert "post-install" in program(*shlex.split(cause["command"]), inside=namespace.cluster)

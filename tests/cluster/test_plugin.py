"""The real kubectl finds `kubectl-precheck` as a plugin.

These tests need kubectl, but no cluster.
"""

import os
import sys
from pathlib import Path

import pytest

from harness.process import run
from tools.cluster.settings import BIN, ROOT

KUBECTL = BIN / "kubectl"
CYCLE = ROOT / "tests/stack/stacks/two-wait-for-each-other"


@pytest.mark.skipif(not KUBECTL.exists(), reason="needs `python -m tools.install cluster`")
def test_kubectl_runs_the_plugin(tmp_path: Path) -> None:
    """kubectl passes the arguments to the plugin, and returns its exit status."""
    installed = Path(sys.executable).with_name("kubectl-precheck")
    (tmp_path / "kubectl-precheck").symlink_to(installed)
    env = {"PATH": f"{tmp_path}:{os.defpath}"}
    done = run("precheck", "lint", str(CYCLE), command=[str(KUBECTL)], env=env)
    assert (done.status, done.stderr) == (1, "")
    assert "wait for each other" in done.stdout

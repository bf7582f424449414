"""The wheel installs the kubectl plugin."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

CYCLE = Path(__file__).parents[1] / "stack/stacks/two-wait-for-each-other"


@pytest.mark.smoke
@pytest.mark.timeout(300)
def test_pipx_installs_the_plugin(dist: Path, tmp_path: Path) -> None:
    """The README's line for pipx installs a working `kubectl-precheck`."""
    (wheel,) = dist.glob("*.whl")
    folders = {f"PIPX_{name}": str(tmp_path / name) for name in ("HOME", "BIN_DIR", "MAN_DIR")}
    install = [sys.executable, "-m", "pipx", "install", f"{wheel}[cli]"]
    subprocess.run(install, env=os.environ | folders, check=True)
    plugin = Path(folders["PIPX_BIN_DIR"], "kubectl-precheck")
    result = subprocess.run([plugin, "lint", CYCLE], capture_output=True, text=True)
    assert (result.returncode, result.stderr) == (1, "")
    assert "wait for each other" in result.stdout

"""The example for pytest in the examples folder works."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

from tests.bed.process import SOURCE

ROOT = Path(__file__).parents[2]
EXAMPLE = ROOT / "examples" / "pytest" / "test_shop.py"


def test_pytest_example_passes(tmp_path: Path) -> None:
    """The example's two tests pass when pytest runs them alone, with warnings as errors."""
    done = subprocess.run(
        [sys.executable, "-W", "error", "-m", "pytest", "-q", "-p", "no:cacheprovider", EXAMPLE],
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": str(SOURCE), "PYTHONDONTWRITEBYTECODE": "1"},
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert "2 passed" in done.stdout

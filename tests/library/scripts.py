"""Run a script that uses the library."""

import os
import subprocess
import sys

from harness.process import SOURCE


def run_python(code: str) -> subprocess.CompletedProcess[str]:
    """Run code that uses the package in a new process."""
    environment = os.environ | {"PYTHONPATH": str(SOURCE)}
    return subprocess.run(
        [sys.executable, "-c", code], env=environment, capture_output=True, text=True, timeout=50
    )

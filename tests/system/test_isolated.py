"""Calls in a child process. The tests of SQL and AWS cover hangs, crashes and signals."""

import compileall
import shutil
import sys
from pathlib import Path

import pytest

import service_precheck
from harness.process import run

pytestmark = pytest.mark.slow

PROGRAM = """
import sys
sys.path.insert(0, sys.argv[1])
from service_precheck.system import clock, isolated
print(isolated.call("noisy:greet", {"name": "you"}, clock.monotonic() + 30))
"""
NOISY = """
print("noise")
def greet(name):
    print("noise")
    return f"hello {name}"
"""


def test_a_call_as_in_the_image(tmp_path: Path) -> None:
    """A call needs no sources, uses the parent's path, and ignores PYTHON* variables and output."""
    package = Path(service_precheck.__file__).parent
    for name in ("core", "system"):
        shutil.copytree(package / name, tmp_path / package.name / name)
    shutil.copy(package / "__init__.py", tmp_path / package.name)
    (tmp_path / "noisy.py").write_text(NOISY)
    assert compileall.compile_dir(tmp_path, quiet=1, legacy=True)
    for source in list(tmp_path.rglob("*.py")):
        source.unlink()
    done = run("-Ic", PROGRAM, str(tmp_path), command=[sys.executable], env={"PYTHONHOME": "/none"})
    assert (done.stdout, done.stderr) == ("hello you\n", "")

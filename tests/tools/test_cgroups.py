"""`tools/cgroups.py`, with the version of control groups that this machine has."""

import os
import sys

import pytest

from harness.process import Gate, need_root
from tools import cgroups

SCRIPT = """
import os, sys
sys.path[:] = sys.argv[2:]
from tools import cgroups
for hierarchy in cgroups.hierarchies():
    cgroups.move(os.getpid(), hierarchy / sys.argv[1])
data = b"x" * (8 << 20)
"""


@pytest.mark.system
def test_nested_groups() -> None:
    """A nested group accepts a process, counts what it uses, and disappears with its parent."""
    need_root("a cgroup")
    if not cgroups.has("memory"):
        pytest.skip("needs writable cgroups with the controller memory")
    parent = f"nested-{os.getpid()}"
    child = f"{parent}/child"
    cgroups.prepare()
    try:
        cgroups.create(parent)
        cgroups.create(child)
        with Gate(SCRIPT, child, *sys.path, command=[sys.executable, "-c"]) as program:
            done = program.wait()
        assert done.status == 0, done.stderr
        assert cgroups.peak_bytes(child) >= 8 << 20
    finally:
        cgroups.remove(parent)
    assert not any((hierarchy / parent).exists() for hierarchy in cgroups.hierarchies())

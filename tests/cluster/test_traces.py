"""A cluster leaves nothing on the machine, even if its tests are interrupted or killed.

It does not disturb the cluster of another checkout.

Each test starts a second cluster from a copy of this checkout, while this checkout's own cluster is
running.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from harness.cluster.helpers import ROOT, Cluster, Namespace, until
from harness.fixtures import Enter
from tools import cgroups
from tools.cluster.images import REGISTRY
from tools.cluster.inside import FOLDERS, KERNEL
from tools.cluster.settings import STATE, STATUS

pytestmark = [pytest.mark.timeout(300)]

NAMESPACES = ("mnt", "net", "pid")
POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "short"},
    "spec": {
        "restartPolicy": "Never",
        "containers": [
            {"name": "short", "image": f"{REGISTRY}/busybox:1", "command": ["/bin/true"]}
        ],
    },
}


@pytest.fixture(scope="module")
def checkout(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a copy of this checkout.

    Only the code of the cluster and of the tests is a real copy.
    """
    copy = tmp_path_factory.mktemp("checkout")
    for path in ROOT.iterdir():
        if path.name in ("harness", "tests", "tools"):
            shutil.copytree(path, copy / path.name, ignore=shutil.ignore_patterns("__pycache__"))
        elif not path.name.startswith("."):
            (copy / path.name).symlink_to(path)
    return copy


def machine() -> set[str]:
    """Return the machine's files and kernel parameters that container runtimes usually change."""
    found = {f"{name} = {Path('/proc/sys', name).read_text()}" for name in KERNEL}
    folders = [Path(folder) for folder in FOLDERS if os.path.exists(folder)]
    return found | {str(path) for folder in folders for path in (folder, *folder.rglob("*"))}


def hidden(cluster: Cluster) -> list[str]:
    """Return the mounts that hide the machine's folders from the cluster."""
    mounts = Path(f"/proc/{cluster.first}/mountinfo").read_text().splitlines()
    return [mount for mount in mounts if mount.split()[4] in FOLDERS]


def traces(marks: set[str]) -> list[str]:
    """Return the machine's mounts, control groups, folders and processes that contain one of these
    marks."""
    found = Path("/proc/self/mountinfo").read_text().splitlines()
    for folder in (*cgroups.hierarchies(), STATE.parent):
        found += map(str, folder.iterdir())
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            command = (process / "cmdline").read_bytes().decode(errors="replace")
            found.append(" ".join([command.replace("\0", " "), *namespaces(process)]))
    return [trace for trace in found if any(mark in trace for mark in marks)]


def namespaces(process: Path) -> list[str]:
    return [os.readlink(process / "ns" / kind) for kind in NAMESPACES]


@pytest.mark.parametrize(
    ("number", "ready"),
    [(signal.SIGINT, False), (signal.SIGINT, True), (signal.SIGKILL, True)],
    ids=["Ctrl-C during the start", "Ctrl-C", "killed"],
)
def test_nothing_is_left_behind(
    number: int, ready: bool, checkout: Path, cluster: Cluster, namespace: Namespace, enter: Enter
) -> None:
    """If you interrupt or kill the tests, nothing of their cluster remains on the machine.

    The other cluster keeps its mounts, and can still start pods.
    """
    where = [sys.executable, "-c", "from tools.cluster.settings import STATE; print(STATE)"]
    state = Path(subprocess.check_output(where, cwd=checkout, text=True).strip())
    assert state != STATE
    before = machine()
    selection = "-m", "cluster", "tests/cluster/test_basics.py"
    words = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", *selection]
    with subprocess.Popen(
        words, cwd=checkout, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as tests:
        try:
            last = state / (STATUS.name if ready else "pki/ca.crt")
            until(last.exists, lambda: f"not up: {tests.poll()}")
            outer = (state / "pid").read_text().strip()
            first = Path(f"/proc/{outer}/task/{outer}/children").read_text().strip()
            # Otherwise, Linux gives the numbers of these namespaces to the pods of other tests.
            for kind in NAMESPACES:
                enter(Path("/proc", first, "ns", kind).open("rb"))
            marks = {str(state), (state / "number").read_text(), *namespaces(Path("/proc", first))}
            assert all(traces({mark}) for mark in marks)
            assert machine() == before
            tests.send_signal(number)
            output = tests.communicate(timeout=120)[0]
        finally:
            tests.kill()
    assert tests.returncode != 0, output
    until(lambda: not traces(marks), lambda: "\n".join(traces(marks)))
    assert machine() == before
    assert len(hidden(cluster)) == len(FOLDERS)
    namespace.apply(POD)
    until(
        lambda: namespace.get("pod", "short")["status"]["phase"] == "Succeeded", namespace.problems
    )

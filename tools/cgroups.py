"""Control groups of version 1 and 2, for the tests and the benchmarks. See cgroups(7).

Version 1 has a hierarchy for each controller, and version 2 has one for all. `group` is always a
path within a hierarchy, such as `cluster/node-1`.
"""

import contextlib
import errno
import os
import time
from pathlib import Path

ROOT = Path("/sys/fs/cgroup")
IS_V2 = (ROOT / "cgroup.controllers").exists()
PERIOD_MICROSECONDS = 100_000
TIMEOUT_SECONDS = 30.0


def hierarchies() -> list[Path]:
    """Return the top folder of each hierarchy."""
    if IS_V2:
        return [ROOT]
    return sorted({file.parent.resolve() for file in ROOT.glob("*/cgroup.procs")})


def folder(controller: str, group: str = "") -> Path:
    """Return the folder with a group's files for a controller, such as `memory` or `cpu`."""
    return ROOT / group if IS_V2 else ROOT / controller / group


def has(controller: str) -> bool:
    """Return whether we can create groups with this controller."""
    if IS_V2 and controller not in (ROOT / "cgroup.controllers").read_text().split():
        return False
    return os.access(folder(controller) / "cgroup.procs", os.W_OK)


def prepare() -> None:
    """Let new groups use all controllers. Call this before you start a container runtime.

    In version 2, a group with processes cannot pass controllers on. The machine's top group is
    exempt, but a container's is not. So this moves a container's processes into the group `init`.
    """
    if not IS_V2:
        return
    is_container = (ROOT / "cgroup.type").exists()
    end = time.monotonic() + TIMEOUT_SECONDS
    while True:
        if is_container:
            (ROOT / "init").mkdir(exist_ok=True)
            for pid in processes(ROOT):
                move(pid, ROOT / "init")
        try:
            _pass_controllers_on(ROOT)
            return
        except OSError as error:
            # A process may have started a child before we moved it.
            if error.errno != errno.EBUSY or time.monotonic() > end:
                raise
        time.sleep(0.01)


def _pass_controllers_on(parent: Path) -> None:
    names = (parent / "cgroup.controllers").read_text().split()
    (parent / "cgroup.subtree_control").write_text(" ".join(f"+{name}" for name in names))


def create(group: str) -> None:
    """Create a group in each hierarchy, after `prepare`. Its parent must exist."""
    for hierarchy in hierarchies():
        new = hierarchy / group
        new.mkdir(exist_ok=True)
        if IS_V2:
            _pass_controllers_on(new.parent)
        elif (new / "cpuset.cpus").exists():
            for name in ("cpuset.cpus", "cpuset.mems"):
                (new / name).write_text((new.parent / name).read_text())


def remove(group: str) -> None:
    """Remove a group with its subgroups, as soon as their processes have ended."""
    end = time.monotonic() + TIMEOUT_SECONDS
    for hierarchy in hierarchies():
        for path, _, _ in os.walk(hierarchy / group, topdown=False):
            while os.path.exists(path):
                try:
                    os.rmdir(path)
                except OSError:
                    if time.monotonic() > end:
                        raise
                    time.sleep(0.01)


def processes(place: Path) -> list[int]:
    """Return the PIDs in the group with this folder."""
    pids = (place / "cgroup.procs").read_text().split()
    # Version 2 lists a process outside our PID namespace as 0.
    return [int(pid) for pid in pids if pid != "0"]


def move(pid: int, place: Path) -> None:
    """Move a process into the group with this folder, unless the process has ended."""
    with contextlib.suppress(ProcessLookupError):
        (place / "cgroup.procs").write_text(str(pid))


def limit_memory(group: str, size: int) -> None:
    """Let the kernel kill a process if the group needs more bytes than this, and forbid swap."""
    place = folder("memory", group)
    (place / ("memory.max" if IS_V2 else "memory.limit_in_bytes")).write_text(str(size))
    swap = place / ("memory.swap.max" if IS_V2 else "memory.swappiness")
    if swap.exists():
        swap.write_text("0")


def limit_cpu(group: str, cpus: float) -> None:
    """Limit a group's CPU time. 0.1 is a tenth of one CPU."""
    place = folder("cpu", group)
    quota = round(cpus * PERIOD_MICROSECONDS)
    if IS_V2:
        (place / "cpu.max").write_text(f"{quota} {PERIOD_MICROSECONDS}")
    else:
        (place / "cpu.cfs_period_us").write_text(str(PERIOD_MICROSECONDS))
        (place / "cpu.cfs_quota_us").write_text(str(quota))


def peak_bytes(group: str) -> int:
    """Return a group's peak memory, including the page cache. Version 2 needs Linux 5.19."""
    name = "memory.peak" if IS_V2 else "memory.max_usage_in_bytes"
    return int((folder("memory", group) / name).read_text())


def cpu_statistics(group: str) -> dict[str, int]:
    """Return the counters in a group's `cpu.stat`, such as `nr_throttled`."""
    lines = (folder("cpu", group) / "cpu.stat").read_text().splitlines()
    return {name: int(value) for name, value in map(str.split, lines)}

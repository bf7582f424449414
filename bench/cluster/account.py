"""Separates the CPU time of the cluster and the benchmark from that of other programs on the
machine.

Figures from a busy machine are not reliable, so each run reports how much CPU time other programs
took. This includes the time that the hypervisor took. It also includes the kernel's work on
packets, so a few percent are normal on an otherwise idle machine.
"""

from __future__ import annotations

import contextlib
import os
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple, TypeVar

from bench import store
from tests.cluster.bed import Cluster
from tools.cluster.settings import CONTROL_GROUPS, control_group

CPU = CONTROL_GROUPS / "cpuacct"
# The machine is quiet if other programs use at most MAX_BUSY_PERCENT percent of its CPU time during
# QUIET_SECONDS seconds. We wait at most TIMEOUT_SECONDS seconds for this.
MAX_BUSY_PERCENT, QUIET_SECONDS, TIMEOUT_SECONDS = 10.0, 3.0, 600.0
# After this many tries, a result counts even if the machine was not quiet.
MAX_TRIES = 3

T = TypeVar("T")


@contextlib.contextmanager
def kept(cluster: Cluster) -> Iterator[None]:
    """Move the cluster and this process into the cluster's control group, which counts their CPU
    time."""
    before = next(
        line.rpartition(":")[2]
        for line in Path("/proc/self/cgroup").read_text().splitlines()
        if "cpuacct" in line.split(":")[1].split(",")
    )
    group = CPU / control_group() / "own"
    group.mkdir(exist_ok=True)
    space = os.readlink(f"/proc/{cluster.first}/ns/pid")
    for folder in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            inside = os.readlink(folder / "ns" / "pid") == space
            # The pods already belong to the cluster's control group.
            if inside and "/kubepods" not in (folder / "cgroup").read_text():
                move(int(folder.name), group)
    move(os.getpid(), group)
    try:
        yield
    finally:
        move(os.getpid(), CPU / before.lstrip("/"))


def move(pid: int, group: Path) -> None:
    """Move a process into a group. Its future children start there, too."""
    (group / "cgroup.procs").write_text(str(pid))


class Account(NamedTuple):
    """The CPU time used until one moment, both by the whole machine and by the cluster with the
    benchmark."""

    jiffies: list[int]
    at: float
    own: float

    def others(self) -> float:
        """Return the percentage of the machine's CPU time that other programs used since this
        moment."""
        now = account()
        busy, _ = store.spent(self.jiffies)
        cores = os.cpu_count() or 1
        return max(0.0, busy - (now.own - self.own) / (now.at - self.at) / cores) * 100


def account() -> Account:
    """Return the current counters."""
    own = int((CPU / control_group() / "cpuacct.usage").read_text()) / 1e9
    return Account(store.jiffies(), time.monotonic(), own)


def quiet() -> None:
    """Wait until the machine is quiet, but at most `TIMEOUT_SECONDS` seconds.

    If it is still busy then, the measurement starts anyway, and the results show how busy the
    machine was.
    """
    end = time.monotonic() + TIMEOUT_SECONDS
    while time.monotonic() < end:
        before = account()
        time.sleep(QUIET_SECONDS)
        if before.others() <= MAX_BUSY_PERCENT:
            return


def undisturbed(measure: Callable[[], T], others: Callable[[T], float]) -> T:
    """Call `measure` until the machine is quiet during a call, but at most three times.

    Return the last result. For each result, `others` returns the percentage of CPU time that other
    programs used during the measurement.
    """
    for _ in range(MAX_TRIES - 1):
        found = measure()
        if others(found) <= MAX_BUSY_PERCENT:
            return found
    return measure()

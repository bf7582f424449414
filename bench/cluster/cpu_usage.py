"""Separates the CPU time of the cluster and the benchmark from that of other programs on the
machine.

Figures from a busy machine are not reliable, so each run reports how much CPU time other programs
took. This includes the time that the hypervisor took. It also includes the kernel's work on
packets, so a few percent are normal on an otherwise idle machine.
"""

import contextlib
import os
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from bench import store
from harness.cluster.helpers import Cluster
from tools import cgroups
from tools.cluster.settings import control_group

# The machine is quiet if other programs use at most MAX_BUSY_PERCENT percent of its CPU time during
# QUIET_SECONDS seconds. We wait at most TIMEOUT_SECONDS seconds for this.
MAX_BUSY_PERCENT, QUIET_SECONDS, TIMEOUT_SECONDS = 10.0, 3.0, 600.0
# After this many tries, a result counts even if the machine was not quiet.
MAX_TRIES = 3


@contextlib.contextmanager
def in_cluster_cgroup(cluster: Cluster) -> Iterator[None]:
    """Move the cluster and this process into the cluster's control group, which counts their CPU
    time."""
    before = cgroups.folder("cpuacct", cgroups.own_group("cpuacct"))
    group = cgroups.folder("cpuacct", f"{control_group()}/own")
    group.mkdir(exist_ok=True)
    space = os.readlink(f"/proc/{cluster.first}/ns/pid")
    for folder in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            inside = os.readlink(folder / "ns" / "pid") == space
            # The pods already belong to the cluster's control group.
            if inside and "/kubepods" not in (folder / "cgroup").read_text():
                cgroups.move(int(folder.name), group)
    cgroups.move(os.getpid(), group)
    try:
        yield
    finally:
        cgroups.move(os.getpid(), before)


class CpuCounters(NamedTuple):
    """The CPU time used until one moment, both by the whole machine and by the cluster with the
    benchmark."""

    jiffies: list[int]
    at: float
    own: float

    def others(self) -> float:
        """Return the percentage of the machine's CPU time that other programs used since this
        moment."""
        now = read_counters()
        busy, _ = store.spent(self.jiffies)
        cores = os.cpu_count() or 1
        return max(0.0, busy - (now.own - self.own) / (now.at - self.at) / cores) * 100


def read_counters() -> CpuCounters:
    """Return the current counters."""
    own = cgroups.cpu_seconds(control_group())
    return CpuCounters(store.jiffies(), time.monotonic(), own)


def quiet() -> None:
    """Wait until the machine is quiet, but at most `TIMEOUT_SECONDS` seconds.

    If it is still busy then, the measurement starts anyway, and the results show how busy the
    machine was.
    """
    end = time.monotonic() + TIMEOUT_SECONDS
    while time.monotonic() < end:
        before = read_counters()
        time.sleep(QUIET_SECONDS)
        if before.others() <= MAX_BUSY_PERCENT:
            return


def undisturbed[T](measure: Callable[[], T], others: Callable[[T], float]) -> T:
    """Call `measure` until the machine is quiet during a call, but at most three times.

    Return the last result. For each result, `others` returns the percentage of CPU time that other
    programs used during the measurement.
    """
    for _ in range(MAX_TRIES - 1):
        found = measure()
        if others(found) <= MAX_BUSY_PERCENT:
            return found
    return measure()

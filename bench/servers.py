"""Whether the guides' lines are safe under each common server, in many starts.

A fork that races with a thread fails only now and then, so a single start proves little.
"""

import contextlib
import tempfile
from collections.abc import Iterator
from pathlib import Path

from bench.competitors import InstalledPrograms
from bench.results import Goal, Row
from harness.monitor.servers import SERVERS, Server

STARTS, QUICK_STARTS = 20, 2
STEPS = (
    "all workers answer",
    "the monitor reports",
    "after a reload: all answer",
    "after a reload: it reports",
)


def passed_steps(name: str) -> int:
    """Start a server once, and return how many steps pass before the first failure."""
    passed = 0
    with (
        tempfile.TemporaryDirectory(prefix="bench-server-") as folder,
        Server(name, Path(folder)) as server,
        contextlib.suppress(AssertionError),
    ):
        workers = server.wait_for_workers()
        passed += 1
        server.wait_for_monitor(workers)
        passed += 1
        server.reload(workers)
        workers = server.wait_for_workers(old=workers)
        passed += 1
        server.wait_for_monitor(workers)
        passed += 1
    return passed


def measure(_installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Yield a row for each server. A sample is 1 if a start has not passed that step."""
    for name in SERVERS:
        starts = [passed_steps(name) for _ in range(QUICK_STARTS if quick else STARTS)]
        failures = {
            step: [float(passed <= index) for passed in starts] for index, step in enumerate(STEPS)
        }
        goal = Goal(0, subject=STEPS[-1], figure="max")
        yield Row(f"servers/{name}", name, "failures", failures, goal)

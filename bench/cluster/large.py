"""The peak memory and the CPU time of `lint`, `graph` and `why` in a cluster of 5,000 pods.

The API server is simulated, but kubectl is real. A command's figures include its runs of kubectl.
"""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import NamedTuple

from bench.competitors import GATE, InstalledPrograms
from bench.launch import Failed
from bench.results import Goal, Row
from harness.cluster.helpers import Object
from tools.cluster.settings import BIN

from . import simulated_objects
from .simulated_server import Api, serving

PODS = 5000
SAMPLE_SECONDS = 0.05
KUBECTL = "kubectl get -o json"
PRECHECK = str(Path(sys.executable).with_name("precheck"))
GATE_LOG = "waiting: postgresql://app@{0}:5432/shop: {0}:5432 refused the connection [refused]\n"


@dataclass(frozen=True)
class Command:
    """A command line. A run counts only if its output contains `evidence`."""

    title: str
    words: Sequence[str]
    evidence: str
    status: int = 0
    scope: str = ""


class Cost(NamedTuple):
    """The peak memory and the CPU time of a process with its children."""

    mebibytes: float
    seconds: float


GET = Command(
    KUBECTL,
    ("kubectl", "get", "deployments,pods,services,configmaps", "-A", "--output=json"),
    '"name": "app9x27"',
)
LINT = Command("lint -A", (PRECHECK, "lint", "-A"), "checked 1500 workloads")
GRAPH = Command("graph -A", (PRECHECK, "graph", "-A"), "app49x27")
WHY = Command("why NAME", (PRECHECK, "why", "app0x20", "-n", "shared"), "memory for db0", status=1)
WHY_ALL = Command("why -A", (PRECHECK, "why", "-A"), "for one reason", status=1)


def measure(_installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Yield the memory and the CPU time of each command, beside those of `kubectl get`."""
    teams, rounds = PODS // simulated_objects.PODS_PER_TEAM, 1 if quick else 3
    yield from compare((LINT, GRAPH), simulated_objects.healthy(teams), rounds)
    yield from compare((WHY,), simulated_objects.stuck(teams), rounds)
    # The time should grow no faster than the number of pods.
    for count in (teams // 5, teams):
        command = replace(WHY_ALL, scope=f" with {count * simulated_objects.PODS_PER_TEAM:,} pods")
        objects = simulated_objects.stuck_everywhere(count)
        yield from compare((command,), objects, rounds, "db0.team0.svc")


def compare(
    commands: Sequence[Command], objects: Iterable[Object], rounds: int, database: str = "db0"
) -> Iterator[Row]:
    """Yield two rows for each command. The commands and kubectl take turns on the same objects."""
    costs: dict[Command, list[Cost]] = {command: [] for command in (*commands, GET)}
    with serving(Api(objects, GATE_LOG.format(database))) as variables:
        env = {**os.environ, **variables, "PATH": f"{BIN}:{os.environ['PATH']}"}
        for command in list(costs) * rounds:
            costs[command].append(cost_of(command, env))
    for command in commands:
        both = {GATE: costs[command], KUBECTL: costs[GET]}
        memory = {name: [cost.mebibytes for cost in runs] for name, runs in both.items()}
        cpu = {name: [cost.seconds for cost in runs] for name, runs in both.items()}
        key, title = f"large/{command.title}{command.scope}", f"`{command.title}`{command.scope}"
        yield Row(f"{key}/memory", f"{title}: peak memory", "MiB", memory, Goal(0.4, KUBECTL))
        yield Row(f"{key}/cpu", f"{title}: CPU time", "s", cpu)


def cost_of(command: Command, env: dict[str, str]) -> Cost:
    """Run a command. Raise Failed if its result is wrong."""
    with tempfile.TemporaryFile("w+") as file:
        before, peak = os.times(), 0.0
        process = subprocess.Popen(command.words, stdout=file, stderr=file, env=env)
        while process.poll() is None:
            peak = max(peak, memory_of(process.pid))
            time.sleep(SAMPLE_SECONDS)
        after = os.times()
        file.seek(0)
        output = file.read()
    if process.returncode != command.status or command.evidence not in output:
        raise Failed(f"{command.title} exited with {process.returncode}: {output[-500:]}")
    user = after.children_user - before.children_user
    return Cost(peak, user + after.children_system - before.children_system)


def memory_of(pid: int) -> float:
    """Return the anonymous memory that a process and its runs of kubectl have now, in MiB."""
    total = 0.0
    # A thread or a child may end at any time. The next sample follows soon.
    with suppress(OSError):
        total += _anonymous_memory(pid)
        for children in Path(f"/proc/{pid}/task").glob("*/children"):
            for child in map(int, children.read_text().split()):
                # Until a child has become kubectl, it shows its parent's memory.
                if Path(f"/proc/{child}/comm").read_text() == "kubectl\n":
                    total += _anonymous_memory(child)
    return total


def _anonymous_memory(pid: int) -> float:
    """Return the MiB of a process, without its program's file. It has none after its exit."""
    for line in Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("RssAnon:"):
            return int(line.split()[1]) / 1024
    return 0.0

"""The peak memory and the CPU time of `why -A` in clusters of 1,000 and 5,000 pods.

The API server is simulated, but kubectl is real. A command's figures include its runs of kubectl.
"""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from itertools import product
from pathlib import Path
from typing import NamedTuple

from bench.competitors import GATE, Programs
from bench.launch import Failed
from bench.results import Goal, Row
from tools.cluster.settings import BIN

from . import simulated_objects
from .simulated_server import Api, serving

FEW_PODS, MANY_PODS = 1000, 5000
SAMPLE_SECONDS = 0.05
KUBECTL = "kubectl get -o json"
PRECHECK = str(Path(sys.executable).with_name("precheck"))
ADDRESS = f"{simulated_objects.DATABASE}:5432"
GATE_LOG = f"waiting: postgresql://app@{ADDRESS}/shop: {ADDRESS} refused the connection [refused]\n"


@dataclass(frozen=True)
class Command:
    """A command line. A run counts only if its output contains `evidence`."""

    title: str
    words: Sequence[str]
    evidence: str
    status: int = 0


class Cost(NamedTuple):
    """The peak memory and the CPU time of a process with its children."""

    mebibytes: float
    seconds: float


GET = Command(
    KUBECTL,
    ("kubectl", "get", "deployments,pods,services,configmaps", "-A", "--output=json"),
    '"name": "app9x27"',
)
WHY = Command(GATE, (PRECHECK, "why", "-A"), "for one reason", status=1)


def measure(_programs: Programs, *, quick: bool) -> Iterator[Row]:
    """Yield the costs of `why -A` and `kubectl get`, and how they grow with the cluster."""
    cpu = {}
    for pods, costs in compare(rounds=1 if quick else 5).items():
        memory = {name: [cost.mebibytes for cost in runs] for name, runs in costs.items()}
        times = {name: [cost.seconds for cost in runs] for name, runs in costs.items()}
        cpu[pods] = Row(f"large/{pods}/cpu", "s", times)
        yield cpu[pods]
        yield Row(f"large/{pods}/memory", "MiB", memory)
    growth = {
        name: [cpu[MANY_PODS].figure(name) / cpu[FEW_PODS].figure(name)] for name in (GATE, KUBECTL)
    }
    yield Row("large/growth", "times", growth, Goal(MANY_PODS / FEW_PODS))


def compare(rounds: int) -> dict[int, dict[str, list[Cost]]]:
    """Return the costs of both commands for each number of pods.

    The sizes take turns, too. Otherwise, a change in the machine's speed would count as growth.
    """
    with _cluster(FEW_PODS) as few, _cluster(MANY_PODS) as many:
        clusters = {FEW_PODS: few, MANY_PODS: many}
        costs: dict[int, dict[str, list[Cost]]] = {
            pods: {GATE: [], KUBECTL: []} for pods in clusters
        }
        for _, command, pods in product(range(rounds), (WHY, GET), clusters):
            costs[pods][command.title].append(cost_of(command, clusters[pods]))
    return costs


@contextmanager
def _cluster(pods: int) -> Iterator[dict[str, str]]:
    """Serve a cluster of this size. Yield the environment for its clients."""
    objects = simulated_objects.stuck(pods // simulated_objects.PODS_PER_TEAM)
    with serving(Api(objects, GATE_LOG)) as variables:
        yield {**os.environ, **variables, "PATH": f"{BIN}:{os.environ['PATH']}"}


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

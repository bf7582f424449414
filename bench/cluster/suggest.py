"""`python -m bench.cluster.suggest`: compare suggested gates with hand-written ones and with none.

It starts its own cluster, and rewrites its page after each run.
"""

from __future__ import annotations

import argparse
import random
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack
from dataclasses import dataclass, field
from itertools import product
from pathlib import Path

import tools.cluster.airflow
from bench import pages
from tests.cluster.bed import Cluster, Namespace, Object
from tests.cluster.suggested import example, repository
from tests.cluster.test_flux import Shop
from tools.cluster.__main__ import missing, pid
from tools.cluster.flux import Flux
from tools.cluster.settings import BIN

from . import airflow
from .account import account
from .place import running_cluster
from .stories import HDFS, new_namespace, wanted
from .ways import pod_spec

STORIES = ("mysql", "hdfs", "airflow")
NONE, WRITTEN, SUGGESTED = WAYS = ("none", "hand-written", "suggested")
FLUX = "Flux"
PAUSE_SECONDS, SETTLE_SECONDS, TIMEOUT_SECONDS = 2, 5, 400
INTRODUCTION = f"""\
# Suggested gates on a real cluster

`python -m bench.cluster.suggest` starts three examples with no gates, with their hand-written \
gates, and with those of [`precheck suggest`](../suggest.md). Flux applies all objects at once. \
With a seed, kubectl applies them in a random order, {PAUSE_SECONDS} s apart.

The time runs from the first object until all pods are Ready and all Jobs are complete. Airflow \
must also finish a task. In all runs, Jobs may retry, and Airflow has no monitor. A failed pod of \
a Job counts as a restart. Each cell is one run.
"""


@dataclass
class Run:
    """One start. `failures` has the name and the last error of each failed container, by its ID."""

    seconds: float | None = None
    restarts: int = 0
    failures: dict[str, tuple[str, str]] = field(default_factory=dict)
    others_percent: float = 0.0

    def __str__(self) -> str:
        """Return the cell for the table."""
        took = f"{self.seconds:.0f} s" if self.seconds else f"not up in {TIMEOUT_SECONDS} s"
        return f"{self.restarts} / {took}"


def main() -> None:
    """Run each example in each order with each kind of gate."""
    parser = argparse.ArgumentParser(prog="bench.cluster.suggest", description=__doc__)
    parser.add_argument("--seeds", type=int, default=3, help="the number of random orders")
    parser.add_argument("--only", action="append", choices=STORIES, help="run only this example")
    parser.add_argument("--output", type=Path, default=pages.OUTPUT / "suggest.md")
    options = parser.parse_args()
    if reason := missing() or (pid() and "one is running; stop it with `make cluster-down`"):
        sys.exit(f"cannot start a cluster: {reason}")
    orders = [*(f"seed {seed + 1}" for seed in range(options.seeds)), FLUX]
    runs: dict[tuple[str, str, str], Run] = {}
    with running_cluster() as cluster, Flux(cluster.inside()) as flux:
        for image in (*HDFS.images, tools.cluster.airflow.image()):
            cluster.load(image)
        before = pages.jiffies()
        for order, story, way in product(orders, options.only or STORIES, WAYS):
            runs[story, order, way] = run = play(cluster, flux, story, order, way)
            print(story, order, way, run, set(run.failures.values()), flush=True)
            options.output.write_text(f"{page(runs)} {pages.noise(before)}\n")


def play(cluster: Cluster, flux: Flux, story: str, order: str, way: str) -> Run:
    """Start an example in a new namespace."""
    with ExitStack() as cleanup:
        namespace = cleanup.enter_context(
            airflow.with_volume(cluster) if story == "airflow" else new_namespace(cluster, story)
        )
        removed = ("monitor",) if way == WRITTEN else ("monitor", "precheck")
        objects = example(story, namespace, without=removed)
        for spec in (resource["spec"] for resource in objects if pod_spec(resource)):
            spec.pop("backoffLimit", None)
            spec["template"]["spec"]["terminationGracePeriodSeconds"] = 1
        files = repository(objects, namespace, suggests=way == SUGGESTED)
        objects = built(files, namespace)
        run, spent = Run(), account()
        if order == FLUX:
            shop = Shop(flux, namespace)
            shop.create()
            cleanup.callback(shop.delete)
            shop.push(1, files)
        else:
            for resource in random.Random(order).sample(objects, len(objects)):
                namespace.apply(resource)
                time.sleep(PAUSE_SECONDS)
                observe(namespace, run)
        while (now := time.monotonic() - spent.at) < (
            run.seconds or TIMEOUT_SECONDS
        ) + SETTLE_SECONDS:
            is_up = observe(namespace, run) >= wanted(objects) and not namespace.unready()
            is_up = is_up and (story != "airflow" or has_run_a_task(namespace))
            run.seconds = (run.seconds or now) if is_up else None
            time.sleep(1)
        if run.seconds is None:
            print(namespace.problems())
        run.others_percent = spent.others()
        return run


def built(files: dict[str, str], namespace: Namespace) -> list[Object]:
    """Return the objects of a kustomization, with the test images."""
    with tempfile.TemporaryDirectory() as folder:
        for name, text in files.items():
            Path(folder, name).parent.mkdir(exist_ok=True)
            Path(folder, name).write_text(text)
        result = Path(folder, "built.yaml")
        result.write_bytes(subprocess.check_output([BIN / "kustomize", "build", folder]))
        return namespace.rendered(result)


def has_run_a_task(namespace: Namespace) -> bool:
    """Return True if Airflow has finished a task."""
    return bool(airflow.sql(namespace, "SELECT 1 FROM task_instance WHERE state = 'success'"))


def observe(namespace: Namespace, run: Run) -> Counter[str]:
    """Record the restarts and their errors. Return the number of pods of each app."""
    pods = namespace.pods()
    run.restarts = sum(pod["status"]["phase"] == "Failed" for pod in pods)
    for pod, kind in product(pods, ("initContainerStatuses", "containerStatuses")):
        for status in pod["status"].get(kind, ()):
            run.restarts += status["restartCount"]
            is_current = "terminated" in status["state"]
            ended = status["state" if is_current else "lastState"].get("terminated", {})
            if ended.get("exitCode") and ended["containerID"] not in run.failures:
                where = (pod["metadata"]["name"], status["name"], f"--previous={not is_current}")
                log = namespace.kubectl("logs", *where, check=False)
                error = last_error(log.replace(namespace.name, "namespace"))
                run.failures[ended["containerID"]] = status["name"], error
    return Counter(pod["metadata"]["labels"]["app"] for pod in pods)


def last_error(log: str) -> str:
    """Return the last error in a log, or else its last line."""
    errors = re.findall(r"(?m)(?:\w*(?:Exception|Error):|ERROR|^put:).*", log)
    line = (errors or log.strip().splitlines() or ["no output"])[-1]
    return re.sub(r"\b10(\.\d+){3}\b", "IP", line).replace("`", "'").replace("|", "/")[:130].strip()


def page(runs: dict[tuple[str, str, str], Run]) -> str:
    """Return the results as Markdown."""
    lines = [INTRODUCTION, "## Restarts and time\n"]
    lines += [f"| example | order | {' | '.join(WAYS)} |", "| --- " * 5 + "|"]
    for story, order in sorted({key[:2] for key in runs}):
        cells = (str(runs.get((story, order, way), "")) for way in WAYS)
        lines.append(f"| {story} | {order} | {' | '.join(cells)} |")
    lines += ["\n## Why containers failed\n", "| example | gates | container | last error | seen |"]
    lines.append("| --- " * 5 + "|")
    failures = Counter(
        (story, way, *failure)
        for (story, _, way), run in runs.items()
        for failure in run.failures.values()
    )
    for (story, way, container, error), count in sorted(failures.items()):
        lines.append(f"| {story} | {way} | {container} | `{error}` | {count} |")
    others = [run.others_percent for run in runs.values()]
    lines.append(f"\nOther programs used {min(others):.0f} to {max(others):.0f}% of the CPU time.")
    return "\n".join(lines)


if __name__ == "__main__":
    main()

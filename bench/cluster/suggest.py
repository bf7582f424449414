"""`python -m bench.cluster.suggest`: compare suggested gates with hand-written ones and with none.

Flux applies an example at once, and kubectl applies it in random orders. HDFS also starts its
journal nodes last, and Airflow must finish a task. The suggested gates use the settings in
`tests/cluster/settings`. Each example gets its own cluster. The samples, and the error before each
restart, go to `bench/results/suggest.json`.
"""

from __future__ import annotations

import random
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import partial
from itertools import product
from pathlib import Path

import tools.cluster.airflow
from bench.results import Row
from bench.session import Session, parser
from tests.cluster.helpers import Cluster, Namespace, Object
from tests.cluster.suggested import example, repository
from tests.cluster.test_flux import Shop
from tools.cluster.__main__ import missing, pid
from tools.cluster.flux import Flux
from tools.cluster.settings import BIN

from . import airflow
from .cpu_usage import read_counters
from .environment import running_cluster
from .stories import HDFS, new_namespace, wanted
from .variants import pod_spec

STORIES = ("mysql", "hdfs", "airflow")
NONE, WRITTEN, SUGGESTED = VARIANTS = ("none", "hand-written", "suggested")
FLUX, JOURNAL_LAST = "Flux", "journal nodes last"
LATE_SECONDS = 44
PAUSE_SECONDS, SETTLE_SECONDS, TIMEOUT_SECONDS = 2, 5, 400


@dataclass
class Run:
    """One start. `failures` has the name and the last error of each failed container, by its ID."""

    seconds: float | None = None
    restarts: int = 0
    failures: dict[str, tuple[str, str]] = field(default_factory=dict)
    others_percent: float = 0.0


def main() -> int:
    """Run each example in each order with each kind of gate."""
    options = parser("bench.cluster.suggest", __doc__, STORIES).parse_args()
    if reason := missing() or (pid() and "one is running; run `python -m tools.cluster down`"):
        sys.exit(f"cannot start a cluster: {reason}")
    orders = [FLUX] if options.quick else ["seed 1", "seed 2", FLUX]
    session = Session("suggest", options)
    for story in session.chosen(STORIES):
        session.measure(story, f"Suggested gates: {story}", partial(measure, story, orders))
    return session.finish()


def measure(story: str, orders: list[str]) -> Iterator[Row]:
    """Yield the restarts and the times of an example. A start that does not come up has no time."""
    runs: dict[str, list[Run]] = {variant: [] for variant in VARIANTS}
    orders = [*orders, JOURNAL_LAST] if story == "hdfs" else orders
    with running_cluster() as cluster, Flux(cluster.inside()) as flux:
        for image in (*HDFS.images, tools.cluster.airflow.image()):
            cluster.load(image)
        for order, variant in product(orders, VARIANTS):
            runs[variant].append(start_example(cluster, flux, story, order, variant))
            print(story, order, variant, runs[variant][-1], flush=True)
    restarts = {variant: [float(run.restarts) for run in runs[variant]] for variant in VARIANTS}
    errors = Counter(
        f"{variant}, {name}: {error}"
        for variant in VARIANTS
        for run in runs[variant]
        for name, error in run.failures.values()
    )
    note = "\n".join(f"{count} x {error}" for error, count in errors.items())
    yield Row(f"suggest/{story}/restarts", "container restarts", "restarts", restarts, note=note)
    times = {variant: [run.seconds for run in runs[variant] if run.seconds] for variant in VARIANTS}
    yield Row(f"suggest/{story}/time", "time until all pods are Ready", "s", times, paired=False)


def start_example(cluster: Cluster, flux: Flux, story: str, order: str, variant: str) -> Run:
    """Start an example in a new namespace."""
    with ExitStack() as cleanup:
        namespace = cleanup.enter_context(
            airflow.with_volume(cluster) if story == "airflow" else new_namespace(cluster, story)
        )
        removed = ("monitor",) if variant == WRITTEN else ("monitor", "precheck", airflow.COPIER)
        objects = example(story, namespace, without=removed)
        for spec in (resource["spec"] for resource in objects if pod_spec(resource)):
            spec.pop("backoffLimit", None)
            spec["template"]["spec"]["terminationGracePeriodSeconds"] = 1
        files = repository(objects, namespace, story if variant == SUGGESTED else "")
        objects = built(files, namespace)
        run, spent = Run(), read_counters()
        if order == FLUX:
            shop = Shop(flux, namespace)
            shop.create()
            cleanup.callback(shop.delete)
            shop.push(1, files)
        elif order == JOURNAL_LAST:
            late = [item for item in objects if item["metadata"]["name"] == "journal"]
            namespace.apply(*(item for item in objects if item not in late))
            for _ in range(LATE_SECONDS // PAUSE_SECONDS):
                time.sleep(PAUSE_SECONDS)
                observe(namespace, run)
            namespace.apply(*late)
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
            print(namespace.evidence())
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
    return re.sub(r"\b10(\.\d+){3}\b", "IP", line)[:130].strip()


if __name__ == "__main__":
    sys.exit(main())

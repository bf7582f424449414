"""Runs Apache Airflow from `examples/kubernetes/airflow` in two variants: with our gates, and as
its chart does.

The variants differ only in their init containers. Each variant has two phases:

1. We apply all objects at once, and wait until a worker has run a task.
2. In a new namespace, we hold the migration back for longer than the chart waits.
"""

import contextlib
import copy
import os
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from datetime import datetime

import tools.cluster.airflow
from bench.competitors import GATE, InstalledPrograms
from bench.launch import Failed
from bench.results import MEBI, Goal, Row
from harness.cluster.helpers import EXAMPLES, Cluster, Namespace
from tools.cluster.settings import STATE

from .cpu_usage import quiet, read_counters
from .environment import running_cluster
from .gates import Sampler
from .outcome import Figures
from .stories import new_namespace, wanted
from .variants import Object, is_gate, pod_spec
from .watch import Watch

STORY = EXAMPLES / "airflow"
CHART = "Airflow's chart"
# The chart's init container and its default command.
WAITER = "wait-for-airflow-migrations"
WAIT = ("airflow", "db", "check-migrations", "--migration-wait-timeout=60")
# Our gates need this init container, so its cost counts, too.
COPIER = "copy-migrations"
# How long we hold the slow migration back.
HELD_SECONDS = 100
TIMEOUT_SECONDS = 900.0
RELEASE = "/tmp/release"
# The title and the unit of each figure.
FIGURES = {
    "ready": ("start: time until all pods are Ready", "s"),
    "task": ("start: time until a worker has finished a task", "s"),
    "failed": ("start: tasks that failed before that", "tasks"),
    "restarts": ("start: container restarts", "restarts"),
    "cpu": ("start: CPU time of the waiting containers", "s"),
    "peak": ("start: peak memory of the largest waiting container", "MiB"),
    "slow-restarts": ("slow migration: container restarts", "restarts"),
    "slow-cpu": ("slow migration: CPU time of the waiting containers", "s"),
    "slow-late": ("slow migration: time from its end until the scheduler's container starts", "s"),
    "others": ("share of the CPU that other programs used", "%"),
}


def measure(_installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Run both variants on the same cluster. With `quick`, do not wait for a quiet machine."""
    image = tools.cluster.airflow.image()
    outcomes: dict[str, Figures] = {GATE: {}, CHART: {}}
    with running_cluster() as cluster:
        cluster.load(image)
        for variant, outcome in outcomes.items():
            if not quick:
                quiet()
            spent = read_counters()
            with prepared(cluster, variant) as (namespace, objects, watch):
                start(namespace, objects, watch, outcome)
            with prepared(cluster, variant) as (namespace, objects, watch):
                slow_migration(namespace, objects, watch, outcome)
            outcome["others"] = spent.others()
            print(f"  airflow, {variant}: {outcome}", file=sys.stderr, flush=True)
    yield from rows(outcomes)


def rows(outcomes: dict[str, Figures]) -> Iterator[Row]:
    """Yield a row for each figure."""
    for key, (title, unit) in FIGURES.items():
        samples = {variant: [outcome[key]] for variant, outcome in outcomes.items()}
        goals = [Goal(0, figure="max")] if key in ("restarts", "slow-restarts") else []
        yield Row(f"airflow/{key}", title, unit, samples, *goals)


def as_in_the_chart(objects: list[Object]) -> list[Object]:
    """Return the objects with the chart's init container instead of our gates and the monitor.

    The chart's migration has no init container. The image's entry point waits for the database.
    """
    made = copy.deepcopy(objects)
    for resource in made:
        spec = pod_spec(resource)
        if spec and spec.pop("initContainers", None) and resource["kind"] != "Job":
            (main,) = spec["containers"]
            same = {key: main[key] for key in ("image", "envFrom")}
            spec["initContainers"] = [{"name": WAITER, "args": list(WAIT), **same}]
    return made


@contextlib.contextmanager
def with_volume(cluster: Cluster) -> Iterator[Namespace]:
    """Yield a new namespace with a volume for the database."""
    with (
        tempfile.TemporaryDirectory(dir=STATE) as folder,
        new_namespace(cluster, "airflow") as namespace,
    ):
        os.chown(folder, 999, 999)
        spec = {
            "capacity": {"storage": "1Gi"},
            "accessModes": ["ReadWriteOnce"],
            "hostPath": {"path": folder},
            "claimRef": {"namespace": namespace.name, "name": "data-postgres-0"},
        }
        metadata = {"name": namespace.name}
        namespace.apply(
            {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": metadata, "spec": spec}
        )
        yield namespace


@contextlib.contextmanager
def prepared(cluster: Cluster, variant: str) -> Iterator[tuple[Namespace, list[Object], Watch]]:
    """Yield a new namespace with a volume for the database, the objects of a variant, and a watch
    on the pods."""
    with (
        with_volume(cluster) as namespace,
        Watch(
            cluster,
            namespace.name,
            lambda container: is_gate(container) or container["name"] in (WAITER, COPIER),
        ) as watch,
    ):
        objects = namespace.rendered(STORY)
        # The worker's long grace period would delay the end of the namespace.
        for resource in objects:
            (pod_spec(resource) or {}).pop("terminationGracePeriodSeconds", None)
        yield namespace, objects if variant == GATE else as_in_the_chart(objects), watch


def start(namespace: Namespace, objects: list[Object], watch: Watch, outcome: Figures) -> None:
    """Measure a new installation."""
    with Sampler() as sampler:
        began = time.time()
        namespace.apply(*objects)
        ready = watch.until(wanted(objects), TIMEOUT_SECONDS)
    used = sampler.used(watch.pods.gates)
    outcome.update(
        ready=ready - began,
        task=next_task(namespace, began) - began,
        failed=int(sql(namespace, "SELECT count(*) FROM task_instance WHERE state = 'failed'")),
        restarts=watch.pods.restarts(),
        cpu=sum(usage.cpu for usage in used),
        peak=max(usage.peak for usage in used) * MEBI,
    )


def slow_migration(
    namespace: Namespace, objects: list[Object], watch: Watch, outcome: Figures
) -> None:
    """Measure a migration that takes longer than the chart waits.

    Fail if a pod does not wait for it.
    """
    (job,) = [resource for resource in objects if resource["kind"] == "Job"]
    words = job["spec"]["template"]["spec"]["containers"][0]["args"]
    words[-1] = f"until [ -e {RELEASE} ]; do sleep 1; done; {words[-1]}"
    with Sampler() as sampler:
        namespace.apply(*objects)
        watch.until(Counter(postgres=1, migrate=1), TIMEOUT_SECONDS)
        time.sleep(HELD_SECONDS)
        for app in ("api-server", "scheduler", "dag-processor", "worker"):
            if namespace.pod(app)["status"]["phase"] != "Pending":
                raise Failed(f"{app} did not wait for the migration")
        name = f"job/{job['metadata']['name']}"
        namespace.kubectl("exec", name, "--container=migrate", "--", "touch", RELEASE)
        ended = reached(namespace, "migrate", "terminated", "finishedAt")
        started = reached(namespace, "scheduler", "running", "startedAt")
    outcome["slow-restarts"] = watch.pods.restarts()
    outcome["slow-cpu"] = sum(usage.cpu for usage in sampler.used(watch.pods.gates))
    outcome["slow-late"] = started - ended


def next_task(namespace: Namespace, since: float) -> float:
    """Wait until a worker has finished a task that started after `since`.

    Return when it finished.
    """
    query = (
        "SELECT extract(epoch FROM min(end_date)) FROM task_instance WHERE state = 'success'"
        f" AND hostname LIKE 'worker-%' AND start_date > to_timestamp({since})"
    )
    return float(awaited(lambda: sql(namespace, query), "no worker has finished a task", namespace))


def sql(namespace: Namespace, query: str) -> str:
    """Return the result of a query in Airflow's database."""
    psql = ("psql", "--host=127.0.0.1", "--username=airflow", "-At", f"--command={query}")
    return namespace.kubectl("exec", "postgres-0", "--", *psql).strip()


def reached(namespace: Namespace, app: str, state: str, field: str) -> float:
    """Wait until the app's container is in a state. Return the time in this field of the state."""

    def read() -> str:
        (status,) = namespace.pod(app)["status"]["containerStatuses"]
        return str(status["state"].get(state, {}).get(field, ""))

    text = awaited(read, f"the container {app} is not {state}", namespace)
    return datetime.fromisoformat(text).timestamp()


def awaited(read: Callable[[], str], problem: str, namespace: Namespace) -> str:
    """Return the first result of `read` that is not empty. Long pauses leave the CPU to Airflow."""
    end = time.monotonic() + TIMEOUT_SECONDS
    while not (found := read()):
        if time.monotonic() > end:
            raise Failed(f"{problem} after {TIMEOUT_SECONDS:.0f} s: {namespace.evidence()}")
        time.sleep(2)
    return found

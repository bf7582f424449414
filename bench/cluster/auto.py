"""`python -m bench.cluster.auto`: start real applications before their servers.

Miniflux and Airflow start once without any gate, and once with only the annotation for `auto`. The
samples, and the error before each restart, go to `bench/results/auto.json`.
"""

import re
import sys
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import partial
from itertools import product

import tools.cluster.airflow
from bench.launch import Failed
from bench.results import Row
from bench.session import Session, parser
from harness.cluster.helpers import Cluster, Namespace, Object, new
from harness.cluster.policy import installed
from service_precheck.arguments import WAIT_FOR
from tools.cluster import cloudnative_pg
from tools.cluster.__main__ import missing, pid
from tools.cluster.images import REGISTRY
from tools.servers import golang

from . import airflow
from .environment import running_cluster
from .variants import pod_spec

STORIES = ("miniflux", "airflow")
NONE, AUTO = VARIANTS = ("none", "auto")
SERVERS = ("postgres", "redis")
LATE_SECONDS = 120
PAUSE_SECONDS, TIMEOUT_SECONDS = 3, 900


@dataclass
class Run:
    """One start. `failures` has the name and the last error of each failed container, by its ID."""

    restarts: int = 0
    failures: dict[str, tuple[str, str]] = field(default_factory=dict)


def main() -> int:
    """Start each application with each variant."""
    options = parser("bench.cluster.auto", __doc__, STORIES).parse_args()
    if reason := missing() or (pid() and "one is running; run `python -m tools.cluster down`"):
        sys.exit(f"cannot start a cluster: {reason}")
    golang.miniflux()
    session = Session("auto", options)
    for story in session.chosen(STORIES):
        session.measure(story, f"Late servers: {story}", partial(measure, story))
    return session.finish()


def measure(story: str) -> Iterator[Row]:
    """Yield the restarts of an application, with their errors as a note."""
    with running_cluster() as cluster:
        cluster.load(tools.cluster.airflow.image())
        cluster.load(cloudnative_pg.miniflux_archive())
        runs = {variant: start(cluster, story, variant) for variant in VARIANTS}
    restarts = {variant: [float(run.restarts)] for variant, run in runs.items()}
    errors = Counter(
        f"{variant}, {name}: {error}"
        for variant, run in runs.items()
        for name, error in run.failures.values()
    )
    note = "\n".join(f"{count} x {error}" for error, count in errors.items())
    yield Row(f"auto/{story}/restarts", "container restarts", "restarts", restarts, note=note)


def start(cluster: Cluster, story: str, variant: str) -> Run:
    """Start an application in a new namespace, and its servers later. Raises Failed."""
    with airflow.with_volume(cluster) as namespace, installed(namespace):
        objects = namespace.rendered(airflow.STORY)
        namespace.apply(*(item for item in objects if not pod_spec(item)))
        workloads = list(filter(pod_spec, objects))
        servers = [item for item in workloads if item["metadata"]["name"] in SERVERS]
        clients = [item for item in workloads if item not in servers]
        if story == "miniflux":
            clients = [miniflux()]
        for template in (item["spec"]["template"] for item in clients):
            template["spec"] |= {"initContainers": [], "terminationGracePeriodSeconds": 1}
            template["metadata"]["annotations"] = {WAIT_FOR: "auto"} if variant == AUTO else {}

        run, began = Run(), time.monotonic()
        namespace.apply(*clients)
        while time.monotonic() < began + LATE_SECONDS:
            time.sleep(PAUSE_SECONDS)
            observe(namespace, run)
        namespace.apply(*servers)
        while not is_up(namespace, story):
            if time.monotonic() > began + TIMEOUT_SECONDS:
                raise Failed(f"{story} does not come up: {namespace.evidence()}")
            time.sleep(PAUSE_SECONDS)
            observe(namespace, run)
        return run


def miniflux() -> Object:
    """Return a Deployment that uses the database of the example for Airflow."""
    url = "postgres://airflow:postgres-secret@postgres/airflow?sslmode=disable"
    variables = {"DATABASE_URL": url, "RUN_MIGRATIONS": "1", "LISTEN_ADDR": "0.0.0.0:8080"}
    container = {
        "name": "miniflux",
        "image": f"{REGISTRY}/{cloudnative_pg.MINIFLUX}",
        "env": [{"name": name, "value": value} for name, value in variables.items()],
        "readinessProbe": {"httpGet": {"path": "/readiness", "port": 8080}},
    }
    labels = {"app": "miniflux"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
    spec = {"selector": {"matchLabels": labels}, "template": template}
    return new("Deployment", "miniflux", "apps/v1", spec=spec)


def is_up(namespace: Namespace, story: str) -> bool:
    """Return True if all pods are ready. Airflow must also have finished a task."""
    if namespace.unready():
        return False
    query = "SELECT 1 FROM task_instance WHERE state = 'success'"
    return story != "airflow" or bool(airflow.sql(namespace, query))


def observe(namespace: Namespace, run: Run) -> None:
    """Record the restarts and their errors."""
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


def last_error(log: str) -> str:
    """Return the last error in a log, or else its last line."""
    errors = re.findall(r"(?m)(?:\w*(?:Exception|Error):|ERROR|^put:).*", log)
    line = (errors or log.strip().splitlines() or ["no output"])[-1]
    return re.sub(r"\b10(\.\d+){3}\b", "IP", line)[:130].strip()


if __name__ == "__main__":
    sys.exit(main())

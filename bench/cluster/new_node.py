"""The start of a pod on a new node, if the pull of its image and its server each take 30 s.

The kubelet pulls the application's image only after the init containers have ended, but it pulls an
image volume before they start. The node already has the images of the gates.

Each run has its own image and its own Service, so the runs can overlap.
"""

import re
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

from bench.competitors import WAIT4X, InstalledPrograms
from bench.launch import Failed
from bench.results import Goal, Row
from harness.cluster.helpers import Namespace, Object, new, until
from harness.cluster.policy import installed
from service_precheck.arguments import WAIT_FOR
from tools.cluster import images
from tools.cluster.daemons import nodes
from tools.cluster.settings import LOCAL_REGISTRY

from . import images as competitor_images
from . import service
from .environment import Network, running_cluster
from .registry import slow_registry

APP_IMAGE, ANNOTATION, NO_GATE = "annotation with /app-image/", "annotation", "no gate"
VARIANTS = APP_IMAGE, ANNOTATION, WAIT4X, NO_GATE
ROUNDS = 5
PULL_SECONDS = 30
# This counts from the pod's creation.
SERVER_SECONDS = 30
# The measure fails if a pull or a server misses its time by more than this.
TOLERANCE_SECONDS = 1.5
# containerd downloads at most three layers at a time, so only a few runs may overlap. The kubelet
# looks at its containers once a second, and the fraction spreads the runs over that second.
STAGGER_SECONDS = 32.618
MIGRATION = "app/migrations/1_a.up.sql"
GOAL = Goal(40, subject=APP_IMAGE)


class Run(NamedTuple):
    """The plan for one pod. Its image has the same `name` as the pod."""

    name: str
    variant: str

    @property
    def server(self) -> str:
        """The name of the pod's own Service."""
        return f"{self.name}-server"


class Result(NamedTuple):
    """The figures of one run. The application's and the server's count from the pod's creation."""

    application_seconds: float
    restarts: int
    pull_seconds: float
    server_seconds: float


def measure(programs: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Yield rows for the time and the restarts, and for the actual pulls and servers."""
    runs = [
        Run(f"shop-{turn}-{number}", variant)
        for turn in range(1 if quick else ROUNDS)
        for number, variant in enumerate(VARIANTS)
    ]
    archives = {run.name: _image(run.name) for run in runs}
    with running_cluster() as cluster, Namespace(cluster, "new-node") as namespace:
        cluster.load(competitor_images.wait4x(programs))
        service.start_server(namespace, [run.server for run in runs])
        with installed(namespace), slow_registry(cluster, archives, PULL_SECONDS):
            results = _run_all(namespace, runs)

    def samples(figure: Callable[[Result], float]) -> dict[str, list[float]]:
        return {
            variant: [figure(results[run]) for run in runs if run.variant == variant]
            for variant in VARIANTS
        }

    times = samples(lambda result: result.application_seconds)
    restarts = samples(lambda result: result.restarts)
    pulls = samples(lambda result: result.pull_seconds)
    servers = samples(lambda result: result.server_seconds)
    yield Row("new-node/time", "time until the application runs", "s", times, GOAL)
    yield Row("new-node/restarts", "restarts", "restarts", restarts)
    yield Row("new-node/pull", "duration of the pull", "s", pulls)
    yield Row("new-node/server", "time until the server is usable", "s", servers)


def _run_all(namespace: Namespace, runs: list[Run]) -> dict[Run, Result]:
    """Start the runs one after another, and return their results."""
    started = {}
    with ThreadPoolExecutor(len(runs)) as pool:
        for run in runs:
            started[run] = pool.submit(_start, namespace, run)
            time.sleep(STAGGER_SECONDS)
    return {run: _result(namespace, run, *start.result()) for run, start in started.items()}


def _start(namespace: Namespace, run: Run) -> tuple[float, float]:
    """Create the pod, and later make its server usable.

    Return the `time.time()` of the creation, and the seconds from then until the server was usable.
    """
    created, began = time.time(), time.monotonic()
    namespace.apply(_pod(run))
    time.sleep(max(0, began + SERVER_SECONDS - time.monotonic()))
    usable = service.add_endpoint(namespace, run.server, Network(namespace.cluster.first))
    return created, usable - began


def _result(namespace: Namespace, run: Run, created: float, server_seconds: float) -> Result:
    """Wait until the application runs. Raise Failed if the run did not follow its plan."""
    logs = "logs", run.name, "--container=app", "--timestamps", "--tail=1"
    until(lambda: namespace.kubectl(*logs, check=False).endswith(" running\n"), namespace.evidence)
    running = datetime.fromisoformat(namespace.kubectl(*logs).split()[0]).timestamp()
    # The pod's status can be behind the log.
    namespace.kubectl("wait", "pod", run.name, "--for=condition=Ready")
    restarts = namespace.restarts()[f"{run.name}/app"]
    pull_seconds = _pull_seconds(namespace, run)
    _check(f"the pull of {run.name}", pull_seconds, PULL_SECONDS)
    _check(f"the server of {run.name}", server_seconds, SERVER_SECONDS)
    return Result(running - created, restarts, pull_seconds, server_seconds)


def _pull_seconds(namespace: Namespace, run: Run) -> float:
    """Return the total duration of the pod's pulls, according to the kubelet's events."""
    events = namespace.get("events", f"--field-selector=involvedObject.name={run.name}")["items"]
    messages = "\n".join(event["message"] for event in events)
    return sum(map(float, re.findall(r'Successfully pulled image "\S+" in ([\d.]+)s', messages)))


def _check(subject: str, seconds: float, planned: float) -> None:
    if abs(seconds - planned) > TOLERANCE_SECONDS:
        raise Failed(f"{subject} took {seconds:.1f} s instead of {planned} s")


def _image(name: str) -> Path:
    """Return an application's image. Its layer is unique, so that the node has to pull it."""
    files = {"bin/sh": (images.BUSYBOX.read_bytes(), 0o755), MIGRATION: (name.encode(), 0o644)}
    return images.archive(f"{name}:1", files, ["/bin/sh"])


def _pod(run: Run) -> Object:
    """Return the pod of a run. Its application exits if it cannot connect to the server."""
    script = f"nc -w 2 {run.server} 80 </dev/null && echo running && exec sleep infinity"
    app = {"name": "app", "image": f"{LOCAL_REGISTRY}/{run.name}:1", "args": ["-c", script]}
    pod = new("Pod", run.name, spec={"nodeName": nodes()[0].name, "containers": [app]})
    server = f"{run.server}:80"
    if run.variant == APP_IMAGE:
        pod["metadata"]["annotations"] = {WAIT_FOR: f"{server}\nfile:///app-image/{MIGRATION}"}
    elif run.variant == ANNOTATION:
        pod["metadata"]["annotations"] = {WAIT_FOR: server}
    elif run.variant == WAIT4X:
        image = f"{images.REGISTRY}/{competitor_images.WAIT4X}"
        # With its defaults, wait4x would notice the server later.
        args = ["tcp", server, "--timeout=0", "--interval=100ms", "--connection-timeout=250ms"]
        pod["spec"]["initContainers"] = [{"name": "wait4x", "image": image, "args": args}]
    return pod

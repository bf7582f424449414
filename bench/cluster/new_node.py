"""The start of a pod on a new node, if the pull of its image and its server each take 30 s.

The kubelet pulls the application's image only after the init containers have ended, but it pulls an
image volume before they start. The node already has the images of the gates.

Each run has its own image and its own Service, so the runs can overlap.
"""

import contextlib
import re
import socket
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import NamedTuple

from bench.competitors import WAIT4X, Programs
from bench.launch import Failed
from bench.results import Goal, Row
from harness.cluster.helpers import IMAGES, Namespace, Object, new, until
from harness.cluster.policy import GATE_IMAGE, installed
from harness.netns import inside
from service_precheck.arguments import WAIT_FOR
from tools.cluster import images
from tools.cluster.daemons import nodes
from tools.cluster.settings import LOCAL_REGISTRY

from .environment import WAIT4X_IMAGE, Network, running_cluster, wait4x_archive
from .registry import slow_registry

PULL_EARLY, APP_IMAGE = "annotation, `pullEarly`", "annotation, `/app-image/`"
BY_HAND = "hand-written gate, image volume"
ANNOTATION, NO_GATE = "annotation", "no gate"
VARIANTS = PULL_EARLY, APP_IMAGE, BY_HAND, ANNOTATION, WAIT4X, NO_GATE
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


class Run(NamedTuple):
    """The plan for one pod. Its image has the same `name` as the pod."""

    name: str
    variant: str

    @property
    def server(self) -> str:
        """The name of the pod's own Service."""
        return f"{self.name}-server"


def measure(programs: Programs, *, quick: bool) -> Iterator[Row]:
    """Yield the times from the creation of a pod until its application runs."""
    runs = [
        Run(f"shop-{turn}-{number}", variant)
        for turn in range(1 if quick else ROUNDS)
        for number, variant in enumerate(VARIANTS)
    ]
    archives = {run.name: _image(run.name) for run in runs}
    wait4x = wait4x_archive(programs)
    with (
        running_cluster() as cluster,
        Namespace(cluster, "new-node") as usual,
        Namespace(cluster, "pull-early") as early,
        installed(usual),
        installed(early, "pullEarly=true"),
        slow_registry(cluster, archives, PULL_SECONDS),
    ):
        cluster.load(wait4x)
        for namespace in (usual, early):
            _start_server(namespace, runs)
        seconds = _run_all({run: early if run.variant == PULL_EARLY else usual for run in runs})
    times = {name: [seconds[run] for run in runs if run.variant == name] for name in VARIANTS}
    yield Row("new-node/time", "s", times, Goal(40))


def _start_server(namespace: Namespace, runs: list[Run]) -> None:
    """Create a server's pod, and a Service for each run that does not select it yet."""
    web = {"name": "web", "image": IMAGES["busybox"], "command": ["sh", "-c", "exec httpd -f"]}
    services = (
        new("Service", run.server, spec={"selector": {run.server: "yes"}, "ports": [{"port": 80}]})
        for run in runs
    )
    pod = new("Pod", "web", spec={"nodeName": nodes()[0].name, "containers": [web]})
    namespace.apply(pod, *services)


def _run_all(namespaces: dict[Run, Namespace]) -> dict[Run, float]:
    """Start the runs one after another. Return the seconds until each application ran."""
    created = {}
    with ThreadPoolExecutor(len(namespaces)) as pool:
        for run, namespace in namespaces.items():
            created[run] = pool.submit(_start, namespace, run)
            time.sleep(STAGGER_SECONDS)
    began = {run: future.result() for run, future in created.items()}
    return {run: _running_since(namespaces[run], run) - at for run, at in began.items()}


def _start(namespace: Namespace, run: Run) -> float:
    """Create the pod, and later make its server usable. Return `time.time()` of the creation."""
    address = namespace.get("service", run.server)["spec"]["clusterIP"]
    created, began = time.time(), time.monotonic()
    namespace.apply(_pod(run))
    time.sleep(max(0, began + SERVER_SECONDS - time.monotonic()))
    namespace.kubectl("label", "pod", "web", f"{run.server}=yes")
    usable = inside(Network(namespace.cluster.first).file, partial(_first_connection, address))
    _check(f"the server of {run.name}", usable - began, SERVER_SECONDS)
    return created


def _first_connection(address: str) -> float:
    """Try a new connection every few milliseconds. Return when the first successful one began."""
    deadline = time.monotonic() + 30
    while (began := time.monotonic()) < deadline:
        with contextlib.suppress(OSError), socket.create_connection((address, 80), 0.005):
            return began
    raise Failed("the Service did not get an endpoint")


def _running_since(namespace: Namespace, run: Run) -> float:
    """Wait until the application runs, and return that time. Raise Failed if the pull was off."""
    logs = "logs", run.name, "--container=app", "--timestamps", "--tail=1"
    until(lambda: namespace.kubectl(*logs, check=False).endswith(" running\n"), namespace.evidence)
    _check(f"the pull of {run.name}", _pull_seconds(namespace, run), PULL_SECONDS)
    return datetime.fromisoformat(namespace.kubectl(*logs).split()[0]).timestamp()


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
    elif run.variant in (ANNOTATION, PULL_EARLY):
        pod["metadata"]["annotations"] = {WAIT_FOR: server}
    elif run.variant == BY_HAND:
        pod["spec"]["initContainers"] = [{"name": "gate", "image": GATE_IMAGE, "args": [server]}]
        source = {"reference": app["image"], "pullPolicy": "IfNotPresent"}
        pod["spec"]["volumes"] = [{"name": "pull-early", "image": source}]
    elif run.variant == WAIT4X:
        # With its defaults, wait4x would notice the server later.
        args = ["tcp", server, "--timeout=0", "--interval=100ms", "--connection-timeout=250ms"]
        pod["spec"]["initContainers"] = [{"name": "wait4x", "image": WAIT4X_IMAGE, "args": args}]
    return pod

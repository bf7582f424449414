"""The time from creating a pod with a gate to its application's first line, without a CPU limit."""

from __future__ import annotations

import json
import math
import time
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from statistics import stdev

from bench.results import Goal, Row
from bench.rivals import GATE, Field
from tests.cluster.bed import IMAGES, Namespace, Object, new, until
from tools.cluster import images
from tools.cluster.daemons import nodes

from .place import running_cluster

BASELINE = "baseline"
MAX_ADDED_SECONDS = 0.1
# The kubelet looks at its containers once a second. The golden ratio spreads the pods evenly over
# that second.
INTERVAL_SECONDS = 1.618


def measure(_field: Field, *, quick: bool, baseline: Path | None = None) -> Iterator[Row]:
    """Start pods with our image, in turn with pods that use the OCI layout `baseline`."""
    rounds = range(3 if quick else 41)
    gates = {GATE: IMAGES["service-precheck"]}
    with running_cluster() as cluster:
        if baseline:
            cluster.load(images.ours(baseline, name=BASELINE))
            gates[BASELINE] = f"{images.REGISTRY}/{BASELINE}:1"
        namespace = Namespace(cluster, "start")
        namespace.create()
        pods = [_pod(f"{name}-{turn}", image) for turn in rounds for name, image in gates.items()]
        seconds = _start(namespace, pods)
    # The first round only loads the images into memory.
    samples = {name: [seconds[f"{name}-{turn}"] for turn in rounds[1:]] for name in gates}
    yield Row("start/first-line", "time from creating a pod to its first line", "s", samples)
    if baseline:
        pairs = zip(samples[GATE], samples[BASELINE], strict=True)
        differences = [ours - theirs for ours, theirs in pairs]
        error = stdev(differences) / math.sqrt(len(differences))
        yield Row(
            "start/added",
            "time beyond the baseline",
            "s",
            {GATE: differences},
            Goal(MAX_ADDED_SECONDS, figure="mean"),
            note=f"The mean of {len(differences)} pairs has a standard error of {error:.2f} s.",
        )


def _start(namespace: Namespace, pods: list[Object]) -> dict[str, float]:
    """Create the pods one by one. Return the seconds until each pod's first line, by name."""
    began = time.monotonic()
    for number, pod in enumerate(pods):
        time.sleep(max(0, began + number * INTERVAL_SECONDS - time.monotonic()))
        namespace.kubectl("create", "--validate=false", "--filename=-", stdin=json.dumps(pod))
    # Polling would slow down the last pod.
    time.sleep(2 * INTERVAL_SECONDS)
    until(
        lambda: all(pod["status"]["phase"] == "Succeeded" for pod in namespace.pods()),
        namespace.problems,
    )
    seconds = {}
    for event in namespace.cluster.audit():
        path = event["requestURI"].partition("?")[0]
        if event["verb"] == "create" and path.endswith(f"/{namespace.name}/pods"):
            name = event["objectRef"]["name"]
            line = namespace.kubectl("logs", name, "--container=app", "--timestamps")
            created = datetime.fromisoformat(event["requestReceivedTimestamp"])
            seconds[name] = (datetime.fromisoformat(line.split()[0]) - created).total_seconds()
    return seconds


def _pod(name: str, image: str) -> Object:
    """Return a pod whose gate checks a name that exists."""
    gate = {
        "name": "precheck",
        "image": image,
        "args": ["kubernetes.default.svc"],
        "resources": {"limits": {"memory": "32Mi"}},
    }
    application = {"name": "app", "image": IMAGES["busybox"], "command": ["echo", "started"]}
    spec = {
        "nodeName": nodes()[0].name,
        "restartPolicy": "Never",
        "initContainers": [gate],
        "containers": [application],
    }
    return new("Pod", name, spec=spec)

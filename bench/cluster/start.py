"""The time from creating a pod to its application's first line.

Each gate checks a name that exists, without a CPU limit. It runs as an init container, or inside
the application's container.
"""

import json
import math
import time
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from statistics import stdev

from bench.competitors import GATE, WAIT4X, InstalledPrograms
from bench.results import Goal, Row
from harness.cluster.helpers import IMAGES, Namespace, Object, new, until
from tools.cluster import images
from tools.cluster.daemons import nodes

from . import images as competitor_images
from .environment import running_cluster
from .variants import NOTHING

BASELINE = "baseline"
GATE_INSIDE, WAIT4X_INSIDE = f"{GATE} inside", f"{WAIT4X} inside"
APPLICATION = ("/bin/echo", "started")
NAME = "kubernetes.default.svc"
MAX_ADDED_SECONDS = 0.1
# The kubelet looks at its containers once a second. The golden ratio spreads the pods evenly over
# that second.
INTERVAL_SECONDS = 1.618


def measure(
    installed: InstalledPrograms, *, quick: bool, baseline: Path | None = None
) -> Iterator[Row]:
    """Start each variant's pods in turn. `baseline` is the OCI layout of another init container."""
    rounds = range(3 if quick else 41)
    variants = {
        GATE: _after(IMAGES["service-precheck"], NAME),
        WAIT4X: _after(f"{images.REGISTRY}/{competitor_images.WAIT4X}", "dns", "A", NAME),
        GATE_INSIDE: _application("/precheck/bin/service-precheck", NAME, "--"),
        WAIT4X_INSIDE: _application("/wait4x", "dns", "A", NAME, "--"),
        NOTHING: _application(),
    }
    with running_cluster() as cluster:
        cluster.load(competitor_images.wait4x(installed))
        cluster.load(competitor_images.application(installed))
        if baseline:
            cluster.load(images.ours(baseline, name=BASELINE))
            variants[BASELINE] = _after(f"{images.REGISTRY}/{BASELINE}:1", NAME)
        namespace = Namespace(cluster, "start")
        namespace.create()
        pods = [
            _pod(_name(variant, turn), spec)
            for turn in rounds
            for variant, spec in variants.items()
        ]
        seconds = _start(namespace, pods)
    # The first round only loads the images into memory.
    samples = {
        variant: [seconds[_name(variant, turn)] for turn in rounds[1:]] for variant in variants
    }
    yield Row("start/first-line", "time from creating a pod to its first line", "s", samples)
    added = {
        variant: [
            mine - bare for mine, bare in zip(samples[variant], samples[NOTHING], strict=True)
        ]
        for variant in (GATE_INSIDE, WAIT4X_INSIDE, GATE, WAIT4X)
    }
    goal = Goal(0.5, against=WAIT4X, figure="mean")
    yield Row("start/inside", "time that a gate adds", "s", added, goal)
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
        namespace.evidence,
    )
    seconds = {}
    for event in namespace.cluster.audit():
        path = event["requestURI"].partition("?")[0]
        if event["verb"] == "create" and path.endswith(f"/{namespace.name}/pods"):
            name = event["objectRef"]["name"]
            log = namespace.kubectl("logs", name, "--container=app", "--timestamps")
            (line,) = (line for line in log.splitlines() if line.endswith(" started"))
            created = datetime.fromisoformat(event["requestReceivedTimestamp"])
            seconds[name] = (datetime.fromisoformat(line.split()[0]) - created).total_seconds()
    return seconds


def _name(variant: str, turn: int) -> str:
    return f"{variant.replace(' ', '-')}-{turn}"


def _application(*gate: str) -> Object:
    image = f"{images.REGISTRY}/{competitor_images.APPLICATION}"
    return {"containers": [{"name": "app", "image": image, "command": [*gate, *APPLICATION]}]}


def _after(image: str, *args: str) -> Object:
    limits = {"memory": "32Mi"}
    gate = {"name": "precheck", "image": image, "args": list(args), "resources": {"limits": limits}}
    return {"initContainers": [gate], **_application()}


def _pod(name: str, spec: Object) -> Object:
    return new("Pod", name, spec={"nodeName": nodes()[0].name, "restartPolicy": "Never", **spec})

"""The time from the runbook's `kubectl annotate` until three waiting pods are ready."""

import time
from collections.abc import Iterator

from bench.competitors import GATE, InstalledPrograms
from bench.results import Goal, Row
from harness.cluster.helpers import Cluster, Namespace, until
from harness.cluster.incident import Incident
from service_precheck.stack.model.api.injection import COMPONENT_GATE

from .environment import running_cluster

PODS = 3
ROUNDS = 5
GOAL = Goal(10, figure="max")


def measure(_installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Yield a row for the policy, and one for the Component."""
    with running_cluster() as cluster:
        for name, gate in {"policy": "precheck", "component": COMPONENT_GATE}.items():
            samples = [seconds_to_open(cluster, gate) for _ in range(1 if quick else ROUNDS)]
            yield Row(f"by-hand/{name}", f"with the {name}", "s", {GATE: samples}, GOAL)


def seconds_to_open(cluster: Cluster, gate: str) -> float:
    """Run one round in a new namespace."""
    with Namespace(cluster, gate) as namespace:
        incident = Incident(namespace, gate)
        with incident.installation:
            incident.deploy("db:5432")
            namespace.kubectl("scale", "deployment/shop", f"--replicas={PODS}")
            logs = ("logs", "--selector=app=shop", f"--container={gate}")
            # A hint appears after some seconds. By then, the kubelet has nothing else to do.
            until(lambda: namespace.kubectl(*logs, check=False).count("hint for") == PODS, "hints")
            began = time.monotonic()
            incident.run("Open a gate")
            namespace.kubectl("wait", "pods", "--all", "--for=condition=Ready", "--timeout=3m")
            return time.monotonic() - began

"""How long `precheck why` takes in a namespace of a hundred workloads.

One workload lacks a Secret. 98 others wait for it in a tree, and for a cache that is up. Their
gates keep running on the same cores during the measure.
"""

import os
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from bench.competitors import InstalledPrograms
from bench.launch import Failed
from bench.results import Goal, Row
from harness.cluster.helpers import IMAGES, Namespace, Object, until
from service_precheck.stack.why.reading.requests import KINDS
from tools.cluster.settings import BIN, STATE, kubeconfig

from .environment import running_cluster

WORKLOADS = 100
WHY = "precheck why"
COMMANDS = {
    WHY: (str(Path(sys.executable).with_name("precheck")), "why"),
    "kubectl get, the same objects": ("kubectl", "get", ",".join(KINDS), "--output=json"),
    "kubectl describe pods": ("kubectl", "describe", "pods"),
}


def measure(_installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Yield the time of `precheck why`, and of kubectl commands that show the same objects."""
    samples: dict[str, list[float]] = {name: [] for name in COMMANDS}
    with running_cluster() as cluster:
        namespace = Namespace(cluster, "why")
        namespace.create()
        namespace.apply(*objects())
        until(
            lambda: namespace.kubectl("get", "pods").count("Init:0/1") == WORKLOADS - 2, "the gates"
        )
        until(lambda: "ContainerCreating" not in namespace.kubectl("get", "pods"), "the containers")
        # A gate makes most attempts in its first seconds.
        time.sleep(5 if quick else 60)
        for _ in range(2 if quick else 9):
            for name, words in COMMANDS.items():
                start = time.monotonic()
                done = run(namespace, words)
                samples[name].append(time.monotonic() - start)
                if name == WHY and not done.stdout.startswith(
                    "99 of 100 workloads are not up, for one reason"
                ):
                    raise Failed(f"the answer is wrong: {done.stdout}{done.stderr}")
    yield Row("why/answer", "time until the answer", "s", samples, Goal(1))


def run(namespace: Namespace, words: Sequence[str]) -> subprocess.CompletedProcess[str]:
    """Run a command for this namespace, as the cluster's administrator."""
    env = {
        **os.environ,
        "PATH": f"{BIN}:{os.environ['PATH']}",
        "KUBECACHEDIR": f"{STATE}/kubectl",
        "KUBECONFIG": str(kubeconfig("admin")),
    }
    command = namespace.cluster.inside(*words, "--namespace", namespace.name)
    return subprocess.run(command, capture_output=True, text=True, env=env)


def objects() -> Iterator[Object]:
    """Yield a Deployment and a Service for each workload."""
    targets = {f"app-{n}": [f"app-{(n - 1) // 3}:80", "cache:80"] for n in range(1, WORKLOADS - 1)}
    for name in ("app-0", "cache", *targets):
        main: Object = {
            "name": "main",
            "image": IMAGES["busybox"],
            "command": ["sh", "-c", "httpd -f -p 80"],
        }
        main["envFrom"] = [{"secretRef": {"name": "db"}}] * (name == "app-0")
        gate = {"name": "precheck", "image": IMAGES["service-precheck"], "args": targets.get(name)}
        pod = {"containers": [main], "initContainers": [gate] * (name in targets)}
        labels, metadata = {"app": name}, {"name": name}
        spec = {
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        }
        yield {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec}
        ports = {"selector": labels, "ports": [{"port": 80}]}
        yield {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": ports}

"""`python -m bench.cluster`: compare the gate with other ways to wait, on a real Kubernetes.

It starts a new cluster for each measure, and stores the samples in `bench/results/cluster.json`.
Like `make test SUITE=cluster`, it needs root, Debian, Go and micromamba.
"""

import subprocess
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from bench.competitors import DEBIAN, GATE, InstalledPrograms
from bench.results import Row
from bench.session import Session, parser
from tools.cluster import __main__ as run
from tools.cluster.settings import BIN

from . import (
    airflow,
    by_hand,
    large,
    migrations,
    new_node,
    orders,
    rollout,
    rotation,
    service,
    start,
    stories,
    why,
)

MEASURES: dict[str, Callable[..., Iterator[Row]]] = {
    "start": start.measure,
    "service": service.measure,
    "mysql": stories.mysql,
    "orders": orders.measure,
    "hdfs": stories.hdfs,
    "airflow": airflow.measure,
    "migrations": migrations.measure,
    "why": why.measure,
    "rollout": rollout.measure,
    "large": large.measure,
    "by-hand": by_hand.measure,
    "rotation": rotation.measure,
    "new-node": new_node.measure,
}
TITLES = {
    "start": "The start of a pod",
    "service": "Delay after a Service gets its first endpoint",
    "mysql": "MySQL: two apps wait for a primary and its replicas",
    "orders": "MySQL: the objects arrive in a random order",
    "hdfs": "HDFS with automatic failover: every daemon waits",
    "airflow": "Apache Airflow: our gates, and the init containers of its chart",
    "migrations": "Upgrades with migrations: early starts and blocked pods",
    "why": "Why is a namespace of a hundred workloads not up?",
    "rollout": "Broken and healthy releases: precheck rollout, and kubectl rollout status",
    "large": "lint, graph and why in a simulated cluster of 5,000 pods",
    "by-hand": "The start of waiting pods after a gate is opened by hand",
    "rotation": "The start of a pod after its outdated Secret is corrected",
    "new-node": "The start of a pod on a node that has to pull its image",
}


def main() -> int:
    """Run the chosen measures. Return 1 if one of them fails. A missed goal is not a failure."""
    arguments = parser("bench.cluster", __doc__, MEASURES)
    arguments.add_argument(
        "--baseline",
        type=Path,
        metavar="DIR",
        help="an earlier dist/image, for the measure `start`",
    )
    options = arguments.parse_args()
    measures = MEASURES | {"start": partial(start.measure, baseline=options.baseline)}
    if reason := run.missing():
        print(f"bench.cluster: this machine cannot run a cluster: {reason}", file=sys.stderr)
        return 2
    if run.pid():
        print(
            "bench.cluster: a cluster is running; stop it with `python -m tools.cluster down`",
            file=sys.stderr,
        )
        return 2
    session = Session("cluster", options)
    with InstalledPrograms([GATE, DEBIAN]) as installed:
        session.versions = installed.versions() | parts()
        for name in session.chosen(measures):
            session.measure(
                name, TITLES[name], partial(measures[name], installed, quick=options.quick)
            )
    return session.finish()


def parts() -> dict[str, str]:
    """Return the versions of the programs in the cluster."""
    versions = {}
    programs = {"Kubernetes": str(BIN / "kubelet"), "runc": "runc"}
    for name, program in programs.items():
        result = subprocess.run([program, "--version"], capture_output=True, text=True, check=True)
        versions[name] = result.stdout.splitlines()[0].removeprefix(name).strip()
    for name, program in (("CoreDNS", "coredns"), ("etcd", "etcd"), ("containerd", "containerd")):
        versions[name] = (BIN / program).resolve().name.rpartition("-")[2]
    return versions


if __name__ == "__main__":
    sys.exit(main())

"""Reads what the cluster's own programs did: API writes, containers, CPU time, DNS queries.

- API writes: the API server's audit log; the size is that of the object as JSON, which
  differs from the size on the wire and in etcd
- containers: the kubelets' metrics
- CPU time of the nodes: a control group for each kubelet, and one for each containerd with its
  shims and runc; the containers' own processes are in other groups
- DNS queries, CPU time: CoreDNS's metrics
"""

import datetime
import json
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from bench.launch import Failed
from harness.cluster.helpers import Cluster
from tools import cgroups
from tools.cluster.daemons import AUDIT, WRITES, nodes
from tools.cluster.settings import control_group

Event = dict[str, Any]
SYSTEM = "kube-system"
SAMPLE = re.compile(r"^(\w+)(?:\{(.*)\})? (\S+)", re.MULTILINE)
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')


class Written(NamedTuple):
    """The number of write requests, and the size of their objects."""

    requests: int
    bytes: int


def written(events: Iterable[Event], namespace: str) -> dict[str, Written]:
    """Return the number and size of each program's API writes in a namespace."""
    found: dict[str, Written] = {}
    for event in events:
        if event["verb"] in WRITES and event.get("objectRef", {}).get("namespace") == namespace:
            given = event.get("requestObject")
            size = 0 if given is None else len(json.dumps(given, separators=(",", ":")).encode())
            agent = event["userAgent"].partition("/")[0]
            before = found.get(agent, Written(0, 0))
            found[agent] = Written(before.requests + 1, before.bytes + size)
    return found


def of_nodes(events: Iterable[Event]) -> int:
    """Return the number of writes to Nodes and Leases."""
    return sum(
        event["verb"] in WRITES
        and event.get("objectRef", {}).get("resource") in ("leases", "nodes")
        for event in events
    )


def applied(events: Iterable[Event], namespace: str) -> float:
    """Return the `time.time()` at which the API server received kubectl's first object in a
    namespace.

    Return 0 if there is no such object.
    """
    times = [
        event["requestReceivedTimestamp"]
        for event in events
        if event["verb"] in WRITES
        and event.get("objectRef", {}).get("namespace") == namespace
        and event["userAgent"].startswith("kubectl/")
    ]
    return datetime.datetime.fromisoformat(min(times)).timestamp() if times else 0.0


def metric(text: str, name: str, **labels: str) -> float:
    """Return the sum of a metric in Prometheus's text format, over all series with these labels."""
    total = 0.0
    for found, given, value in SAMPLE.findall(text):
        if found == name and labels.items() <= dict(LABEL.findall(given)).items():
            total += float(value)
    return total


class Audit:
    """The audit log. Each call of `read` continues where the last one ended."""

    def __init__(self, file: Path = AUDIT) -> None:
        self._file = file
        self._place = file.stat().st_size

    def read(self) -> Iterator[Event]:
        """Yield the new events."""
        with self._file.open("rb") as file:
            file.seek(self._place)
            new = file.read()
        whole = new[: new.rfind(b"\n") + 1]
        self._place += len(whole)
        for line in whole.splitlines():
            yield json.loads(line)


class Reading(NamedTuple):
    """The totals of all meters at one moment. CPU times are in seconds."""

    containers: float
    kubelets: float
    runtimes: float
    queries: float
    denied: float

    def since(self, before: Reading) -> Reading:
        """Return the difference to an earlier reading."""
        return Reading(*(now - then for now, then in zip(self, before, strict=True)))


class Meters:
    """The meters of a cluster. They start counting when you create this object."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._groups: dict[str, list[str]] = {"kubelet": [], "containerd": []}
        for node in nodes():
            marks = {
                "kubelet": (f"--config={node.folder}/kubelet.json",),
                "containerd": (f"{node.folder}/containerd.toml", str(node.socket)),
            }
            for kind, groups in self._groups.items():
                group = f"{control_group()}/{node.name}-{kind}"
                folder = cgroups.folder("cpuacct", group)
                folder.mkdir(exist_ok=True)
                groups.append(group)
                for pid in processes(*marks[kind]):
                    cgroups.move(pid, folder)

    def read(self) -> Reading:
        """Return the current totals."""
        kubelets = [
            self._cluster.kubectl("get", "--raw", f"/api/v1/nodes/{node.name}/proxy/metrics")
            for node in nodes()
        ]
        names = coredns(self._cluster)
        return Reading(
            sum(metric(text, "kubelet_started_containers_total") for text in kubelets),
            self._cpu("kubelet"),
            self._cpu("containerd"),
            metric(names, "coredns_dns_requests_total"),
            metric(names, "coredns_dns_responses_total", rcode="NXDOMAIN"),
        )

    def _cpu(self, kind: str) -> float:
        return sum(cgroups.cpu_seconds(group) for group in self._groups[kind])


def coredns(cluster: Cluster) -> str:
    """Return CoreDNS's metrics as text."""
    name = coredns_pod(cluster)["metadata"]["name"]
    path = f"/api/v1/namespaces/{SYSTEM}/pods/{name}:9153/proxy/metrics"
    return cluster.kubectl("get", "--raw", path)


def coredns_pod(cluster: Cluster) -> dict[str, Any]:
    """Return the only pod of CoreDNS that is not being deleted."""
    listed = cluster.kubectl("-n", SYSTEM, "get", "pods", "-l=k8s-app=kube-dns", "-o=json")
    pods = [
        pod
        for pod in json.loads(listed)["items"]
        if "deletionTimestamp" not in pod["metadata"] and "podIP" in pod["status"]
    ]
    if len(pods) != 1:
        raise Failed(f"CoreDNS has {len(pods)} pods instead of one")
    found: dict[str, Any] = pods[0]
    return found


def processes(*marks: str) -> list[int]:
    """Return the IDs of processes that have one of these words on their command line."""
    found = []
    for file in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            words = file.read_bytes().decode(errors="replace").split("\0")
        except OSError:
            continue
        if set(marks) & set(words):
            found.append(int(file.parent.name))
    return found

"""Runs the stories of `examples/kubernetes` in four variants, and measures their critical path.

The critical path is the time that the dependencies need on their own. For MySQL, this is the
StatefulSet without the apps. For HDFS, we apply each layer as soon as the layers that it needs are
Ready. The time starts with the first object of a layer at the API server, so pauses between layers
do not count. It ends when all pods are Ready or complete, and stay so for three seconds.

A ZooKeeper server exits if it cannot resolve its own name, which exists only after its pod starts.
These restarts would make the critical path longer and the goal too easy. So on the critical path,
the container first waits for the name.
"""

import contextlib
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import tools.cluster.hadoop
import tools.cluster.services
from bench.competitors import GATE, InstalledPrograms
from bench.launch import Failed
from bench.results import MEBI, MILLI, Row
from harness.cluster.helpers import EXAMPLES, Cluster, Namespace, until
from tools import cgroups
from tools.cluster.settings import NODES, control_group

from . import images, meters
from .cpu_usage import quiet, read_counters, undisturbed
from .environment import running_cluster
from .gates import Sampler, folders
from .meters import Audit, Meters
from .outcome import PATH, Figures, rows
from .variants import VARIANTS, Object, pod_spec, rewritten, ungated
from .watch import Watch

# A story is over when all pods have been Ready for this many seconds.
SETTLE_SECONDS = 3.0
# A layer lists the workloads to apply together. It also contains how many pods of each workload
# must be Ready before we apply the next layer.
Layer = tuple[tuple[str, ...], dict[str, int]]


class Story:
    """A folder of manifests, and the layers of its dependencies.

    At the end, all pods must be Ready.

    On the critical path, the containers of the workload `named` wait until they can resolve their
    own name.
    """

    def __init__(
        self,
        name: str,
        layers: tuple[Layer, ...],
        images: tuple[Path, ...],
        *,
        timeout: float,
        named: str = "",
    ) -> None:
        self.name = name
        self.layers = layers
        self.images = images
        self.timeout = timeout
        self.named = named


MYSQL = Story(
    "mysql",
    ((("mysql",), {}),),
    (tools.cluster.services.archive(),),
    timeout=300,
)
# A name node needs a majority of ZooKeeper, and all journal nodes because it formats them. A data
# node needs one name node. The Job needs a data node.
HDFS = Story(
    "hdfs",
    (
        (("zookeeper", "journal"), {"zookeeper": 2, "journal": 3}),
        (("namenode",), {"namenode": 1}),
        (("datanode",), {"datanode": 1}),
        (("copy",), {}),
    ),
    (tools.cluster.services.archive(), tools.cluster.hadoop.archive()),
    timeout=1200,
    named="zookeeper",
)

STORIES = {story.name: story for story in (MYSQL, HDFS)}


def mysql(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Measure apps that wait for a primary and its replicas."""
    return measured(MYSQL, installed, 1 if quick else 5)


def hdfs(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Measure daemons that wait for ZooKeeper and for each other, and a Job."""
    return measured(HDFS, installed, 1 if quick else 3)


def measured(story: Story, installed: InstalledPrograms, rounds: int) -> Iterator[Row]:
    """Run the story in all variants. Each round starts with a different variant.

    If a run fails, a note in the results gives the reason.
    """
    found: list[dict[str, Figures]] = [{} for _ in range(rounds)]
    failed: list[str] = []
    variants = [PATH, *VARIANTS]
    # The first run does not count. It loads the images into memory.
    turns = [(0, GATE)]
    turns += [
        (turn, variants[(turn + index) % len(variants)])
        for turn in range(1, rounds + 1)
        for index in range(len(variants))
    ]
    with running_cluster() as cluster:
        load_images(cluster, story, installed)
        gauge = Meters(cluster)
        idle = idling(gauge)
        for turn, variant in turns:
            try:
                figures = undisturbed(
                    partial(run_variant, cluster, story, variant, gauge),
                    lambda measured: measured["others"],
                )
            except (Failed, AssertionError, OSError, subprocess.SubprocessError) as error:
                result = f"not measured: {' '.join(str(error).split())[:400]}"
                if turn:
                    failed.append(f"Round {turn}, {variant}, {result}")
            else:
                result = f"{figures['time']:.1f} s, {figures['restarts']:.0f} restarts"
                result += f", {figures['others']:.0f}% of the CPU used by other programs"
                if turn:
                    found[turn - 1][variant] = figures
            print(f"  {story.name}, round {turn}, {variant}: {result}", file=sys.stderr, flush=True)
    yield from rows(story.name, found, failed, idle)


def load_images(cluster: Cluster, story: Story, installed: InstalledPrograms) -> None:
    """Make sure that the nodes have all images that the story needs."""
    for archive in (*story.images, images.loop(), images.wait4x(installed)):
        if not archive.exists():
            raise Failed(
                f"{archive.name} is missing; build it with `python -m tools.install cluster`"
            )
        cluster.load(archive)


def idling(gauge: Meters, seconds: float = 10.0) -> str:
    """Return a sentence about the CPU time that the nodes of an idle cluster use."""
    before = gauge.read()
    time.sleep(seconds)
    used = gauge.read().since(before)
    share = 60 / seconds
    return (
        f"In an idle cluster, the kubelets use {used.kubelets * share:.1f} s of CPU time per "
        f"minute, and containerd uses {used.runtimes * share:.1f} s."
    )


def layers(story: Story, objects: list[Object]) -> list[tuple[list[Object], Counter[str]]]:
    """Return the objects of each layer, and the pods that must be Ready before the next layer.

    Objects that are not workloads belong to the first layer. Workloads without a layer are left
    out, because they are not on the critical path. After the last layer, all pods must be Ready.
    """
    for resource in objects:
        if pod_spec(resource) and resource["metadata"]["name"] == story.named:
            by_its_name(resource)
    made: list[tuple[list[Object], Counter[str]]] = []
    plain = [resource for resource in objects if pod_spec(resource) is None]
    for names, then in story.layers:
        chosen = [
            resource
            for resource in objects
            if pod_spec(resource) and resource["metadata"]["name"] in names
        ]
        made.append(([*plain, *chosen], Counter(then)))
        plain = []
    last, _ = made[-1]
    made[-1] = (last, wanted([resource for layer, _ in made for resource in layer]))
    return made


def by_its_name(workload: Object) -> None:
    """Make the container of a StatefulSet wait until it can resolve its own name."""
    (container,) = workload["spec"]["template"]["spec"]["containers"]
    waits = f"until getent hosts $HOSTNAME.{workload['spec']['serviceName']}; do sleep 0.01; done"
    container["command"] = ["sh", "-c", f'{waits}; exec "$@"', "sh", *container["command"]]


def wanted(objects: list[Object]) -> Counter[str]:
    """Return the number of pods of each `app` in these workloads."""
    return Counter(
        {
            resource["spec"]["template"]["metadata"]["labels"]["app"]: resource["spec"].get(
                "replicas", 1
            )
            for resource in objects
            if pod_spec(resource) is not None
        }
    )


def run_variant(cluster: Cluster, story: Story, variant: str, gauge: Meters) -> Figures:
    """Run a story in a new namespace."""
    with new_namespace(cluster, f"{story.name}-{variant}") as namespace:
        objects = namespace.rendered(EXAMPLES / story.name)
        if variant == PATH:
            steps = layers(story, ungated(objects))
        else:
            objects = rewritten(objects, variant)
            steps = [(objects, wanted(objects))]
        quiet()
        return _measure_steps(cluster, namespace, steps, story.timeout, gauge)


@contextlib.contextmanager
def new_namespace(cluster: Cluster, name: str) -> Iterator[Namespace]:
    """Create a namespace. At the end, delete it and wait until its containers are gone."""
    namespace = Namespace(cluster, name)
    before = containers()
    namespace.create()
    # Pods mount this ConfigMap, and a controller creates it.
    root = ("get", "configmap", "kube-root-ca.crt", "-o=name", "--ignore-not-found")
    until(lambda: bool(namespace.kubectl(*root)), "the ConfigMap with the cluster's CA")
    try:
        yield namespace
    finally:
        namespace.delete()
        named = ("get", "namespace", namespace.name, "-o=name", "--ignore-not-found")
        until(
            lambda: not cluster.kubectl(*named) and containers() == before,
            "the end of the namespace",
        )


def _measure_steps(
    cluster: Cluster,
    namespace: Namespace,
    steps: list[tuple[list[Object], Counter[str]]],
    timeout: float,
    gauge: Meters,
) -> Figures:
    took = 0.0
    with Watch(cluster, namespace.name) as watch, Sampler() as sampler:
        before, spent = gauge.read(), read_counters()
        audit = Audit()
        events: list[meters.Event] = []
        for left, (objects, then) in enumerate(steps, 1 - len(steps)):
            namespace.apply(*objects)
            began, new = _began(audit, namespace.name)
            took += watch.until(then, timeout, 0.0 if left else SETTLE_SECONDS) - began
            events += new
        others = spent.others()
        used = gauge.read().since(before)
        events += audit.read()
        gates = sampler.used(watch.pods.gates)
        restarts = watch.pods.restarts()
    figures: Figures = {
        "time": took,
        "restarts": restarts,
        "events": count_events(namespace),
        "containers": used.containers,
        "kubelets": used.kubelets,
        "runtimes": used.runtimes,
        "queries": used.queries,
        "denied": used.denied,
        "nodes": meters.of_nodes(events),
        "others": others,
    }
    for agent, writes in meters.written(events, namespace.name).items():
        figures[f"writes/{agent}"] = writes.requests
        figures[f"bytes/{agent}"] = writes.bytes / 1024
    for kind in ("writes", "bytes"):
        parts = (value for key, value in figures.items() if key.startswith(f"{kind}/"))
        figures[kind] = sum(parts)
    if gates:
        figures["gates-cpu"] = sum(usage.cpu for usage in gates) * MILLI
        figures["gates-peak"] = max(usage.peak for usage in gates) * MEBI
    return figures


def _began(audit: Audit, namespace: str) -> tuple[float, list[meters.Event]]:
    """Return the time at which the API server received the first new object.

    Also return the events that this function has read from the audit log.
    """
    events: list[meters.Event] = []
    end = time.monotonic() + 5
    while time.monotonic() < end:
        events += audit.read()
        at = meters.applied(events, namespace)
        if at:
            return at, events
        time.sleep(0.01)
    raise Failed("the audit log does not contain the applied objects")


def count_events(namespace: Namespace) -> int:
    """Return the number of Kubernetes events in the namespace, counting each repetition."""
    return sum(
        event.get("count") or (event.get("series") or {}).get("count") or 1
        for event in namespace.get("events")["items"]
    )


def containers() -> int:
    """Return the number of containers with a control group, including those that hold a pod's
    namespaces."""
    cpu = cgroups.folder("cpuacct", control_group())
    return sum(
        len(folders(pod))
        for node in NODES
        for kind in ("", "besteffort", "burstable")
        for pod in folders(cpu / node / "kubepods" / kind, "pod")
    )

"""Measures how late programs exit if a Service gets its first endpoint after 10 to 110 s.

Each program runs in the network of its own pod, because the kernel limits each pod's refusals.
"""

import contextlib
import socket
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from bench.competitors import DEBIAN, GATE, PORT, WAIT4X, InstalledPrograms
from bench.lateness import Steps, run_steps
from bench.launch import Failed, Launcher
from bench.results import Row
from bench.slow_start import MAX_WAIT_SECONDS, Start, draw_waits, rows
from harness.cluster.helpers import IMAGES, Namespace, Object, new, until
from harness.netns import Etc, inside, resolv_conf
from tools.cluster.daemons import nodes

from .environment import Network, running_cluster

CLUSTER_DNS = "10.96.0.10"
WAITS_PER_SERVICE = 4
# kube-proxy changes its rules at most once a second.
STAGGER_SECONDS = 3.0


def measure(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Wait for the ports of Services whose selectors match no pod yet."""
    names = [f"web-{number}" for number in range(2 if quick else 8)]
    # As in the other measures on the cluster, wait4x is Debian's build.
    programs = installed.of(PORT, GATE) | {WAIT4X: installed.of(PORT, DEBIAN)[DEBIAN]}
    with running_cluster() as cluster, contextlib.ExitStack() as stack:
        namespace = Namespace(cluster, "service")
        namespace.create()
        start_server(namespace, names)
        observer, *networks = _networks(
            namespace, 1 + len(names) * WAITS_PER_SERVICE * len(programs)
        )
        search = [f"{namespace.name}.svc.cluster.local", "svc.cluster.local", "cluster.local"]
        etc = stack.enter_context(Etc(resolv_conf(CLUSTER_DNS, search=search, options="ndots:5")))
        launchers = [stack.enter_context(Launcher(network, etc)) for network in networks]
        starts: list[Start] = []
        steps: Steps = []
        for name, waits in zip(names, draw_waits(len(names), WAITS_PER_SERVICE), strict=True):
            commands = {program: command(f"{name}:80") for program, command in programs.items()}
            start = Start(commands, partial(add_endpoint, namespace, name, observer))
            at = MAX_WAIT_SECONDS + STAGGER_SECONDS * len(starts)
            steps += start.steps(at, waits, launchers.pop)
            starts.append(start)
        run_steps(steps)
        yield from rows("service", "a Service's port", starts)


def start_server(namespace: Namespace, services: list[str]) -> None:
    """Create a server's pod, and Services on port 80 that do not select it yet."""
    namespace.apply(_pod("web", "sh", "-c", "exec httpd -f"), *map(_service, services))


def _pod(name: str, *command: str) -> Object:
    container = {"name": name, "image": IMAGES["busybox"], "command": command}
    return new("Pod", name, spec={"nodeName": nodes()[0].name, "containers": [container]})


def _service(name: str) -> Object:
    return new("Service", name, spec={"selector": {name: "yes"}, "ports": [{"port": 80}]})


def _networks(namespace: Namespace, count: int) -> list[Network]:
    """Start idle pods, and return their networks."""
    # This number identifies the pods' processes.
    command = "sleep", "86453"
    namespace.apply(*(_pod(f"idle-{number}", *command) for number in range(count)))
    until(
        lambda: all(pod["status"]["phase"] == "Running" for pod in namespace.pods()),
        namespace.evidence,
    )
    pids = subprocess.check_output(["pgrep", "--full", "--exact", " ".join(command)]).split()
    return [Network(int(pid)) for pid in pids]


def add_endpoint(namespace: Namespace, name: str, observer: Network) -> float:
    """Let a Service select the server's pod. Return the time at which its port opened."""
    address = namespace.get("service", name)["spec"]["clusterIP"]
    with ThreadPoolExecutor() as pool:
        opened = pool.submit(inside, observer.file, partial(_first_connection, address))
        namespace.kubectl("label", "pod", "web", f"{name}=yes")
        return opened.result()


def _first_connection(address: str) -> float:
    """Try a new connection every few milliseconds. Return when the first successful one began."""
    deadline = time.monotonic() + 30
    while (began := time.monotonic()) < deadline:
        with contextlib.suppress(OSError), socket.create_connection((address, 80), 0.005):
            return began
    raise Failed("the Service did not get an endpoint")

"""Process 1 in the cluster's PID namespace.

It starts the cluster's programs and reports the status.

`python -m tools.cluster up` starts this with `unshare`. Do not run it directly.
"""

import os
import signal
import ssl
import subprocess
import sys
import time
import urllib.request
from pathlib import Path
from typing import TYPE_CHECKING

from tools import cgroups

from . import addons, images, pki
from .daemons import (
    LOGS,
    Daemons,
    api_server,
    controller_manager,
    etcd,
    nodes,
    scheduler,
)
from .settings import ADDRESSES, API, NODES, PODS, RESOLVER, STATE, STATUS, control_group

if TYPE_CHECKING:
    from collections.abc import Callable

# Seconds that each step of the start may take.
TIMEOUT_SECONDS = 120.0
# Container runtimes always write to these folders, and no option changes that.
FOLDERS = ("/var/lib/cni", "/var/lib/kubelet", "/var/log/containers", "/var/log/pods")
# Each kubelet replaces this socket when it starts. If two do that at once, one of them ends.
DEVICE_SOCKET = Path("/var/lib/kubelet/device-plugins/kubelet.sock")
# The kubelet sets these parameters of the whole machine, unless they already have these values.
KERNEL = {
    "kernel/keys/root_maxbytes": 25_000_000,
    "kernel/keys/root_maxkeys": 1_000_000,
    "kernel/panic": 10,
    "kernel/panic_on_oops": 1,
    "vm/overcommit_memory": 1,
    "vm/panic_on_oom": 0,
}


def main() -> None:
    """Run the cluster until a signal or a failure ends it."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    signal.signal(signal.SIGINT, lambda *_: sys.exit(0))
    daemons = Daemons()
    try:
        began = time.monotonic()
        pki.make()
        hide_machine()
        first, second = nodes()
        second.network = connect_nodes()
        control_groups()
        daemons.start("etcd", etcd())
        daemons.start("kube-apiserver", api_server())
        for node in (first, second):
            node.write()
            daemons.start(f"{node.name}-containerd", node.containerd(), node.network)
        for node in (first, second):
            until(node.socket.exists, daemons)
            images.load(node)
        until(api_is_ready, daemons)
        daemons.start("kube-controller-manager", controller_manager())
        daemons.start("kube-scheduler", scheduler())
        for node in (first, second):
            daemons.start(f"{node.name}-kubelet", node.kubelet(), node.network)
            daemons.start(f"{node.name}-kube-proxy", node.proxy(), node.network)
            until(DEVICE_SOCKET.exists, daemons)
        addons.apply()
        until(addons.ready, daemons)
        report("ready", f"{time.monotonic() - began:.1f}")
        while not (name := daemons.ended()):
            reap(daemons)
            time.sleep(0.2)
        report("failed", f"{name} ended")
    except Failed as error:
        report("failed", str(error))
        sys.exit(1)


class Failed(Exception):
    """Raised if the cluster cannot start. The message says why."""


def report(word: str, text: str) -> None:
    """Write the status file, which `tools.cluster` reads."""
    part = STATUS.with_suffix(".part")
    part.write_text(f"{word} {text}\n")
    part.rename(STATUS)


def until(condition: Callable[[], bool], daemons: Daemons) -> None:
    """Wait for a condition. Raise Failed if a program ends, or if this takes too long."""
    end = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        if name := daemons.ended():
            # The tests and the benchmarks delete the logs with the cluster.
            lines = (LOGS / f"{name}.log").read_text().splitlines()
            raise Failed("\n".join([f"{name} ended:", *lines[-10:]]))
        if time.monotonic() > end:
            raise Failed(
                f"the cluster is not ready after {TIMEOUT_SECONDS:.0f} s; see {STATE}/logs"
            )
        time.sleep(0.05)


def reap(daemons: Daemons) -> None:
    """Collect ended orphans, such as the shims of containers, so that they do not become
    zombies."""
    own = {process.pid for process in daemons.running.values()}
    look = os.WEXITED | os.WNOHANG | os.WNOWAIT
    while (ended := os.waitid(os.P_ALL, 0, look)) is not None and ended.si_pid not in own:
        os.waitpid(ended.si_pid, 0)


def run(*words: str) -> None:
    subprocess.run(words, check=True, stdin=subprocess.DEVNULL)


def hide_machine() -> None:
    """Hide the machine's files that container runtimes would change.

    The cluster sees copies instead, which disappear with its mount namespace.
    """
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    # containerd looks up registries at the same server as the nodes.
    resolver, ours = Path("/etc/resolv.conf").resolve(), Path("/run/nodes-resolv.conf")
    ours.write_text(f"nameserver {RESOLVER}\n")
    if resolver.is_relative_to("/run"):
        resolver.parent.mkdir(parents=True, exist_ok=True)
        resolver.touch()
    run("mount", "--bind", str(ours), str(resolver))
    state = os.open(STATE, os.O_PATH)
    # Some of the folders may not exist. In an overlay, we can create them without changing the
    # machine.
    for parent in sorted({os.path.dirname(folder) for folder in FOLDERS}):
        upper, work = f"/run/overlay{parent}/upper", f"/run/overlay{parent}/work"
        os.makedirs(upper)
        os.makedirs(work)
        layers = f"lowerdir={parent},upperdir={upper},workdir={work}"
        run("mount", "-t", "overlay", "-o", layers, "overlay", parent)
    for folder in FOLDERS:
        os.makedirs(folder, exist_ok=True)
        run("mount", "-t", "tmpfs", "tmpfs", folder)
    # The machine must see what we write to this folder, even if it is inside an overlay.
    run("mount", "--bind", f"/proc/{os.getpid()}/fd/{state}", str(STATE))
    for name, value in KERNEL.items():
        copy = Path("/run/kernel", name)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(f"{value}\n")
        run("mount", "--bind", str(copy), f"/proc/sys/{name}")


def connect_nodes() -> int:
    """Create a network for the second node and connect it to ours, which the first node uses.

    Return the PID of a process in the new network namespace.
    """
    holder = subprocess.Popen(["unshare", "--net", "sleep", "infinity"], stdin=subprocess.DEVNULL)
    own = os.readlink("/proc/self/ns/net")
    end = time.monotonic() + 10
    while os.readlink(f"/proc/{holder.pid}/ns/net") == own:
        if time.monotonic() > end:
            raise Failed("cannot create a network namespace for the second node")
        time.sleep(0.01)
    other = ["nsenter", f"--net=/proc/{holder.pid}/ns/net"]
    first_node, second_node = NODES
    run("ip", "link", "set", "lo", "up")
    run("ip", "link", "add", "nodes", "type", "bridge")
    run("ip", "address", "add", f"{ADDRESSES[first_node]}/24", "dev", "nodes")
    run("ip", "link", "set", "nodes", "up")
    run("ip", "link", "add", "cable", "type", "veth", "peer", "eth0", "netns", str(holder.pid))
    run("ip", "link", "set", "cable", "master", "nodes", "up")
    run(*other, "ip", "link", "set", "lo", "up")
    run(*other, "ip", "address", "add", f"{ADDRESSES[second_node]}/24", "dev", "eth0")
    run(*other, "ip", "link", "set", "eth0", "up")
    # Programs use the default route to find their own address.
    run("ip", "route", "add", "default", "via", "10.77.0.254")
    run(*other, "ip", "route", "add", "default", "via", "10.77.0.254")
    run("ip", "route", "add", PODS[second_node], "via", ADDRESSES[second_node])
    run(*other, "ip", "route", "add", PODS[first_node], "via", ADDRESSES[first_node])
    for inside in ([], other):
        run(*inside, "sysctl", "-qw", "net.ipv4.ip_forward=1")
    return holder.pid


def control_groups() -> None:
    """Create a control group for each node in every hierarchy, because the kubelet does not do
    this."""
    cgroups.create(control_group())
    for node in NODES:
        cgroups.create(f"{control_group()}/{node}")


def api_is_ready() -> bool:
    """Return whether the API server reports that it is ready."""
    context = ssl.create_default_context(cafile=str(pki.PKI / "ca.crt"))
    # Like those of older clusters, our certificates lack the identifiers of their keys.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.load_cert_chain(pki.PKI / "admin.crt", pki.PKI / "admin.key")
    try:
        with urllib.request.urlopen(f"{API}/readyz", context=context, timeout=2) as reply:
            return bool(reply.status == 200)
    except OSError:
        return False


if __name__ == "__main__":
    main()

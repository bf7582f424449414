"""`python -m tools.cluster up|down`: start or stop a cluster that you can use with kubectl."""

import contextlib
import os
import shlex
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

from service_precheck.core.project import DEFAULT_IMAGE, IMAGE, IS_PUBLISHED
from tools import cgroups
from tools.servers.golang import CONTAINERD_PROGRAMS

from . import images
from .daemons import nodes
from .settings import (
    BIN,
    NUMBER,
    OWNER,
    ROOT,
    STATE,
    STATUS,
    control_group,
    kubeconfig,
)

# The full name of the image in the manifests under `examples/`.
FULL_NAME = DEFAULT_IMAGE if IS_PUBLISHED else f"docker.io/library/{IMAGE}:latest"
UNSHARE = "unshare --pid --fork --kill-child --mount --mount-proc --net --propagation private"
PROGRAMS = (
    *("etcd", "coredns", "kube-apiserver", "kube-controller-manager", "kube-scheduler"),
    *("kubelet", "kube-proxy", "kubectl"),
    *CONTAINERD_PROGRAMS,
)
TOOLS = ("runc", "nft", "conntrack", "ip", "nsenter", "unshare", "busybox")


def missing() -> str:
    """Return why a cluster cannot run on this machine, or an empty string if it can."""
    if sys.platform != "linux" or os.geteuid() != 0:
        return "it needs root on Linux"
    if not cgroups.has("memory"):
        return "it needs writable cgroups with the controller memory"
    names = [name for name in PROGRAMS if not (BIN / name).exists()]
    names += [name for name in TOOLS if shutil.which(name) is None]
    if not names:
        return ""
    return f"it needs {' '.join(names)}; run `python -m tools.install cluster` to install them"


def pid() -> int:
    """Return the PID of the `unshare` process around the cluster, or 0 if no cluster is running.

    The shell that becomes this process does not count. While the kernel replaces it, the process
    has no command line, which looks as if it had ended.
    """
    try:
        number = int((STATE / "pid").read_text())
        words = Path(f"/proc/{number}/cmdline").read_bytes().split(b"\0")
    except OSError, ValueError:
        return 0
    return number if words[0] == b"unshare" and b"tools.cluster.inside" in words else 0


def first(outer: int) -> int:
    """Return the PID that the cluster's process 1 has outside its PID namespace.

    `outer` is the result of `pid`.
    """
    return int(Path(f"/proc/{outer}/task/{outer}/children").read_text().split()[0])


def belongs_to(owner: int) -> bool:
    """Return True if `up` has started this checkout's cluster for the process with this PID."""
    return OWNER.exists() and OWNER.read_text() == str(owner)


def up(owner: int = 0) -> int:
    """Start the cluster and return an exit status.

    If `owner` is a PID, the cluster ends with it.
    """
    if why := missing():
        print(f"this machine cannot run a cluster: {why}", file=sys.stderr)
        return 1
    if pid():
        print("the cluster is already running", file=sys.stderr)
        return 0
    sweep()
    cgroups.prepare()
    STATE.mkdir(parents=True)
    OWNER.write_text(str(owner))
    NUMBER.write_text(f"{os.getpid()}-{time.monotonic_ns() & 0xFFFFFF:x}")
    inside = f"exec {UNSHARE} {shlex.quote(sys.executable)} -m tools.cluster.inside"
    detached(f"echo $$ >pid.part && mv pid.part pid && {inside}", STATE / "outer.log")
    end = time.monotonic() + 10
    while not pid() and time.monotonic() < end:
        time.sleep(0.01)
    clean_up_later(int((STATE / "pid").read_text()), owner)
    while not STATUS.exists():
        if not pid():
            print((STATE / "outer.log").read_text()[-3000:], file=sys.stderr)
            return 1
        time.sleep(0.05)
    word, _, text = STATUS.read_text().partition(" ")
    if word == "failed":
        print(text.strip(), file=sys.stderr)
        return 1
    print(f"the cluster is ready after {text.strip()} s")
    return 0


def prepare_for_users() -> None:
    """Create a `kubectl` command, and load the gate's image under the name that the examples
    use."""
    for node in nodes():
        images.put(node, images.ours(ROOT / "dist" / "image"))
        images.add_name(node, f"{images.REGISTRY}/service-precheck:1", FULL_NAME)
    program = STATE / "bin" / "kubectl"
    program.parent.mkdir(exist_ok=True)
    # kubectl does not accept options before the name of a plugin.
    settings = [f"KUBECONFIG={kubeconfig('admin')}", f"KUBECACHEDIR={STATE}/kubectl"]
    network = f"--net=/proc/{first(pid())}/ns/net"
    inside = ["env", *settings, "nsenter", network, str(BIN / "kubectl")]
    program.write_text(f'#!/bin/sh\nexec {shlex.join(inside)} "$@"\n')
    program.chmod(0o755)
    print(f"The nodes have the image {DEFAULT_IMAGE}. To use kubectl, run this command:")
    print(f"export PATH={program.parent}:$PATH")


def clean_up_later(outer: int, owner: int) -> None:
    """Start a process that removes the control groups after the cluster has ended.

    If the owner was killed, this process also removes the cluster's files.
    """
    groups = " ".join(str(hierarchy / control_group()) for hierarchy in cgroups.hierarchies())
    down = shlex.join([sys.executable, "-m", "tools.cluster", "down"])
    script = f"""
    while kill -0 {outer} 2>/dev/null; do
        {f"kill -0 {owner} 2>/dev/null || kill -KILL {outer}" if owner else ":"}
        sleep 0.5
    done
    # If `number` is missing, this folder was already removed, and there may be a new cluster.
    {f"kill -0 {owner} 2>/dev/null || [ ! -e number ] || {down}" if owner else ":"}
    for try in 1 2 3 4 5 6 7 8 9 10; do
        find {groups} -depth -type d -exec rmdir {{}} + 2>/dev/null
        sleep 0.2
    done
    """
    detached(script, Path(os.devnull))


def detached(script: str, log: Path) -> None:
    """Run a shell script in `STATE`. It continues after this process has ended."""
    with log.open("ab") as output:
        subprocess.run(
            ["setsid", "--fork", "sh", "-c", script],
            check=True,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            cwd=STATE,
            env={**os.environ, "PYTHONPATH": str(ROOT)},
        )


def down() -> int:
    """Stop the cluster, and remove everything it created."""
    for number in (signal.SIGTERM, signal.SIGKILL):
        outer = pid()
        if not outer:
            break
        # Process 1 ignores SIGTERM until it has a handler. If the cluster is still running after
        # SIGTERM, we kill `unshare`, and process 1 ends with it.
        inside = number == signal.SIGTERM
        with contextlib.suppress(IndexError, OSError):
            os.kill(first(outer) if inside else outer, number)
        end = time.monotonic() + 15
        while pid() and time.monotonic() < end:
            time.sleep(0.05)
    sweep()
    return 0


def sweep() -> None:
    """Remove the control groups and files that this checkout's cluster left when it ended."""
    # There may have been no cluster, and a busy group must not block the next one.
    with contextlib.suppress(OSError):
        cgroups.remove(control_group())
    shutil.rmtree(STATE, ignore_errors=True)


def main(words: list[str]) -> int:
    """Run the command, and return its exit status."""
    match words:
        case ["up"]:
            if status := up():
                return status
            prepare_for_users()
            return 0
        case ["down"]:
            return down()
    print("usage: python -m tools.cluster up|down", file=sys.stderr)
    return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

"""A private network for a test: a namespace with any addresses, any faults, and its own /etc files.

    with NetworkNamespace("10.53.0.2", "10.9.0.1") as netns, ScriptedDNS(
        host="10.53.0.2", port=53, place=netns
    ) as dns, Etc(resolv_conf("10.53.0.2", search=["a.svc.cluster.local"])) as etc:
        run("mysql-0.mysql", inside=[netns, etc])

A `NetworkNamespace(...)` has only a loopback interface, with the given addresses, 127.0.0.1 and
::1. No route leads to other networks. `NetworkNamespace("fd00::1", ipv4=False)` has no IPv4 at all.
Pass a network namespace to servers as `place`, and to programs in `inside`. Creating a
`NetworkNamespace` needs root.

| fault                                    | what a client in this network experiences            |
|------------------------------------------|------------------------------------------------------|
| `netns.drop("10.9.0.1", 80)`             | no reply from this port                              |
| `netns.drop("10.9.0.1")`                 | no reply from this address                           |
| `netns.reject("10.9.0.1", 80, how)`      | an ICMP message, or a TCP reset if `how` is `RESET`  |
| `netns.loss("10.9.0.1", 30)`             | 30% of the packets are lost                          |
| `netns.unroute("10.8.0.0/16")`           | EHOSTUNREACH at once, because of a route             |
| `netns.clear()`                          | no faults any more, except for `unroute`             |

If a fault has a port, it applies to TCP, unless you set `protocol="udp"`. Over IPv6, a rejected TCP
connection fails only after a second, because the kernel ignores the first ICMP message.

`netns.inside(call)` runs a function in the network and returns its result.
`netns.connect(host, port)` returns a TCP connection from inside the network.

`Etc(resolv_conf, hosts)` replaces these two files in /etc for a program. Pass None to hide a file.
`etc.write("hosts", text)` changes a file while programs run. You can use an `Etc` without a
`NetworkNamespace`. The DNS server in its resolv.conf can then have an address from
`ports.loopback_address()`.

With a `Pod()` in `inside`, a program has its own /dev/shm, and the variable by which programs
notice that they run in Kubernetes. Programs in the same `Pod` share the folder, like the containers
of a pod.

With `HUNG` in `inside`, the folder /mnt is on a file system that never replies, like NFS without
its server. A program that opens a file there waits forever, and only SIGKILL ends it.
"""

import contextlib
import ctypes
import fcntl
import itertools
import os
import shlex
import shutil
import signal
import socket
import stat
import subprocess
import tempfile
import threading
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Self

import pytest

from harness.process import need, need_root

if TYPE_CHECKING:
    from types import TracebackType

Channel = socket.socket  # another name, because `NetworkNamespace` has a method named `socket`
CLONE_NEWNET = 0x40000000
HOST, NET, PORT, PROHIBITED, RESET = "host", "net", "port", "prohibited", "reset"
REJECTIONS = {
    (4, HOST): "icmp host-unreachable",
    (4, NET): "icmp net-unreachable",
    (4, PORT): "icmp port-unreachable",
    (4, PROHIBITED): "icmp admin-prohibited",
    (4, RESET): "tcp reset",
    (6, HOST): "icmpv6 addr-unreachable",
    (6, NET): "icmpv6 no-route",
    (6, PORT): "icmpv6 port-unreachable",
    (6, PROHIBITED): "icmpv6 admin-prohibited",
    (6, RESET): "tcp reset",
}
FILTER = """
add table inet bed
add chain inet bed faults { type filter hook input priority 0; policy accept; }
"""


def resolv_conf(*servers: str, search: Sequence[str] = (), options: str = "") -> str:
    """Return the text of a resolv.conf."""
    lines = [f"nameserver {server}" for server in servers]
    lines += [f"search {' '.join(search)}"] if search else []
    lines += [f"options {options}"] if options else []
    return "".join(f"{line}\n" for line in lines)


def inside[T](network: str, call: Callable[[], T]) -> T:
    """Run `call` in the network namespace that this file represents, and return its result.

    The call runs in a new thread.
    """
    results: list[T] = []
    errors: list[BaseException] = []

    def work() -> None:
        try:
            with open(network) as namespace:
                libc = ctypes.CDLL(None, use_errno=True)
                if libc.setns(namespace.fileno(), CLONE_NEWNET) != 0:
                    raise OSError(ctypes.get_errno(), "setns")
            results.append(call())
        except BaseException as error:
            errors.append(error)

    thread = threading.Thread(target=work)
    thread.start()
    thread.join()
    if errors:
        raise errors[0]
    return results[0]


class NetworkNamespace:
    """A network namespace. See the module's docstring."""

    rank = 10
    new_pids = False
    _numbers = itertools.count()

    def __init__(self, *addresses: str, ipv4: bool = True) -> None:
        self.addresses = addresses
        self._ipv4 = ipv4
        self.name = f"bed-{os.getpid()}-{next(self._numbers)}"

    def __enter__(self) -> Self:
        need_root("a network namespace")
        self._ip = need("ip", "iproute2")
        nft = need("nft", "nftables")
        self._nsenter = need("nsenter", "util-linux")
        # The first `ip netns add` on a machine mounts /run/netns. Two processes must not do that at
        # once.
        with open(Path(tempfile.gettempdir(), "service-precheck-bed.lock"), "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self._remove_orphans()
            added = subprocess.run(
                [self._ip, "netns", "add", self.name], capture_output=True, text=True
            )
        if added.returncode != 0:
            pytest.skip(f"needs network namespaces ({added.stderr.strip()})")
        try:
            batch = ["link set lo up"]
            batch += [
                f"addr add {address} dev lo{' nodad' if ':' in address else ''}"
                for address in self.addresses
            ]
            batch += [] if self._ipv4 else ["addr del 127.0.0.1/8 dev lo"]
            subprocess.run(
                [self._ip, "-netns", self.name, "-batch", "-"],
                input="\n".join(batch).encode(),
                check=True,
            )
            self._nft = [*self.prefix, nft]
            self._change_filter(FILTER)
        except BaseException:
            self._remove(self.name)
            raise
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._remove(self.name)

    def _remove_orphans(self) -> None:
        """Remove the namespaces that killed test processes have left behind."""
        for path in Path("/run/netns").glob("bed-*-*"):
            if not Path("/proc", path.name.split("-")[1]).exists():
                self._remove(path.name)

    def _remove(self, name: str) -> None:
        command = [self._ip, "netns", "pids", name]
        listed = subprocess.run(command, capture_output=True, text=True).stdout
        for pid in listed.split():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)
        subprocess.run([self._ip, "netns", "del", name], check=True)

    @property
    def prefix(self) -> list[str]:
        """The first part of a command line that runs a program in this network. The program's own
        command line follows. (`ip netns exec` would hide the cgroups.)"""
        return [self._nsenter, f"--net=/run/netns/{self.name}", "--"]

    def inside[T](self, call: Callable[[], T]) -> T:
        """Run `call` in this network and return its result.

        Sockets and threads that it creates stay in the network.
        """
        return inside(f"/run/netns/{self.name}", call)

    def socket(self, family: int, kind: int) -> Channel:
        """Return a new socket in this network."""
        return self.inside(lambda: socket.socket(family, kind))

    def connect(self, host: str, port: int, timeout: float = 30.0) -> Channel:
        """Return a TCP connection from inside this network."""
        return self.inside(lambda: socket.create_connection((host, port), timeout))

    def link(self, other: NetworkNamespace) -> None:
        """Connect the first addresses of two namespaces with a virtual cable."""
        cable = ("link", "add", "cable", "type", "veth", "peer", "cable", "netns", other.name)
        subprocess.run([self._ip, "-n", self.name, *cable], check=True)
        for near, far in ((self, other), (other, self)):
            ip = (self._ip, "-n", near.name)
            subprocess.run([*ip, "link", "set", "cable", "up"], check=True)
            route = (far.addresses[0], "dev", "cable", "src", near.addresses[0])
            subprocess.run([*ip, "route", "add", *route], check=True)

    def _change_filter(self, rules: str) -> None:
        subprocess.run([*self._nft, "-f", "-"], input=rules.encode(), check=True)

    def _rule(self, host: str, port: int | None, protocol: str | None, verdict: str) -> None:
        match = f"{'ip6' if ':' in host else 'ip'} daddr {host}"
        if port is not None:
            match += f" {protocol or 'tcp'} dport {port}"
        elif protocol is not None:
            match += f" meta l4proto {protocol}"
        self._change_filter(f"add rule inet bed faults {match} {verdict}")

    def drop(self, host: str, port: int | None = None, protocol: str | None = None) -> None:
        """Drop all packets to this address, or only those to one port."""
        self._rule(host, port, protocol, "drop")

    def reject(
        self, host: str, port: int | None = None, how: str = HOST, protocol: str | None = None
    ) -> None:
        """Reject all packets to this address, or only those to one port, with ICMP or a TCP
        reset."""
        protocol = "tcp" if how == RESET else protocol
        rejection = REJECTIONS[6 if ":" in host else 4, how]
        self._rule(host, port, protocol, f"reject with {rejection}")

    def loss(
        self, host: str, percent: int, port: int | None = None, protocol: str | None = None
    ) -> None:
        """Drop this percentage of the packets to this address, at random."""
        self._rule(host, port, protocol, f"numgen random mod 100 < {percent} drop")

    def clear(self) -> None:
        """Remove all faults except for routes."""
        self._change_filter("flush chain inet bed faults")

    def unroute(self, network: str) -> None:
        """Add a route that makes a network unreachable."""
        subprocess.run(
            [self._ip, "-netns", self.name, "route", "add", "unreachable", network], check=True
        )


class Etc:
    """A mount namespace with its own files in /etc. See the module's docstring."""

    rank = 15
    new_pids = False

    def __init__(
        self,
        resolv_conf: str | None = "",
        hosts: str | None = "127.0.0.1 localhost\n::1 localhost\n",
    ) -> None:
        self._files = {"resolv.conf": resolv_conf, "hosts": hosts}

    def __enter__(self) -> Self:
        self._unshare = need("unshare", "util-linux")
        self._folder = Path(tempfile.mkdtemp(prefix="test-etc-"))
        self._folder.chmod(0o755)
        for name in ("upper", "scratch", "files"):
            (self._folder / name).mkdir()
        for name, text in self._files.items():
            if text is None:
                os.mknod(self._folder / "upper" / name, stat.S_IFCHR, os.makedev(0, 0))
            else:
                self.write(name, text)
                # The new file needs a mount point. If the machine has no such file, create an empty
                # one.
                (self._folder / "upper" / name).touch()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        # overlayfs has created these folders without any permissions, which `rmtree` may need.
        for folder in self._folder.glob("scratch/*/*"):
            folder.chmod(0o700)
        shutil.rmtree(self._folder)

    def write(self, name: str, text: str) -> None:
        """Change a file. Programs that are already running see the change."""
        (self._folder / "files" / name).write_text(text)

    @property
    def prefix(self) -> list[str]:
        """The first part of a command line that runs a program with these files. The program's own
        command line follows."""
        folder = shlex.quote(str(self._folder))
        upper = f"lowerdir=/etc,upperdir={folder}/upper,workdir={folder}/scratch/$$"
        # Each mount empties its work folder, so programs that start at the same time cannot share
        # one.
        steps = [f"mkdir -p {folder}/scratch/$$", f"mount -t overlay -o {upper} overlay /etc"]
        steps += [
            f"mount --bind {folder}/files/{name} /etc/{name}"
            for name, text in self._files.items()
            if text is not None
        ]
        unshare = [self._unshare, "--mount", "--propagation", "private"]
        unshare += [] if os.geteuid() == 0 else ["--user", "--map-root-user"]
        return [*unshare, "/bin/sh", "-c", " && ".join([*steps, 'exec "$@"']), "sh"]


class Pod:
    """A mount namespace with its own /dev/shm, as in a pod. See the module's docstring."""

    rank = 17
    new_pids = False

    def __enter__(self) -> Self:
        need_root("a mount namespace")
        self.shared = Path(tempfile.mkdtemp(prefix="test-pod-"))
        self.shared.chmod(0o1777)
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        shutil.rmtree(self.shared)

    @property
    def prefix(self) -> list[str]:
        """The first part of a command line that runs a program in this pod.

        The program's own command line follows.
        """
        unshare = [need("unshare", "util-linux"), "--mount", "--propagation", "private"]
        mount = f"mount --bind {shlex.quote(str(self.shared))} /dev/shm"
        script = f'{mount} && export KUBERNETES_SERVICE_HOST=10.96.0.1 && exec "$@"'
        return [*unshare, "/bin/sh", "-c", script, "sh"]


class Hung:
    """A mount namespace in which the file system of /mnt never replies. See the module's docstring.

    The program inherits the descriptor from which a FUSE server would read the requests, and
    ignores it.
    """

    rank = 16
    new_pids = False

    @property
    def prefix(self) -> list[str]:
        """The first part of a command line that runs a program with this file system.

        The program's own command line follows.
        """
        need_root("a mount namespace")
        unshare = [need("unshare", "util-linux"), "--mount", "--propagation", "private"]
        options = "fd=9,rootmode=40000,user_id=0,group_id=0,allow_other"
        steps = f'exec 9<>/dev/fuse && mount -i -t fuse -o {options} hung /mnt && exec "$@"'
        return [*unshare, "/bin/sh", "-c", steps, "sh"]


HUNG = Hung()

"""The environment of a measurement: a separate network with a pod's `/etc/resolv.conf`."""

import contextlib
import select
import socket
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Self

from harness.names import ScriptedDNS
from harness.netns import Etc, NetworkNamespace, resolv_conf

from .launch import Failed, Launcher

RESOLVER, DEAD, UPSTREAM = "10.53.0.2", "10.53.0.9", "10.53.0.3"
HOST, SILENT = "10.9.0.1", "10.9.0.2"
ZONE = "svc.cluster.local"
# The search list that the kubelet writes for a pod in the namespace `shop`, on a node with its own
# search domain.
SEARCH = [f"shop.{ZONE}", ZONE, "cluster.local", "example.internal"]
OPTIONS = "ndots:5"
ADDRESS = "10.96.0.7"


class Pod:
    """A network with a DNS server, the files of a pod, and a launcher inside."""

    def __init__(self, netns: NetworkNamespace, dns: ScriptedDNS, launcher: Launcher) -> None:
        self.netns = netns
        self.dns = dns
        self.launcher = launcher

    def publish(self, name: str) -> float:
        """Make the name of a Service or a pod resolve, as in a cluster, and return the time."""
        self.dns.add(f"{name}.{ZONE}", "A", ADDRESS)
        return time.monotonic()

    def queries(self, name: str) -> int:
        """Return the number of queries for this name, with and without suffixes."""
        return sum(query.name.startswith(f"{name}.") for query in self.dns.asked())

    def connections(self) -> int:
        """Return how many TCP connections were started in this network."""
        lines = self.netns.inside(Path("/proc/thread-self/net/snmp").read_text).splitlines()
        head, values = (line.split() for line in lines if line.startswith("Tcp:"))
        return int(values[head.index("ActiveOpens")])


@contextlib.contextmanager
def simulated_pod(
    *, servers: Sequence[str] = (RESOLVER,), resolver: str = RESOLVER
) -> Iterator[Pod]:
    """Create a pod whose resolv.conf lists `servers`.

    The scripted DNS server has the address `resolver`.
    """
    with (
        NetworkNamespace(RESOLVER, DEAD, UPSTREAM, HOST, SILENT) as netns,
        ScriptedDNS(host=resolver, port=53, place=netns) as dns,
        Etc(resolv_conf(*servers, search=SEARCH, options=OPTIONS)) as etc,
        Launcher(netns, etc) as launcher,
    ):
        yield Pod(netns, dns, launcher)


class Ports:
    """TCP ports that refuse connections until you open them.

    After that, the kernel accepts connections.
    """

    def __init__(self, netns: NetworkNamespace, count: int, host: str = HOST) -> None:
        self.host = host
        self._sockets = netns.inside(lambda: [self._bound(host) for _ in range(count)])
        self.ports: list[int] = [sock.getsockname()[1] for sock in self._sockets]

    @staticmethod
    def _bound(host: str) -> socket.socket:
        sock = socket.socket()
        sock.bind((host, 0))
        return sock

    def address(self, index: int) -> str:
        """Return `host:port` of one port."""
        return f"{self.host}:{self.ports[index]}"

    def open(self, index: int) -> float:
        """Open one port and return the time."""
        self._sockets[index].listen(1024)
        return time.monotonic()

    def close(self, index: int) -> float:
        """Refuse connections to one port from now on, and return the time."""
        self._sockets[index].close()
        return time.monotonic()

    def first_connection(self, index: int, timeout: float = 30.0) -> float:
        """Wait for the first connection to an open port and return the time."""
        poll = select.poll()
        poll.register(self._sockets[index], select.POLLIN)
        if not poll.poll(timeout * 1000):
            raise Failed(f"nothing connected to {self.address(index)} within {timeout} s")
        return time.monotonic()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        for sock in self._sockets:
            sock.close()

"""Service meshes: find out whether a proxy in this pod intercepts our connections.

Istio, Linkerd and other meshes redirect a pod's connections to a proxy in the same pod. The proxy
accepts every connection, even to a port that is closed. While the proxy is not running, the pod's
own kernel refuses every connection.

The first sign is that `tcp_counters` change while we connect to another machine. There can be other
reasons for such a change, so the other functions make sure. They need no privileges, and connect to
no address but the target's.
"""

import errno
import socket
from collections.abc import Iterable
from contextlib import closing
from typing import NamedTuple

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.system import clock, polling

from . import sockets

# If this machine refuses a connection several times in a row, this is not a coincidence.
MIN_REFUSALS = 3
# The kernel refuses a redirected connection at once. Do not wait longer than this many seconds for
# it.
REFUSAL_SECONDS = 0.1
# How /proc/net/tcp shows 127.0.0.1, also as an IPv6 address, and ::1. The order of the bytes
# depends on the CPU.
LOOPBACK = ("0100007F", "7F000001", f"{'0' * 24}01000000", f"{'0' * 31}1")


class TcpCounters(NamedTuple):
    """How many connections a pod has accepted, and how many it has refused. None if unknown."""

    accepted: int | None = None
    refused: int | None = None


def tcp_counters() -> TcpCounters:
    """Return the kernel's counters for this network namespace (RFC 4022)."""
    try:
        with open("/proc/thread-self/net/snmp", "rb") as file:
            names, values = (line.split() for line in file if line.startswith(b"Tcp:"))
        counters = dict(zip(names, values, strict=True))
        return TcpCounters(int(counters[b"PassiveOpens"]), int(counters[b"OutRsts"]))
    except OSError, ValueError, KeyError:
        return TcpCounters()


def has_accepted(sock: socket.socket) -> bool:
    """Return True if a proxy on this machine has accepted a connection to another machine.

    The kernel's table of connections then contains the proxy's end of the connection. This is the
    only kind of row with a loopback address on one side and another address on the other.
    """
    port = f":{sock.getsockname()[1]:04X}"
    for name in ("tcp", "tcp6"):
        try:
            with open(f"/proc/thread-self/net/{name}") as table:
                for row in table:
                    _, server, client, _ = row.split(maxsplit=3)
                    host = server.partition(":")[0]
                    if client.endswith(port) and host.endswith(LOOPBACK) and host not in client:
                        return True
        except OSError:
            continue
    return False


def explain(error: NotReady, addresses: Iterable[str], port: int) -> NotReady:
    """Return an exception with the cause `mesh` if this machine refuses the connections.

    `error` is the exception to return if another machine refuses them. The addresses must not be
    local.
    """
    if not any(_refuses(address, port) for address in addresses):
        return error
    why = "connections from this pod go through a proxy that is not running"
    return NotReady(
        error.verdict.replace(
            cause=Cause.MESH,
            seen=f"{error.verdict.seen}, because {why}",
            hint="if a service mesh uses this proxy, make it a native sidecar, "
            "or exclude the port with an annotation: "
            f'traffic.sidecar.istio.io/excludeOutboundPorts: "{port}" for Istio, or '
            f'config.linkerd.io/skip-outbound-ports: "{port}" for Linkerd',
        )
    )


def _refuses(address: str, port: int) -> bool:
    """Return True if this machine itself refuses connections to another machine."""
    for _ in range(MIN_REFUSALS):
        before = tcp_counters().refused
        if not _is_refused(address, port) or tcp_counters().refused == before:
            return False
    return True


def _is_refused(address: str, port: int) -> bool:
    """Return True if a new connection is refused at once."""
    try:
        sock = sockets.start_connecting(address, port)
    except OSError as error:
        return error.errno == errno.ECONNREFUSED
    with closing(sock):
        polling.wait((), (sock,), clock.monotonic() + REFUSAL_SECONDS)
        return sockets.connect_error(sock) == errno.ECONNREFUSED

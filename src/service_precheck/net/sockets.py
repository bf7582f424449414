"""Sockets, threads and clocks, built directly on the interpreter's own C modules.

Importing `socket`, `threading`, `signal` and `queue` alone takes longer than a whole run of the gate may
take. Other modules do not import the C modules directly. All functions here block until a deadline, which is
an absolute `monotonic()` time in seconds.
"""

from __future__ import annotations

import _socket
import errno
import os
import sys
from socket import AF_INET, AF_INET6

from service_precheck.core.causes import Cause
from service_precheck.core.errors import SHORTAGES
from service_precheck.system import polling

from .addresses import endpoint

Socket = _socket.socket
# From linux/in.h and linux/in6.h.
_IP_RECVERR, _IPV6_RECVERR = 11, 25
if sys.platform == "darwin":
    _KEEP_IDLE = _socket.TCP_KEEPALIVE
elif sys.platform != "win32":
    _KEEP_IDLE = _socket.TCP_KEEPIDLE


# The newest socket with each file descriptor. None in the gate, which never runs its own code after a fork. See
# `monitor.forks`.
opened: dict[int, Socket] | None = None


def tracked(sock: Socket) -> Socket:
    """Return the same socket. After a fork, the child closes its copy."""
    if opened is not None:
        opened[sock.fileno()] = sock
    return sock


def send(sock: Socket, data: bytes | memoryview) -> int:
    """Send data, and return how much was sent. Never raise SIGPIPE, which may end a program that uses the library."""
    return sock.send(data, getattr(_socket, "MSG_NOSIGNAL", 0))


def new_socket(family: int, kind: int) -> Socket:
    """Return a new non-blocking socket."""
    sock = tracked(_socket.socket(family, kind))
    # Linux could do this in the same system call. macOS cannot.
    sock.setblocking(False)
    return sock


def start_connecting(address: str, port: int) -> Socket:
    """Return a TCP socket that is connecting to `address`. Raises OSError if that fails at once."""
    where = endpoint(address, port)
    sock = new_socket(AF_INET if len(where) == 2 else AF_INET6, _socket.SOCK_STREAM)
    return _connecting(sock, where)


def start_connecting_unix(path: str) -> Socket:
    """Return a socket that is connecting to a Unix socket.

    A `path` that starts with `@` is a name in the abstract namespace.
    """
    name: str | bytes = (
        b"\0" + path[1:].encode("utf-8", "surrogateescape") if path.startswith("@") else path
    )
    return _connecting(new_socket(_socket.AF_UNIX, _socket.SOCK_STREAM), name)


def _connecting(sock: Socket, where: object) -> Socket:
    try:
        # Do this first. Once the peer has refused the connection, macOS rejects all options.
        with_no_delay(sock)
        code = sock.connect_ex(where)  # type: ignore[arg-type]
    except BaseException:
        sock.close()
        raise
    if code not in (0, errno.EINPROGRESS):
        sock.close()
        raise OSError(code, os.strerror(code))
    return sock


def with_no_delay(sock: Socket) -> None:
    """Send small messages without delay (TCP_NODELAY). Unix sockets never delay them."""
    if sock.family != _socket.AF_UNIX:
        sock.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)


def keep_alive(sock: Socket, idle: int, interval: int, count: int) -> None:
    """Have the kernel close the connection to a peer that is gone.

    After `idle` seconds of silence, the kernel sends a keep-alive probe every `interval` seconds. If the peer
    answers none of `count` probes, it counts as gone.

    See tcp(7). Unix sockets do not need this, because the kernel always reports when the peer is gone.
    """
    if sock.family == _socket.AF_UNIX:
        return
    try:
        sock.setsockopt(_socket.SOL_SOCKET, _socket.SO_KEEPALIVE, 1)
        for option, value in (
            (_KEEP_IDLE, idle),
            (_socket.TCP_KEEPINTVL, interval),
            (_socket.TCP_KEEPCNT, count),
        ):
            sock.setsockopt(_socket.IPPROTO_TCP, option, value)
    except OSError:
        # On macOS, this means that the peer has closed the connection. The next read will report that.
        return


def connect_error(sock: Socket) -> int:
    """Return the errno of a finished connection attempt, or 0 if it succeeded."""
    return sock.getsockopt(_socket.SOL_SOCKET, _socket.SO_ERROR)


def is_local(address: str) -> bool:
    """Return True if an IP address belongs to this machine, and False if that is not certain."""
    try:
        # Connecting a UDP socket sends no packet, but chooses the local address.
        sock = udp(address, 9)
    except OSError:
        return False
    try:
        peer: str = sock.getpeername()[0]
        return peer.startswith("127.") or peer == sock.getsockname()[0]
    finally:
        sock.close()


def local_replies() -> tuple[bytes, bytes]:
    """Return how many TCP connections this machine has accepted, and how many it has refused or reset.

    The kernel counts them for each network namespace, so also for each pod. If a number changes while we
    connect to another machine, a proxy may intercept the connection (see `mesh`). This takes 25 microseconds.
    """
    try:
        file = os.open("/proc/thread-self/net/snmp", os.O_RDONLY | os.O_CLOEXEC)
        try:
            _, _, values = os.read(file, 4096).split(b"\nTcp: ", 2)
        finally:
            os.close(file)
        # PassiveOpens and OutRsts (RFC 4022).
        accepted, refused = values.split(None, 14)[5:14:8]
    except (OSError, ValueError):
        return b"", b""
    return accepted, refused


def udp(address: str, port: int) -> Socket:
    """Return a UDP socket connected to one server, so that the kernel drops packets from others.

    The kernel chooses a random source port. Raises OSError.
    """
    where = endpoint(address, port)
    sock = new_socket(AF_INET if len(where) == 2 else AF_INET6, _socket.SOCK_DGRAM)
    try:
        if sys.platform != "darwin":
            # Without this option, Linux does not report ICMP messages about unreachable hosts. macOS always does.
            if len(where) == 2:
                sock.setsockopt(_socket.IPPROTO_IP, _IP_RECVERR, 1)
            else:
                sock.setsockopt(_socket.IPPROTO_IPV6, _IPV6_RECVERR, 1)
        sock.connect(where)
    except BaseException:
        sock.close()
        raise
    return sock


def readable(sock: Socket, deadline: float) -> bool:
    """Wait until the socket has data, has an error or was closed by the peer. Return False at the deadline."""
    return bool(polling.wait((sock,), (), deadline))


# These errors are about this machine, not about the dependency.
_LOCAL = frozenset(
    (
        *SHORTAGES,
        errno.EADDRNOTAVAIL,
        errno.EAFNOSUPPORT,
        errno.EAGAIN,
        errno.ENODEV,
        errno.ENXIO,
    )
)
_CAUSES = {
    errno.ECONNREFUSED: (Cause.REFUSED, "refused the connection"),
    errno.ETIMEDOUT: (Cause.CONNECT_TIMEOUT, "did not answer"),
    errno.ECONNRESET: (Cause.CLOSED_EARLY, "reset the connection"),
    errno.EPIPE: (Cause.CLOSED_EARLY, "closed the connection"),
    # Only macOS reports this error, while the peer is closing the connection.
    errno.EPROTOTYPE: (Cause.CLOSED_EARLY, "closed the connection"),
    errno.EHOSTUNREACH: (
        Cause.UNREACHABLE,
        "cannot be reached (no route to the host, or a firewall rejects the connection)",
    ),
    errno.ENETUNREACH: (Cause.UNREACHABLE, "cannot be reached (no route to its network)"),
    errno.EACCES: (Cause.UNREACHABLE, "cannot be reached (administratively prohibited)"),
    errno.EPERM: (Cause.UNREACHABLE, "cannot be reached (blocked by this machine's firewall)"),
    errno.EHOSTDOWN: (Cause.UNREACHABLE, "cannot be reached (the host is down)"),
    errno.ENETDOWN: (Cause.UNREACHABLE, "cannot be reached (the network is down)"),
    errno.EPROTO: (Cause.UNREACHABLE, "cannot be reached (the host does not support the protocol)"),
    errno.ENOPROTOOPT: (Cause.REFUSED, "refused the connection (protocol unreachable)"),
}


def explain_errno(code: int) -> tuple[str, str]:
    """Return the cause of a network error, and a phrase to put after the peer's address."""
    if code in _LOCAL:
        return Cause.LOCAL, f"was not probed: {os.strerror(code)} (on this machine)"
    return _CAUSES.get(code) or (Cause.UNREACHABLE, f"cannot be reached ({os.strerror(code)})")

"""Non-blocking sockets, and the causes that their errors mean."""

from __future__ import annotations

import errno
import os
import socket
import sys
from contextlib import closing
from socket import AF_INET, AF_INET6

from service_precheck.core.causes import Cause
from service_precheck.core.errors import SHORTAGES
from service_precheck.system import polling

from .addresses import endpoint

# From linux/in.h and linux/in6.h.
_IP_RECVERR, _IPV6_RECVERR = 11, 25
if sys.platform == "darwin":
    _KEEP_IDLE = socket.TCP_KEEPALIVE
elif sys.platform != "win32":
    _KEEP_IDLE = socket.TCP_KEEPIDLE


def send(sock: socket.socket, data: bytes | memoryview) -> int:
    """Send data and return how much was sent, without a SIGPIPE for the application."""
    return sock.send(data, getattr(socket, "MSG_NOSIGNAL", 0))


def new_socket(family: int, kind: int) -> socket.socket:
    """Return a new non-blocking socket."""
    sock = socket.socket(family, kind)
    sock.setblocking(False)
    return sock


def start_connecting(address: str, port: int) -> socket.socket:
    """Return a TCP socket that is connecting to `address`. Raises OSError if that fails at once."""
    where = endpoint(address, port)
    sock = new_socket(AF_INET if len(where) == 2 else AF_INET6, socket.SOCK_STREAM)
    return _connecting(sock, where)


def start_connecting_unix(path: str) -> socket.socket:
    """Return a socket that is connecting to a Unix socket.

    A `path` that starts with `@` is a name in the abstract namespace.
    """
    name = os.fsencode("\0" + path[1:] if path.startswith("@") else path)
    return _connecting(new_socket(socket.AF_UNIX, socket.SOCK_STREAM), name)


def _connecting(sock: socket.socket, where: bytes | tuple[object, ...]) -> socket.socket:
    try:
        # Do this first. Once the peer has refused the connection, macOS rejects all options.
        if sock.family != socket.AF_UNIX:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        code = sock.connect_ex(where)
    except BaseException:
        sock.close()
        raise
    if code not in (0, errno.EINPROGRESS):
        sock.close()
        raise OSError(code, os.strerror(code))
    return sock


def keep_alive(sock: socket.socket, idle: int, interval: int, count: int) -> None:
    """Have the kernel close the connection to a peer that is gone.

    After `idle` seconds of silence, the kernel sends a keep-alive probe every `interval` seconds.
    If the peer answers none of `count` probes, it counts as gone.

    See tcp(7). Unix sockets do not need this, because the kernel always reports when the peer is
    gone.
    """
    if sock.family == socket.AF_UNIX:
        return
    try:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option, value in (
            (_KEEP_IDLE, idle),
            (socket.TCP_KEEPINTVL, interval),
            (socket.TCP_KEEPCNT, count),
        ):
            sock.setsockopt(socket.IPPROTO_TCP, option, value)
    except OSError:
        # On macOS, this means that the peer has closed the connection. The next read will report
        # that.
        return


def connect_error(sock: socket.socket) -> int:
    """Return the errno of a finished connection attempt, or 0 if it succeeded."""
    return sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)


def outcome(sock: socket.socket) -> int:
    """Return the errno of a finished connection attempt, or 0 if it succeeded.

    The kernel may give a socket the very port that it connects to. If nothing listens there, the
    socket then connects to itself (RFC 9293 section 3.5), which counts as refused.
    """
    code = connect_error(sock)
    if code:
        return code
    try:
        return errno.ECONNREFUSED if sock.getsockname() == sock.getpeername() else 0
    except OSError:
        # The peer accepted the connection and reset it at once. The first read will report this.
        return 0


def is_local(address: str) -> bool:
    """Return True if an IP address belongs to this machine, and False if that is not certain."""
    try:
        # Connecting a UDP socket sends no packet, but chooses the local address.
        sock = udp(address, 9)
    except OSError:
        return False
    with closing(sock):
        peer: str = sock.getpeername()[0]
        return peer.startswith("127.") or peer == sock.getsockname()[0]


def udp(address: str, port: int) -> socket.socket:
    """Return a UDP socket connected to one server, so that the kernel drops packets from others.

    The kernel chooses a random source port. Raises OSError.
    """
    where = endpoint(address, port)
    sock = new_socket(AF_INET if len(where) == 2 else AF_INET6, socket.SOCK_DGRAM)
    try:
        if sys.platform != "darwin":
            # Without this option, Linux does not report ICMP messages about unreachable hosts.
            # macOS always does.
            if len(where) == 2:
                sock.setsockopt(socket.IPPROTO_IP, _IP_RECVERR, 1)
            else:
                sock.setsockopt(socket.IPPROTO_IPV6, _IPV6_RECVERR, 1)
        sock.connect(where)
    except BaseException:
        sock.close()
        raise
    return sock


def readable(sock: socket.socket, deadline: float) -> bool:
    """Wait for data, an error or the end of the connection. Return False at the deadline."""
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


def explain_errno(code: int) -> tuple[Cause, str]:
    """Return the cause of a network error, and a phrase to put after the peer's address."""
    if code in _LOCAL:
        return Cause.LOCAL, f"was not probed: {os.strerror(code)} (on this machine)"
    return _CAUSES.get(code) or (Cause.UNREACHABLE, f"cannot be reached ({os.strerror(code)})")

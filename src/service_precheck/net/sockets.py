"""Non-blocking sockets, and the causes that their errors mean."""

import errno
import os
import socket
import sys
from contextlib import closing, suppress
from socket import AF_INET, AF_INET6

from service_precheck.core.causes import Cause
from service_precheck.core.errors import SHORTAGES
from service_precheck.system import polling

from .addresses import endpoint

# IP_RECVERR and IPV6_RECVERR. Without them, Linux does not report ICMP messages about unreachable
# hosts. macOS always does.
_RECEIVE_ERRORS = {AF_INET: (socket.IPPROTO_IP, 11), AF_INET6: (socket.IPPROTO_IPV6, 25)}
if sys.platform == "darwin":
    _KEEP_IDLE = socket.TCP_KEEPALIVE
else:
    _KEEP_IDLE = socket.TCP_KEEPIDLE
_IN_PROGRESS = errno.EWOULDBLOCK if sys.platform == "win32" else errno.EINPROGRESS


def send(sock: socket.socket, data: bytes | memoryview) -> int:
    """Send data and return how much was sent, without a SIGPIPE for the application."""
    return sock.send(data, getattr(socket, "MSG_NOSIGNAL", 0))


def start_connecting(address: str, port: int) -> socket.socket:
    """Return a TCP socket that is connecting to `address`. Raises OSError if that fails at once."""
    where = endpoint(address, port)
    family = AF_INET if len(where) == 2 else AF_INET6
    return _connecting(family, socket.SOCK_STREAM, where, (socket.IPPROTO_TCP, socket.TCP_NODELAY))


def start_connecting_unix(path: str) -> socket.socket:
    """Return a socket that is connecting to a Unix socket. `@` starts an abstract name."""
    name = os.fsencode("\0" + path[1:] if path.startswith("@") else path)
    return _connecting(socket.AF_UNIX, socket.SOCK_STREAM, name, None)


def udp(address: str, port: int) -> socket.socket:
    """Return a UDP socket with a random port that receives only from one server. Raises OSError."""
    where = endpoint(address, port)
    family = AF_INET if len(where) == 2 else AF_INET6
    option = _RECEIVE_ERRORS[family] if sys.platform == "linux" else None
    return _connecting(family, socket.SOCK_DGRAM, where, option)


def _connecting(
    family: int, kind: int, where: bytes | tuple[object, ...], option: tuple[int, int] | None
) -> socket.socket:
    """Return a non-blocking socket that has started to connect. `option` is a level and a flag."""
    sock = socket.socket(family, kind)
    try:
        sock.setblocking(False)
        # Do this first. Once the peer has refused the connection, macOS rejects all options.
        if option:
            sock.setsockopt(*option, 1)
        if (code := sock.connect_ex(where)) not in (0, _IN_PROGRESS):
            raise OSError(code, os.strerror(code))
    except BaseException:
        sock.close()
        raise
    return sock


def keep_alive(sock: socket.socket) -> None:
    """Have the kernel close a TCP connection after 25 s without any sign of the peer (tcp(7))."""
    # Unix sockets reject these options. So does macOS after the peer has closed the connection.
    with suppress(OSError):
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        sock.setsockopt(socket.IPPROTO_TCP, _KEEP_IDLE, 10)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 5)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPCNT, 3)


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


def readable(sock: socket.socket, deadline: float) -> bool:
    """Wait for data, an error or the end of the connection. Return False at the deadline."""
    return bool(polling.wait((sock,), (), deadline))


# These errors are about this machine, not about the dependency.
_LOCAL = (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT, errno.EAGAIN, errno.ENODEV, errno.ENXIO)
_CAUSES = {
    errno.ECONNREFUSED: (Cause.REFUSED, "refused the connection"),
    errno.ETIMEDOUT: (Cause.CONNECT_TIMEOUT, "did not answer"),
    errno.ECONNRESET: (Cause.CLOSED_EARLY, "reset the connection"),
    errno.EPIPE: (Cause.CLOSED_EARLY, "closed the connection"),
    # Windows reports this error in place of EPIPE.
    errno.ECONNABORTED: (Cause.CLOSED_EARLY, "closed the connection"),
    # Only macOS reports this error, while the peer is closing the connection.
    errno.EPROTOTYPE: (Cause.CLOSED_EARLY, "closed the connection"),
    errno.EHOSTUNREACH: (
        Cause.UNREACHABLE,
        "cannot be reached (no route to the host, or a firewall rejects the connection)",
    ),
    errno.ENETUNREACH: (Cause.UNREACHABLE, "cannot be reached (no route to its network)"),
    errno.EACCES: (Cause.UNREACHABLE, "cannot be reached (administratively prohibited)"),
    errno.EPERM: (Cause.UNREACHABLE, "cannot be reached (blocked by this machine's firewall)"),
    errno.ENOPROTOOPT: (Cause.REFUSED, "refused the connection (protocol unreachable)"),
}


def explain_errno(code: int) -> tuple[Cause, str]:
    """Return the cause of a network error, and a phrase to put after the peer's address."""
    if code in _LOCAL or code in SHORTAGES:
        return Cause.LOCAL, f"was not probed: {os.strerror(code)} (on this machine)"
    return _CAUSES.get(code) or (Cause.UNREACHABLE, f"cannot be reached ({os.strerror(code)})")

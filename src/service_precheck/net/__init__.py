"""Sockets, threads and clocks, built directly on the interpreter's own C modules.

Importing `socket`, `threading`, `signal` and `queue` alone takes longer than a whole run of the gate may
take. Other modules do not import the C modules directly. All functions here block until a deadline, which is
an absolute `monotonic()` time in seconds.
"""

from __future__ import annotations

import _socket
import _thread
import errno
import gc
import select
import sys
import time
from _collections import deque
from _heapq import heappop, heappush

from .. import signals

if sys.platform == "win32":
    # On Windows, this module must load, because the parser of targets needs it. Nothing waits there.
    import os
else:
    import posix as os

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping
    from typing import Any, Protocol

    class Waitable(Protocol):
        """Any object with a file descriptor."""

        def fileno(self) -> int: ...


__all__ = [
    "AF_INET",
    "AF_INET6",
    "S_IFDIR",
    "S_IFIFO",
    "S_IFMT",
    "S_IFREG",
    "S_IFSOCK",
    "Lock",
    "Socket",
    "background",
    "connect_error",
    "deque",
    "environment",
    "explain_errno",
    "family_of",
    "file_version",
    "heappop",
    "heappush",
    "is_address",
    "is_local",
    "local_replies",
    "monotonic",
    "os",
    "readable",
    "secret_problem",
    "spawn",
    "start_connecting",
    "udp",
    "wait",
]

AF_INET = _socket.AF_INET
AF_INET6 = _socket.AF_INET6
Socket = _socket.socket
LockType = _thread.LockType
monotonic = time.monotonic
# The types of files, as in the module `stat`, which the gate does not load (see inode(7)).
S_IFMT, S_IFIFO, S_IFDIR, S_IFREG, S_IFSOCK = 0o170000, 0o010000, 0o040000, 0o100000, 0o140000


def _real(module: str, name: str) -> Any:  # noqa: ANN401 the type of the function
    """Return a function of the interpreter, even if gevent has replaced it.

    gevent turns threads into greenlets. One that blocks would block them all, and none runs while another computes.
    """
    monkey = sys.modules.get("gevent.monkey")
    if monkey is None:
        return getattr(sys.modules[module], name)
    return monkey.get_original(module, name)


# gevent may also replace these functions later, so nobody may call them through their modules.
Lock: Callable[[], LockType] = _real("_thread", "allocate_lock")
_start_thread: Callable[..., int] = _real("_thread", "start_new_thread")
get_ident: Callable[[], int] = _real("_thread", "get_ident")
sleep: Callable[[float], None] = _real("time", "sleep")
if sys.platform != "win32":
    Poll: type[select.poll] = _real("select", "poll")

# The largest timeout of poll(2), in milliseconds: 24 days.
_LONGEST_POLL = 0x7FFF_FFFF
# From linux/in.h and linux/in6.h.
_IP_RECVERR, _IPV6_RECVERR = 11, 25
if sys.platform == "darwin":
    _KEEP_IDLE = _socket.TCP_KEEPALIVE
elif sys.platform != "win32":
    _KEEP_IDLE = _socket.TCP_KEEPIDLE

# The size of each stack of the gate's threads in virtual memory, of which a thread uses only a small part. With
# glibc's default of 8 MiB, a hundred threads would exceed RLIMIT_AS or some overcommit limits. On macOS, the default is
# 512 KiB, so the libraries of the system may need that much.
STACK = (512 if sys.platform == "darwin" else 256) * 1024
# The prefix of our threads' names in the kernel.
THREAD_PREFIX = b"precheck-"


def environment() -> Mapping[str, str]:
    """Return the environment variables: `os.environ` itself if the program has imported `os`.

    Importing `os` takes 3 ms of CPU time, three times as much as the rest of this module. So the gate
    uses `posix` instead, under the name `os`.
    """
    imported = sys.modules.get("os")
    if imported is not None:
        known: Mapping[str, str] = imported.environ
        return known
    return {
        name.decode("utf-8", "surrogateescape"): value.decode("utf-8", "surrogateescape")
        for name, value in os.environ.items()
    }


def child_environment() -> dict[str, str]:
    """Return the environment variables for another program, without the LC_CTYPE that Python may set (PEP 538)."""
    # `os.environ` stores its changes here, too. This encoding keeps each byte.
    encoding = sys.getfilesystemencoding()
    variables = dict(os.environ)
    if variables.get(b"LC_CTYPE") in (b"C.UTF-8", b"C.utf8", b"UTF-8"):
        try:
            with open("/proc/self/environ", "rb") as file:
                _, found, rest = (b"\0" + file.read()).partition(b"\0LC_CTYPE=")
        except OSError:
            pass
        else:
            variables[b"LC_CTYPE"] = rest.partition(b"\0")[0]
            if not found:
                del variables[b"LC_CTYPE"]
    return {
        name.decode(encoding, "surrogateescape"): value.decode(encoding, "surrogateescape")
        for name, value in variables.items()
    }


def secret_problem(value: str) -> str:
    """Return why the value of an environment variable cannot be used as a secret, or "" if it can be."""
    if not value:
        return "is not set, or empty"
    # Bytes that are not UTF-8 are decoded to these surrogates.
    return "is not valid UTF-8" if any("\ud800" <= c <= "\udfff" for c in value) else ""


class Bell:
    """Lets other threads wake one thread that sleeps. In the gate, signals wake it, too.

    If the bell rings before `sleep`, it ends the next `sleep` at once.
    """

    __slots__ = ("_lock", "_poll")

    def __init__(self) -> None:
        # Without the pipe for signals, `ring` releases this lock.
        self._lock = Lock()
        self._lock.acquire()
        self._poll = Poll()
        if signals.pipe:
            self._poll.register(signals.pipe[0], select.POLLIN)

    def ring(self) -> None:
        """Wake the thread. Any thread may call this."""
        try:
            if signals.pipe:
                os.write(signals.pipe[1], b"\0")
            else:
                self._lock.release()
        except (BlockingIOError, RuntimeError):
            # The bell has already rung: the pipe is full, or the lock is free.
            return

    def sleep(self, seconds: float) -> bool:
        """Sleep for this long. Return True if the bell ended the sleep."""
        if not signals.pipe:
            return _acquire(self._lock, seconds)
        # Round up. Otherwise, the thread would wake up just before the time at which it has something to do.
        if not self._poll.poll(int(seconds * 1000 + 0.999)):
            return False
        os.read(signals.pipe[0], 4096)
        return True


def family_of(address: str) -> int | None:
    """Return `AF_INET` or `AF_INET6` for an IP address, with or without a zone (`%eth0`), or else None."""
    bare, _, zone = address.partition("%")
    # The zone may come from a server. The name of a network interface has at most 15 bytes.
    if len(zone) > 15 or not (zone.isascii() and zone.isprintable()):
        return None
    for family, text in ((AF_INET, address), (AF_INET6, bare)):
        try:
            _socket.inet_pton(family, text)
        except (OSError, ValueError):
            continue
        return family
    return None


def host_port(host: str, port: int) -> str:
    """Return `host:port`, with brackets around an IPv6 address."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def plain_host(host: str) -> str:
    """Return a host as other machines know it: without the final dot, and without the zone of an address.

    A zone has a meaning on this machine only (RFC 6874 section 4). Certificates contain no final dots, and
    many servers do not know their own name with such a dot.
    """
    return host.partition("%")[0].removesuffix(".")


def one_spelling(host: str) -> str:
    """Return the same text for all spellings of a host, such as `db` and `DB`, or `::1` and `0::1`."""
    if family_of(host) != AF_INET6:
        return host.lower()
    address, percent, zone = host.partition("%")
    return _socket.inet_ntop(AF_INET6, _socket.inet_pton(AF_INET6, address)) + percent + zone


def read_port(text: str) -> int | None:
    """Return the port number that a text consists of, or None if it is not a port number."""
    number = int(text) if text.isascii() and text.isdecimal() and len(text) < 9 else 0
    return number if 0 < number < 65_536 else None


def is_name(text: str) -> bool:
    """Return True for a name that DNS can look up (RFC 1035 section 3.1)."""
    bare = text.removesuffix(".")
    return (
        len(bare) < 254
        and all(c.isascii() and (c.isalnum() or c in "-._") for c in bare)
        and all(0 < len(label) < 64 for label in bare.split("."))
    )


def is_address(text: str) -> bool:
    """Return True for an IP address."""
    return family_of(text) is not None


def endpoint(address: str, port: int) -> tuple[str, int] | tuple[str, int, int, int]:
    """Return an address and a port in the form that the kernel expects.

    Raises OSError (ENODEV) if the zone of an IPv6 address is not a network interface.
    """
    if family_of(address) == AF_INET:
        return address, port
    bare, _, zone = address.partition("%")
    if not zone:
        return bare, port, 0, 0
    if zone.isdecimal() and int(zone) < 1 << 32:
        return bare, port, 0, int(zone)
    try:
        return bare, port, 0, _socket.if_nametoindex(zone)
    except OSError as error:
        # CPython 3.11 raises this error without an errno.
        raise OSError(errno.ENODEV, os.strerror(errno.ENODEV)) from error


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


# Without the pipe for signals, the main thread never waits for longer than this. A signal can arrive just before
# the wait starts, and its handler runs only after the wait.
SIGNAL_CHECK = 0.1
_MAIN = get_ident()


def _acquire(lock: LockType, timeout: float) -> bool:
    """Acquire a lock. Return False if that takes longer than `timeout` seconds. -1 means no limit."""
    if 0 <= timeout <= SIGNAL_CHECK or get_ident() != _MAIN:
        return lock.acquire(timeout=timeout)
    until = monotonic() + timeout if timeout >= 0 else float("inf")
    while not lock.acquire(timeout=min(SIGNAL_CHECK, max(0.0, until - monotonic()))):
        if monotonic() >= until:
            return False
    return True


def wait(
    reading: Iterable[Waitable], writing: Iterable[Waitable], deadline: float
) -> dict[int, int]:
    """Block until a socket is usable or the deadline passes. Return the events by file descriptor."""
    poll = Poll()
    for sock in reading:
        poll.register(sock.fileno(), select.POLLIN)
    for sock in writing:
        poll.register(sock.fileno(), select.POLLOUT)
    longest, alarm = _LONGEST_POLL, -1
    if get_ident() == _MAIN:
        if signals.pipe:
            alarm = signals.pipe[0]
            poll.register(alarm, select.POLLIN)
        else:
            longest = int(SIGNAL_CHECK * 1000)
    while True:
        left = deadline - monotonic()
        # Round up: a timeout of 0 ms just before the deadline would make this loop spin.
        events = dict(poll.poll(min(int(left * 1000) + 1, longest) if left > 0 else 0))
        if events.pop(alarm, 0):
            os.read(alarm, 4096)
        if events or left <= 0:
            return events


def readable(sock: Socket, deadline: float) -> bool:
    """Wait until the socket has data, has an error or was closed by the peer. Return False at the deadline."""
    return bool(wait((sock,), (), deadline))


def file_version(path: str) -> object:
    """Return a value that changes when a file is changed or replaced, or None if the file does not exist."""
    try:
        status = os.stat(path)
    except OSError:
        return None
    return status.st_mtime_ns, status.st_ino, status.st_size


def is_writable(descriptor: int) -> bool:
    """Return True if writing a line to the descriptor would not block."""
    poll = Poll()
    poll.register(descriptor, select.POLLOUT)
    return bool(poll.poll(0))


# These errors mean a lack of file descriptors or memory. EAGAIN means a lack of processes only if it comes from the
# start of one.
SHORTAGES = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)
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
    errno.ECONNREFUSED: ("refused", "refused the connection"),
    errno.ETIMEDOUT: ("connect-timeout", "did not answer"),
    errno.ECONNRESET: ("closed-early", "reset the connection"),
    errno.EPIPE: ("closed-early", "closed the connection"),
    # Only macOS reports this error, while the peer is closing the connection.
    errno.EPROTOTYPE: ("closed-early", "closed the connection"),
    errno.EHOSTUNREACH: (
        "unreachable",
        "cannot be reached (no route to the host, or a firewall rejects the connection)",
    ),
    errno.ENETUNREACH: ("unreachable", "cannot be reached (no route to its network)"),
    errno.EACCES: ("unreachable", "cannot be reached (administratively prohibited)"),
    errno.EPERM: ("unreachable", "cannot be reached (blocked by this machine's firewall)"),
    errno.EHOSTDOWN: ("unreachable", "cannot be reached (the host is down)"),
    errno.ENETDOWN: ("unreachable", "cannot be reached (the network is down)"),
    errno.EPROTO: ("unreachable", "cannot be reached (the host does not support the protocol)"),
    errno.ENOPROTOOPT: ("refused", "refused the connection (protocol unreachable)"),
}


def explain_errno(code: int) -> tuple[str, str]:
    """Return the cause of a network error, and a phrase to put after the peer's address."""
    if code in _LOCAL:
        return "local", f"was not probed: {os.strerror(code)} (on this machine)"
    return _CAUSES.get(code) or ("unreachable", f"cannot be reached ({os.strerror(code)})")


def start_thread(function: Callable[..., object], arguments: tuple[object, ...]) -> int:
    """Start a thread that takes no signals of an application."""
    return signals.call_with_mask(_start_thread, function, arguments, ours=True)


def spawn(function: Callable[[], None], name: str) -> None:
    """Run `function` in a daemon thread named `precheck-NAME`, cut to 15 bytes.

    Raises RuntimeError if no thread can be started.
    """
    start_thread(run_thread, (function, name))


class Background:
    """The result of a function that runs in another thread. See `background`."""

    __slots__ = ("_ended", "_result")

    def __init__(self) -> None:
        self._ended = Lock()
        self._ended.acquire()
        self._result: object = None

    def run(self, function: Callable[[], object]) -> None:
        """Run the function, and keep its result."""
        self._result = function()
        self._ended.release()

    def get(self, timeout: float = -1) -> Any:  # noqa: ANN401 the type of the result
        """Return the result. Raises TimeoutError after `timeout` seconds (default: never)."""
        if not _acquire(self._ended, timeout):
            raise TimeoutError
        return self._result


def background(function: Callable[[], object], name: str) -> Background:
    """Run `function` in a thread of its own, and return an object that will contain its result.

    The main thread must access a file that the operator names only in this way. If the file system hangs, the
    main thread still handles signals. If no thread can be started, `function` runs in the calling thread. It
    must not raise an exception.
    """
    result = Background()
    try:
        spawn(lambda: result.run(function), name)
    except RuntimeError:
        pass
    else:
        return result
    # Inside `except`, the RuntimeError would become the context of the function's own exceptions.
    result.run(function)
    return result


def run_thread(function: Callable[[], None], name: str) -> None:
    """Run a function in a thread that `spawn` has started."""
    try:
        with open(f"/proc/self/task/{_thread.get_native_id()}/comm", "wb", 0) as comm:
            comm.write((THREAD_PREFIX + name.encode())[:15])
    except OSError:
        pass
    function()


def tune_interpreter() -> None:
    """Let waiting threads run sooner, give them small stacks, and turn garbage collection on.

    These settings apply to the whole process, so only the gate may call this, and the library must not.
    """
    sys.setswitchinterval(0.001)
    _thread.stack_size(STACK)
    # The objects that exist now live as long as the process, so exclude them from garbage collection.
    # Scanning them just once would add 3% to the start time.
    gc.freeze()
    gc.enable()

"""Servers on real sockets. Each test chooses exactly how they misbehave.

`Server(behaviour)` listens on a free port of 127.0.0.1. For each connection, it runs the behaviour
in a thread. A test can read the received data even after the server has stopped.

| behaviour              | what the client experiences                                       |
|------------------------|-------------------------------------------------------------------|
| `close`                | the connection is accepted, then closed                           |
| `reset(after=0)`       | the connection is accepted, then reset                            |
| `hang`                 | the connection is accepted, then nothing happens                  |
| `echo`                 | its own data comes back                                           |
| `say(data)`            | data arrives, then nothing                                        |
| `say(data, then=close)`| data arrives, then the connection is closed                       |
| `trickle(data, every)` | one byte of data arrives every `every` seconds                    |
| `flood(chunk)`        | the chunk arrives again and again                                 |
| `answer(ask, reply)`   | the reply arrives once the client has sent text that ends in `ask`|

| server                        | what it does                                                  |
|-------------------------------|---------------------------------------------------------------|
| `Server(b, host="::1")`       | uses IPv6                                                     |
| `Server(b, path=...)`         | uses a Unix socket                                            |
| `Server(b, opened=False)`     | refuses connections until `open()` or `open_after(seconds)`   |
| `Server(b, tls=TLS(cert))`    | uses TLS (see `tls`)                                          |
| `Server(b, place=netns)`      | runs in a network namespace (see `netns`)                     |
| `Full()`                      | has a full connection queue: the kernel drops all packets     |

You can change `server.behaviour` at any time. The new behaviour applies to later connections.
`server.opened_at` is the monotonic time at which the port opened.
"""

import contextlib
import os
import select
import socket
import struct
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Protocol, Self

if TYPE_CHECKING:
    from types import TracebackType

Behaviour = Callable[["Connection"], None]


class Handshake(Protocol):
    """The server's side of a handshake, such as `harness.tls.TLS`."""

    def accept(self, connection: Connection) -> bool:
        """Complete the handshake on a new connection. Return False if it fails."""


class Place(Protocol):
    """A network in which a test can create sockets, like a `NetworkNamespace`."""

    def socket(self, family: int, kind: int) -> socket.socket:
        """Return a new socket in this network."""
        ...


def make_socket(place: Place | None, family: int, kind: int) -> socket.socket:
    """Return a new socket in the network `place`.

    If `place` is None, use the machine's own network.
    """
    return socket.socket(family, kind) if place is None else place.socket(family, kind)


class Connection:
    """One accepted connection. The server's behaviour uses it, and a test can inspect it.

    `at` and `ended_at` are monotonic times in seconds. `received` contains all data that was read
    from the client, and `peer` is the client's address and port.
    """

    def __init__(
        self, channel: socket.socket, peer: tuple[str, int], stopping: threading.Event
    ) -> None:
        self.socket = channel
        self.peer = peer
        self.at = time.monotonic()
        self.ended_at: float | None = None
        self.received = bytearray()
        self.ended = threading.Event()
        self._stopping = stopping

    def read(self, size: int = 65536) -> bytes:
        """Return the next data from the client.

        Return b"" if the client has closed the connection, or if the server stops.
        """
        try:
            data = self.socket.recv(size)
        except OSError:
            return b""
        self.received += data
        return data

    def read_exactly(self, size: int) -> bytes:
        """Return `size` bytes, even if they arrive in pieces. Return fewer only at the end."""
        data = b""
        while len(data) < size and (piece := self.read(size - len(data))):
            data += piece
        return data

    def write(self, data: bytes) -> bool:
        """Send all data. Return False if the client has closed the connection."""
        try:
            self.socket.sendall(data)
        except OSError:
            return False
        return True

    def wait(self, seconds: float) -> bool:
        """Wait for this many seconds. If the server stops before that, return True at once."""
        return self._stopping.wait(seconds)


def close(connection: Connection) -> None:
    """Close the connection at once."""


def hang(connection: Connection) -> None:
    """Send nothing until the client closes the connection or the server stops."""
    while connection.read():
        pass


def echo(connection: Connection) -> None:
    """Send back all data."""
    while data := connection.read():
        if not connection.write(data):
            return


def reset(after: float = 0.0) -> Behaviour:
    """Reset the connection `after` seconds after accepting it."""

    def behave(connection: Connection) -> None:
        connection.wait(after)
        connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

    return behave


def say(data: bytes, then: Behaviour = hang) -> Behaviour:
    """Send data. Then continue with the behaviour `then`."""

    def behave(connection: Connection) -> None:
        if connection.write(data):
            then(connection)

    return behave


def trickle(data: bytes, every: float = 1.0, then: Behaviour = hang) -> Behaviour:
    """Send data one byte at a time."""

    def behave(connection: Connection) -> None:
        for byte in data:
            if not connection.write(bytes((byte,))) or connection.wait(every):
                return
        then(connection)

    return behave


def flood(chunk: bytes = b"x" * 65536) -> Behaviour:
    """Send the chunk again and again until the client closes the connection."""

    def behave(connection: Connection) -> None:
        while connection.write(chunk):
            pass

    return behave


def answer(ask: bytes, reply: bytes, then: Behaviour = hang) -> Behaviour:
    """Send the reply when the client's data ends with `ask`."""

    def behave(connection: Connection) -> None:
        while not connection.received.endswith(ask):
            if not connection.read():
                return
        if connection.write(reply):
            then(connection)

    return behave


class Server:
    """A listening socket with a thread for each connection.

    See the tables in the module's docstring.
    """

    def __init__(
        self,
        behaviour: Behaviour = hang,
        *,
        host: str = "127.0.0.1",
        port: int = 0,
        path: Path | str | None = None,
        place: Place | None = None,
        tls: Handshake | None = None,
        opened: bool = True,
        backlog: int = 1024,
    ) -> None:
        self.behaviour = behaviour
        self.host = host
        self.port = port
        self.path = None if path is None else str(path)
        self.tls = tls
        self.opened_at: float | None = None
        self.connections: list[Connection] = []
        self._place = place
        self._opened = opened
        self._backlog = backlog
        self._changed = threading.Condition()
        self._stopping = threading.Event()
        self._listener: socket.socket | None = None
        self._threads: list[threading.Thread] = []
        self._acceptor: threading.Thread | None = None
        self._wake = (-1, -1)
        self._turn = threading.Lock()

    @property
    def address(self) -> str:
        """The server's address: `host:port`, as in a target, or the path of its Unix socket."""
        if self.path is not None:
            return self.path
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def __enter__(self) -> Self:
        self._bind()
        if self._opened:
            self.open()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._stopping.set()
        self.shut()
        if self._listener is not None:
            self._listener.close()
        for connection in list(self.connections):
            with contextlib.suppress(OSError):
                connection.socket.shutdown(socket.SHUT_RDWR)
        for thread in self._threads:
            thread.join(30)
        if self.path is not None:
            Path(self.path).unlink(missing_ok=True)

    def _bind(self) -> None:
        """Reserve the port without listening on it, so that the kernel refuses connections."""
        if self.path is not None:
            self._listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
            return
        family = socket.AF_INET6 if ":" in self.host else socket.AF_INET
        self._listener = make_socket(self._place, family, socket.SOCK_STREAM)
        self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self._listener.bind((self.host, self.port))
        self.port = self._listener.getsockname()[1]

    def open(self) -> None:
        """Start listening."""
        with self._turn:
            if self._stopping.is_set():
                return
            assert self._listener is not None, "enter the server first"
            if self.path is not None:
                self._listener.bind(self.path)
            self._listener.listen(self._backlog)
            self.opened_at = time.monotonic()
            self._wake = os.pipe()
            self._acceptor = threading.Thread(
                target=self._accept, args=(self._listener, self._wake[0]), daemon=True
            )
            self._acceptor.start()

    def open_after(self, seconds: float) -> None:
        """Start listening after a delay. This method itself returns at once."""

        def later() -> None:
            if not self._stopping.wait(seconds):
                self.open()

        thread = threading.Thread(target=later, daemon=True)
        thread.start()
        self._threads.append(thread)

    def shut(self) -> None:
        """Refuse new connections until the next `open()`. Existing connections continue."""
        with self._turn:
            if self._acceptor is None or self._listener is None:
                return
            reader, writer = self._wake
            os.close(writer)
            self._acceptor.join(30)
            self._acceptor = None
            os.close(reader)
            self._listener.close()
            if self.path is not None:
                Path(self.path).unlink(missing_ok=True)
            if not self._stopping.is_set():
                self._bind()

    def wait_connections(self, count: int, timeout: float = 30.0) -> None:
        """Wait until the server has accepted `count` connections. Fail after `timeout` seconds."""
        with self._changed:
            arrived = self._changed.wait_for(lambda: len(self.connections) >= count, timeout)
        assert arrived, f"{len(self.connections)} of {count} connections within {timeout} s"

    def _accept(self, listener: socket.socket, wake: int) -> None:
        poll = select.poll()
        poll.register(listener, select.POLLIN)
        poll.register(wake, select.POLLIN)
        while all(fd != wake for fd, _ in poll.poll()):
            channel, peer = listener.accept()
            connection = Connection(channel, peer[:2] or ("", 0), self._stopping)
            thread = threading.Thread(target=self._serve, args=(connection,), daemon=True)
            self._threads.append(thread)
            with self._changed:
                self.connections.append(connection)
                self._changed.notify_all()
            thread.start()

    def _serve(self, connection: Connection) -> None:
        try:
            if self.tls is None or self.tls.accept(connection):
                self.behaviour(connection)
        finally:
            connection.socket.close()
            connection.ended_at = time.monotonic()
            connection.ended.set()


class Full:
    """A port with a full connection queue, so that the kernel drops all further packets."""

    def __init__(self, *, host: str = "127.0.0.1", place: Place | None = None) -> None:
        self.host = host
        self.port = 0
        self._place = place
        self._sockets: list[socket.socket] = []

    def __enter__(self) -> Self:
        family = socket.AF_INET6 if ":" in self.host else socket.AF_INET
        listener = make_socket(self._place, family, socket.SOCK_STREAM)
        self._sockets.append(listener)
        listener.bind((self.host, 0))
        listener.listen(0)
        self.port = listener.getsockname()[1]
        while len(self._sockets) < 16:
            filler = make_socket(self._place, family, socket.SOCK_STREAM)
            self._sockets.append(filler)
            filler.setblocking(False)
            filler.connect_ex((self.host, self.port))
            if not select.select([], [filler], [], 0.3)[1]:
                return self
        raise AssertionError("the connection queue never fills on this kernel")

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        for sock in self._sockets:
            sock.close()

    @property
    def address(self) -> str:
        """The server's address as `host:port`. You can use it as a target."""
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

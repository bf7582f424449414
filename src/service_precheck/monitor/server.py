"""A small HTTP server: one loop over all connections, so that one slow client never holds up another.

It understands GET and HEAD (RFC 9112), ignores the content of requests, and closes each connection after its reply.
"""

from __future__ import annotations

import _socket
import os
import select
import sys
from collections.abc import Callable, Iterator
from errno import EAFNOSUPPORT

from service_precheck.net import sockets
from service_precheck.net.addresses import endpoint
from service_precheck.system import clock, threads

from .health import Health
from .pages import answer, understood, wants_openmetrics

# A client has this many seconds to send its request and to read the reply.
PATIENCE = 5.0
# If there are more connections than this, close the oldest ones. They also never take more than an eighth of the
# process's file descriptors, which the application needs.
MOST, SHARE = 200, 8
# Read at most this much of a request, in bytes. The rest makes no difference to the reply.
LONGEST = 16_384
# Wait this many seconds before the next attempt to accept a connection.
PAUSE = 0.02
# On macOS, `close` cannot wake the thread that waits for connections. So this thread checks at this interval, in
# seconds, whether it must stop.
LOOK = 0.1 if sys.platform == "darwin" else None
# Keep this many file descriptors for clients that arrive when the process has no free one. In an outage, requests to the
# application can pile up until then. If `/livez` did not answer, Kubernetes would restart all replicas.
SPARE = 4
# These pages can be large. While several clients are connected, use a page again for this many times as long as it took
# to make it, but for at most a second.
LARGE = ("/", "/healthz", "/metrics")
REUSE = 10


class Server:
    """Serves the pages about `health()`. Call `open`, and then `run` in a thread of its own.

    Without a `host`, it listens on all addresses of this machine.
    """

    def __init__(self, health: Callable[[], Health], port: int, host: str = "") -> None:
        self._health = health
        self._port = port
        # With the address `::`, the kernel also accepts connections over IPv4.
        self._host = host or "::"
        self._listener: sockets.Socket | None = None
        # The clients by their descriptors, the oldest one first.
        self._clients: dict[int, Client] = {}
        self._spares: list[sockets.Socket] = []
        # The newest reply for each large page, and the time at which it is too old.
        self._replies: dict[tuple[str, bool], tuple[bytearray, float]] = {}
        self._closed = False

    def open(self) -> None:
        """Listen on the port. Raises OSError if that is impossible."""
        try:
            try:
                self._listener = _listener(self._host, self._port)
            except OSError as error:
                if error.errno != EAFNOSUPPORT or self._host != "::":
                    raise
                # This machine has no IPv6.
                self._listener = _listener("0.0.0.0", self._port)
        except OSError as error:
            text = f"cannot listen on port {self._port}: {error.strerror}"
            raise OSError(error.errno, text) from None
        self._reserve()

    def run(self) -> None:
        """Serve pages until somebody calls `close`."""
        assert self._listener is not None
        listener = self._listener.fileno()
        most = min(MOST, max(1, os.sysconf("SC_OPEN_MAX") // SHARE))
        poll = threads.Poll()
        poll.register(listener, select.POLLIN)
        while not self._closed:
            oldest = next(iter(self._clients.values()), None)
            left = LOOK if oldest is None else max(0.0, oldest.deadline - clock.monotonic())
            for descriptor, _ in poll.poll(None if left is None else left * 1000 + 1):
                if descriptor == listener:
                    self._accept(poll, most)
                else:
                    self._go_on(descriptor, poll)
            now = clock.monotonic()
            for descriptor, client in tuple(self._clients.items()):
                if client.deadline > now and len(self._clients) <= most:
                    break
                self._drop(descriptor, poll)
        for sock in (*(client.sock for client in self._clients.values()), *self._spares):
            sock.close()
        self._listener.close()

    def _accept(self, poll: select.poll, most: int) -> None:
        """Accept new connections, until there are more than `most`."""
        while len(self._clients) <= most:
            try:
                # `socket.accept` would need the module `socket`, which takes a MiB of memory.
                descriptor, _ = self._listener._accept()  # type: ignore[union-attr]  # noqa: SLF001
            except BlockingIOError:
                return
            except OSError:
                # The process has no free descriptor.
                if self._spares:
                    self._spares.pop().close()
                    continue
                # The connection stays in the queue, so poll(2) would return at once, again and again.
                clock.sleep(PAUSE)
                self._reserve()
                return
            client = self._clients[descriptor] = Client(descriptor, self._answer)
            poll.register(descriptor, next(client.steps))

    def _reserve(self) -> None:
        """Open the spare descriptors that are missing, if possible."""
        try:
            while len(self._spares) < SPARE:
                self._spares.append(sockets.new_socket(_socket.AF_UNIX, _socket.SOCK_STREAM))
        except OSError:
            return

    def _answer(self, request: bytes) -> bytearray:
        """Return the reply to a request.

        Hundreds of clients can request a large page at the same time, and never read it. They share a reply, so that
        they take little memory and never delay a probe.
        """
        method, path = understood(request)
        if method != "GET" or path not in LARGE:
            return answer(request, self._health)
        begun = clock.monotonic()
        key = path, wants_openmetrics(request)
        reply, expires = self._replies.get(key, (bytearray(), begun))
        if expires <= begun:
            reply = answer(request, self._health)
            now = clock.monotonic()
            self._replies[key] = reply, now + min(1.0, REUSE * (now - begun))
        return reply

    def _go_on(self, descriptor: int, poll: select.poll) -> None:
        """Take the next step with a client."""
        try:
            poll.modify(descriptor, next(self._clients[descriptor].steps))
        except (StopIteration, OSError):
            self._drop(descriptor, poll)

    def _drop(self, descriptor: int, poll: select.poll) -> None:
        poll.unregister(descriptor)
        self._clients.pop(descriptor).sock.close()
        self._reserve()
        if not self._clients:
            self._replies.clear()

    def close(self) -> None:
        """Free the port, and make `run` return soon. Any thread may call this."""
        self._closed = True
        if self._listener is not None:
            try:
                self._listener.shutdown(_socket.SHUT_RDWR)
            except OSError:
                return


class Client:
    """A connection.

    `steps` serves it, and yields the event to wait for before each step. `deadline` is a `monotonic()` time.
    """

    __slots__ = ("deadline", "sock", "steps")

    def __init__(self, descriptor: int, answer: Callable[[bytes], bytearray]) -> None:
        self.sock = sockets.tracked(_socket.socket(fileno=descriptor))
        self.sock.setblocking(False)
        self.steps = _serve(self.sock, answer)
        self.deadline = clock.monotonic() + PATIENCE


def _serve(sock: sockets.Socket, answer: Callable[[bytes], bytearray]) -> Iterator[int]:
    """Read a request, and send the reply. Raises OSError if the client has gone."""
    request = b""
    while not _is_complete(request):
        yield select.POLLIN
        data = sock.recv(LONGEST)
        if not data:
            return
        request += data
    reply = memoryview(answer(request))
    while reply := reply[sockets.send(sock, reply) :]:
        yield select.POLLOUT
    sock.shutdown(_socket.SHUT_WR)
    # Let the client close the connection. If data from the client were still on the way, such as the content of a
    # POST, the kernel would reset the connection, and the client could lose the reply.
    yield select.POLLIN
    while sock.recv(LONGEST):
        yield select.POLLIN


def _is_complete(request: bytes) -> bool:
    """Return True if the reply can follow. Do not wait for the end of what is not HTTP, such as a TLS handshake."""
    is_http = not request or request[:1].isalpha()
    return b"\r\n\r\n" in request or len(request) >= LONGEST or not is_http


def _listener(host: str, port: int) -> sockets.Socket:
    """Return a socket that listens on a port of this address."""
    where = endpoint(host, port)
    family = _socket.AF_INET if len(where) == 2 else _socket.AF_INET6
    sock = sockets.new_socket(family, _socket.SOCK_STREAM)
    try:
        sock.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
        if family == _socket.AF_INET6:
            sock.setsockopt(_socket.IPPROTO_IPV6, _socket.IPV6_V6ONLY, 0)
        sock.bind(where)
        sock.listen(MOST)
    except BaseException:
        sock.close()
        raise
    return sock

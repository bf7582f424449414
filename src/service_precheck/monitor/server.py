"""Serves the endpoints with h11, in one loop for all connections, so a slow client delays nobody.

The server ignores the content of requests, and closes each connection after its reply.
"""

import errno
import os
import selectors
import socket
import sys
import time
from collections.abc import Callable, Generator, Iterator
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus
from ipaddress import ip_address
from urllib.parse import urlsplit

import h11

from service_precheck.core.runtime import Runtime
from service_precheck.net import sockets
from service_precheck.net.addresses import endpoint
from service_precheck.net.http1 import LONG_WHITE_SPACE
from service_precheck.report.output import write_traceback
from service_precheck.system import clock
from service_precheck.system.environment import detect_runtime

from .endpoints import DETAILED_PATHS, LARGE_PATHS, Reply, reply_for
from .health import Health

# A client has this long to send its request and to read the reply.
CLIENT_TIMEOUT_SECONDS = 5.0
MAX_CLIENTS = 200
# The application needs the rest of the process's file descriptors.
MAX_DESCRIPTOR_SHARE = 1 / 8
# In an outage, the application may use up all descriptors. The endpoints must still report it.
SPARE_DESCRIPTORS = 4
MAX_HEADER_BYTES = 24_576
CHUNK_BYTES = 4096
ACCEPT_RETRY_SECONDS = 0.02
# On macOS, `close` cannot wake the thread that waits for connections.
IDLE_TIMEOUT_SECONDS = 0.1 if sys.platform == "darwin" else None
# While clients are connected, reuse a large reply for this many times as long as it took to make.
REUSE_FACTOR = 10
MAX_REUSE_SECONDS = 1.0
_ONLY_LOOPBACK = (
    b"only localhost may read this; to allow others, name the monitor's address,\n"
    b'as in --port=0.0.0.0:8081 or serve(8081, host="0.0.0.0")\n'
)


@dataclass
class Client:
    """A connection. `steps` serves it, and yields the event to wait for before each step."""

    sock: socket.socket
    steps: Iterator[int]
    deadline: float


class EndpointServer:
    """Listens on a port, by default on all addresses, or raises OSError. Call `run` in a thread."""

    def __init__(self, health: Callable[[], Health], port: int, host: str = "") -> None:
        self._listener = _listen(host, port)
        self._listener.setblocking(False)
        self._health = health
        # A container's ports are private until somebody publishes them, unlike a laptop's.
        self._is_private = not host and detect_runtime() is Runtime.MACHINE
        share = int(os.sysconf("SC_OPEN_MAX") * MAX_DESCRIPTOR_SHARE)
        self._max_clients = min(MAX_CLIENTS, max(1, share))
        # Unlike epoll, poll has no state in the kernel that a forked child would share.
        self._selector = selectors.PollSelector()
        self._selector.register(self._listener, selectors.EVENT_READ)
        # The oldest client comes first.
        self._clients: list[Client] = []
        self._spares: list[socket.socket] = []
        # The newest reply for each of LARGE_PATHS, and the time at which it is too old.
        self._replies: dict[tuple[str, bool], tuple[Reply, float]] = {}
        self._closed = False
        self._reserve_descriptors()

    def run(self) -> None:
        """Serve requests until somebody calls `close`."""
        while not self._closed:
            timeout = IDLE_TIMEOUT_SECONDS
            if self._clients:
                timeout = self._clients[0].deadline - clock.monotonic()
            for key, _ in self._selector.select(timeout):
                if key.data is None:
                    self._accept()
                else:
                    self._advance(key.data)
            while self._clients and self._must_drop(self._clients[0]):
                self._drop(self._clients[0])
        self.abandon()

    def close(self) -> None:
        """Free the port, and make `run` return soon. Any thread may call this."""
        self._closed = True
        with suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)

    def abandon(self) -> None:
        """Close the sockets of this process. In a forked child, the parent keeps serving."""
        self._closed = True
        for sock in (self._listener, *self._spares, *(client.sock for client in self._clients)):
            sock.close()

    def _accept(self) -> None:
        """Accept new connections, until there is one too many."""
        while len(self._clients) <= self._max_clients and not self._closed:
            try:
                sock, (peer, *_) = self._listener.accept()
            except BlockingIOError:
                return
            except OSError:
                # The process has no free descriptor.
                if self._spares:
                    self._spares.pop().close()
                    continue
                # The connection stays in the queue, so the loop would spin.
                time.sleep(ACCEPT_RETRY_SECONDS)
                self._reserve_descriptors()
                return
            sock.setblocking(False)
            steps = self._exchange(sock, peer)
            client = Client(sock, steps, clock.monotonic() + CLIENT_TIMEOUT_SECONDS)
            self._clients.append(client)
            self._selector.register(sock, next(client.steps), client)

    def _reserve_descriptors(self) -> None:
        with suppress(OSError):
            while len(self._spares) < SPARE_DESCRIPTORS:
                self._spares.append(socket.socket(socket.AF_UNIX))

    def _advance(self, client: Client) -> None:
        try:
            self._selector.modify(client.sock, next(client.steps), client)
        except StopIteration, OSError:
            self._drop(client)

    def _must_drop(self, oldest: Client) -> bool:
        return len(self._clients) > self._max_clients or oldest.deadline <= clock.monotonic()

    def _drop(self, client: Client) -> None:
        self._selector.unregister(client.sock)
        client.sock.close()
        self._clients.remove(client)
        self._reserve_descriptors()
        if not self._clients:
            self._replies.clear()

    def _exchange(self, sock: socket.socket, peer: str) -> Iterator[int]:
        """Read a request, and send the reply. Raises OSError if the client has gone."""
        parts = yield from self._respond(sock, peer)
        for part in parts:
            unsent = memoryview(part)
            while unsent:
                try:
                    unsent = unsent[sockets.send(sock, unsent) :]
                except BlockingIOError:
                    yield selectors.EVENT_WRITE
        sock.shutdown(socket.SHUT_WR)
        # Let the client close the connection. If its data were still on the way, the kernel would
        # reset the connection, and the client could lose the reply.
        yield selectors.EVENT_READ
        while sock.recv(MAX_HEADER_BYTES):
            yield selectors.EVENT_READ

    def _respond(self, sock: socket.socket, peer: str) -> Generator[int, None, list[bytes]]:
        """Read the head of a request, and return the parts of the reply."""
        connection = h11.Connection(h11.SERVER, MAX_HEADER_BYTES)
        try:
            while (request := connection.next_event()) is h11.NEED_DATA:
                yield selectors.EVENT_READ
                _receive(connection, sock)
        except h11.RemoteProtocolError as error:
            reply = Reply(HTTPStatus(error.error_status_hint), b"the request is not valid\n")
            return [_head(connection, reply), reply.body]
        if not isinstance(request, h11.Request):
            return []
        reply = self._answer(request, peer)
        return [_head(connection, reply), b"" if request.method == b"HEAD" else reply.body]

    def _answer(self, request: h11.Request, peer: str) -> Reply:
        if request.method not in (b"GET", b"HEAD"):
            return Reply(HTTPStatus.METHOD_NOT_ALLOWED, b"only GET and HEAD are possible\n")
        try:
            path = _path(request.target.decode())
        except ValueError:
            return Reply(HTTPStatus.BAD_REQUEST, b"the request is not valid\n")
        if self._is_private and path in DETAILED_PATHS and not ip_address(peer).is_loopback:
            return Reply(HTTPStatus.FORBIDDEN, _ONLY_LOOPBACK)
        accept = b",".join(value for name, value in request.headers if name == b"accept")
        try:
            return self._reply_for(path, b"application/openmetrics-text" in accept.lower())
        except Exception as error:
            # A defect in one endpoint must not end the thread that serves all of them.
            write_traceback(error, in_attempt=False)
            return Reply(
                HTTPStatus.INTERNAL_SERVER_ERROR, b"internal error; see the monitor's log\n"
            )

    def _reply_for(self, path: str, openmetrics: bool) -> Reply:
        """Return a reply. Clients share a large one, so hundreds of them cannot delay a probe."""
        begun = clock.monotonic()
        reply, expires = self._replies.get((path, openmetrics), (None, begun))
        if reply is None or expires <= begun:
            reply = reply_for(path, self._health, openmetrics=openmetrics)
            if path in LARGE_PATHS:
                now = clock.monotonic()
                expires = now + min(MAX_REUSE_SECONDS, REUSE_FACTOR * (now - begun))
                self._replies[path, openmetrics] = reply, expires
        return reply


def _path(target: str) -> str:
    """Return the path in a request's target (RFC 9112, 3.2). Raises ValueError."""
    if target.lower().startswith(("http://", "https://")):
        return urlsplit(target).path or "/"
    # `urlsplit` would read `//readyz` as a host and the path `/`, which always returns 200.
    return target.partition("?")[0]


def _receive(connection: h11.Connection, sock: socket.socket) -> None:
    """Pass more data to h11. Raises RemoteProtocolError if parsing it could take seconds."""
    connection.receive_data(sock.recv(CHUNK_BYTES))
    unparsed, _ = connection.trailing_data
    if LONG_WHITE_SPACE.search(unparsed[-2 * CHUNK_BYTES :]):
        raise h11.RemoteProtocolError("too much white space")


def _head(connection: h11.Connection, reply: Reply) -> bytes:
    headers = [*reply.headers, ("Allow", "GET, HEAD"), ("Connection", "close")]
    response = h11.Response(status_code=reply.status, reason=reply.status.phrase, headers=headers)
    return connection.send(response)


def _listen(host: str, port: int) -> socket.socket:
    """Return a socket that listens on this address, or on all addresses if it is empty."""
    host = host or ("::" if socket.has_dualstack_ipv6() else "0.0.0.0")
    try:
        return socket.create_server(
            endpoint(host, port),
            family=socket.AF_INET6 if ":" in host else socket.AF_INET,
            backlog=MAX_CLIENTS,
            dualstack_ipv6=host == "::" and socket.has_dualstack_ipv6(),
        )
    except OSError as error:
        code = error.errno or errno.EINVAL
        raise OSError(code, f"cannot listen on port {port}: {os.strerror(code)}") from None

"""One connection with one deadline: connect, read, write, start TLS.

Every protocol uses a `Stream`. All calls block until they are done or the deadline passes, even if
the peer sends a byte now and then. All reads are limited in size. This module turns errors of the
operating system into causes, so that a probe contains only its protocol.
"""

# Otherwise, `inspect.signature` would fail at the names that only the type checker imports.
from __future__ import annotations

import os
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Self

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.system import clock, polling

from . import mesh, sockets
from .addresses import Proxy
from .attempt import CANCEL_CHECK_SECONDS, Attempt, Cancelled

if TYPE_CHECKING:
    from .tls import TlsClient
    from .tls_settings import Session, TlsSettings


# Watch a new connection for this many seconds, because a proxy without a backend soon closes it.
# Port forwards and proxies in another zone need up to a tenth of a second for this.
SETTLE_SECONDS = 0.1
# If earlier connections to the same target were closed, watch for this many times their longest
# lifetime, but not longer than the second number.
LIFETIME_FACTOR = 4
MAX_SETTLE_SECONDS = 1.0
# The proxy of a service mesh accepts every connection. If the server's port is closed, the proxy
# closes the connection within this many seconds, even if it retries.
MESH_SETTLE_SECONDS = 2.0
# A stream buffers at most this many bytes before the caller reads them.
MAX_BUFFERED_BYTES = 65_536
PROXY_HINT = (
    "if a proxy, a load balancer or a service mesh is in between, check the server behind it"
)
# The name of the awaited data in messages, if the caller does not name it.
_REPLY = "a complete reply"
# The largest TLS record (RFC 8446 section 5.1).
CHUNK_BYTES = 16_384
# The attempt keeps this many of the first bytes of each connection, which may identify the server.
GREETING_BYTES = 16


class Stream:
    """A connection. Use it in a `with` block, which closes it unless it was kept.

    All methods that use the network raise NotReady. `peer` names the other end in messages.
    `deadline` is the attempt's deadline, unless the probe shortens it. `received` is True once the
    peer has sent anything, and `ended` is True once the peer has closed the connection. `session`
    describes the TLS session, and is None without TLS. `obstacle` is the reason why the connection
    was kept. `opened` is the time at which the peer accepted the connection.
    """

    def __init__(
        self, sock: socket.socket, peer: str, attempt: Attempt, accepted_before: int | None = None
    ) -> None:
        self._sock = sock
        self._owner_pid = os.getpid()
        # How many connections this machine had accepted before we opened this one. None if unknown.
        self._accepted_before = accepted_before
        self._tls: TlsClient | None = None
        self.session: Session | None = None
        self._buffer = bytearray()
        self.received = False
        self.obstacle: NotReady | None = None
        self.attempt = attempt
        self.deadline = attempt.deadline
        self.opened = clock.monotonic()
        self.peer = peer
        self.ended = False
        # If the peer is a proxy that reads our requests: the proxy, and the start of their URLs.
        self.proxy: Proxy | None = None
        self.origin = ""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self.attempt.kept is not self:
            self.close()

    @contextmanager
    def closing_on_error(self) -> Iterator[None]:
        """Close the connection if the block fails, before a caller has taken it over."""
        try:
            yield
        except BaseException:
            self.close()
            raise

    def keep(self, obstacle: NotReady) -> NotReady:
        """Keep the connection for the next attempt, because closing it would harm the server.

        Returns `obstacle`, for the caller to raise.
        """
        self.obstacle = obstacle
        self.keep_alive()
        self.attempt.kept = self
        return obstacle

    def resume(self, attempt: Attempt) -> Self:
        """Continue a kept connection in a new attempt."""
        attempt.kept = None
        self.attempt, self.deadline = attempt, attempt.deadline
        return self

    def close_after_reply(self, attempt: Attempt, longest: float) -> None:
        """Wait until the peer replies on a kept connection or ends it, then close the connection.

        If the peer stays silent until the deadline, keep the connection and raise its obstacle
        again. Close it at once if it is `longest` seconds old.
        """
        with self.resume(attempt):
            if clock.monotonic() - self.opened >= longest:
                return
            try:
                self.read_some()
            except NotReady as error:
                if error.verdict.cause == Cause.NO_REPLY:
                    raise self.keep(self.obstacle or error) from error

    def close(self) -> None:
        """Close the connection. Read all data first, or the kernel resets the connection."""
        # A fork of the application shares the socket. It must neither end it nor keep it open.
        if os.getpid() == self._owner_pid:
            with suppress(OSError):
                if self._tls is not None:
                    sockets.send(self._sock, self._tls.goodbye())
                self._sock.shutdown(socket.SHUT_WR)
        self._sock.close()

    def invalid(self, what: str) -> NotReady:
        """Return the error for a reply that breaks the protocol. `what` follows "PEER sent"."""
        return blocked(Cause.PROTOCOL, f"{self.peer} sent {what}")

    def hurry(self, duration: float) -> None:
        """Let all further calls end within `duration` seconds, or at the deadline before that."""
        self.deadline = min(self.deadline, clock.monotonic() + duration)

    def write(self, data: bytes) -> None:
        """Send all of `data`."""
        if self._tls is not None:
            self._tls.write(data)
            data = self._tls.take()
        self._send(data)

    def read_some(self, most: int = CHUNK_BYTES) -> bytes:
        """Wait for data and return up to `most` bytes, or b"" at the end of the connection."""
        if not self._buffer:
            self._buffer += self._receive()
        return self._taken(most)

    def read_exactly(self, count: int, what: str = "") -> bytes:
        """Return `count` bytes, which messages call `what`. Too few cause `closed-early`."""
        while len(self._buffer) < count:
            self._fill(what or f"{count} bytes")
        return self._taken(count)

    def skip(self, count: int, what: str) -> None:
        """Read and discard `count` bytes."""
        while count:
            count -= len(self.read_exactly(min(count, CHUNK_BYTES), what))

    def read_until(self, mark: bytes, most: int = MAX_BUFFERED_BYTES, what: str = "") -> bytes:
        """Return everything up to and including `mark`. `what` describes this data in messages.

        The cause is `protocol` if the first `most` bytes do not contain `mark`, and
        `closed-early` if the connection ends first.
        """
        searched, what = 0, what or repr(mark)
        while (at := self._buffer.find(mark, searched, most)) < 0:
            if len(self._buffer) >= most:
                raise self.invalid(f"{most} bytes without the end of {what}")
            searched = max(0, len(self._buffer) - len(mark) + 1)
            self._fill(what)
        return self._taken(at + len(mark))

    def check_stays_open(self, duration: float | None = None) -> None:
        """Check that a new connection stays open until it is `duration` seconds old.

        The default is 100 ms, or longer if this target has closed connections before. The check
        ends as soon as the peer sends something. It may exceed the attempt's timeout. Raises the
        same errors as `settle`.
        """
        attempt = self.attempt
        if duration is None:
            duration = max(
                SETTLE_SECONDS, min(MAX_SETTLE_SECONDS, LIFETIME_FACTOR * attempt.lifetime)
            )
        until = self.opened + duration
        self.deadline = max(self.deadline, until)
        try:
            self.settle(until - clock.monotonic())
        except NotReady as error:
            if error.verdict.cause != Cause.CLOSED_EARLY:
                raise
            attempt.lifetime = max(attempt.lifetime, clock.monotonic() - self.opened)
            on_purpose = "if the server closes idle connections on purpose"
            if self.is_intercepted():
                hint = (
                    f"{on_purpose}, use the scheme for its protocol: a service mesh accepts "
                    "connections to closed ports, too"
                )
            elif duration > 0.01:
                hint = (
                    f"{error.verdict.hint}; {on_purpose}, add #settle=10ms, "
                    "but the gate then no longer notices a proxy without a server behind it"
                )
            else:
                hint = (
                    f"{error.verdict.hint}; if the server closes each connection at once on "
                    "purpose, run nc -z with exec://, which also accepts a proxy without a server"
                )
            raise NotReady(error.verdict.replace(hint=hint)) from error

    def is_intercepted(self) -> bool:
        """Return True if a proxy on this machine has accepted the connection for the peer."""
        if self._accepted_before is None:
            return False
        try:
            is_remote = self._sock.getpeername()[0] != self._sock.getsockname()[0]
        except OSError:
            # The peer has just reset the connection.
            return False
        may_be_proxy = is_remote and self._accepted_before != mesh.tcp_counters().accepted
        return may_be_proxy and mesh.has_accepted(self._sock)

    def keep_alive(self) -> None:
        """Have the kernel close the connection after 25 s of silence (RFC 9293 section 3.8.4)."""
        sockets.keep_alive(self._sock)

    def settle(self, duration: float) -> None:
        """Raise `closed-early` if the peer ends the connection within `duration` seconds.

        A proxy without a backend accepts connections, then closes them. With TLS, this method
        returns as soon as the server has confirmed the handshake. If the server refuses the
        handshake, this method raises NotReady with the server's alert. Data that arrives in the
        meantime stays in the buffer.
        """
        if self._buffer:
            return
        until = min(clock.monotonic() + duration, self.deadline)
        how = "closed"
        data = self._plain()
        try:
            while data is None and not (self._tls is not None and self._tls.confirmed):
                if not sockets.readable(self._sock, until):
                    return
                data = self._step()
        except NotReady as error:
            if error.verdict.cause != Cause.CLOSED_EARLY or error.verdict.hint:
                raise
            data, how = b"", "reset"
        if data == b"":
            seen = f"{self.peer} accepted the connection, then {how} it"
            raise blocked(Cause.CLOSED_EARLY, seen, PROXY_HINT)
        self._buffer += data or b""

    def upgrade(self, settings: TlsSettings, host: str) -> Session:
        """Start TLS and describe the session. Data before the handshake causes `protocol`."""
        if self._buffer:
            raise self.invalid(f"{len(self._buffer)} bytes before the TLS handshake")
        channel = self.tls_client(settings, host)
        try:
            while not channel.shake_hands():
                self._send(channel.take())
                channel.feed(self._recv("the rest of the TLS handshake"))
        except NotReady as error:
            # Send the alert, so that the server's log contains the reason too.
            with suppress(OSError):
                sockets.send(self._sock, channel.take())
            raise mask_host(_explained(error, channel), host) from None
        self._send(channel.take())
        self._tls = channel
        self.session = self.attempt.sessions[host] = channel.session()
        return self.session

    def tls_client(self, settings: TlsSettings, host: str) -> TlsClient:
        """Return a TLS client for this peer, without a connection. Raises NotReady (`local`)."""
        from .tls import TlsClient  # noqa: PLC0415 only targets with TLS load ssl

        contexts = self.attempt.shared.contexts()
        began = clock.monotonic()
        context = contexts.get(settings)
        if began < self.deadline < clock.monotonic():
            limit = self.attempt.limit()
            raise blocked(Cause.LOCAL, f"reading the root certificates took longer than {limit}")
        return TlsClient(settings, host, self.peer, context)

    def _taken(self, most: int) -> bytes:
        data = bytes(self._buffer[:most])
        del self._buffer[:most]
        return data

    def _fill(self, wanted: str) -> None:
        if not (data := self._receive(wanted)):
            after = f"after {len(self._buffer)} bytes, " if self._buffer else ""
            seen = f"{self.peer} closed the connection {after}before it sent {wanted}"
            raise blocked(Cause.CLOSED_EARLY, seen)
        self._buffer += data

    def _receive(self, wanted: str = _REPLY) -> bytes:
        """Return the next data for the reader, or b"" at the end of the connection."""
        if self.ended:
            return b""
        data = self._plain()
        while data is None:
            data = self._step(wanted)
        self.ended = not data
        return data

    def _step(self, wanted: str = _REPLY) -> bytes | None:
        """Read from the socket once. Return as `_receive` does, or None if TLS needs more bytes."""
        data = self._recv(wanted)
        if self._tls is None:
            return data
        self._tls.feed(data)
        return self._plain()

    def _plain(self) -> bytes | None:
        """Return the data that TLS has already received, or None if there is none."""
        if self._tls is None:
            return None
        data = self._tls.read(CHUNK_BYTES)
        # TLS may have a reply of its own to send.
        self._send(self._tls.take())
        return data

    def _recv(self, wanted: str) -> bytes:
        """Return the next bytes from the socket. `wanted` names them if the deadline passes."""
        while clock.monotonic() < self.deadline:
            try:
                data = self._sock.recv(CHUNK_BYTES)
            except BlockingIOError:
                sockets.readable(self._sock, self._next_wakeup())
            except OSError as error:
                raise self._failure(error) from error
            else:
                if not self.received:
                    self.attempt.greetings.append(data[:GREETING_BYTES])
                self.received = self.received or bool(data)
                return data
        what = "accepted the connection, then sent nothing for"
        if self.received:
            what = f"replied at first, but did not send {wanted} within"
        raise blocked(Cause.NO_REPLY, f"{self.peer} {what} {self.attempt.limit()}")

    def _next_wakeup(self) -> float:
        """Return when to stop waiting for data. Raises Cancelled if nobody needs this watch."""
        if self.attempt.cancelled is None:
            return self.deadline
        if self.attempt.cancelled():
            raise Cancelled
        return min(self.deadline, clock.monotonic() + CANCEL_CHECK_SECONDS)

    def _send(self, data: bytes) -> None:
        view = memoryview(data)
        while view:
            try:
                view = view[sockets.send(self._sock, view) :]
            except BlockingIOError:
                if not polling.wait((), (self._sock,), self.deadline):
                    seen = f"{self.peer} did not read the whole request within"
                    raise blocked(Cause.NO_REPLY, f"{seen} {self.attempt.limit()}") from None
            except OSError as error:
                self._read_last_reply(error)
                return

    def _read_last_reply(self, error: OSError) -> None:
        """Read what the peer sent before it hung up, often the reason, or else raise NotReady."""
        data = b""
        with suppress(OSError):
            data = self._sock.recv(CHUNK_BYTES)
        if not data:
            raise self._failure(error) from error
        if self._tls is not None:
            self._tls.feed(data)
            data = self._tls.read(CHUNK_BYTES) or b""
        self._buffer += data

    def _failure(self, error: OSError) -> NotReady:
        cause, phrase = sockets.explain_errno(error.errno or 0)
        return _explained(blocked(cause, f"{self.peer} {phrase}"), self._tls)


def _explained(error: NotReady, tls: TlsClient | None) -> NotReady:
    """Return the error, or a better one if the handshake shows why the peer hung up."""
    if tls is None or error.verdict.cause != Cause.CLOSED_EARLY:
        return error
    return tls.silent_refusal() or error


def mask_host(error: NotReady, host: str) -> NotReady:
    """Return an error about a host, without any secret that a server has put into the host's name.

    A message may contain the name in lower case, or only some of its labels, so this masks it all.
    """
    shown, lower = printable(host), host.lower()
    if shown == host and printable(lower) == lower:
        return error
    verdict = error.verdict
    seen, hint = (
        printable(text.replace(host, lower).replace(lower, shown.lower()))
        for text in (verdict.seen, verdict.hint)
    )
    return NotReady(verdict.replace(seen=seen, hint=hint))

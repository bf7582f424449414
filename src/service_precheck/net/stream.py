"""One connection with one deadline: connect, read, write, start TLS.

Every protocol uses a `Stream`. All calls block until they are done or the deadline passes, even if the
peer sends a byte now and then. All reads are limited in size. This module turns errors of the operating
system into causes, so that a probe contains only its protocol.
"""

from __future__ import annotations

import errno
import os
import sys
from collections.abc import Callable
from stat import S_IFMT, S_IFSOCK
from typing import TYPE_CHECKING, Any, Protocol, Self

from service_precheck.core.causes import Cause
from service_precheck.core.errors import SHORTAGES, NotReady, blocked
from service_precheck.core.secrets import forget_secrets, printable
from service_precheck.core.text import seconds
from service_precheck.core.verdict import Verdict
from service_precheck.system import clock, polling, threads

from . import sockets
from .addresses import host_port, is_address
from .dns.resolver import Resolver

if TYPE_CHECKING:
    from .tls import Contexts, Session, Settings, TlsClient


class Kept(Protocol):
    """Something that one attempt keeps for the next one, such as an open connection."""

    def close(self) -> None:
        """Release this object, because no further attempt follows."""


# Try the next address if the previous one has not answered for this long (RFC 8305 section 5).
NEXT_ADDRESS = 0.25
# A port that is still closed usually refuses a connection within this many seconds.
AT_ONCE = 0.05
# Watch a new connection for this many seconds, because a proxy without a backend soon closes it. Port forwards
# and proxies in another zone need up to a tenth of a second for this.
SETTLE = 0.1
# If earlier connections to the same target were closed, watch for this many times their longest lifetime, but
# not longer than the second number.
PATIENCE, LONGEST_SETTLE = 4, 1.0
# A stream buffers at most this many bytes before the caller reads them.
MOST_BUFFERED = 65_536
_PROXY = "if a proxy, a load balancer or a service mesh is in between, check the server behind it"
# The name of the awaited data in messages, if the caller does not name it.
_REPLY = "a complete reply"
# A watch checks at this interval, in seconds, whether it was cancelled.
CANCEL_CHECK = 1.0
# The largest TLS record (RFC 8446 section 5.1).
CHUNK = 16_384


class Cancelled(Exception):
    """Raised in a watch when the gate no longer needs it."""


class Shared:
    """What the attempts of one gate share: the resolver and the certificates.

    Each is loaded on its first use, because many targets need neither. `refused` contains the hosts and ports that
    refused the last connection. `local` contains the addresses that are known to belong to this machine.
    """

    __slots__ = ("_contexts", "_lock", "_resolver", "local", "refused")

    def __init__(self, resolver: Resolver | None = None) -> None:
        self._lock = threads.Lock()
        self._resolver = resolver
        self._contexts: Contexts | None = None
        self.refused: set[tuple[str, int]] = set()
        self.local: set[str] = set()

    def resolver(self) -> Resolver:
        """Return the resolver. Any thread may call this."""
        with self._lock:
            if self._resolver is None:
                from .dns.resolver import Resolver

                self._resolver = Resolver()
            return self._resolver

    def contexts(self) -> Contexts:
        """Return the TLS contexts that the attempts share. Any thread may call this."""
        with self._lock:
            if self._contexts is None:
                from .tls import Contexts

                self._contexts = Contexts()
            return self._contexts


class Attempt:
    """The limits of one probe, and what it shares with the gate.

    `started` and `deadline` are `monotonic()` times. `shared` contains the resolver and the certificates.

    `cancelled()` returns True when the gate no longer needs a watch (`Scheme.watch`). With `several_hosts`,
    messages also contain the name of each host. Three fields pass something from one attempt to the next:
    `kept` is something like an open connection (`Stream.keep`), `lifetime` is how long the target has
    kept connections open before it closed them (`Stream.check_stays_open`), and `memory` contains whatever
    the scheme stores there. `sends_login()` returns True if
    the target contains a login. `note` writes a sentence to the gate's log at once.
    `accepted` lists the servers that have accepted a connection, and `mysql_servers` those that have sent MySQL's
    greeting. `is_abandoned()` returns True once the gate or the monitor has ended, so that nobody needs the verdict.

    Two fields allow an attempt to use earlier look-ups. `since` is the time of the target's last verdict: if another
    target's look-up of the same name has failed since then, this counts. `reuses_addresses` lets `connect` try the
    addresses of an earlier look-up first.
    """

    __slots__ = (
        *("accepted", "cancelled", "deadline", "kept", "lifetime", "note", "reuses_addresses"),
        *("mysql_servers", "sends_login", "several_hosts", "shared", "since", "started"),
        *("is_abandoned", "memory"),
    )

    def __init__(self, deadline: float, shared: Shared) -> None:
        self.started = clock.monotonic()
        self.deadline = deadline
        self.shared = shared
        self.several_hosts = False
        self.accepted: list[str] = []
        self.mysql_servers: list[str] = []
        self.cancelled: Callable[[], bool] | None = None
        self.is_abandoned: Callable[[], bool] = lambda: False
        self.kept: Kept | None = None
        self.lifetime = 0.0
        self.memory: dict[str, Any] = {}
        self.sends_login: Callable[[], bool] = lambda: False
        self.note: Callable[[str], None] = lambda _: None
        self.since = float("inf")
        self.reuses_addresses = False

    def restart(self) -> None:
        """Start the time limit again, and forget old secrets. A watch calls this before it connects again."""
        forget_secrets()
        now = clock.monotonic()
        self.started, self.deadline = now, now + self.deadline - self.started

    def share(self, left: int) -> Attempt:
        """Divide the remaining time by `left`, and return a new attempt with this time limit.

        It has no `since`, because a verdict on several hosts does not show how old each denial is.
        """
        now = clock.monotonic()
        share = Attempt(now + max(0.0, self.deadline - now) / left, self.shared)
        share.started = now
        share.several_hosts = self.several_hosts
        share.sends_login = self.sends_login
        share.note, share.is_abandoned = self.note, self.is_abandoned
        share.accepted, share.mysql_servers = self.accepted, self.mysql_servers
        share.reuses_addresses = self.reuses_addresses
        return share

    @property
    def resolver(self) -> Resolver:
        """The resolver, loaded on first use."""
        return self.shared.resolver()

    def limit(self) -> str:
        """Return the time limit as text, like `3s`."""
        return seconds(max(0.0, self.deadline - self.started))

    def addresses(self, host: str, hold: float = 0.05, *, listed: bool = False) -> tuple[str, ...]:
        """Look up a host and return its addresses. Raises NotReady.

        `listed` means that a server listed the host, and not the operator.
        """
        if is_address(host):
            return (host,)
        return self.resolver.addresses(
            host, self.deadline, hold, self.sends_login, listed, self.since
        )

    def describe(self, host: str, address: str, port: int) -> str:
        """Return `10.0.0.9:3306`, or `db-0.db (10.0.0.9:3306)` if the target has several hosts."""
        where = host_port(address, port)
        return f"{printable(host)} ({where})" if self.several_hosts and host != address else where


class Stream:
    """A connection. Use it in a `with` block, which closes it unless it was kept.

    All methods that use the network raise NotReady. `peer` names the other end in messages. `deadline` is
    the attempt's deadline, unless the probe shortens it. `received` is True once the peer has sent anything,
    and `ended` is True once the peer has closed the connection. `session` describes the TLS session, and is
    None without TLS. `obstacle` is the reason why the connection was kept. `opened` is the time at which the
    peer accepted the connection.
    """

    __slots__ = (
        "_accepted_before",
        "_buffer",
        "_sock",
        "_tls",
        "attempt",
        "deadline",
        "ended",
        "obstacle",
        "opened",
        "peer",
        "received",
        "session",
    )

    def __init__(
        self, sock: sockets.Socket, peer: str, attempt: Attempt, accepted_before: bytes = b""
    ) -> None:
        self._sock = sock
        # How many connections this machine had accepted before we opened this one. Empty if unknown.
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

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self.attempt.kept is not self:
            self.close()

    def keep(self, obstacle: NotReady) -> NotReady:
        """Keep the connection open for the next attempt, because closing it now would harm the server.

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

        If the peer stays silent until the deadline, keep the connection and raise its obstacle again. Close it
        at once if it is `longest` seconds old.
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
        if self._tls is not None:
            try:
                sockets.send(self._sock, self._tls.goodbye())
            except OSError:
                pass
        self._sock.close()

    def write(self, data: bytes) -> None:
        """Send all of `data`."""
        if self._tls is not None:
            self._tls.write(data)
            data = self._tls.take()
        self._send(data)

    def read_some(self, most: int = CHUNK) -> bytes:
        """Wait for data and return up to `most` bytes of it, or b"" at the end of the connection."""
        if not self._buffer:
            self._buffer += self._receive()
        return self._taken(most)

    def read_exactly(self, count: int, what: str = "") -> bytes:
        """Return `count` bytes. If the connection ends first, the cause is `closed-early`.

        `what` is the name of these bytes in messages.
        """
        while len(self._buffer) < count:
            self._fill(what or f"{count} bytes")
        return self._taken(count)

    def skip(self, count: int, what: str) -> None:
        """Read and discard `count` bytes."""
        while count:
            count -= len(self.read_exactly(min(count, CHUNK), what))

    def read_until(self, mark: bytes, most: int = MOST_BUFFERED, what: str = "") -> bytes:
        """Return everything up to and including `mark`. `what` describes this data in messages.

        The cause is `protocol` if the first `most` bytes do not contain `mark`, and `closed-early` if the
        connection ends first.
        """
        searched = 0
        while (at := self._buffer.find(mark, searched, most)) < 0:
            if len(self._buffer) >= most:
                what = what or f"{mark!r}"
                raise blocked(
                    Cause.PROTOCOL, f"{self.peer} sent {most} bytes without the end of {what}"
                )
            searched = max(0, len(self._buffer) - len(mark) + 1)
            self._fill(what or f"{mark!r}")
        return self._taken(at + len(mark))

    def check_stays_open(self, duration: float | None = None) -> None:
        """Check that a new connection stays open until it is `duration` seconds old.

        The default is 100 ms, or longer if this target has closed connections before. The check ends as soon
        as the peer sends something. It may exceed the attempt's time limit. Raises the same errors as `settle`.
        """
        attempt = self.attempt
        if duration is None:
            duration = max(SETTLE, min(LONGEST_SETTLE, PATIENCE * attempt.lifetime))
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
                hint = f"{on_purpose}, use a target with its protocol: a service mesh accepts connections to closed ports, too"
            elif duration > 0.01:
                hint = f"{error.verdict.hint}; {on_purpose}, add #settle=10ms"
            else:
                hint = f"{error.verdict.hint}; if the server closes each connection at once on purpose, run nc -z with exec://"
            raise NotReady(error.verdict.replace(hint=hint)) from error

    def is_intercepted(self) -> bool:
        """Return True if a proxy on this machine has accepted the connection in place of the peer."""
        if not self._accepted_before:
            return False
        try:
            if self._sock.getpeername()[0] == self._sock.getsockname()[0]:
                # The server itself runs on this machine.
                return False
        except OSError:
            # The peer has just reset the connection.
            return False
        if self._accepted_before == sockets.local_replies()[0]:
            return False
        from . import mesh

        return mesh.has_accepted(self._sock)

    def keep_alive(self) -> None:
        """Have the kernel close the connection if the peer is silent for 25 s (RFC 9293 section 3.8.4)."""
        sockets.keep_alive(self._sock, 10, 5, 3)

    def settle(self, duration: float) -> None:
        """Raise `closed-early` if the peer closes or resets the connection within `duration` seconds.

        A proxy without a backend accepts connections, then closes them. With TLS, this method returns as
        soon as the server has confirmed the handshake. If the server refuses the handshake, this method
        raises NotReady with the server's alert. Data that arrives in the meantime stays in the buffer.
        """
        if self._buffer:
            return
        until = min(clock.monotonic() + duration, self.deadline)
        how = "closed"
        got = None if self._tls is None else self._plain()
        try:
            while got is None and not (self._tls is not None and self._tls.confirmed):
                if not sockets.readable(self._sock, until):
                    return
                got = self._step()
        except NotReady as error:
            if error.verdict.cause != Cause.CLOSED_EARLY or error.verdict.hint:
                raise
            got, how = b"", "reset"
        if got == b"":
            raise blocked(
                Cause.CLOSED_EARLY,
                f"{self.peer} accepted the connection, then {how} it",
                _PROXY,
            )
        self._buffer += got or b""

    def upgrade(self, settings: Settings, host: str) -> Session:
        """Start TLS and describe the session. Raises NotReady with one of the causes that begin with `tls-`.

        Data that arrived before the handshake is not protected. In this case, the cause is `protocol`.
        """
        if self._buffer:
            raise blocked(
                Cause.PROTOCOL,
                f"{self.peer} sent {len(self._buffer)} bytes before the TLS handshake",
            )
        channel = self.tls_client(settings, host)
        try:
            while not channel.shake_hands():
                self._send(channel.take())
                channel.feed(self._recv("the rest of the TLS handshake"))
        except NotReady as error:
            # Send the alert, so that the server's log contains the reason too.
            try:
                sockets.send(self._sock, channel.take())
            except OSError:
                pass
            raise _masked(_explained(error, channel), host) from None
        self._send(channel.take())
        self._tls = channel
        self.session = channel.session()
        return self.session

    def tls_client(self, settings: Settings, host: str) -> TlsClient:
        """Return a TLS client for this peer, without a connection. Raises NotReady (`local`)."""
        from .tls import TlsClient

        contexts = self.attempt.shared.contexts()
        began = clock.monotonic()
        context = contexts.get(settings)
        if began < self.deadline < clock.monotonic():
            limit = self.attempt.limit()
            raise blocked(Cause.LOCAL, f"reading the root certificates took longer than {limit}")
        return TlsClient(settings, host, self.peer, context)

    def _taken(self, most: int) -> bytes:
        got = bytes(self._buffer[:most])
        del self._buffer[:most]
        return got

    def _fill(self, wanted: str) -> None:
        got = self._receive(wanted)
        if not got:
            after = f"after {len(self._buffer)} bytes, " if self._buffer else ""
            raise blocked(
                Cause.CLOSED_EARLY,
                f"{self.peer} closed the connection {after}before it sent {wanted}",
            )
        self._buffer += got

    def _receive(self, wanted: str = _REPLY) -> bytes:
        """Return the next data for the reader, or b"" at the end of the connection."""
        if self.ended:
            return b""
        got = None if self._tls is None else self._plain()
        while got is None:
            got = self._step(wanted)
        self.ended = not got
        return got

    def _step(self, wanted: str = _REPLY) -> bytes | None:
        """Read from the socket once. Return data for the reader, or None if more bytes are needed.

        At the end of the connection, return b"".
        """
        got = self._recv(wanted)
        if self._tls is None:
            return got
        self._tls.feed(got)
        return self._plain()

    def _plain(self) -> bytes | None:
        assert self._tls is not None
        got = self._tls.read(CHUNK)
        # TLS may have a reply of its own to send.
        self._send(self._tls.take())
        return got

    def _recv(self, wanted: str) -> bytes:
        """Return the next bytes from the socket. One deadline covers all reads.

        `wanted` names the awaited data in the message about a time-out.
        """
        while clock.monotonic() < self.deadline:
            try:
                got = self._sock.recv(CHUNK)
            except OSError as error:
                if error.errno != errno.EAGAIN:
                    raise self._failure(error) from error
                sockets.readable(self._sock, self._next_look())
            else:
                # MySQL's greeting is a short packet with the number 0, the protocol version 10 and a server version.
                if not self.received and got[1:5] == b"\0\0\0\n" and got[5:6].isdigit():
                    self.attempt.mysql_servers.append(self.peer)
                self.received = self.received or bool(got)
                return got
        limit = self.attempt.limit()
        raise blocked(
            Cause.NO_REPLY,
            f"{self.peer} replied at first, but did not send {wanted} within {limit}"
            if self.received
            else f"{self.peer} accepted the connection, then sent nothing for {limit}",
        )

    def _next_look(self) -> float:
        """Return the time until which to wait for data.

        A watch waits only until it must check again whether the gate still needs it. If the gate no longer
        needs the watch, this method raises Cancelled.
        """
        if self.attempt.cancelled is None:
            return self.deadline
        if self.attempt.cancelled():
            raise Cancelled
        return min(self.deadline, clock.monotonic() + CANCEL_CHECK)

    def _send(self, data: bytes) -> None:
        view = memoryview(data)
        while view:
            try:
                view = view[sockets.send(self._sock, view) :]
            except OSError as error:
                if error.errno != errno.EAGAIN:
                    self._read_last_reply(error)
                    return
                if not polling.wait((), (self._sock,), self.deadline):
                    raise blocked(
                        Cause.NO_REPLY,
                        f"{self.peer} did not read the whole request within {self.attempt.limit()}",
                    ) from error

    def _read_last_reply(self, error: OSError) -> None:
        """Read what the peer sent before it closed the connection: it often contains the reason.

        Raises NotReady if there is nothing to read.
        """
        try:
            got = self._sock.recv(CHUNK)
        except OSError:
            got = b""
        if not got:
            raise self._failure(error) from error
        if self._tls is None:
            self._buffer += got
            return
        self._tls.feed(got)
        self._buffer += self._tls.read(CHUNK) or b""

    def _failure(self, error: OSError) -> NotReady:
        cause, phrase = sockets.explain_errno(error.errno or 0)
        return _explained(blocked(cause, f"{self.peer} {phrase}"), self._tls)


def _explained(error: NotReady, tls: TlsClient | None) -> NotReady:
    """Return the error, or a better one if the handshake suggests why the peer closed the connection."""
    if tls is None or error.verdict.cause != Cause.CLOSED_EARLY:
        return error
    return tls.silent_refusal() or error


def connect(host: str, port: int, attempt: Attempt, *, listed: bool = False) -> Stream:
    """Connect to a host through the first of its addresses that accepts.

    IPv6 and IPv4 addresses take turns. The next one starts after 250 ms, or as soon as the previous one has
    failed (RFC 8305, "happy eyeballs"). `listed` is as in `Attempt.addresses`. Raises NotReady with one of the
    causes of a look-up, or with `refused`, `mesh`, `unreachable`, `connect-timeout` or `local`.

    If the port has refused the last connection, this first tries the addresses of the last look-up. If they all refuse
    again, no new look-up is needed.
    """
    refused, key = attempt.shared.refused, (host, port)
    connection = None
    try:
        if attempt.reuses_addresses and key in refused:
            recent = attempt.resolver.recent(host)
            connection = _connect_again(host, recent, port, attempt) if recent else None
        if connection is None:
            addresses = attempt.addresses(host, listed=listed)
            connection = connect_any(host, addresses, port, attempt)
    except NotReady as error:
        if error.verdict.cause == Cause.REFUSED and not (listed or is_address(host)):
            refused.add(key)
        else:
            refused.discard(key)
        if listed:
            raise _masked(error, host) from None
        raise
    refused.discard(key)
    return connection


def _masked(error: NotReady, host: str) -> NotReady:
    """Return an error about a host, without any secret that a server has put into the host's name.

    A message may contain the name in lower case, or only some of its labels. So mask all of the text.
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


def _connect_again(
    host: str, recent: tuple[str, ...], port: int, attempt: Attempt
) -> Stream | None:
    """Connect to one of the `recent` addresses of a host. Raises NotReady if they all refuse.

    The name may have other addresses by now, and these may belong to another server. So before anybody uses the
    connection, this looks up the name. It returns None if the name no longer has this address, or if the addresses
    do not answer at once.
    """
    # Leave enough time for the look-up.
    trial = attempt.share(2)
    trial.deadline = min(trial.deadline, trial.started + AT_ONCE)
    try:
        connection = connect_any(host, recent, port, trial)
    except NotReady as error:
        if error.verdict.cause == Cause.REFUSED and not error.verdict.inconclusive:
            raise
        return None
    connection.attempt, connection.deadline = attempt, attempt.deadline
    try:
        current = [attempt.describe(host, one, port) for one in attempt.addresses(host)]
    except BaseException:
        connection.close()
        raise
    if connection.peer in current:
        return connection
    connection.close()
    return None


def connect_any(host: str, addresses: tuple[str, ...], port: int, attempt: Attempt) -> Stream:
    """Connect to the first of these addresses that accepts, as `connect` does after its look-up."""
    local = attempt.shared.local
    # Only connections to other machines can be intercepted.
    remote = [address for address in addresses if address not in local]
    accepted, refused = sockets.local_replies() if remote else (b"", b"")
    failures: list[tuple[str, str]] = []
    silent: list[str] = []
    connection = _first(host, addresses, port, attempt, failures, silent)
    if connection is not None:
        sock, peer = connection
        attempt.accepted.append(peer)
        return Stream(sock, peer, attempt, accepted)
    failure = _not_connected(silent, failures, attempt)
    if remote and failure.verdict.cause == Cause.REFUSED and refused != sockets.local_replies()[1]:
        # IPv6 and IPv4 addresses take turns, so this usually covers both.
        local.update(filter(sockets.is_local, remote[:2]))
        remote = [address for address in remote[:2] if address not in local]
        if remote:
            from . import mesh

            failure = mesh.explain(failure, remote, port)
    verdict = failure.verdict
    if 0 < [cause for cause, _ in failures].count("refused") < len(addresses):
        # A refusal by one address proves nothing about the others.
        verdict = verdict.replace(inconclusive=True)
    raise NotReady(verdict)


def _first(
    host: str,
    addresses: tuple[str, ...],
    port: int,
    attempt: Attempt,
    failures: list[tuple[str, str]],
    silent: list[str],
) -> tuple[sockets.Socket, str] | None:
    """Return the first connection that one of the addresses accepts, with the name of the peer.

    Add the cause of each failure to `failures`, and the peers that do not answer before the deadline to `silent`.
    """
    pending: dict[sockets.Socket, str] = {}
    untried = list(addresses)
    next_start = clock.monotonic()
    try:
        while (now := clock.monotonic()) < attempt.deadline:
            if untried and (now >= next_start or not pending):
                address = untried.pop(0)
                peer = attempt.describe(host, address, port)
                next_start = now + NEXT_ADDRESS
                try:
                    pending[sockets.start_connecting(address, port)] = peer
                except OSError as error:
                    failures.append(_failure(peer, error.errno or 0))
                    next_start = now
                    continue
            if not pending:
                break
            until = min(attempt.deadline, next_start) if untried else attempt.deadline
            events = polling.wait((), pending, until)
            for sock in [sock for sock in pending if sock.fileno() in events]:
                peer = pending.pop(sock)
                code = _outcome(sock)
                if code == 0:
                    return sock, peer
                sock.close()
                failures.append(_failure(peer, code))
                next_start = now
        silent += pending.values()
        return None
    finally:
        for sock in pending:
            sock.close()


def _outcome(sock: sockets.Socket) -> int:
    """Return the errno of a finished connection attempt, or 0 if it succeeded.

    The kernel may give a socket the very port that it connects to. If nothing listens there, the socket
    then connects to itself (RFC 9293 section 3.5), which counts as refused.
    """
    code = sockets.connect_error(sock)
    if code:
        return code
    try:
        return errno.ECONNREFUSED if sock.getsockname() == sock.getpeername() else 0
    except OSError:
        # The peer accepted the connection and reset it at once. The first read will report this.
        return 0


def connect_unix(path: str, attempt: Attempt) -> Stream:
    """Connect to a Unix socket.

    Raises NotReady: `missing-object`, `refused`, `overloaded`, `protocol` or `local`.
    """
    if path.startswith("@") and sys.platform == "darwin":
        hint = "use the path of a socket file"
        raise blocked(Cause.LOCAL, f"macOS has no abstract sockets such as {path}", hint)
    try:
        sock = sockets.start_connecting_unix(path)
    except OSError as error:
        shortage = error.errno in SHORTAGES
        raise NotReady(Verdict(*_unix_failure(path, error), shortage=shortage)) from error
    return Stream(sock, path, attempt)


def _unix_failure(path: str, error: OSError) -> tuple[str, str, str]:
    code = error.errno or 0
    if code in (errno.ENOENT, errno.ENOTDIR):
        return Cause.MISSING_OBJECT, f"{path} does not exist", ""
    if code in (errno.EACCES, errno.EPERM):
        hint = "give this user write permission on the socket and access to its folders"
        return "local", f"this user is not allowed to connect to {path}", hint
    if code == errno.ECONNREFUSED and _is_other_file(path):
        # Linux returns the same error for any other file as for a socket without a server.
        code = errno.ENOTSOCK
    if code == errno.ECONNREFUSED:
        return "refused", f"nothing listens on {path}", ""
    if code == errno.EAGAIN:
        return "overloaded", f"the connection queue of {path} is full", ""
    if code in (errno.ENOTSOCK, errno.EPROTOTYPE):
        hint = f"to wait only until it exists, write file://{path}"
        return "protocol", f"{path} is not a stream socket", hint
    return "local", f"cannot connect to {path}: {os.strerror(code) if code else error}", ""


def _is_other_file(path: str) -> bool:
    """Return True if the path exists, but is not a socket. An abstract socket has no file."""
    try:
        return not path.startswith("@") and S_IFMT(os.stat(path).st_mode) != S_IFSOCK
    except OSError:
        return False


def _failure(peer: str, code: int) -> tuple[str, str]:
    cause, phrase = sockets.explain_errno(code)
    if code in (errno.ECONNRESET, errno.EPIPE):
        # The server accepted the connection, and reset it before we looked. (If it had refused the
        # connection, the error would be ECONNREFUSED.) The error is EPIPE if the server first closed the
        # connection properly.
        phrase = "accepted the connection, then reset it"
    return cause, f"{peer} {phrase}"


def _not_connected(
    silent: list[str], failures: list[tuple[str, str]], attempt: Attempt
) -> NotReady:
    messages = [text for _, text in failures]
    causes = [cause for cause, _ in failures]
    if silent:
        messages.append(f"{', '.join(silent)} did not answer within {attempt.limit()}")
        causes.append(Cause.CONNECT_TIMEOUT)
    if not causes:
        return blocked(
            Cause.CONNECT_TIMEOUT, f"the time limit of {attempt.limit()} left no time to connect"
        )
    # If several addresses failed, report the one that came closest to a connection.
    rank = (
        Cause.CLOSED_EARLY,
        Cause.REFUSED,
        Cause.CONNECT_TIMEOUT,
        Cause.UNREACHABLE,
        Cause.LOCAL,
    )
    cause = min(causes, key=rank.index)
    hint = _PROXY if cause == Cause.CLOSED_EARLY else ""
    return NotReady(Verdict(cause, "; ".join(messages), hint, shortage=cause == Cause.LOCAL))

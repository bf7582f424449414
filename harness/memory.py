"""Make an attempt on servers that exist only in memory.

A `Script` contains everything that the servers send, in one piece of bytes:

    close<next connection>first reply<next reply>second reply<next connection>...

The first word says what the servers do after their last byte: `close`, `reset` or `hang`. Each
connection gets the next part of the script, whatever the client sends. Nothing waits, because the
clock is simulated: a thousand attempts take a few seconds. TLS is simulated too, so the script
contains the decrypted data.

A DNS server in memory copies the ID and the question of each query. The script contains the rest of
its answer: ten bytes of the header, and the records.
"""

import contextlib
import errno
import functools
import socket
import ssl
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

import pytest

from harness.attempts import verdict_on
from harness.recording import Recording, shown, steady_random
from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.net import sockets
from service_precheck.net.addresses import endpoint
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.stream import Stream
from service_precheck.net.tls_settings import Session, TlsSettings
from service_precheck.system import clock, polling

if TYPE_CHECKING:
    from harness.tls import Authority
    from service_precheck.core.verdict import Verdict
    from service_precheck.targets.target import Target

NEXT_CONNECTION, NEXT_REPLY = b"<next connection>", b"<next reply>"
CLOSE, RESET, HANG = b"close", b"reset", b"hang"
TIMEOUT = 5.0
# An attempt may end this many simulated seconds after its deadline.
LATE = 2.0
# The simulated clock advances a little whenever somebody reads it. So a loop that only checks the
# time ends.
TICK = 1e-5


def script_of(recording: Recording, end: bytes = CLOSE) -> bytes:
    """Return the script of a server that replays a recording."""
    connections = (
        NEXT_REPLY.join(data for sender, data in steps if sender == "server")
        for steps in recording.connections
    )
    return NEXT_CONNECTION.join((end, *connections))


class MemorySocket:
    """The client's side of a connection to a server in memory.

    It has the methods of a socket that the gate uses.
    """

    family = socket.AF_INET

    def __init__(self, replies: Iterable[bytes], end: bytes) -> None:
        self._replies = [reply for reply in replies if reply]
        self._end = end
        self.closed = False

    def fileno(self) -> int:
        return id(self)

    @property
    def is_readable(self) -> bool:
        return bool(self._replies) or self._end != HANG

    def recv(self, most: int) -> bytes:
        assert not self.closed
        if self._replies:
            reply = self._replies.pop(0)
            if reply[most:]:
                self._replies.insert(0, reply[most:])
            return reply[:most]
        if self._end == HANG:
            raise BlockingIOError(errno.EAGAIN, "")
        if self._end == RESET:
            raise ConnectionResetError(errno.ECONNRESET, "")
        return b""

    def send(self, data: bytes | memoryview, _flags: int = 0) -> int:
        assert not self.closed
        if self._end == RESET and not self._replies:
            raise BrokenPipeError(errno.EPIPE, "")
        return len(data)

    def shutdown(self, _how: int) -> None:
        pass

    def close(self) -> None:
        self.closed = True

    def getsockopt(self, *_: int) -> int:
        return 0

    def setsockopt(self, *_: int) -> None:
        pass

    def getsockname(self) -> tuple[str, int]:
        return "127.0.0.1", 1

    def getpeername(self) -> tuple[str, int]:
        return "127.0.0.1", 2


class DnsSocket(MemorySocket):
    """A UDP socket with which the client asks a DNS server in memory."""

    def __init__(self, replies: Iterable[bytes], end: bytes) -> None:
        # UDP has no connection that could end.
        super().__init__(replies, HANG)

    def send(self, data: bytes | memoryview, _flags: int = 0) -> int:
        query = bytes(data)
        question = query[12 : query.index(0, 12) + 5]
        self._replies = [query[:2] + reply[:10] + question + reply[10:] for reply in self._replies]
        return len(query)


class Network:
    """The servers of one attempt, and its clock. See the module's docstring."""

    def __init__(self, script: bytes, chain: tuple[bytes, ...] = ()) -> None:
        self._end, *self._connections = script.split(NEXT_CONNECTION)
        self.chain = chain
        self._now = 1000.0
        self.sockets: list[MemorySocket] = []

    def monotonic(self) -> float:
        self._now += TICK
        return self._now

    def sleep(self, duration: float) -> None:
        assert duration >= 0
        self._now += duration

    def connect(self, address: str, port: int) -> MemorySocket:
        # The kernel refuses an invalid address.
        where = endpoint(address, port)
        socket.inet_pton(socket.AF_INET if len(where) == 2 else socket.AF_INET6, where[0])
        assert 0 < port < 65_536
        return self.connect_unix()

    def connect_unix(self, path: str = "", kind: type[MemorySocket] = MemorySocket) -> MemorySocket:
        if not self._connections:
            raise ConnectionRefusedError(errno.ECONNREFUSED, "")
        self.sockets.append(kind(self._connections.pop(0).split(NEXT_REPLY), self._end))
        return self.sockets[-1]

    def udp(self, address: str, port: int) -> MemorySocket:
        return self.connect_unix(kind=DnsSocket)

    def wait(
        self, reading: Iterable[MemorySocket], writing: Iterable[MemorySocket], deadline: float
    ) -> set[int]:
        events = {sock.fileno() for sock in reading if sock.is_readable}
        events |= {sock.fileno() for sock in writing}
        if not events:
            self._now = max(self._now, deadline)
        return events


class Resolver:
    """A resolver that finds every name at the same address."""

    def addresses(self, name: str, *_: object) -> tuple[str, ...]:
        return ("192.0.2.9",)


# All attempts share these names, because they also contain the TLS contexts.
NAMES = Shared(Resolver())  # type: ignore[arg-type]


@functools.cache
def chain_of(authority: Authority) -> tuple[bytes, ...]:
    """Return the certificate of the servers in memory."""
    return (ssl.PEM_cert_to_DER_cert(shown(authority).certificate.chain.read_text()),)


@contextlib.contextmanager
def installed(network: Network) -> Iterator[None]:
    """Replace the functions that use the network or the clock."""

    def upgrade(self: Stream, settings: TlsSettings, host: str) -> Session:
        if self._buffer:
            raise blocked(Cause.PROTOCOL, f"{self.peer} sent data before the TLS handshake")
        self.session = Session("TLSv1.3", "".join(settings.alpn[:1]), host, 90, network.chain)
        return self.session

    with pytest.MonkeyPatch.context() as patch, steady_random():
        patch.setattr(clock, "monotonic", network.monotonic)
        patch.setattr(clock, "sleep", network.sleep)
        patch.setattr(sockets, "start_connecting", network.connect)
        patch.setattr(sockets, "start_connecting_unix", network.connect_unix)
        patch.setattr(sockets, "udp", network.udp)
        patch.setattr(polling, "wait", network.wait)
        patch.setattr(Stream, "upgrade", upgrade)
        yield


def ask_in_memory(
    target: Target, script: bytes, authority: Authority, names: Shared | None = None
) -> Verdict:
    """Make one attempt on a target, and return the verdict.

    Fail if the attempt ends long after its deadline, or leaves a connection open.
    """
    network = Network(script, chain_of(authority))
    with installed(network):
        attempt = Attempt(clock.monotonic() + TIMEOUT, names or NAMES)
        verdict = verdict_on(target, attempt)
        assert clock.monotonic() < attempt.deadline + LATE, "the attempt ended too late"
    assert all(sock.closed for sock in network.sockets), "a connection is still open"
    return verdict

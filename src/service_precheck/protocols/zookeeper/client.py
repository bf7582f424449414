"""Send requests to a ZooKeeper server in its client protocol, and read the replies.

The protocol is that of versions 3.4 to 3.9. `zookeeper.jute` defines the messages (`ConnectRequest`,
`ConnectResponse`, `RequestHeader`, `ReplyHeader`, `AuthPacket`), `ZooDefs.OpCode` the operations, and
`KeeperException.Code` the errors. A packet starts with its length in four bytes. Numbers are big-endian.
The length of a text comes before the text.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.net.stream import Stream

_EXISTS, _GET_DATA, _AUTH, _CLOSE = 3, 4, 100, -11
# Each request has a number. The protocol defines the number of a login request. Clients may choose the
# others.
_AUTH_XID, _ZNODE_XID, _CLOSE_XID = -4, 1, 2

NO_NODE, NO_AUTH, AUTH_FAILED, NOT_READ_ONLY = -101, -102, -115, -119
SESSION_CLOSED_REQUIRE_AUTH, THROTTLED = -124, -127
_ERRORS = {
    -1: "SystemError",
    -4: "ConnectionLoss",
    -5: "MarshallingError",
    -6: "Unimplemented",
    -7: "OperationTimeout",
    -8: "BadArguments",
    -12: "UnknownSession",
    NO_NODE: "NoNode",
    NO_AUTH: "NoAuth",
    -112: "SessionExpired",
    AUTH_FAILED: "AuthFailed",
    -118: "SessionMoved",
    NOT_READ_ONLY: "NotReadOnly",
    SESSION_CLOSED_REQUIRE_AUTH: "SessionClosedRequireSaslAuth",
    THROTTLED: "ThrottledOp",
}

# The most bytes that a packet may have, and how many of them the client keeps. By default, servers send at
# most 1 MiB (`jute.maxbuffer`).
MOST, _KEPT = 1 << 24, 64
_HEADER = 16


class ServerError(Exception):
    """Raised when a reply contains an error code.

    The text is the name of the error in ZooKeeper's own clients, with the code, such as `NoNode (-101)`.
    """

    def __init__(self, code: int) -> None:
        super().__init__(f"{_ERRORS.get(code, 'error')} ({code})")
        self.code = code


@dataclass(frozen=True)
class Session:
    """A session that a server opened. Other servers of the ensemble can take it over.

    `read_only` is true if the server has no quorum and serves only reads.
    """

    number: int = 0
    password: bytes = field(default=bytes(16), repr=False)
    read_only: bool = False

    @property
    def server_id(self) -> int:
        """The ID (`myid`) of the server that opened the session. It is the first byte of the number."""
        return self.number >> 56 & 0xFF


class Client:
    """Sends requests over a stream.

    Raises ServerError for an error code, and NotReady for other problems.
    """

    def __init__(self, stream: Stream) -> None:
        self.stream = stream

    @property
    def peer(self) -> str:
        """The server's address, as messages show it."""
        return self.stream.peer

    def open_session(self, timeout: float, known: Session) -> Session:
        """Open a new session, or take over the session `known`, and return it.

        If the ensemble no longer has the known session, the returned session has the number 0. The ensemble
        drops a session after `timeout` seconds without a message. By default, it limits `timeout` to between
        2 and 20 ticks. The request also accepts a read-only session, because a server in read-only mode
        reports this mode only to such a request.
        """
        self.stream.write(
            _packet(
                _int(0)  # protocolVersion
                + _int(0, 8)  # lastZxidSeen
                + _int(int(timeout * 1000))
                + _int(known.number, 8)
                + _buffer(known.password)
                + b"\1"  # readOnly
            )
        )
        packet = self._read_packet("its reply to a session request")
        if len(packet) == _HEADER and _number(packet, 12) == NOT_READ_ONLY:
            # ZooKeeper 3.8 sends only a header if it is in read-only mode without local sessions.
            return Session(read_only=True)
        if not 36 <= len(packet) <= 37 or _number(packet, 16) != 16:
            raise blocked(Cause.PROTOCOL, f"{self.peer} sent an invalid reply to a session request")
        opened = Session(_number(packet, 8, 8), packet[20:36], packet[36:] == b"\1")
        if not opened.number and not known.number:
            raise blocked(Cause.PROTOCOL, f"{self.peer} opened a session without a number")
        return opened

    def log_in(self, user: str, password: str) -> None:
        """Log in with the scheme `digest`."""
        login = _int(0) + _buffer(b"digest") + _buffer(f"{user}:{password}".encode())
        self._call(_AUTH_XID, _AUTH, login)

    def check_exists(self, path: str) -> None:
        """Check that a znode exists. Newer servers require the permission to read it."""
        self._call(_ZNODE_XID, _EXISTS, _buffer(path.encode()) + b"\0")

    def check_readable(self, path: str) -> None:
        """Check that the user may read a znode."""
        self._call(_ZNODE_XID, _GET_DATA, _buffer(path.encode()) + b"\0")

    def close_session(self) -> None:
        """End the session on all servers of the ensemble."""
        self._call(_CLOSE_XID, _CLOSE)

    def _call(self, xid: int, operation: int, body: bytes = b"") -> None:
        self.stream.write(_packet(_int(xid) + _int(operation) + body))
        packet = self._read_packet("its reply")
        if len(packet) < _HEADER or _number(packet, 0) != xid:
            raise blocked(Cause.PROTOCOL, f"{self.peer} sent a reply to another request")
        if code := _number(packet, 12):
            raise ServerError(code)

    def _read_packet(self, what: str) -> bytes:
        """Return the start of the next packet, and skip the rest."""
        length = _number(self.stream.read_exactly(4, what), 0)
        if not 0 <= length <= MOST:
            raise blocked(Cause.PROTOCOL, f"{self.peer} announced {length} bytes for {what}")
        kept = self.stream.read_exactly(min(length, _KEPT), what)
        self.stream.skip(length - len(kept), what)
        return kept


def _packet(body: bytes) -> bytes:
    return _int(len(body)) + body


def _buffer(raw: bytes) -> bytes:
    return _int(len(raw)) + raw


def _int(value: int, size: int = 4) -> bytes:
    return value.to_bytes(size, "big", signed=True)


def _number(packet: bytes, at: int, size: int = 4) -> int:
    return int.from_bytes(packet[at : at + size], "big", signed=True)

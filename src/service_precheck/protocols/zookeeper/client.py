"""Send requests to a ZooKeeper server in its client protocol, and read the replies.

The protocol is that of versions 3.4 to 3.9. `zookeeper.jute` defines the messages
(`ConnectRequest`, `ConnectResponse`, `RequestHeader`, `ReplyHeader`, `AuthPacket`),
`ZooDefs.OpCode` the operations, and `KeeperException.Code` the errors. A packet starts with its
length in four bytes. Numbers are big-endian. The length of a text comes before the text.
"""

import struct
from dataclasses import dataclass, field
from enum import IntEnum

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.net.fields import blob
from service_precheck.net.stream import Stream

_EXISTS, _GET_DATA, _AUTH, _CLOSE = 3, 4, 100, -11
# Each request has a number. The protocol defines the number of a login request. Clients may choose
# the others.
_AUTH_XID, _ZNODE_XID, _CLOSE_XID = -4, 1, 2


class ErrorCode(IntEnum):
    """The error codes, with their names in ZooKeeper's own clients."""

    SystemError = -1
    ConnectionLoss = -4
    MarshallingError = -5
    Unimplemented = -6
    OperationTimeout = -7
    BadArguments = -8
    UnknownSession = -12
    NoNode = -101
    NoAuth = -102
    SessionExpired = -112
    AuthFailed = -115
    SessionMoved = -118
    NotReadOnly = -119
    SessionClosedRequireSaslAuth = -124
    ThrottledOp = -127


# The most bytes that a packet may have, and how many of them the client keeps. By default, servers
# send at most 1 MiB (`jute.maxbuffer`).
MAX_PACKET_BYTES = 1 << 24
_KEPT_BYTES = 64
# ReplyHeader: the number of the request, and the error code.
_REPLY_HEADER = struct.Struct(">i 8x i")
# ConnectRequest, before its password: the timeout in milliseconds, and the session.
_CONNECT_REQUEST = struct.Struct(">12x i q")
# ConnectResponse: the session, the length of its password, the password, and readOnly.
_CONNECT_RESPONSE = struct.Struct(">8x q i 16s ?")


class ServerError(Exception):
    """A reply with an error code. The text is like `NoNode (-101)`, as in ZooKeeper's clients."""

    def __init__(self, code: int) -> None:
        name = next((known.name for known in ErrorCode if known == code), "error")
        super().__init__(f"{name} ({code})")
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
        """The ID (`myid`) of the server that opened the session: the number's first byte."""
        return self.number >> 56 & 0xFF


class Client:
    """Sends requests over a stream. Raises ServerError for an error code, and NotReady."""

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self.peer = stream.peer

    def open_session(self, timeout: float, known: Session) -> Session:
        """Open a new session, or take over the session `known`, and return it.

        If the ensemble no longer has the known session, the returned session has the number 0. The
        ensemble drops a session after `timeout` seconds without a message. By default, it limits
        `timeout` to between 2 and 20 ticks. The request also accepts a read-only session, because a
        server in read-only mode reports this mode only to such a request.
        """
        request = _CONNECT_REQUEST.pack(int(timeout * 1000), known.number) + blob(known.password)
        self.stream.write(blob(request + b"\1"))  # readOnly
        packet = self._read_packet("its reply to a session request")
        is_header = len(packet) == _REPLY_HEADER.size
        if is_header and _REPLY_HEADER.unpack(packet)[1] == ErrorCode.NotReadOnly:
            # ZooKeeper 3.8 sends only a header if it is in read-only mode without local sessions.
            return Session(read_only=True)
        # Old servers omit the last byte.
        size = _CONNECT_RESPONSE.size
        padded = packet.ljust(size, b"\0")
        number, password_length, password, read_only = _CONNECT_RESPONSE.unpack_from(padded)
        if len(packet) not in (size - 1, size) or password_length != len(password):
            raise self.stream.invalid("an invalid reply to a session request")
        opened = Session(number, password, read_only)
        if not opened.number and not known.number:
            raise blocked(Cause.PROTOCOL, f"{self.peer} opened a session without an ID")
        return opened

    def log_in(self, user: str, password: str) -> None:
        """Log in with the scheme `digest`."""
        login = bytes(4) + blob(b"digest") + blob(f"{user}:{password}".encode())
        self._call(_AUTH_XID, _AUTH, login)

    def check_znode(self, path: str, *, read: bool) -> None:
        """Check that a znode exists. With `read`, and on newer servers, it must be readable."""
        self._call(_ZNODE_XID, _GET_DATA if read else _EXISTS, blob(path.encode()) + b"\0")

    def close_session(self) -> None:
        """End the session on all servers of the ensemble."""
        self._call(_CLOSE_XID, _CLOSE)

    def _call(self, xid: int, operation: int, body: bytes = b"") -> None:
        self.stream.write(blob(struct.pack(">ii", xid, operation) + body))
        packet = self._read_packet("its reply")
        if len(packet) < _REPLY_HEADER.size or _REPLY_HEADER.unpack_from(packet)[0] != xid:
            raise self.stream.invalid("a reply to another request")
        if code := _REPLY_HEADER.unpack_from(packet)[1]:
            raise ServerError(code)

    def _read_packet(self, what: str) -> bytes:
        """Return the start of the next packet, and skip the rest."""
        (length,) = struct.unpack(">i", self.stream.read_exactly(4, what))
        if not 0 <= length <= MAX_PACKET_BYTES:
            raise blocked(Cause.PROTOCOL, f"{self.peer} announced {length} bytes for {what}")
        kept = self.stream.read_exactly(min(length, _KEPT_BYTES), what)
        self.stream.skip(length - len(kept), what)
        return kept

"""Send requests in Cassandra's native protocol, and read the replies.

See `native_protocol_v4.spec` in Cassandra's documentation. Versions 3 and 5 differ from version 4
only in a few details, and version 5 also has frames around its messages. To end the exchange, the
client just closes the connection.
"""

import struct
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from enum import IntEnum

from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import printable
from service_precheck.net import unexpected
from service_precheck.net.fields import Reader, blob, integer, text
from service_precheck.net.stream import Stream

from .frames import Frames

# The supported versions of the protocol. Every server in use supports version 4, unless its
# operator has disabled all old versions.
MIN_VERSION, DEFAULT_VERSION, MAX_VERSION = 3, 4, 5
# The most bytes that a reply may have. This is enough for a table with thousands of columns.
MAX_REPLY_BYTES = 1 << 18


class Opcode(IntEnum):
    """The types of messages."""

    ERROR = 0
    STARTUP = 1
    READY = 2
    AUTHENTICATE = 3
    QUERY = 7
    RESULT = 8
    AUTH_CHALLENGE = 14
    AUTH_RESPONSE = 15
    AUTH_SUCCESS = 16


# The first byte of a reply is its version plus this number.
_REPLY = 0x80
# The flags of a reply that has warnings or a payload before its body.
_WITH_PAYLOAD, _WITH_WARNINGS = 4, 8
_ROWS = 2
# The flags of the metadata of rows.
_SAME_TABLE, _MORE_PAGES, _NO_METADATA = 1, 2, 4
# Types of columns that contain another type.
_LIST, _SET = 0x20, 0x22


class ErrorCode(IntEnum):
    """The errors that have a cause or fields of their own."""

    PROTOCOL_ERROR = 0x000A
    BAD_CREDENTIALS = 0x0100
    UNAVAILABLE = 0x1000
    OVERLOADED = 0x1001
    BOOTSTRAPPING = 0x1002
    READ_TIMEOUT = 0x1200
    READ_FAILURE = 0x1300
    UNAUTHORIZED = 0x2100
    INVALID = 0x2200


# The consistency levels of reads, by their number in the protocol.
LEVELS = {
    "one": 1,
    "two": 2,
    "three": 3,
    "quorum": 4,
    "all": 5,
    "local_quorum": 6,
    "each_quorum": 7,
    "local_one": 10,
}


class ServerError(Exception):
    """Raised when the server returns an error.

    `version` is the version of the protocol in which it replied. For an error that concerns
    replicas, `replicas` is the number of replicas that are up or have replied, and `required` the
    number that the read needs. Otherwise, both are 0.
    """

    def __init__(self, peer: str, version: int, body: Reader) -> None:
        self.peer = peer
        self.version = version
        self.code = body.integer(4)
        self.message = body.text()
        self.replicas = self.required = 0
        if self.code in (ErrorCode.UNAVAILABLE, ErrorCode.READ_TIMEOUT, ErrorCode.READ_FAILURE):
            body.integer(2)  # the consistency level
            self.replicas, self.required = body.integer(4), body.integer(4)
        if self.code == ErrorCode.UNAVAILABLE:
            self.replicas, self.required = self.required, self.replicas
        super().__init__(self.code)

    def __str__(self) -> str:
        """Return the code of the error and its message."""
        return f"error 0x{self.code:04x}: {printable(self.message, 300)}"


class Client:
    """Speaks to one node. Raises ServerError if the node returns an error, and NotReady."""

    def __init__(self, connection: Stream, version: int) -> None:
        self._stream = connection
        self.peer = connection.peer
        self._connection: Stream | Frames = connection
        self._version = version

    def start(self) -> str:
        """Open the session. Return the class that checks logins, or "" if there is none."""
        options = {"CQL_VERSION": "3.0.0", "DRIVER_NAME": "service-precheck"}
        pairs = b"".join(text(name) + text(value) for name, value in options.items())
        self._send(Opcode.STARTUP, integer(len(options), 2) + pairs)
        kind, body = self._receive({0}, Opcode.READY, Opcode.AUTHENTICATE)
        if self._version >= MAX_VERSION:
            self._connection = Frames(self._stream)
        with self._parsing():
            return "" if kind == Opcode.READY else body.text() or "an unnamed class"

    def log_in(self, user: str, password: str) -> bool:
        """Log in with PLAIN (RFC 4616). Return False if the node requires another mechanism."""
        self._send(Opcode.AUTH_RESPONSE, blob(f"\0{user}\0{password}".encode()))
        kind, _ = self._receive({0}, Opcode.AUTH_SUCCESS, Opcode.AUTH_CHALLENGE)
        return kind == Opcode.AUTH_SUCCESS

    def query(self, statement: str, columns: int = 0) -> list[list[bytes]]:
        """Run a statement with this number of columns, and return its encoded rows."""
        self._send(Opcode.QUERY, self._statement(statement, "one"))
        _, body = self._receive({0}, Opcode.RESULT)
        with self._parsing():
            return _rows(body, columns)

    def try_all(self, statements: Sequence[str], level: str) -> list[ServerError]:
        """Run all statements at the same time, with a consistency level. Return the errors."""
        self._send(Opcode.QUERY, *(self._statement(statement, level) for statement in statements))
        errors = []
        waiting = set(range(len(statements)))
        while waiting:
            try:
                self._receive(waiting, Opcode.RESULT)
            except ServerError as error:
                errors.append(error)
        return errors

    def _statement(self, statement: str, level: str) -> bytes:
        """Return the body of a QUERY message without values and flags."""
        flags = integer(0, 4 if self._version >= MAX_VERSION else 1)
        return blob(statement.encode()) + integer(LEVELS[level], 2) + flags

    def _send(self, kind: Opcode, *bodies: bytes) -> None:
        """Send requests together, with the numbers 0, 1, 2 and so on."""
        messages = (
            struct.pack(">BxhB", self._version, number, kind) + blob(body)
            for number, body in enumerate(bodies)
        )
        self._connection.write(b"".join(messages))

    def _receive(self, waiting: set[int], *expected: Opcode) -> tuple[int, Reader]:
        """Return the type and the body of the next reply, which must have an `expected` type.

        `waiting` contains the numbers of the requests without a reply. This removes one of them.
        """
        first = self._connection.read_exactly(1, "a reply")
        version = first[0] - _REPLY
        if not MIN_VERSION <= version <= MAX_VERSION:
            raise unexpected.explain(self._stream, first, "Cassandra", "add #tls")
        head = self._connection.read_exactly(8, "the whole reply")
        flags, number, kind, length = struct.unpack(">BhBi", head)
        if kind not in (Opcode.ERROR, *expected):
            raise self._invalid(f"a message of type {kind} is not expected here")
        if number not in waiting or not 0 <= length <= MAX_REPLY_BYTES:
            raise self._invalid(f"type {kind}, request {number}, {length} bytes")
        body = Reader(self._connection.read_exactly(length, "the whole reply"))
        waiting.remove(number)
        with self._parsing():
            for _ in range(body.integer(2) if flags & _WITH_WARNINGS else 0):
                body.text()
            for _ in range(body.integer(2) if flags & _WITH_PAYLOAD else 0):
                body.text()
                body.blob()
            if kind == Opcode.ERROR:
                raise ServerError(self.peer, version, body)
        return kind, body

    @contextmanager
    def _parsing(self) -> Iterator[None]:
        try:
            yield
        except ValueError as error:
            raise self._invalid(error) from error

    def _invalid(self, why: object) -> NotReady:
        return self._stream.invalid(f"an invalid reply: {why}")


def _rows(body: Reader, columns: int) -> list[list[bytes]]:
    """Read the result of a statement. Each value must have a simple type, or be a list or set."""
    if body.integer(4) != _ROWS:
        return []
    flags, count = body.integer(4), body.integer(4)
    if count != columns:
        raise ValueError(f"it has {count} columns, not {columns}")
    if flags & _MORE_PAGES:
        body.blob()
    if not flags & _NO_METADATA:
        # The keyspace and the table of the columns come first if all columns have the same.
        names = 2 if flags & _SAME_TABLE else 0
        for _ in range(names):
            body.text()
        for _ in range(columns):
            for _ in range(3 - names):
                body.text()
            while body.integer(2) in (_LIST, _SET):
                pass
    return [[body.blob() for _ in range(columns)] for _ in body.array()]


def elements(value: bytes) -> list[bytes]:
    """Return the encoded elements of a list or set, or none if it is null. Raises ValueError."""
    reader = Reader(value or bytes(4))
    return [reader.blob() for _ in reader.array()]

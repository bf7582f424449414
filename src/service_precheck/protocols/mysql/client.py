"""The MySQL protocol, as MySQL and MariaDB speak it: packets, the greeting and query results.

See "Client/Server Protocol" in MySQL's source documentation (dev.mysql.com/doc/dev/mysql-server,
PAGE_PROTOCOL) and "Clients & Servers Protocol" in MariaDB's. A packet starts with the length of its
payload, in three bytes. A sequence number of one byte follows, which restarts at 0 with each
command. Then comes the payload. Numbers are little-endian.
"""

import re
import struct
from contextlib import suppress
from dataclasses import dataclass
from enum import IntFlag
from typing import Self

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.net import unexpected
from service_precheck.net.fields import Reader
from service_precheck.net.sql import MAX_ALL_ROWS_BYTES
from service_precheck.net.stream import Stream


class Capability(IntFlag):
    """The capability flags that the probe uses."""

    LONG_PASSWORD = 0x1
    PROTOCOL_41 = 0x200
    SSL = 0x800
    SECURE_CONNECTION = 0x8000
    PLUGIN_AUTH = 0x8_0000
    CONNECT_ATTRS = 0x10_0000


_COM_QUIT, _COM_INIT_DB, _COM_QUERY = 1, 2, 3
# First bytes of packets.
OK, MORE_DATA, NULL, LOCAL_INFILE, EOF, ERR = 0x00, 0x01, 0xFB, 0xFB, 0xFE, 0xFF
# The number of the character set utf8mb4_general_ci, in both MySQL and MariaDB.
CHARSET = 45
# The most bytes that a greeting may have. Usually, it has a few hundred.
MAX_GREETING_BYTES = 1 << 16
# In a result of `query`, the most bytes, the most columns, and the most rows to keep. The status of
# a replica has about 60 columns and a few KiB, but its list of transactions (GTIDs) may be long.
MAX_RESULT_BYTES = 1 << 18
MAX_COLUMNS = 256
MAX_ROWS = 64
# `first_row` allows as many columns as a table can have, and keeps one row. It skips a row with
# more than MAX_ROW_BYTES bytes without reading it into memory, and gives up after MAX_ROWS_COUNTED
# rows.
MAX_TABLE_COLUMNS = 4096
MAX_ROW_BYTES = 1 << 16
MAX_ROWS_COUNTED = 1_000_000
# A payload of this size continues in the next packet.
FULL_PACKET_BYTES = 0xFFFFFF

# In a greeting, these fields follow the version: the start of the nonce, both halves of the
# capabilities, and the length of the whole nonce with its closing zero byte.
_GREETING = struct.Struct("<4x 8s x H 3x H B 10x")
# The first byte of a long length, and the number of bytes that follow it.
_LENGTH_SIZES = {0xFC: 2, 0xFD: 3, 0xFE: 8}
_CUT_OFF = "a result that ends in the middle of a field"

Row = dict[str, str | None]


class ServerError(Exception):
    """An ERR packet, such as "1045: Access denied ...". `state` is the SQLSTATE, or empty."""

    def __init__(self, peer: str, code: int, state: str, message: str) -> None:
        super().__init__(f"{code}: {printable(message, 300)}")
        self.peer = peer
        self.code = code
        self.state = state
        self.message = message


@dataclass(frozen=True)
class Greeting:
    """The server's first message, with its default login method and random data for the login."""

    version: str
    capabilities: int
    nonce: bytes
    plugin: str

    @property
    def mariadb(self) -> bool:
        """True for MariaDB, False for MySQL and servers that imitate it."""
        return "mariadb" in self.version.lower()

    @property
    def proves_certificate(self) -> bool:
        """True for MariaDB 11.4 and later, which prove their certificate with the password."""
        found = re.match(r"MariaDB (\d+)\.(\d+)", self.product)
        return found is not None and (int(found[1]), int(found[2])) >= (11, 4)

    @property
    def tls(self) -> bool:
        """True if the server offers TLS."""
        return bool(self.capabilities & Capability.SSL)

    @property
    def product(self) -> str:
        """The product and its version, such as "MariaDB 10.11.19"."""
        # MariaDB 10 and later may put "5.5.5-" before the version, because old replicas cannot read
        # a version that starts with two digits.
        number = self.version.removeprefix("5.5.5-").partition("-")[0]
        return f"{'MariaDB' if self.mariadb else 'MySQL'} {printable(number, 40)}"


class Fields(Reader):
    """Reads the fields of a payload in order. Raises ValueError if the payload ends too early."""

    def length(self) -> int:
        """Return a length-encoded integer."""
        first = self.take(1)[0]
        if first < NULL:
            return first
        if first not in _LENGTH_SIZES:
            raise ValueError("not a length")
        return int.from_bytes(self.take(_LENGTH_SIZES[first]), "little")

    def value(self) -> str | None:
        """Return a length-encoded text, or None for NULL.

        `init_connect` can make the server send UTF-16 or UTF-32, even for numbers, whose columns
        claim to be binary. Without its zero bytes, ASCII text is the same in all these encodings. A
        BIT value of 0 has only zero bytes, and keeps them.
        """
        if self._data.startswith(bytes((NULL,)), self._offset):
            self.take(1)
            return None
        data = self.take(self.length())
        return (data.replace(b"\0", b"") or data).decode("utf-8", "replace")


class Client:
    """A connection to a MySQL or MariaDB server. The constructor reads the server's greeting.

    Use the client in a `with` block, which sends COM_QUIT at its end. All methods that read from
    the server raise ServerError if the server returns an error, and NotReady for other problems.
    """

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self.peer = stream.peer
        self._sequence = 0
        self._logged_in = False
        # True while the server waits for a command. Only in this state does it understand COM_QUIT.
        self._idle = False
        self.greeting = self._read_greeting()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._idle:
            with suppress(NotReady):
                self._command(_COM_QUIT)

    def receive(self, limit: int = MAX_RESULT_BYTES) -> bytes:
        """Return the payload of the next packet. It has at least one byte."""
        size = self._read_header()
        if size > limit:
            raise self.stream.invalid(f"a packet of {size} bytes, which is too long")
        return self._read_payload(size)

    def send(self, payload: bytes) -> None:
        """Send one packet."""
        self.stream.write(len(payload).to_bytes(3, "little") + bytes((self._sequence,)) + payload)
        self._sequence = self._sequence + 1 & 0xFF

    def logged_in(self) -> None:
        """Note that the login succeeded, so the server waits for commands now."""
        self._idle = self._logged_in = True

    def use(self, database: str) -> None:
        """Select the default database."""
        self._command(_COM_INIT_DB, database)
        self.receive()
        self._idle = True

    def query(self, sql: str) -> list[Row]:
        """Run a statement and return its rows, by the names of the columns. Some return none."""
        names = self._start_query(sql, MAX_COLUMNS)
        rows = self._read_rows(len(names), MAX_ROWS, MAX_RESULT_BYTES)
        return [dict(zip(names, row, strict=True)) for row in rows]

    def all_rows(self, sql: str, max_rows: int) -> list[tuple[str | None, ...]]:
        """Run a query that may have a long result, and return its first `max_rows` rows."""
        names = self._start_query(sql, MAX_COLUMNS)
        return self._read_rows(len(names), max_rows, MAX_ALL_ROWS_BYTES)

    def first_row(self, sql: str) -> tuple[str | None, ...] | None:
        """Return the first row of a query, or None. A very long row has no columns."""
        names = self._start_query(sql, MAX_TABLE_COLUMNS)
        first = None
        count = 0
        while names:
            size = self._read_header()
            if size > MAX_ROW_BYTES:
                self._skip_row(size)
                values = []
            elif _ends_result(packet := self._read_payload(size)):
                break
            else:
                values = self._values(packet, len(names))
            if first is None:
                first = tuple(values)
            count += 1
            if count > MAX_ROWS_COUNTED:
                raise self.stream.invalid(f"more than {MAX_ROWS_COUNTED} rows")
        self._idle = True
        return first

    def _command(self, command: int, text: str = "") -> None:
        self._idle = False
        self._sequence = 0
        self.send(bytes((command,)) + text.encode("utf-8", "replace"))

    def _start_query(self, sql: str, max_columns: int) -> list[str]:
        """Send a statement and return the names of its columns, if it has any."""
        self._command(_COM_QUERY, sql)
        left = MAX_RESULT_BYTES
        head = self.receive(left)
        if head[0] == OK:
            return []
        try:
            columns = Fields(head).length() if head[0] != LOCAL_INFILE else 0
        except ValueError as error:
            raise self.stream.invalid(_CUT_OFF) from error
        if not 0 < columns <= max_columns:
            raise self.stream.invalid("a result without columns, or with too many")
        names = []
        for _ in range(columns):
            definition = self.receive(left)
            left -= len(definition)
            # The name follows the catalog, the schema, the table and the original table.
            names.append(self._values(definition, 5)[4] or "")
        self.receive(left)
        return names

    def _read_rows(self, columns: int, max_rows: int, left: int) -> list[tuple[str | None, ...]]:
        """Read a result of at most `left` bytes, and return its first rows."""
        rows: list[tuple[str | None, ...]] = []
        while columns and not _ends_result(packet := self.receive(min(left, MAX_RESULT_BYTES))):
            left -= len(packet)
            values = self._values(packet, columns)
            if len(rows) < max_rows:
                rows.append(tuple(values))
        self._idle = True
        return rows

    def _values(self, row: bytes, count: int) -> list[str | None]:
        fields = Fields(row)
        try:
            return [fields.value() for _ in range(count)]
        except ValueError as error:
            raise self.stream.invalid(_CUT_OFF) from error

    def _skip_row(self, size: int) -> None:
        """Read a row without keeping it in memory. A long row continues in further packets."""
        while True:
            self.stream.skip(size, "the whole row")
            if size < FULL_PACKET_BYTES:
                return
            size = self._read_header()

    def _read_header(self) -> int:
        """Return the size of the next packet."""
        header = self.stream.read_exactly(4, "a packet")
        self._sequence = header[3] + 1 & 0xFF
        return int.from_bytes(header[:3], "little")

    def _read_payload(self, size: int) -> bytes:
        if not size:
            raise self.stream.invalid("an empty packet")
        payload = self.stream.read_exactly(size, f"a packet of {size} bytes")
        if payload[0] != ERR:
            return payload
        self._idle = self._logged_in
        code = int.from_bytes(payload[1:3], "little")
        text = payload[3:].decode("utf-8", "replace")
        state, message = (text[1:6], text[6:]) if text.startswith("#") else ("", text)
        raise ServerError(self.peer, code, state, message)

    def _read_greeting(self) -> Greeting:
        size = self._read_header()
        if size > MAX_GREETING_BYTES:
            header = size.to_bytes(3, "little") + bytes((self._sequence - 1 & 0xFF,))
            raise unexpected.explain(self.stream, header, "MySQL")
        payload = self._read_payload(size)
        if payload[0] != 10:
            raise self.stream.invalid(f"a greeting of version {payload[0]}")
        version, rest = until_nul(payload[1:])
        fields = Fields(rest)
        try:
            nonce, low, high, length = _GREETING.unpack(fields.take(_GREETING.size))
            nonce += fields.take(max(13, length - 8))
        except ValueError as error:
            raise self.stream.invalid("an incomplete greeting") from error
        if not (low & Capability.PROTOCOL_41 and low & Capability.SECURE_CONNECTION):
            seen = f"{self.peer} only speaks the protocol from before MySQL 4.1"
            raise blocked(Cause.UNSUPPORTED, seen)
        plugin, _ = until_nul(fields.take(fields.left))
        return Greeting(version, high << 16 | low, nonce[:20], plugin)


def _ends_result(packet: bytes) -> bool:
    """Return True at the end of a result. A row that starts with the same byte is longer."""
    return packet[0] == EOF and len(packet) < 9


def until_nul(data: bytes) -> tuple[str, bytes]:
    """Return the text before the first zero byte, and the rest. Some servers omit the last one."""
    text, _, rest = data.partition(b"\0")
    return text.decode("utf-8", "replace"), rest


def login_header(capabilities: int) -> bytes:
    """Return the start of a login or a request for TLS, which sets the packet size and charset."""
    return struct.pack("<IIB23x", capabilities, 1 << 24, CHARSET)

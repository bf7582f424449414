"""PostgreSQL's protocol, version 3.0: messages, errors and query results.

See "Frontend/Backend Protocol" in PostgreSQL's documentation, with its sections "Message Flow",
"Message Formats" and "Error and Notice Message Fields". A server may send notices and its settings
at any time.
"""

import re
from contextlib import suppress

from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import printable
from service_precheck.net import unexpected
from service_precheck.net.fields import Reader
from service_precheck.net.sql import MAX_ALL_ROWS_BYTES, Row
from service_precheck.net.stream import Stream
from service_precheck.net.tls_settings import TlsSettings

PROTOCOL, SSL_REQUEST = 196_608, 80_877_103
# The longest message that the client keeps, and the longest row or notice that it skips, in bytes.
# A login or a result may have at most MAX_MESSAGES messages besides notices and the rows that the
# client keeps. A query may raise any number of notices, so only the deadline limits them.
MAX_MESSAGE_BYTES = 65_536
MAX_ROW_BYTES = 1 << 24
MAX_MESSAGES = 1000
# An error that seems longer than this is in the format of protocol 2, which is plain text. Servers
# use this old format when they cannot start a process.
_MAX_ERROR_BYTES = 30_000
# The types of the replies to our requests, and of the messages that a server may send at any time.
_KINDS = b"RKZTDCI12snv" + b"NSA"


class ServerError(Exception):
    """An ErrorResponse, with its `fields` by their one-letter names. It may come `encrypted`."""

    # True if the server had already accepted the text of the statement.
    after_parse = False
    # True if the server had received the password in clear text.
    after_clear_text = False

    def __init__(self, peer: str, fields: dict[str, str], *, encrypted: bool) -> None:
        super().__init__(fields.get("M", ""))
        self.peer = peer
        self.fields = fields
        self.encrypted = encrypted
        self.code = fields.get("C", "")  # the SQLSTATE
        # PostgreSQL 9.6 and later also send the severity in English (V).
        self._severity = fields.get("V") or fields.get("S") or "ERROR"
        # The server ends the session after such an error.
        self.fatal = self._severity in ("FATAL", "PANIC")
        # Only PostgreSQL itself names the routine (R) that reports an error.
        self.from_pooler = "R" not in fields
        # pg_hba.conf has no rule for this client on this kind of connection.
        self.no_matching_rule = self.code == "28000" and fields.get("R") == "ClientAuthentication"

    def __str__(self) -> str:
        """Return one line, such as "FATAL 57P03: the database system ... (detail)"."""
        text = f"{f'{self._severity} {self.code}'.rstrip()}: {self.fields.get('M', '').strip()}"
        detail = self.fields.get("D", "")
        return printable(f"{text} ({detail.removesuffix('.')})" if detail else text, 300)


class Client:
    """A connection to a PostgreSQL server.

    `version` is the version of the server, or an empty text until the login is finished. `tls` is
    the version of TLS, or an empty text if the connection does not use TLS. `certificate` is the
    server's own, in DER. All methods that read from the server raise ServerError if the server
    returns an error, and NotReady for other problems.
    """

    def __init__(self, stream: Stream) -> None:
        self._stream = stream
        self.peer = stream.peer
        self.tls = ""
        self.certificate = b""
        self.version = ""
        self._messages_left = MAX_MESSAGES

    def offers_tls(self) -> bool:
        """Send SSLRequest. Return True if the server agrees, and waits for the handshake."""
        self._stream.write(_with_length(SSL_REQUEST.to_bytes(4, "big")))
        reply = self._stream.read_exactly(1, "its reply to SSLRequest")
        if reply == b"E":
            raise self._read_error(self._stream.read_exactly(4, "its error"))
        if reply not in (b"S", b"N"):
            raise self._other_protocol(reply)
        return reply == b"S"

    def start_tls(self, settings: TlsSettings, host: str) -> None:
        """Do the TLS handshake."""
        session = self._stream.upgrade(settings, host)
        self.tls = session.version
        self.certificate = session.chain[0] if session.chain else b""

    def start(self, **parameters: str) -> None:
        """Open the session (StartupMessage)."""
        pairs = b"".join(f"{name}\0{value}\0".encode() for name, value in parameters.items())
        self._stream.write(_with_length(PROTOCOL.to_bytes(4, "big") + pairs + b"\0"))

    def send(self, kind: bytes, body: bytes) -> None:
        """Send one message."""
        self._stream.write(kind + _with_length(body))

    def receive(self) -> tuple[bytes, bytes]:
        """Return the type and the body of the next reply. Skip notices, and store the version."""
        while self._messages_left > 0:
            head = self._stream.read_exactly(5, "a complete reply")
            kind = head[:1]
            if kind != b"N":
                self._messages_left -= 1
            if kind == b"E":
                raise self._read_error(head[1:])
            length = int.from_bytes(head[1:], "big") - 4
            is_text = head.isascii() and head.decode().isprintable()
            if kind not in _KINDS or length < 0 or is_text:
                raise self._other_protocol(head)
            if length > MAX_MESSAGE_BYTES:
                if kind not in b"DN" or length > MAX_ROW_BYTES:
                    raise self.invalid(f"a message of {length} bytes")
                self._stream.skip(length, "a complete reply")
                # A long row becomes a row without columns.
                body = bytes(2)
            else:
                body = self._stream.read_exactly(length, "a complete reply")
            if kind == b"S":
                name, _, value = body.removesuffix(b"\0").partition(b"\0")
                if name == b"server_version":
                    self.version = printable(_text(value.partition(b" ")[0]), 20)
            elif kind not in b"NA":
                return kind, body
        raise self.invalid(f"more than {MAX_MESSAGES} messages")

    def rows(self, max_rows: int = 2) -> list[Row]:
        """Read replies until ReadyForQuery, and return the first `max_rows` rows."""
        self._messages_left = MAX_MESSAGES
        bytes_left = MAX_ALL_ROWS_BYTES
        rows: list[Row] = []
        first_error, parsed = None, False
        while True:
            try:
                kind, body = self.receive()
            except ServerError as error:
                if error.fatal:
                    raise first_error or error from None
                error.after_parse = parsed
                first_error = first_error or error
                continue
            # ParseComplete begins a statement, and CommandComplete ends it.
            if kind in b"1C":
                parsed = kind == b"1"
            if kind == b"D" and len(rows) < max_rows:
                # These rows have their own limits.
                self._messages_left += 1
                bytes_left -= len(body)
                if bytes_left < 0:
                    raise self.invalid(f"a result of more than {MAX_ALL_ROWS_BYTES} bytes")
                rows.append(self._columns(body))
            elif kind == b"Z":
                if first_error is not None:
                    raise first_error
                return rows
            elif kind not in b"DTCI12sK":
                raise self.invalid(f"a message of type {kind!r} in the result of a query")

    def query(self, text: str, max_rows: int = 2) -> list[Row]:
        """Run statements (Query) and return the first `max_rows` rows."""
        self.send(b"Q", text.encode() + b"\0")
        return self.rows(max_rows)

    def only_row(self, text: str) -> Row:
        """Run statements that must return exactly one row, and return it."""
        rows = self.query(text)
        if len(rows) != 1:
            raise self.invalid(f"{'several rows' if rows else 'no rows'} instead of one")
        return rows[0]

    def first_row(self, text: str, timeout: float, setup: str = "") -> Row | None:
        """Return the first row of a statement, or None. A very long row has no columns.

        The statement runs in a read-only transaction, for at most `timeout` seconds. In the
        extended query protocol, the server accepts only one statement, and stops it after its first
        row. `setup` is a statement without rows that runs before it, or "".

        The whole transaction is one request, because a pooler in statement mode refuses a
        transaction that stays open between two requests.
        """
        limit = f"SET LOCAL statement_timeout = {max(1, int(timeout * 1000))}"
        statements = filter(None, ("BEGIN READ ONLY", setup, limit, text, "ROLLBACK"))
        sync = b"S" + _with_length(b"")
        self._stream.write(b"".join(map(_execute_for_one_row, statements)) + sync)
        try:
            found = self.rows()
        except ServerError:
            # The server has skipped the ROLLBACK, and a pooler reuses only a clean connection.
            with suppress(ServerError, NotReady):
                self.query("ROLLBACK")
            raise
        return found[0] if found else None

    def end(self) -> None:
        """End the session (Terminate). Ignore a connection that is already closed."""
        with suppress(NotReady):
            self.send(b"X", b"")

    def invalid(self, what: str) -> NotReady:
        """Return the error for a message that breaks the protocol."""
        return self._stream.invalid(f"{what}, which is not expected here")

    def _read_error(self, length: bytes) -> ServerError:
        """Read the rest of an ErrorResponse, which follows its length."""
        if length.startswith(b"\0E"):
            # If its server refuses a login, Pgpool-II first sends an empty error of protocol 2.
            length = length[2:] + self._stream.read_exactly(2, "its error")
        size = int.from_bytes(length, "big")
        if size < 5:
            raise self._other_protocol(b"E" + length)
        if size > _MAX_ERROR_BYTES:
            text = length + self._stream.read_until(b"\0", MAX_MESSAGE_BYTES, "its error")
            fields = {"V": "FATAL", "M": _text(text[:-1])}
            if not fields["M"].strip().isprintable():
                raise self._other_protocol(b"E" + text)
        else:
            body = self._stream.read_exactly(size - 4, "its error")
            fields = {_text(field[:1]): _text(field[1:]) for field in body.split(b"\0") if field}
            if "M" not in fields or not re.fullmatch(r"[A-Za-z0-9]{5}", fields.get("C", "")):
                raise self.invalid("an error without a code or a message")
        return ServerError(self.peer, fields, encrypted=bool(self.tls))

    def _columns(self, body: bytes) -> Row:
        """Return the columns of a DataRow."""
        columns: list[str | None] = []
        reader = Reader(body)
        try:
            for _ in range(int.from_bytes(reader.take(2), "big")):
                length = reader.integer(4)
                columns.append(None if length < 0 else _text(reader.take(length)))
        except ValueError as error:
            raise self.invalid("an incomplete row") from error
        return tuple(columns)

    def _other_protocol(self, first: bytes) -> NotReady:
        return unexpected.explain(self._stream, first, "PostgreSQL")


def _execute_for_one_row(statement: str) -> bytes:
    """Return the messages Parse, Bind and Execute for a statement without parameters."""
    parse = b"P" + _with_length(b"\0" + statement.encode() + b"\0" + bytes(2))
    bind = b"B" + _with_length(bytes(8))
    execute = b"E" + _with_length(b"\0" + (1).to_bytes(4, "big"))
    return parse + bind + execute


def _with_length(body: bytes) -> bytes:
    return (len(body) + 4).to_bytes(4, "big") + body


def _text(data: bytes) -> str:
    return data.decode("utf-8", "replace")

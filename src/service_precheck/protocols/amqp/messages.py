"""Write and read the frames, methods and fields of AMQP 0-9-1.

See sections 2.3 (frames) and 4.2 (grammar) of the AMQP 0-9-1 specification. The types of table
fields are those that RabbitMQ uses, as its errata page lists them. Two numbers identify a method:
the number of its class, and its number in that class. For example, (10, 10) is Connection.Start.

The class `Fields` raises NotReady (`protocol`) if a field is invalid. It reads one level of a table
at a time, so a deeply nested table cannot exhaust the memory.
"""

import struct
from collections.abc import Mapping

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import printable
from service_precheck.net.fields import blob

HEADER = b"AMQP\x00\x00\x09\x01"
# The headers of AMQP 1.0: plain, before TLS, and before SASL (its sections 2.2, 5.2.1 and 5.3.1).
HEADERS_1_0 = (b"AMQP\x00\x01\x00\x00", b"AMQP\x02\x01\x00\x00", b"AMQP\x03\x01\x00\x00")
# RabbitMQ's names for two extensions. With the first, a server reports that it refused a login.
# With the second, it reports alarms.
REPORTS_REFUSAL, REPORTS_ALARMS = "authentication_failure_close", "connection.blocked"
# The flags of a Declare method. Only `passive` is set, so the method creates nothing.
PASSIVE = b"\x01"
# The reply code for a queue that belongs to another connection.
RESOURCE_LOCKED = 405
# The types of frames. Every frame ends with the byte END.
METHOD, CONTENT_HEADER, HEARTBEAT = 1, 2, 8
END = b"\xce"

START, START_OK = (10, 10), (10, 11)
TUNE, TUNE_OK = (10, 30), (10, 31)
OPEN, OPEN_OK = (10, 40), (10, 41)
CLOSE, CLOSE_OK = (10, 50), (10, 51)
BLOCKED, UNBLOCKED = (10, 60), (10, 61)
CHANNEL_OPEN, CHANNEL_OPEN_OK = (20, 10), (20, 11)
CHANNEL_CLOSE, CHANNEL_CLOSE_OK = (20, 40), (20, 41)
EXCHANGE_DECLARE, EXCHANGE_DECLARE_OK = (40, 10), (40, 11)
QUEUE_DECLARE, QUEUE_DECLARE_OK = (50, 10), (50, 11)
PUBLISH = (60, 40)

# The size in bytes of each type of table field. Values of the types in _WITH_LENGTH start with
# their length.
_SIZES = {
    **dict.fromkeys("tbB", 1),
    **dict.fromkeys("sUu", 2),
    **dict.fromkeys("Iif", 4),
    **dict.fromkeys("lLdT", 8),
    "D": 5,
    "V": 0,
}
_WITH_LENGTH = "SAFx"


def method(channel: int, method_id: tuple[int, int], *arguments: bytes) -> bytes:
    """Return a frame that contains one method."""
    return _frame(METHOD, channel, struct.pack(">HH", *method_id) + b"".join(arguments))


def content_header(channel: int, length: int) -> bytes:
    """Return the frame that announces the content of a Basic.Publish, without properties."""
    return _frame(CONTENT_HEADER, channel, struct.pack(">H2xQ2x", PUBLISH[0], length))


def _frame(kind: int, channel: int, payload: bytes) -> bytes:
    return struct.pack(">BHI", kind, channel, len(payload)) + payload + END


def number(value: int, size: int) -> bytes:
    """Encode an unsigned integer in `size` bytes."""
    return value.to_bytes(size, "big")


def short(text: str) -> bytes:
    """Encode a short string, which has at most 255 bytes of UTF-8."""
    encoded = raw(text)
    return number(len(encoded), 1) + encoded


def raw(text: str) -> bytes:
    """Return the bytes that the user gave as `text`, even if they are not UTF-8."""
    return text.encode("utf-8", "surrogateescape")


def table(fields: Mapping[str, object]) -> bytes:
    """Encode a table. Its values may be booleans, texts or other tables."""
    return blob(b"".join(short(name) + _value(value) for name, value in fields.items()))


def _value(value: object) -> bytes:
    if isinstance(value, bool):
        return b"t" + number(value, 1)
    if isinstance(value, str):
        return b"S" + blob(raw(value))
    assert isinstance(value, dict)
    return b"F" + table(value)


class Fields:
    """Reads the fields of a method, one after the other. Error messages name the server `peer`."""

    def __init__(self, raw: bytes, peer: str) -> None:
        self._raw = raw
        self._position = 0
        self.peer = peer

    def take(self, size: int) -> bytes:
        """Read the next `size` bytes."""
        taken = self._raw[self._position : self._position + size]
        if len(taken) < size:
            raise blocked(Cause.PROTOCOL, f"{self.peer} sent a method that ends too early")
        self._position += size
        return taken

    def number(self, size: int) -> int:
        """Read an unsigned integer of `size` bytes."""
        return int.from_bytes(self.take(size), "big")

    def short(self) -> str:
        """Read a short string."""
        return self.take(self.number(1)).decode("utf-8", "replace")

    def long(self) -> bytes:
        """Read a long string or a table. To read a table's values, pass it to another `Fields`."""
        return self.take(self.number(4))

    def pairs(self) -> dict[str, bytes]:
        """Read the remaining fields as a table. Return the name and the encoded value of each."""
        values = {}
        while self._position < len(self._raw):
            name = self.short()
            kind = chr(self.number(1))
            if kind not in _SIZES and kind not in _WITH_LENGTH:
                raise blocked(Cause.PROTOCOL, f"{self.peer} sent a field of unknown type {kind!r}")
            values[name] = self.long() if kind in _WITH_LENGTH else self.take(_SIZES[kind])
        return values


class Broker:
    """The name, the login mechanisms and the extensions that a broker lists in Connection.Start."""

    def __init__(self, fields: Fields) -> None:
        fields.take(2)  # the version
        properties = Fields(fields.long(), fields.peer).pairs()
        name = b" ".join(properties.get(key, b"") for key in ("product", "version"))
        self.name = printable(name.decode("utf-8", "replace").strip(), 60) or "unnamed broker"
        capabilities = Fields(properties.get("capabilities", b""), fields.peer).pairs()
        self.capabilities = [key for key, value in capabilities.items() if value == b"\x01"]
        self.mechanisms = fields.long().decode("utf-8", "replace").split()

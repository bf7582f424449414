"""The wire format of Protocol Buffers, as far as a few known messages need it.

See "Encoding" on protobuf.dev. This module works without a schema: callers name fields by their
numbers, and other fields are ignored.
"""

from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked

# The wire types ("Message Structure").
_VARINT, _FIXED64, _BYTES, _FIXED32 = 0, 1, 2, 5
# The most bytes that a 64-bit number takes ("Base 128 Varints").
MAX_VARINT_BYTES = 10


class Message:
    """A message that `peer` sent. Raises NotReady (`protocol`) if `raw` is not a valid message."""

    def __init__(self, raw: bytes, peer: str) -> None:
        self._peer = peer
        try:
            self._fields = list(_read_fields(raw))
        except ValueError as error:
            raise blocked(Cause.PROTOCOL, f"{peer} sent an invalid protobuf message") from error

    def number(self, field: int) -> int:
        """Return the value of a number, a flag or an enumeration, or 0 if the field is missing."""
        values = [value for key, value in self._fields if key == field and isinstance(value, int)]
        return values[-1] if values else 0

    def texts(self, field: int) -> list[str]:
        """Return every value of a text field."""
        return [value.decode("utf-8", "replace") for value in self._bytes(field)]

    def text(self, field: int) -> str:
        """Return the value of a text field, or "" if the field is missing."""
        return "".join(self.texts(field)[-1:])

    def message(self, field: int) -> Message:
        """Return the message in a field, or an empty message if the field is missing."""
        return Message(b"".join(self._bytes(field)[-1:]), self._peer)

    def messages(self, field: int) -> list[Message]:
        """Return every message in a repeated field."""
        return [Message(raw, self._peer) for raw in self._bytes(field)]

    def _bytes(self, field: int) -> list[bytes]:
        return [value for key, value in self._fields if key == field and isinstance(value, bytes)]


def number(field: int, value: int) -> bytes:
    """Encode a field with a non-negative number, a flag or an enumeration."""
    return varint(field << 3 | _VARINT) + varint(value)


def text(field: int, value: str) -> bytes:
    """Encode a text field."""
    raw = value.encode("utf-8", "surrogateescape")
    return varint(field << 3 | _BYTES) + varint(len(raw)) + raw


def varint(value: int) -> bytes:
    """Encode a number in groups of seven bits. MQTT writes lengths in the same way."""
    digits = bytearray()
    while value >= 0x80:
        digits.append(value & 0x7F | 0x80)
        value >>= 7
    digits.append(value)
    return bytes(digits)


def _read_fields(raw: bytes) -> Iterator[tuple[int, int | bytes]]:
    """Yield the number and the value of each field. Raises ValueError."""
    offset = 0
    while offset < len(raw):
        key, offset = _read_varint(raw, offset)
        field, wire_type = divmod(key, 8)
        if wire_type == _VARINT:
            value, offset = _read_varint(raw, offset)
            yield field, value
            continue
        if wire_type == _BYTES:
            length, offset = _read_varint(raw, offset)
        elif wire_type in (_FIXED64, _FIXED32):
            length = 8 if wire_type == _FIXED64 else 4
        else:
            raise ValueError("a field has an unknown wire type")
        if offset + length > len(raw):
            raise ValueError("a field is longer than the message")
        yield field, raw[offset : offset + length]
        offset += length


def _read_varint(raw: bytes, offset: int) -> tuple[int, int]:
    """Return the varint at `offset` and the offset after it. Raises ValueError."""
    value = 0
    for index, digit in enumerate(raw[offset : offset + MAX_VARINT_BYTES]):
        value |= (digit & 0x7F) << 7 * index
        if digit < 0x80:
            return value, offset + index + 1
    raise ValueError("a number does not end")

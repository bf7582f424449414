"""The wire format of Protocol Buffers, as far as a few known messages need it.

See "Encoding" on protobuf.dev. This module works without a schema: callers name fields by their numbers, and
other fields are ignored.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked

# The wire types ("Message Structure").
_VARINT, _FIXED64, _BYTES, _FIXED32 = 0, 1, 2, 5
# The most bytes that a 64-bit number takes ("Base 128 Varints").
_LONGEST = 10


class Message:
    """A message that `peer` sent. Raises NotReady (`protocol`) if `raw` is not a valid message."""

    __slots__ = ("_fields", "_peer")

    def __init__(self, raw: bytes, peer: str) -> None:
        self._peer = peer
        self._fields: list[tuple[int, int | bytes]] = []
        at = 0
        try:
            while at < len(raw):
                key, at = _read(raw, at)
                kind = key & 7
                value: int | bytes
                if kind == _VARINT:
                    value, at = _read(raw, at)
                else:
                    if kind == _BYTES:
                        length, at = _read(raw, at)
                    else:
                        length = {_FIXED64: 8, _FIXED32: 4}[kind]
                    value = raw[at : at + length]
                    at += length
                self._fields.append((key >> 3, value))
        except LookupError:
            at = len(raw) + 1
        if at > len(raw):
            raise blocked(Cause.PROTOCOL, f"{peer} sent an invalid protobuf message")

    def number(self, field: int) -> int:
        """Return the value of a number, a flag or an enumeration, or 0 if the field is missing."""
        values = [v for number, v in self._fields if number == field and isinstance(v, int)]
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
        return [v for number, v in self._fields if number == field and isinstance(v, bytes)]


def number(field: int, value: int) -> bytes:
    """Encode a field with a non-negative number, a flag or an enumeration."""
    return _varint(field << 3 | _VARINT) + _varint(value)


def text(field: int, value: str) -> bytes:
    """Encode a text field."""
    raw = value.encode("utf-8", "surrogateescape")
    return _varint(field << 3 | _BYTES) + _varint(len(raw)) + raw


def _varint(value: int) -> bytes:
    digits = bytearray()
    while value >= 0x80:
        digits.append(value & 0x7F | 0x80)
        value >>= 7
    digits.append(value)
    return bytes(digits)


def _read(raw: bytes, at: int) -> tuple[int, int]:
    """Return the varint at `at` and the position after it. Raises LookupError if it does not end."""
    value = 0
    for index in range(_LONGEST):
        digit = raw[at + index]
        value |= (digit & 0x7F) << 7 * index
        if digit < 0x80:
            return value, at + index + 1
    raise LookupError

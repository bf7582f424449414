"""Encode and decode BSON documents, as far as MongoDB's commands and replies need it.

See bsonspec.org, version 1.1. The decoder limits the depth of documents, and checks every length
against the number of bytes that arrived. It rejects types that no reply contains.
"""

import struct
from collections.abc import Mapping

MAX_DEPTH = 32
_TEXT, _DOCUMENT, _ARRAY, _BINARY = 2, 3, 4, 5
# The format of each type with a fixed size. The types that the probe does not use stay bytes.
_FORMATS = {
    0x01: "<d",
    0x07: "12s",  # object ID
    0x08: "<?",
    0x09: "8s",  # date
    0x10: "<i",
    0x11: "8s",  # timestamp
    0x12: "<q",
    0x13: "16s",  # decimal
}
# Null, the maximum key and the minimum key.
_WITHOUT_VALUE = (0x0A, 0x7F, 0xFF)


def encode(document: Mapping[str, object]) -> bytes:
    """Encode a document. Its values may be texts, integers, booleans, bytes or other documents."""
    elements = b"".join(_element(name.encode() + b"\0", value) for name, value in document.items())
    return _number(len(elements) + 5) + elements + b"\0"


def _element(name: bytes, value: object) -> bytes:
    if isinstance(value, bool):
        return b"\x08" + name + bytes((value,))
    if isinstance(value, int):
        if -(1 << 31) <= value < 1 << 31:
            return b"\x10" + name + struct.pack("<i", value)
        return b"\x12" + name + struct.pack("<q", value)
    if isinstance(value, str):
        text = value.encode() + b"\0"
        return b"\x02" + name + _number(len(text)) + text
    if isinstance(value, bytes):
        return b"\x05" + name + _number(len(value)) + b"\0" + value
    assert isinstance(value, dict)
    return b"\x03" + name + encode(value)


def _number(value: int) -> bytes:
    return value.to_bytes(4, "little")


def decode(raw: bytes) -> dict[str, object]:
    """Decode a document. Arrays become lists. Raises ValueError if it is invalid."""
    document, end = _document(raw, 0, MAX_DEPTH)
    if end != len(raw):
        raise ValueError("bytes after the document")
    return document


def _document(raw: bytes, offset: int, depth: int) -> tuple[dict[str, object], int]:
    end = offset + _length(raw, offset)
    last = end - 1
    if last < offset + 4 or end > len(raw) or raw[last] or not depth:
        raise ValueError("not a document")
    document: dict[str, object] = {}
    offset += 4
    while offset < last:
        name_end = raw.index(0, offset + 1, last)
        name = raw[offset + 1 : name_end].decode("utf-8", "replace")
        document[name], offset = _value(raw, raw[offset], name_end + 1, depth)
    if offset != last:
        raise ValueError("an element is longer than its document")
    return document, end


def _value(raw: bytes, kind: int, offset: int, depth: int) -> tuple[object, int]:
    """Return the value that begins at `offset`, and the position after it."""
    if kind in (_DOCUMENT, _ARRAY):
        document, end = _document(raw, offset, depth - 1)
        return (document if kind == _DOCUMENT else list(document.values())), end
    if kind == _TEXT:
        end = offset + 4 + _length(raw, offset)
        return _bytes(raw, offset + 4, end)[:-1].decode("utf-8", "replace"), end
    if kind == _BINARY:
        end = offset + 5 + _length(raw, offset)
        return _bytes(raw, offset + 5, end), end
    if kind in _WITHOUT_VALUE:
        return None, offset
    if kind not in _FORMATS:
        raise ValueError(f"unknown type {kind}")
    end = offset + struct.calcsize(_FORMATS[kind])
    return struct.unpack(_FORMATS[kind], _bytes(raw, offset, end))[0], end


def _length(raw: bytes, offset: int) -> int:
    return int.from_bytes(_bytes(raw, offset, offset + 4), "little")


def _bytes(raw: bytes, offset: int, end: int) -> bytes:
    if end > len(raw):
        raise ValueError("cut off")
    return raw[offset:end]

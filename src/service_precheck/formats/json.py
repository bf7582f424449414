"""Parse JSON (RFC 8259) from outside, with limits that the standard library lacks.

The caller limits the size of the text.
"""

import codecs
import json

# The most levels of lists and objects. The decoder calls itself for each level, and some versions
# of CPython crash if that exhausts the small stack of a thread.
MAX_DEPTH = 200
# Enough digits for a number of 128 bits. A longer number becomes a float, which may be infinite,
# because CPython refuses to convert integers of more than 4300 digits.
MAX_INTEGER_DIGITS = 40

_BRACES_TO_BRACKETS = bytes.maketrans(b"{}", b"[]")
_NOT_IN_OUTLINE = bytes(set(range(256)).difference(b'[]{}"'))
_OPENING = ord("[")


def _integer(digits: str) -> int | float:
    return int(digits) if len(digits) <= MAX_INTEGER_DIGITS else float(digits)


_DECODER = json.JSONDecoder(parse_int=_integer)


def parse(raw: bytes) -> object:
    """Return the value of a JSON text. Raises ValueError if it is invalid or nested too deeply.

    The texts in the value contain no surrogates, so you can encode them.
    """
    raw = raw.removeprefix(codecs.BOM_UTF8).strip(b" \t\r\n")
    value, length = first(raw)
    if length != len(raw):
        raise ValueError("more than one JSON value")
    return value


def parse_object(raw: bytes) -> dict[str, object] | None:
    """Return the object in a JSON text, or None if the text is anything else."""
    try:
        value = parse(raw)
    except ValueError:
        return None
    return value if isinstance(value, dict) else None


def first(raw: bytes | bytearray) -> tuple[object, int]:
    """Return the value at the start of a JSON text, and the number of its bytes.

    Raises ValueError if the value is invalid, incomplete or nested too deeply.
    """
    if _is_too_deep(raw):
        raise ValueError("nested too deeply")
    # The text may end in the middle of a character.
    text = codecs.getincrementaldecoder("utf-8")().decode(raw)
    value, end = _DECODER.raw_decode(text)
    length = end if text.isascii() else len(text[:end].encode())
    surrogates = "\\ud" in text or "\\uD" in text
    return _without_surrogates(value) if surrogates else value, length


def _is_too_deep(raw: bytes | bytearray) -> bool:
    """Return True if a JSON text has more than MAX_DEPTH levels of lists and objects."""
    if raw.count(b"[") + raw.count(b"{") <= MAX_DEPTH:
        return False
    # Keep only brackets and quotes, then drop the strings. Most strings contain no brackets.
    outline = (
        raw.replace(rb"\\", b"")
        .replace(rb"\"", b"")
        .translate(_BRACES_TO_BRACKETS, _NOT_IN_OUTLINE)
    )
    depth = 0
    for bracket in b"".join(outline.replace(b'""', b"").split(b'"')[::2]):
        depth += 1 if bracket == _OPENING else -1
        if depth > MAX_DEPTH:
            return True
    return False


def _without_surrogates(value: object) -> object:
    """Return a JSON value with U+FFFD in place of each lone surrogate."""
    if isinstance(value, str):
        return value.encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    if isinstance(value, list):
        return [_without_surrogates(item) for item in value]
    if isinstance(value, dict):
        return {
            _without_surrogates(name): _without_surrogates(item) for name, item in value.items()
        }
    return value

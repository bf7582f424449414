"""Parse JSON (RFC 8259) from outside, with limits that the standard library lacks.

The caller limits the size of the text.
"""

import codecs
import json

# Enough digits for a number of 128 bits. A longer number becomes a float, which may be infinite,
# because CPython refuses to convert integers of more than 4300 digits.
MAX_INTEGER_DIGITS = 40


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
    # The text may end in the middle of a character.
    text = codecs.getincrementaldecoder("utf-8")().decode(raw)
    try:
        value, end = _DECODER.raw_decode(text)
        if "\\ud" in text or "\\uD" in text:
            value = _without_surrogates(value)
    except RecursionError:
        raise ValueError("nested too deeply") from None
    return value, end if text.isascii() else len(text[:end].encode())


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

"""Parse JSON (RFC 8259).

This uses the interpreter's own scanner, since importing `json` takes 10 ms, mostly for `re`.
"""

from __future__ import annotations

import _codecs
import _json
from collections.abc import Callable

# The most levels of lists and objects. The scanner calls itself for each level, and CPython 3.13 crashes if
# that exhausts the stack of a thread, which happens after about 1500 levels.
DEEPEST = 200
_TO_ONE_KIND = bytes.maketrans(b"{}", b"[]")
_NOT_IN_OUTLINE = bytes(set(range(256)).difference(b'[]{}"'))
_OPENING = ord("[")
# Enough digits for a number of 128 bits. A longer number becomes a float, which may be infinite, because
# CPython refuses to write integers of more than 4300 digits.
_MOST_DIGITS = 40


def _number(digits: str) -> int | float:
    return int(digits) if len(digits) <= _MOST_DIGITS else float(digits)


class _Rules:
    """The settings that the scanner requires."""

    strict = True
    # This one is new in CPython 3.15.
    array_hook = None
    object_hook = None
    object_pairs_hook = None
    parse_float = float
    parse_int: Callable[[str], int | float] = _number
    parse_constant: Callable[[str], float] = float


def parse(raw: bytes) -> object:
    """Return the value of a JSON text. Raises ValueError if it is invalid or nested too deeply.

    The texts in the value contain no surrogates, so you can encode them.
    """
    raw = raw.removeprefix(b"\xef\xbb\xbf").strip(b" \t\r\n")
    value, length = first(raw)
    if length != len(raw):
        raise ValueError("more than one JSON value")
    return value


def first(raw: bytes | bytearray) -> tuple[object, int]:
    """Return the value at the start of a JSON text, and the number of its bytes.

    Raises ValueError if the value is invalid, incomplete or nested too deeply.
    """
    if _is_too_deep(raw):
        raise ValueError("nested too deeply")
    # The text may end in the middle of a character.
    text, _ = _codecs.utf_8_decode(raw, "strict", False)
    try:
        value, end = _json.make_scanner(_Rules)(text, 0)  # type: ignore[arg-type]
    # The scanner takes its exception from `json.decoder`. Up to CPython 3.12 it raises SystemError if that
    # module is not loaded; later versions import it.
    except (StopIteration, RecursionError, SystemError, ImportError) as error:
        raise ValueError("not JSON") from error
    length = end if text.isascii() else len(text[:end].encode())
    surrogates = "\\ud" in text or "\\uD" in text
    return _without_surrogates(value) if surrogates else value, length


def _is_too_deep(raw: bytes | bytearray) -> bool:
    """Return True if a JSON text has more than DEEPEST levels of lists and objects."""
    if raw.count(b"[") + raw.count(b"{") <= DEEPEST:
        return False
    # Keep only brackets and quotes, then drop the strings. Most strings contain no brackets.
    outline = raw.replace(rb"\\", b"").replace(rb"\"", b"").translate(_TO_ONE_KIND, _NOT_IN_OUTLINE)
    depth = 0
    for bracket in b"".join(outline.replace(b'""', b"").split(b'"')[::2]):
        depth += 1 if bracket == _OPENING else -1
        if depth > DEEPEST:
            return True
    return False


def _without_surrogates(value: object) -> object:
    """Return a JSON value with U+FFFD in place of each lone surrogate, which only an escape can create."""
    if isinstance(value, str):
        return value.encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    if isinstance(value, list):
        return [_without_surrogates(one) for one in value]
    if isinstance(value, dict):
        return {_without_surrogates(name): _without_surrogates(one) for name, one in value.items()}
    return value

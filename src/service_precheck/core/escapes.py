"""Decode the escapes of JSON, shells, URLs and HTML, so that no secret can hide behind them.

Unlike the standard decoders, this one keeps track of where each character came from.
"""

from __future__ import annotations

from collections.abc import Iterator
from html.entities import html5
from string import hexdigits

_IN_JSON = dict(zip("\"'\\/bfnrt", "\"'\\/\b\f\n\r\t", strict=True))


def decoded(text: str, mark: str) -> str:
    """Return `text` with one character in place of each escape that starts with `mark`."""
    parts: list[str] = []
    done = 0
    for at, end, character in _escapes(text, mark):
        parts += (text[done:at], character)
        done = end
    return "".join(parts) + text[done:]


def spread(flags: bytearray, text: str, mark: str) -> bytearray:
    """Return a flag for each character of `text`, given a flag for each one of
    `decoded(text, mark)`."""
    result = bytearray()
    used = 0
    for at, end, _ in _escapes(text, mark):
        own = used + at - len(result)
        result += flags[used:own] + flags[own : own + 1] * (end - at)
        used = own + 1
    return result + flags[used:]


def _escapes(text: str, mark: str) -> Iterator[tuple[int, int, str]]:
    """Yield the start, the end and the character of each valid escape that starts with `mark`."""
    read = {"\\": _read_json, "%": _read_percent, "&": _read_html}[mark]
    end = 0
    while (at := text.find(mark, end)) >= 0:
        # No escape has more than 12 characters.
        length, character = read(text[at : at + 12])
        end = at + (length or 1)
        if length:
            yield at, end, character


def _hex(text: str, at: int, count: int) -> int:
    """Return the number that `count` hexadecimal digits at a position spell, or -1."""
    digits = text[at : at + count]
    return int(digits, 16) if len(digits) == count > 0 and not digits.strip(hexdigits) else -1


def _read_json(text: str) -> tuple[int, str]:
    """Return the length and the character of the escape at the start of `text`.

    The length is 0 without one.
    """
    if text[1:2] in _IN_JSON:
        return 2, _IN_JSON[text[1]]
    # Python and shells write a byte as `\xc2` or `\302`. It counts as Latin-1, which `redaction`
    # also looks for.
    if text[1:2] == "x" and (code := _hex(text, 2, 2)) >= 0:
        return 4, chr(code)
    if len(text) >= 4 and not text[1:4].strip("01234567"):
        return 4, chr(int(text[1:4], 8))
    if text[1:2] != "u" or (code := _hex(text, 2, 4)) < 0:
        return 0, ""
    if 0xD800 <= code < 0xDC00 and text[6:8] == "\\u" and 0xDC00 <= _hex(text, 8, 4) < 0xE000:
        return 12, bytes.fromhex(text[2:6] + text[8:12]).decode("utf-16-be")
    return 6, chr(code)


def _read_percent(text: str) -> tuple[int, str]:
    """Do the same as `_read_json` for percent-encoding.

    A byte that is not UTF-8 counts as Latin-1.
    """
    first = _hex(text, 1, 2)
    if first < 0:
        return 0, ""
    count = 1 + (first >= 0xC0) + (first >= 0xE0) + (first >= 0xF0)
    if count > 1 and text[: 3 * count : 3] == "%" * count:
        try:
            return 3 * count, bytes(_hex(text, 3 * n + 1, 2) for n in range(count)).decode()
        except ValueError:
            pass
    return 3, chr(first)


def _read_html(text: str) -> tuple[int, str]:
    """Do the same as `_read_json` for HTML's character references."""
    name, semicolon, _ = text[1:].partition(";")
    code = -1
    if len(named := html5.get(f"{name};", "")) == 1:
        code = ord(named)
    elif name.startswith(("#x", "#X")):
        code = _hex(name, 2, len(name) - 2)
    elif name.startswith("#") and name[1:].isdecimal():
        code = int(name[1:])
    return (len(name) + 2, chr(code)) if semicolon and 0 <= code < 0x110000 else (0, "")

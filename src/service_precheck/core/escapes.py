r"""Decode the escapes of JSON, shells, URLs and HTML, so that no secret can hide behind them.

Unlike the standard decoders, this one keeps track of where each character came from. A single
byte, as in `\xc2`, `\302` or `%c2`, counts as Latin-1, which `redaction` also looks for.
"""

import re
from collections.abc import Iterator

_IN_JSON = dict(zip("\"'\\/bfnrt", "\"'\\/\b\f\n\r\t", strict=True))
_HEX = "[0-9a-fA-F]"
# Most runs have no secrets, so `re` compiles these patterns at their first use.
_BACKSLASH = (
    rf"\\(?:u([dD][89abAB]{_HEX}{{2}})\\u([dD][c-fC-F]{_HEX}{{2}})"  # a surrogate pair
    rf"|(x{_HEX}{{2}}|u{_HEX}{{4}})|([0-7]{{3}})|([\"'\\/bfnrt]))"
)
_PERCENT = f"(?:%{_HEX}{{2}}){{1,4}}"
_REFERENCE = rf"&(?:#[xX]({_HEX}{{1,8}})|#(\d{{1,9}})|(\w{{1,10}}));"


def decoded(text: str, mark: str) -> str:
    """Return `text` with one character in place of each escape that starts with `mark`."""
    parts: list[str] = []
    done = 0
    for at, end, character in _escapes(text, mark):
        parts += (text[done:at], character)
        done = end
    return "".join(parts) + text[done:]


def spread(flags: bytearray, text: str, mark: str) -> bytearray:
    """Return a flag for each character of `text`, given one for each of `decoded(text, mark)`."""
    result = bytearray()
    used = 0
    for at, end, _ in _escapes(text, mark):
        own = used + at - len(result)
        result += flags[used:own] + flags[own : own + 1] * (end - at)
        used = own + 1
    return result + flags[used:]


def _escapes(text: str, mark: str) -> Iterator[tuple[int, int, str]]:
    """Yield the start, the end and the character of each valid escape that starts with `mark`."""
    source, read = _READERS[mark]
    pattern = re.compile(source)
    end = 0
    while found := pattern.search(text, end):
        length, character = read(found)
        end = found.start() + length
        if len(character) == 1:
            yield found.start(), end, character


def _read_backslash(found: re.Match[str]) -> tuple[int, str]:
    high, low, hexadecimal, octal, letter = found.groups("")
    if high:
        return len(found[0]), bytes.fromhex(high + low).decode("utf-16-be")
    if letter:
        return len(found[0]), _IN_JSON[letter]
    return len(found[0]), chr(int(octal, 8) if octal else int(hexadecimal[1:], 16))


def _read_percent(found: re.Match[str]) -> tuple[int, str]:
    raw = bytes.fromhex(found[0].replace("%", ""))
    first = raw.decode(errors="surrogateescape")[0]
    count = len(first.encode(errors="surrogateescape"))
    return 3 * count, first if count > 1 else chr(raw[0])


def _read_reference(found: re.Match[str]) -> tuple[int, str]:
    hexadecimal, decimal, name = found.groups("")
    if name:
        from html.entities import html5  # noqa: PLC0415 it is large

        return len(found[0]), html5.get(f"{name};", "")
    code = int(decimal) if decimal else int(hexadecimal, 16)
    return len(found[0]), chr(code) if code < 0x110000 else ""


# Each function returns the length and the character of the escape at the start of a match.
_READERS = {
    "\\": (_BACKSLASH, _read_backslash),
    "%": (_PERCENT, _read_percent),
    "&": (_REFERENCE, _read_reference),
}

"""Decode the escapes of JSON, shells, URLs and HTML, so that `redaction` can find a secret behind them.

The gate loads this module only if a secret or a text from outside contains the first character of an escape.
"""

from __future__ import annotations

from collections.abc import Iterator

_HEX = "0123456789abcdefABCDEF"
_IN_JSON = dict(zip("\"'\\/bfnrt", "\"'\\/\b\f\n\r\t", strict=True))
# HTML's names for the signs of ASCII, and for the characters from U+00A0 to U+00FF.
_NAMES = (
    "Tab NewLine excl quot num dollar percnt amp apos lpar rpar ast plus comma period sol colon "
    "semi lt equals gt quest commat lsqb lbrack bsol rsqb rbrack Hat lowbar grave lcub lbrace "
    "verbar vert rcub rbrace "
    "nbsp iexcl cent pound curren yen brvbar sect uml copy ordf laquo not shy reg macr deg plusmn "
    "sup2 sup3 acute micro para middot cedil sup1 ordm raquo frac14 frac12 frac34 iquest Agrave "
    "Aacute Acirc Atilde Auml Aring AElig Ccedil Egrave Eacute Ecirc Euml Igrave Iacute Icirc Iuml "
    "ETH Ntilde Ograve Oacute Ocirc Otilde Ouml times Oslash Ugrave Uacute Ucirc Uuml Yacute THORN "
    "szlig agrave aacute acirc atilde auml aring aelig ccedil egrave eacute ecirc euml igrave "
    "iacute icirc iuml eth ntilde ograve oacute ocirc otilde ouml divide oslash ugrave uacute "
    "ucirc uuml yacute thorn yuml"
)
_NAMED = "\t\n!\"#$%&'()*+,./:;<=>?@[[\\]]^_`{{||}}" + bytes(range(0xA0, 0x100)).decode("latin-1")
_IN_HTML = dict(zip(_NAMES.split(), _NAMED, strict=True))


def decoded(text: str, mark: str) -> str:
    """Return `text` with one character in place of each escape that starts with `mark`."""
    parts: list[str] = []
    done = 0
    for at, end, character in _escapes(text, mark):
        parts += (text[done:at], character)
        done = end
    return "".join(parts) + text[done:]


def spread(flags: bytearray, text: str, mark: str) -> bytearray:
    """Return a flag for each character of `text`, given a flag for each one of `decoded(text, mark)`."""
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
    return int(digits, 16) if len(digits) == count > 0 and not digits.strip(_HEX) else -1


def _read_json(text: str) -> tuple[int, str]:
    """Return the length and the character of the escape at the start of `text`. The length is 0 without one."""
    if text[1:2] in _IN_JSON:
        return 2, _IN_JSON[text[1]]
    # Python and shells write a byte as `\xc2` or `\302`. It counts as Latin-1, which `redaction` also looks for.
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
    """Do the same as `_read_json` for percent-encoding. A byte that is not UTF-8 counts as Latin-1."""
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
    if name in _IN_HTML:
        code = ord(_IN_HTML[name])
    elif name.startswith(("#x", "#X")):
        code = _hex(name, 2, len(name) - 2)
    elif name.startswith("#") and name[1:].isdecimal():
        code = int(name[1:])
    return (len(name) + 2, chr(code)) if semicolon and 0 <= code < 0x110000 else (0, "")

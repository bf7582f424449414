"""The ways in which editors and shells save the same text."""

import codecs
from collections.abc import Callable


def _crlf(text: str) -> str:
    return text.replace("\n", "\r\n")


SAVED: dict[str, Callable[[str], bytes]] = {
    "clean": str.encode,
    "no final line break": lambda text: text.rstrip("\n").encode(),
    "empty lines": lambda text: f"\n\n{text}\n\n".encode(),
    "CRLF": lambda text: _crlf(text).encode(),
    "CR": lambda text: text.replace("\n", "\r").encode(),
    "UTF-8 with a BOM": lambda text: _crlf(text).encode("utf-8-sig"),
    "UTF-16 of PowerShell": lambda text: codecs.BOM_UTF16_LE + _crlf(text).encode("utf-16-le"),
    "UTF-16, big-endian": lambda text: codecs.BOM_UTF16_BE + text.encode("utf-16-be"),
}

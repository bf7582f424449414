"""Leave out the long strings of a JSON text while it arrives.

A ConfigMap may contain 1 MiB of data. If one character in it is an emoji, Python needs four bytes for each
character, once in the JSON text and once in the value. That is too much for a limit of 16 MiB.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

# The most bytes of a string that stays. Names, keys and the token for a list's next page are shorter.
LONGEST = 2048
LEFT_OUT = b"..."


def shortened(pieces: Iterable[bytes]) -> Iterator[bytes]:
    """Yield the pieces of a JSON text, with `LEFT_OUT` in place of each long string. No piece is empty."""
    in_string = False
    # The start of the current string, and a backslash whose escape continues in the next piece.
    held = backslash = b""
    for received in pieces:
        piece = backslash + received
        # In this copy, each quotation mark starts or ends a string.
        plain = piece.replace(b"\\\\", b"__").replace(b'\\"', b"__")
        backslash = b"\\" if plain.endswith(b"\\") else b""
        kept, start = bytearray(), 0
        for number, part in enumerate(plain.removesuffix(backslash).split(b'"')):
            if number:
                kept += (held if len(held) <= LONGEST else LEFT_OUT) + b'"'
                in_string, held = not in_string, b""
            if not in_string:
                kept += piece[start : start + len(part)]
            elif len(held) <= LONGEST:
                held += piece[start : start + len(part)]
            start += len(part) + 1
        if kept:
            yield bytes(kept)

"""Drop the long strings of a JSON text while it arrives.

A ConfigMap may contain 1 MiB of data. As JSON, that can be 6 MiB, because the API server escapes
characters like `<`. And with a single emoji in a text, Python needs four bytes for each character.
"""

from collections.abc import Iterable, Iterator

# Names, keys and the token for a list's next page are shorter than this.
MAX_STRING_BYTES = 2048


def without_long_strings(pieces: Iterable[bytes]) -> Iterator[bytes]:
    """Yield a JSON text in non-empty pieces, with "..." in place of each long string."""
    in_string = False
    string = b""
    # A backslash whose escape continues in the next piece.
    backslash = b""
    for piece in pieces:
        # Respell two escapes, so that each remaining quotation mark starts or ends a string.
        text = (backslash + piece).replace(rb"\\", rb"\u005c").replace(rb"\"", rb"\u0022")
        backslash = b"\\" if text.endswith(b"\\") else b""
        kept = bytearray()
        for index, part in enumerate(text.removesuffix(backslash).split(b'"')):
            if index > 0:
                kept += string if len(string) <= MAX_STRING_BYTES else b"..."
                kept += b'"'
                in_string, string = not in_string, b""
            if not in_string:
                kept += part
            elif len(string) <= MAX_STRING_BYTES:
                string += part
        if kept:
            yield bytes(kept)

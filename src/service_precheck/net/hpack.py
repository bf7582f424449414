"""HPACK, the header compression of HTTP/2: RFC 7541.

- Decoding is complete: static and dynamic table, Huffman codes, changes of the table size.
- Encoding is the simplest valid one: literals, without tables and Huffman codes.
- The size of a decoded header list is bounded, so that a few bytes cannot expand into many. It is
  counted as for SETTINGS_MAX_HEADER_LIST_SIZE (RFC 9113 section 6.5.2).

After an InvalidHeaders error the connection is unusable.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

Header = tuple[bytes, bytes]

# The size of the largest table that a server may use (section 4.2). This is the default of
# SETTINGS_HEADER_TABLE_SIZE, which we never change.
TABLE_SIZE = 4096
# The size of an entry is the length of its name and value, plus this many bytes (section 4.1).
_ENTRY = 32
# A reasonable length or index has at most this many bytes after its prefix (section 5.1).
_MOST_DIGITS = 4

# The static table (appendix A). Some entries have only a name.
_STATIC = tuple(
    (name, value)
    for name, _, value in (
        entry.partition(b" ")
        for entry in (
            b":authority|:method GET|:method POST|:path /|:path /index.html|:scheme http|"
            b":scheme https|:status 200|:status 204|:status 206|:status 304|:status 400|:status 404|"
            b":status 500|accept-charset|accept-encoding gzip, deflate|accept-language|"
            b"accept-ranges|accept|access-control-allow-origin|age|allow|authorization|"
            b"cache-control|content-disposition|content-encoding|content-language|content-length|"
            b"content-location|content-range|content-type|cookie|date|etag|expect|expires|from|host|"
            b"if-match|if-modified-since|if-none-match|if-range|if-unmodified-since|last-modified|"
            b"link|location|max-forwards|proxy-authenticate|proxy-authorization|range|referer|"
            b"refresh|retry-after|server|set-cookie|strict-transport-security|transfer-encoding|"
            b"user-agent|vary|via|www-authenticate"
        ).split(b"|")
    )
)
# The length of each byte's Huffman code, in bits (appendix B). The last one is for the end of a string
# (EOS). The code is canonical: shorter codes come first, and codes of the same length are in the order of
# the bytes.
_EOS = 256
_LENGTHS = bytes.fromhex(
    "0d171c1c1c1c1c1c1c181e1c1c1e1c1c1c1c1c1c1c1c1e1c1c1c1c1c1c1c1c1c060a0a0c0d06080b0a0a"
    "080b080606060505050606060606060607080f060c0a0d06070707070707070707070707070707070707"
    "070707070807080d130d0e060f05060506050606060507070606060506070605050607070707070f0b0e"
    "0d1c14161414161616171617171717171817181816171817171717151617161717181615141616171715"
    "1716161815161717151516151716171714161616171616171a1a1413161716191a1a1a1b1b1a18191315"
    "1a1b1b1a1b1815151a1a1c1b1b1b14181415161515171616191918181a171a1b1a1a1b1b1b1b1b1c1b1b"
    "1b1b1b1a1e"
)
_LONGEST_CODE = 30
# For each code length: the first code, and the bytes with codes of that length. Built on first use.
_codes: list[tuple[int, tuple[int, ...]]] = []


class InvalidHeaders(Exception):
    """Raised if the server sent headers that are not valid HPACK. The text says what is wrong with them."""


class Decoder:
    """Decodes the headers that arrive on one connection, and keeps its dynamic table (section 2.3.2)."""

    __slots__ = ("_entries", "_limit", "_most", "_size")

    def __init__(self, most: int) -> None:
        # The entries of the dynamic table, from the newest to the oldest.
        self._entries: list[Header] = []
        self._size = 0
        self._limit = TABLE_SIZE
        self._most = most

    def decode(self, block: bytes) -> list[Header]:
        """Return the headers of one block, in the order received."""
        headers = []
        left = self._most
        for name, value in self._fields(block):
            left -= len(name) + len(value) + _ENTRY
            if left < 0:
                raise InvalidHeaders(f"more than {self._most >> 10} KiB of headers")
            headers.append((name, value))
        return headers

    def _fields(self, block: bytes) -> Iterator[Header]:
        """Yield the headers of one block. The first bits of a header show how it is encoded (section 6)."""
        at = 0
        begun = False
        while at < len(block):
            first = block[at]
            if first & 0x80:
                index, at = _integer(block, at, 7)
                yield self._entry(index)
            elif first & 0xE0 == 0x20:
                size, at = _integer(block, at, 5)
                if begun or size > TABLE_SIZE:
                    raise InvalidHeaders("an invalid change of the header table's size")
                self._limit = size
                self._shrink()
                continue
            else:
                indexed = first & 0x40
                index, at = _integer(block, at, 6 if indexed else 4)
                name, at = (self._entry(index)[0], at) if index else _string(block, at)
                value, at = _string(block, at)
                if indexed:
                    self._entries.insert(0, (name, value))
                    self._size += len(name) + len(value) + _ENTRY
                    self._shrink()
                yield name, value
            begun = True

    def _entry(self, index: int) -> Header:
        """Return the entry with this index. The dynamic table follows the static one (section 2.3.3)."""
        if 0 < index <= len(_STATIC):
            return _STATIC[index - 1]
        index -= len(_STATIC) + 1
        if not 0 <= index < len(self._entries):
            raise InvalidHeaders("an index outside the header table")
        return self._entries[index]

    def _shrink(self) -> None:
        """Drop the oldest entries until the table is within its size limit (section 4.4)."""
        while self._size > self._limit:
            name, value = self._entries.pop()
            self._size -= len(name) + len(value) + _ENTRY


def encode(headers: Iterable[Header], secret: Iterable[Header] = ()) -> bytes:
    """Encode headers as a block.

    The headers in `secret` are marked, so that no proxy puts them into a table (section 7.1.3).
    """
    return b"".join(
        kind + _counted(name) + _counted(value)
        for kind, fields in ((b"\x00", headers), (b"\x10", secret))
        for name, value in fields
    )


def _counted(text: bytes) -> bytes:
    """Encode a string (section 5.2) without Huffman codes."""
    length = len(text)
    if length < 0x7F:
        return bytes((length,)) + text
    digits = bytearray((0x7F,))
    length -= 0x7F
    while length >= 0x80:
        digits.append(length & 0x7F | 0x80)
        length >>= 7
    digits.append(length)
    return bytes(digits) + text


def _integer(block: bytes, at: int, bits: int) -> tuple[int, int]:
    """Return the number that starts in the last `bits` bits of the byte at `at`, and the position after it.

    See section 5.1.
    """
    most = (1 << bits) - 1
    value = block[at] & most
    at += 1
    if value < most:
        return value, at
    for index, digit in enumerate(block[at : at + _MOST_DIGITS]):
        value += (digit & 0x7F) << 7 * index
        if digit < 0x80:
            return value, at + index + 1
    raise InvalidHeaders("an endless number in its headers")


def _string(block: bytes, at: int) -> tuple[bytes, int]:
    """Return the string at `at` (section 5.2) and the position after it."""
    if at >= len(block):
        raise InvalidHeaders("an incomplete header")
    coded = block[at] & 0x80
    length, at = _integer(block, at, 7)
    raw = block[at : at + length]
    if len(raw) < length:
        raise InvalidHeaders("an incomplete header")
    return _huffman_decoded(raw) if coded else raw, at + length


def _huffman_decoded(raw: bytes) -> bytes:
    """Decode a string of Huffman codes."""
    if not _codes:
        # All at once, since other threads must not see an incomplete table.
        _codes[:] = tuple(_canonical())
    decoded = bytearray()
    code = length = 0
    for byte in raw:
        for shift in range(7, -1, -1):
            code = code << 1 | byte >> shift & 1
            length += 1
            if length > _LONGEST_CODE:
                raise InvalidHeaders("an unknown Huffman code")
            first, symbols = _codes[length]
            if 0 <= code - first < len(symbols):
                symbol = symbols[code - first]
                if symbol == _EOS:
                    raise InvalidHeaders("an end-of-string code within a header")
                decoded.append(symbol)
                code = length = 0
    # The last byte is padded with the first bits of EOS, which are all ones.
    if length > 7 or code != (1 << length) - 1:
        raise InvalidHeaders("a header with invalid padding")
    return bytes(decoded)


def _canonical() -> Iterator[tuple[int, tuple[int, ...]]]:
    """Yield the first code and the symbols of each code length."""
    first = 0
    for length in range(_LONGEST_CODE + 1):
        symbols = tuple(symbol for symbol, bits in enumerate(_LENGTHS) if bits == length)
        yield first, symbols
        first = (first + len(symbols)) << 1

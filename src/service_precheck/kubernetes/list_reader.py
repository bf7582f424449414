"""Read the objects of a list one at a time, while the list arrives.

The server limits the number of objects on a page, but not its size. A page of 50 large ConfigMaps
has 50 MiB, so only a limit for each object can bound the memory.
"""

from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.formats import json

from .objects import Json

# The most bytes that an object may have. etcd stores none above 1.5 MiB.
MAX_OBJECT_BYTES = 4 << 20
_SPACE = b" \t\r\n"


def not_an_object(peer: str, raw: bytes) -> NotReady:
    """Return the error for a reply that is not a JSON object. `raw` is the start of the reply."""
    start = printable(raw[:120].decode("utf-8", "replace").strip(), 60)
    return blocked(Cause.PROTOCOL, f"{peer} sent '{start}', which is not a JSON object")


def too_large(peer: str, what: str) -> NotReady:
    """Return the error for an object, an event or a reply that exceeds the limit."""
    return blocked(Cause.PROTOCOL, f"{peer} sent {what} of more than {MAX_OBJECT_BYTES >> 20} MiB")


class ListReader:
    """Reads a JSON object whose field `items` contains the objects of a list.

    `fields` contains the list's own kind, API version and metadata, as far as they have arrived.
    The fields of a list may have any order.
    """

    def __init__(self, peer: str, pieces: Iterator[bytes]) -> None:
        self._peer = peer
        self._pieces = pieces
        # The start of the reply, for an error message.
        self._start = b""
        # The bytes that have arrived, but were not parsed yet.
        self._buffer = bytearray()
        # The size of the last value. The next one is probably similar.
        self._last_size = 0
        self.fields: dict[str, object] = {}

    def items(self) -> Iterator[Json]:
        """Yield the objects of the list. Raises NotReady."""
        try:
            yield from self._read_fields()
        except ValueError as error:
            raise not_an_object(self._peer, self._start) from error

    def _read_fields(self) -> Iterator[Json]:
        for _ in self._elements(b"{", b"}"):
            name = self._value()
            if not isinstance(name, str):
                raise ValueError("the name of a field is not a string")
            self._skip(b":")
            if name == "items" and self._next() == b"[":
                for _ in self._elements(b"[", b"]"):
                    value = self._value()
                    if isinstance(value, dict):
                        yield value
            elif name in ("kind", "apiVersion", "metadata"):
                self.fields[name] = self._value()
            else:
                self._value()
        # This also reads the end of the response, so that the connection can be used again.
        if self._next():
            raise ValueError("there is text after the list")

    def _elements(self, start: bytes, end: bytes) -> Iterator[None]:
        """Yield before each element between two brackets, and skip the brackets and commas."""
        self._skip(start)
        if self._next() != end:
            yield
            while self._next() != end:
                self._skip(b",")
                yield
        self._skip(end)

    def _next(self) -> bytes:
        """Return the next byte that is not white space, or b"" at the end of the reply."""
        while not self._buffer or self._buffer[0] in _SPACE:
            self._buffer = self._buffer.lstrip(_SPACE)
            if not self._buffer and not self._receive():
                return b""
        return bytes(self._buffer[:1])

    def _skip(self, mark: bytes) -> None:
        if self._next() != mark:
            raise ValueError(f"{mark!r} is missing")
        del self._buffer[:1]

    def _value(self) -> object:
        """Return the next value, and remove it from the buffer."""
        self._next()
        size = self._last_size + self._last_size // 4 + 256
        while (found := self._parse(min(size, MAX_OBJECT_BYTES))) is None:
            if size >= MAX_OBJECT_BYTES:
                raise too_large(self._peer, "an object")
            size *= 2
        value, self._last_size = found
        del self._buffer[: self._last_size]
        return value

    def _parse(self, size: int) -> tuple[object, int] | None:
        """Return the next value and its size, or None if it is not shorter than `size` bytes."""
        while len(self._buffer) <= size and self._receive():
            pass
        is_all = len(self._buffer) <= size
        try:
            found = json.first(self._buffer if is_all else self._buffer[:size])
        except ValueError:
            if is_all:
                raise
            return None
        # A number may continue after the last byte.
        return found if is_all or found[1] < size else None

    def _receive(self) -> bool:
        """Add the next part of the reply to the buffer. Return False at the end of the reply."""
        piece = next(self._pieces, b"")
        self._buffer += piece
        self._start = self._start or piece[:120]
        return bool(piece)

"""The client's side of HTTP/2 (RFC 9113), for one request at a time. `hpack` encodes the headers.

- The client sends its preface, and waits for the server's preface before the first request (section 3.4). So
  it recognizes a server that speaks another protocol.
- It replies to SETTINGS and PING, and sends WINDOW_UPDATE to allow more data.
- The sizes of frames, headers and bodies are bounded. So is the number of frames: a flood of small ones
  ends with the cause `protocol`.
- A server that violates the protocol has the cause `protocol`. If it aborts a request, its error code
  determines the cause.
"""

from __future__ import annotations

from collections.abc import Iterable

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.frozen import Frozen
from service_precheck.core.secrets import printable

from . import hpack
from .hpack import Header
from .stream import Stream

# The most bytes in a frame, unless the receiver allows more (section 4.2).
MOST_FRAME = 16_384
MOST_HEADERS = 65_536
MOST_BODY = 32_768
# The most frames to accept on one connection. A normal reply takes about ten.
MOST_FRAMES = 1000

_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_FRAME_HEAD = 9
# Types and flags of frames (section 6).
_DATA, _HEADERS, _RST_STREAM, _SETTINGS, _PUSH_PROMISE = 0, 1, 3, 4, 5
_PING, _GOAWAY, _WINDOW_UPDATE, _CONTINUATION = 6, 7, 8, 9
_END_STREAM = _ACK = 0x01
_END_HEADERS, _PADDED, _PRIORITY = 0x04, 0x08, 0x20
# The frames of these types always have the same size.
_SIZES = {_RST_STREAM: 4, _PING: 8, _WINDOW_UPDATE: 4}
# Settings (section 6.5.2), and the initial window of both sides (section 6.9.2).
_ENABLE_PUSH, _INITIAL_WINDOW_SIZE, _MAX_HEADER_LIST_SIZE = 2, 4, 6
_WINDOW = 65_535
# The error codes (section 7).
_ERRORS = (
    *("NO_ERROR", "PROTOCOL_ERROR", "INTERNAL_ERROR", "FLOW_CONTROL_ERROR", "SETTINGS_TIMEOUT"),
    *("STREAM_CLOSED", "FRAME_SIZE_ERROR", "REFUSED_STREAM", "CANCEL", "COMPRESSION_ERROR"),
    *("CONNECT_ERROR", "ENHANCE_YOUR_CALM", "INADEQUATE_SECURITY", "HTTP_1_1_REQUIRED"),
)
_CANCEL = 8
_CAUSES = {
    "NO_ERROR": Cause.NOT_READY,
    "INTERNAL_ERROR": Cause.NOT_READY,
    "REFUSED_STREAM": "overloaded",
    "CANCEL": Cause.NOT_READY,
    "CONNECT_ERROR": Cause.NOT_READY,
    "ENHANCE_YOUR_CALM": "overloaded",
    "INADEQUATE_SECURITY": "forbidden",
}
# The start of a TLS alert: its type, then a version that begins with 3 (RFC 8446 section 5.1).
_ALERT = b"\x15\x03"
# An error message shows at most this many characters of the server's message.
_SHOWN = 60


class Response(Frozen):
    """The response to a request. `fields` maps each name in the headers and trailers to its last value."""

    __slots__ = ("body", "fields", "status")
    status: int
    fields: dict[str, str]
    body: bytes

    def __init__(self, status: int, fields: dict[str, str], body: bytes) -> None:
        self._set(status=status, fields=fields, body=body)


class Connection:
    """An HTTP/2 connection over a stream. The constructor and all methods may raise NotReady.

    The constructor exchanges the prefaces. `hint` is the advice to show if the server then closes the
    connection or speaks another protocol.
    """

    __slots__ = (
        "_decoder",
        "_frames",
        "_gone",
        "_head",
        "_last",
        "_room",
        "_unread",
        "_window",
        "stream",
    )

    def __init__(self, stream: Stream, hint: str) -> None:
        self.stream = stream
        self._decoder = hpack.Decoder(MOST_HEADERS)
        # The header of a frame whose payload has not arrived yet.
        self._head = b""
        self._frames = 0
        # The stream number of the last request.
        self._last = -1
        # How many bytes the server accepts: in the bodies of all requests together, and in the body of one
        # request.
        self._room, self._window = _WINDOW, _WINDOW
        # The number of body bytes that have arrived since our last WINDOW_UPDATE.
        self._unread = 0
        # The error code with which the server stopped accepting requests.
        self._gone = ""
        settings = ((_ENABLE_PUSH, 0), (_MAX_HEADER_LIST_SIZE, MOST_HEADERS))
        payload = b"".join(key.to_bytes(2, "big") + n.to_bytes(4, "big") for key, n in settings)
        self._exchange_prefaces(_PREFACE + _frame(_SETTINGS, 0, 0, payload), hint)

    def request(self, headers: Iterable[Header], secret: Iterable[Header], body: bytes) -> Response:
        """Send a request and return its response.

        `headers` begin with the pseudo-headers. Proxies must not store the headers in `secret`.
        """
        if self._gone:
            raise self._aborted(self._gone)
        if len(body) > min(self._room, self._window):
            raise blocked(
                Cause.UNSUPPORTED, f"{self.stream.peer} does not accept a body of {len(body)} bytes"
            )
        self._room -= len(body)
        self._last += 2
        block = hpack.encode(headers, secret)
        pieces = [block[at : at + MOST_FRAME] for at in range(0, len(block), MOST_FRAME)]
        frames = [
            _frame(
                _CONTINUATION if index else _HEADERS,
                _END_HEADERS if index == len(pieces) - 1 else 0,
                self._last,
                piece,
            )
            for index, piece in enumerate(pieces)
        ]
        self.stream.write(b"".join((*frames, _frame(_DATA, _END_STREAM, self._last, body))))
        return self._response(self._last)

    def cancel(self) -> None:
        """Cancel the last request. Data that still arrives for it is ignored."""
        self.stream.write(_frame(_RST_STREAM, 0, self._last, _CANCEL.to_bytes(4, "big")))

    def goodbye(self) -> None:
        """Announce that no more requests will follow (section 6.8)."""
        self.stream.write(_frame(_GOAWAY, 0, 0, bytes(8)))

    def _response(self, number: int) -> Response:
        fields: dict[str, str] = {}
        body = b""
        while True:
            kind, flags, stream_id, payload = self._frame()
            if kind == _HEADERS:
                headers = self._headers(flags, stream_id, payload)
                # Skip interim responses (section 8.1).
                if stream_id == number and not headers.get(":status", "").startswith("1"):
                    fields |= headers
            elif kind == _DATA:
                self._make_room(len(payload))
                if stream_id == number:
                    body += self._unpadded(flags, payload)
                    if len(body) > MOST_BODY:
                        raise self._invalid(f"a body of more than {MOST_BODY >> 10} KiB")
            elif kind == _RST_STREAM and stream_id == number:
                raise self._aborted(_error(payload))
            else:
                self._control(kind, flags, stream_id, payload)
            if stream_id == number and kind in (_HEADERS, _DATA) and flags & _END_STREAM:
                status = fields.get(":status", "")
                if len(status) != 3 or not (status.isascii() and status.isdecimal()):
                    raise self._invalid("a response without a status")
                return Response(int(status), fields, body)

    def _headers(self, flags: int, number: int, payload: bytes) -> dict[str, str]:
        """Return the headers in a block, which may continue in further frames (section 6.10)."""
        block = self._unpadded(flags, payload)
        if flags & _PRIORITY:
            block = block[5:]
        while not flags & _END_HEADERS:
            kind, flags, stream_id, payload = self._frame()
            if kind != _CONTINUATION or stream_id != number:
                raise self._invalid("another frame in the middle of its headers")
            block += payload
            if len(block) > MOST_HEADERS:
                raise self._invalid(f"more than {MOST_HEADERS >> 10} KiB of headers")
        try:
            fields = self._decoder.decode(block)
        except hpack.InvalidHeaders as error:
            raise self._invalid(str(error)) from error
        return {name.decode("latin-1"): value.decode("latin-1") for name, value in fields}

    def _control(self, kind: int, flags: int, stream_id: int, payload: bytes) -> None:
        """Handle a frame that concerns the whole connection. Unknown types are ignored (section 5.5)."""
        if kind == _SETTINGS and not flags & _ACK:
            if len(payload) % 6:
                raise self._invalid("an invalid SETTINGS frame")
            for at in range(0, len(payload), 6):
                if int.from_bytes(payload[at : at + 2], "big") == _INITIAL_WINDOW_SIZE:
                    self._window = int.from_bytes(payload[at + 2 : at + 6], "big")
            self.stream.write(_frame(_SETTINGS, _ACK, 0, b""))
        elif kind == _PING and not flags & _ACK:
            self.stream.write(_frame(_PING, _ACK, 0, payload[:8]))
        elif kind == _WINDOW_UPDATE and not stream_id:
            self._room += int.from_bytes(payload[:4], "big")
        elif kind == _GOAWAY:
            message = printable(payload[8:].decode("utf-8", "replace"), _SHOWN)
            self._gone = f"{_error(payload[4:8])}{message and f' ({message})'}"
            # The server may still respond to requests up to the given number.
            if not 0 < self._last <= int.from_bytes(payload[:4], "big") & 0x7FFF_FFFF:
                raise self._aborted(self._gone)
        elif kind in (_PUSH_PROMISE, _CONTINUATION):
            raise self._invalid("an unexpected frame")

    def _frame(self) -> tuple[int, int, int, bytes]:
        """Return the next frame: its type, its flags, its stream number and its payload."""
        self._head = head = self._head or self.stream.read_exactly(_FRAME_HEAD, "the reply")
        length = int.from_bytes(head[:3], "big")
        if length > MOST_FRAME or length != _SIZES.get(head[3], length):
            raise self._invalid(f"a frame of {length} bytes")
        payload = self.stream.read_exactly(length, "the whole reply")
        self._head = b""
        self._frames += 1
        if self._frames > MOST_FRAMES:
            raise self._invalid(f"more than {MOST_FRAMES} frames")
        return head[3], head[4], int.from_bytes(head[5:], "big") & 0x7FFF_FFFF, payload

    def _unpadded(self, flags: int, payload: bytes) -> bytes:
        """Return a payload without its padding (section 6.1)."""
        if not flags & _PADDED:
            return payload
        if not payload or payload[0] >= len(payload):
            raise self._invalid("a frame with invalid padding")
        return payload[1 : len(payload) - payload[0]]

    def _make_room(self, count: int) -> None:
        """Count received data, and let the server send more before it reaches its limit (section 5.2)."""
        self._unread += count
        if self._unread > _WINDOW // 2:
            more = self._unread.to_bytes(4, "big")
            self._unread = 0
            every = (_frame(_WINDOW_UPDATE, 0, number, more) for number in (0, self._last))
            self.stream.write(b"".join(every))

    def _exchange_prefaces(self, preface: bytes, hint: str) -> None:
        """Send our preface and read the server's, which is a SETTINGS frame. Raises NotReady."""
        stream, start = self.stream, b""
        try:
            stream.write(preface)
            while len(start) < _FRAME_HEAD and start[:2] != _ALERT:
                got = stream.read_some(_FRAME_HEAD - len(start))
                if not got:
                    break
                start += got
        except NotReady as error:
            if error.verdict.cause == Cause.TLS_CLIENT_CERT:
                # In TLS 1.3, this refusal arrives after the handshake. `hint` does not explain it.
                raise
            raise NotReady(error.verdict.replace(hint=error.verdict.hint or hint)) from error
        if start[:1] not in (b"", b"\0") or not b"\x04\0\0\0\0\0".startswith(start[3:]):
            from . import unexpected

            raise unexpected.explain(stream, start, "HTTP/2", hint)
        if len(start) < _FRAME_HEAD:
            seen = f"{stream.peer} closed the connection without a reply"
            raise blocked(Cause.CLOSED_EARLY, seen, hint)
        self._head = start
        kind, flags, stream_id, payload = self._frame()
        self._control(kind, flags, stream_id, payload)

    def _aborted(self, code: str) -> NotReady:
        cause = _CAUSES.get(code.partition(" ")[0], "protocol")
        return blocked(cause, f"{self.stream.peer} aborted the request with {code}")

    def _invalid(self, what: str) -> NotReady:
        return blocked(Cause.PROTOCOL, f"{self.stream.peer} sent {what} (HTTP/2)")


def _frame(kind: int, flags: int, number: int, payload: bytes) -> bytes:
    """Encode a frame (section 4.1)."""
    return b"".join(
        (len(payload).to_bytes(3, "big"), bytes((kind, flags)), number.to_bytes(4, "big"), payload)
    )


def _error(code: bytes) -> str:
    """Return the name of an error code (section 7)."""
    number = int.from_bytes(code, "big")
    return _ERRORS[number] if number < len(_ERRORS) else f"error {number}"

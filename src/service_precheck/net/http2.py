"""The client's side of HTTP/2 (RFC 9113), for one request at a time. h2 implements the protocol.

The client waits for the server's preface before its first request, so it sends no secret to a
server that speaks another protocol. It limits the size of frames, headers and bodies, and the
number of frames. A server that violates the protocol or a limit has the cause `protocol`. If it
aborts a request, its error code determines the cause.
"""

import logging
import re
import struct
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass

from h2 import events, exceptions
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.errors import ErrorCodes
from h2.settings import SettingCodes, Settings
from hpack import NeverIndexedHeaderTuple

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable

from . import unexpected
from .stream import Stream

Headers = Iterable[tuple[str, str]]

MAX_HEADER_BYTES = 65_536
MAX_BODY_BYTES = 32_768
# The most frames to accept on one connection. A normal reply takes about ten.
MAX_FRAMES = 1000
MAX_SHOWN_CHARACTERS = 100

_FRAME_HEAD_BYTES = 9
# Types of frames (section 6).
_HEADERS, _GOAWAY, _CONTINUATION = 1, 7, 9
# The head of a SETTINGS frame, after the three bytes of its length.
_SETTINGS_HEAD = b"\x04\0\0\0\0\0"
# The start of a GOAWAY frame: the last stream that the server processes, and an error code.
_GOAWAY_FIELDS = struct.Struct("!II")
_ERROR_NAMES = {code.value: code.name for code in ErrorCodes}
_CAUSES: dict[int, Cause] = {
    ErrorCodes.NO_ERROR: Cause.NOT_READY,
    ErrorCodes.INTERNAL_ERROR: Cause.NOT_READY,
    ErrorCodes.REFUSED_STREAM: Cause.OVERLOADED,
    ErrorCodes.CANCEL: Cause.NOT_READY,
    ErrorCodes.CONNECT_ERROR: Cause.NOT_READY,
    ErrorCodes.ENHANCE_YOUR_CALM: Cause.OVERLOADED,
    ErrorCodes.INADEQUATE_SECURITY: Cause.FORBIDDEN,
}

# hpack logs all headers at the level DEBUG, which would put our secrets into an application's log.
_may_log = ContextVar("may_log", default=True)
for _logger in ("hpack.hpack", "hpack.table"):
    logging.getLogger(_logger).addFilter(lambda _: _may_log.get())


@contextmanager
def _without_logging() -> Iterator[None]:
    """Drop the log records of hpack, but only those from this thread."""
    token = _may_log.set(False)
    try:
        yield
    finally:
        _may_log.reset(token)


@dataclass(frozen=True, repr=False)
class Response:
    """A response. `fields` has the last value of each header and trailer, decoded as Latin-1."""

    status: int
    fields: dict[str, str]
    body: bytes


class Connection:
    """An HTTP/2 connection over a stream. The constructor and all methods may raise NotReady.

    The constructor exchanges the prefaces. `hint` is the advice to show if the server then closes
    the connection or speaks another protocol.

    h2's exceptions quote headers, which may contain secrets. So they are never chained.
    """

    def __init__(self, stream: Stream, hint: str) -> None:
        self._stream = stream
        # h2 would refuse a `grpc-message` that ends with a space, although gRPC allows it.
        self._h2 = H2Connection(H2Configuration(validate_inbound_headers=False))
        self._h2.local_settings = Settings(
            initial_values={
                SettingCodes.ENABLE_PUSH: 0,
                SettingCodes.MAX_HEADER_LIST_SIZE: MAX_HEADER_BYTES,
            }
        )
        # The HTTP/2 stream of the last request.
        self._stream_id = 0
        # The head of a frame whose payload has not arrived yet. It outlasts a request's timeout.
        self._frame_head = b""
        self._frames = 0
        self._header_bytes = 0
        # The reason why the server accepts no further requests.
        self._refusal: NotReady | None = None
        self._exchange_prefaces(hint)

    def request(self, headers: Headers, secret: Headers, body: bytes) -> Response:
        """Send a request and return its response.

        `headers` begin with the pseudo-headers. Proxies must not store the headers in `secret`.
        """
        if self._refusal is not None:
            raise self._refusal
        peer = self._stream.peer
        hidden = [NeverIndexedHeaderTuple(name.encode(), value.encode()) for name, value in secret]
        self._stream_id = self._h2.get_next_available_stream_id()
        self._header_bytes = 0
        try:
            with _without_logging():
                self._h2.send_headers(self._stream_id, [*headers, *hidden])
            self._h2.send_data(self._stream_id, body, end_stream=True)
        except exceptions.TooManyStreamsError:
            raise blocked(Cause.OVERLOADED, f"{peer} accepts no requests at the moment") from None
        except exceptions.FlowControlError, exceptions.FrameTooLargeError:
            seen = f"{peer} does not accept a body of {len(body)} bytes"
            raise blocked(Cause.UNSUPPORTED, seen) from None
        except exceptions.H2Error:
            raise blocked(Cause.PROTOCOL, f"the request to {peer} is not valid in HTTP/2") from None
        self._flush()
        return self._read_response()

    def cancel(self) -> None:
        """Cancel the last request. Data that still arrives for it is ignored."""
        with suppress(exceptions.H2Error):
            self._h2.reset_stream(self._stream_id, ErrorCodes.CANCEL)
        self._flush()

    def goodbye(self) -> None:
        """Announce that no more requests will follow (section 6.8)."""
        self._h2.close_connection()
        self._flush()

    def _exchange_prefaces(self, hint: str) -> None:
        """Send our preface and read the server's, which is a SETTINGS frame (section 3.4)."""
        stream, head = self._stream, b""
        self._h2.initiate_connection()
        try:
            self._flush()
            while len(head) < _FRAME_HEAD_BYTES and _may_start_preface(head):
                more = stream.read_some(_FRAME_HEAD_BYTES - len(head))
                if not more:
                    seen = f"{stream.peer} closed the connection without a reply"
                    raise blocked(Cause.CLOSED_EARLY, seen)
                head += more
        except NotReady as error:
            # In TLS 1.3, this refusal arrives after the handshake. `hint` does not explain it.
            if error.verdict.cause == Cause.TLS_CLIENT_CERT or error.verdict.hint:
                raise
            raise NotReady(error.verdict.replace(hint=hint)) from error
        if not _may_start_preface(head):
            raise unexpected.explain(stream, head, "HTTP/2", hint)
        self._frame_head = head
        self._receive()

    def _read_response(self) -> Response:
        fields: dict[str, str] = {}
        body = b""
        while True:
            for event in self._receive():
                if getattr(event, "stream_id", None) != self._stream_id:
                    continue
                match event:
                    case events.ResponseReceived() | events.TrailersReceived():
                        for name, value in event.headers:
                            fields[name.decode("latin-1")] = value.decode("latin-1")
                    case events.DataReceived():
                        body += event.data
                        if len(body) > MAX_BODY_BYTES:
                            raise self._invalid(f"a body of more than {MAX_BODY_BYTES >> 10} KiB")
                    case events.StreamReset():
                        raise self._aborted(event.error_code)
                    case events.StreamEnded():
                        if not re.fullmatch("[2-9][0-9][0-9]", status := fields.get(":status", "")):
                            raise self._invalid("a response without a status")
                        return Response(int(status), fields, body)

    def _receive(self) -> list[events.Event]:
        """Pass one frame to h2, send h2's replies, and return its events."""
        head, payload = self._read_frame()
        if head[3] == _GOAWAY and len(payload) >= _GOAWAY_FIELDS.size:
            self._receive_goaway(payload)
            return []
        try:
            with _without_logging():
                received = self._h2.receive_data(head + payload)
        # h2 and hpack raise built-in exceptions for some invalid frames.
        except (exceptions.H2Error, ValueError, LookupError, AssertionError) as error:
            reason = printable(str(error), MAX_SHOWN_CHARACTERS)
            raise self._invalid(f"an invalid frame: {reason}") from None
        for event in received:
            if isinstance(event, events.DataReceived):
                self._h2.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
        self._flush()
        return received

    def _read_frame(self) -> tuple[bytes, bytes]:
        """Return the head and the payload of the next frame (section 4.1).

        h2 itself would buffer up to 16 MiB before it checks the length.
        """
        head = self._frame_head or self._stream.read_exactly(_FRAME_HEAD_BYTES, "the reply")
        length = int.from_bytes(head[:3])
        if length > self._h2.max_inbound_frame_size:
            raise self._invalid(f"a frame of {length} bytes")
        self._frame_head = head
        payload = self._stream.read_exactly(length, "the whole reply")
        self._frame_head = b""
        self._frames += 1
        if self._frames > MAX_FRAMES:
            raise self._invalid(f"more than {MAX_FRAMES} frames")
        if head[3] in (_HEADERS, _CONTINUATION):
            self._header_bytes += length
            if self._header_bytes > MAX_HEADER_BYTES:
                raise self._invalid(f"more than {MAX_HEADER_BYTES >> 10} KiB of headers")
        return head, payload

    def _receive_goaway(self, payload: bytes) -> None:
        """Note that the server accepts no further requests (section 6.8).

        It may still respond to the current one, but h2 would refuse every frame after this one.
        """
        last_stream_id, code = _GOAWAY_FIELDS.unpack_from(payload)
        message = payload[_GOAWAY_FIELDS.size :].decode("utf-8", "replace")
        self._refusal = self._aborted(code, message)
        if self._stream_id > last_stream_id:
            raise self._refusal

    def _flush(self) -> None:
        if data := self._h2.data_to_send():
            self._stream.write(data)

    def _aborted(self, code: int, message: str = "") -> NotReady:
        name = _ERROR_NAMES.get(code, f"error {code}")
        detail = f" ({printable(message, MAX_SHOWN_CHARACTERS)})" if message else ""
        seen = f"{self._stream.peer} aborted the request with {name}{detail}"
        return blocked(_CAUSES.get(code, Cause.PROTOCOL), seen)

    def _invalid(self, what: str) -> NotReady:
        return self._stream.invalid(f"{what} (HTTP/2)")


def _may_start_preface(head: bytes) -> bool:
    """Return True if these bytes can be the start of a SETTINGS frame of less than 64 KiB."""
    return head[:1] in (b"", b"\0") and _SETTINGS_HEAD.startswith(head[3:])

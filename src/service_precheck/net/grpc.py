"""A gRPC client, which makes one unary call at a time. `protobuf` encodes the messages.

See PROTOCOL-HTTP2.md, statuscodes.md and http-grpc-status-mapping.md in grpc/grpc/doc.
"""

from enum import IntEnum
from urllib.parse import unquote

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.system import clock

from . import http2
from .addresses import host_port, plain_host
from .stream import Stream

Metadata = tuple[tuple[str, str], ...]


class Status(IntEnum):
    """The status of a call."""

    OK = 0
    CANCELLED = 1
    UNKNOWN = 2
    INVALID_ARGUMENT = 3
    DEADLINE_EXCEEDED = 4
    NOT_FOUND = 5
    ALREADY_EXISTS = 6
    PERMISSION_DENIED = 7
    RESOURCE_EXHAUSTED = 8
    FAILED_PRECONDITION = 9
    ABORTED = 10
    OUT_OF_RANGE = 11
    UNIMPLEMENTED = 12
    INTERNAL = 13
    UNAVAILABLE = 14
    DATA_LOSS = 15
    UNAUTHENTICATED = 16


# All other errors have the cause `not-ready`. A probe may choose a more precise cause.
_CAUSES = {
    Status.INVALID_ARGUMENT: Cause.UNSUPPORTED,
    Status.DEADLINE_EXCEEDED: Cause.NO_REPLY,
    Status.NOT_FOUND: Cause.MISSING_OBJECT,
    Status.PERMISSION_DENIED: Cause.FORBIDDEN,
    Status.RESOURCE_EXHAUSTED: Cause.OVERLOADED,
    Status.UNIMPLEMENTED: Cause.UNSUPPORTED,
    Status.UNAUTHENTICATED: Cause.AUTH_REQUIRED,
}
_BEHIND_PROXY = "a proxy replied; check the service behind it"
# The gRPC status and the hint for an HTTP error without a gRPC status. Others cause `protocol`.
_HTTP_ERRORS = {
    401: (Status.UNAUTHENTICATED, ""),
    403: (Status.PERMISSION_DENIED, ""),
    404: (Status.UNIMPLEMENTED, "check the host and port: no gRPC service replies under this name"),
    429: (Status.RESOURCE_EXHAUSTED, ""),
    502: (Status.UNAVAILABLE, _BEHIND_PROXY),
    503: (Status.UNAVAILABLE, _BEHIND_PROXY),
    504: (Status.UNAVAILABLE, _BEHIND_PROXY),
}
# An error message shows at most this many characters of the server's message.
MAX_SHOWN_CHARACTERS = 300


class StatusError(NotReady):
    """Raised if a call fails, with the number of its gRPC status and the server's message."""

    def __init__(self, verdict: Verdict, code: int, message: str) -> None:
        super().__init__(verdict)
        self.code = code
        self.message = message


class Client:
    """Makes calls on a connection. The constructor and all methods may raise NotReady.

    `authority` is the server's name in requests (default: `host` and `port`). `hint` is the advice
    to show if the server closes the connection at once or speaks another protocol.
    """

    def __init__(
        self, stream: Stream, host: str, port: int, *, authority: str = "", hint: str = ""
    ) -> None:
        self.peer = stream.peer
        self._stream = stream
        self._authority = authority or host_port(plain_host(host), port)
        session = stream.session
        self._scheme = "https" if session else "http"
        if session and session.alpn != "h2":
            chosen = session.alpn or "no protocol"
            seen = f"{self.peer} chose {chosen} in the TLS handshake, expected h2 (HTTP/2)"
            hint = "enable HTTP/2, which gRPC requires, in the server or the proxy in front of it"
            raise blocked(Cause.PROTOCOL, seen, hint)
        self._connection = http2.Connection(stream, hint)

    def call(
        self, path: str, message: bytes, metadata: Metadata = (), within: float | None = None
    ) -> bytes:
        """Call the method at `path` (`/package.Service/Method`) and return its reply.

        The call ends at the attempt's deadline, or after `within` seconds if that is sooner. The
        request tells the server this limit. After a StatusError or a timeout, you can make further
        calls.
        """
        stream = self._stream
        deadline = stream.attempt.deadline
        stream.deadline = deadline if within is None else min(deadline, clock.monotonic() + within)
        milliseconds = max(1, int((stream.deadline - clock.monotonic()) * 1000))
        headers = (
            (":method", "POST"),
            (":scheme", self._scheme),
            (":path", path),
            (":authority", self._authority),
            ("te", "trailers"),
            ("grpc-timeout", f"{min(milliseconds, 99_999_999)}m"),
            ("content-type", "application/grpc"),
            ("user-agent", "service-precheck"),
        )
        body = b"\0" + len(message).to_bytes(4, "big") + message
        try:
            response = self._connection.request(headers, metadata, body)
        except NotReady as error:
            stream.deadline = deadline
            if error.verdict.cause == Cause.NO_REPLY and clock.monotonic() < deadline:
                self._connection.cancel()
            raise
        stream.deadline = deadline
        return self._message(response)

    def goodbye(self) -> None:
        """End the HTTP/2 connection properly. The caller still closes the stream."""
        self._connection.goodbye()

    def _message(self, response: http2.Response) -> bytes:
        """Return the message in a response. Raises NotReady if it is an error, or invalid."""
        status = response.fields.get("grpc-status", "")
        content_type = response.fields.get("content-type", "")
        if response.status != 200 and not status:
            raise self._not_grpc(response.status)
        if not content_type.startswith("application/grpc"):
            shown = printable(content_type, 60)
            kind = f"of type '{shown}'" if shown else "without a content type"
            raise self._stream.invalid(f"a reply {kind}, expected application/grpc")
        if not (status.isascii() and status.isdecimal() and len(status) < 4):
            raise self._stream.invalid("a reply without a gRPC status")
        if code := int(status):
            raise self._status_error(code, response.fields.get("grpc-message", ""))
        body = response.body
        if body[:1] == b"\1":
            raise blocked(Cause.UNSUPPORTED, f"{self.peer} sent a compressed reply (gRPC)")
        if len(body) < 5 or int.from_bytes(body[1:5], "big") != len(body) - 5:
            raise self._stream.invalid("a reply that is not exactly one gRPC message")
        return body[5:]

    def _status_error(self, code: int, message: str) -> StatusError:
        # The message is percent-encoded UTF-8, which `http2` decoded as Latin-1.
        message = unquote(message.encode("latin-1"))
        try:
            name, cause = Status(code).name, _CAUSES.get(Status(code), Cause.NOT_READY)
        except ValueError:
            name, cause = f"status {code}", Cause.PROTOCOL
        status = f"{name} ({printable(message, MAX_SHOWN_CHARACTERS)})" if message else name
        return StatusError(Verdict(cause, f"{self.peer} returned {status}"), code, message)

    def _not_grpc(self, status: int) -> NotReady:
        seen = f"{self.peer} returned HTTP status {status} instead of a gRPC reply"
        if status not in _HTTP_ERRORS:
            return blocked(Cause.PROTOCOL, seen)
        code, hint = _HTTP_ERRORS[status]
        return StatusError(Verdict(_CAUSES.get(code, Cause.NOT_READY), seen, hint), code, "")

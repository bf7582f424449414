"""HTTP/1.1, the client's side: RFC 9112 for the framing, RFC 9110 for the meaning.

- The head of a response has at most 64 KiB, interim responses included. The body arrives in pieces, and
  its reader decides when to stop. Nothing is ever decompressed.
- The headers that decide where a body ends are parsed strictly, the others leniently.
- Data that is not HTTP has the cause `protocol`; a response that ends too early has `closed-early`.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.frozen import Frozen
from service_precheck.core.secrets import printable
from service_precheck.core.text import epoch, seconds

from .addresses import host_port, plain_host
from .stream import Stream

PORTS = {"http": 80, "https": 443}
MOST_HEAD = 65_536
# In MOST_HEAD, each header counts this many bytes more than it has, because thousands of tiny headers would take
# up much memory. HTTP/2 counts them in the same way (RFC 9113 section 6.5.2).
_HEADER_OVERHEAD = 32
# The longest pause in seconds that a server can require with the header Retry-After. For a server that limits
# the rate of requests (429), a shorter pause would only prolong the problem. Other errors may end at any time, and
# a page behind them is often back long before the time in the header.
LONGEST_RETRY, LONGEST_RETRY_OTHERS = 300.0, 3.0
# The longest line before a chunk. It contains the chunk's length, and extensions that hardly any server uses.
_MOST_CHUNK_LINE = 256
# An error message shows at most this many characters of invalid data, and of the reason in a status line.
_SHOWN, _LONGEST_REASON = 60, 200

TOKEN = frozenset("!#$%&'*+-.^_`|~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz")

# The reasons in RFC 9110 section 15, for servers that do not send a reason themselves.
_REASONS = {
    301: "Moved Permanently",
    302: "Found",
    401: "Unauthorized",
    403: "Forbidden",
    404: "Not Found",
    429: "Too Many Requests",
    500: "Internal Server Error",
    502: "Bad Gateway",
    503: "Service Unavailable",
    504: "Gateway Timeout",
}


class Location(Frozen):
    """The URL that a request goes to, in its parts. `path` begins with `/` and includes the query."""

    __slots__ = ("host", "path", "port", "scheme")
    scheme: str
    host: str
    port: int
    path: str

    def __init__(self, scheme: str, host: str, port: int, path: str) -> None:
        self._set(scheme=scheme, host=host, port=port, path=path)

    @property
    def origin(self) -> tuple[str, str, int]:
        """The scheme, host and port. Credentials are valid only for this origin (RFC 9110 section 4.3.1)."""
        return self.scheme, self.host.lower(), self.port

    @property
    def authority(self) -> str:
        """The value of the Host header: the host, and the port unless it is the scheme's default."""
        bare = plain_host(self.host)
        host = f"[{bare}]" if ":" in bare else bare
        return host if PORTS.get(self.scheme) == self.port else f"{host}:{self.port}"

    @property
    def tunnel(self) -> str:
        """The host and port in the form that a CONNECT request needs."""
        return host_port(plain_host(self.host), self.port)

    @property
    def shown_path(self) -> str:
        """The path as messages show it: without the query, which may contain a secret."""
        path, mark, _ = self.path.partition("?")
        return f"{printable(path)}?..." if mark else printable(path)

    def __str__(self) -> str:
        """The URL as messages show it."""
        return printable(f"{self.scheme}://{self.authority}{self.shown_path}")


class Response(Frozen):
    """The head of a response. `headers` are in the order received, with their names in lower case.

    `length` is the length of the body. It is None if the body is chunked, and -1 if the body lasts until the
    connection ends. `reusable` is True if the connection can carry another request after the body.
    """

    __slots__ = ("headers", "length", "reason", "reusable", "status")
    status: int
    reason: str
    headers: tuple[tuple[str, str], ...]
    length: int | None
    reusable: bool

    def __init__(
        self,
        status: int,
        reason: str,
        headers: tuple[tuple[str, str], ...],
        length: int | None,
        *,
        reusable: bool = False,
    ) -> None:
        self._set(status=status, reason=reason, headers=headers, length=length, reusable=reusable)

    def header(self, name: str) -> str:
        """Return the first value of a header, or "" if there is none. `name` is in lower case."""
        return next((value for key, value in self.headers if key == name), "")

    def __str__(self) -> str:
        """The status and its reason, such as `404 Not Found`."""
        reason = printable(self.reason, _LONGEST_REASON) or _REASONS.get(self.status, "")
        return f"{self.status} {reason}".rstrip()

    def retry_after(self) -> float | None:
        """Return how many seconds to wait before a retry (RFC 9110 section 10.2.3), or None if not given.

        The result is at most LONGEST_RETRY for the status 429, and LONGEST_RETRY_OTHERS for all others.
        """
        text = self.header("retry-after")
        longest = LONGEST_RETRY if self.status == 429 else LONGEST_RETRY_OTHERS
        if text.isascii() and text.isdecimal():
            return min(float(text[:9]), longest)
        try:
            # "Mon, 23 Nov 2026 04:15:00 GMT" is the only form that servers may still send.
            _, day, month, year, clock, zone = text.split()
            if zone != "GMT":
                return None
            wait = epoch(year, month, day, clock) - time.time()
            return min(max(0.0, wait), longest)
        except ValueError:
            return None

    def blocked(self, cause: Cause, seen: str, hint: str = "") -> NotReady:
        """Return the exception for this response, with the pause that the server requires.

        Only after the status 429 can this pause be long, so the message then explains it.
        """
        wait = self.retry_after()
        if self.status == 429 and wait:
            if wait < LONGEST_RETRY:
                seen += f"; its Retry-After header requires a pause of {seconds(wait)}"
            else:
                seen += (
                    f"; the gate follows its Retry-After header up to the limit of {seconds(wait)}"
                )
        return blocked(cause, seen, hint, wait)


def request(method: str, target: str, headers: Iterable[tuple[str, str]]) -> bytes:
    """Return the bytes of a request without a body. Validate the headers with `check_header` first."""
    lines = [f"{method} {target} HTTP/1.1", *(f"{name}: {value}" for name, value in headers)]
    if method in ("POST", "PUT", "PATCH"):
        lines.append("Content-Length: 0")
    return "\r\n".join((*lines, "", "")).encode()


def check_header(name: str, value: str) -> str:
    """Return what is wrong with a header, or "" if it can be sent. The text never contains the value."""
    if not name or not TOKEN.issuperset(name):
        return f"{name!r} is not a valid header name"
    if any((c < " " and c != "\t") or c == "\x7f" for c in value):
        return f"the value of {name} contains a line break or another control character"
    return ""


def read_head(stream: Stream, method: str) -> Response:
    """Return the head of the final response to a request, without interim ones (1xx). Raises NotReady."""
    left = MOST_HEAD
    while True:
        version, status, reason, left = _status_line(stream, left)
        headers, left = _headers(stream, left)
        if status >= 200 or status == 101:
            length = _length(stream.peer, method, status, headers)
            # RFC 9112 section 9.3
            closes = any(key == "connection" and "close" in value.lower() for key, value in headers)
            reusable = version != "1.0" and length != -1 and not closes
            return Response(status, reason, headers, length, reusable=reusable)


def cause_of(status: int, *, logged_in: bool) -> str:
    """Return the cause for an HTTP error status, or "" if its meaning depends on the service."""
    if status == 401:
        return Cause.AUTH_REFUSED if logged_in else Cause.AUTH_REQUIRED
    return {403: "forbidden", 429: "overloaded", 503: Cause.NOT_READY}.get(status, "")


def read_body(stream: Stream, response: Response, most: int) -> tuple[bytes, bool]:
    """Return the body and True. If it is longer than `most` bytes, return only its first part, and False."""
    read = bytearray()
    for piece in body(stream, response):
        read += piece
        if len(read) > most:
            return bytes(read), False
    return bytes(read), True


def read_start(stream: Stream, response: Response, most: int) -> bytes:
    """Return the first `most` bytes of the body, or fewer if the body or the connection ends earlier."""
    start = b""
    try:
        for piece in body(stream, response):
            start += piece
            if len(start) > most:
                break
    except NotReady:
        pass
    return start[:most]


def body(stream: Stream, response: Response) -> Iterator[bytes]:
    """Yield the body in pieces, as they arrive. Raises NotReady if it ends too early."""
    if response.length is None:
        yield from _chunks(stream)
    elif response.length < 0:
        while piece := stream.read_some():
            yield piece
    else:
        yield from _counted(stream, response.length, "the whole body")


def _counted(stream: Stream, length: int, what: str) -> Iterator[bytes]:
    while length:
        piece = stream.read_some(min(length, 16_384))
        if not piece:
            raise blocked(
                Cause.CLOSED_EARLY, f"{stream.peer} closed the connection before it sent {what}"
            )
        length -= len(piece)
        yield piece


def _chunks(stream: Stream) -> Iterator[bytes]:
    """Yield a chunked body (RFC 9112 section 7.1). Its extensions and trailers are dropped."""
    while True:
        line = stream.read_until(b"\n", _MOST_CHUNK_LINE, "a chunk's length")
        digits = line.partition(b";")[0].strip()
        if not digits or len(digits) > 15 or digits.strip(b"0123456789abcdefABCDEF"):
            raise blocked(
                Cause.PROTOCOL, f"{stream.peer} sent {_quoted(digits)} as a chunk's length"
            )
        length = int(digits, 16)
        if not length:
            _headers(stream, MOST_HEAD)
            return
        yield from _counted(stream, length, "the whole chunk")
        if stream.read_until(b"\n", 2, "a chunk").strip():
            raise blocked(
                Cause.PROTOCOL, f"{stream.peer} sent a chunk that is longer than its length"
            )


def _status_line(stream: Stream, left: int) -> tuple[str, int, str, int]:
    start = stream.read_some(5)
    while 0 < len(start) < 5 and b"HTTP/".startswith(start):
        more = stream.read_some(5 - len(start))
        if not more:
            break
        start += more
    if not start:
        raise blocked(Cause.CLOSED_EARLY, f"{stream.peer} closed the connection without a reply")
    if start != b"HTTP/":
        raise _not_http(stream, start)
    line = _line(stream, left, "the status line")
    version, _, rest = line.partition(" ")
    code, _, reason = rest.partition(" ")
    if not version.startswith("1.") or len(code) != 3 or not (code.isascii() and code.isdecimal()):
        raise _not_http(stream, start + line.encode("latin-1"))
    if code < "100":
        raise _not_http(stream, start + line.encode("latin-1"))
    return version, int(code), reason.strip(), left - len(line) - 7


def _not_http(stream: Stream, start: bytes) -> NotReady:
    from . import unexpected

    return unexpected.explain(stream, start, "HTTP/1.1", "use https://")


def _quoted(raw: bytes) -> str:
    return f"'{printable(raw.decode('utf-8', 'replace'), _SHOWN)}'"


def _line(stream: Stream, left: int, what: str) -> str:
    """Return the next line without its end, which may be a bare LF (RFC 9112 section 2.2)."""
    if left <= 0:
        raise blocked(
            Cause.PROTOCOL, f"{stream.peer} sent more than {MOST_HEAD >> 10} KiB of headers"
        )
    try:
        raw = stream.read_until(b"\n", left, what)
    except NotReady as error:
        if error.verdict.cause != Cause.PROTOCOL:
            raise
        size = f"{MOST_HEAD >> 10} KiB"
        raise blocked(Cause.PROTOCOL, f"{stream.peer} sent more than {size} of headers") from error
    return raw[:-1].removesuffix(b"\r").decode("latin-1")


def _headers(stream: Stream, left: int) -> tuple[tuple[tuple[str, str], ...], int]:
    """Return the headers up to the empty line, and how many more bytes the head may have."""
    headers: list[tuple[str, str]] = []
    while line := _line(stream, left, "the headers"):
        left -= len(line) + _HEADER_OVERHEAD
        if line[0] in " \t" and headers:
            # This line continues the previous header (obsolete folding, RFC 9112 section 5.2).
            name, value = headers[-1]
            headers[-1] = name, " ".join((value, line.strip(" \t"))).strip()
            continue
        name, colon, value = line.partition(":")
        if not colon or not name or not TOKEN.issuperset(name):
            raise blocked(
                Cause.PROTOCOL, f"{stream.peer} sent {_quoted(line.encode())} instead of a header"
            )
        headers.append((name.lower(), value.strip(" \t")))
    return tuple(headers), left - 2


def _length(
    peer: str, method: str, status: int, headers: tuple[tuple[str, str], ...]
) -> int | None:
    """Return the length of the body (RFC 9112 section 6.3) as `Response.length` defines it."""
    if method == "HEAD" or status in (101, 204, 304) or (method == "CONNECT" and status < 300):
        return 0
    codings = ",".join(value for name, value in headers if name == "transfer-encoding").lower()
    if codings:
        return None if codings.rpartition(",")[2].strip() == "chunked" else -1
    fields = [value for name, value in headers if name == "content-length"]
    if not fields:
        return -1
    lengths = ",".join(fields)
    values = {value.strip() for value in lengths.split(",")}
    value = values.pop()
    if values or not (value.isascii() and value.isdecimal()) or len(value) > 18:
        shown = _quoted(lengths.encode()) if lengths else "an empty value"
        raise blocked(Cause.PROTOCOL, f"{peer} sent {shown} as its Content-Length")
    return int(value)

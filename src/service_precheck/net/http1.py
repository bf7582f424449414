"""The client's side of HTTP/1.1 (RFC 9110, RFC 9112). h11 reads and writes the messages.

The head of a response has at most 64 KiB, interim responses included. The body arrives in pieces,
and its reader decides when to stop. Nothing is ever decompressed. Data that is not valid HTTP has
the cause `protocol`. A response that ends too early has the cause `closed-early`.
"""

import re
import string
import time
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from http import HTTPStatus
from urllib.parse import quote

import h11

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import seconds

from . import unexpected
from .addresses import Proxy, host_port, plain_host
from .attempt import Attempt
from .connect import connect
from .stream import Stream

PORTS = {"http": 80, "https": 443}
MAX_HEAD_BYTES = 65_536
# A tiny header takes up a hundred times as much memory as it has bytes.
MAX_HEADERS = 2000
MAX_SHOWN_CHARACTERS = 200

# h11 takes quadratic time to reject a header with a long run of white space, and no deadline can
# interrupt it. So it gets the data in small pieces, and we look for such runs between them.
_READ_BYTES = 2048
LONG_WHITE_SPACE = re.compile(rb"(?<!\s)\s{512}")

_RESPONSE_START = b"HTTP/1."
_HEADER_NAME = re.compile(r"[-!#$%&'*+.^_`|~0-9A-Za-z]+")
_CONTROL_CHARACTER = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")
_REASONS = {status.value: status.phrase for status in HTTPStatus}


@dataclass(frozen=True)
class Location:
    """The URL of a request, in its parts. `path` begins with `/` and includes the query."""

    scheme: str
    host: str
    port: int
    path: str = field(repr=False)

    @property
    def origin(self) -> tuple[str, str, int]:
        """The scheme, host and port, to which credentials belong (RFC 9110 section 4.3.1)."""
        return self.scheme, self.host.lower(), self.port

    @property
    def authority(self) -> str:
        """The value of the Host header: the host, and the port unless it is the default."""
        return self.tunnel.removesuffix(f":{PORTS.get(self.scheme)}")

    @property
    def headers(self) -> list[tuple[str, str]]:
        """The usual headers of a request that has a connection of its own."""
        return [
            ("Host", self.authority),
            ("User-Agent", "service-precheck"),
            ("Accept-Encoding", "identity"),
            ("Connection", "close"),
        ]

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


class Response:
    """The response to a request. Its body can be read once, while the stream is open.

    `headers` are in the order received, decoded as Latin-1, with their names in lower case.
    """

    def __init__(self, head: h11.Response | h11.InformationalResponse, exchange: _Exchange) -> None:
        self._exchange = exchange
        self.peer = exchange.stream.peer
        self.status = head.status_code
        self.reason = head.reason.decode("latin-1").strip()
        self.headers = [(name.decode(), value.decode("latin-1")) for name, value in head.headers]

    def __str__(self) -> str:
        """The status and its reason, such as `404 Not Found`."""
        reason = printable(self.reason, MAX_SHOWN_CHARACTERS) or _REASONS.get(self.status, "")
        return f"{self.status} {reason}".rstrip()

    def header(self, name: str) -> str:
        """Return the first value of a header, or "" if there is none. `name` is in lower case."""
        return next((value for key, value in self.headers if key == name), "")

    def body(self) -> Iterator[bytes]:
        """Yield the body in pieces, as they arrive. Raises NotReady."""
        while isinstance(event := self._exchange.next_event("the whole body"), h11.Data):
            yield bytes(event.data)

    def read_body(self, max_bytes: int) -> tuple[bytes, bool]:
        """Return the body and True, or its start and False if it is too long. Raises NotReady."""
        body = bytearray()
        for piece in self.body():
            body += piece
            if len(body) > max_bytes:
                return bytes(body), False
        return bytes(body), True

    def read_start(self, max_bytes: int) -> bytes:
        """Return the start of the body, as far as it arrives without an error."""
        start = bytearray()
        with suppress(NotReady):
            for piece in self.body():
                start += piece
                if len(start) > max_bytes:
                    break
        return bytes(start[:max_bytes])

    @property
    def reusable(self) -> bool:
        """True if the whole body was read, and the stream can carry another request."""
        return self._exchange.reusable

    def retry_after(self) -> float | None:
        """Return the seconds to wait before a retry (RFC 9110 section 10.2.3), or None."""
        if not (text := self.header("retry-after")):
            return None
        if text.isdecimal():
            wait = float(text)
        else:
            # Few servers send a date, and this import costs almost as much as that of h11.
            from email.utils import parsedate_to_datetime  # noqa: PLC0415 slow import

            try:
                now = datetime.fromtimestamp(time.time(), UTC)
                wait = (parsedate_to_datetime(text) - now).total_seconds()
            # A date without a known time zone raises TypeError.
            except ValueError, TypeError, OverflowError, IndexError:
                return None
        return min(max(0.0, wait), max_retry_seconds(self.status))

    def blocked(self, cause: Cause, seen: str, hint: str = "") -> NotReady:
        """Return the exception for this response, with the pause that the server requires.

        Only after the status 429 can this pause be long, so the message then explains it.
        """
        wait = self.retry_after()
        if self.status == 429 and wait:
            pause = seconds(wait)
            if wait < max_retry_seconds(self.status):
                seen += f"; its Retry-After header requires a pause of {pause}"
            else:
                seen += f"; the gate follows its Retry-After header up to the limit of {pause}"
        return blocked(cause, seen, hint, wait)


def request(
    stream: Stream,
    method: str,
    target: str,
    headers: Iterable[tuple[str, str]],
    tls_hint: str = "use https://",
    body: bytes = b"",
) -> Response:
    """Send a request, and return the final response. Raises NotReady.

    `tls_hint` is the advice to show if the server replies in TLS.
    """
    if stream.origin:
        headers = (*headers, ("Cache-Control", "no-cache"))
    if stream.proxy and stream.proxy.authorization:
        headers = (*headers, ("Proxy-Authorization", stream.proxy.authorization))
    exchange = _Exchange(stream)
    exchange.send(method, stream.origin + target, headers, body)
    exchange.check_protocol("use the proxy's port for plain HTTP" if stream.proxy else tls_hint)
    response = Response(exchange.read_head(), exchange)
    if stream.proxy and response.status == 407:
        cause = Cause.AUTH_REFUSED if stream.proxy.authorization else Cause.AUTH_REQUIRED
        hint = "write the proxy's URL with its credentials: http://USER:PASSWORD@HOST:PORT"
        raise blocked(cause, f"the proxy returned {response}", hint)
    if stream.proxy and (response.status >= 300 if method == "CONNECT" else _is_by_proxy(response)):
        seen = f"{stream.peer} returned {response} to {method} {printable(stream.origin or target)}"
        hint = "check that the server is up, and that the proxy allows this host, port and user"
        raise blocked(Cause.UNREACHABLE, seen, hint)
    return response


def _is_by_proxy(response: Response) -> bool:
    """Return True if a proxy has marked a response as its own (see also RFC 9209)."""
    is_signed = response.header("server").startswith(("squid", "tinyproxy"))
    return is_signed or any(
        name == "x-squid-error" or (name == "proxy-status" and "error=" in value)
        for name, value in response.headers
    )


def connect_through(proxy: Proxy, server: Location, attempt: Attempt) -> Stream:
    """Return a stream that leads to a server through a proxy. Raises NotReady.

    Plain HTTP/1.1 uses no tunnel, because many proxies allow tunnels only to port 443.
    """
    if proxy.authorization:
        attempt.sends_credentials = lambda: True
    try:
        stream = connect(proxy.host, proxy.port, attempt)
    except NotReady as error:
        seen = f"cannot connect to the proxy: {error.verdict.seen}"
        # A proxy that is down proves nothing about the server.
        raise NotReady(error.verdict.replace(seen=seen, inconclusive=True)) from error
    stream.proxy, stream.peer = proxy, f"the proxy {stream.peer}"
    if server.scheme == "http":
        stream.origin = f"http://{server.authority}"
        return stream
    with stream.closing_on_error():
        request(stream, "CONNECT", server.tunnel, [("Host", server.tunnel)])
    stream.proxy, stream.received = None, False
    stream.peer = f"{printable(server.tunnel)} (through {stream.peer})"
    return stream


def check_header(name: str, value: str) -> str:
    """Return what is wrong with a header, without its value, or "" if it can be sent."""
    if not _HEADER_NAME.fullmatch(name):
        return "the text before the value is not a valid header name"
    if _CONTROL_CHARACTER.search(value):
        return f"the value of {name} contains a line break or another control character"
    return ""


def cause_of(status: int, *, logged_in: bool) -> Cause | None:
    """Return the cause for an error status, or None if its meaning depends on the service."""
    if status == 401:
        return Cause.AUTH_REFUSED if logged_in else Cause.AUTH_REQUIRED
    return {403: Cause.FORBIDDEN, 429: Cause.OVERLOADED, 503: Cause.NOT_READY}.get(status)


def max_retry_seconds(status: int) -> float:
    """Return the longest pause that a server can require with this status.

    If a server limits the rate of requests (429), a short pause only prolongs the problem. Other
    errors often end long before the time that the server gives.
    """
    return 300.0 if status == 429 else 3.0


def first_line(body: bytes) -> str:
    """Return the first line of a body for a message, or "" for HTML and binary data."""
    text = body.decode("utf-8", "replace").strip()
    if not text or text.startswith("<") or "\ufffd" in text:
        return ""
    return printable(text.splitlines()[0], MAX_SHOWN_CHARACTERS)


class _Exchange:
    """Moves one request and its response between h11 and a stream. All methods raise NotReady.

    h11's exceptions quote headers, which may contain secrets. So they are never chained.
    """

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self._h11 = h11.Connection(h11.CLIENT, max_incomplete_event_size=2 * MAX_HEAD_BYTES)
        # The bytes since the start of the response, or since the last piece of its body.
        self._head_bytes = 0

    @property
    def reusable(self) -> bool:
        """True if the response has ended, nothing follows it, and the connection stays open."""
        return self._h11.their_state is h11.DONE and self._h11.trailing_data == (b"", False)

    def send(
        self, method: str, target: str, headers: Iterable[tuple[str, str]], body: bytes
    ) -> None:
        """Send the request."""
        if body or method in ("POST", "PUT", "PATCH"):
            headers = (*headers, ("Content-Length", str(len(body))))
        try:
            head = h11.Request(
                method=method,
                target=quote(target, safe=string.punctuation, errors="surrogateescape"),
                headers=[
                    (name.encode(), value.encode("utf-8", "surrogateescape").strip())
                    for name, value in headers
                ],
            )
            data = self._h11.send(head) + self._h11.send(h11.Data(body))
            data += self._h11.send(h11.EndOfMessage())
        except h11.LocalProtocolError, ValueError:
            hint = "send only one Host header, and neither Content-Length nor Transfer-Encoding"
            raise blocked(Cause.LOCAL, "the headers of the request are invalid", hint) from None
        self.stream.write(data)

    def check_protocol(self, tls_hint: str) -> None:
        """Recognize another protocol by its first bytes. h11 would wait for an empty line."""
        stream, start = self.stream, b""
        while start != _RESPONSE_START:
            more = stream.read_some(len(_RESPONSE_START) - len(start))
            if not more:
                seen = f"{stream.peer} closed the connection without a reply"
                raise blocked(Cause.CLOSED_EARLY, seen)
            start += more
            if not _RESPONSE_START.startswith(start):
                raise unexpected.explain(stream, start, "HTTP/1.1", tls_hint)
        self._h11.receive_data(start)

    def read_head(self) -> h11.Response | h11.InformationalResponse:
        """Skip interim responses (1xx), and return the head of the final one."""
        while True:
            head = self.next_event("the headers")
            assert isinstance(head, h11.Response | h11.InformationalResponse)
            if head.status_code >= 200 or head.status_code == 101:
                self._head_bytes = 0
                return head

    def next_event(self, awaited: str) -> object:
        """Return h11's next event. `awaited` names the missing data if the connection ends."""
        try:
            while (event := self._h11.next_event()) is h11.NEED_DATA:
                self._receive()
        except h11.RemoteProtocolError as error:
            _, is_closed = self._h11.trailing_data
            if is_closed:
                seen = f"{self.stream.peer} closed the connection before it sent {awaited}"
                raise blocked(Cause.CLOSED_EARLY, seen) from None
            reason = re.sub(r"bytearray\(b(.*)\)", r"\1", str(error), count=1)
            shown = printable(reason, MAX_SHOWN_CHARACTERS)
            raise self.stream.invalid(f"invalid HTTP: {shown}") from None
        if isinstance(event, h11.Data):
            self._head_bytes = 0
        return event

    def _receive(self) -> None:
        """Pass more data to h11, unless the headers or trailers so far exceed a limit."""
        unparsed, _ = self._h11.trailing_data
        if self._head_bytes >= MAX_HEAD_BYTES:
            raise self.stream.invalid(f"more than {MAX_HEAD_BYTES >> 10} KiB of headers")
        if unparsed.count(b"\n") > MAX_HEADERS:
            raise self.stream.invalid(f"more than {MAX_HEADERS} headers")
        if LONG_WHITE_SPACE.search(unparsed[-2 * _READ_BYTES :]):
            raise self.stream.invalid("a header with too much white space")
        if self.stream.proxy and not self.stream.origin:
            # Do not read beyond the reply to CONNECT. The next bytes belong to the tunnel.
            data = self.stream.read_until(b"\n", _READ_BYTES, "a header")
        else:
            data = self.stream.read_some(_READ_BYTES)
        self._head_bytes += len(data)
        self._h11.receive_data(data)

"""HTTP servers for tests: a scripted one, and a proxy.

`ScriptedHTTP` looks for an answer to the request's full target (`/path?query`), then to its path,
then to `*`. If there is none, it sends 404. It closes the connection after each answer.

If a target has several answers, each request gets the next one. The last answer repeats. With
`cycle=True`, the server starts again with the first one instead.

The server takes the arguments of `sockets.Server`: `host`, `path` (a Unix socket), `tls`, `place`
and `opened`. `web.requests` lists all requests. `Request.raw` contains all bytes of a request.

    with ScriptedHTTP() as web:
        web.on("/healthz", respond(500), respond(200, b"ok"), cycle=True)
        web.url                                               # http://127.0.0.1:40001
        web.requests[0].header("Authorization")               # None if the client did not send it

| answer                             | what the client receives                                  |
|------------------------------------|-----------------------------------------------------------|
| `respond(200, b"ok", ("X-A", "b"))`| a complete response                                       |
| `redirect("http://other/", 307)`   | a redirect                                                |
| `later(30)`, `later(30, 503)`      | status 429, or the given one, with Retry-After            |
| `chunked(b"a", b"b")`              | a chunked body                                            |
| `bomb(64 << 20)`                   | a small gzip body that expands to 64 MiB                  |
| `giant(1 << 30)`                   | a body of this size                                       |
| `long_head(1 << 20)`               | 1 MiB of headers                                          |
| `slow(b"body", every=1)`           | a body at one byte per second                             |
| `b"..."`                           | these bytes, then the end of the connection               |
| `[b"HTTP/1.1 2", 0.5, b"00", HOLD]`| bytes, and pauses in seconds; `HOLD` waits for the client |
| a function of the `Request`        | its result, which is any of the above                     |

`Proxy` is an HTTP proxy. It supports CONNECT, and requests that contain a whole URL. It also lists
its requests.
"""

import contextlib
import gzip
import http
import math
import select
import socket
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from harness.sockets import Connection, Place, Server, hang, make_socket

if TYPE_CHECKING:
    from pathlib import Path

    from harness.tls import TLS

HOLD = math.inf
Parts = Iterable[bytes | float]
Answer = bytes | Parts | Callable[["Request"], "bytes | Parts"]


@dataclass(frozen=True)
class Request:
    """An HTTP request. `at` is a monotonic time in seconds, and `raw` contains all bytes."""

    at: float
    raw: bytes
    method: str
    target: str
    headers: tuple[tuple[str, str], ...]
    body: bytes

    def header(self, name: str) -> str | None:
        """Return the value of the first header with this name, or None if no header has it.

        The name may be in upper or lower case.
        """
        return next((value for key, value in self.headers if key.lower() == name.lower()), None)


def head(status: int, *headers: tuple[str, str]) -> bytes:
    """Return a status line and header lines."""
    try:
        reason = http.HTTPStatus(status).phrase
    except ValueError:
        reason = ""
    lines = [f"HTTP/1.1 {status} {reason}", *(f"{name}: {value}" for name, value in headers)]
    return "".join(f"{line}\r\n" for line in (*lines, "Connection: close", "")).encode("latin-1")


def respond(status: int = 200, body: bytes = b"", *headers: tuple[str, str]) -> bytes:
    """Return a complete response."""
    return head(status, *headers, ("Content-Length", str(len(body)))) + body


def redirect(location: str, status: int = 302) -> bytes:
    """Return a redirect."""
    return respond(status, b"", ("Location", location))


def later(seconds: int | str, status: int = 429) -> bytes:
    """Return an error response with a Retry-After header."""
    return respond(status, b"", ("Retry-After", str(seconds)))


def chunked(*parts: bytes, headers: tuple[tuple[str, str], ...] = ()) -> bytes:
    """Return a response with a chunked body."""
    body = b"".join(b"%x\r\n%b\r\n" % (len(part), part) for part in (*parts, b""))
    return head(200, *headers, ("Transfer-Encoding", "chunked")) + body


def bomb(size: int) -> bytes:
    """Return a response with a gzip body that expands to this many zero bytes."""
    return respond(200, gzip.compress(bytes(size), 9), ("Content-Encoding", "gzip"))


def giant(size: int) -> Answer:
    """Return a response with a body of this size.

    The server generates the body while it sends it.
    """

    def parts(_request: Request) -> Iterator[bytes]:
        yield head(200, ("Content-Length", str(size)))
        for start in range(0, size, 65536):
            yield b"x" * min(65536, size - start)

    return parts


def long_head(size: int) -> bytes:
    """Return a response with this many bytes of headers."""
    line = b"X-Padding: " + b"x" * 1011 + b"\r\n"
    return respond().replace(b"\r\n\r\n", b"\r\n" + line * (size // len(line)) + b"\r\n")


def slow(body: bytes, every: float = 1.0) -> Answer:
    """Return a response whose body arrives one byte at a time."""

    def parts(_request: Request) -> Iterator[bytes | float]:
        yield head(200, ("Content-Length", str(len(body))))
        for byte in body:
            yield every
            yield bytes((byte,))

    return parts


def read_request(connection: Connection) -> Request | None:
    """Return the next request on a connection.

    Return None if the client closes the connection instead.
    """
    at = time.monotonic()
    raw = bytearray()
    while b"\r\n\r\n" not in raw:
        data = connection.read()
        if not data:
            return None
        raw += data
    top, _, body = bytes(raw).partition(b"\r\n\r\n")
    first, *lines = top.decode("latin-1").split("\r\n")
    method, target, _version = first.split(" ", 2)
    pairs = (line.partition(":") for line in lines)
    headers = tuple((name, value.strip()) for name, _, value in pairs)
    request = Request(at, bytes(raw), method, target, headers, body)
    missing = int(request.header("Content-Length") or 0) - len(body)
    while missing > 0 and (data := connection.read()):
        raw += data
        body += data
        missing -= len(data)
    return Request(at, bytes(raw), method, target, headers, body)


class ScriptedHTTP(Server):
    """The scripted HTTP server. See the module's docstring."""

    def __init__(
        self,
        *,
        host: str = "127.0.0.1",
        port: int = 0,
        path: Path | str | None = None,
        place: Place | None = None,
        tls: TLS | None = None,
        opened: bool = True,
    ) -> None:
        super().__init__(
            self._reply, host=host, port=port, path=path, place=place, tls=tls, opened=opened
        )
        self.requests: list[Request] = []
        self._answers: dict[str, tuple[list[Answer], bool]] = {}
        self._changed = threading.Condition()

    @property
    def url(self) -> str:
        """The server's URL without a final slash, like `http://127.0.0.1:40001`."""
        return f"{'http' if self.tls is None else 'https'}://{self.address}"

    def on(self, target: str, *answers: Answer, cycle: bool = False) -> None:
        """Set the answers to requests for a target or a path. `*` matches all other requests."""
        assert answers, "a target needs an answer"
        with self._changed:
            self._answers[target] = (list(answers), cycle)

    def count(self, target: str | None = None) -> int:
        """Count all requests, or only those for one target."""
        with self._changed:
            return sum(target in (None, request.target) for request in self.requests)

    def wait_requests(self, count: int, target: str | None = None, timeout: float = 30.0) -> None:
        """Wait until the server has received `count` requests. Fail after `timeout` seconds."""
        with self._changed:
            arrived = self._changed.wait_for(lambda: self.count(target) >= count, timeout)
        assert arrived, f"{self.count(target)} of {count} requests within {timeout} s"

    def _next(self, request: Request) -> Answer:
        for key in (request.target, request.target.partition("?")[0], "*"):
            if key in self._answers:
                answers, cycle = self._answers[key]
                answer = answers[0]
                if len(answers) > 1:
                    answers.pop(0)
                    if cycle:
                        answers.append(answer)
                return answer
        return respond(404)

    def _reply(self, connection: Connection) -> None:
        request = read_request(connection)
        if request is None:
            return
        with self._changed:
            self.requests.append(request)
            answer = self._next(request)
            self._changed.notify_all()
        if callable(answer):
            answer = answer(request)
        for part in (answer,) if isinstance(answer, bytes) else answer:
            if isinstance(part, bytes):
                if not connection.write(part):
                    return
            elif part == HOLD:
                hang(connection)
            elif connection.wait(part):
                return


class Proxy(Server):
    """An HTTP proxy. It supports CONNECT, and forwards requests that contain a whole URL."""

    def __init__(self, *, place: Place | None = None, opened: bool = True) -> None:
        super().__init__(self._relay, place=place, opened=opened)
        self.requests: list[Request] = []
        self._from = place

    @property
    def url(self) -> str:
        """The URL to write into a client's proxy settings."""
        return f"http://{self.address}"

    def _relay(self, connection: Connection) -> None:
        request = read_request(connection)
        if request is None:
            return
        self.requests.append(request)
        tunnel = request.method == "CONNECT"
        authority = request.target if tunnel else request.target.split("/", 3)[2]
        host, _, port = authority.rpartition(":") if ":" in authority else (authority, "", "80")
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        with make_socket(self._from, family, socket.SOCK_STREAM) as origin:
            try:
                origin.connect((host.strip("[]"), int(port)))
            except OSError:
                connection.write(respond(502))
                return
            if tunnel:
                connection.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
            else:
                path = "/" + [*request.target.split("/", 3), ""][3]
                origin.sendall(request.raw.replace(request.target.encode(), path.encode(), 1))
            self._pump(connection.socket, origin)

    def _pump(self, client: socket.socket, origin: socket.socket) -> None:
        while True:
            for ready in select.select([client, origin], [], [])[0]:
                with contextlib.suppress(OSError):
                    data = ready.recv(65536)
                    if data:
                        (origin if ready is client else client).sendall(data)
                        continue
                return

"""Read objects from the Kubernetes API server over HTTP/1.1.

See "Kubernetes API Concepts" in the Kubernetes documentation. The server sends a list in pages of
50 objects. A watch then reports the changes since the version of that list. When the server ends
the watch, the next watch continues from the newest version that the server has sent. That version
may come from a bookmark event.
"""

import random
from collections.abc import Callable, Iterator
from typing import Self
from urllib.parse import quote

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.formats import json
from service_precheck.net import http1
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect
from service_precheck.net.http1 import Response
from service_precheck.net.stream import Stream
from service_precheck.system import clock

from .access import Access
from .kinds import Query
from .list_reader import MAX_OBJECT_BYTES, ListReader, not_an_object, too_large
from .long_strings import without_long_strings
from .objects import Json, number, part, text

# The number of objects on a page of a list, and the most objects that a list may have.
OBJECTS_PER_PAGE = 50
MAX_OBJECTS = 10_000
# Like client-go, ask the server to end a watch after a random time between this many seconds and
# twice as many.
MIN_WATCH_SECONDS = 300
# If the server does not end a watch in time, the client ends it this many seconds later.
WATCH_GRACE_SECONDS = 30.0
# The pause after these errors, unless the server asks for another one.
_RETRY_SECONDS = {Cause.FORBIDDEN: 5.0, Cause.OVERLOADED: 1.0}


class Gone(Exception):
    """Raised if the server no longer has the requested version (410). List the objects again."""


class Client:
    """Sends requests to one API server.

    The requests share a connection until the server closes it. Then the client opens a new one. All
    methods raise NotReady. Use the client in a `with` block.

    `dial` opens the connections. By default, they go through the proxy of `access`, if it has one.
    """

    def __init__(
        self,
        access: Access,
        attempt: Attempt,
        dial: Callable[[str, int, Attempt], Stream] | None = None,
    ) -> None:
        self.access = access
        self._attempt = attempt
        self._dial = dial or self._dial_as_configured
        self._stream: Stream | None = None
        self._token = ""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._disconnect()

    def get(self, path: str) -> Json:
        """Return the JSON object that the API server has at a path."""
        response = self._request(path, "application/json")
        raw, is_whole = response.read_body(MAX_OBJECT_BYTES)
        if not is_whole:
            raise too_large(self._peer, "a reply")
        self._end_response(response)
        return self._parse(raw)

    def list(self, query: Query, take: Callable[[Json], None]) -> str:
        """Pass each object of a list to `take`, and return the version of the list. Raises Gone.

        Only one object at a time is in memory.
        """
        path = f"{query.path()}&limit={OBJECTS_PER_PAGE}"
        accept = _accept(query, "PartialObjectMetadataList")
        next_page, count = "", 0
        while True:
            rest = f"&continue={quote(next_page, safe='')}" if next_page else ""
            response = self._request(path + rest, accept)
            page = ListReader(self._peer, _body(response, query))
            for resource in page.items():
                count += 1
                if count > MAX_OBJECTS:
                    seen = f"{self._peer} has more than {MAX_OBJECTS} matching objects"
                    raise blocked(Cause.PROTOCOL, seen)
                # In the list of a built-in kind, only the list itself has these two fields.
                resource.setdefault("kind", text(page.fields, "kind").removesuffix("List"))
                resource.setdefault("apiVersion", text(page.fields, "apiVersion"))
                take(resource)
            self._end_response(response)
            next_page = text(page.fields, "metadata", "continue")
            if not next_page:
                return text(page.fields, "metadata", "resourceVersion")

    def watch(self, query: Query, version: str) -> Iterator[Json]:
        """Yield the events that follow a version of a list, until the server ends the watch.

        Raises Gone.
        """
        duration = random.randrange(MIN_WATCH_SECONDS, 2 * MIN_WATCH_SECONDS)
        path = (
            f"{query.path()}&watch=true&allowWatchBookmarks=true&timeoutSeconds={duration}"
            f"&resourceVersion={quote(version, safe='')}"
        )
        response = self._request(path, _accept(query, "PartialObjectMetadata"))
        assert self._stream is not None
        self._stream.keep_alive()
        self._stream.deadline = clock.monotonic() + duration + WATCH_GRACE_SECONDS
        line = bytearray()
        for piece in _body(response, query):
            *ends, start = piece.split(b"\n")
            for end in ends:
                line += end
                if line and not line.isspace():
                    yield self._take_event(line)
            line += start
            if len(line) > MAX_OBJECT_BYTES:
                raise too_large(self._peer, "an event")

    @property
    def _peer(self) -> str:
        return "the API server" if self._stream is None else self._stream.peer

    def _take_event(self, line: bytearray) -> Json:
        """Return the event in a line, and empty the line to free its memory."""
        event = self._parse(bytes(line))
        line.clear()
        if event.get("type") == "ERROR":
            status = part(event, "object")
            if number(status, "code") == 410:
                raise Gone
            raise self._error(number(status, "code"), status)
        return event

    def _parse(self, raw: bytes) -> Json:
        if (value := json.parse_object(raw)) is None:
            raise not_an_object(self._peer, raw)
        return value

    def _end_response(self, response: Response) -> None:
        """Close the connection if the server does not keep it open for the next request."""
        if not response.reusable:
            self._disconnect()

    def _request(self, path: str, accept: str) -> Response:
        """Return the successful response to a request. After a refusal, try any newer token."""
        self._token = self.access.token(None)
        while True:
            response = self._send(path, accept)
            if response.status == 200:
                return response
            if response.status == 401:
                refused, self._token = self._token, self.access.token(self._token)
                if self._token != refused:
                    self._disconnect()
                    continue
            if response.status == 410:
                raise Gone
            raw = response.read_start(65_536)
            plain: Json = {"message": raw.decode("utf-8", "replace").strip()}
            error = self._error(response.status, json.parse_object(raw) or plain, response, path)
            self._end_response(response)
            raise error

    def _send(self, path: str, accept: str) -> Response:
        access = self.access
        if self._stream is None:
            self._stream = self._connect()
        headers = [
            ("Host", http1.Location(access.scheme, access.host, access.port, path).authority),
            ("User-Agent", "service-precheck"),
            ("Accept", accept),
            ("Accept-Encoding", "identity"),
        ]
        if self._token:
            if fault := http1.check_header("Authorization", self._token):
                raise blocked(Cause.LOCAL, f"the token cannot be sent: {fault}")
            headers.append(("Authorization", f"Bearer {self._token}"))
        return http1.request(self._stream, "GET", access.path + path, headers)

    def _connect(self) -> Stream:
        access = self.access
        connection = self._dial(access.host, access.port, self._attempt)
        try:
            if access.settings is not None:
                connection.upgrade(access.settings, access.host)
        except BaseException:
            connection.close()
            raise
        return connection

    def _dial_as_configured(self, host: str, port: int, attempt: Attempt) -> Stream:
        if self.access.proxy is None:
            return connect(host, port, attempt)
        server = http1.Location(self.access.scheme, host, port, "/")
        return http1.connect_through(self.access.proxy, server, attempt)

    def _disconnect(self) -> None:
        if self._stream is not None:
            self._stream.close()
            self._stream = None

    def _error(
        self, code: int, status: Json, response: Response | None = None, path: str = ""
    ) -> NotReady:
        """Return the error for a Status object, from a watch or from the response for a path."""
        message = printable(text(status, "message"), 300)
        seen = f"{self._peer} returned {response or code}"
        detail = f": {message}" if message else ""
        if response and code == 404:
            full_path = printable(f"{self.access.path}{path}".partition("?")[0], 300)
            return blocked(Cause.MISSING_OBJECT, f"{seen} for {full_path}{detail}")
        settings = self.access.settings
        cause = http1.cause_of(code, logged_in=bool(self._token or (settings and settings.cert)))
        cause = cause or (Cause.NOT_READY if code in (500, 504) else Cause.UNEXPECTED_STATUS)
        delay = _RETRY_SECONDS.get(cause)
        if cause in (Cause.OVERLOADED, Cause.NOT_READY):
            if response and (asked := response.retry_after()) is not None:
                delay = asked
            elif seconds := number(status, "details", "retryAfterSeconds"):
                delay = min(float(seconds), http1.max_retry_seconds(code))
        return blocked(cause, f"{seen}{detail}", retry_after=delay)


def _body(response: Response, query: Query) -> Iterator[bytes]:
    """Return the pieces of a list or a watch."""
    return without_long_strings(response.body()) if query.keys_only else response.body()


def _accept(query: Query, form: str) -> str:
    """Return the Accept header for a query. `form` is the type for objects with only metadata."""
    short = f"application/json;as={form};g=meta.k8s.io;v=v1," if query.metadata_only else ""
    return f"{short}application/json"

"""Read lists, logs and changes from an API server.

Lists arrive in pages, each with its own timeout. See "Retrieving large results sets in chunks" and
"Efficient detection of changes" in "Kubernetes API Concepts".
"""

import json
import time
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from http.client import HTTPException, HTTPResponse
from threading import Lock
from urllib.parse import quote, urlencode

import msgspec

from service_precheck.core.errors import invalid
from service_precheck.kubernetes.kinds import Kind
from service_precheck.kubernetes.masking import without_values
from service_precheck.kubernetes.objects import part, text
from service_precheck.stack.model.api.conversion import Fields
from service_precheck.stack.model.objects.base import Object

from .api_kinds import Kinds
from .kubectl import Proxy, running_proxy
from .requests import CustomKinds, Listing, Log, Reply, Request, live_object

# The same as kubectl's own.
PAGE_SIZE = 500
LOG_LINES = 200
# A login may need a browser, so requests for objects get a long time. A node that is down never
# returns a log.
TIMEOUT_SECONDS = 60
LOG_TIMEOUT_SECONDS = 5
# A busy server asks its clients to come back. Like kubectl, we do so this often.
MAX_RETRIES = 10
MAX_RETRY_SECONDS = 10
# The header `Date` has only whole seconds.
_MIN_CLOCK_OFFSET = 2


class Api:
    """The API server of a cluster. Threads may share it.

    options: those of kubectl that choose this cluster, such as `--context=staging`.
    namespace: the one that kubectl would use by default.
    count: the number of requests so far.
    """

    def __init__(self, proxy: Proxy, options: Sequence[str] = ()) -> None:
        self.options = tuple(options)
        self.namespace = proxy.namespace
        self.count = 0
        self._proxy = proxy
        self._lock = Lock()
        self._clock_offset = 0.0
        self.forget_kinds()

    def forget_kinds(self) -> None:
        """Look up the custom kinds again, because somebody may have installed more."""
        self._kinds = Kinds(self._get)

    def now(self) -> float:
        """Return the server's time in seconds since 1970. A laptop's clock may differ."""
        return time.time() + self._clock_offset

    def log_in(self) -> None:
        """Make one request alone, or each would repeat a failed login. Raises UsageError."""
        reply = self._get("/version")
        if reply.error and not reply.is_forbidden and not reply.lacks_kind:
            problem = f"cannot reach the cluster: {without_values(reply.error)}"
            raise invalid(problem, "check that kubectl version works")

    def send(self, request: Request) -> Reply:
        """Return the reply to a request."""
        match request:
            case Listing():
                replies = [self._list(word, request) for word in request.kinds.split(",")]
                pages = deque(page for reply in replies for page in reply.pages)
                failure = next((reply for reply in replies if reply.error), Reply())
                return Reply(error=failure.error, status=failure.status, pages=pages)
            case Log():
                return self._log(request)
            case CustomKinds():
                return self._kinds.custom()

    def watch(self, kind: Kind, namespace: str) -> Iterator[Object]:
        """Yield the objects of a kind, and then each that changes or is deleted.

        This ends after any failure, and when the server closes the watch.
        """
        # The bookmarks keep a load balancer from closing an idle connection.
        path = f"{kind.path(quote(namespace))}?watch=true&allowWatchBookmarks=true"
        with suppress(OSError, HTTPException, ValueError), self._open(path, None) as response:
            for event in map(json.loads, response):
                if text(event, "type") in ("ADDED", "MODIFIED", "DELETED"):
                    yield live_object(part(event, "object"))
                elif text(event, "type") != "BOOKMARK":
                    return

    def _list(self, word: str, listing: Listing) -> Reply:
        """Return all pages of one kind. If one fails, return only its error."""
        kind = self._kinds.find(word)
        if isinstance(kind, Reply):
            return kind
        path = kind.path(quote(listing.namespace, safe=""))
        selectors = {"labelSelector": listing.labels, "fieldSelector": listing.fields}
        query = {"limit": PAGE_SIZE} | {name: value for name, value in selectors.items() if value}
        pages = deque[str]()
        while True:
            reply = self._get(f"{path}?{urlencode(query)}")
            if reply.error:
                return reply
            try:
                header = msgspec.json.decode(reply.output, type=_PageHeader)
            except msgspec.DecodeError:
                return Reply(error="the response is not a list of objects")
            pages.append(reply.output)
            if not header.metadata.token:
                return Reply(pages=pages)
            query["continue"] = header.metadata.token

    def _log(self, log: Log) -> Reply:
        query = {"container": log.container, "tailLines": LOG_LINES}
        if log.previous:
            query["previous"] = "true"
        if log.since:
            query["sinceTime"] = f"{datetime.fromtimestamp(log.since, UTC):%Y-%m-%dT%H:%M:%SZ}"
        path = f"/api/v1/namespaces/{log.namespace}/pods/{log.pod}/log"
        return self._get(f"{quote(path)}?{urlencode(query)}", LOG_TIMEOUT_SECONDS)

    def _get(self, path: str, timeout: float = TIMEOUT_SECONDS) -> Reply:
        retries = 0
        while True:
            try:
                with self._open(path, timeout) as response:
                    self._set_clock(response)
                    body = response.read().decode(errors="replace")
            except TimeoutError:
                return Reply(error=f"the API server has not answered within {timeout} s")
            except OSError, HTTPException:
                return Reply(error="the connection through kubectl proxy has ended")
            if response.status == HTTPStatus.OK:
                return Reply(body)
            pause = response.getheader("Retry-After", "")
            if not pause.isdecimal() or retries == MAX_RETRIES:
                return Reply(error=_message(response, body), status=response.status)
            retries += 1
            time.sleep(min(int(pause), MAX_RETRY_SECONDS))

    @contextmanager
    def _open(self, path: str, timeout: float | None) -> Iterator[HTTPResponse]:
        with self._lock:
            self.count += 1
        with self._proxy.get(path, timeout) as response:
            yield response

    def _set_clock(self, response: HTTPResponse) -> None:
        # After a failure, the header may come from the proxy.
        if response.status == HTTPStatus.OK:
            with suppress(ValueError):
                date = parsedate_to_datetime(response.getheader("Date", ""))
                offset = date.timestamp() - time.time()
                self._clock_offset = offset if abs(offset) > _MIN_CLOCK_OFFSET else 0


@contextmanager
def connected(context: str | None, kubeconfig: str | None) -> Iterator[Api]:
    """Yield the cluster that kubectl would use with these options. Raises UsageError."""
    chosen = {"context": context, "kubeconfig": kubeconfig}
    options = [f"--{name}={value}" for name, value in chosen.items() if value]
    with running_proxy(options) as proxy:
        api = Api(proxy, options)
        api.log_in()
        yield api


class _ListMeta(Fields, frozen=True):
    token: str = msgspec.field(name="continue", default="")


class _PageHeader(Fields, frozen=True):
    """A page without its items. The last page has no token."""

    metadata: _ListMeta


def _message(response: HTTPResponse, body: str) -> str:
    """Return the message of the API server's `Status`, or of kubectl."""
    if response.status == HTTPStatus.UNAUTHORIZED:
        return "the API server rejects your credentials"
    with suppress(ValueError):
        return text(json.loads(body), "message") or f"status {response.status}"
    if response.getheader("Content-Type", "").startswith("text/plain") and body.strip():
        return body.strip().splitlines()[0][:500]
    return f"status {response.status}"

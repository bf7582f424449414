"""Read lists, logs and changes from an API server.

Lists arrive in pages, each with its own timeout. See "Retrieving large results sets in chunks" and
"Efficient detection of changes" in "Kubernetes API Concepts".
"""

import json
import math
import re
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from http.client import HTTPException, HTTPResponse
from threading import Lock
from urllib.parse import quote, urlencode

import msgspec

from service_precheck.core.errors import invalid
from service_precheck.kubernetes.masking import without_values
from service_precheck.kubernetes.objects import part, text
from service_precheck.stack.model.api.conversion import Fields
from service_precheck.stack.model.objects.base import Object
from service_precheck.system import clock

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
# Close to a deadline or after it, a request still gets this long.
_MIN_TIMEOUT_SECONDS = 5
# The proxy's words for a connection that a load balancer has cut. We repeat such a request twice.
_CUT = re.compile(r"\bEOF\b|connection reset|GOAWAY|stream error")
_MAX_CUTS = 2
# The header `Date` has only whole seconds.
_MIN_CLOCK_OFFSET = 2


class Api:
    """The API server of a cluster. Threads may share it.

    options: those of kubectl that choose this cluster, such as `--context=staging`.
    namespace: the one that kubectl would use by default.
    count: the number of requests so far.
    """

    def __init__(
        self,
        proxy: Proxy,
        options: Sequence[str] = (),
        new_proxy: Callable[[], Proxy] | None = None,
    ) -> None:
        self.options = tuple(options)
        self.namespace = proxy.namespace
        self.count = 0
        self._reported_time = 0.0
        self._proxy = proxy
        self._new_proxy = new_proxy
        self._has_lost_proxy = False
        self._lock = Lock()
        self._clock_offset = 0.0
        self.begin_round()

    def begin_round(self, deadline: float = math.inf) -> None:
        """Forget the custom kinds and the failures, before the cluster is read again.

        No request waits much beyond the `deadline` of `clock.monotonic`. Raises UsageError.
        """
        self._kinds = Kinds(self._get)
        self._deadline = deadline
        # After one request has used up its time, the others of this round fail at once.
        self._stall: Reply | None = None
        if self._has_lost_proxy and self._new_proxy:
            self._proxy = self._new_proxy()
            self._has_lost_proxy = False

    def now(self) -> float:
        """Return the server's time in seconds since 1970. A laptop's clock may differ."""
        return time.time() + self._clock_offset

    def time_of_next_change(self) -> float:
        """Return the earliest time that a change from now on can have. Times have no fractions."""
        self._get("/version")
        return self._reported_time or math.floor(self.now())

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

    def watch(self, word: str, namespace: str) -> Iterator[Object]:
        """Yield the objects of a kind, and then each that changes or is deleted.

        This ends after any failure, and when the server closes the watch.
        """
        kind = self._kinds.find(word)
        if isinstance(kind, Reply):
            return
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
        return self._get(f"{quote(path)}?{urlencode(query)}", is_log=True)

    def _get(self, path: str, *, is_log: bool = False) -> Reply:
        retries = 0
        while not self._stall:
            left = self._deadline - clock.monotonic()
            timeout = min(max(left, _MIN_TIMEOUT_SECONDS), TIMEOUT_SECONDS)
            try:
                with self._open(path, LOG_TIMEOUT_SECONDS if is_log else timeout) as response:
                    self._set_clock(response)
                    body = response.read().decode(errors="replace")
            except TimeoutError:
                if is_log:
                    return Reply(error="the node has not sent the log")
                self._stall = Reply(error=f"the API server has not answered within {timeout:.0f} s")
                break
            except (OSError, HTTPException) as error:
                self._has_lost_proxy |= isinstance(
                    error, ConnectionRefusedError | FileNotFoundError
                )
                return Reply(error="the connection through kubectl proxy has ended")
            if response.status == HTTPStatus.OK:
                return Reply(body)
            failure = Reply(error=_message(response, body), status=response.status)
            pause = response.getheader("Retry-After", "")
            if pause.isdecimal() and retries < MAX_RETRIES and left > 0:
                time.sleep(min(int(pause), MAX_RETRY_SECONDS, left))
            elif is_log or retries >= _MAX_CUTS or not _CUT.search(failure.error):
                return failure
            retries += 1
        return self._stall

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
                self._reported_time = date.timestamp()
                offset = self._reported_time - time.time()
                self._clock_offset = offset if abs(offset) > _MIN_CLOCK_OFFSET else 0


@contextmanager
def connected(context: str | None, kubeconfig: str | None) -> Iterator[Api]:
    """Yield the cluster that kubectl would use with these options. Raises UsageError."""
    chosen = {"context": context, "kubeconfig": kubeconfig}
    options = [f"--{name}={value}" for name, value in chosen.items() if value]
    with ExitStack() as proxies:

        def new_proxy() -> Proxy:
            proxies.close()
            return proxies.enter_context(running_proxy(options))

        api = Api(new_proxy(), options, new_proxy)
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

"""Records OpenTelemetry's client spans as calls to the monitor's dependencies.

Most attributes have a stable name and an old one: https://opentelemetry.io/docs/specs/semconv/.
"""

import os
import sys
import weakref
from collections.abc import Callable
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import lru_cache, partial
from types import MappingProxyType
from typing import cast
from urllib.parse import urlsplit

from opentelemetry.context import Context
from opentelemetry.sdk.trace import ReadableSpan, Span, SpanProcessor
from opentelemetry.sdk.util.instrumentation import InstrumentationScope
from opentelemetry.trace import SpanKind

from service_precheck.catalogue.faults import is_callers_fault
from service_precheck.catalogue.lookup import default_port
from service_precheck.monitor.api import Monitor
from service_precheck.monitor.calls import Result
from service_precheck.monitor.tracking import Ignored, Recorder, classify, require_ignored
from service_precheck.net.addresses import read_port
from service_precheck.system import clock

from .destinations import Destination, Route, Routes, address_of

Attributes = dict[str, object]

URL = ("url.full", "http.url")
HOST = ("server.address", "net.peer.name")
PORT = ("server.port", "net.peer.port")
SYSTEM = ("db.system.name", "db.system")
NAMESPACE = ("db.namespace", "db.redis.database_index", "db.name")
ADDRESS_ATTRIBUTES = (*URL, *HOST, *PORT, *SYSTEM, *NAMESPACE)
STATEMENT = ("db.query.text", "db.statement", "db.operation.name", "db.operation")
STATUS = ("http.response.status_code", "http.status_code")

MAX_UNMATCHED = 100
BLOCKING_REDIS_COMMANDS = {
    *("BLMOVE", "BLMPOP", "BLPOP", "BRPOP", "BRPOPLPUSH", "BZMPOP", "BZPOPMAX", "BZPOPMIN"),
    *("WAIT", "WAITAOF", "XREAD", "XREADGROUP"),
}


@dataclass
class _OpenSpan:
    """A client span that has not ended.

    outer_id: the span of another instrumentation within which this one began.
    handled_id: the identity of the exception that the caller was already handling.
    counted: the dependencies for which an inner span has recorded this call's error.
    """

    span: weakref.ref[Span]
    scope: InstrumentationScope | None
    outer_id: int
    handled_id: int
    began: float
    pid: int = field(default_factory=os.getpid)
    counted: set[str] = field(default_factory=set)


class MonitorSpanProcessor(SpanProcessor):
    """Records each client span as a call to the dependency at its address.

    `ignore` selects more exceptions that are not failures, as in `Monitor.track`. If `skip` returns
    True for a span, it does not count at all. The monitor's thread also calls `skip`, for slow
    spans that are still open, so it must not block.
    """

    def __init__(
        self,
        monitor: Monitor,
        *,
        ignore: Ignored = (),
        skip: Callable[[ReadableSpan], bool] = lambda _: False,
    ) -> None:
        require_ignored(ignore)
        if not callable(skip):
            raise TypeError("skip must be a function that takes a span")
        self._ignore = ignore
        self._skip = skip
        self._routes = Routes(monitor.targets())
        self._cached_routes: Callable[..., list[Route]] = lru_cache(self._find_routes)
        self._unmatched: set[str] = set()
        self._open: dict[int, _OpenSpan] = {}
        # A span's parent does not reveal nesting: SQLAlchemy's and its driver's are siblings.
        self._latest_id = ContextVar("latest_id", default=0)
        self._recorders = {node.name: monitor.recorder(node.name) for node in monitor.targets()}
        for recorder in self._recorders.values():
            recorder.sources.append(partial(self._hanging, recorder))

    def unmatched(self) -> list[str]:
        """Return the first 100 addresses that this process has called, and that match no target."""
        return sorted(self._unmatched.copy())

    def on_start(self, span: Span, parent_context: Context | None = None) -> None:  # noqa: ARG002
        """Remember a client span. Many instrumentations add its address only later."""
        if span.kind is not SpanKind.CLIENT:
            return
        span_id, scope = span.get_span_context().span_id, span.instrumentation_scope
        latest_id = self._latest_id.get()
        latest = self._open.get(latest_id)
        self._latest_id.set(span_id)
        self._open[span_id] = _OpenSpan(
            # Forget a span that the application drops without ending it.
            weakref.ref(span, lambda _: self._open.pop(span_id, None)),
            scope,
            outer_id=latest_id if latest and latest.scope != scope else 0,
            handled_id=id(sys.exception()),
            began=clock.monotonic(),
        )

    def on_end(self, span: ReadableSpan) -> None:
        """Record the result of a client span."""
        # A span ends while its exception propagates. Only that shows a SQLSTATE or a cancellation.
        error, context = sys.exception(), span.context
        with suppress(Exception):
            if context and (call := self._open.pop(context.span_id, None)):
                if self._latest_id.get() == context.span_id:
                    self._latest_id.set(call.outer_id)
                own_error = None if id(error) == call.handled_id else error
                self._record(context.span_id, call, span, own_error)

    def _record(
        self, span_id: int, call: _OpenSpan, span: ReadableSpan, error: BaseException | None
    ) -> None:
        outer = self._open.get(call.outer_id)
        attributes = _attributes(span)
        for route in self._match(span, attributes):
            result, label = _result(span, attributes, error, self._ignore)
            if outer and self._goes_to(outer, route.name):
                if result in (Result.OK, Result.SKIPPED):
                    # This may be only a first step, such as BEGIN. The outer span has the result.
                    continue
                outer.counted.add(route.name)
            if route.name in call.counted:
                continue
            if result is Result.OK and not route.suffices:
                # One member's success must not hide the loss of another.
                result = Result.IGNORED
            recorder = self._recorders[route.name]
            recorder.note_process()
            recorder.end(span_id, call.began, recorder.limits.slow_seconds, result, label)

    def _hanging(self, recorder: Recorder) -> list[tuple[int, float]]:
        """Return the id and the beginning of each slow call that is open in this process."""
        limit, pid = clock.monotonic() - recorder.limits.slow_seconds, os.getpid()
        calls = {
            span_id: call
            for span_id, call in self._open.copy().items()
            if call.began < limit and call.pid == pid and recorder.name not in call.counted
            if self._goes_to(call, recorder.name)
        }
        outer_ids = {call.outer_id for call in calls.values()}
        return [(span_id, calls[span_id].began) for span_id in calls.keys() - outer_ids]

    def _goes_to(self, call: _OpenSpan, name: str) -> bool:
        span = call.span()
        if span is None:
            return False
        return any(route.name == name for route in self._match(span, _attributes(span)))

    def _match(self, span: ReadableSpan, attributes: Attributes) -> list[Route]:
        """Return the routes for which a span counts. A bad URL or a broken `skip` gives none."""
        try:
            if _blocks_by_design(attributes) or self._skip(span):
                return []
            return self._cached_routes(*map(attributes.get, ADDRESS_ATTRIBUTES))
        except Exception:
            return []

    def _find_routes(self, *values: object) -> list[Route]:
        """Return the routes for the values of ADDRESS_ATTRIBUTES."""
        destination = _destination(dict(zip(ADDRESS_ATTRIBUTES, values, strict=True)))
        if destination is None:
            return []
        routes = self._routes.match(destination)
        if not routes and len(self._unmatched) < MAX_UNMATCHED:
            self._unmatched.add(str(destination))
        return routes


def _attributes(span: ReadableSpan) -> Attributes:
    """Return a plain dictionary. In the SDK's own mapping, each missing key costs an exception."""
    return cast("MappingProxyType[str, object]", span.attributes).copy()


def _attribute(attributes: Attributes, names: tuple[str, ...]) -> str:
    """Return the first of these attributes that a span has, or ""."""
    for name in names:
        if (value := attributes.get(name)) is not None:
            return str(value)
    return ""


def _destination(attributes: Attributes) -> Destination | None:
    url = urlsplit(_attribute(attributes, URL))
    if url.hostname:
        port = url.port or default_port(url.scheme)
        return Destination(address_of(url.hostname, port, url.scheme), path=url.path or "/")
    if not (host := _attribute(attributes, HOST)):
        return None
    system = _attribute(attributes, SYSTEM)
    port = read_port(_attribute(attributes, PORT)) or default_port(system)
    # PostgreSQL's namespace may be `database|schema`.
    database = _attribute(attributes, NAMESPACE).partition("|")[0]
    return Destination(address_of(host, port, system), database=database)


def _blocks_by_design(attributes: Attributes) -> bool:
    # The statement of a pipeline has one line for each command.
    return _attribute(attributes, SYSTEM) == "redis" and any(
        line.partition(" ")[0].upper() in BLOCKING_REDIS_COMMANDS
        for line in _attribute(attributes, STATEMENT).splitlines()
    )


def _result(
    span: ReadableSpan, attributes: Attributes, error: BaseException | None, ignore: Ignored
) -> tuple[Result, str]:
    """Return the result of a call, and the type or the status of its failure."""
    status = int(_attribute(attributes, STATUS) or 0)
    if status >= 500 or status == 429:
        return Result.FAILED, f"HTTP {status}"
    if status >= 400:
        # Even a 401 may concern only one user's token.
        return Result.IGNORED, ""
    if error is not None:
        if isinstance(error, Exception) and (span.status.is_ok or is_callers_fault(error)):
            return Result.IGNORED, ""
        return classify(error, ignore)
    if not span.status.is_ok:
        name = str(attributes.get("error.type", ""))
        is_class = all(part.isidentifier() for part in name.split("."))
        return Result.FAILED, name.rpartition(".")[2] if is_class else "an error"
    if _attribute(attributes, SYSTEM) and not _attribute(attributes, STATEMENT):
        # An empty pipeline, or SQLAlchemy's `connect` from a pool, succeeds without the server.
        return Result.SKIPPED, ""
    return Result.OK, ""

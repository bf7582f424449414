"""The pages of the monitor. Each is made from what is known, and never probes a dependency.

| page       | for         | content                                                               |
|------------|-------------|-----------------------------------------------------------------------|
| `/livez`   | Kubernetes  | always 200: a restart of the replica cannot repair a dependency       |
| `/readyz`  | Kubernetes  | `pass` or `warn` with 200, `fail` with 503                            |
| `/healthz` | programs    | health+json (docs/schemas/healthz-v1.json), always with 200           |
| `/metrics` | Prometheus  | OpenMetrics 1.0, or Prometheus's older text format                    |
| `/`        | people      | see `people`                                                          |
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING

from service_precheck.engine.state import State
from service_precheck.report.output import rfc3339, write_traceback

from .health import CONDITIONS, DOUBTFUL, DOWN, FAIL, PASS, UNKNOWN, UP, WARN, Dependency, Health

if TYPE_CHECKING:
    from prometheus_client import Metric

    # The texts of the labels, and a value for each of `SUFFIXES`.
    Row = tuple[tuple[str, ...], *tuple[float, ...]]
    # The type, the name, the meaning, the names of the labels, and the rows.
    Family = tuple[str, str, str, tuple[str, ...], list[Row]]

STATUS = {UP: PASS, DOUBTFUL: WARN, UNKNOWN: WARN, DOWN: FAIL}
REASONS = {
    200: "OK",
    400: "Bad Request",
    404: "Not Found",
    405: "Method Not Allowed",
    500: "Internal Server Error",
    503: "Service Unavailable",
}
PLAIN = "text/plain; charset=utf-8"
OPENMETRICS = "application/openmetrics-text"
# The ends of the names of series, for each type of metric.
SUFFIXES = {"gauge": ("",), "counter": ("_total",), "summary": ("_count", "_sum")}


def answer(request: bytes, health: Callable[[], Health]) -> bytearray:
    """Return the whole reply to an HTTP request."""
    method, path = understood(request)
    if not path:
        return _reply(method, 400, PLAIN, ["this is not an HTTP request\n"])
    if method not in ("GET", "HEAD"):
        return _reply(method, 405, PLAIN, ["only GET and HEAD are possible\n"])
    try:
        return _reply(method, *page(path, health, wants_openmetrics(request)))
    except Exception as error:
        # A defect in one page must not end the thread that serves all of them.
        write_traceback(error, in_attempt=False)
        return _reply(method, 500, PLAIN, ["service-precheck has a defect; see its log\n"])


def _reply(method: str, status: int, kind: str, parts: Iterable[str]) -> bytearray:
    # A page about a hundred dependencies has 100 KB. Each further copy would raise the peak memory of a sidecar.
    content = bytearray()
    for part in parts:
        content += part.encode("utf-8", "replace")
    allow = "Allow: GET, HEAD\r\n" if status == 405 else ""
    head = (
        f"HTTP/1.1 {status} {REASONS[status]}\r\nContent-Type: {kind}\r\n{allow}"
        f"Content-Length: {len(content)}\r\nCache-Control: no-store\r\nConnection: close\r\n\r\n"
    )
    if method == "HEAD":
        content.clear()
    content[:0] = head.encode()
    return content


def understood(request: bytes) -> tuple[str, str]:
    """Return the method and the path of a request, without its query. The path is empty if this is not a request."""
    line = request.partition(b"\r\n")[0].decode("latin-1").split(" ")
    if len(line) != 3 or not line[2].startswith("HTTP/1."):
        return "", ""
    method, target, _ = line
    if target.lower().startswith(("http://", "https://")):
        # The absolute form, which a client sends to a proxy. Servers must accept it, too (RFC 9112 section 3.2.2).
        target = f"/{target.partition('://')[2].partition('/')[2]}"
    return method, target.partition("?")[0]


def wants_openmetrics(request: bytes) -> bool:
    """Return True if the client prefers OpenMetrics to Prometheus's older text format."""
    return OPENMETRICS.encode() in request.lower()


def page(
    path: str, health: Callable[[], Health], openmetrics: bool = False
) -> tuple[int, str, Iterable[str]]:
    """Return the status and the type of a page, and the parts of its content."""
    if path == "/livez":
        return 200, PLAIN, ["pass\n"]
    if path == "/readyz":
        status = health().status
        return 503 if status == FAIL else 200, PLAIN, [f"{status}\n"]
    if path == "/healthz":
        return 200, "application/health+json", document(health())
    if path == "/metrics":
        kind = f"{OPENMETRICS}; version=1.0.0" if openmetrics else "text/plain; version=0.0.4"
        return 200, f"{kind}; charset=utf-8", exposition(health(), openmetrics)
    if path == "/":
        from .people import html

        return 200, "text/html; charset=utf-8", html(health())
    return 404, PLAIN, ["the pages are /, /livez, /readyz, /healthz and /metrics\n"]


def by_name(health: Health) -> dict[str, Dependency]:
    """Return the dependencies by their names. If two have the same name, the second one gets its whole target."""
    found: dict[str, Dependency] = {}
    for one in health.dependencies:
        found[one.state.target if one.state.name in found else one.state.name] = one
    return found


def document(health: Health) -> Iterator[str]:
    """Yield everything that is known as JSON, in the words of draft-inadarei-api-health-check-06."""
    from json import dumps as encode

    yield f'{{"status":"{health.status}","checks":{{'
    for place, (name, one) in enumerate(by_name(health).items()):
        yield f"{',' if place else ''}{encode(name)}:{encode([_check(one)])}"
    yield "}}\n"


def _check(one: Dependency) -> dict[str, object]:
    """Return the fields of a dependency. The draft defines `status`, `time` and `output`, and allows others."""
    fields: dict[str, object] = {"status": STATUS[one.condition]}
    if one.checked is not None:
        fields["time"] = rfc3339(one.checked)
    fields |= _reason(one.state)
    fields["condition"] = one.condition
    if one.since is not None:
        fields["since"] = rfc3339(one.since)
    fields["optional"] = one.state.optional
    if one.state.members:
        fields["members"] = [
            {"name": member.name, "ready": member.ready, **_reason(member)}
            for member in one.state.members
        ]
    return fields


def _reason(state: State) -> dict[str, object]:
    """Return why the last probe failed, and what to do about it. This is empty after a success."""
    verdict = state.verdict
    if verdict is None or verdict.ready:
        return {}
    reason: dict[str, object] = {"output": verdict.seen, "cause": verdict.cause}
    return reason | ({"hint": verdict.hint} if verdict.hint else {})


# The metrics of a dependency: type, name, meaning, the names of the labels, and the rows. The series are always the
# same, whatever the condition is, so that no alert loses its data. Only a new cause adds a series, which then stays.
METRICS: tuple[tuple[str, str, str, tuple[str, ...], Callable[[Dependency], list[Row]]], ...] = (
    (
        "gauge",
        "up",
        "1 if the application can use the dependency, 0 if it cannot or if this is not known.",
        (),
        lambda one: [((), int(one.usable is True))],
    ),
    (
        "gauge",
        "state",
        "1 for the current state, 0 for the others.",
        ("state",),
        lambda one: [((each,), int(each == one.condition)) for each in CONDITIONS],
    ),
    (
        "gauge",
        "cause",
        "1 for the reason why the last probe failed, 0 for the reasons of earlier failures.",
        ("cause",),
        lambda one: [((cause,), int(cause == one.cause)) for cause, _ in one.failures],
    ),
    (
        "counter",
        "probes",
        "The number of probes. The result is ready, or the cause of the failure.",
        ("result",),
        lambda one: [
            ((result,), count) for result, count in (("ready", one.successes), *one.failures)
        ],
    ),
    (
        "summary",
        "probe_seconds",
        "How long the probes took.",
        (),
        lambda one: [((), one.probes, round(one.seconds, 6))],
    ),
    (
        "gauge",
        "last_good_timestamp_seconds",
        "The time of the last successful probe in seconds since 1970, or 0 if there was none.",
        (),
        lambda one: [((), round(one.last_good or 0, 3))],
    ),
)


def families(health: Health) -> Iterator[Family]:
    """Yield all metrics with their rows."""
    ready = int(health.status != FAIL)
    yield "gauge", "precheck_ready", "1 if this replica is ready, 0 if not.", (), [((), ready)]
    known = by_name(health).items()
    for kind, name, meaning, labels, rows_of in METRICS:
        rows: list[Row] = [
            ((dependency, *texts), *values)
            for dependency, one in known
            for texts, *values in rows_of(one)
        ]
        yield kind, f"precheck_dependency_{name}", meaning, ("dependency", *labels), rows


def exposition(health: Health, openmetrics: bool) -> Iterator[str]:
    """Yield the lines of the page for Prometheus.

    In the older text format, the name of a counter includes its suffix. The unit and the end are comments there.
    """
    for kind, name, meaning, labels, rows in families(health):
        family = f"{name}_total" if kind == "counter" and not openmetrics else name
        yield f"# TYPE {family} {kind}\n"
        if name.endswith("_seconds"):
            yield f"# UNIT {family} seconds\n"
        yield f"# HELP {family} {meaning}\n"
        for texts, *values in rows:
            pairs = zip(labels, map(_escaped, texts), strict=True)
            inside = ",".join(f'{label}="{text}"' for label, text in pairs)
            for suffix, value in zip(SUFFIXES[kind], values, strict=True):
                yield f"{name}{suffix}{{{inside}}} {value}\n"
    yield "# EOF\n"


def _escaped(text: str) -> str:
    return text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")


def collected(health: Health) -> Iterator[Metric]:
    """Yield the metrics for prometheus_client."""
    from prometheus_client import core

    kinds = {
        "gauge": core.GaugeMetricFamily,
        "counter": core.CounterMetricFamily,
        "summary": core.SummaryMetricFamily,
    }
    for kind, name, meaning, labels, rows in families(health):
        unit = "seconds" if name.endswith("_seconds") else ""
        family = kinds[kind](name, meaning, labels=labels, unit=unit)
        for texts, *values in rows:
            family.add_metric(texts, *values)
        yield family

"""The endpoints of the monitor. They show known results, and never probe a dependency.

| path       | for        | content                                                         |
|------------|------------|-----------------------------------------------------------------|
| `/livez`   | programs   | always 200: it shows only that the monitor answers              |
| `/readyz`  | Kubernetes | `pass` or `warn` with 200, `fail` with 503                      |
| `/healthz` | programs   | health+json (docs/schemas/healthz-v1.json), always with 200     |
| `/metrics` | Prometheus | see `metrics`                                                   |
| `/`        | people     | see `status_page`                                               |
"""

import json
from collections.abc import Callable
from dataclasses import dataclass
from http import HTTPStatus

from service_precheck.engine.state import State
from service_precheck.report.output import rfc3339

from .headline import headline
from .health import Condition, Dependency, Health, Status

PROBE_PATHS = ("/livez", "/readyz")
# These show the servers' errors.
DETAILED_PATHS = ("/", "/healthz")
LARGE_PATHS = (*DETAILED_PATHS, "/metrics")
STATUS_BY_CONDITION = {
    Condition.UP: Status.PASS,
    Condition.DOUBTFUL: Status.WARN,
    Condition.DEGRADED: Status.WARN,
    Condition.UNKNOWN: Status.WARN,
    Condition.DOWN: Status.FAIL,
}


@dataclass(frozen=True)
class Reply:
    """The reply to an HTTP request."""

    status: HTTPStatus
    body: bytes
    content_type: str = "text/plain; charset=utf-8"

    @property
    def headers(self) -> list[tuple[str, str]]:
        """The names and values of the headers."""
        return [
            ("Content-Type", self.content_type),
            ("Content-Length", str(len(self.body))),
            ("Cache-Control", "no-store"),
        ]


def reply_for(path: str, health: Callable[[], Health], *, openmetrics: bool = False) -> Reply:
    """Return the reply of an endpoint. `openmetrics` is True if the client accepts that format."""
    match path:
        case "/livez":
            return Reply(HTTPStatus.OK, b"pass\n")
        case "/readyz":
            status = health().status
            code = HTTPStatus.SERVICE_UNAVAILABLE if status == Status.FAIL else HTTPStatus.OK
            return Reply(code, f"{status}\n".encode())
        case "/healthz":
            return Reply(HTTPStatus.OK, _healthz(health()), "application/health+json")
        case "/metrics":
            from .metrics import exposition  # noqa: PLC0415 loads prometheus_client

            return Reply(HTTPStatus.OK, *exposition(health(), openmetrics=openmetrics))
        case "/":
            from .status_page import render  # noqa: PLC0415 loads Jinja2

            body = render(health()).encode(errors="replace")
            return Reply(HTTPStatus.OK, body, "text/html; charset=utf-8")
    return Reply(
        HTTPStatus.NOT_FOUND, b"the endpoints are /, /livez, /readyz, /healthz and /metrics\n"
    )


def _healthz(health: Health) -> bytes:
    """Return all results in the format of draft-inadarei-api-health-check-06."""
    checks = {name: [_check(dependency)] for name, dependency in health.by_name().items()}
    document: dict[str, object] = {
        "status": health.status,
        "severity": health.severity,
        "output": headline(health),
    }
    requests = health.requests
    if requests.total or requests.totals.calls:
        document["requests"] = {
            "status": Status.FAIL if requests.are_failing else Status.PASS,
            "total": requests.total,
            "failed": requests.failed,
            "stalled": requests.stalled,
        }
    document["checks"] = checks
    return json.dumps(document, separators=(",", ":")).encode() + b"\n"


def _check(dependency: Dependency) -> dict[str, object]:
    """Return the fields of a dependency. The draft defines `status`, `time`, `output`, `links`."""
    state, calls = dependency.state, dependency.calls
    counts = {"recent": calls.recent, "failed": calls.failed, "hanging": calls.hanging}
    members = [{"name": part.name, "ready": part.ready, **_reason(part)} for part in state.members]
    fields = {
        "status": STATUS_BY_CONDITION[dependency.condition],
        "time": None if dependency.checked is None else rfc3339(dependency.checked),
        **_reason(state),
        **({"output": dependency.message} if dependency.degradation else {}),
        "login_unchecked": state.login_unchecked or None,
        "condition": dependency.condition,
        "since": None if dependency.since is None else rfc3339(dependency.since),
        "optional": state.optional,
        "urgency": dependency.urgency,
        "severity": dependency.severity,
        "description": dependency.description or None,
        "links": {"runbook": dependency.runbook} if dependency.runbook else None,
        "calls": counts if calls.totals.calls or calls.hanging else None,
        "members": members or None,
    }
    return {name: value for name, value in fields.items() if value is not None}


def _reason(state: State) -> dict[str, object]:
    """Return why the last probe failed, and a hint. This is empty after a success."""
    verdict = state.verdict
    if verdict is None or verdict.ready:
        return {}
    reason: dict[str, object] = {"output": verdict.seen, "cause": verdict.cause}
    return reason | ({"hint": verdict.hint} if verdict.hint else {})

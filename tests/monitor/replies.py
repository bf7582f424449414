"""A sample of results, and ways to get the endpoints' replies without a socket."""

import contextlib
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any
from wsgiref.util import setup_testing_defaults
from wsgiref.validate import validator

import jsonschema

from service_precheck.core.causes import Cause
from service_precheck.monitor.calls import Totals
from service_precheck.monitor.health import CallCounts, Condition, Dependency, Health, Urgency
from tests.monitor.connections import (
    exchange,
)
from tests.report import states

ROOT = Path(__file__).parents[2]
SCHEMA = json.loads((ROOT / "docs/schemas/healthz-v1.json").read_text())
VALIDATOR = jsonschema.Draft202012Validator(SCHEMA)
UNUSUAL = 'a "b" \\n \n é 😀 {x="y"}'
HINT = "look at its log"
DEPENDENCIES = (
    Dependency(
        states.leaf("db"), Condition.UP, False, 1e9, 1e9 - 60, 1e9, 12, ((Cause.REFUSED, 2),), 0.5
    ),
    Dependency(
        states.leaf("cache", Cause.REFUSED, "cache:6379 refused", hint=HINT, optional=True),
        *(
            Condition.DOWN,
            False,
            1e9,
            1e9 - 5,
            None,
            3,
            ((Cause.NO_REPLY, 1), (Cause.REFUSED, 2)),
            1.25,
        ),
        urgency=Urgency.WEAK,
        description="Sessions",
        runbook="https://wiki/cache",
        calls=CallCounts(9, 6, 2, Totals(100, 7, 2.5)),
    ),
    Dependency(
        states.group("any(a, b)", states.leaf("a", Cause.REFUSED, "no"), states.leaf("b")),
        *(Condition.DOUBTFUL, True, 1e9, None, 1e9, 1),
    ),
    Dependency(states.unchecked(UNUSUAL), Condition.UNKNOWN),
)
HEALTH = Health(DEPENDENCIES, was_ready=True)


def fetch(port: int, path: str, host: str = "127.0.0.1") -> tuple[int, bytes]:
    """Return the status and the body of a response."""
    return exchange(
        port, f"GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n".encode()
    )


Write = Callable[[bytes], object]


def call(app: Callable[..., Any], path: str, method: str = "GET", prefix: str = "") -> object:
    """Return the status and the body of a WSGI application's reply.

    Check that both follow PEP 3333.
    """
    environ: dict[str, Any] = {"PATH_INFO": path, "SCRIPT_NAME": prefix, "QUERY_STRING": ""}
    environ["REQUEST_METHOD"] = method
    setup_testing_defaults(environ)
    started: list[str] = []

    def start_response(status: str, headers: object, exc_info: object = None) -> Write:
        started.append(status)
        return lambda data: None

    reply: Any = validator(app)(environ, start_response)
    with contextlib.closing(reply):
        return started[0], b"".join(reply)

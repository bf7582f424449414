"""Counts the application's own requests and tasks, in a window like that for calls.

A request ends when its response begins, so a stream may last for ever.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from .calls import REQUESTS, CallLimits, Result, Tally, failures
from .health import Requests
from .pulse import Pulse
from .tracking import OK, OpenCalls, Recorder
from .trouble import find_trouble

# This key in a WSGI environment or an ASGI scope shows that an outer middleware counts the request.
COUNTED = "service_precheck.counted"
PROBE_AGENTS = ("kube-probe/", "ELB-HealthChecker/", "GoogleHC/")
# The start of a probe's path. django-health-check suggests `ht`.
PROBE_PATH = re.compile(
    r"(/api|/v\d+|/-)*/_*(health(z|[-_]?check)?|ht|livez|liveness|readyz|readiness|metrics)(/|$)"
)

# The id of a request, when it began, and its slow limit.
OpenRequest = tuple[int, float, float]


class RequestRecorder(Recorder):
    """The requests and tasks of this process. It records no path and no error."""

    def __init__(self, limits: CallLimits) -> None:
        super().__init__(REQUESTS, limits, Pulse())
        self._has_one_thread = False

    def reset(self) -> None:
        """Forget the requests and the loop of an earlier start, or of the parent process."""
        super().reset()
        self.pulse.watch(None)

    def accepts(self, environ: Mapping[str, Any]) -> bool:
        """Return True if a WSGI request should count. Note whether it occupies the process."""
        self._has_one_thread = not environ.get("wsgi.multithread", True)
        if COUNTED in environ:
            return False
        return not is_probe(environ.get("PATH_INFO", ""), environ.get("HTTP_USER_AGENT", ""))

    def open(self) -> OpenRequest:
        """Record that a request begins."""
        return *self.begin(self.limits.slow_seconds), self.limits.slow_seconds

    def open_task(self, slow: float) -> OpenRequest:
        """Record that a task begins. It occupies a worker, so a single stall is enough."""
        self._has_one_thread = True
        return *self.begin(slow), slow

    def close(self, request: OpenRequest, result: Result) -> None:
        """Record the result of a request."""
        _, began, _ = request
        if result is Result.CANCELLED and self._last_success > began:
            # The application still answers, so the client has merely left, as from a long poll.
            result = Result.IGNORED
        self.end(*request, result)

    def answer(self, request: OpenRequest, status: int) -> None:
        """Record that the response begins, with this HTTP status."""
        self.close(request, OK if status < 500 else Result.FAILED)

    def abort(self, request: OpenRequest, error: BaseException) -> None:
        """Record that a request has raised an exception instead of a response."""
        # Starlette raises ClientDisconnect if the client leaves during an upload.
        if type(error).__name__ == "ClientDisconnect":
            self.close(request, Result.SKIPPED)
        elif isinstance(error, Exception):
            self.close(request, Result.FAILED)
        else:
            self.close(request, Result.CANCELLED)

    def tally(self) -> Tally | None:
        """Return the requests so far, or None if none has ended or stalled."""
        self.pulse.send()
        tally = super().tally()
        if tally is None or not tally.hanging:
            return tally
        is_blocked = self._has_one_thread or self.pulse.blocked_since() is not None
        return replace(tally, is_blocked=is_blocked)

    def _open_calls(self) -> OpenCalls:
        requests, blocked_since = self._open.copy(), self.pulse.blocked_since()
        if requests or blocked_since is None:
            return requests
        # No request can reach us. Count one for those that wait.
        return {0: (blocked_since, self.limits.slow_seconds)}

    def _is_excused(self, began: float, ended: float) -> bool:  # noqa: ARG002
        # A blocked loop is the application's own fault.
        return False


def is_probe(path: str, agent: str) -> bool:
    """Return True for a health probe. Its result shows nothing about the users' requests."""
    return agent.startswith(PROBE_AGENTS) or PROBE_PATH.match(path) is not None


def weigh_requests(before: Requests, tally: Tally, limits: CallLimits, now: float) -> Requests:
    """Return the numbers of the requests of all workers, and whether too many fail."""
    tally = tally.since(before.outage_ended)
    stalled = set(tally.hanging)
    ended = [call for call in tally.window(limits, now) if call not in stalled]
    return replace(
        before,
        total=len(ended) + len(stalled),
        failed=len(failures(ended)),
        stalled=len(stalled),
        totals=tally.totals,
        trouble=find_trouble(before.trouble, tally, limits, now),
    )

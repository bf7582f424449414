"""Counts the application's own requests and tasks, in a window like that for calls.

A request ends when its response begins, so a stream may last for ever. Its clock stops while the
application waits for the client, so no client can cause a stall.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from service_precheck.system import clock

from .calls import REQUESTS, CallLimits, Result, Tally, failures, slow_successes
from .failure_rules import summarize_failures
from .health import Requests
from .loop_watchdog import LoopWatchdog
from .tracking import OpenCalls, Recorder

# This key in a WSGI environment or an ASGI scope shows that an outer middleware counts the request.
COUNTED = "service_precheck.counted"
READ_METHODS = frozenset(("read", "read1", "readinto", "readline", "readlines"))
PROBE_AGENTS = ("kube-probe/", "ELB-HealthChecker/", "GoogleHC/")
# The start of a probe's path. django-health-check suggests `ht`.
PROBE_PATH = re.compile(
    r"(/api|/v\d+|/-)*/_*(health(z|[-_]?check)?|ht|livez|liveness|readyz|readiness|metrics)(/|$)"
)


@dataclass(slots=True)
class OpenRequest:
    """A request or a task, with its slow limit.

    began: the `monotonic()` time of its start, plus the length of all pauses.
    paused: the time at which the current pause began, or None.
    """

    id: int
    began: float
    slow: float
    paused: float | None = None
    is_closed: bool = False


class RequestRecorder(Recorder):
    """The requests and tasks of this process. It records no path and no error."""

    def __init__(self, limits: CallLimits) -> None:
        super().__init__(REQUESTS, limits, LoopWatchdog())
        self._has_one_thread = False

    def reset(self) -> None:
        """Forget the requests and the loop of an earlier start, or of the parent process."""
        super().reset()
        self.watchdog.watch(None)

    def accepts(self, environ: Mapping[str, Any]) -> bool:
        """Return True if a WSGI request should count. Note whether it occupies the process."""
        self._has_one_thread = not environ.get("wsgi.multithread", True)
        if COUNTED in environ or environ.get("HTTP_UPGRADE", "").lower() == "websocket":
            return False
        return self.counts(environ.get("PATH_INFO", ""), environ.get("HTTP_USER_AGENT", ""))

    def counts(self, path: str, agent: str) -> bool:
        """Return False for a health probe, and for a path that the user has excluded."""
        return not is_probe(path, agent) and not path.startswith(self.limits.exclude_paths)

    def open(self) -> OpenRequest:
        """Record that a request begins."""
        return OpenRequest(*self.begin(self.limits.slow_seconds), self.limits.slow_seconds)

    def open_task(self, slow: float) -> OpenRequest:
        """Record that a task begins. It occupies a worker, so a single stall is enough."""
        self._has_one_thread = True
        return OpenRequest(*self.begin(slow), slow)

    def pause(self, request: OpenRequest) -> None:
        """Stop the clock of a request, because the application is waiting for the client."""
        if self._open.pop(request.id, None):
            request.paused = clock.monotonic()

    def resume(self, request: OpenRequest) -> None:
        """Let the clock of a paused request run again."""
        paused, request.paused = request.paused, None
        if paused is not None:
            request.began += clock.monotonic() - paused
            self._open[request.id] = request.began, request.slow
            # Another thread or task may have closed the request, even just now.
            if request.is_closed:
                self._open.pop(request.id, None)

    def close(self, request: OpenRequest, result: Result) -> None:
        """Record the result of a request. Further calls do nothing."""
        if request.is_closed:
            return
        request.is_closed = True
        if request.paused is not None:
            self.resume(request)
        if result is Result.CANCELLED and self._last_success > request.began:
            # The application still answers, so the client has merely left, as from a long poll.
            result = Result.IGNORED
        self.end(request.id, request.began, request.slow, result)

    def answer(self, request: OpenRequest, status: int) -> None:
        """Record that the response begins, with this HTTP status."""
        self.close(request, Result.OK if status < 500 else Result.FAILED)

    def abort(self, request: OpenRequest, error: BaseException) -> None:
        """Record that a request has raised an exception instead of a response."""
        self.close(request, Result.FAILED if isinstance(error, Exception) else Result.CANCELLED)

    def tally(self) -> Tally | None:
        """Return the requests so far, or None if none has ended or stalled."""
        self.watchdog.send()
        tally = super().tally()
        if tally is None or not tally.hanging:
            return tally
        is_blocked = self._has_one_thread or self.watchdog.blocked_since() is not None
        return replace(tally, is_blocked=is_blocked)

    def _open_calls(self) -> OpenCalls:
        requests, blocked_since = self._open.copy(), self.watchdog.blocked_since()
        if requests or blocked_since is None:
            return requests
        # No request can reach us. Count one for those that wait.
        return {0: (blocked_since, self.limits.slow_seconds)}

    def _is_ignored(self, began: float, ended: float) -> bool:  # noqa: ARG002
        # A blocked loop is the application's own fault.
        return False


class Upload:
    """Replaces `wsgi.input`, and pauses a request while the application reads its body.

    request: the request, once a middleware counts it.
    """

    def __init__(
        self, stream: object, recorder: RequestRecorder, request: OpenRequest | None = None
    ) -> None:
        self._stream = stream
        self._recorder = recorder
        self.request = request

    def __getattr__(self, name: str) -> Any:  # noqa: ANN401 each server has its own class
        # Frameworks test whether the server's stream has optional methods, such as `readinto`.
        attribute = getattr(object.__getattribute__(self, "_stream"), name)
        return partial(self._read, attribute) if name in READ_METHODS else attribute

    def __iter__(self) -> Upload:
        return self

    def __next__(self) -> bytes:
        line: bytes = self.readline()
        if not line:
            raise StopIteration
        return line

    def _read(self, method: Callable[..., object], *args: object, **kwargs: object) -> object:
        request = self.request
        if request is None:
            return method(*args, **kwargs)
        self._recorder.pause(request)
        try:
            return method(*args, **kwargs)
        except BaseException:
            # The client has left or was too slow. An error response is not the application's fault.
            self._recorder.close(request, Result.SKIPPED)
            raise
        finally:
            self._recorder.resume(request)


def is_probe(path: str, agent: str) -> bool:
    """Return True for a health probe. Its result shows nothing about the users' requests."""
    return agent.startswith(PROBE_AGENTS) or PROBE_PATH.match(path) is not None


def weigh_requests(before: Requests, tally: Tally, limits: CallLimits, now: float) -> Requests:
    """Return the numbers of the requests of all workers, and whether too many fail."""
    tally = tally.after_outage(before.outage_ended, now)
    stalled = set(tally.hanging)
    ended = [call for call in tally.window(limits, now) if call not in stalled]
    return replace(
        before,
        total=len(ended) + len(stalled),
        failed=len(failures(ended)),
        stalled=len(stalled),
        slow=len(slow_successes(ended)),
        totals=tally.totals,
        failure_summary=summarize_failures(before.failure_summary, tally, limits, now),
    )

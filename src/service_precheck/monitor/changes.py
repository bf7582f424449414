"""Reports the changes of dependencies to the log, and to functions of the application."""

import logging
import sys
import threading
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import ready
from service_precheck.engine.state import State
from service_precheck.report import suffix, words
from service_precheck.system import threads

from .health import Condition, Dependency, Severity

MAX_WAITING_CHANGES = 1000


@dataclass(frozen=True)
class Event:
    """A dependency has a new condition, or fails with a new cause. No field contains a secret.

    condition: `up`, `degraded`, `down` or `unknown`.
    previous: the condition before, which is `unknown` at the start.
    severity: that of this dependency: `ok`, `minor`, `major` or `outage`.
    message: the reason, in one sentence without a full stop.
    cause: why the last probe failed, or None if it succeeded.
    """

    name: str
    condition: Condition
    previous: Condition
    severity: Severity
    message: str
    cause: Cause | None
    time: datetime
    description: str
    runbook: str

    @classmethod
    def of(cls, dependency: Dependency) -> Event:
        """Return the last change of a dependency."""
        *earlier, change = dependency.changes
        return cls(
            dependency.state.name,
            change.condition,
            earlier[-1].condition if earlier else Condition.UNKNOWN,
            dependency.severity,
            change.seen,
            change.cause,
            datetime.fromtimestamp(change.at, UTC),
            dependency.description,
            dependency.runbook,
        )


class Listener[T]:
    """Passes changes to a function, in order and in another thread, since it may block or fail.

    If no thread can start, the changes wait for `deliver`. Only an `urgent` listener, such as the
    log, then runs in the caller's thread.
    """

    def __init__(self, function: Callable[[T], object], *, urgent: bool = False) -> None:
        self._function = function
        self._is_urgent = urgent
        self.reset()

    def reset(self) -> None:
        """Forget the changes of an earlier start, or of the parent process."""
        # If the function never returns, forget the oldest changes.
        self._waiting: deque[T] = deque(maxlen=MAX_WAITING_CHANGES)
        self._calling = threading.Lock()

    def notify(self, change: T) -> None:
        """Call the function soon. Any thread may call this."""
        self._waiting.append(change)
        if not self.deliver() and self._is_urgent:
            self._call()

    def deliver(self) -> bool:
        """Start a thread for the waiting changes if necessary. Return False if none can start."""
        try:
            if self._waiting and not self._calling.locked():
                threads.spawn(self._call, "changed")
        except RuntimeError:
            return False
        return True

    def _call(self) -> None:
        waiting, calling = self._waiting, self._calling
        # If another thread is calling the function, it also takes the new change.
        while waiting and calling.acquire(blocking=False):
            try:
                while waiting:
                    self._function(waiting.popleft())
            except BaseException:
                sys.excepthook(*sys.exc_info())
            finally:
                calling.release()


def state_of(dependency: Dependency) -> State:
    """Return the state for the application. A degraded dependency is ready, with its reason."""
    if not dependency.degradation:
        return dependency.state
    return dependency.state.replace(ready=True, verdict=ready(dependency.message))


def _with_fields(state: State) -> str:
    """Return the line about a dependency with the fields that `precheck why` reads."""
    fields = suffix.location(state)
    if state.optional and state.cause:
        fields[suffix.OPTIONAL] = "true"
    return suffix.with_fields(words.line(state), words.name(state), fields)


def described(dependency: Dependency, line: Callable[[State], str] = _with_fields) -> list[str]:
    """Return lines with the new condition of a dependency, the reason, and hints."""
    state = dependency.state
    verdicts = (leaf.verdict for leaf in words.leaves((state,)))
    hints = (f"  hint: {verdict.hint}" for verdict in verdicts if verdict and verdict.hint)
    lines = [f"{dependency.condition}: {line(state_of(dependency))}", *hints]
    if dependency.runbook and not dependency.is_up:
        lines.append(f"  runbook: {dependency.runbook}")
    return lines


def log_change(dependency: Dependency) -> None:
    """Log a change. Even a recovery is a warning, because Python hides lower levels by default."""
    # Some formatters take the braces around the fields for a template.
    for line in described(dependency, words.line):
        warn(line)


def warn(line: str, level: int = logging.WARNING) -> None:
    """Write a line to the application's log."""
    logger = logging.getLogger("service_precheck")
    # By default, `dictConfig` disables all loggers that exist. Ours exists after an early outage.
    logger.disabled = False
    logger.log(level, "%s", line)

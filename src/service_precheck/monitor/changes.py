"""Reports the changes of dependencies to the log, or to a function of the application."""

from __future__ import annotations

import logging
import sys
import threading
from collections import deque
from collections.abc import Callable

from service_precheck.report import words
from service_precheck.system import threads

from .health import Dependency

MAX_WAITING_CHANGES = 1000


class Listener:
    """Passes changes to a function, in order and in another thread, since it may block or fail."""

    def __init__(self, function: Callable[[Dependency], None]) -> None:
        self._function = function
        # If the function never returns, forget the oldest changes.
        self._waiting: deque[Dependency] = deque(maxlen=MAX_WAITING_CHANGES)
        self._calling = threading.Lock()

    def notify(self, dependency: Dependency) -> None:
        """Call the function soon. Any thread may call this."""
        self._waiting.append(dependency)
        try:
            threads.spawn(self._call, "changed")
        except RuntimeError:
            self._call()

    def _call(self) -> None:
        # If another thread is calling the function, it also takes the new change.
        while self._waiting and self._calling.acquire(blocking=False):
            try:
                while self._waiting:
                    self._function(self._waiting.popleft())
            except BaseException:
                sys.excepthook(*sys.exc_info())
            finally:
                self._calling.release()


def described(dependency: Dependency) -> list[str]:
    """Return lines with the new condition of a dependency, the reason, and hints."""
    state = dependency.state
    verdicts = (leaf.verdict for leaf in words.leaves((state,)))
    hints = (f"  hint: {verdict.hint}" for verdict in verdicts if verdict and verdict.hint)
    return [f"{dependency.condition}: {words.line(state)}", *hints]


def log_change(dependency: Dependency) -> None:
    """Log a change. Even a recovery is a warning, because Python hides lower levels by default."""
    for line in described(dependency):
        warn(line)


def warn(line: str) -> None:
    """Write a line to the application's log."""
    logger = logging.getLogger("service_precheck")
    # By default, `dictConfig` disables all loggers that exist. Ours exists after an early outage.
    logger.disabled = False
    logger.warning("%s", line)

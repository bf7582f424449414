"""Records the calls of this process in memory.

This code runs inside the application's calls, so only its two hooks may take a lock or do I/O. It
relies on the atomic operations of `deque` and `dict`. Without the GIL, the totals may miss a few
calls.
"""

import asyncio
import functools
import inspect
import itertools
import os
import secrets
import threading
from collections import deque
from collections.abc import Awaitable, Callable, Iterable
from concurrent.futures import CancelledError
from contextlib import suppress
from types import CoroutineType
from typing import Any, cast

from service_precheck.catalogue.faults import is_rejected_write
from service_precheck.core.text import escaped
from service_precheck.system import clock

from .calls import MAX_WINDOW_CALLS, Call, CallLimits, Result, Tally, Totals, newest
from .checks import is_async
from .loop_watchdog import BLOCKED_SECONDS, LoopWatchdog

# The exceptions that are not the dependency's fault: their classes, or a test for them.
Ignored = type[BaseException] | tuple[type[BaseException], ...] | Callable[[Exception], bool]
# For each id: when the call began, and its slow limit.
OpenCalls = dict[int, tuple[float, float]]

# Further calls count only when they end.
MAX_OPEN_CALLS = 10_000
MAX_ERROR_LENGTH = 80
EARLY_CALLS = 100
# A cancelled call has hung if it has used this share of its slow limit. By default, this includes
# a caller's timeout of one second.
HUNG_SHARE = 0.15


class Recorder:
    """The calls of this process to one dependency.

    sources: functions that return the id and the beginning of each open call that `begin` has not
        seen. The monitor calls them four times a second. They must not block or raise.
    on_first_call: runs once in each process, so that a forked child can join the monitor.
    after_early_call: runs after each of the first calls, if the process may end without notice.
    """

    def __init__(self, name: str, limits: CallLimits, watchdog: LoopWatchdog | None = None) -> None:
        self.name = name
        self.limits = limits
        self.watchdog = watchdog or LoopWatchdog()
        self.sources: list[Callable[[], Iterable[tuple[int, float]]]] = []
        self.on_first_call: Callable[[], None] = lambda: None
        self.after_early_call: Callable[[], None] | None = None
        self._pid = 0
        self.reset()

    def reset(self) -> None:
        """Forget the calls of an earlier start, or of the parent process."""
        self._ids = itertools.count(secrets.randbits(60))
        self._open: OpenCalls = {}
        # The fields of each `Call`. A plain tuple is much quicker to build.
        self._recent: deque[tuple[int, float, float, Result, str, bool]] = deque(
            maxlen=self.limits.window_calls
        )
        self._rejected: deque[Call] = deque(maxlen=self.limits.failures)
        self._calls = self._failed = 0
        self._seconds = self._last_success = 0.0

    def note_process(self) -> None:
        """Run `on_first_call`, unless this process has already made a call."""
        if self._pid != os.getpid():
            self._pid = os.getpid()
            self.on_first_call()

    def begin(self, slow: float) -> tuple[int, float]:
        """Record that a call begins, with its slow limit. Return its id and the time."""
        self.note_process()
        call_id, began = next(self._ids), clock.monotonic()
        if len(self._open) < MAX_OPEN_CALLS:
            self._open[call_id] = began, slow
        return call_id, began

    def end(self, call_id: int, began: float, slow: float, result: Result, error: str = "") -> None:
        """Record that a call has ended. `error` names the type of a failure, never its text."""
        ended = clock.monotonic()
        self._open.pop(call_id, None)
        seconds = ended - began
        if result is Result.OK or result is Result.IGNORED:
            if result is Result.OK and began > self._last_success:
                self._last_success = began
        elif result is not Result.SKIPPED and self._counts_as_failure(result, began, ended, slow):
            error = escaped(error, MAX_ERROR_LENGTH)
            if result is Result.REJECTED:
                self._rejected.append(Call(call_id, began, ended, result, error))
            result = Result.FAILED
            self._failed += 1
        else:
            return
        self._calls += 1
        self._seconds += seconds
        self._recent.append((call_id, began, ended, result, error, seconds > slow))
        if self.after_early_call and self._calls <= EARLY_CALLS:
            self.after_early_call()

    def tally(self) -> Tally | None:
        """Return the calls so far, or None if no call has ended or hangs."""
        now, open_calls = clock.monotonic(), self._open_calls()
        hanging = [
            Call(call_id, began, began + slow, Result.FAILED, is_slow=True)
            for call_id, (began, slow) in open_calls.items()
            if now - began > slow
        ]
        if not (self._calls or hanging):
            return None
        # Read these in one step, so that they describe the same calls.
        totals, recent = (self._calls, self._failed, self._seconds), self._recent.copy()
        return Tally(
            self.name,
            tuple(itertools.starmap(Call, recent)),
            newest(hanging, MAX_WINDOW_CALLS),
            self._last_success,
            Totals(*totals),
            tuple(self._rejected.copy()),
        )

    def _open_calls(self) -> OpenCalls:
        if self.watchdog.blocked_since() is not None:
            # The replies may have arrived long ago.
            return {}
        calls = self._open.copy()
        for source in self.sources:
            calls |= {key: (began, self.limits.slow_seconds) for key, began in source()}
        resumed = self.watchdog.resumed
        return {key: (max(began, resumed), slow) for key, (began, slow) in calls.items()}

    def _counts_as_failure(self, result: Result, began: float, ended: float, slow: float) -> bool:
        if result is Result.REJECTED:
            return True
        if self._is_ignored(began, ended):
            return False
        return result is not Result.CANCELLED or ended - began > HUNG_SHARE * slow

    def _is_ignored(self, began: float, ended: float) -> bool:
        """Return True if a blocked loop may have used up the time of a failed call."""
        return began < self.watchdog.resumed and ended < self.watchdog.resumed + BLOCKED_SECONDS


class Tracker:
    """Records a block or a function as a call. `Monitor.track` returns it."""

    __slots__ = ("_ignore", "_open", "_recorder", "_slow")

    def __init__(self, recorder: Recorder, ignore: Ignored, slow: float) -> None:
        self._recorder = recorder
        self._ignore = ignore
        self._slow = slow
        # The open calls. If blocks share this object, the later ones note their task or thread.
        self._open: list[tuple[tuple[int, float], object]] = []

    def __enter__(self) -> None:
        self._open.append((self._recorder.begin(self._slow), _owner() if self._open else None))

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        call_id, began = self._open.pop()[0] if len(self._open) == 1 else self._take_own()
        if error is None:
            self._recorder.end(call_id, began, self._slow, Result.OK)
        else:
            self._recorder.end(call_id, began, self._slow, *classify(error, self._ignore))

    async def __aenter__(self) -> None:
        self.__enter__()

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self.__exit__(kind, error, traceback)

    def __call__[Function: Callable[..., Any]](self, function: Function) -> Function:
        """Return a function that records each call. Raises TypeError for a generator."""
        original = inspect.unwrap(function)
        if inspect.isgeneratorfunction(original) or inspect.isasyncgenfunction(original):
            raise TypeError("track cannot decorate a generator; write `with ...track()` inside it")

        async def tracked_async(*args: object, **kwargs: object) -> object:
            with self._copy():
                return await function(*args, **kwargs)

        def tracked(*args: object, **kwargs: object) -> object:
            call_id, began = self._recorder.begin(self._slow)
            try:
                result = function(*args, **kwargs)
            except BaseException as error:
                self._recorder.end(call_id, began, self._slow, *classify(error, self._ignore))
                raise
            if type(result) is CoroutineType:
                # The real call begins when somebody awaits the result.
                self._recorder.end(call_id, began, self._slow, Result.SKIPPED)
                return self._await(result)
            self._recorder.end(call_id, began, self._slow, Result.OK)
            return result

        wrapper = tracked_async if is_async(function) else tracked
        return cast("Function", functools.wraps(function)(wrapper))

    async def _await(self, call: Awaitable[object]) -> object:
        with self._copy():
            return await call

    def _take_own(self) -> tuple[int, float]:
        """Remove the call of this task or thread, or else the oldest one."""
        me = _owner()
        for call, owner in self._open[::-1]:
            if owner == me:
                # Another thread may have taken it.
                with suppress(ValueError):
                    self._open.remove((call, owner))
                    return call
        return self._open.pop(0)[0]

    def _copy(self) -> Tracker:
        return Tracker(self._recorder, self._ignore, self._slow)


def _owner() -> object:
    try:
        return asyncio.current_task()
    except RuntimeError:
        return threading.get_ident()


def classify(error: BaseException, ignore: Ignored) -> tuple[Result, str]:
    """Return the result of a call that has raised an exception, and the name of its error."""
    # asyncio, trio and gevent cancel with classes that do not derive from Exception.
    if not isinstance(error, Exception) or isinstance(error, CancelledError):
        return Result.CANCELLED, ""
    # A broken test must not replace the application's exception.
    with suppress(Exception):
        if isinstance(error, ignore) if isinstance(ignore, type | tuple) else ignore(error):
            return Result.IGNORED, ""
        if is_rejected_write(error):
            return Result.REJECTED, type(error).__name__
    return Result.FAILED, type(error).__name__


def require_ignored(ignore: object) -> None:
    """Raise TypeError unless an argument has the type `Ignored`."""
    if isinstance(ignore, type):
        is_valid = issubclass(ignore, BaseException)
    elif isinstance(ignore, tuple):
        is_valid = all(isinstance(kind, type) for kind in ignore)
    else:
        is_valid = callable(ignore)
    if not is_valid:
        raise TypeError("ignore must be an exception class, a tuple of them, or a function")

"""The library: `wait`, `wait_async` and `check`, on the gate's engine.

They work in any thread, install no signal handler and print nothing. They run attempts in daemon threads.
When the call returns, idle threads end at once, and busy threads end after their current attempt. Mistakes
in the input raise `OperatorError` before the first probe.
"""

from __future__ import annotations

import atexit
import os
import sys
from collections.abc import Callable
from types import FrameType

from service_precheck.core.errors import Masked, Mistake, OperatorError, PrecheckError
from service_precheck.core.verdict import Verdict
from service_precheck.engine.gate import Gate
from service_precheck.engine.state import ExitStatus, Outcome, State
from service_precheck.engine.workers import Workers
from service_precheck.report.words import reasons, sentence
from service_precheck.system import clock, signals, threads
from service_precheck.targets.grammar import Group, parse_all

__all__ = [
    "DependencyError",
    "DependencyFailed",
    "Mistake",
    "OperatorError",
    "Outcome",
    "PrecheckError",
    "State",
    "Verdict",
    "WaitTimeout",
    "check",
    "wait",
    "wait_async",
]

# When the program exits, wait at most this many seconds for threads that are about to end.
FAREWELL = 0.2


class DependencyError(PrecheckError):
    """Raised when a dependency is not ready. The message says which dependency blocks, and why.

    `outcome` contains the state of each dependency.
    """

    def __init__(self, outcome: Outcome) -> None:
        super().__init__("\n".join((sentence(outcome), *reasons(outcome.states))))
        self.outcome = outcome

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (self.outcome,), self.__dict__


class DependencyFailed(DependencyError):
    """Raised when a dependency has failed: it can never become ready, or one of its options ended the wait."""


class WaitTimeout(DependencyError, TimeoutError):
    """Raised when time runs out: the `timeout` of the call, or that of a target (`#timeout=30s`)."""

    exit_status = 124


def wait(
    *targets: str,
    timeout: float | None = None,
    interval: float | None = None,
    keep_waiting: bool = False,
) -> Outcome:
    """Block until all targets are ready, and return the outcome.

    `timeout` is the time limit in seconds (default: none). `interval` is the longest pause between two
    attempts, in seconds. With `keep_waiting`, the call keeps waiting after a dependency has failed.

    Raises `OperatorError` for a mistake in the arguments, `WaitTimeout` when time runs out, and
    `DependencyFailed` when a dependency has failed.
    """
    return wait_for(parsed(targets), timeout, interval, keep_waiting)


def wait_for(
    root: Group,
    timeout: float | None = None,
    interval: float | None = None,
    keep_waiting: bool = False,
) -> Outcome:
    """Do what `wait` does. `root` contains the targets, already parsed."""
    workers = Workers()
    try:
        return _ready(_gate(root, workers, timeout, interval, keep_waiting).run())
    finally:
        workers.close()


def check(*targets: str) -> Outcome:
    """Probe each target once, all at the same time, and return the outcome.

    This function raises no exception if a target is not ready. Read `outcome.ready` and `outcome.states`
    instead. The option `#successes=` has no effect here. Raises `OperatorError` for a mistake in the
    arguments.
    """
    return look(parsed(targets))


def look(root: Group, on_defect: Callable[[BaseException], None] | None = None) -> Outcome:
    """Probe each target once, as `check` does. `root` contains the targets, already parsed.

    `on_defect` receives each unexpected exception of a probe.
    """
    workers = Workers()
    try:
        return _gate(root, workers, once=True, on_defect=on_defect).run()
    finally:
        workers.close()


async def wait_async(
    *targets: str,
    timeout: float | None = None,  # noqa: ASYNC109 the gate's own time limit reports what blocked
    interval: float | None = None,
    keep_waiting: bool = False,
) -> Outcome:
    """Do what `wait` does without blocking the event loop. You can cancel it at any time."""
    import asyncio

    workers = Workers()
    gate = _gate(parsed(targets), workers, timeout, interval, keep_waiting)
    loop = asyncio.get_running_loop()
    ended: asyncio.Future[Outcome] = loop.create_future()

    def settle(outcome: Outcome | None, failure: BaseException | None) -> None:
        if ended.done():
            return
        if failure is not None:
            ended.set_exception(failure)
        elif outcome is not None:
            ended.set_result(outcome)

    def in_thread() -> None:
        outcome, failure = None, None
        try:
            outcome = gate.run()
        except BaseException as error:
            failure = error
        workers.close()
        try:
            loop.call_soon_threadsafe(settle, outcome, failure)
        except RuntimeError:
            # The event loop is closed, so nothing waits for the outcome.
            return

    threads.spawn(in_thread, "gate")
    try:
        return _ready(await ended)
    finally:
        gate.cancel()


def _ready(outcome: Outcome) -> Outcome:
    if outcome.ready:
        return outcome
    raise (
        WaitTimeout(outcome)
        if outcome.status == ExitStatus.TIMED_OUT
        else DependencyFailed(outcome)
    )


def _gate(
    root: Group,
    workers: Workers,
    timeout: float | None = None,
    interval: float | None = None,
    keep_waiting: bool = False,
    *,
    once: bool = False,
    on_defect: Callable[[BaseException], None] | None = None,
) -> Gate:
    """Return a gate that prints nothing. Raises OperatorError for a wrong argument."""
    # The monitor also loads this module, and most monitors need no gate.
    from service_precheck.engine.gate import Gate, Settings

    given = {"timeout": timeout, "interval": interval}
    require_positive(**{name: value for name, value in given.items() if value is not None})
    settings = Settings(timeout, interval, keep_waiting, once=once)
    return Gate(root, settings, _Silent(), workers=workers, on_defect=on_defect)


def require_positive(**arguments: float) -> None:
    """Raise OperatorError if an argument is not greater than zero."""
    mistakes = tuple(
        Mistake(
            Masked(f"{name}={value!r}"),
            "must be greater than zero",
            f"use {name}=30 for 30 seconds",
        )
        for name, value in arguments.items()
        if not _is_positive(name, value)
    )
    if mistakes:
        raise OperatorError(mistakes)


def _is_positive(name: str, seconds: float) -> bool:
    try:
        return seconds > 0
    except TypeError:
        raise TypeError(f"{name} must be a number of seconds, not {seconds!r}") from None


def parsed(targets: tuple[object, ...]) -> Group:
    """Return the group of all targets. Raises OperatorError with the mistakes in them."""
    if not targets:
        raise OperatorError((Mistake("", "no target was given", 'write wait("db:5432", ...)'),))
    texts = []
    for place, target in enumerate(targets, 1):
        if not isinstance(target, str):
            # Do not show the value. It may be a URL with a password.
            is_list = type(target) in (list, tuple)
            right = "to pass a list, write *targets" if is_list else "convert it to a str"
            if hasattr(target, "render_as_string"):
                # `str` would mask the password in a URL of SQLAlchemy.
                right = "write url.render_as_string(hide_password=False)"
            raise TypeError(f"a target must be a str, not {type(target).__name__}; {right}")
        texts.append((target, f"target {place}"))
    return parse_all(texts, os.environ)


def _end_threads() -> None:
    """Kill commands that still run, and wait a moment for the threads of a call that has just ended.

    A thread that used OpenSSL frees OpenSSL's memory when it ends. The process frees the same memory when it
    exits. If both happen at the same time, the process crashes ("double free").
    """
    signals.kill_children()
    until = clock.monotonic() + FAREWELL
    while _threads_left() and clock.monotonic() < until:
        clock.sleep(0.001)


def _threads_left() -> bool:
    if sys.platform == "darwin":
        if any(map(_is_ours, sys._current_frames().values())):  # noqa: SLF001 documented, in spite of its name
            return True
        # A thread ends a moment after its last frame.
        clock.sleep(0.001)
        return False
    for task in os.listdir("/proc/self/task"):
        try:
            with open(f"/proc/self/task/{task}/comm", "rb", 0) as comm:
                if comm.read().startswith(threads.THREAD_PREFIX):
                    return True
        except OSError:
            continue
    return False


def _is_ours(frame: FrameType) -> bool:
    """Return True for a frame of a thread that `net.spawn` has started."""
    while frame.f_back is not None:
        frame = frame.f_back
    return frame.f_code is threads.run_thread.__code__


atexit.register(_end_threads)
# Commands and temporary files belong to the process that created them. A fork of that process must not remove them.
os.register_at_fork(after_in_child=signals.children.clear)
os.register_at_fork(after_in_child=signals.supervisors.clear)
os.register_at_fork(after_in_child=signals.files.clear)


class _Silent:
    """A report that shows nothing."""

    __slots__ = ()
    wake = float("inf")
    verbose = False

    def begin(self, gate: Gate) -> None: ...

    def changed(self, state: State) -> None: ...

    def attempted(self, state: State) -> None: ...

    def noted(self, name: str, text: str) -> None: ...

    def tick(self, now: float) -> None: ...

    def end(self, outcome: Outcome) -> None: ...

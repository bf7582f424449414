"""The library: `wait`, `wait_async` and `check`, on the gate's engine.

They work in any thread, install no signal handler and print nothing. They run attempts in daemon
threads. When the call returns, idle threads end at once, and busy threads end after their current
attempt. Errors in the input raise `UsageError` before the first probe.
"""

import atexit
import logging
import os
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import closing, contextmanager

from service_precheck.core.errors import InvalidInput, Masked, PrecheckError, UsageError, invalid
from service_precheck.core.runtime import Caller
from service_precheck.core.verdict import Verdict
from service_precheck.engine.gate import Gate
from service_precheck.engine.state import ExitStatus, GateSettings, Outcome, State, warnings
from service_precheck.engine.workers import Workers
from service_precheck.reading import expanded, parse_all
from service_precheck.report.words import reason, reasons, sentence
from service_precheck.system import cleanup, forks, prefork, threads
from service_precheck.targets.groups import Group, leaves, settings_used

__all__ = [
    "DependencyError",
    "DependencyFailed",
    "InvalidInput",
    "Outcome",
    "PrecheckError",
    "State",
    "UsageError",
    "Verdict",
    "WaitTimeout",
    "check",
    "wait",
    "wait_async",
]

# When the program exits, wait at most this many seconds for threads that are about to end.
EXIT_TIMEOUT_SECONDS = 0.2

forks.register()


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
    """Raised when a dependency can never become ready, or one of its options ended the wait."""


class WaitTimeout(DependencyError, TimeoutError):
    """Raised after the `timeout` of the call, or that of a target (`#timeout=30s`)."""

    exit_status = 124


def wait(
    *targets: str,
    timeout: float | None = None,
    interval: float | None = None,
    keep_waiting: bool = False,
) -> Outcome:
    """Block until all targets are ready, and return the outcome.

    `timeout` limits the wait, in seconds (default: none). `interval` is the pause between two
    attempts, in seconds. With `keep_waiting`, the call keeps waiting after a dependency has failed.
    If it skips a target, it logs a warning, and lists the target in `outcome.started_without`.

    Raises `UsageError` for invalid arguments, `WaitTimeout` when time runs out, and
    `DependencyFailed` when a dependency has failed.
    """
    root = parsed(targets, Caller.GATE_WITH_COMMAND)
    return wait_for(root, _settings(timeout, interval, keep_waiting))


def wait_for(root: Group, settings: GateSettings) -> Outcome:
    """Do what `wait` does. `root` contains the targets, already parsed."""
    with _workers() as workers:
        return _ready(Gate(root, settings, workers=workers).run())


def check(*targets: str) -> Outcome:
    """Probe each target once, all at the same time, and return the outcome.

    This function raises no exception if a target is not ready. Read `outcome.ready` and
    `outcome.states` instead. The options `#successes=` and `#on-timeout=` have no effect here.
    If `auto` leaves nothing to check, as with SQLite, the outcome is not ready. Raises `UsageError`
    for invalid arguments, and if no setting names a server for `auto`.
    """
    return check_all(parsed(targets, Caller.CHECK))


def check_all(root: Group, on_defect: Callable[[BaseException], None] | None = None) -> Outcome:
    """Do what `check` does. `root` contains the targets, already parsed. See `look`."""
    if not root.members:
        # A script must not take a mistyped setting for a healthy server.
        return Outcome(ExitStatus.FAILED, 0.0, ())
    return look(root, on_defect)


def look(root: Group, on_defect: Callable[[BaseException], None] | None = None) -> Outcome:
    """Probe each target in `root` once. Without any target, the outcome is ready.

    `on_defect` receives each unexpected exception of a probe.
    """
    with _workers() as workers:
        gate = Gate(root, GateSettings(once=True), workers=workers, on_defect=on_defect)
        return gate.run()


async def wait_async(
    *targets: str,
    timeout: float | None = None,  # noqa: ASYNC109 the gate's own timeout reports what blocked
    interval: float | None = None,
    keep_waiting: bool = False,
) -> Outcome:
    """Do what `wait` does without blocking the event loop. You can cancel it at any time."""
    import asyncio  # noqa: PLC0415 it is large, and only this function needs it

    workers = Workers()
    root = parsed(targets, Caller.GATE_WITH_COMMAND)
    gate = Gate(root, _settings(timeout, interval, keep_waiting), workers=workers)
    outcome: Future[Outcome] = Future()

    def run() -> None:
        try:
            with closing(workers):
                outcome.set_result(gate.run())
        except BaseException as error:
            outcome.set_exception(error)

    # A wait can take hours, so it must not occupy a thread of the loop's executor.
    outcome.set_running_or_notify_cancel()
    threads.spawn(run, "gate")
    try:
        return _ready(await asyncio.wrap_future(outcome))
    finally:
        gate.cancel()


def _ready(outcome: Outcome) -> Outcome:
    if outcome.ready:
        for state in outcome.started_without:
            logging.getLogger("service_precheck").warning(
                "started without %s: %s", state.name, reason(state)
            )
        for state in outcome.states:
            for warning in warnings(state):
                logging.getLogger("service_precheck").warning("%s: %s", state.name, warning)
        return outcome
    raise (
        WaitTimeout(outcome)
        if outcome.status == ExitStatus.TIMED_OUT
        else DependencyFailed(outcome)
    )


def _settings(timeout: float | None, interval: float | None, keep_waiting: bool) -> GateSettings:
    """Return the settings of a wait. Raises UsageError for a wrong argument."""
    given = {"timeout": timeout, "interval": interval}
    require_positive(**{name: value for name, value in given.items() if value is not None})
    return GateSettings(timeout, interval, keep_waiting, precedes_application=True)


def require_positive(**arguments: float) -> None:
    """Raise UsageError if an argument is not greater than zero."""
    errors = tuple(
        InvalidInput(
            "the value must be greater than zero",
            f"use {name}=30 for 30 seconds",
            given=Masked(f"{name}={value!r}"),
        )
        for name, value in arguments.items()
        if not _is_positive(name, value)
    )
    if errors:
        raise UsageError(*errors)


def _is_positive(name: str, seconds: float) -> bool:
    try:
        return seconds > 0
    except TypeError:
        raise TypeError(f"{name} must be a number of seconds, not {seconds!r}") from None


def parsed(targets: tuple[object, ...], caller: Caller) -> Group:
    """Return the group of all targets, and log their notes. Raises UsageError.

    For the monitor, the targets that `auto` finds are optional, unless it has `#required`.
    """
    if not targets:
        raise invalid("no target was given", 'write wait("auto"), or name other targets')
    texts = []
    for place, target in enumerate(targets, 1):
        if not isinstance(target, str):
            # Do not show the value. It may be a URL with a password.
            is_list = type(target) in (list, tuple)
            advice = "to pass a list, write *targets" if is_list else "convert it to a str"
            if hasattr(target, "render_as_string"):
                # `str` would mask the password in a URL of SQLAlchemy.
                advice = "write url.render_as_string(hide_password=False)"
            raise TypeError(f"a target must be a str, not {type(target).__name__}; {advice}")
        texts.append((target, f"target {place}"))
    root = parse_all(texts, os.environ, allows_skipping=caller is Caller.GATE_WITH_COMMAND)
    root = expanded(root, os.environ, caller)
    log_notes(root)
    return root


def log_notes(root: Group) -> None:
    """Write the notes about targets, such as an unknown parameter, to the application's log."""
    for note in root.notes:
        # Without any target, the caller must learn that nothing was checked.
        level = logging.INFO if root.members else logging.WARNING
        logging.getLogger("service_precheck").log(level, "auto: %s", note)
    for name, note in settings_used(root):
        logging.getLogger("service_precheck").info("%s: %s", name, note)
    for leaf in leaves(root):
        for note in leaf.notes:
            logging.getLogger("service_precheck").warning("%s: %s", leaf.name, note)


@contextmanager
def _workers() -> Iterator[Workers]:
    """Provide the threads for one call. None of them may still run when uWSGI forks."""
    try:
        with closing(Workers()) as workers:
            yield workers
    finally:
        prefork.end_threads()


@atexit.register
def _end_threads() -> None:
    """Kill commands that still run, and wait a moment for threads that are about to end.

    A thread that used OpenSSL frees OpenSSL's memory when it ends. The process frees the same
    memory when it exits. If both happen at the same time, the process crashes ("double free").
    """
    cleanup.before_exit()
    threads.join_all(EXIT_TIMEOUT_SECONDS)

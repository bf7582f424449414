"""The application's own checks: functions that raise an exception if something is wrong.

Each call runs in its own thread. If a function never returns, only this thread hangs, and the
check keeps failing. An asynchronous function runs in the application's event loop. In another
loop, it could neither use the application's connections nor notice a deadlock.

The text of an exception may contain any secret, so we show only its type and place. To show a
reason, a check raises `service_precheck.plugin.blocked`.
"""

import asyncio
import inspect
import threading
from collections.abc import Awaitable, Callable

from service_precheck.core.causes import Cause
from service_precheck.core.errors import SHORTAGES, NotReady, blocked, origin
from service_precheck.core.text import seconds
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.system import clock, threads
from service_precheck.targets.common_options import NAME
from service_precheck.targets.groups import Group, GroupKind
from service_precheck.targets.target import Form, Scheme, Target

from .loop_watchdog import running_loop

CHECK_TIMEOUT_SECONDS = 5.0
LOOP_ADVICE = (
    "call `serve` in the application's event loop, such as in `lifespan` or `async def main`; "
    "with Django's ASGI application, write `application = health.wrap(application)` instead; "
    "without such a loop, write a plain check that calls asyncio.run"
)


class Checks:
    """The checks of an application. Each is a target of the scheme `check`, for a watcher."""

    def __init__(self) -> None:
        self._functions: dict[str, Callable[[], object]] = {}
        self._targets: list[Target] = []
        self._loop: asyncio.AbstractEventLoop | None = None
        # For each call that has timed out: the event for its end, and when it began.
        self._overdue: dict[str, tuple[threading.Event, float]] = {}
        self._scheme = Scheme(
            "check",
            Form.OBJECT,
            self._probe,
            proves="the function returned",
            not_proves="anything else",
            example="check://model_loaded",
            attempt_timeout=CHECK_TIMEOUT_SECONDS,
        )

    def add(
        self, function: Callable[[], object], name: str, given: tuple[tuple[str, object], ...]
    ) -> None:
        """Add a function. `given` contains the options of its target."""
        self._functions[name] = function
        self._targets.append(Target(self._scheme, path=name, given=((NAME.name, name), *given)))

    def root(self) -> Group:
        """Return a group of all checks."""
        return Group(GroupKind.ALL, len(self._targets), tuple(self._targets))

    def reset(self) -> None:
        """Forget the event loop and the calls of an earlier start, or of the parent process."""
        self._loop = None
        self._overdue = {}

    def find_loop(self) -> None:
        """Run asynchronous checks in the caller's event loop, if there is one."""
        self._loop = running_loop() or self._loop

    def lacking_loop(self) -> list[str]:
        """Return the names of the checks that cannot run, because there is no event loop."""
        if self._loop is not None:
            return []
        return [name for name, function in self._functions.items() if is_async(function)]

    def _probe(self, target: Target, attempt: Attempt) -> Verdict:
        name = target.path
        if overdue := self._overdue.get(name):
            # That call must end before the next one begins. Its result is too old to count.
            previous_ended, started = overdue
            if not previous_ended.is_set():
                return _hanging(name, clock.monotonic() - started)
        ended = threading.Event()

        def call() -> Verdict:
            try:
                return self._call(name)
            finally:
                ended.set()

        try:
            return threads.call(call, name, CHECK_TIMEOUT_SECONDS)
        except TimeoutError:
            self._overdue[name] = ended, attempt.started
            return _hanging(name, CHECK_TIMEOUT_SECONDS)

    def _call(self, name: str) -> Verdict:
        """Call a function, and return the verdict on its result."""
        function = self._functions[name]
        try:
            result = function()
            if inspect.isawaitable(result):
                result = self._run_in_loop(name, result)
        except BaseException as error:
            result = error
        if isinstance(result, NotReady):
            return result.verdict
        if isinstance(result, BaseException):
            shortage = _is_shortage(result)
            seen = f"{name} raised {origin(result, _code(function))}"
            return Verdict(Cause.LOCAL if shortage else Cause.FAILED, seen, shortage=shortage)
        if result is False:
            return Verdict(Cause.FAILED, f"{name} returned False")
        if inspect.isgenerator(result) or inspect.isasyncgen(result):
            return Verdict(Cause.FAILED, f"{name} returned a generator, whose code has not run")
        return ready(f"{name} succeeded")

    def _run_in_loop(self, name: str, call: Awaitable[object]) -> object:
        """Return the result or the exception of an asynchronous call."""
        if self._loop is None or self._loop.is_closed():
            if inspect.iscoroutine(call):
                call.close()
            return blocked(Cause.FAILED, "the check has no event loop to run in", LOOP_ADVICE)
        return asyncio.run_coroutine_threadsafe(_finish(name, call), self._loop).result()


def is_async(function: object) -> bool:
    """Return True for an `async def`, also in a `partial` or as the `__call__` of an object."""
    function = getattr(function, "func", function)
    return any(map(inspect.iscoroutinefunction, (function, type(function).__call__)))


async def _finish(name: str, call: Awaitable[object]) -> object:
    """Return the result or the exception of a call. Cancel the call if it takes too long."""

    async def outcome() -> object:
        try:
            return await call
        except BaseException as error:
            # SystemExit would end the application's event loop.
            return error

    task = asyncio.create_task(outcome())
    await asyncio.wait([task], timeout=CHECK_TIMEOUT_SECONDS)
    if task.done():
        return task.result()
    # A driver's cleanup may hang, too: asyncpg's pool waits for the silent server to confirm.
    while task.cancel():
        await asyncio.wait([task], timeout=CHECK_TIMEOUT_SECONDS)
    return NotReady(_hanging(name, CHECK_TIMEOUT_SECONDS))


def _is_shortage(error: BaseException | None) -> bool:
    """Return True if an exception comes from a lack of file descriptors, memory or processes.

    Drivers wrap such errors in their own, so this follows the chain of exceptions.
    """
    seen = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        if isinstance(error, MemoryError):
            return True
        if isinstance(error, OSError) and error.errno in SHORTAGES:
            return True
        # A process or a thread that cannot start raises these, but they have other meanings, too.
        if type(error) in (BlockingIOError, RuntimeError) and not _can_start_thread():
            return True
        error = error.__cause__ or error.__context__
    return False


def _can_start_thread() -> bool:
    """Return False at the limit on processes, which also counts threads."""
    try:
        threads.spawn(lambda: None, "trial")
    except RuntimeError:
        return False
    return True


def _hanging(name: str, duration: float) -> Verdict:
    return Verdict(Cause.NO_REPLY, f"{name} has not returned for {seconds(duration)}")


def _code(function: Callable[[], object]) -> object:
    """Return the code that the user wrote, also inside decorators, a `partial` or an object."""
    function = inspect.unwrap(getattr(function, "func", function))
    return getattr(function, "__code__", None) or getattr(type(function).__call__, "__code__", None)

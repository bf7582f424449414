"""The application's own checks: functions that raise an exception if something is wrong.

Each call runs in a thread of its own. If a function never returns, only this thread hangs, and the check keeps
failing. An asynchronous function runs in the application's event loop, and never in another one: there, it could
neither use the application's connections nor notice a deadlock. With gevent, each call is a greenlet instead of a
thread, because gevent's sockets belong to one thread.

The text of an exception may contain any secret of the application, so nobody sees more than its type and place. To
show a reason, a check raises `blocked` of `service_precheck.plugin`.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

from service_precheck.core.causes import Cause
from service_precheck.core.errors import SHORTAGES, NotReady, blocked, origin
from service_precheck.core.text import seconds
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.system import clock, threads
from service_precheck.targets.groups import Group
from service_precheck.targets.target import Scheme, Target

from . import helpers

if TYPE_CHECKING:
    import asyncio

    # The calls that have not returned yet, and when they began.
    Calls = dict[str, tuple[threads.Background, float]]

# If a function has not returned after this many seconds, the check fails. An asynchronous one is then cancelled.
PATIENCE = 5.0
LOOP_ADVICE = (
    "call `serve` in the application's event loop, such as in `lifespan` or `async def main`; "
    "with Django's ASGI application, write `application = health.wrap(application)` instead; "
    "without such a loop, write a plain check that calls asyncio.run"
)


class Checks:
    """The checks of one application. Each is a target of the scheme `check`, so a watcher can probe it."""

    def __init__(self) -> None:
        self._functions: dict[str, Callable[[], object]] = {}
        self._options: list[tuple[str, tuple[tuple[str, object], ...]]] = []
        self.loop: asyncio.AbstractEventLoop | None = None
        # The name of an asynchronous check, if there is one.
        self.needs_loop = ""
        # True in a worker that gives up root soon after its fork.
        self.leaves_root = False
        # With gevent, the hub that runs the application's greenlets.
        self._hub: Any = None

    def add(
        self, function: Callable[[], object], name: str, given: tuple[tuple[str, object], ...]
    ) -> None:
        """Add a function. `given` contains the options of its target."""
        self._functions[name] = function
        self._options.append((name, (("name", name), *given)))

    @property
    def lacks_loop(self) -> bool:
        """True if a check needs an event loop, and this process has found none."""
        return bool(self.needs_loop) and self.loop is None

    def begin(self) -> None:
        """Prepare for calls in this process."""
        # Our own threads would find a hub that never runs.
        if not helpers.in_our_thread():
            self._find_hub()

    def find_loop(self) -> None:
        """Choose where the checks run.

        Asynchronous checks will run in the event loop of the caller, if there is one. With gevent, all checks will run
        as greenlets in the thread of the caller. Only there, they can use the application's connections.
        """
        asyncio = sys.modules.get("asyncio")
        if asyncio is not None:
            # The public function would raise an exception without a loop.
            self.loop = asyncio._get_running_loop() or self.loop  # noqa: SLF001
        self._find_hub()

    def _find_hub(self) -> None:
        monkey = sys.modules.get("gevent.monkey")
        # The hub runs nothing until its thread waits in gevent. In gunicorn's worker, that is after the patches.
        if monkey is not None and (monkey.is_module_patched("socket") or _in_gevent_worker()):
            self._hub = sys.modules["gevent"].get_hub()

    def root(self) -> Group:
        """Return a group of all checks, for one watcher.

        Each group has its own calls. After a restart, the last watcher may still wait for one. After a fork, the
        threads of the parent's calls do not exist.
        """
        calls: Calls = {}
        scheme = Scheme(
            "check",
            "object",
            lambda target, attempt: self._probe(target, attempt, calls),
            proves="the function returned",
            not_proves="anything else",
            example="check://model_loaded",
            floor=0.1,
            attempt_timeout=PATIENCE,
        )
        targets = tuple(Target(scheme, path=name, given=given) for name, given in self._options)
        return Group("all", len(targets), targets)

    def _probe(self, target: Target, attempt: Attempt, calls: Calls) -> Verdict:
        # As root, a check could pass although it fails for the application, or put root's connection into a pool.
        while self.leaves_root and not os.geteuid():
            clock.sleep(0.01)
        name = target.path
        function = self._functions[name]
        try:
            if name in calls:
                # This call has timed out. It must end before the next one begins, but its result is too old to count.
                calls[name][0].get(0)
                del calls[name]
            call = self._call(lambda: helpers.call(self._verdict, name, function), name)
            calls[name] = call, attempt.started
            verdict: Verdict = call.get(PATIENCE)
        except TimeoutError:
            return _hanging(name, clock.monotonic() - calls[name][1])
        del calls[name]
        return verdict

    def _call(self, function: Callable[[], Verdict], name: str) -> threads.Background:
        if self._hub is None:
            return threads.background(function, name)
        call = threads.Background()
        self._hub.loop.run_callback_threadsafe(sys.modules["gevent"].spawn, call.run, function)
        return call

    def _verdict(self, name: str, function: Callable[[], object]) -> Verdict:
        """Call a function, and return what its end means."""
        try:
            result = function()
            if hasattr(result, "__await__"):
                result = self._awaited(name, result)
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
        if hasattr(result, "gi_frame") or hasattr(result, "ag_frame"):
            return Verdict(Cause.FAILED, f"{name} returned a generator, whose code has not run")
        return ready(f"{name} succeeded")

    def _awaited(self, name: str, result: Awaitable[object]) -> object:
        """Return what an asynchronous function returns or raises."""
        import asyncio

        async def finish() -> object:
            task, loop = asyncio.current_task(), asyncio.get_running_loop()
            assert task is not None
            overdue = 0.0
            timer: asyncio.TimerHandle

            def cancel() -> None:
                # A driver's cleanup may hang, too: asyncpg's pool waits for the silent server to confirm.
                nonlocal overdue, timer
                overdue += PATIENCE
                timer = loop.call_later(PATIENCE, cancel)
                task.cancel()

            timer = loop.call_later(PATIENCE, cancel)
            try:
                return await result
            except BaseException as error:
                # SystemExit would end the application's event loop.
                return NotReady(_hanging(name, overdue)) if overdue else error
            finally:
                timer.cancel()

        if self.loop is None or self.loop.is_closed():
            if asyncio.iscoroutine(result):
                result.close()
            return blocked(Cause.FAILED, "the check has no event loop to run in", LOOP_ADVICE)
        return asyncio.run_coroutine_threadsafe(finish(), self.loop).result()


def _in_gevent_worker() -> bool:
    """Return True in the main thread of gunicorn's gevent worker, even between its fork and its patches."""
    frame = helpers.caller("gunicorn.arbiter", "spawn_worker")
    worker = frame and frame.f_locals.get("worker")
    return any(base.__module__ == "gunicorn.workers.ggevent" for base in type(worker).__mro__)


def _is_shortage(error: BaseException | None) -> bool:
    """Return True if an exception comes from a lack of file descriptors, memory or processes.

    Drivers wrap such errors in their own, so this also looks at the exceptions that led to this one.
    """
    seen = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        if isinstance(error, MemoryError) or (
            isinstance(error, OSError) and error.errno in SHORTAGES
        ):
            return True
        # A process or a thread that cannot start raises one of these. But they have many other meanings.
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


def _code(function: object) -> object:
    """Return the code that the user wrote, also behind decorators, in a `partial`, or as the `__call__` of an object."""
    function = getattr(function, "func", function)
    while hasattr(function, "__wrapped__"):
        function = function.__wrapped__
    codes = (getattr(one, "__code__", None) for one in (function, type(function).__call__))
    return next(filter(None, codes), None)

"""Tests for the application's own checks."""

import asyncio
import inspect
import json
import subprocess
import sys
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import closing, contextmanager

import pytest

from harness.ports import free_port
from harness.process import SOURCE, own_threads
from service_precheck import Monitor, UsageError
from service_precheck.core.causes import Cause
from service_precheck.monitor import checks
from service_precheck.monitor.checks import Checks
from service_precheck.monitor.health import Condition
from service_precheck.plugin import blocked
from tests.monitor.running import Running, until

pytestmark = pytest.mark.usefixtures("no_expiry")

SECRET = "kettle-of-fish"


def watched(*functions: Callable[[], object]) -> Running:
    """Return a watcher of these functions."""
    made = Checks()
    for function in functions:
        made.add(function, function.__name__, ())
    made.find_loop()
    return Running(root=made.root())


def good() -> None:
    """Return nothing, like most checks."""


def empty() -> object:
    return []


def false() -> bool:
    return False


def raises() -> None:
    raise ValueError(f"cannot log in with {SECRET}")


def ends() -> None:
    raise SystemExit(SECRET)


def explains() -> None:
    raise blocked(Cause.STARTING, "the model is loading", "wait a minute")


@pytest.mark.slow
def test_what_a_check_returns_and_raises() -> None:
    """A check is good unless it raises anything or returns False.

    The text of an exception may contain secrets, so only its type and place are shown. `blocked`
    shows a text.
    """
    with watched(good, empty, false, raises, ends, explains) as running:
        running.wait_for(
            Condition.UP,
            Condition.UP,
            Condition.DOWN,
            Condition.DOWN,
            Condition.DOWN,
            Condition.DOWN,
        )
        seen = {check.state.name: check.state.verdict for check in running.dependencies}
    assert {name: verdict and verdict.cause for name, verdict in seen.items()} == {
        "good": None,
        "empty": None,
        "false": "failed",
        "raises": "failed",
        "ends": "failed",
        "explains": "starting",
    }
    assert SECRET not in repr(seen)
    assert "raises raised ValueError in monitor/test_checks.py, line" in repr(seen["raises"])
    assert "the model is loading" in repr(seen["explains"])


@pytest.mark.slow
def test_a_check_with_yield() -> None:
    """Calling such a function runs none of its code.

    Another iterator, such as a cursor, is a normal result.
    """

    def generator() -> Iterator[None]:
        yield

    async def asynchronous() -> AsyncIterator[None]:
        yield

    with watched(generator, asynchronous, lambda: iter(())) as running:
        running.wait_for(Condition.DOWN, Condition.DOWN, Condition.UP)


@pytest.fixture
def loop() -> Iterator[asyncio.AbstractEventLoop]:
    """Return the event loop of an application, which runs in another thread."""
    made = asyncio.new_event_loop()
    thread = threading.Thread(target=made.run_forever, daemon=True)
    thread.start()
    yield made
    # A check that has begun needs the loop to end.
    until(lambda: not own_threads())
    made.call_soon_threadsafe(made.stop)
    thread.join(30)
    made.close()


def watched_in(loop: asyncio.AbstractEventLoop, *functions: Callable[[], object]) -> Running:
    """Return a watcher of these functions, as if the application had started it in its event
    loop."""

    async def begin() -> Running:
        return watched(*functions)

    return asyncio.run_coroutine_threadsafe(begin(), loop).result(30)


@pytest.mark.slow
def test_asynchronous_checks(
    loop: asyncio.AbstractEventLoop, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Asynchronous checks run in the application's event loop, which survives whatever they raise.

    One that never ends is cancelled.
    """
    monkeypatch.setattr(checks, "CHECK_TIMEOUT_SECONDS", 1.0)
    used, cancelled = set(), threading.Event()

    async def fine() -> None:
        used.add(asyncio.get_running_loop())

    async def leaves() -> None:
        raise SystemExit

    async def waits() -> None:
        try:
            await asyncio.Event().wait()
        finally:
            cancelled.set()

    with watched_in(loop, fine, leaves, waits) as running:
        running.wait_for(Condition.UP, Condition.DOWN, Condition.DOWN)
        assert used == {loop}
        assert cancelled.wait(30)
        assert loop.is_running()


@pytest.mark.slow
def test_a_check_whose_cleanup_hangs_is_called_again(
    loop: asyncio.AbstractEventLoop, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After a silent failover, asyncpg's pool waits for the old server even when the query is
    cancelled."""
    monkeypatch.setattr(checks, "CHECK_TIMEOUT_SECONDS", 0.3)
    cleaning = threading.Event()

    async def query() -> None:
        if cleaning.is_set():
            return
        try:
            await asyncio.Event().wait()
        finally:
            cleaning.set()
            await asyncio.Event().wait()

    with watched_in(loop, query) as running:
        assert cleaning.wait(30)
        running.wait_for(Condition.UP)


@pytest.mark.slow
def test_a_hanging_asynchronous_check_has_the_same_cause_as_a_plain_one(
    loop: asyncio.AbstractEventLoop, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The monitor's own timeout does not look like an exception in the check.

    A real TimeoutError does.
    """
    monkeypatch.setattr(checks, "CHECK_TIMEOUT_SECONDS", 0.5)

    calls = []

    async def hangs() -> None:
        calls.append("hangs")
        await asyncio.Event().wait()

    async def raises() -> None:
        raise TimeoutError

    async def begin() -> Monitor:
        health = Monitor("file:///", every=0.1)
        health.check(hangs)
        health.check(raises)
        health.serve(free_port())
        return health

    with closing(asyncio.run_coroutine_threadsafe(begin(), loop).result(30)) as health:
        until(lambda: len(calls) >= 3)
        _, hanging, raising = health.health().dependencies
        assert [cause for cause, _ in hanging.failures] == ["no-reply"]
        assert "failed" in dict(raising.failures)


@pytest.mark.slow
def test_line_in_the_check(loop: asyncio.AbstractEventLoop) -> None:
    """The message names the line in the check, and not one in a library or a decorator."""
    line = inspect.stack(0)[0].lineno

    @contextmanager
    def transaction() -> Iterator[None]:
        yield

    @transaction()
    def plain() -> None:
        json.loads("")

    async def awaited() -> None:
        json.loads("")

    with watched_in(loop, plain, awaited) as running:
        running.wait_for(Condition.DOWN, Condition.DOWN)
        for check, offset in zip(running.dependencies, (8, 11), strict=True):
            assert f"in monitor/test_checks.py, line {line + offset}" in repr(check.state.verdict)


@pytest.mark.slow
def test_event_loop_of_the_application() -> None:
    """If the monitor starts in an event loop, asynchronous checks run in it."""
    health, used = Monitor("file:///etc/passwd", every=0.1), []

    @health.check
    async def fine() -> None:
        used.append(asyncio.get_running_loop())

    async def application() -> asyncio.AbstractEventLoop:
        with closing(health):
            health.start()
            await asyncio.to_thread(until, lambda: health["fine"] is True)
        await asyncio.to_thread(until, lambda: not own_threads())
        return asyncio.get_running_loop()

    assert asyncio.run(application()) == used[0]


@pytest.mark.slow
def test_blocked_event_loop(
    loop: asyncio.AbstractEventLoop, monkeypatch: pytest.MonkeyPatch
) -> None:
    """An asynchronous check also notices that the application's event loop no longer responds."""
    monkeypatch.setattr(checks, "CHECK_TIMEOUT_SECONDS", 0.2)
    go_on = threading.Event()

    async def fine() -> None:
        """Return."""

    with watched_in(loop, fine) as running:
        running.wait_for(Condition.UP)
        loop.call_soon_threadsafe(go_on.wait, 30)
        running.wait_for(Condition.DOWN)
        go_on.set()
        running.wait_for(Condition.UP)


@pytest.mark.slow
def test_without_an_event_loop() -> None:
    """An asynchronous check never gets a loop of its own.

    There, it would pass while the application hangs.
    """
    with watched(lambda: asyncio.sleep(0)) as running:
        running.wait_for(Condition.DOWN)
        assert "no event loop" in repr(running.dependencies[0].state.verdict)


@pytest.mark.slow
def test_start_before_the_event_loop(loop: asyncio.AbstractEventLoop) -> None:
    """`serve` and `start` need the loop. After `wait`, the checks wait for it."""
    used = []
    with closing(Monitor("file:///etc/passwd", every=0.1)) as health:

        @health.check
        async def fine() -> None:
            used.append(asyncio.get_running_loop())

        for start in (health.start, lambda: health.serve(free_port())):
            with pytest.raises(UsageError, match=r"needs an event loop.*check fine.*Django.*wrap"):
                start()
        health.wait(30)
        assert (health["fine"], health.status()) == (None, "fail")
        loop.call_soon_threadsafe(health.start)
        until(lambda: health.status() == "pass")
    assert set(used) == {loop}


@pytest.mark.slow
def test_child_process_without_an_event_loop() -> None:
    """The children in a pool of processes have no event loop.

    They must not make the replica unready.
    """
    code = """
import asyncio, multiprocessing, time
from concurrent.futures import ProcessPoolExecutor
from service_precheck import Monitor
from service_precheck.monitor import watcher

watcher.EXPIRY_INTERVALS = 600
health = Monitor("file:///etc/passwd#name=pool", every=0.1)

@health.check(on_lost="leave")
async def event_loop(): ...

def probes():
    return sum(dependency.probes for dependency in health.health().dependencies)

def statuses():
    seen, end = set(), probes() + 6
    while probes() < end:
        seen.add(health.status())
        time.sleep(0.01)
    return seen

async def main():
    health.start()
    while health.status() != "pass":
        await asyncio.sleep(0.01)
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as pool:
        print(await asyncio.wrap_future(pool.submit(statuses)))

asyncio.run(main())
"""
    printed = subprocess.check_output([sys.executable, "-c", code], cwd=SOURCE, timeout=30)
    assert printed == b"{'pass'}\n"


@pytest.mark.slow
def test_a_late_result_does_not_count(monkeypatch: pytest.MonkeyPatch) -> None:
    """After a call has timed out, neither its success nor its failure counts.

    Only a new call changes the state.
    """
    monkeypatch.setattr(checks, "CHECK_TIMEOUT_SECONDS", 0.1)
    entered, go_on = threading.Barrier(3), threading.Event()

    def is_late() -> bool:
        if go_on.is_set():
            return False
        entered.wait(30)
        return go_on.wait(30)

    def is_in_time() -> bool:
        return not is_late()

    with watched(is_late, is_in_time) as running:
        entered.wait(30)
        running.wait_for(Condition.DOWN, Condition.DOWN)
        go_on.set()
        until(lambda: [check.cause for check in running.dependencies] == ["failed", None])
        broken, repaired = running.dependencies
    assert broken.last_good is None
    assert "failed" not in dict(repaired.failures)


def test_a_name_in_place_of_the_function() -> None:
    """The message for `@health.check("queue")` shows how to give a name."""
    with (
        closing(Monitor("db:5432")) as health,
        pytest.raises(UsageError, match=r"write check\(name="),
    ):
        health.check("queue")  # type: ignore[call-overload]


@pytest.mark.slow
def test_a_stuck_check_takes_one_thread(monkeypatch: pytest.MonkeyPatch) -> None:
    """A check that never returns is not called again, except after a new start, as in a child."""
    monkeypatch.setattr(checks, "CHECK_TIMEOUT_SECONDS", 0.05)
    release, calls = threading.Event(), []
    with closing(Monitor("file:///", every=0.1)) as health:

        @health.check
        def hangs() -> None:
            calls.append("hangs")
            release.wait(30)

        health.start()
        until(lambda: health.health().by_name()["hangs"].probes >= 3 and bool(calls))
        assert (health["hangs"], len(calls)) == (False, 1)
        health.close()
        health.start()
        until(lambda: len(calls) == 2)
        release.set()

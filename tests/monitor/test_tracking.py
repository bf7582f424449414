"""`track`, `listen` and the severity, as an application uses them."""

import asyncio
import inspect
import json
import sqlite3
import sys
import threading
import time
import tracemalloc
from collections.abc import Iterator
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Any

import pytest

from harness.fixtures import Enter
from harness.ports import free_port
from harness.process import SOURCE, Gate
from service_precheck import CallLimits, Event, Monitor, UsageError
from service_precheck.catalogue.faults import is_callers_fault
from service_precheck.monitor.calls import Result
from service_precheck.monitor.endpoints import LARGE_PATHS, reply_for
from service_precheck.monitor.health import Dependency
from service_precheck.monitor.tracking import classify
from service_precheck.monitor.worker import LOCK
from tests.monitor.replies import VALIDATOR, fetch
from tests.monitor.running import until

TARGET = "file:///etc#name=db"


@pytest.fixture
def health() -> Iterator[Monitor]:
    with closing(Monitor(TARGET)) as monitor:
        yield monitor


def recorded(health: Monitor) -> list[str]:
    """Return the error or the result of each call."""
    tally = health.recorder("db").tally()
    return [call.error or call.result for call in tally.recent] if tally else []


def fail(health: Monitor, count: int, name: str = "db") -> None:
    for _ in range(count):
        with suppress(TimeoutError), health.track(name):
            raise TimeoutError("hunter2")


@pytest.mark.parametrize(
    ("error", "ignore", "results"),
    [
        (KeyError(), (), ["KeyError"]),
        (KeyError(), LookupError, ["ignored"]),
        (KeyError(), (OSError, KeyError), ["ignored"]),
        (KeyError(404), lambda error: error.args == (404,), ["ignored"]),
        (KeyError(503), lambda error: error.args == (404,), ["KeyError"]),
        (KeyError(), lambda error: error.response, ["KeyError"]),
        (SystemExit(), (), []),
    ],
)
def test_exceptions(
    health: Monitor, error: BaseException, ignore: type[Exception], results: list[str]
) -> None:
    """The application gets its exception, from a block and from a decorated function."""

    def query() -> None:
        raise error

    with pytest.raises(type(error)) as block, health.track("db", ignore=ignore):
        query()
    with pytest.raises(type(error)) as decorated:
        health.track("db", ignore=ignore)(query)()
    assert block.value is decorated.value is error
    assert recorded(health) == 2 * results


def test_async(health: Monitor) -> None:
    """A call lasts until its coroutine ends. A cancelled call does not count."""

    async def divide(number: int, pause: float = 0) -> float:
        await asyncio.sleep(pause)
        return 1 / number

    tracked = health.track("db")(divide)
    assert inspect.iscoroutinefunction(tracked)
    assert inspect.signature(tracked) == inspect.signature(divide)

    async def main() -> None:
        assert await tracked(2) == 0.5
        with pytest.raises(ZeroDivisionError):
            await health.track("db")(lambda: divide(0))()
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(tracked(1, 60), 0.01)
        with pytest.raises(TimeoutError):
            async with health.track("db"), asyncio.timeout(0):
                await divide(1, 60)

    asyncio.run(main())
    assert recorded(health) == ["ok", "ZeroDivisionError", "TimeoutError"]


@pytest.mark.slow
def test_a_slow_success(health: Monitor) -> None:
    """It counts as failed only until it returns."""

    def calls() -> object:
        return json.loads(reply_for("/healthz", health.health).body)["checks"]["db"][0].get("calls")

    health.wait(30)
    with health.track("db", slow_seconds=0.01):
        until(lambda: calls() == {"recent": 1, "failed": 1, "hanging": 1})
    until(lambda: calls() == {"recent": 1, "failed": 0, "hanging": 0})


def test_a_shared_tracker(health: Monitor) -> None:
    """Overlapping blocks keep their own beginnings, in whatever order they end."""
    database = health.track("db")

    async def query(steps: int) -> None:
        with database:
            for _ in range(steps):
                await asyncio.sleep(0)

    async def main() -> None:
        await asyncio.gather(query(2), query(1), query(3))

    asyncio.run(main())
    tally = health.recorder("db").tally()
    assert tally is not None
    second, first, third = (call.id for call in tally.recent)
    assert first < second < third


def test_blocks_that_end_in_another_thread(health: Monitor) -> None:
    """FastAPI runs the two halves of a dependency in different threads. No call stays open."""
    database, blocks = health.track("db"), ExitStack()
    for _ in range(3):
        blocks.enter_context(database)
    thread = threading.Thread(target=blocks.close)
    thread.start()
    thread.join()
    assert recorded(health) == 3 * ["ok"]


def test_errors_of_sqlite() -> None:
    """A typo is the caller's fault, but a missing table or column and a read-only file are not."""
    found = []
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.execute("PRAGMA query_only = on")
        for query in ("SELEKT 1", "SELECT id", "SELECT * FROM orders", "CREATE TABLE orders (id)"):
            with pytest.raises(sqlite3.Error) as raised:
                connection.execute(query)
            found.append(classify(raised.value, is_callers_fault)[0])
    assert found == [Result.IGNORED, Result.FAILED, Result.FAILED, Result.REJECTED]


@pytest.mark.slow
def test_calls_do_not_hide_a_failed_check(enter: Enter) -> None:
    """They may come from another worker, whose own check succeeds."""
    health = enter(closing(Monitor(TARGET, every=0.1)))
    health.check(name="model")(lambda: False)
    health.start()

    @health.track("model")
    def call() -> Dependency:
        return health.health().by_name()["model"]

    until(lambda: call().probes > 10)
    assert [change.condition for change in call().changes] == ["down"]


@pytest.mark.slow
def test_calls_never_wait_for_the_monitor(health: Monitor) -> None:
    """Threads record all their calls while the monitor is stuck."""
    health.start()
    threads = [threading.Thread(target=fail, args=(health, 2000)) for _ in range(4)]
    with LOCK:
        for thread in threads:
            thread.start()
        until(lambda: not any(thread.is_alive() for thread in threads))
    until(lambda: health.health().dependencies[0].calls.totals.failed == 8000)


@pytest.mark.slow
def test_memory_is_bounded(health: Monitor) -> None:
    """This is also true for calls that never end, and if nobody collects the calls."""

    def memory_after_calls() -> int:
        fail(health, 12_000)
        for _ in range(12_000):
            health.track("db").__enter__()
        return tracemalloc.get_traced_memory()[0]

    with ExitStack() as stack:
        tracemalloc.start()
        stack.callback(tracemalloc.stop)
        first = memory_after_calls()
        assert memory_after_calls() < first + 100_000


@pytest.mark.slow
def test_workers_count_together(enter: Enter, caplog: pytest.LogCaptureFixture) -> None:
    """No worker has enough failures alone. They survive the end of their worker and the leader."""
    first, second, third = (enter(closing(Monitor(TARGET))) for _ in range(3))
    for worker in (first, second, third):
        worker.wait(30)
    fail(first, 2)
    fail(second, 2)
    second.close()
    until(lambda: third.health().dependencies[0].calls.failed == 4)
    assert third.severity() == "ok"
    fail(first, 1)
    first.close()
    fail(third, 1)
    until(lambda: "degraded: db: " in caplog.text and third.severity() == "major")
    until(lambda: third.health().dependencies[0].calls.totals[:2] == (6, 6))
    assert third["db"] is True
    VALIDATOR.validate(json.loads(reply_for("/healthz", third.health).body))
    shown = b"".join(reply_for(path, third.health).body for path in LARGE_PATHS).decode()
    assert "6 of 6 calls failed with TimeoutError" in shown
    assert "hunter2" not in shown + caplog.text


@pytest.mark.slow
def test_the_timeline_survives_its_worker(
    enter: Enter, monkeypatch: pytest.MonkeyPatch, shm: Path
) -> None:
    """The next worker that serves the endpoints still shows an earlier peak of the latency."""
    monkeypatch.setattr("service_precheck.monitor.timeline.SAMPLE_SECONDS", 0.5)
    first, second = (enter(closing(Monitor(TARGET))) for _ in range(2))
    port = free_port()
    first.serve(port)
    second.start()
    first.recorder("db").end(0, time.monotonic() - 4, 5, Result.OK)
    until(lambda: any('"totals": [1,' in file.read_text() for file in shm.glob("*/*-past-*")))
    first.close()
    fail(second, 1)
    until(lambda: second.health().dependencies[0].calls.totals.calls == 2)
    second.serve(port)
    until(lambda: b"peak 4." in fetch(port, "/")[1])


FORKS = """
import os, sys, time
from service_precheck import Monitor

health = Monitor(f"file://{sys.argv[1]}#name=db")
query = health.track("db")(lambda: None)
query()
health.start()
query()
for _ in range(3):
    if os.fork() == 0:
        health.start()
        query()
        sys.exit()
    os.wait()
with health.track("db", slow_seconds=0.001):
    while not (calls := health.health().dependencies[0].calls).hanging:
        time.sleep(0.01)
print("calls:", calls.totals.calls, flush=True)
"""


@pytest.mark.slow
def test_a_child_does_not_repeat_the_calls_of_its_parent(tmp_path: Path) -> None:
    """Each process counts only the calls since its own start."""
    command, env = [sys.executable, "-c", FORKS], {"PYTHONPATH": str(SOURCE)}
    with Gate(str(tmp_path), command=command, env=env) as program:
        assert program.wait().stdout == "calls: 4\n"


def test_calls_to_a_check(enter: Enter) -> None:
    """A check has calls, limits and an urgency, like a target."""
    limits = {"ldap": CallLimits(failures=2)}
    workers = [enter(closing(Monitor(TARGET, limits=limits))) for _ in range(2)]
    for worker in workers:
        worker.check(name="ldap", urgency="weak")(lambda: True)
        worker.start()
        fail(worker, 1, "ldap")
    until(lambda: workers[1].health().by_name()["ldap"].condition == "degraded")
    assert workers[1].severity() == "minor"


@pytest.mark.slow
def test_listeners(enter: Enter, monkeypatch: pytest.MonkeyPatch) -> None:
    """One listener hangs, and one fails. The third gets all events in order."""
    errors: list[object] = []
    monkeypatch.setattr(sys, "excepthook", lambda kind, *_: errors.append(kind))
    monkeypatch.setattr("service_precheck.monitor.failure_rules.RECOVERY_SECONDS", 0)
    target = f"{TARGET}#description=Stores orders, carts#runbook=https://wiki/a?page=1%23db"
    health = enter(closing(Monitor(target)))
    events: list[Event] = []
    release = threading.Event()
    health.listen(lambda _: release.wait(60))
    health.listen(lambda _: 1 / 0)
    health.wait(30)
    health.listen(events.append)
    fail(health, 5)
    until(lambda: bool(events))
    for _ in range(50):
        health.track("db")(lambda: None)()
    until(lambda: len(events) == len(errors) == 2)
    release.set()
    assert [(event.previous, event.condition, event.severity) for event in events] == [
        ("up", "degraded", "major"),
        ("degraded", "up", "ok"),
    ]
    assert events[0].description == "Stores orders, carts"
    assert events[0].runbook == "https://wiki/a?page=1#db"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "severity", "status"),
    [
        ("", "outage", "fail"),
        ("#urgency=strong", "major", "fail"),
        ("#urgency=weak", "minor", "fail"),
        ("#urgency=none", "ok", "fail"),
        ("#optional", "minor", "warn"),
        ("#optional#urgency=required", "outage", "warn"),
    ],
)
def test_urgency(options: str, severity: str, status: str) -> None:
    """It limits the severity, and has no effect on readiness."""
    with closing(Monitor(TARGET, f"any(file:///no/a, file:///no/b)#name=x{options}")) as health:
        health.start()
        until(lambda: (health["db"], health["x"], health.status()) == (True, False, status))
        assert health.severity() == severity


@pytest.mark.parametrize(
    ("target", "message"),
    [
        ("db:1#urgency=high", "use required, strong, weak or none"),
        ("db:1#runbook=javascript:alert(1)", "https://HOST/PATH"),
        ("db:1#runbook=https://me:hunter2@wiki/", "#runbook"),
        ("any(a:1#urgency=weak, b:1)", "after the outermost group"),
    ],
)
def test_bad_options(target: str, message: str) -> None:
    """The error says what to write."""
    with pytest.raises(UsageError) as raised:
        Monitor(target)
    assert message in str(raised.value)
    assert "hunter2" not in str(raised.value)


@pytest.mark.parametrize(
    ("limits", "message"),
    [
        ({"failures": 51}, "failures=51 .* from 1 to 50"),
        ({"hanging": 2.5}, "hanging=2.5 .* whole number"),
        ({"failure_ratio": 20}, "failure_ratio=20 .* up to 1"),
        ({"slow_seconds": "5s"}, "slow_seconds='5s' .* above 0"),
        ({"window_seconds": float("nan")}, "window_seconds=nan"),
    ],
)
def test_bad_limits(limits: dict[str, Any], message: str) -> None:
    """The error contains the valid range."""
    with pytest.raises(ValueError, match=message):
        CallLimits(**limits)


def test_bad_arguments(health: Monitor) -> None:
    """Errors raise an error at once, and not during an outage."""
    with pytest.raises(KeyError, match=r"'dbs'; did you mean 'db'. The names are db, b:1"):
        Monitor(TARGET, "b:1").track("dbs")
    with pytest.raises(KeyError, match="the names are db"):
        Monitor(TARGET, limits={"cache": CallLimits()}).start()
    with pytest.raises(TypeError, match="exception class"):
        health.track("db", ignore=[KeyError])  # type: ignore[arg-type]
    with pytest.raises(ValueError, match="slow_seconds=0"):
        health.track("db", slow_seconds=0)
    with pytest.raises(TypeError, match="generator"):
        health.track("db")(lambda: (yield))

"""Tests for the threads that make the attempts and return the results to the gate.

The tests use real threads. They only simulate the error that occurs when the kernel cannot start
another thread.
"""

import threading
import time
from collections.abc import Callable

import pytest

from harness.process import own_threads
from service_precheck.engine.workers import Workers
from service_precheck.system import threads

pytestmark = pytest.mark.slow


def until(condition: Callable[[], bool]) -> None:
    end = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.001)


def next_result(workers: Workers) -> tuple[object, object]:
    end = time.monotonic() + 30
    while time.monotonic() < end:
        if (done := workers.take(1.0)) is not None:
            return done
    raise AssertionError("there is no result")


def test_a_call_in_another_thread() -> None:
    """`call` returns the function's result, raises its exception, or gives up at the timeout."""
    assert threads.call(threading.get_ident, "test") != threading.get_ident()
    with pytest.raises(ZeroDivisionError):
        threads.call(lambda: 1 / 0, "test")
    release = threading.Event()
    with pytest.raises(TimeoutError):
        threads.call(release.wait, "test", 0.01)
    release.set()
    until(lambda: "precheck-test" not in own_threads())


def test_an_idle_thread_is_reused() -> None:
    """One thread does all jobs that arrive one after the other. `close` ends the thread."""
    workers = Workers()
    for number in range(50):
        workers.submit(number, lambda: "done")
        assert next_result(workers) == (number, "done")
    assert len(own_threads()) == 1
    workers.close()
    until(lambda: not own_threads())


def test_stuck_jobs_do_not_delay_others() -> None:
    """While a job blocks its thread, another thread does the other jobs."""
    workers = Workers()
    gate = threading.Event()
    workers.submit("stuck", gate.wait)
    for number in range(50):
        workers.submit(number, lambda: "done")
    assert {next_result(workers)[0] for _ in range(50)} == set(range(50))
    assert len(own_threads()) >= 2
    gate.set()
    assert next_result(workers) == ("stuck", True)
    workers.close()
    until(lambda: not own_threads())


def test_jobs_take_turns() -> None:
    """With `max_threads=2`, two threads do all twenty jobs."""
    workers = Workers(max_threads=2)
    for number in range(20):
        workers.submit(number, lambda: time.sleep(0.001))
    assert len(own_threads()) <= 2
    assert {next_result(workers)[0] for _ in range(20)} == set(range(20))
    workers.close()


def test_exception_is_a_result() -> None:
    """If a job raises an exception, `take` returns it as the job's result.

    The thread keeps working.
    """
    workers = Workers()
    for _ in range(3):
        workers.submit("token", lambda: 1 / 0)
        token, raised = next_result(workers)
        assert (token, type(raised)) == ("token", ZeroDivisionError)
    workers.close()


def test_caller_works_if_no_thread_can_start(monkeypatch: pytest.MonkeyPatch) -> None:
    """If no thread can start, `take` does the jobs in the calling thread, in order.

    `shortage` says why no thread can start.
    """

    def none_left(*_: object) -> None:
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(threads, "spawn", none_left)
    workers = Workers()
    for number in range(3):
        workers.submit(number, threading.get_ident)
    assert workers.runs_inline
    assert workers.shortage == "threads are limited to 0 (can't start new thread)"
    assert [workers.take(0.01) for _ in range(3)] == [(n, threading.get_ident()) for n in range(3)]
    assert workers.take(0.01) is None


def test_wake_ends_a_wait() -> None:
    """After `wake`, `take` returns at once without a result. Later results are not lost."""
    workers = Workers()
    workers.wake()
    assert workers.take(30.0) is None
    workers.submit("token", lambda: 1)
    assert next_result(workers) == ("token", 1)
    workers.close()

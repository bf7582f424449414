"""Tests for the threads that make the attempts and return the results to the gate.

The tests use real threads. They only simulate the error that occurs when the kernel cannot start another
thread.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable

import pytest

from service_precheck.engine.workers import Workers
from service_precheck.system import threads
from tests.bed.process import own_threads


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


def test_result_of_a_background_thread() -> None:
    """`get` raises TimeoutError when its timeout has passed, and not earlier. A later call returns the
    result."""
    gate = threading.Event()
    result = threads.background(lambda: gate.wait(30), "test")
    began = time.monotonic()
    with pytest.raises(TimeoutError):
        result.get(0.05)
    assert time.monotonic() - began >= 0.05
    gate.set()
    assert result.get(30.0) is True


def test_one_thread_is_enough_for_quick_jobs(monkeypatch: pytest.MonkeyPatch) -> None:
    """One thread does a hundred jobs, whether they arrive one after the other or together. `close` ends the
    thread."""
    # On a busy machine, the thread may seem to be stuck.
    monkeypatch.setattr("service_precheck.engine.workers.LOOK", 30.0)
    workers = Workers()
    before = len(own_threads())
    for number in range(50):
        workers.submit(number, lambda: "done")
        assert next_result(workers) == (number, "done")
    for number in range(50):
        workers.submit(number, lambda: "done")
    assert [next_result(workers) for _ in range(50)] == [(number, "done") for number in range(50)]
    assert len(own_threads()) == before + 1
    workers.close()
    until(lambda: len(own_threads()) == before)


def test_stuck_jobs_do_not_delay_others() -> None:
    """While a job blocks its thread, another thread does the other jobs."""
    workers = Workers()
    before = len(own_threads())
    gate = threading.Event()
    workers.submit("stuck", gate.wait)
    for number in range(50):
        workers.submit(number, lambda: "done")
    assert {next_result(workers)[0] for _ in range(50)} == set(range(50))
    assert len(own_threads()) >= before + 2
    gate.set()
    assert next_result(workers) == ("stuck", True)
    workers.close()
    until(lambda: len(own_threads()) == before)


def test_job_that_arrives_while_the_thread_becomes_idle() -> None:
    """The job still runs, although the thread has just found no job and nobody woke another thread."""

    class Slow(set[object]):
        """Forgets a thread only after another job has arrived."""

        def discard(self, lock: object) -> None:
            if first := arrived.pop() if arrived else "":
                workers.submit(first, lambda: "done")
            super().discard(lock)

    arrived = ["late"]
    workers = Workers()
    workers._active = Slow()  # type: ignore[assignment]
    workers.submit("first", lambda: "done")
    assert next_result(workers) == ("first", "done")
    until(lambda: not arrived)
    assert next_result(workers) == ("late", "done")
    workers.close()


def test_many_stuck_jobs_start_within_a_few_checks() -> None:
    """Each time all threads are stuck, their number doubles. So the last of a hundred jobs starts after a few
    milliseconds."""
    workers = Workers()
    begun: list[bool] = []
    gate = threading.Event()

    def work() -> None:
        begun.append(True)
        gate.wait()

    for number in range(100):
        workers.submit(number, work)
    for count in (1, 2, 4, 8, 16, 32, 64):
        until(lambda least=count: len(begun) >= least)  # type: ignore[misc]
        assert len(begun) == count
        # The first call notices that threads have taken jobs, and the second one that they are stuck.
        assert (workers.take(1.0), workers.take(1.0)) == (None, None)
    until(lambda: len(begun) == 100)
    gate.set()
    assert {next_result(workers)[0] for _ in range(100)} == set(range(100))
    workers.close()


def test_thread_that_starts_slowly_is_not_stuck(monkeypatch: pytest.MonkeyPatch) -> None:
    """On a busy machine, a new thread can wait for the CPU. Its job gets no second thread."""
    monkeypatch.setattr("service_precheck.engine.workers.SLOWEST_START", 30.0)
    spawned: list[Callable[[], None]] = []
    monkeypatch.setattr(threads, "spawn", lambda function, _: spawned.append(function))
    workers = Workers()
    workers.submit("token", lambda: 1)
    assert [workers.take(1.0) for _ in range(10)] == [None] * 10
    assert len(spawned) == 1


def test_thread_that_never_starts_is_replaced(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without memory, a thread can end before it takes a job. Then another thread does the job."""
    workers = Workers()
    with monkeypatch.context() as patch:
        patch.setattr(threads, "spawn", lambda *_: None)
        workers.submit("token", lambda: 1)
    assert next_result(workers) == ("token", 1)
    workers.close()


def test_jobs_take_turns() -> None:
    """With `most=2`, two threads do all twenty jobs."""
    workers = Workers(most=2)
    before = len(own_threads())
    for number in range(20):
        workers.submit(number, lambda: time.sleep(0.001))
    assert len(own_threads()) <= before + 2
    assert {next_result(workers)[0] for _ in range(20)} == set(range(20))
    workers.close()


def test_exception_is_a_result() -> None:
    """If a job raises an exception, `take` returns it as the job's result. The thread keeps working."""
    workers = Workers()
    for _ in range(3):
        workers.submit("token", lambda: 1 / 0)
        token, raised = next_result(workers)
        assert (token, type(raised)) == ("token", ZeroDivisionError)
    workers.close()


def test_caller_works_if_no_thread_can_start(monkeypatch: pytest.MonkeyPatch) -> None:
    """If no thread can start, `take` does the jobs in the calling thread, in order. `shortage` says why
    no thread can start (fault 10b)."""

    def none_left(*_: object) -> None:
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(threads, "spawn", none_left)
    workers = Workers()
    for number in range(3):
        workers.submit(number, threading.get_ident)
    assert workers.busy_here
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

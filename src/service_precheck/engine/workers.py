"""Threads that run attempts: started on demand, at most 128, and fewer where the system allows fewer.

Probes block, because blocking code is readable. But most attempts end at once, and threads that run at the same
time compete for the interpreter. So one thread makes all attempts, until one of them blocks it. Then the next
thread takes over.

If there is more work than threads, targets take turns. If no thread can be started, for example because of a pids
limit, the caller of `take` does the work itself. Each watch runs in its own thread, so it never blocks a worker.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from service_precheck.system import clock, threads

if TYPE_CHECKING:
    from collections import deque

    # Both tuples start with a token by which the caller recognises the work, such as a leaf. The second item
    # of a Job is the function to run. The second item of Done is its result.
    Job = tuple[Any, Callable[[], object]]
    Done = tuple[Any, object]

MOST = 128
MOST_WATCHES = 64
# While jobs are waiting, check at this interval, in seconds, whether the threads take them. If no thread has taken
# a job since the last check, all of them are stuck.
LOOK = 0.002
# A thread that has not run this many seconds after it was woken is lost, for example for lack of memory.
SLOWEST_START = 0.25


class News:
    """A verdict from a watch that is still running. It is None if the watch has reported nothing new."""

    __slots__ = ("verdict",)

    def __init__(self, verdict: object) -> None:
        self.verdict = verdict


class Workers:
    """Runs work in threads and hands out the results in the order in which they arrive."""

    __slots__ = (
        *("_active", "_bell", "_idle", "_jobs", "_looking", "_most", "_results", "_started"),
        *("_submitted", "_taken", "_waking", "_watches", "_woken", "closed", "shortage"),
    )

    def __init__(self, most: int = MOST) -> None:
        self._most = most
        self._started = 0
        # The jobs that no thread has taken yet, and the results that `take` has not returned yet.
        self._jobs: deque[Job] = deque()
        self._results: deque[Done] = deque()
        # The number of jobs so far, and how many of them the threads had taken at the last check. See LOOK.
        self._submitted = self._taken = 0
        # Each thread has a lock. Releasing it wakes the thread. `_idle` contains the locks of the threads that
        # have nothing to do, and `_active` those of the threads that will soon take the next job.
        self._idle: list[threads.LockType] = []
        self._active: set[threads.LockType] = set()
        # The locks of the threads that were woken and have not run yet, and the time of the last waking.
        self._waking: set[threads.LockType] = set()
        self._woken = 0.0
        # Rings when `take` has something to return.
        self._bell = threads.Bell()
        # True while `take` looks for results every few milliseconds, so that the bell need not ring.
        self._looking = False
        self._watches: set[object] = set()
        self.closed = False
        self.shortage = ""

    def submit(self, token: object, work: Callable[[], object], *, here: bool = False) -> None:
        """Run `work` in a thread. Afterwards, `take` returns its result.

        With `here`, the calling thread runs `work` before this method returns.
        """
        if here:
            self._results.append((token, _result(work)))
            return
        self._jobs.append((token, work))
        self._submitted += 1
        if not self._active:
            self._wake_thread()

    def watch(self, token: object, work: Callable[[Callable[[object], None]], object]) -> bool:
        """Run `work` in a thread of its own. Return False if no thread can be started for it.

        `work` gets a function, and calls it with each new verdict. `take` returns these verdicts as `News`.
        """
        if len(self._watches) >= MOST_WATCHES or self.shortage:
            return False

        def report(result: object) -> None:
            self._results.append((token, result))
            self._bell.ring()

        def run() -> None:
            result = _result(lambda: work(lambda verdict: report(News(verdict))))
            self._watches.discard(token)
            report(result)

        self._watches.add(token)
        try:
            threads.spawn(run, f"watch-{len(self._watches)}")
        except (RuntimeError, MemoryError):
            self._watches.discard(token)
            return False
        return True

    def take(self, timeout: float) -> Done | None:
        """Return the next result as (token, result). An exception is a result, too.

        Returns None after `wake`, after a signal, or if no result arrives within `timeout` seconds.
        """
        if self.busy_here and self._jobs:
            token, work = self._jobs.popleft()
            return token, _result(work)
        self._looking = bool(self._jobs) and self._has_more_threads
        if not self._results:
            if not self._looking:
                self._bell.sleep(max(0.0, timeout))
            elif not self._bell.sleep(LOOK):
                self._replace_stuck_threads()
        return self._results.popleft() if self._results else None

    @property
    def busy_here(self) -> bool:
        """True if no thread can be started, so that `take` does the work itself."""
        return not self._started and bool(self.shortage)

    def wake(self) -> None:
        """Make `take` return at once. Any thread may call this."""
        self._bell.ring()

    def close(self) -> None:
        """Stop the threads: idle ones now, busy ones after their attempt, watches within a second."""
        self.closed = True
        for lock in self._idle:
            lock.release()

    @property
    def _has_more_threads(self) -> bool:
        return bool(self._idle) or (self._started < self._most and not self.shortage)

    def _replace_stuck_threads(self) -> None:
        """If no thread has taken a job since the last call, double the number of threads that take jobs.

        So many silent targets do not have to wait for each other. At least one thread wakes up: the last job may
        have arrived just when all threads became idle. But a thread that only waits for the CPU keeps its job.
        """
        before, self._taken = self._taken, self._submitted - len(self._jobs)
        if self._taken == before:
            self._active.clear()
            if clock.monotonic() > self._woken + SLOWEST_START:
                self._waking.clear()
            # Count these first: a thread takes its job before it leaves `_waking`.
            waking = len(self._waking)
            busy = self._started - len(self._idle)
            for _ in range(min(len(self._jobs) - waking, max(1, busy))):
                self._wake_thread()

    def _wake_thread(self) -> None:
        """Let one more thread take jobs, if the system allows another one."""
        self._woken = clock.monotonic()
        if self._idle:
            lock = self._idle.pop()
            self._active.add(lock)
            self._waking.add(lock)
            lock.release()
        elif self._has_more_threads:
            lock = threads.Lock()
            lock.acquire()
            self._active.add(lock)
            self._waking.add(lock)
            try:
                threads.spawn(lambda: self._run(lock), str(self._started))
                self._started += 1
            except (RuntimeError, MemoryError) as error:
                self._active.discard(lock)
                self._waking.discard(lock)
                self.shortage = f"threads are limited to {self._started} ({error})"

    def _run(self, lock: threads.LockType) -> None:
        while not self.closed:
            try:
                token, work = self._jobs.popleft()
            except IndexError:
                self._waking.discard(lock)
                self._idle.append(lock)
                self._active.discard(lock)
                # `close` wakes only the threads that it finds in `_idle`.
                if not self.closed:
                    lock.acquire()
                continue
            self._waking.discard(lock)
            self._active.add(lock)
            self._results.append((token, _result(work)))
            if not (self._jobs and self._looking):
                self._bell.ring()


def _result(work: Callable[[], object]) -> object:
    try:
        return work()
    except BaseException as error:
        return error

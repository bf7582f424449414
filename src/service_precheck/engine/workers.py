"""The threads that make attempts. They start on demand, up to a limit.

If there is more work than threads, targets take turns. If no thread can be started, for example
because of a pids limit, the caller of `take` does the work itself. Each watch runs in its own
thread, so it never blocks a worker.
"""

import queue
import threading
from collections.abc import Callable
from typing import Any, NamedTuple

from service_precheck.system import threads

MAX_THREADS = 128
MAX_WATCHES = 64

# Both start with a token by which the caller recognises the work, such as a leaf.
Job = tuple[Any, Callable[[], object]]
Result = tuple[Any, object]


class News(NamedTuple):
    """A verdict from work that is still running. None means that the last verdict still applies."""

    verdict: object


class Workers:
    """Runs work in threads, and returns the results in the order in which they arrive.

    `shortage` is the reason why no more threads can be started, or an empty string.
    """

    def __init__(self, max_threads: int = MAX_THREADS) -> None:
        self.closed = False
        self.shortage = ""
        self._max_threads = max_threads
        self._thread_count = 0
        self._idle = threading.Semaphore(0)
        self._watches: set[object] = set()
        # In both queues, None only wakes the reader.
        self._jobs: queue.SimpleQueue[Job | None] = queue.SimpleQueue()
        self._results: threads.Mailbox[Result | None] = threads.Mailbox()

    @property
    def runs_inline(self) -> bool:
        """True if no thread can be started, so that `take` does the work itself."""
        return not self._thread_count and bool(self.shortage)

    def submit(self, token: object, work: Callable[[], object]) -> None:
        """Run `work` in a thread. Afterwards, `take` returns its result."""
        has_idle_thread = self._idle.acquire(blocking=False)
        self._jobs.put((token, work))
        if has_idle_thread or self.shortage or self._thread_count >= self._max_threads:
            return
        try:
            threads.spawn(self._work, str(self._thread_count))
        except (RuntimeError, MemoryError) as error:
            self.shortage = f"threads are limited to {self._thread_count} ({error})"
        else:
            self._thread_count += 1

    def post(self, token: object, result: object) -> None:
        """Let `take` return this result. Any thread may call this."""
        self._results.put((token, result))

    def watch(self, token: object, work: Callable[[Callable[[object], None]], object]) -> bool:
        """Run `work` in a thread of its own. Return False if no thread can be started for it.

        `work` gets a function, and calls it with each new verdict. `take` returns these as `News`.
        """
        if len(self._watches) >= MAX_WATCHES or self.shortage:
            return False

        def report(verdict: object) -> None:
            self.post(token, News(verdict))

        def run() -> None:
            result = _result_of(lambda: work(report))
            self._watches.discard(token)
            self.post(token, result)

        self._watches.add(token)
        try:
            threads.spawn(run, f"watch-{len(self._watches)}")
        except RuntimeError, MemoryError:
            self._watches.discard(token)
            return False
        return True

    def take(self, timeout: float) -> Result | None:
        """Return the next token and its result. An exception is a result, too.

        Returns None after `wake`, or if no result arrives within `timeout` seconds.
        """
        if self.runs_inline and not self._jobs.empty():
            job = self._jobs.get()
            if job is not None:
                token, work = job
                return token, _result_of(work)
        try:
            return self._results.get(timeout)
        except TimeoutError:
            return None

    def wake(self) -> None:
        """Make `take` return at once. Any thread may call this."""
        self._results.put(None)

    def close(self) -> None:
        """Stop idle threads now, busy ones after their attempt, and watches within a second."""
        self.closed = True
        self._jobs.put(None)

    def _work(self) -> None:
        while True:
            job = self._jobs.get()
            if job is None or self.closed:
                break
            token, work = job
            result = _result_of(work)
            self._idle.release()
            self.post(token, result)
        # Stop the next thread, too.
        self._jobs.put(None)


def _result_of(work: Callable[[], object]) -> object:
    try:
        return work()
    except BaseException as error:
        return error

"""Daemon threads, and how to wait for them without delaying signals.

`concurrent.futures` does not fit: it joins its threads when the interpreter exits, and ours may be
stuck on a file system that hangs.
"""

import math
import os
import queue
import sys
import threading
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress

from . import clock

NAME_PREFIX = "precheck-"
# A signal usually interrupts a wait of the main thread. But if it arrives just before the wait, or
# in another thread, Python runs its handler only afterwards. So no such wait is longer than this.
# The case is rare, and each check costs as much CPU time as a poll.
SIGNAL_CHECK_SECONDS = 1.0

# The kernel's ids of the threads that have ended last. See `join_all`.
_ended: deque[int] = deque(maxlen=256)


def after_fork(reset: Callable[[], object]) -> None:
    """Call a function in each forked child, in which the parent's other threads do not exist."""
    if sys.platform != "win32":
        os.register_at_fork(after_in_child=reset)


class ModuleLock:
    """A lock for the globals of a module. A forked child gets a new one, which nobody holds."""

    def __init__(self) -> None:
        self._renew()
        after_fork(self._renew)

    def __enter__(self) -> None:
        self._lock.acquire()

    def __exit__(self, *_: object) -> None:
        self._lock.release()

    def _renew(self) -> None:
        self._lock = threading.Lock()


def spawn(function: Callable[[], object], name: str) -> threading.Thread:
    """Run a function in a daemon thread. Raises RuntimeError if no thread can be started."""

    def run() -> None:
        try:
            function()
        finally:
            _ended.append(threading.get_native_id())

    thread = threading.Thread(target=run, name=NAME_PREFIX + name, daemon=True)
    thread.start()
    return thread


def running() -> list[threading.Thread]:
    """Return the threads that `spawn` has started, and that have not ended."""
    return [t for t in threading.enumerate() if t.name.startswith(NAME_PREFIX) and t.is_alive()]


class Mailbox[T]:
    """A queue whose reader handles signals while it waits.

    `queue.Queue` holds a mutex in each method, so a signal handler that closes a monitor, or a
    KeyboardInterrupt, could cause a deadlock.
    """

    def __init__(self) -> None:
        self._items: queue.SimpleQueue[T] = queue.SimpleQueue()

    def put(self, item: T) -> None:
        """Add an item. This never blocks, so any thread or signal handler may call it."""
        self._items.put(item)

    def get(self, timeout: float | None = None) -> T:
        """Return the oldest item. Raises TimeoutError after `timeout` seconds."""
        deadline = math.inf if timeout is None else clock.monotonic() + timeout
        is_main = threading.current_thread() is threading.main_thread()
        max_wait = SIGNAL_CHECK_SECONDS if is_main else threading.TIMEOUT_MAX
        while True:
            remaining = max(0, deadline - clock.monotonic())
            with suppress(queue.Empty):
                return self._items.get(timeout=min(remaining, max_wait))
            if not remaining:
                raise TimeoutError


def call[T](function: Callable[[], T], name: str, timeout: float | None = None) -> T:
    """Call a function in another thread, and return its result or raise its exception.

    The main thread must use this for each file that the user names, so that it handles signals
    while a file system hangs. Raises TimeoutError after `timeout` seconds, but the function keeps
    running. If no thread can be started, the function runs in the calling thread.
    """
    results: list[T] = []
    errors: Mailbox[BaseException | None] = Mailbox()

    def run() -> None:
        try:
            results.append(function())
        except BaseException as error:
            errors.put(error)
        else:
            errors.put(None)

    thread = None
    with suppress(RuntimeError):
        thread = spawn(run, name)
    # Inside `except`, the RuntimeError would become the context of the function's own exceptions.
    if thread is None:
        run()
    if (error := errors.get(timeout)) is not None:
        raise error
    return results[0]


def join_all(timeout: float) -> None:
    """Wait at most `timeout` seconds until all threads that `spawn` has started are gone."""
    deadline = clock.monotonic() + timeout
    for thread in running():
        thread.join(max(0.0, deadline - clock.monotonic()))
    # C libraries clean up after a thread when Python already considers it ended. Linux shows when
    # they are done. Elsewhere, one short pause has to do.
    tasks = [f"/proc/self/task/{task}" for task in set(_ended) - {threading.get_native_id()}]
    while tasks and clock.monotonic() < deadline:
        time.sleep(0.001)
        tasks = [task for task in tasks if os.path.exists(task)]

"""Background threads."""

from __future__ import annotations

import _thread
import gc
import os
import select
import sys
from collections.abc import Callable
from time import monotonic
from typing import Any

from . import signals

LockType = _thread.LockType


def _real(module: str, name: str) -> Any:  # noqa: ANN401 the type of the function
    """Return a function of the interpreter, even if gevent has replaced it.

    gevent turns threads into greenlets. One that blocks would block them all, and none runs while another computes.
    """
    monkey = sys.modules.get("gevent.monkey")
    if monkey is None:
        return getattr(sys.modules[module], name)
    return monkey.get_original(module, name)


# gevent may also replace these functions later, so nobody may call them through their modules.
Lock: Callable[[], LockType] = _real("_thread", "allocate_lock")
_start_thread: Callable[..., int] = _real("_thread", "start_new_thread")
get_ident: Callable[[], int] = _real("_thread", "get_ident")
if sys.platform != "win32":
    Poll: type[select.poll] = _real("select", "poll")

# The size of each stack of the gate's threads in virtual memory, of which a thread uses only a small part. With
# glibc's default of 8 MiB, a hundred threads would exceed RLIMIT_AS or some overcommit limits. On macOS, the default is
# 512 KiB, so the libraries of the system may need that much.
STACK = (512 if sys.platform == "darwin" else 256) * 1024
# The prefix of our threads' names in the kernel.
THREAD_PREFIX = b"precheck-"


class Bell:
    """Lets other threads wake one thread that sleeps. In the gate, signals wake it, too.

    If the bell rings before `sleep`, it ends the next `sleep` at once.
    """

    __slots__ = ("_lock", "_poll")

    def __init__(self) -> None:
        # Without the pipe for signals, `ring` releases this lock.
        self._lock = Lock()
        self._lock.acquire()
        self._poll = Poll()
        if signals.pipe:
            self._poll.register(signals.pipe[0], select.POLLIN)

    def ring(self) -> None:
        """Wake the thread. Any thread may call this."""
        try:
            if signals.pipe:
                os.write(signals.pipe[1], b"\0")
            else:
                self._lock.release()
        except (BlockingIOError, RuntimeError):
            # The bell has already rung: the pipe is full, or the lock is free.
            return

    def sleep(self, seconds: float) -> bool:
        """Sleep for this long. Return True if the bell ended the sleep."""
        if not signals.pipe:
            return _acquire(self._lock, seconds)
        # Round up. Otherwise, the thread would wake up just before the time at which it has something to do.
        if not self._poll.poll(int(seconds * 1000 + 0.999)):
            return False
        os.read(signals.pipe[0], 4096)
        return True


# Without the pipe for signals, the main thread never waits for longer than this. A signal can arrive just before
# the wait starts, and its handler runs only after the wait.
SIGNAL_CHECK = 0.1
_MAIN = get_ident()


def _acquire(lock: LockType, timeout: float) -> bool:
    """Acquire a lock. Return False if that takes longer than `timeout` seconds. -1 means no limit."""
    if 0 <= timeout <= SIGNAL_CHECK or get_ident() != _MAIN:
        return lock.acquire(timeout=timeout)
    until = monotonic() + timeout if timeout >= 0 else float("inf")
    while not lock.acquire(timeout=min(SIGNAL_CHECK, max(0.0, until - monotonic()))):
        if monotonic() >= until:
            return False
    return True


def start_thread(function: Callable[..., object], arguments: tuple[object, ...]) -> int:
    """Start a thread that takes no signals of an application."""
    return signals.call_with_mask(_start_thread, function, arguments, ours=True)


def spawn(function: Callable[[], None], name: str) -> None:
    """Run `function` in a daemon thread named `precheck-NAME`, cut to 15 bytes.

    Raises RuntimeError if no thread can be started.
    """
    start_thread(run_thread, (function, name))


class Background:
    """The result of a function that runs in another thread. See `background`."""

    __slots__ = ("_ended", "_result")

    def __init__(self) -> None:
        self._ended = Lock()
        self._ended.acquire()
        self._result: object = None

    def run(self, function: Callable[[], object]) -> None:
        """Run the function, and keep its result."""
        self._result = function()
        self._ended.release()

    def get(self, timeout: float = -1) -> Any:  # noqa: ANN401 the type of the result
        """Return the result. Raises TimeoutError after `timeout` seconds (default: never)."""
        if not _acquire(self._ended, timeout):
            raise TimeoutError
        return self._result


def background(function: Callable[[], object], name: str) -> Background:
    """Run `function` in a thread of its own, and return an object that will contain its result.

    The main thread must access a file that the operator names only in this way. If the file system hangs, the
    main thread still handles signals. If no thread can be started, `function` runs in the calling thread. It
    must not raise an exception.
    """
    result = Background()
    try:
        spawn(lambda: result.run(function), name)
    except RuntimeError:
        pass
    else:
        return result
    # Inside `except`, the RuntimeError would become the context of the function's own exceptions.
    result.run(function)
    return result


def run_thread(function: Callable[[], None], name: str) -> None:
    """Run a function in a thread that `spawn` has started."""
    try:
        with open(f"/proc/self/task/{_thread.get_native_id()}/comm", "wb", 0) as comm:
            comm.write((THREAD_PREFIX + name.encode())[:15])
    except OSError:
        pass
    function()


def tune_interpreter() -> None:
    """Let waiting threads run sooner, give them small stacks, and turn garbage collection on.

    These settings apply to the whole process, so only the gate may call this, and the library must not.
    """
    sys.setswitchinterval(0.001)
    _thread.stack_size(STACK)
    # The objects that exist now live as long as the process, so exclude them from garbage collection.
    # Scanning them just once would add 3% to the start time.
    gc.freeze()
    gc.enable()


def call(function: Callable[[], Any], name: str, timeout: float | None = None) -> Any:
    """Return the result of a function that runs in another thread. Raises TimeoutError."""
    return background(function, name).get(-1 if timeout is None else timeout)

"""Keep the fast tests cheap, and their results independent of the machine's load.

While a fast test runs, these rules apply:

- The package's clock stands still, so none of its deadlines can pass, however late a thread is.
  `clock.sleep` advances the clock and returns at once. A test may install a simulated clock.
- The test and its libraries wait only for events, and for at least `FAR_SECONDS`.
- The test does not measure time.
- The test starts no process, unless it has the marker `e2e`.

A test that breaks a rule fails on every machine, and the message names the rule.
"""

import contextlib
import functools
import http.client
import inspect
import os
import queue
import select
import socket
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from pathlib import Path
from typing import Any, NoReturn

import pytest

from harness import process
from service_precheck.system import clock

# No load delays a thread for this long.
FAR_SECONDS = 30.0
# A loop that polls for an event may sleep for this long.
POLL_SECONDS = 0.001
# If the package still reads the clock after this many real seconds, it waits for a deadline.
PATIENCE_SECONDS = 60.0
# Each reading advances the clock by this many seconds, so that events keep their order.
TICK_SECONDS = 1e-8

_TESTS = tuple(str(Path(__file__).parents[1] / folder) for folder in ("harness", "tests"))
# Each of these methods has the parameter `timeout`.
_WAITS = (
    (threading.Barrier, "wait"),
    (threading.Condition, "wait"),
    (threading.Condition, "wait_for"),
    (threading.Event, "wait"),
    (threading.Semaphore, "acquire"),
    (threading.Thread, "join"),
    (queue.Queue, "get"),
    (subprocess.Popen, "wait"),
    (Future, "result"),
)
_STOPWATCHES = ("monotonic", "perf_counter", "process_time", "thread_time", "time")
# These modules set the timeout of a socket for their callers.
_PASS_TIMEOUTS_ON = {socket.__file__, http.client.__file__, urllib.request.__file__}
_real_time = time.monotonic

# The rules that the running test has broken. An exception alone could get lost in a thread.
violations: list[str] = []


class StoppedClock:
    """A replacement for the module `clock` that does not advance on its own."""

    def __init__(self) -> None:
        self._now = clock.monotonic()
        self._give_up_at = _real_time() + PATIENCE_SECONDS
        self._lock = threading.RLock()

    def monotonic(self) -> float:
        if _real_time() > self._give_up_at:
            _reject("waits for a deadline of the package, whose clock stands still")
        return self._advance(TICK_SECONDS)

    def sleep(self, seconds: float) -> None:
        self._advance(seconds)

    def _advance(self, seconds: float) -> float:
        with self._lock:
            self._now += seconds
            return self._now


@contextlib.contextmanager
def enforced(*, allows_processes: bool) -> Iterator[None]:
    """Apply the rules, and collect each broken one in `violations`."""
    stopped = StoppedClock()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(clock, "monotonic", stopped.monotonic)
        patch.setattr(clock, "sleep", stopped.sleep)
        for owner, name, replacement in _replacements():
            patch.setattr(owner, name, replacement)
        if not allows_processes:
            patch.setattr(subprocess, "Popen", _NoProcess)
            patch.setattr(os, "fork", lambda: _reject("starts a process"))
        yield


class _NoProcess(subprocess.Popen[bytes]):
    def __init__(self, *_: object, **__: object) -> None:
        _reject("starts a process")


@functools.cache
def _replacements() -> list[tuple[object, str, Callable[..., Any]]]:
    """Return the functions of the standard library that need a check, each with its wrapper."""
    checks: list[tuple[object, str, Callable[..., None]]] = [
        (time, "sleep", _check_sleep),
        (threading.Timer, "start", lambda file, timer: _check_sleep(file, timer.interval)),
        (socket.socket, "settimeout", lambda file, _, timeout: _require_far(file, timeout)),
        (select, "select", lambda file, _r, _w, _x, timeout=None: _require_far(file, timeout)),
        *((owner, name, _timeout_check(getattr(owner, name))) for owner, name in _WAITS),
        *((time, name, _check_stopwatch) for name in _STOPWATCHES),
    ]
    return [(owner, name, _checked(getattr(owner, name), check)) for owner, name, check in checks]


def _checked(function: Callable[..., Any], check: Callable[..., None]) -> Callable[..., Any]:
    """Wrap a function. If a test or a library calls it, `check` gets the file and the arguments.

    The package itself may poll. Threads of earlier tests do not count.
    """

    def wrapper(*args: object, **kwargs: object) -> object:
        frame = sys._getframe(1)
        while frame.f_code.co_filename in _PASS_TIMEOUTS_ON and frame.f_back:
            frame = frame.f_back
        caller = frame.f_code.co_filename
        if (caller.startswith(_TESTS) or "site-packages" in caller) and not _is_earlier_thread():
            check(os.path.basename(caller), *args, **kwargs)
        return function(*args, **kwargs)

    return wrapper


def _is_earlier_thread() -> bool:
    thread = threading.current_thread()
    return thread is not threading.main_thread() and thread in process.earlier_threads


def _check_sleep(file: str, seconds: float) -> None:
    if seconds > POLL_SECONDS:
        _reject(f"sleeps for {seconds:g} s in {file}")


def _timeout_check(method: Callable[..., Any]) -> Callable[..., None]:
    signature = inspect.signature(method)

    def check(file: str, *args: object, **kwargs: object) -> None:
        _require_far(file, signature.bind(*args, **kwargs).arguments.get("timeout"))

    return check


def _require_far(file: str, timeout: float | None) -> None:
    if timeout and timeout < FAR_SECONDS:
        _reject(f"waits for only {timeout:g} s in {file}, not for {FAR_SECONDS:g} s")


def _check_stopwatch(file: str) -> None:
    # The helpers note when things happen, and need the time for their own far deadlines.
    if file.startswith("test_"):
        _reject("measures time")


def _reject(violation: str) -> NoReturn:
    message = f"This fast test {violation}. Change that, or mark it with @pytest.mark.slow."
    violations.append(message)
    pytest.fail(message)

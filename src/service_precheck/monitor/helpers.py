"""Recognizes helpers: the processes that a check, `changed` or one of our threads starts, and their descendants.

A helper only reads results. If it ran the checks, it would start the next helper at once, and so on without end.
"""

from __future__ import annotations

import sys
from _contextvars import ContextVar
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any, TypeVar

from service_precheck.system import signals, threads

Result = TypeVar("Result")

# An entry in `sys.path` of a helper that `multiprocessing` has spawned. No folder can have this path.
MARK = "/dev/null/service-precheck-helper"

# True during `call`. The tasks of an asynchronous check inherit the value.
_is_calling = ContextVar("is_calling", default=False)
# True if this thread's latest fork creates a helper. Several threads may fork at the same time.
_forks_helper = ContextVar("forks_helper", default=False)
# One object for each `call` that has not returned.
_calls: set[object] = set()
_is_forked_helper = False
_marks_spawns = False


def is_helper() -> bool:
    """Return True if this process is a helper."""
    return _is_forked_helper or MARK in sys.path


def call(function: Callable[..., Result], *arguments: object) -> Result:
    """Call a function of the application. The processes that it starts are helpers."""
    _mark_spawns()
    this = object()
    _calls.add(this)
    token = _is_calling.set(True)
    try:
        return signals.call_with_mask(function, *arguments, ours=False)
    finally:
        _is_calling.reset(token)
        _calls.discard(this)


def _starts_helper() -> bool:
    """Return True if a process that the caller starts now is a helper."""
    if is_helper() or _is_calling.get():
        return True
    # A check may pass its work to another thread or greenlet, which inherits nothing. Servers fork in the main thread.
    threading = sys.modules.get("threading")
    if _calls and threading and threading.get_ident() != threading.main_thread().ident:
        return True
    # The child of `subprocess` is about to run another program.
    return in_our_thread() or any(one.f_code.co_name == "_execute_child" for one in _callers())


def in_our_thread() -> bool:
    """Return True in a thread of the monitor."""
    return any(one.f_code is threads.run_thread.__code__ for one in _callers())


def caller(module: str, function: str) -> FrameType | None:
    """Return the frame of this function if it is among the callers, else None."""
    for frame in _callers():
        if frame.f_code.co_name == function and frame.f_globals.get("__name__") == module:
            return frame
    return None


def _callers() -> Iterator[FrameType]:
    frame: FrameType | None = sys._getframe()  # noqa: SLF001 documented, in spite of its name
    while frame is not None:
        yield frame
        frame = frame.f_back


def before_fork() -> None:
    """Decide whether the child is a helper. In the child, each thread would look like the main thread."""
    _forks_helper.set(_starts_helper())


def after_fork() -> None:
    """Apply the decision of `before_fork` in the child."""
    global _is_forked_helper  # noqa: PLW0603 a property of the process
    _is_forked_helper = _forks_helper.get()
    _calls.clear()


def _mark_spawns() -> None:
    """Let `multiprocessing` mark the helpers that it starts with the methods `spawn` and `forkserver`.

    They import the application again, which may call `serve`. Python has no hook for this, and an environment variable
    would also reach the workers that other threads start.

    This does nothing before the program has loaded that module, which needs much memory. So the first helper may
    have no mark. But it has loaded the module, and marks its own helpers.
    """
    global _marks_spawns  # noqa: PLW0603 a property of the process
    spawn: Any = sys.modules.get("multiprocessing.spawn")
    if _marks_spawns or not hasattr(spawn, "get_preparation_data"):
        return
    _marks_spawns = True
    original = spawn.get_preparation_data

    def marked(name: str) -> dict[str, Any]:
        data: dict[str, Any] = original(name)
        if _starts_helper():
            data["sys_path"] = [*data["sys_path"], MARK]
        return data

    spawn.get_preparation_data = marked

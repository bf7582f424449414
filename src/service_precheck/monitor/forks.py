"""Keeps monitors running in child processes, and stops them when the program exits.

Import this module when the first monitor starts, and not before. Python then calls the functions that `threading` and
`logging` have registered for forks first, and the monitor's threads can use both.
"""

from __future__ import annotations

import atexit
import os
import sys
from types import FrameType
from typing import TYPE_CHECKING, Any

from service_precheck.net import sockets
from service_precheck.system import clock, threads

from . import helpers

if TYPE_CHECKING:
    from .runner import Runner

# Delay a fork by at most this many seconds. See `_await_locks`.
LONGEST_DELAY = 1.0
# Only these modules call OpenSSL.
OPENSSL = ("service_precheck.net.tls", "service_precheck.net.scram")
# These functions fork the workers of gunicorn, Celery and `multiprocessing`.
SERVERS = (
    ("gunicorn.arbiter", "spawn_worker"),
    ("billiard.popen_fork", "_launch"),
    ("multiprocessing.popen_fork", "_launch"),
    ("multiprocessing.forkserver", "main"),
)

# The monitors of this process that have started.
running: set[Runner] = set()
opened = sockets.opened = {}


def is_preloading() -> bool:
    """Return True while gunicorn or Celery prepares the process from which it forks its workers."""
    if helpers.caller("gunicorn.arbiter", "setup"):
        return True
    # This method sends the signal `worker_init`.
    frame = helpers.caller("celery.worker.worker", "setup_instance")
    return frame is not None and _celery_forks(frame.f_locals["self"])


def workers_user() -> int:
    """Return the user of gunicorn's workers, or 0 unless this is a worker or a master that preloads."""
    callers = (helpers.caller("gunicorn.arbiter", name) for name in ("setup", "spawn_worker"))
    frame = next(filter(None, callers), None)
    return 0 if frame is None else int(frame.f_locals["self"].cfg.uid)


def _celery_forks(worker: Any) -> bool:  # noqa: ANN401 Celery has no types
    """Return True if this worker of Celery runs its tasks in forks. Other children do not inherit the monitor."""
    pool = sys.modules["celery.concurrency"].get_implementation(worker.pool_cls)
    return (
        any(base.__module__ == "celery.concurrency.prefork" for base in pool.__mro__)
        and getattr(worker, "pool_start_method", "fork") == "fork"
        and sys.modules["billiard"].get_start_method() == "fork"
    )


def is_uwsgi_parent() -> bool:
    """Return True in the process from which uWSGI forks its workers."""
    uwsgi: Any = sys.modules.get("uwsgi")
    # An application may have its own module with this name.
    if not hasattr(uwsgi, "masterpid"):
        return False
    # Mules and spoolers also have the worker id 0. Without a master, its process id is 0.
    return uwsgi.worker_id() == 0 and uwsgi.masterpid() in (0, os.getpid())


def _await_locks() -> None:
    """Let the monitor's threads finish their imports, their log lines and their calls of OpenSSL before a fork.

    All of these hold locks, which nobody would release in the child process. There, `import ssl`, a write to standard
    error or the application's first TLS connection could block forever.
    """
    until = clock.monotonic() + LONGEST_DELAY
    while _has_locks() and clock.monotonic() < until:
        clock.sleep(0.001)


def _has_locks() -> bool:
    this = threads.get_ident()
    frames = sys._current_frames()  # noqa: SLF001 documented, in spite of its name
    return any(_locks(frame) for thread, frame in frames.items() if thread != this)


def _locks(frame: FrameType | None) -> bool:
    """Return True if this is one of our threads, and it is importing a module, logging or calling OpenSSL."""
    locks = frame is not None and frame.f_globals.get("__name__") in OPENSSL
    while frame is not None:
        if frame.f_code is threads.run_thread.__code__:
            return locks
        locks |= frame.f_code.co_filename == "<frozen importlib._bootstrap>"
        locks |= frame.f_globals.get("__name__") == "logging"
        frame = frame.f_back
    return False


def _continue_in_child() -> None:
    """Close the copies of the parent's sockets without a word, and start all monitors again.

    Otherwise, a peer would not notice when the parent closes a connection, and the parent's ports would stay in use.
    """
    for sock in opened.values():
        sock.close()
    opened.clear()
    is_worker = _forks_worker(sys._getframe().f_back)  # noqa: SLF001 documented, in spite of its name
    for runner in tuple(running):
        runner.continue_in_child(at_once=is_worker)


def _forks_worker(frame: FrameType | None) -> bool:
    """Return True if this caller of `os.fork` starts a worker. Its own callers prove nothing: a worker may fork, too."""
    # gevent wraps `os.fork`.
    while frame is not None and frame.f_globals.get("__name__") == "gevent.os":
        frame = frame.f_back
    return frame is not None and (frame.f_globals.get("__name__"), frame.f_code.co_name) in SERVERS


def _close_all() -> None:
    """Stop all monitors before the interpreter exits. See `library`."""
    for runner in tuple(running):
        runner.close()


os.register_at_fork(before=helpers.before_fork, after_in_child=helpers.after_fork)
os.register_at_fork(before=_await_locks, after_in_child=_continue_in_child)
atexit.register(_close_all)

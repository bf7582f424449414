"""Recognises the servers that import the application first, and then fork their workers.

Such a parent process must not run our threads. uWSGI forks in C, without the GIL. If one of our
threads has the GIL at that moment, the worker waits for it for ever. gunicorn and Celery fork
safely, but their workers would inherit the connections of the application's checks, and would not
run the monitor. uvicorn and Granian need nothing, because only their workers import the
application.

This module never imports a server that is not already running.
"""

import os
import sys
import traceback
from collections.abc import Callable
from functools import partial
from types import ModuleType
from typing import Any

from . import threads
from .environment import CAN_RUN_MONITOR

# A probe that is still running ends at its own deadline, which is normally shorter than this.
JOIN_SECONDS = 30.0

# Each worker calls these functions when it starts.
_callbacks: list[Callable[[], None]] = []
_is_worker = False


def call_in_workers(callback: Callable[[], None]) -> bool:
    """If a server has yet to start its workers, let each of them call a function, and return True.

    In a worker, and in any other program, return False.
    """
    if _is_worker:
        return False
    if _is_uwsgi_parent():
        add_hook = _hook_uwsgi
    elif _is_called_by("gunicorn.app") and not _is_called_by("gunicorn.workers", "gunicorn.dirty"):
        add_hook = _hook_gunicorn
    elif _is_called_by("celery.bin") and not _is_called_by("celery.bootsteps", "celery.beat"):
        add_hook = _hook_celery
    else:
        return False
    if not _callbacks:
        add_hook()
    _callbacks.append(callback)
    return True


def repeats_parent() -> bool:
    """Return True while a child of `multiprocessing` imports its parent's main script again."""
    frames = (frame for frame, _ in traceback.walk_stack(None))
    modules = (frame for frame in frames if frame.f_code.co_name == "<module>")
    return any(frame.f_globals.get("__name__") == "__mp_main__" for frame in modules)


def monitor_obstacle() -> str:
    """Return why no process of this program can run the monitor, or ""."""
    if not CAN_RUN_MONITOR:
        return "it does not support Windows; all dependencies count as usable"
    # Before version 2.0.27, threads stand still between requests by default.
    if (uwsgi := _uwsgi()) and not uwsgi.has_threads:
        return "uWSGI has disabled threads; add --enable-threads"
    return ""


def end_threads() -> None:
    """If uWSGI is about to fork, wait until the threads of the last probes have ended."""
    if _is_uwsgi_parent():
        threads.join_all(JOIN_SECONDS)


def _start_worker(**_: object) -> None:
    global _is_worker  # noqa: PLW0603 it describes the process
    _is_worker = True
    while _callbacks:
        _callbacks.pop(0)()


def _is_called_by(*packages: str) -> bool:
    """Return True if the call stack has a function from one of these packages or modules."""
    modules = (frame.f_globals.get("__name__") for frame, _ in traceback.walk_stack(None))
    prefixes = tuple(f"{package}." for package in packages)
    return any(f"{module}.".startswith(prefixes) for module in modules)


def _uwsgi() -> Any:  # noqa: ANN401 uWSGI creates this module at runtime
    """Return uWSGI's API, or None under another server."""
    module = sys.modules.get("uwsgi")
    # An application may have its own module of this name.
    return module if hasattr(module, "worker_id") else None


def _is_uwsgi_parent() -> bool:
    """Return True in the master or, without one, in the first worker before it forks the others."""
    uwsgi = _uwsgi()
    # Mules and spoolers also have the id 0.
    return uwsgi is not None and uwsgi.worker_id() == 0 and uwsgi.masterpid() in (0, os.getpid())


def _hook_uwsgi() -> None:
    """Start after the application's `post_fork_hook`, even if the application sets it later."""
    uwsgi = _uwsgi()

    def after_fork(own_hook: Callable[[], object] | None) -> None:
        try:
            if own_hook is not None:
                own_hook()
        finally:
            if uwsgi.worker_id() != 0:
                _start_worker()

    # uWSGI has only one hook, and even `import uwsgidecorators` replaces it. See "Customizing
    # module attribute access" in Python's language reference.
    class ModuleWithHook(ModuleType):
        def __setattr__(self, name: str, value: Any) -> None:  # noqa: ANN401
            if name == "post_fork_hook":
                value = partial(after_fork, value)
            super().__setattr__(name, value)

    uwsgi.__class__ = ModuleWithHook
    uwsgi.post_fork_hook = getattr(uwsgi, "post_fork_hook", None)


def _hook_gunicorn() -> None:
    """Start where a worker without `--preload` would import the application.

    Only the configuration can set gunicorn's hooks. Python's own hook would run too early: before
    `post_fork`, the change of the user, and gevent's patches.
    """
    from gunicorn.workers.base import Worker  # noqa: PLC0415

    load_wsgi = Worker.load_wsgi

    def load_and_start(worker: Worker) -> None:
        load_wsgi(worker)
        _start_worker()

    Worker.load_wsgi = load_and_start


def _hook_celery() -> None:
    """Start in the processes that run or schedule tasks, and not in commands like `inspect`."""
    from celery import signals  # noqa: PLC0415
    from celery.concurrency.prefork import TaskPool  # noqa: PLC0415

    def after_setup(instance: Any, **_: object) -> None:  # noqa: ANN401 Celery has no type hints
        if issubclass(instance.pool_cls, TaskPool):
            # By now, the application has connected its own receivers, so they run first.
            signals.worker_process_init.connect(_start_worker)
        else:
            _start_worker()

    signals.celeryd_after_setup.connect(after_setup, weak=False)
    signals.beat_init.connect(_start_worker)

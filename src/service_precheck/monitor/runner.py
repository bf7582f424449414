"""The rule for processes: each is passive until it starts or joins the monitor.

A passive process has no thread, lock or port. It only reads the results of running workers.
"""

import atexit
import os
from collections.abc import Callable
from contextlib import closing, suppress

# Exit handlers run in reverse order. Ours must stop the threads before the library joins them.
import service_precheck.library  # noqa: F401
from service_precheck.system import clock
from service_precheck.system.environment import CAN_RUN_MONITOR

from .changes import Listener
from .folder import remove_unused
from .health import Dependency, Health
from .settings import MonitorSettings, Site
from .store import Snapshot, Store
from .tracking import Recorder
from .worker import CACHE_SECONDS, LOCK, Worker, wait_until

# If the port is in use, another worker has this long to report that it serves the endpoints.
PORT_CLAIM_SECONDS = 2.0

# The runners that have started in this process.
running: set[Runner] = set()


class Runner:
    """Starts and stops the worker of this process.

    The application can add `listeners`, and `recorders` by name, at any time.
    """

    def __init__(self, settings: MonitorSettings, changed: Callable[[Dependency], None]) -> None:
        self._settings = settings
        self.listeners = [Listener(changed, urgent=True)]
        self.recorders: dict[str, Recorder] = {}
        self._worker: Worker | None = None
        self._passive_health = Health()
        self._passive_health_expires = 0.0

    @property
    def worker(self) -> Worker | None:
        """The worker, or None if this process is passive."""
        # A server that forks in C, such as uWSGI, may not call Python's hooks.
        self.abandon_inherited()
        return self._worker

    def health(self) -> Health:
        """Return the results for all dependencies. This never probes or starts anything."""
        if (worker := self.worker) is not None:
            return worker.health()
        if self._passive_health_expires <= clock.monotonic():
            self._passive_health = self._read_passively()
            self._passive_health_expires = clock.monotonic() + CACHE_SECONDS
        return self._passive_health

    def _read_passively(self) -> Health:
        """Return fresh results of running workers. Without them, nothing is known or ready."""
        if not CAN_RUN_MONITOR:
            return Health(was_ready=True)
        snapshot = self._read_files()
        if snapshot.reports and not snapshot.probes.has_expired(clock.monotonic()):
            return snapshot.health(self._settings)
        return Health()

    def was_ready(self) -> bool:
        """Return True if this replica has been ready, even before its container restarted."""
        return CAN_RUN_MONITOR and self._read_files().was_ready

    def _read_files(self) -> Snapshot:
        with suppress(OSError), closing(Store(self._settings)) as store:
            store.open()
            return store.read()
        return Snapshot()

    def start(self, *, with_checks: bool = True) -> Worker:
        """Return the worker of this process, and start it if necessary."""
        checks = self._settings.checks if with_checks else None
        with LOCK:
            worker = self.worker
            if worker is None:
                for listener in self.listeners:
                    listener.reset()
                for recorder in tuple(self.recorders.values()):
                    recorder.reset()
                worker = self._worker = Worker(self._settings, self.listeners, self.recorders)
                running.add(self)
                try:
                    worker.start(checks)
                except BaseException:
                    self.close()
                    raise
            elif checks is not None:
                worker.start_checks(checks)
            return worker

    def serve(self, site: Site) -> bool:
        """Start, and serve the endpoints as soon as the port is free.

        Returns False if the port belongs to a process with other settings, or to another program.
        Raises OSError for other problems with the port, and RuntimeError if no thread can start.
        """
        with LOCK:
            self._settings.site = site
            try:
                worker = self.start()
                worker.take_free_roles()
            except OSError, RuntimeError:
                self._settings.site = None
                raise

        def is_served() -> bool:
            return any(report.site == str(site) for report in worker.snapshot().reports)

        return wait_until(is_served, PORT_CLAIM_SECONDS)

    def share_calls(self) -> None:
        """Share the calls of this process at once, if it is not passive."""
        with LOCK, suppress(OSError):
            if (worker := self.worker) is not None:
                worker.share_calls()

    def close(self) -> None:
        """Make this process passive again."""
        with LOCK:
            if (worker := self.worker) is not None:
                self._forget_worker()
                worker.close()
                remove_unused()
            self._settings.site = None

    def abandon_inherited(self) -> None:
        """Become passive if the worker belongs to the parent of this process."""
        worker = self._worker
        if worker is not None and worker.pid != os.getpid():
            self._forget_worker()
            worker.abandon()

    def _forget_worker(self) -> None:
        self._worker = None
        self._passive_health_expires = 0.0
        running.discard(self)


def _after_fork_in_child() -> None:
    try:
        for runner in tuple(running):
            runner.abandon_inherited()
    finally:
        # A server that forks in C may call this hook, but not the one that takes the lock.
        with suppress(RuntimeError):
            LOCK.release()


def _close_all() -> None:
    for runner in tuple(running):
        runner.close()


if CAN_RUN_MONITOR:
    os.register_at_fork(
        before=LOCK.acquire, after_in_parent=LOCK.release, after_in_child=_after_fork_in_child
    )
atexit.register(_close_all)

"""The work of one process that has started the monitor.

Every worker runs the application's checks, and shares its calls. The worker with the lock, the
leader, also probes the targets. The first worker that opens the port serves the endpoints;
normally, that is the leader, too. The others keep trying both, so they take over when it ends.
While the leader shares no results, they probe for themselves.
"""

import errno
import os
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from service_precheck.system import clock, threads
from service_precheck.targets.groups import Group

from . import folder, headline, timeline
from .aggregator import CallAggregator
from .calls import REQUESTS
from .changes import Listener, warn
from .health import Dependency, Health, Timeline
from .roles import Election, Role
from .server import EndpointServer
from .settings import MonitorSettings, Site
from .store import Snapshot, Store, WorkerReport
from .tracking import Recorder
from .watcher import Watcher

ROUND_SECONDS = 0.25
POLL_SECONDS = 0.005
# An application may ask several times in each request. Reuse a result for this long.
CACHE_SECONDS = 0.1
MAX_APP_INTERVAL_SECONDS = 2.0
# The application's port is closed at the start. Report it only this long after the targets are up.
APP_GRACE_SECONDS = 15.0
APP_FIRST_PROBE_SECONDS = 0.5

LEADER_SILENT = (
    "the worker that probes shares no results, so process {pid} probes for itself; "
    "check whether that worker is frozen, or {folder} is full"
)
LEADER_BACK = "the workers share their results again, so process {pid} no longer probes for itself"
REQUESTS_BACK = "requests no longer fail or stall"

# Guards all workers and their stores. A fork waits for it, so the child knows every descriptor
# that it must close. Nobody holds it during a probe or a check.
LOCK = threading.RLock()


class Worker:
    """Runs the threads of a monitor. Hold `LOCK` to create, start or close it."""

    def __init__(
        self,
        settings: MonitorSettings,
        listeners: Sequence[Listener[Dependency]],
        recorders: Mapping[str, Recorder],
    ) -> None:
        self.pid = os.getpid()
        self._settings = settings
        self._listeners = listeners
        self._recorders = recorders
        self._store = Store(settings)
        self._aggregator = CallAggregator(settings, self._store, recorders)
        self._election = Election(self._store)
        self._role = Role.FOLLOWER
        self._log = Listener(warn, urgent=True)
        self._timelines: tuple[Timeline, ...] = ()
        self._report = WorkerReport()
        self._server: EndpointServer | None = None
        self._watchers: list[Watcher] = []
        self._probes: Watcher | None = None
        self._app: Watcher | None = None
        self._was_ready = False
        # The explanation for failing requests that the log has last shown.
        self._explanation = ""
        self._app_grace_ends = 0.0
        self._health = Health()
        self._health_expires = 0.0
        self._closed = False
        self._wake = threading.Event()

    def start(self, checks: Group | None) -> None:
        """Join the other workers. Raises the errors of `take_free_roles`."""
        self._join()
        if checks is not None:
            self.start_checks(checks)
        self.take_free_roles()
        threads.spawn(self._stand_by, "standby")

    def start_checks(self, checks: Group) -> None:
        """Run the application's checks, unless they already run."""
        if self._report.checks is None:
            before = Health(was_ready=self.snapshot().was_ready)
            watcher = self._new_watcher(checks, self._post_checks, before)
            self._post_checks(watcher.health())
            self._run(watcher, "checks")

    def take_free_roles(self) -> None:
        """Serve the endpoints and probe the targets, if no other process does.

        Raises RuntimeError if a thread cannot start, and OSError if the port cannot be opened for
        another reason than that it is in use.
        """
        own = Health() if self._probes is None else self._probes.health()
        role = self._election.next_role(self._role, own)
        if role is not self._role:
            self._become(role)
        if self._settings.site is not None and self._server is None:
            self._start_server(self._settings.site)

    def health(self) -> Health:
        """Return the results for all dependencies."""
        if self._health_expires <= clock.monotonic():
            self.snapshot()
        return self._health

    def snapshot(self) -> Snapshot:
        """Return the newest results of all workers, and record if everything is ready."""
        with LOCK:
            shared = self._store.read()
            snapshot = replace(
                shared,
                probes=shared.probes if self._probes is None else self._probes.health(),
                app=shared.app if self._app is None else self._app.health(),
                reports=(self._report, *shared.reports),
                was_ready=shared.was_ready or self._was_ready,
            )
            self._was_ready = snapshot.without_app(self._settings).was_ready
            if self._was_ready and not shared.was_ready:
                if self._role is Role.LEADER:
                    # A new worker that finds the mark must not read older results.
                    self._store.write_probes(snapshot.probes)
                self._store.mark_ready()
            self._health = snapshot.health(self._settings)
            self._health_expires = clock.monotonic() + CACHE_SECONDS
            return replace(snapshot, was_ready=self._was_ready)

    def share_calls(self) -> None:
        """Share the calls of this worker before the next round."""
        self._aggregator.share()

    def close(self) -> None:
        """Stop all threads, and free the port and the lock."""
        self._closed = True
        self._wake.set()
        for watcher in self._watchers:
            watcher.close()
        if self._server is not None:
            self._server.close()
        self._aggregator.share()
        self._store.close()

    def abandon(self) -> None:
        """Close a forked child's copies of the port and the locks. The parent keeps its own."""
        self._closed = True
        for watcher in self._watchers:
            watcher.abandon()
        if self._server is not None:
            self._server.abandon()
        self._store.close()

    def _join(self) -> None:
        try:
            self._store.join()
        except OSError as error:
            warn(f"the monitor cannot share its results, so each process probes: {error}")
        self._aggregator = CallAggregator(self._settings, self._store, self._recorders)
        self._store.write_report(self._report)

    def _stand_by(self) -> None:
        """Exchange calls with the other workers, and take over when one of them ends."""
        while True:
            self._wake.wait(ROUND_SECONDS)
            # A shortage of descriptors or threads may be over in the next round.
            with LOCK, suppress(OSError, RuntimeError):
                if self._closed:
                    return
                if self._store.is_lost:
                    self._join()
                self._exchange_calls()
                self._sample()
                for listener in self._listeners:
                    listener.deliver()
                self.take_free_roles()

    def _exchange_calls(self) -> None:
        self._aggregator.share()
        if self._role is Role.LEADER:
            tallies = self._aggregator.add_up()
        elif self._role is Role.STANDALONE:
            tallies = self._aggregator.add_own()
        elif any(name in self._recorders for name in self._settings.check_names()):
            tallies = self._store.read_calls()
        else:
            return
        calls = tuple(tally for tally in tallies if tally.name != REQUESTS)
        for watcher in self._watchers:
            watcher.note_calls(tallies if watcher is self._probes else calls)

    def _sample(self) -> None:
        """Extend the timelines if it is time, and if this worker serves the endpoints."""
        if self._server is not None and timeline.is_due(self._timelines, time.time()):
            self._timelines = timeline.extended(self._health_with_timelines(), time.time())
            self._store.write_timelines(self._timelines)

    def _health_with_timelines(self) -> Health:
        return replace(self.health(), timelines=self._timelines)

    def _notify(self, dependency: Dependency) -> None:
        for listener in self._listeners:
            listener.notify(dependency)

    def _new_watcher(self, root: Group, post: Callable[[Health], None], before: Health) -> Watcher:
        every, limits_of = self._settings.every, self._settings.limits_of
        is_shared = root is self._settings.targets
        return Watcher(
            root, every, post, self._notify, before, limits_of=limits_of, is_shared=is_shared
        )

    def _run(self, watcher: Watcher, name: str) -> None:
        threads.spawn(watcher.run, name)
        self._watchers.append(watcher)

    def _become(self, role: Role) -> None:
        """Start or stop the probes for a new role. Raises RuntimeError if no thread can start."""
        if role is Role.FOLLOWER:
            self._stop_probes()
        elif self._probes is None:
            self._start_probes()
        if role is Role.STANDALONE:
            self._log.notify(LEADER_SILENT.format(pid=self.pid, folder=folder.PARENT))
        elif self._role is Role.STANDALONE and role is Role.FOLLOWER:
            self._log.notify(LEADER_BACK.format(pid=self.pid))
        self._role = role
        # Continue the shared sums of calls, not those from an earlier role.
        self._aggregator = CallAggregator(self._settings, self._store, self._recorders)
        if self._probes is not None:
            self._post_probes(self._probes.health())

    def _start_probes(self) -> None:
        """Continue the history of the last leader."""
        snapshot = self.snapshot()
        before = replace(snapshot.probes.at(clock.monotonic()), was_ready=snapshot.was_ready)
        watcher = self._new_watcher(self._settings.targets, self._post_probes, before)
        watcher.note_calls(self._store.read_calls())
        try:
            self._run(watcher, "monitor")
        except RuntimeError:
            self._store.resign()
            raise
        self._probes = watcher

    def _stop_probes(self) -> None:
        if self._probes is not None:
            self._probes.close()
            self._watchers.remove(self._probes)
            self._probes = None

    def _post_probes(self, health: Health) -> None:
        with LOCK:
            if self._role is Role.LEADER:
                self._store.write_probes(health)
            self.snapshot()
            self._log_requests(self._health)

    def _log_requests(self, health: Health) -> None:
        """Log that requests fail, that there is another explanation, or that it is over."""
        explanation = headline.explanation(health) if health.requests.are_failing else ""
        if explanation != self._explanation:
            self._explanation = explanation
            self._log.notify(headline.headline(health) if explanation else REQUESTS_BACK)
            if explanation and not health.requests.failed:
                self._log.notify(f"  hint: {headline.SLOW_HINT}")

    def _post_checks(self, health: Health) -> None:
        with LOCK:
            self._report = replace(self._report, checks=health)
            self._store.write_report(self._report)
            snapshot = self.snapshot()
            left = tuple(check for check in snapshot.checks().dependencies if check.keeps_out)
            if left != snapshot.left.dependencies:
                self._store.write_left(Health(left))

    def _start_server(self, site: Site) -> None:
        try:
            server = EndpointServer(self._health_with_timelines, site.port, site.host)
        except OSError as error:
            if error.errno == errno.EADDRINUSE:
                return
            raise
        self._timelines = self._store.read_timelines()
        app = None if site.app is None else self._new_app_watcher(site.app)
        try:
            if app is not None:
                self._run(app, "app")
            threads.spawn(lambda: self._serve(server, site, app), "endpoints")
        except RuntimeError:
            server.abandon()
            if app is not None:
                app.close()
            raise
        self._server = server

    def _serve(self, server: EndpointServer, site: Site, app: Watcher | None) -> None:
        if app is not None:
            # Without a first result, a takeover would make the replica unready for a moment.
            wait_until(lambda: _has_verdict(app.health()), APP_FIRST_PROBE_SECONDS)
        with LOCK:
            self._app = app
            self._report = replace(self._report, site=str(site))
            self._store.write_report(self._report)
            self.snapshot()
        server.run()

    def _new_app_watcher(self, app: Group) -> Watcher:
        # The history continues. But the port must open again before the replica is ready.
        before = Health(self.snapshot().app.at(clock.monotonic()).dependencies)
        every = min(self._settings.every, MAX_APP_INTERVAL_SECONDS)
        self._app_grace_ends = clock.monotonic() + APP_GRACE_SECONDS
        return Watcher(app, every, self._post_app, self._notify, before, self._is_starting)

    def _is_starting(self) -> bool:
        """Return True while it is normal that the application's port is closed."""
        if not self.snapshot().probes.was_ready:
            self._app_grace_ends = clock.monotonic() + APP_GRACE_SECONDS
        return clock.monotonic() < self._app_grace_ends

    def _post_app(self, health: Health) -> None:
        if _has_verdict(health):
            with LOCK:
                self._store.write_app(health)
                self.snapshot()


def wait_until(condition: Callable[[], bool], timeout: float) -> bool:
    """Poll a condition. Return False if it is still false after `timeout` seconds."""
    deadline = clock.monotonic() + timeout
    while not condition():
        if clock.monotonic() >= deadline:
            return False
        time.sleep(POLL_SECONDS)
    return True


def _has_verdict(health: Health) -> bool:
    """Return True if everything has been ready, or something is down."""
    return health.was_ready or any(dependency.usable is False for dependency in health.dependencies)

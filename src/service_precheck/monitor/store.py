"""The files through which the workers of a replica share their results.

| file             | contains                                        | writer                    |
|------------------|-------------------------------------------------|---------------------------|
| `leader.lock`    | nothing; its lock chooses the leader            |                           |
| `probes.json`    | the results for the targets                     | the leader                |
| `app-SITE.json`  | the result for the application's own port       | the worker with the port  |
| `worker-ID.json` | a report, while `worker-ID.lock` is locked      | that worker               |
| `calls-ID.json`  | the calls of a worker                           | that worker               |
| `calls.json`     | the calls of all workers                        | the leader                |
| `past-SITE.json` | the timelines                                   | the worker with the port  |
| `left.json`      | the checks that keep the replica out of service | any worker                |
| `ready`          | nothing; exists once everything has been ready  | any worker                |
"""

import os
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace

from service_precheck.system import clock

from . import records
from .calls import Tallies
from .folder import Folder, digest, path_for, remove_unused
from .health import Health, Timeline, combined
from .settings import MonitorSettings

# Raise this when a shared dataclass changes, so that different versions use different folders.
FORMAT_VERSION = 7


@dataclass(frozen=True)
class WorkerReport:
    """The facts that only one worker knows: the results of its checks, and the site it serves."""

    checks: Health | None = None
    site: str = ""


@dataclass(frozen=True)
class Snapshot:
    """The content of all files. `reports` come only from workers that still run."""

    probes: Health = field(default_factory=Health)
    app: Health = field(default_factory=Health)
    reports: tuple[WorkerReport, ...] = ()
    left: Health = field(default_factory=Health)
    was_ready: bool = False

    def checks(self) -> Health:
        """Return the worst result of each check.

        If a check has made the replica leave, its failure counts until a running worker has a
        result. Otherwise, replacing the workers would bring the replica back.
        """
        now = clock.monotonic()
        parts = [report.checks.at(now) for report in self.reports if report.checks is not None]
        running = combined(parts or [Health()])
        decided = {check.state.target for check in running.dependencies if check.usable is not None}
        left = tuple(check for check in self.left.dependencies if check.state.target not in decided)
        return combined([running, Health(left, was_ready=True)])

    def without_app(self, settings: MonitorSettings) -> Health:
        """Return the results for the targets and the checks.

        The application's port does not count for `was_ready`, because it may open after `wait`.
        """
        health = self.probes.at(clock.monotonic())
        if settings.checks is not None:
            health = combined([health, self.checks()])
        return Health(health.dependencies, self.was_ready or (health.was_ready and health.is_up))

    def health(self, settings: MonitorSettings) -> Health:
        """Return the results for all dependencies."""
        health = self.without_app(settings)
        now = clock.monotonic()
        if settings.app is not None:
            health = combined([health, self.app.at(now)])
        return replace(health, requests=self.probes.at(now).requests)


class Store:
    """One process's access to the files. Only one thread may use it at a time.

    Without an open folder, the process is on its own: it leads, and shares nothing. If a file
    cannot be read or written, the last results stay until they expire.
    """

    def __init__(self, settings: MonitorSettings) -> None:
        self._settings = settings
        self._key = f"{FORMAT_VERSION} {settings.public_key()}"
        # Other users could use this hash to guess passwords if it were in the folder's name.
        self._prefix = f"{digest(settings.secret_key())}-"
        self.worker_id = os.urandom(8).hex()
        self._worker = f"worker-{self.worker_id}"
        self._folder: Folder | None = None
        self._snapshot = Snapshot()
        # For each other worker: the content of its file of calls, and the calls in it.
        self._calls: dict[str, tuple[bytes, Tallies]] = {}

    def open(self) -> None:
        """Open an existing folder, only to read it. Raises OSError."""
        self._folder = Folder(path_for(self._key))

    def join(self) -> None:
        """Open or create the folder, as a worker. Raises OSError."""
        self.close()
        remove_unused()
        self._folder = Folder.join(path_for(self._key))

    def close(self) -> None:
        """Close the folder, and give up the locks."""
        folder, self._folder = self._folder, None
        if folder is not None:
            folder.close()

    @property
    def is_lost(self) -> bool:
        """True if the worker must join again. systemd empties /dev/shm when a user logs out."""
        return self._folder is not None and self._folder.is_lost

    def try_lead(self) -> bool:
        """Return True if this worker has the leader's lock now."""
        try:
            return self._folder is None or self._folder.try_lock(f"{self._prefix}leader.lock")
        except OSError:
            # Two leaders are better than none.
            return True

    def resign(self) -> None:
        """Let another worker lead."""
        if self._folder is not None:
            self._folder.unlock(f"{self._prefix}leader.lock")

    def write_probes(self, health: Health) -> None:
        """Share the results for the targets."""
        self._write("probes.json", records.encode(health))

    def write_app(self, health: Health) -> None:
        """Share the result for the application's port."""
        self._write(self._site_file("app"), records.encode(health))

    def write_report(self, report: WorkerReport) -> None:
        """Share the report of this worker."""
        self._write(f"{self._worker}.json", records.encode(report))

    def write_left(self, health: Health) -> None:
        """Record the checks that keep the replica out of service."""
        self._write("left.json", records.encode(health))

    def write_own_calls(self, tallies: Tallies) -> None:
        """Share the calls of this worker."""
        self._write(f"calls-{self.worker_id}.json", records.encode(tallies))

    def write_calls(self, tallies: Tallies) -> None:
        """Share the calls of all workers."""
        self._write("calls.json", records.encode(tallies))

    def write_timelines(self, timelines: tuple[Timeline, ...]) -> None:
        """Keep the timelines for the next worker that serves the endpoints."""
        self._write(self._site_file("past"), records.encode(timelines))

    def mark_ready(self) -> None:
        """Record that everything has been ready. An empty file fits even if /dev/shm is full."""
        self._write("ready", b"")

    def read(self) -> Snapshot:
        """Return the content of the files, except for the report of this worker."""
        if self._folder is not None:
            with suppress(OSError):
                names = self._folder.names()
                probes = records.decode(Health, self._folder.read(f"{self._prefix}probes.json"))
                self._snapshot = Snapshot(
                    # The loss of the file must not bring back a replica that has left.
                    probes=probes or self._snapshot.probes,
                    app=self._read_health(self._folder, self._site_file("app")),
                    reports=self._read_reports(self._folder, names),
                    left=self._read_health(self._folder, "left.json"),
                    was_ready=f"{self._prefix}ready" in names,
                )
        return self._snapshot

    def read_probes(self) -> Health:
        """Return the results for the targets, as the leader has last shared them."""
        return records.decode(Health, self._read("probes.json")) or Health()

    def read_calls(self) -> Tallies:
        """Return the calls of all workers, as the leader has last shared them."""
        return records.decode(Tallies, self._read("calls.json")) or ()

    def read_timelines(self) -> tuple[Timeline, ...]:
        """Return the timelines of the last worker that served the endpoints."""
        return records.decode(tuple[Timeline, ...], self._read(self._site_file("past"))) or ()

    def collect_calls(self, own: Tallies) -> dict[str, Tallies]:
        """Return the calls of each worker. A worker that has ended appears one last time."""
        if self._folder is not None:
            with suppress(OSError):
                self._calls = dict(self._collect_calls(self._folder))
        others = {worker: calls for worker, (_, calls) in self._calls.items()}
        return others | {self.worker_id: own}

    def _collect_calls(self, folder: Folder) -> Iterator[tuple[str, tuple[bytes, Tallies]]]:
        start = f"{self._prefix}calls-"
        for name in folder.names():
            worker = name.removeprefix(start).removesuffix(".json")
            if not name.startswith(start) or worker == self.worker_id:
                continue
            has_ended = not folder.is_locked(f"{self._prefix}worker-{worker}.lock")
            data = folder.read(name)
            old_data, calls = self._calls.get(worker, (b"", ()))
            if data != old_data:
                calls = records.decode(Tallies, data) or ()
            if has_ended:
                folder.remove(name)
                calls = tuple(tally.abandoned(clock.monotonic()) for tally in calls)
            yield worker, (data, calls)

    def _read(self, name: str) -> bytes:
        if self._folder is not None:
            with suppress(OSError):
                return self._folder.read(self._prefix + name)
        return b""

    def _site_file(self, kind: str) -> str:
        return f"{kind}-{digest(f'{self._settings.site} {self._settings.app}')}.json"

    def _write(self, name: str, data: bytes) -> None:
        worker = self._prefix + self._worker
        with suppress(OSError):
            if self._folder is not None and self._folder.try_lock(f"{worker}.lock"):
                self._folder.write(self._prefix + name, data, f"{worker}.new")

    def _read_health(self, folder: Folder, name: str) -> Health:
        return records.decode(Health, folder.read(self._prefix + name)) or Health()

    def _read_reports(self, folder: Folder, names: list[str]) -> tuple[WorkerReport, ...]:
        """Return the reports of the other workers. Remove the files of those that have ended."""
        # A lock file alone may belong to a new worker that is about to lock it.
        workers = {
            name.partition(".")[0]
            for name in names
            if name.startswith(f"{self._prefix}worker-") and not name.endswith(".lock")
        }
        reports = []
        for worker in sorted(workers - {self._prefix + self._worker}):
            if folder.is_locked(f"{worker}.lock"):
                reports.append(
                    records.decode(WorkerReport, folder.read(f"{worker}.json")) or WorkerReport()
                )
            else:
                for suffix in (".lock", ".new", ".json"):
                    folder.remove(worker + suffix)
        return tuple(reports)

"""Decide in which processes a monitor runs, and when it starts there.

An application calls `start`, `serve` or `wait` once, usually while it is imported. It should not
have to know whether its server forks before or after that. But threads do not survive a fork, and a
server's parent process must not run ours at all (see `system.prefork`). So such a call is only a
request. The monitor starts at once, later in the server's workers, or in a child process when that
first has something to report.

Each process is in one `Phase`. These events change it:

| event           | from              | to        | condition                                   |
|-----------------|-------------------|-----------|---------------------------------------------|
| `request_start` | any               | the same  | the platform cannot run the monitor         |
|                 | RUNNING, JOINED   | RUNNING   |                                             |
|                 | any other         | INVITED   | `multiprocessing` repeats the main script   |
|                 | any other         | POSTPONED | a server has yet to fork its workers        |
|                 | any other         | STARTING  | otherwise                                   |
| a worker starts | STARTING          | RUNNING   |                                             |
| a fork          | PASSIVE           | PASSIVE   | in the child; the parent keeps its phase    |
|                 | POSTPONED, DUE    | DUE       |                                             |
|                 | any other         | INVITED   |                                             |
| a server's hook | DUE, POSTPONED    | RUNNING   | by repeating each postponed request         |
| `join`          | DUE               | RUNNING   | the same, if no hook has run in this child  |
|                 | INVITED, JOINED   | JOINED    |                                             |
| `close`         | any               | PASSIVE   |                                             |

For example, the parent of `gunicorn --preload` stays POSTPONED, and each of its workers goes from
DUE to RUNNING. If such a worker forks for a job, the child is INVITED. It costs nothing unless it
tracks a call, and then it is JOINED.

The phase is computed, not stored, because a fork can happen without any of our code: a server that
forks in C may skip Python's hooks. A child inherits the id of the process that made the request,
and notices that this id is not its own. `Runner.worker` drops an inherited worker in the same way.
"""

import logging
import os
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto

from service_precheck.core.errors import UsageError
from service_precheck.system import prefork

from .changes import warn
from .runner import Runner
from .worker import Worker

type Start = Callable[[], object]


class Phase(Enum):
    """The state of a monitor in one process. Only RUNNING and JOINED have a worker."""

    # Nobody has requested a start. The process only reads the results of others.
    PASSIVE = auto()

    # This process has requested the start, and the server's workers will repeat the request.
    POSTPONED = auto()
    # This process may start. It stays in this phase if the start fails.
    STARTING = auto()
    RUNNING = auto()

    # An ancestor has postponed its requests, and this process has yet to repeat them.
    DUE = auto()
    # An ancestor has requested the start. This process starts at its first request or tracked call.
    INVITED = auto()
    # It has done so, perhaps without the application's checks. Its first request adds them.
    JOINED = auto()

    @property
    def expects_results(self) -> bool:
        """True if the monitor runs here, or will run in the server's workers."""
        return self in (Phase.POSTPONED, Phase.DUE, Phase.RUNNING, Phase.JOINED)


@dataclass
class History:
    """The application's calls since a worker started. It ends with a fork or with `close`."""

    worker: Worker | None
    # The port, the host and the application's address that `serve` has received.
    served: tuple[int, str, str] | None = None
    has_waited: bool = False


class Lifecycle:
    """The phase of one monitor in the current process, and the events that change it."""

    def __init__(self, runner: Runner) -> None:
        self._runner = runner
        # The id of the process that has last requested a start.
        self._requester: int | None = None
        self._postponed: list[Start] = []
        self._history = History(None)
        self._has_warned = False

    @property
    def phase(self) -> Phase:
        """The phase of the current process."""
        if self._requester is None:
            return Phase.PASSIVE
        has_worker = self._runner.worker is not None
        if self._requester == os.getpid():
            if has_worker:
                return Phase.RUNNING
            return Phase.POSTPONED if self._postponed else Phase.STARTING
        if self._postponed:
            return Phase.DUE
        return Phase.JOINED if has_worker else Phase.INVITED

    def history(self) -> History:
        """Return the history of the current worker. It is empty in a process without one."""
        worker = self._runner.worker
        if worker is None:
            return History(None)
        if self._history.worker is not worker:
            self._history = History(worker)
        return self._history

    def request_start(self, repeat: Start) -> bool:
        """Return True if the caller may start the worker now. Otherwise, log the reason.

        If the request is postponed, each of the server's workers calls `repeat`.
        """
        if obstacle := prefork.monitor_obstacle():
            self.warn_once(f"the monitor does not run, because {obstacle}")
            return False
        self._requester = os.getpid()
        if self.phase is Phase.RUNNING:
            return True
        if prefork.repeats_parent():
            self._defer_to_parent()
            return False
        if prefork.call_in_workers(self._repeat_postponed):
            self._postpone(repeat)
            return False
        return True

    def join(self, start: Start) -> None:
        """Start in a child that has something to report, if an ancestor has requested a start."""
        match self.phase:
            case Phase.DUE:
                self._repeat_postponed()
            case Phase.INVITED | Phase.JOINED:
                _start_or_warn(start)
            case Phase.PASSIVE | Phase.POSTPONED | Phase.STARTING | Phase.RUNNING:
                pass

    def close(self) -> None:
        """Stop the worker, and withdraw all requests."""
        self._postponed.clear()
        self._requester = None
        self._runner.close()

    def warn_once(self, message: str) -> None:
        """Log why the monitor does not run, unless an earlier warning has given a reason."""
        if not self._has_warned:
            self._has_warned = True
            warn(message)

    def _defer_to_parent(self) -> None:
        """Treat a request in the repeated main script as the parent's, as after a fork."""
        self._requester = os.getppid()
        warn("this child process joins the monitor at its first request or call", logging.INFO)

    def _postpone(self, repeat: Start) -> None:
        self._postponed.append(repeat)
        warn("the monitor will start in the server's workers, not in its parent", logging.INFO)

    def _repeat_postponed(self) -> None:
        requests, self._postponed = self._postponed, []
        for repeat in requests:
            _start_or_warn(repeat)


def _start_or_warn(start: Start) -> None:
    """Start outside the application's own call, where it could not handle an exception."""
    try:
        start()
    except (OSError, RuntimeError, UsageError) as error:
        warn(f"the monitor cannot start in process {os.getpid()}: {error}")

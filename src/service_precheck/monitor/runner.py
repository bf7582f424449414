"""Starts and stops this process's share of a monitor, also after a fork or a change of the user.

    watcher   probes dependencies, in one process of the application
    board     tells the other processes what it found
    server    answers the probes of Kubernetes, Prometheus and people, from one process of the pod
    app       probes the application's own port, in the process with the server
    checks    the application's own functions, which run in every process

A runner is stopped, running or suspended. It has a board only while it runs. A fork, a change of the user, or the
removal of the board's folder suspends it.
"""

from __future__ import annotations

import os
from collections.abc import Callable

from service_precheck.core.errors import Mistake, OperatorError
from service_precheck.net.addresses import host_port
from service_precheck.system import clock, threads
from service_precheck.targets.grammar import leaves
from service_precheck.targets.groups import Group
from service_precheck.targets.values import VARIABLE

from . import helpers
from .app import App
from .board import PROBES, Board, Role
from .checks import Checks
from .health import FAIL, Dependency, Health, combined
from .server import Server
from .watcher import Listener, Watcher

# Look for news from other processes after this many seconds, or more rarely. An application may ask several times for
# each of its requests.
MEMORY = 0.02
# A fork that is not known to be a worker starts its monitor after this many seconds, or at its first read.
FORK_DELAY = 1.0


class Site:
    """The address of the pages, and the application's port that they depend on."""

    def __init__(self, port: int, host: str, app: str) -> None:
        # The arguments of `Monitor.serve`.
        self.given = port, host, app
        self.port = port
        self.host = host
        self.address = host_port(host, port) if host else str(port)
        self.app: App | None = None
        # The server, if this process serves the pages.
        self.server: Server | None = None
        # True if a process of another user may serve the pages. What it knows about `app` is in that user's folder.
        self.is_foreign = False


class Runner:
    """Watches the targets in `root`, together with the other processes that do so. Set `checks` before it starts."""

    def __init__(self, root: Group, every: float, changed: Callable[[Dependency], None]) -> None:
        self.root = root
        self.checks: Checks | None = None
        self.site: Site | None = None
        self._every = every
        self._changed = changed
        self._starting = threads.Lock()
        self._closed = False
        # A fork inherits this name, even if its parent ends at once. See `Board`.
        self._application = ""
        # Root uses the board of this user. So a server shares one board with its workers, which change their user.
        self._workers_user = 0
        # While the runner is suspended: the user of its last board, and whether the replica was in service.
        self._suspended: tuple[int, bool] | None = None
        # The last result of `without_app`.
        self._known = Health()
        self._forget_board()

    def _forget_board(self) -> None:
        self._board: Board | None = None
        # The watchers that run in this process. `_prober` is one of them, if this process probes the targets.
        self._watchers: list[Watcher] = []
        self._prober: Watcher | None = None
        self._listener = Listener(self._changed)
        # True if this process has yet to start its checks.
        self._must_check = False
        # The time at which `_known` is too old.
        self._expires = 0.0

    # What is known.

    @property
    def is_stopped(self) -> bool:
        """True before the first start, and after `close`."""
        return self._board is None and not self._suspended

    @property
    def must_start(self) -> bool:
        """True if the runner has never started, or must start again."""
        return (self._board is None and not self._closed) or self._is_interrupted()

    @property
    def app(self) -> App | None:
        """The application's port, if there is one, and this process can know its state."""
        site = self.site
        return None if site is None or site.is_foreign else site.app

    def health(self) -> Health:
        """Return everything that is known. This never probes anything, and does not start a stopped runner."""
        known = self.without_app()
        board, app = self._board, self.app
        return known if board is None or app is None else combined([known, app.health(board)])

    def without_app(self) -> Health:
        """Return what is known about the targets and the checks."""
        self._resume()
        board = self._board
        if board is not None and self._expires < clock.monotonic():
            self.refresh(board)
        return self._known

    def refresh(self, board: Board) -> None:
        """Find out what the watchers of all processes know together."""
        parts = [self._targets(board)]
        if self.checks is not None:
            # As long as no process runs the checks, they have not been ready.
            parts += board.read_checks() or [Health()]
        now = clock.monotonic()
        known = combined([part.at(now) for part in parts])
        if known.was_ready and known.is_up:
            board.mark_ready()
        self._known = Health(known.dependencies, board.was_ready)
        self._expires = now + MEMORY

    def _targets(self, board: Board) -> Health:
        # `close` may run at the same time.
        prober = self._prober
        return board.read() if prober is None else prober.health()

    # Starting.

    def serve(self, site: Site) -> Board:
        """Start, and serve the pages as soon as no other process does. Raises OSError if the port is in use."""
        was_stopped = self.is_stopped
        try:
            board = self.start(self._pages(site))
        except (OSError, OperatorError, RuntimeError):
            self.site = None
            # Nothing probes yet. So the next call must start everything.
            if was_stopped:
                self._stop()
            raise
        self.site = site
        return board

    def start(self, *roles: Role) -> Board:
        """Start what can run in this process, and does not run yet.

        `roles` are further tasks for one process of the pod. See `Board.lead`.
        """
        with self._starting:
            if self._board is not None and self._is_interrupted():
                self._leave_board(self._board)
            board, suspended = self._board, self._suspended
            if board is None:
                board = self._join()
                inherited = self._inherit(board, suspended[0]) if suspended else ()
                roles = (*inherited, *roles, (PROBES, lambda: self._probe(board)))
            if helpers.is_helper():
                return board
            # A process in a pool may never have an event loop. It must not make the replica unready.
            if self.checks is not None and self._must_check and not self.checks.lacks_loop:
                self._must_check = False
                self.checks.begin()
                self._watch(board, self.checks.root(), "checks", board.post_checks, Health())
            board.lead(*roles, patient=bool(suspended and self.site))
            return board

    def _join(self) -> Board:
        """Open the board of this application."""
        from . import forks

        # uWSGI does not tell Python about its forks. The workers would have the monitor without its threads.
        if forks.is_uwsgi_parent():
            wrong = "the monitor cannot start before uWSGI forks its workers"
            raise OperatorError((Mistake("", wrong, "start uWSGI with --lazy-apps"),))
        forks.running.add(self)
        checks = "" if self.checks is None else str(self.checks.root())
        key = f"{float(self._every)} {self.root}"
        workers_user = forks.workers_user()
        self._workers_user = workers_user or self._workers_user
        board = Board(key, checks, _secrets(self.root), self._application, self._workers_user)
        if self._suspended and self._suspended[1]:
            # The replica was in service. Record this before another thread can read the new board.
            board.mark_ready()
        self._board = board
        self._application = board.application
        self._suspended = None
        # A check may open a connection in the application's pool. All workers would inherit and share it.
        self._must_check = self.checks is not None and not forks.is_preloading()
        if self.checks is not None:
            self.checks.leaves_root = bool(workers_user)
            if board.problem and not self._must_check:
                from .unshared import explanation

                warn(explanation(board))
        return board

    def _inherit(self, board: Board, user: int) -> tuple[Role, ...]:
        """Continue on a new board after `_suspend`. Return the roles that are still to begin."""
        site = self.site
        if site is None:
            return ()
        if site.server is not None:
            # This process still serves the pages, and only needs their lock.
            self._watch_app(site.app)
            board.lead((site.address, lambda: None))
            return ()
        site.is_foreign |= user != board.user
        if site.is_foreign and not helpers.is_helper():
            # The port may never be free. So this role gets its own thread, where it cannot delay the probes.
            board.lead(self._pages(site), patient=True)
            return ()
        return (self._pages(site),)

    def _pages(self, site: Site) -> Role:
        """Return the role of the process that serves the pages."""
        from .server import Server

        def begin() -> None:
            server = Server(self.health, site.port, site.host)
            server.open()
            # This may run before `serve` returns.
            self.site, site.server, site.is_foreign = site, server, False
            try:
                self._watch_app(site.app)
                self._run(server, "pages")
            except RuntimeError:
                # Free the port for the next attempt.
                site.server = None
                server.close()
                raise

        return site.address, begin

    def _watch_app(self, app: App | None) -> None:
        """Probe the application's port, unless there is none, or this process already does."""
        board = self._board
        if board is None or app is None or app.watcher is not None:
            return
        watcher = app.new_watcher(board, self._every, self._report, lambda: self._targets(board))
        self._run_watcher(watcher, "app")
        app.adopt(watcher)

    def _probe(self, board: Board) -> None:
        """Watch the dependencies of the application."""
        before = board.read().at(clock.monotonic())
        self._prober = self._watch(board, self.root, "monitor", board.post, before)

    def _watch(
        self,
        board: Board,
        root: Group,
        name: str,
        post: Callable[[Health], None],
        before: Health,
    ) -> Watcher:
        def posted(health: Health) -> None:
            post(health)
            # This also records that everything has been ready.
            self.refresh(board)
            # The application may change its user, and never read a result.
            self._resume()

        before = Health(before.dependencies, board.was_ready)
        watcher = Watcher(root, self._every, posted, self._report, before)
        # The replica cannot be ready before the first results. So the other watchers must know of this one.
        post(watcher.health())
        self._run_watcher(watcher, name)
        return watcher

    def _report(self, dependency: Dependency) -> None:
        self._listener.tell(dependency)

    def _run_watcher(self, watcher: Watcher, name: str) -> None:
        self._watchers.append(watcher)
        self._run(watcher, name)

    def _run(self, part: Watcher | Server, name: str) -> None:
        threads.spawn(part.run, name)
        if self._board is None:
            # Somebody called `close` in the meantime.
            part.close()

    # Interruptions.

    def _is_interrupted(self) -> bool:
        board = self._board
        if board is None:
            return bool(self._suspended)
        # In both cases, the process can no longer open the files of its board.
        return board.user != (os.geteuid() or self._workers_user) or board.is_removed

    def _suspend(self, board: Board) -> None:
        """Forget the board and the watchers, but remember what `start` must continue."""
        self._suspended = board.user, self._known.status != FAIL
        self._forget_board()
        if self.site is not None and self.site.app is not None:
            self.site.app.watcher = None

    def _leave_board(self, board: Board) -> None:
        """Stop everything but the pages. A new user may not be allowed to open their port again."""
        watchers, app = self._watchers, self.app
        if app is not None:
            app.former = app.watcher
        self._suspend(board)
        for watcher in watchers:
            watcher.close()
        board.leave()

    def _resume(self) -> None:
        """Start again if something has interrupted the runner."""
        was_closed = self._closed
        if self._is_interrupted():
            self.start()
            if self._closed and not was_closed:
                # Somebody called `close` in the meantime.
                self._stop()

    def continue_in_child(self, *, at_once: bool) -> None:
        """Do in a new child process what its parent does.

        Many children close all descriptors, to become a daemon or to run another program. The monitor would then
        use numbers that belong to other files. So without `at_once`, it has no descriptor until it starts later.
        """
        board = self._board
        self._starting = threads.Lock()
        if board is not None:
            self._suspend(board)
        # The parent's threads and its event loop do not run in this process.
        self._forget_board()
        if self.site is not None:
            self.site.server = None
            if self.site.app is not None:
                self.site.app.former = None
        if self.checks is not None:
            self.checks.loop = None
        try:
            if at_once:
                self.start()
            elif not helpers.is_helper():
                # `library` expects that a thread with a name from `net.spawn` ends at once.
                threads.start_thread(self._resume_later, ())
        finally:
            # Outside a pod, the next board would remove the files if no process had them open. And if this process
            # kept the locks of its parent, nobody could take over from the parent.
            if board is not None:
                board.close()

    def _resume_later(self) -> None:
        clock.sleep(FORK_DELAY)
        threads.run_thread(self._resume, "resume")

    # Stopping.

    def close(self) -> None:
        """Stop everything. From now on, `must_start` is false."""
        self._closed = True
        self._stop()

    def _stop(self) -> None:
        if self.is_stopped:
            return
        from . import forks

        forks.running.discard(self)
        board, watchers, site = self._board, self._watchers, self.site
        self.site, self._suspended, self._known = None, None, Health()
        self._forget_board()
        for watcher in watchers:
            watcher.close()
        if site is not None and site.server is not None:
            site.server.close()
        if board is not None:
            board.leave()


def warn(line: str) -> None:
    """Write a line to the application's log."""
    import logging

    logger = logging.getLogger("service_precheck")
    # By default, `dictConfig` and `fileConfig` disable all loggers that exist. Ours would exist only after an outage.
    logger.disabled = False
    logger.warning("%s", line)


def _secrets(root: Group) -> str:
    """Return a text with the secrets in the targets and in the variables that they name. It is empty if there are none."""
    found = [leaf.spelled() for leaf in leaves(root) if leaf.spelled() != str(leaf)]
    for leaf in leaves(root):
        for name, value in leaf.given:
            option = leaf.scheme.option(name)
            if option is not None and option.kind is VARIABLE:
                found.append(os.environ.get(str(value), ""))
    return "\0".join(found)

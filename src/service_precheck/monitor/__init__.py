"""The monitor: watches dependencies while the application runs, and answers from memory.

`Monitor` is the interface for Python applications. `precheck monitor` uses it, too. Each process has a few parts:

    watcher   probes dependencies, in one process of the application
    board     tells the other processes what it found
    pages     answers the probes of Kubernetes, Prometheus and people, from one process of the pod
    app       probes the application's own port, in the process that serves the pages
    checks    the application's own functions, which run in every process
"""

from __future__ import annotations

from .. import net
from ..engine import FAILED, OPEN, Outcome
from ..errors import Masked, Mistake, OperatorError, closest
from ..library import parsed, require_positive, wait_for
from ..net import os
from ..report import words
from ..targets import ON_LOST, PORT, VARIABLE
from ..targets.grammar import TARGETS_VARIABLE, leaves, lines, parse_all
from . import family, helpers
from .app import App, has_verdict
from .board import PROBES, Board
from .health import Health, combined
from .watcher import Listener, Watcher

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from typing import Any, TypeVar, overload

    from prometheus_client import Metric

    from ..engine import State
    from ..targets import Kind
    from ..targets.groups import Group
    from .board import Role
    from .checks import Checks
    from .health import Dependency
    from .server import Server

    Function = TypeVar("Function", bound=Callable[[], object])
    Application = TypeVar("Application", bound=Callable[..., Any])

# Look for news from other processes after this many seconds, or more rarely. An application may ask several times for
# each of its requests.
MEMORY = 0.02
# Wait at most this many seconds for the first probe of the application's port before answering any request.
FIRST_PROBE = 0.5
# If a read starts the monitor, wait at most this many seconds for the first results.
FIRST_READ = 1.0
# After `wait`, give the watcher at most this many seconds to find the targets ready, too.
CATCH_UP = 5.0
# A fork that is not known to be a worker starts its monitor after this many seconds, or at its first read.
FORK_DELAY = 1.0
# The flag of an `async def` in its code object.
CO_COROUTINE = 0x80


class Monitor:
    """Watches dependencies while the application runs.

    `every` is the time between two probes of a dependency, in seconds. `changed` is a function that receives the
    state of each dependency that is lost, fails with a new cause, or comes back. One process of the application calls
    it. By default, it logs a warning. Without targets, the monitor reads them from the variable `PRECHECK_TARGETS`,
    one per line.

    The monitor probes nothing until you call `serve` or `wait`, start an application that `wrap` returned, or read
    a result: `monitor[name]`, `status` or `states`.
    Mistakes in the targets raise `OperatorError`.
    """

    def __init__(
        self,
        *targets: str,
        every: float = 10,
        changed: Callable[[State], None] | None = None,
    ) -> None:
        require_positive(every=every)
        if changed is not None and not callable(changed):
            raise TypeError(f"changed must be a function, not {type(changed).__name__}")
        if _is_async(changed):
            raise TypeError(
                "changed must not be an async function, because it runs in a thread; "
                "pass a plain function that calls asyncio.run or asyncio.run_coroutine_threadsafe"
            )
        self._root = _parsed(targets)
        self._every = every
        self._changed = changed
        self._checks: Checks | None = None
        # The name of an asynchronous check, if there is one.
        self._async_check = ""
        self._starting = net.Lock()
        self._closed = False
        self._has_wrapped = False
        # A fork inherits this name, even if its parent ends at once. See `Board`.
        self._application = ""
        self._reset()

    def _reset(self) -> None:
        self._serving: tuple[int, str, str] | None = None
        self._pages: Role | None = None
        self._app: App | None = None
        # What `_suspend` has recorded for the next board: the former user, and whether the replica was in service.
        self._suspended: tuple[int, bool] | None = None
        # True if a process of another user may serve the pages.
        self._is_guest = False
        # The last result of `_without_app`, and the time at which it is too old.
        self._known = Health()
        self._expires = 0.0
        self._forget_parts()

    def _forget_parts(self) -> None:
        self._board: Board | None = None
        # What runs in this process. `_watcher` is one of them, if this process probes.
        self._parts: list[Watcher | Server] = []
        self._watcher: Watcher | None = None
        self._listener = Listener(self._changed or _log_change)
        # True if this process has yet to start its checks.
        self._must_check = False
        self._has_waited = False

    # What the application asks.

    def __getitem__(self, name: str) -> bool | None:
        """Return True if the application can use this dependency, False if not, and None if this is not known.

        If several dependencies have this name, the worst result counts.
        """
        known = [one.usable for one in self._read().dependencies if one.state.name == name]
        if known:
            return False if False in known else None if None in known else True
        names = self._names()
        if name in names:
            return None
        from ..targets.masking import mask

        near = closest(name, names, 0.5)
        right = f"did you mean {near!r}?" if near else f"the names are {', '.join(names)}"
        raise KeyError(f"there is no dependency {mask(name)!r}; {right}")

    def __contains__(self, name: object) -> bool:
        """Return True if a dependency has this name, even if it is down."""
        return name in self._names()

    def __iter__(self) -> Iterator[str]:
        """Yield the names of the targets, the checks and the application's port."""
        return iter(self._names())

    def _names(self) -> list[str]:
        checks = () if self._checks is None else self._checks.root().members
        app = () if self._app is None else self._app.root.members
        return [member.name for member in (*self._root.members, *checks, *app)]

    def status(self) -> str:
        """Return `pass`, `warn` or `fail`. Only with `fail`, the replica is unready."""
        return self._read().status

    def states(self) -> tuple[State, ...]:
        """Return the state of each dependency."""
        return tuple(one.state for one in self._read().dependencies)

    def _read(self) -> Health:
        """Return everything that is known. Start to watch if nothing else has, as in a command of Django."""
        if (self._board is None and not self._closed) or self._must_resume():
            self._start()
            # A short program may read only once.
            _await(self.health, _is_complete, FIRST_READ)
        return self.health()

    def health(self) -> Health:
        """Return everything that is known. This never probes anything, and does not start the monitor."""
        known = self._without_app()
        board, app = self._board, self._app
        return known if board is None or app is None else combined([known, app.health(board)])

    def _without_app(self) -> Health:
        """Return what is known about the targets and the checks."""
        self._resume()
        board = self._board
        if board is not None and self._expires < net.monotonic():
            self._refresh(board)
        return self._known

    def _refresh(self, board: Board) -> None:
        """Find out what the watchers of all processes know together."""
        parts = [self._targets(board)]
        if self._checks is not None:
            # As long as no process runs the checks, they have not been ready.
            parts += board.read_checks() or [Health()]
        now = net.monotonic()
        known = combined([part.at(now) for part in parts])
        if known.was_ready and known.is_up:
            board.mark_ready()
        self._known = Health(known.dependencies, board.was_ready)
        self._expires = now + MEMORY

    def _targets(self, board: Board) -> Health:
        # `close` may run at the same time.
        watcher = self._watcher
        return board.read() if watcher is None else watcher.health()

    def collect(self) -> Iterator[Metric]:
        """Yield the metrics of `/metrics` for prometheus_client: `prometheus_client.REGISTRY.register(health)`."""
        from .pages import collected

        return collected(self.health())

    # What the application declares and starts.

    if TYPE_CHECKING:

        @overload
        def check(self, function: Function, /) -> Function: ...

        @overload
        def check(
            self, /, *, name: str = "", optional: bool = False, on_lost: str = "stay"
        ) -> Callable[[Function], Function]: ...

    def check(
        self,
        function: Callable[[], object] | None = None,
        /,
        *,
        name: str = "",
        optional: bool = False,
        on_lost: str = "stay",
    ) -> object:
        """Watch a function of the application, as a decorator.

        The function fails if it raises an exception, returns False, or has not returned after 5 s. Every process
        calls it, and the worst result counts. `name` is the name to show (default: the function's).

        Declare all checks before the monitor starts. Otherwise, the replica could be ready before its checks are.
        """
        if function is None:
            return lambda function: self._add(function, name, optional, on_lost)
        return self._add(function, name, optional, on_lost)

    def _add(
        self, function: Callable[[], object], name: str, optional: bool, on_lost: str
    ) -> Callable[[], object]:
        name = name or function.__name__
        if self._board is not None or self._suspended:
            raise _mistake(
                f"check {name}",
                "the monitor is already running",
                "call `serve` and read results only after the last check",
            )
        if name in self._names():
            raise _mistake(
                f"check {name}", "another dependency has the same name", "write check(name=...)"
            )
        _require(ON_LOST.kind, f"check {name}", on_lost)
        if optional and on_lost == "leave":
            raise _mistake(
                f"check {name}",
                "optional=True and on_lost='leave' contradict each other",
                "remove one of them",
            )
        from .checks import Checks

        if self._checks is None:
            self._checks = Checks()
        given = (("optional", optional), ("on-lost", on_lost))
        self._checks.add(function, name, given)
        if _is_async(function):
            self._async_check = name
        return function

    def wait(self, timeout: float | None = None) -> Outcome:
        """Start to watch, and block until all targets are ready, like `service_precheck.wait`.

        This does not wait for the application's own checks or its port. They may depend on what the caller does next.

        In a web application, the first call in a process does not block if the replica has already been ready.
        The outcome is then false unless the targets are up.
        """
        if timeout is not None:
            require_positive(timeout=timeout)
        # The watcher logs what is down in the meantime.
        board = self._start()
        is_starting = self._takes_requests() and not self._has_waited
        self._has_waited = True
        if is_starting and board.was_ready:
            # The replica stays in service during an outage, so a new worker must answer requests.
            self._refresh(board)
            return self._known_outcome(min(timeout or FIRST_READ, FIRST_READ))
        outcome = wait_for(self._root, timeout)
        # The watcher has its own probes. The next read must not contradict this result.
        ready = {state.name for state in outcome.states if state.ready}

        def agrees(health: Health) -> bool:
            usable = {one.state.name for one in health.dependencies if one.usable}
            return ready <= usable and (health.was_ready or self._checks is not None)

        _await(self._without_app, agrees, CATCH_UP)
        return outcome

    def _takes_requests(self) -> bool:
        """Return True in a web application. A script loses nothing if it waits for the end of an outage."""
        return bool(self._has_wrapped or (self._serving and self._serving[2]) or family.server())

    def _known_outcome(self, patience: float) -> Outcome:
        """Return what is known about the targets. Wait at most `patience` seconds for missing results."""
        begun = net.monotonic()
        names = {member.name for member in self._root.members}

        def targets() -> Health:
            known = self.health().dependencies
            return Health(tuple(one for one in known if one.state.name in names), was_ready=True)

        _await(targets, _is_complete, patience)
        known = targets()
        states = tuple(one.state for one in known.dependencies)
        return Outcome(OPEN if states and known.is_up else FAILED, net.monotonic() - begun, states)

    def serve(self, port: int, *, host: str = "", app: str = "") -> None:
        """Answer the probes of Kubernetes on this port, in a thread of one process of the pod.

        `app` is the address of the application, such as `127.0.0.1:8000`. The replica is unready while nothing
        listens there. Raises OSError if the port is in use.

        Asynchronous checks run in the event loop of the caller. Without such a loop, they raise OperatorError.
        """
        self._find_loop()
        self._serve(port, host, app)

    def _serve(self, port: int, host: str, app: str) -> None:
        from .server import Server

        if self._serving == (port, host, app):
            # A child process inherits the pages, but may have found its event loop only now.
            self._start()
            return
        if self._serving is not None:
            raise _mistake(
                f"port={port}",
                f"the monitor already serves port {self._serving[0]}",
                "call `serve` only once",
            )
        if not isinstance(port, int):
            raise TypeError(f"port must be an int, not {port!r}; write int(...)")
        _require(PORT, f"port={port}", port)
        if host and not net.is_address(host):
            from ..targets.masking import mask

            raise _mistake(f"host={mask(host)!r}", "is not an IP address", "write host='127.0.0.1'")
        address = net.host_port(host, port) if host else str(port)
        own = App(_parsed_app(str(app), self._names()), address) if app else None

        def begin() -> None:
            server = Server(self.health, port, host)
            server.open()
            # This may run before `_serve` returns.
            self._app = own
            self._watch_app()
            self._run(server, "pages")

        is_first = self._board is None and not self._suspended
        try:
            self._start((address, begin))
        except (OSError, OperatorError):
            # Nothing probes yet. So the next call must start everything.
            if is_first:
                self._stop()
            raise
        self._serving, self._pages, self._app = (port, host, app), (address, begin), own

    def _watch_app(self) -> None:
        """Probe the application's port, unless there is none, or this process already does."""
        board, app = self._board, self._app
        if board is None or app is None or app.watcher is not None:
            return
        watcher = app.new_watcher(board, self._every, self._report, lambda: self._targets(board))
        self._run(watcher, "app")
        # Otherwise, a replica would become unready when another process takes over.
        _await(watcher.health, has_verdict, FIRST_PROBE)
        app.watcher = watcher

    def wrap(self, app: Application) -> Application:
        """Let an ASGI or WSGI application also answer `/livez` and `/readyz`, before all middleware.

        Returns the application itself, or a new function if it is a function.

        Use this on platforms with a single port. In Kubernetes, use `serve`: it also answers while all workers of
        the application are busy.
        """
        from . import wrap

        wrapped: Application = wrap.wrapped(self, app)
        self._has_wrapped = True
        return wrapped

    def start(self) -> Board:
        """Do what `serve` does, but without a port. Wrapped applications call this."""
        self._find_loop()
        return self._start()

    def _find_loop(self) -> None:
        """Give the caller's event loop to the checks. Raise OperatorError if they need one, and there is none."""
        if self._checks is None:
            return
        self._checks.find_loop()
        if self._lacks_loop():
            from .checks import LOOP_ADVICE

            wrong = "an async check needs an event loop, but none is running"
            raise _mistake(f"check {self._async_check}", wrong, LOOP_ADVICE)

    def _lacks_loop(self) -> bool:
        return bool(self._async_check) and self._checks is not None and self._checks.loop is None

    def _start(self, *roles: Role) -> Board:
        """Start what can run in this process, and does not run yet.

        `roles` are further tasks for one process of the pod. See `Board.lead`.
        """
        with self._starting:
            board = self._board
            if board is not None and board.user != os.geteuid():
                # The process can no longer open the files, because they belong to its former user.
                self._leave_user(board)
                board = None
            suspended = self._suspended
            if board is None:
                from . import forks

                # uWSGI does not tell Python about its forks. The workers would have the monitor without its threads.
                if forks.is_uwsgi_parent():
                    wrong = "the monitor cannot start before uWSGI forks its workers"
                    raise _mistake("", wrong, "start uWSGI with --lazy-apps")
                forks.running.add(self)
                checks = "" if self._checks is None else str(self._checks.root())
                key = f"{float(self._every)} {self._root}"
                board = self._board = Board(key, checks, _secrets(self._root), self._application)
                self._application = board.application
                self._suspended = None
                roles = (*roles, (PROBES, lambda: self._probe(board)))
                # A check may open a connection in the application's pool. All workers would inherit and share it.
                self._must_check = self._checks is not None and not forks.is_preloading()
                if suspended:
                    roles = (*self._inherit(board, *suspended), *roles)
            if helpers.is_helper():
                return board
            # A process in a pool may never have an event loop. It must not make the replica unready.
            if self._checks is not None and self._must_check and not self._lacks_loop():
                self._must_check = False
                self._checks.begin()
                self._watch(board, self._checks.root(), "checks", board.post_checks, Health())
            if roles:
                board.lead(*roles, patient=bool(suspended and self._pages))
            return board

    def _inherit(self, board: Board, user: int, in_service: bool) -> tuple[Role, ...]:
        """Continue on a new board after `_suspend`. Return the roles that are still to begin."""
        if in_service:
            board.mark_ready()
        if self._pages is None:
            return ()
        if self._parts:
            # This process still serves the pages, and only needs their lock.
            self._watch_app()
            board.lead((self._pages[0], lambda: None))
            return ()
        if user != board.user:
            # The results about the application's port are in the folder of the former user.
            self._is_guest, self._app = True, None
        if self._is_guest and not helpers.is_helper():
            # The port may never be free. So this role gets its own thread, where it cannot delay the probes.
            board.lead(self._pages, patient=True)
            return ()
        return (self._pages,)

    def _probe(self, board: Board) -> None:
        """Watch the dependencies of the application."""
        before = board.read().at(net.monotonic())
        self._watcher = self._watch(board, self._root, "monitor", board.post, before)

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
            self._refresh(board)
            # The application may change its user, and never read a result.
            self._resume()

        before = Health(before.dependencies, board.was_ready)
        watcher = Watcher(root, self._every, posted, self._report, before)
        # The replica cannot be ready before the first results. So the other watchers must know of this one.
        post(watcher.health())
        self._run(watcher, name)
        return watcher

    def _report(self, dependency: Dependency) -> None:
        self._listener.tell(dependency.state)

    def _run(self, part: Watcher | Server, name: str) -> None:
        self._parts.append(part)
        try:
            net.spawn(part.run, name)
        except RuntimeError:
            # Free the port for the next attempt.
            part.close()
            raise
        if self._board is None:
            # Somebody called `close` in the meantime.
            part.close()

    def _suspend(self, board: Board) -> None:
        """Forget the board and the parts, but remember what `_start` must continue."""
        self._suspended = board.user, self._known.status != "fail"
        self._expires = 0.0
        self._forget_parts()
        if self._app is not None:
            self._app.watcher = None

    def _leave_user(self, board: Board) -> None:
        """Stop everything but the pages. The new user may not be allowed to open their port again."""
        parts = self._parts
        self._suspend(board)
        for part in parts:
            if isinstance(part, Watcher):
                part.close()
            else:
                self._parts.append(part)
        board.leave()

    def _must_resume(self) -> bool:
        board = self._board
        return bool(self._suspended) if board is None else board.user != os.geteuid()

    def _resume(self) -> None:
        """Start again if a fork or a change of the user has interrupted the monitor."""
        was_closed = self._closed
        if self._must_resume():
            self._start()
            if self._closed and not was_closed:
                # Somebody called `close` in the meantime.
                self._stop()

    def restart(self, *, at_once: bool) -> None:
        """Do in a new child process what its parent does.

        Many children close all descriptors, to become a daemon or to run another program. The monitor would then
        use numbers that belong to other files. So without `at_once`, it has no descriptor until it starts later.
        """
        board = self._board
        self._starting = net.Lock()
        if board is not None:
            self._suspend(board)
        self._forget_parts()
        if self._checks is not None:
            # The parent's event loop does not run in this process.
            self._checks.loop = None
        try:
            if at_once:
                self._start()
            elif not helpers.is_helper():
                # `library` expects that a thread with a name from `net.spawn` ends at once.
                net.start_thread(self._resume_later, ())
        finally:
            # Outside a pod, the next board would remove the files if no process had them open. And if this process
            # kept the locks of its parent, nobody could take over from the parent.
            if board is not None:
                board.close()

    def _resume_later(self) -> None:
        net.sleep(FORK_DELAY)
        net.run_thread(self._resume, "resume")

    def close(self) -> None:
        """Stop everything, for example at the end of a test. A read does not start the monitor again."""
        self._closed = True
        self._stop()

    def _stop(self) -> None:
        board, parts = self._board, self._parts
        if board is None and not self._suspended:
            return
        from . import forks

        forks.running.discard(self)
        self._reset()
        for part in parts:
            part.close()
        if board is not None:
            board.leave()


def _mistake(given: str, wrong: str, right: str = "") -> OperatorError:
    """Return the error for a wrong argument. `given` must not contain a secret."""
    return OperatorError((Mistake(Masked(given), wrong, right),))


def _require(kind: Kind, given: str, value: object) -> None:
    """Raise OperatorError if this kind does not allow the value."""
    try:
        kind.read(str(value))
    except ValueError as error:
        raise _mistake(given, str(error)) from None


def _is_async(function: object) -> bool:
    """Return True for an `async def`, also as a method, in a `partial`, or as the `__call__` of an object."""
    # The module `inspect` needs too much memory for a sidecar.
    function = getattr(function, "func", function)
    codes = (getattr(one, "__code__", None) for one in (function, type(function).__call__))
    return any(code is not None and code.co_flags & CO_COROUTINE for code in codes)


def _parsed(targets: tuple[str, ...]) -> Group:
    """Return the targets in the arguments, or else in the environment."""
    if targets:
        return parsed(targets)
    environment = net.environment()
    text = environment.get(TARGETS_VARIABLE, "")
    if not text.strip():
        raise _mistake(
            "", "no target was given", f'write Monitor("db:5432"), or set {TARGETS_VARIABLE}'
        )
    return parse_all(lines(text, TARGETS_VARIABLE), environment)


def _parsed_app(app: str, taken: list[str]) -> Group:
    """Return the target for the application's address, with a name that is not `taken`."""
    # gunicorn's `--bind` also takes `:PORT` and `unix:PATH`.
    address = f"127.0.0.1{app}" if app[0] == ":" and app[1:].isdigit() else app
    if app.startswith("unix:") and not app.startswith("unix://"):
        path = app.removeprefix("unix:")
        address = f"unix://{path}" if path.startswith("/") else f"unix://{os.getcwd()}/{path}"
    name = "app"
    while name in taken:
        name = f"own-{name}"
    try:
        root = parsed((f"{address}#name={name}#on-lost=leave",))
    except OperatorError as error:
        wrong = error.mistakes[0].wrong
    else:
        if all(leaf.scheme.name != "dns" for leaf in leaves(root)):
            return root
        wrong = "there is no port"
    from ..targets.masking import mask

    raise _mistake(f"app={mask(app)!r}", wrong, "write app='127.0.0.1:8000'")


def _secrets(root: Group) -> str:
    """Return a text with the secrets in the targets and in the variables that they name. It is empty if there are none."""
    found = [leaf.spelled() for leaf in leaves(root) if leaf.spelled() != str(leaf)]
    for leaf in leaves(root):
        for name, value in leaf.given:
            option = leaf.scheme.option(name)
            if option is not None and option.kind is VARIABLE:
                found.append(net.environment().get(str(value), ""))
    return "\0".join(found)


def described(state: State) -> list[str]:
    """Return lines that say that a dependency went down, why, and what to do. Or that it is up again."""
    verdicts = (leaf.verdict for leaf in words.leaves((state,)))
    hints = (f"  hint: {verdict.hint}" for verdict in verdicts if verdict and verdict.hint)
    return [f"{'up' if state.ready else 'down'}: {words.line(state)}", *hints]


def _log_change(state: State) -> None:
    # Most applications have already loaded this module. The others need it only now.
    import logging

    # By default, Python shows warnings, but not what is less urgent. People must also see that a dependency is up again.
    for line in described(state):
        logging.getLogger("service_precheck").warning("%s", line)


def _is_complete(health: Health) -> bool:
    """Return True if each dependency has a result, and the status reflects these results."""
    needed = [one.usable for one in health.dependencies if not one.state.optional]
    is_decided = health.was_ready or False in needed
    return is_decided and all(one.usable is not None for one in health.dependencies)


def _await(
    read: Callable[[], Health], is_enough: Callable[[Health], bool], patience: float
) -> None:
    """Wait for results, but at most `patience` seconds."""
    until = net.monotonic() + patience
    while not is_enough(read()) and net.monotonic() < until:
        net.sleep(0.001)

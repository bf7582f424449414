"""The monitor: watches dependencies while the application runs, and answers from memory.

`Monitor` is the interface for Python applications. It checks the arguments, and leaves the work to a `Runner`.
`precheck monitor` has its own arguments, and uses a `Runner` directly.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, TypeVar, overload

from service_precheck.core.errors import Masked, Mistake, OperatorError, closest
from service_precheck.engine.state import ExitStatus, Outcome, State
from service_precheck.library import parsed, require_positive, wait_for
from service_precheck.net.addresses import is_address
from service_precheck.report import words
from service_precheck.system import clock
from service_precheck.targets.grammar import TARGETS_VARIABLE, leaves, lines, parse_all
from service_precheck.targets.groups import Group
from service_precheck.targets.target import ON_LOST
from service_precheck.targets.values import PORT, Kind

from . import family
from .board import Board
from .health import Dependency, Health
from .runner import Runner, Site, warn
from .watcher import read_until

if TYPE_CHECKING:
    from prometheus_client import Metric

    Function = TypeVar("Function", bound=Callable[[], object])
    Application = TypeVar("Application", bound=Callable[..., Any])

# If a read starts the monitor, wait at most this many seconds for the first results.
FIRST_READ = 1.0
# After `wait`, give the watcher at most this many seconds to find the targets ready, too.
CATCH_UP = 5.0
# The workers of gunicorn and uvicorn have loaded one of these modules.
WEB_SERVERS = ("gunicorn.arbiter", "uvicorn.server")
# The flag of an `async def` in its code object.
CO_COROUTINE = 0x80
OLD_TARGETS = (
    "an older process serves port {port} with other targets; this process takes over "
    "when it ends; if it does not end, as under a reloader, restart the server"
)


class Monitor:
    """Watches dependencies while the application runs.

    `every` is the time between two probes of a dependency, in seconds. `changed` is a function that receives the
    state of each dependency that is lost, fails with a new cause, cannot be probed, or comes back. One process of the
    application calls it. By default, it logs a warning. Without targets, the monitor reads them from the variable
    `PRECHECK_TARGETS`, one per line.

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
        if changed is None:
            # If one of our threads loaded this module first, `threading` would take it for the main thread.
            import logging  # noqa: F401
        report = _log_change if changed is None else lambda one: changed(one.state)
        self._runner = Runner(_parsed(targets), every, report)
        self._has_wrapped = False
        # The board at the last call of `wait`. Each process has its own.
        self._waited_with: Board | None = None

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
        from service_precheck.targets.masking import mask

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
        runner = self._runner
        checks = () if runner.checks is None else runner.checks.root().members
        app = () if runner.app is None else runner.app.root.members
        return [member.name for member in (*runner.root.members, *checks, *app)]

    def status(self) -> str:
        """Return `pass`, `warn` or `fail`. Only with `fail`, the replica is unready."""
        return self._read().status

    def states(self) -> tuple[State, ...]:
        """Return the state of each dependency."""
        return tuple(one.state for one in self._read().dependencies)

    def _read(self) -> Health:
        """Return everything that is known. Start to watch if nothing else has, as in a command of Django."""
        if self._runner.must_start:
            self._runner.start()
            # A short program may read only once.
            read_until(self.health, _is_complete, FIRST_READ)
        return self.health()

    def health(self) -> Health:
        """Return everything that is known. This never probes anything, and does not start the monitor."""
        return self._runner.health()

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
        if not callable(function):
            raise _mistake("check", "the argument is not a function", "write check(name=...)")
        name = name or function.__name__
        if not self._runner.is_stopped:
            raise _mistake(
                f"check {name}",
                "the monitor is already running",
                "declare all checks before you call `serve` or `wrap`, and before you read a result",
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

        checks = self._runner.checks = self._runner.checks or Checks()
        checks.add(function, name, (("optional", optional), ("on-lost", on_lost)))
        if _is_async(function):
            checks.needs_loop = name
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
        runner = self._runner
        board = runner.start()
        is_starting = self._takes_requests() and self._waited_with is not board
        self._waited_with = board
        if is_starting and board.was_ready:
            # The replica stays in service during an outage, so a new worker must answer requests.
            runner.refresh(board)
            return self._known_outcome(min(timeout or FIRST_READ, FIRST_READ))
        outcome = wait_for(runner.root, timeout)
        # The watcher has its own probes. The next read must not contradict this result.
        ready = {state.name for state in outcome.states if state.ready}

        def agrees(health: Health) -> bool:
            usable = {one.state.name for one in health.dependencies if one.usable}
            return ready <= usable and (health.was_ready or runner.checks is not None)

        read_until(runner.without_app, agrees, CATCH_UP)
        return outcome

    def _takes_requests(self) -> bool:
        """Return True in a web application. A script loses nothing if it waits for the end of an outage."""
        site = self._runner.site
        if self._has_wrapped or (site is not None and site.app is not None):
            return True
        return any(name in sys.modules for name in WEB_SERVERS) and bool(family.server())

    def _known_outcome(self, patience: float) -> Outcome:
        """Return what is known about the targets. Wait at most `patience` seconds for missing results."""
        begun = clock.monotonic()
        names = {member.name for member in self._runner.root.members}

        def targets() -> Health:
            known = self.health().dependencies
            return Health(tuple(one for one in known if one.state.name in names), was_ready=True)

        read_until(targets, _is_complete, patience)
        known = targets()
        states = tuple(one.state for one in known.dependencies)
        return Outcome(
            ExitStatus.OPEN if states and known.is_up else ExitStatus.FAILED,
            clock.monotonic() - begun,
            states,
        )

    def serve(self, port: int, *, host: str = "", app: str = "") -> None:
        """Answer the probes of Kubernetes on this port, in a thread of one process of the pod.

        `app` is the address of the application, such as `127.0.0.1:8000`. The replica is unready while nothing
        listens there. Raises OSError if the port is in use.

        Asynchronous checks run in the event loop of the caller. Without such a loop, they raise OperatorError.
        """
        self._find_loop()
        serving = self._runner.site
        if serving is None:
            board = self._runner.serve(self._site(port, host, app))
            if board.waits_for_old_targets:
                warn(OLD_TARGETS.format(port=port))
        elif serving.given == (port, host, app):
            # A child process inherits the pages, but may have found its event loop only now.
            self._runner.start()
        else:
            wrong = f"the monitor already serves port {serving.port}"
            raise _mistake(f"port={port}", wrong, "call `serve` only once")

    def _site(self, port: int, host: str, app: str) -> Site:
        if not isinstance(port, int):
            raise TypeError(f"port must be an int, not {port!r}; write int(...)")
        _require(PORT, f"port={port}", port)
        if host and not is_address(host):
            from service_precheck.targets.masking import mask

            raise _mistake(f"host={mask(host)!r}", "is not an IP address", "write host='127.0.0.1'")
        site = Site(port, host, app)
        if app:
            from .app import App

            site.app = App(_parsed_app(str(app), self._names()), site.address)
        return site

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

    def start(self) -> None:
        """Do what `serve` does, but without a port. Wrapped applications call this."""
        self._find_loop()
        self._runner.start()

    def _find_loop(self) -> None:
        """Give the caller's event loop to the checks. Raise OperatorError if they need one, and there is none."""
        checks = self._runner.checks
        if checks is None:
            return
        checks.find_loop()
        if checks.lacks_loop:
            from .checks import LOOP_ADVICE

            wrong = "an async check needs an event loop, but none is running"
            raise _mistake(f"check {checks.needs_loop}", wrong, LOOP_ADVICE)

    def close(self) -> None:
        """Stop everything, for example at the end of a test. A read does not start the monitor again."""
        self._runner.close()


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
    environment = os.environ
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
    from service_precheck.targets.masking import mask

    raise _mistake(f"app={mask(app)!r}", wrong, "write app='127.0.0.1:8000'")


def described(dependency: Dependency) -> list[str]:
    """Return lines with the new condition of a dependency, the reason, and what to do."""
    state = dependency.state
    verdicts = (leaf.verdict for leaf in words.leaves((state,)))
    hints = (f"  hint: {verdict.hint}" for verdict in verdicts if verdict and verdict.hint)
    return [f"{dependency.condition}: {words.line(state)}", *hints]


def _log_change(dependency: Dependency) -> None:
    # By default, Python shows warnings, but not what is less urgent. People must also see that a dependency is up again.
    for line in described(dependency):
        warn(line)


def _is_complete(health: Health) -> bool:
    """Return True if each dependency has a result, and the status reflects these results."""
    needed = [one.usable for one in health.dependencies if not one.state.optional]
    is_decided = health.was_ready or False in needed
    return is_decided and all(one.usable is not None for one in health.dependencies)

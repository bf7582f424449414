"""`Monitor`, the interface for Python applications.

Each method that starts the monitor takes the same steps. It checks its arguments (`arguments`). It
asks whether this process may start now (`lifecycle`, which explains the states of a process and
what a fork does to them). If so, it starts the worker (`runner`).
"""

# Otherwise, `inspect.signature` would fail at the names that only the type checker imports.
from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import TYPE_CHECKING, overload

from service_precheck.engine.state import ExitStatus, GateSettings, Outcome, State
from service_precheck.library import look, require_positive, wait_for
from service_precheck.system import clock
from service_precheck.system.environment import CAN_RUN_MONITOR
from service_precheck.targets.common_options import DESCRIPTION, ON_LOST, OPTIONAL, RUNBOOK, URGENCY
from service_precheck.targets.groups import Group
from service_precheck.targets.option import Option
from service_precheck.targets.target import Target

from .arguments import (
    argument_error,
    parse_site,
    parse_targets,
    require_listener,
    require_name,
    require_value,
)
from .calls import REQUESTS, CallLimits, require_number
from .changes import Event, Listener, log_change, state_of, warn
from .checks import LOOP_ADVICE, Checks
from .health import Health
from .lifecycle import Lifecycle, Phase
from .requests import RequestRecorder
from .runner import Runner
from .settings import DEFAULT_LIMITS, REQUESTS_KEY, MonitorSettings
from .tracking import Ignored, Recorder, Tracker, require_ignored
from .worker import Worker, wait_until
from .wrap import App, FlaskApp, StarletteApp, wrapped

if TYPE_CHECKING:
    from prometheus_client import Metric


# In a restarted worker, `wait` waits at most this long for the first results.
FIRST_RESULTS_SECONDS = 1.0
# After `wait`, the watcher has this long to find the targets ready, too.
CATCH_UP_SECONDS = 5.0


class Monitor:
    """Watches dependencies while the application runs.

    Without targets, the monitor reads them from the variable `PRECHECK_TARGETS`, one per line.
    Errors in the targets raise `UsageError`. `every` is the time between two probes of a
    dependency, in seconds. `limits` decides when failed calls make a dependency degraded, for all
    dependencies or by name. The name `requests` selects the application's own requests and tasks.
    The monitor logs a warning for each change.

    A process is passive until it calls `start`, `serve`, `wrap` or `wait`. A passive process only
    reads the results of the others. If uWSGI, gunicorn or Celery imports the application before it
    forks, these calls start the monitor in each worker instead. Any other child process joins the
    monitor at its first request, task or tracked call. On Windows, the monitor logs a warning
    instead of starting, and all dependencies count as usable.
    """

    def __init__(
        self,
        *targets: str,
        every: float = 10,
        limits: CallLimits | Mapping[str, CallLimits] = DEFAULT_LIMITS,
    ) -> None:
        require_positive(every=every)
        for value in limits.values() if isinstance(limits, Mapping) else (limits,):
            if not isinstance(value, CallLimits):
                raise TypeError('limits must be CallLimits(...), or {"NAME": CallLimits(...)}')
        self._settings = MonitorSettings(self._read_targets(targets), every, limits=limits)
        self._runner = Runner(self._settings, log_change)
        self._lifecycle = Lifecycle(self._runner)
        self._requests = RequestRecorder(self._settings.limits_of(REQUESTS))
        self._requests.on_first_call = partial(self._join, self._requests)
        self._runner.recorders[REQUESTS] = self._requests
        self._checks = Checks()
        self._has_wrapped = False

    def _read_targets(self, targets: tuple[str, ...], /) -> Group:
        """Return the parsed targets. The monitor for Django takes them from the settings."""
        return parse_targets(targets)

    def __getitem__(self, name: str) -> bool | None:
        """Return True if the application can use a dependency, False if not, None if unknown.

        If several dependencies have this name, the worst result counts.
        """
        results = [
            dependency.usable
            for dependency in self._read().dependencies
            if dependency.state.name == name
        ]
        if False in results:
            return False
        if results:
            return None if None in results else True
        require_name(name, self._settings.names())
        return None if CAN_RUN_MONITOR else True

    def __contains__(self, name: object) -> bool:
        """Return True if a dependency has this name, even if it is down."""
        return name in self._settings.names()

    def __iter__(self) -> Iterator[str]:
        """Yield the names of the targets, the checks and the application's port."""
        return iter(self._settings.names())

    def status(self) -> str:
        """Return `pass`, `warn` or `fail`. Only `fail` makes the replica unready."""
        return self._read().status.value

    def severity(self) -> str:
        """Return `ok`, `minor`, `major` or `outage`. It has no effect on readiness."""
        return self._read().severity.value

    def states(self) -> tuple[State, ...]:
        """Return the state of each dependency."""
        return tuple(map(state_of, self._read().dependencies))

    def health(self) -> Health:
        """Return the results for all dependencies, with their histories."""
        return self._runner.health()

    def _read(self) -> Health:
        health = self.health()
        if not health.dependencies and not self._lifecycle.phase.expects_results:
            self._lifecycle.warn_once(
                "the monitor has no results; call start(), serve() or wait() in this process"
            )
        return health

    def collect(self) -> Iterator[Metric]:
        """Yield the metrics of `/metrics`, for `prometheus_client.REGISTRY.register(health)`."""
        from .metrics import HealthCollector  # noqa: PLC0415 loads prometheus_client

        return HealthCollector(self.health()).collect()

    def track(
        self, name: str, *, ignore: Ignored = (), slow_seconds: float | None = None
    ) -> Tracker:
        """Record calls to a dependency: in `with` or `async with`, or as a decorator.

        A call fails if it raises an exception, except those that `ignore` selects: a class, a tuple
        of classes, or a function that tests them. It hangs after `slow_seconds` (default: that of
        the limits). A cancelled call fails if it has used 15% of that time.

        This never swallows an exception, or waits for the network. Only the calls of a process that
        has started the monitor count, and those of its children. Raises KeyError for an unknown
        name.
        """
        recorder = self._runner.recorders.get(name) or self.recorder(name)
        if ignore != ():
            require_ignored(ignore)
        if slow_seconds is None:
            return Tracker(recorder, ignore, recorder.limits.slow_seconds)
        require_number("slow_seconds", slow_seconds)
        return Tracker(recorder, ignore, slow_seconds)

    def recorder(self, name: str) -> Recorder:
        """Return the recorder of a dependency's calls, for our integrations. Raises KeyError."""
        recorders = self._runner.recorders
        if name not in recorders:
            require_name(name, self._tracked_names())
            recorder = Recorder(name, self._settings.limits_of(name), self._requests.watchdog)
            recorder.on_first_call = partial(self._join, recorder)
            recorders.setdefault(name, recorder)
        return recorders[name]

    def request_recorder(self) -> RequestRecorder:
        """Return the recorder of the application's requests and tasks, for our integrations."""
        return self._requests

    def targets(self) -> tuple[Target | Group, ...]:
        """Return the parsed target of each dependency, for our integrations."""
        return self._settings.targets.members

    def _tracked_names(self) -> list[str]:
        return [*(target.name for target in self.targets()), *self._settings.check_names()]

    def listen[EventHandler: Callable[[Event], object]](
        self, function: EventHandler
    ) -> EventHandler:
        """Pass an `Event` to a function after each change. This also works as a decorator.

        Each listener has its own thread and queue, so one that fails or hangs harms nothing. Only
        the process that probes a dependency calls its listeners, so register them in all workers.
        """
        require_listener(function)
        self._runner.listeners.append(Listener(lambda dependency: function(Event.of(dependency))))
        return function

    @overload
    def check[Function: Callable[[], object]](self, function: Function, /) -> Function: ...

    @overload
    def check[Function: Callable[[], object]](
        self,
        /,
        *,
        name: str = "",
        optional: bool = False,
        on_lost: str = "stay",
        urgency: str = "",
        description: str = "",
        runbook: str = "",
    ) -> Callable[[Function], Function]: ...

    def check(
        self,
        function: Callable[[], object] | None = None,
        /,
        *,
        name: str = "",
        optional: bool = False,
        on_lost: str = "stay",
        urgency: str = "",
        description: str = "",
        runbook: str = "",
    ) -> object:
        """Watch a function of the application, as a decorator.

        The function fails if it raises an exception, returns False, or has not returned after 5 s.
        Every process that has started the monitor calls it, and the worst result counts. `name` is
        the name to show (default: the function's). The other arguments are options of targets.

        Declare all checks before the start. Otherwise, the replica could be ready before they are.
        """
        labels = {URGENCY: urgency, DESCRIPTION: description, RUNBOOK: runbook}
        options = {ON_LOST: on_lost} | {option: text for option, text in labels.items() if text}
        if function is None:
            return lambda function: self._add_check(function, name, optional, options)
        return self._add_check(function, name, optional, options)

    def _add_check[Function: Callable[[], object]](
        self, function: Function, name: str, optional: bool, options: dict[Option[str], str]
    ) -> Function:
        if not callable(function):
            raise argument_error("check", "the argument is not a function", "write check(name=...)")
        name = name or function.__name__
        given = f"check {name}"
        if self._runner.worker is not None:
            advice = "declare all checks before you call `serve` or `wrap`"
            raise argument_error(given, "the monitor is already running", advice)
        if name in self:
            raise argument_error(
                given, "another dependency has the same name", "write check(name=...)"
            )
        for option, text in options.items():
            require_value(option.kind, given, text)
        if optional and options[ON_LOST] == "leave":
            message = "optional=True and on_lost='leave' contradict each other"
            raise argument_error(given, message, "remove one of them")
        values = ((option.name, text) for option, text in options.items())
        self._checks.add(function, name, ((OPTIONAL.name, optional), *values))
        self._settings.checks = self._checks.root()
        return function

    def start(self) -> None:
        """Start to watch in this process, and return at once. Further calls do nothing.

        Asynchronous checks run in the caller's event loop. Without one, this raises UsageError.
        """
        self._require_loop()
        if self._lifecycle.request_start(self.start):
            self._runner.start()

    def serve(self, port: int, *, host: str = "", app: str = "") -> None:
        """Do what `start` does, and serve the monitor's endpoints on this port.

        Do not use this port for liveness or readiness probes, because an outage can block it.

        `host` is the IP address to listen on. Without one, the monitor listens on all, but outside
        a container, only localhost gets `/` and `/healthz`.

        `app` is the address of the application, such as `127.0.0.1:8000`. `/readyz` fails
        while nothing listens there.

        If another program uses the port, the monitor logs a warning and keeps trying: after a
        reload, that may be an old worker. Other problems with the port raise OSError.
        """
        self._require_loop()
        served = self._lifecycle.history().served
        if served == (port, host, app):
            return
        if served is not None:
            message = f"the monitor already serves {self._settings.site}"
            raise argument_error(f"port={port}", message, "call `serve` only once")
        # A forked child still has the site of its parent.
        self._settings.site = None
        site = parse_site(port, host, app, self._settings.names())
        if not self._lifecycle.request_start(partial(self.serve, port, host=host, app=app)):
            # `wait` needs to know the application's address.
            self._settings.site = site
            return
        if not self._runner.serve(site):
            warn(f"another program uses {site}; the monitor will listen there once it is free")
        self._lifecycle.history().served = port, host, app

    @overload
    def wrap[FrameworkApp: StarletteApp | FlaskApp](
        self, app: FrameworkApp, *, endpoints: bool = True
    ) -> FrameworkApp: ...

    @overload
    def wrap(self, app: App, *, endpoints: bool = True) -> App: ...

    def wrap(self, app: App | StarletteApp | FlaskApp, *, endpoints: bool = True) -> object:
        """Start, and count the requests of an ASGI or WSGI application.

        For FastAPI, Starlette and Flask, this adds a middleware and returns the same application.
        For others, it returns a new one. Call it after adding other middleware, so that it sees
        their responses, too.

        With `endpoints`, it also answers `/livez` and `/readyz`, for platforms with a single port.
        These hide the application's own endpoints at these paths.
        """
        if endpoints:
            self._has_wrapped = True
        return wrapped(app, self.start, self.health if endpoints else None, self._requests)

    def wait(self, timeout: float | None = None) -> Outcome:
        """Start to watch, and block until all targets are ready, like `service_precheck.wait`.

        This ignores the application's checks and its port, which may depend on the next steps.

        After `wrap` with `endpoints`, or `serve` with `app`, the first call in a process does not
        block if the replica has already been ready. The outcome is then false unless the targets
        are up.
        """
        if timeout is not None:
            require_positive(timeout=timeout)
        self._prepare()
        takes_requests = self._has_wrapped or self._settings.app is not None
        if not self._lifecycle.request_start(self._start_after_wait):
            if takes_requests and self._runner.was_ready():
                return look(self._settings.targets)
            return wait_for(self._settings.targets, GateSettings(timeout))
        worker = self._start_worker()
        history = self._lifecycle.history()
        is_first_call = not history.has_waited
        history.has_waited = True
        if is_first_call and takes_requests and worker.snapshot().was_ready:
            # The replica stays in service during an outage, so a new worker must answer requests.
            return _known_outcome(worker, timeout or FIRST_RESULTS_SECONDS)
        outcome = wait_for(self._settings.targets, GateSettings(timeout))
        # The watcher has its own probes. The next read must not contradict this result.
        wait_until(lambda: _agrees(worker.snapshot().probes, outcome), CATCH_UP_SECONDS)
        return outcome

    def close(self) -> None:
        """Stop the monitor in this process, for example at the end of a test."""
        self._lifecycle.close()

    def _start_after_wait(self) -> None:
        if self._lifecycle.request_start(self._start_after_wait):
            self._start_worker()

    def _start_worker(self, *, with_checks: bool = True) -> Worker:
        self._prepare()
        return self._runner.start(with_checks=with_checks and not self._checks.lacking_loop())

    def _join(self, recorder: Recorder) -> None:
        """At a recorder's first call in a child process, start if the parent has requested it."""
        self._lifecycle.join(partial(self._start_for, recorder))

    def _start_for(self, recorder: Recorder) -> None:
        """Start the parts that a child needs. Without requests, it may lack what checks examine."""
        takes_requests = recorder is self._requests
        if not takes_requests and self._lifecycle.phase is Phase.INVITED:
            self._settings.site = None
        # RQ and others fork for each job, and the child ends without its exit handlers.
        recorder.after_early_call = self._runner.share_calls
        self._start_worker(with_checks=takes_requests)

    def _prepare(self) -> None:
        """Before a start, reset the checks. Validate `limits` here, because it may name checks."""
        if self._runner.worker is None:
            self._checks.reset()
            if isinstance(self._settings.limits, Mapping):
                for name in self._settings.limits:
                    require_name(name, [*self._tracked_names(), REQUESTS_KEY])

    def _require_loop(self) -> None:
        """Give the caller's event loop to the checks. Raise UsageError if they lack one."""
        self._prepare()
        self._checks.find_loop()
        if names := self._checks.lacking_loop():
            message = "an async check needs an event loop, but none is running"
            raise argument_error(f"check {names[0]}", message, LOOP_ADVICE)


def _known_outcome(worker: Worker, timeout: float) -> Outcome:
    """Return the current results for the targets. Wait a moment for those that are missing."""
    begun = clock.monotonic()

    def probes() -> Health:
        return worker.snapshot().probes.at(clock.monotonic())

    def is_complete() -> bool:
        results = [dependency.usable for dependency in probes().dependencies]
        return bool(results) and None not in results

    wait_until(is_complete, min(timeout, FIRST_RESULTS_SECONDS))
    health = probes()
    states = tuple(dependency.state for dependency in health.dependencies)
    status = ExitStatus.OPEN if states and health.is_up else ExitStatus.FAILED
    return Outcome(status, clock.monotonic() - begun, states)


def _agrees(probes: Health, outcome: Outcome) -> bool:
    """Return True if each target that is ready in the outcome is also usable."""
    usable = {dependency.state.name for dependency in probes.dependencies if dependency.usable}
    return probes.was_ready and all(state.name in usable for state in outcome.states if state.ready)

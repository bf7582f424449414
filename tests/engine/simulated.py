"""A gate that runs in simulated time. Its clock advances only while the gate waits.

    with Simulation() as sim:
        sim.up("a", 5.0)                      # not ready before second 5
        sim.returns("b", Verdict("refused", "no"))
        ran = sim.run("all(x://a, x://b)", timeout=10)
        ran.status, ran.waited, sim.probed["a"]

The gate probes targets of the scheme `x`. A probe takes `sim.takes` seconds, and returns the
verdict that the test has set for the host. The gate watches targets of the scheme `w`. With
`sim.reports("a", (0.0, DOWN), (5.0, UP))`, the watch reports the first verdict at once and the
second one after 5 s. `sim.watched["a"]` lists the times at which a watch started. Only the clock,
the threads and the servers are simulated.
"""

import heapq
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Self, cast

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict, ready
from service_precheck.engine import gate, prober
from service_precheck.engine.reports import Progress
from service_precheck.engine.state import GateSettings, Outcome, State
from service_precheck.engine.workers import News, Workers
from service_precheck.reading import parse_all
from service_precheck.system import clock
from service_precheck.targets import schemes
from service_precheck.targets.groups import Group
from service_precheck.targets.option import Option
from service_precheck.targets.options.security import ON_AUTH_REFUSED, PASSWORD_ENV
from service_precheck.targets.target import Form, Scheme, Target
from service_precheck.targets.values import TEXT

if TYPE_CHECKING:
    from service_precheck.net.attempt import Attempt

DOWN = Verdict(Cause.REFUSED, "refused the connection")
UP = ready("accepts connections")
Script = Callable[[float], Verdict]


@dataclass
class Call:
    """A call of a report's method: its time, and the state that the method received."""

    at: float
    state: State


@dataclass
class Record:
    """A report that records the calls of its methods."""

    sim: Simulation
    wake: float = float("inf")
    verbose: bool = True
    changes: list[Call] = field(default_factory=list)
    lasting: list[Call] = field(default_factory=list)
    attempts: list[Call] = field(default_factory=list)
    outcome: Outcome | None = None

    def begin(self, gate: Progress) -> None:
        """Do nothing."""

    def changed(self, state: State) -> None:
        """Record the change."""
        self.changes.append(Call(self.sim.now - self.sim.begun, state))

    def lasted(self, state: State) -> None:
        """Record the lasting cause."""
        self.lasting.append(Call(self.sim.now - self.sim.begun, state))

    def attempted(self, state: State) -> None:
        """Record the attempt."""
        self.attempts.append(Call(self.sim.now - self.sim.begun, state))

    def noted(self, name: str, text: str) -> None:
        """Do nothing."""

    def tick(self, now: float) -> None:
        """Do nothing."""

    def end(self, outcome: Outcome) -> None:
        """Record the outcome."""
        self.outcome = outcome


class _EndlessError(Exception):
    """Raised after the last report in the script of a watch.

    The simulated watch then stays silent, but does not end.
    """


class Simulation:
    """A simulation of the clock, the workers and the hosts.

    The module's docstring has an example.
    """

    def __init__(self, takes: float = 0.0, min_interval: float = 0.0) -> None:
        self.begun = self.now = 1000.0
        self.takes = takes
        self.record = Record(self)
        self.probed: dict[str, list[float]] = {}
        # The servers that accept a connection in each attempt.
        self.accepted: list[str] = []
        self.reason_to_open: Callable[[], str] | None = None
        self.gate: gate.Gate | None = None
        # The exceptions that the gate would write to its log.
        self.defects: list[BaseException] = []
        self._scripts: dict[str, Script] = {}
        self._running: list[tuple[float, int, object, Callable[[], object]]] = []
        self._events: list[tuple[float, int, Callable[[], object]]] = []
        self._count = 0
        self.watched: dict[str, list[float]] = {}
        # The watches of these hosts end after their last report.
        self.forbidden_watches: set[str] = set()
        self.threads = 64
        self._changes: dict[str, tuple[tuple[float, Verdict | Exception], ...]] = {}
        self._patched = pytest.MonkeyPatch()
        self._scheme = Scheme(
            "x",
            Form.NAME,
            self._probe,
            proves="the script",
            not_proves="anything else",
            example="x://a",
            options=(Option("password-file", TEXT, "a file"), PASSWORD_ENV, ON_AUTH_REFUSED),
            min_interval=min_interval,
        )
        self._watched = Scheme(
            "w",
            Form.NAME,
            self._probe,
            proves="the script",
            not_proves="anything else",
            example="w://a",
            gone=(Cause.MISSING_OBJECT, Cause.REFUSED),
            min_interval=min_interval,
            watch=self._watch,
        )

    def __enter__(self) -> Self:
        self._patched.setattr(clock, "monotonic", lambda: self.now)
        self._patched.setattr(schemes, "load", {"x": self._scheme, "w": self._watched}.get)
        self._patched.setattr(prober, "_draw", float)
        return self

    def __exit__(self, *_: object) -> None:
        self._patched.undo()

    def script(self, name: str, script: Script) -> None:
        """Set the function that returns a host's verdict. Its argument is the time since the gate
        began, in seconds."""
        self._scripts[name] = script

    def returns(self, name: str, *verdicts: Verdict) -> None:
        """Set the verdicts that a host returns in turn. The last one repeats."""
        left = list(verdicts)
        self.script(name, lambda _: left.pop(0) if len(left) > 1 else left[0])

    def up(self, name: str, *changes: float, down: Verdict = DOWN) -> None:
        """Set the times at which a host comes up, goes down again, and so on."""
        self.script(name, lambda t: UP if sum(t >= change for change in changes) % 2 else down)

    def reports(self, name: str, *changes: tuple[float, Verdict | Exception]) -> None:
        """Set the verdicts that a host's watch reports, and the time of each report.

        An exception instead of a verdict ends the watch at that time.
        """
        self._changes[name] = changes
        seen = [(at, verdict) for at, verdict in changes if isinstance(verdict, Verdict)]
        self.script(name, lambda t: [verdict for at, verdict in seen if at <= t][-1])

    def at(self, moment: float, event: Callable[[], object]) -> None:
        """Call `event` when `moment` seconds have passed since the gate began."""
        self._count += 1
        heapq.heappush(self._events, (self.begun + moment, self._count, event))

    def stop(self, moment: float, seconds: float) -> None:
        """Suspend the process for this many seconds, as SIGSTOP does."""

        def jump() -> None:
            self.now += seconds

        self.at(moment, jump)

    def run(self, *texts: str, **settings: object) -> Outcome:
        """Run a gate with these targets until it ends."""
        root = parse_all([(text, "") for text in texts])
        return self.run_tree(root, **settings)

    def run_tree(self, root: Group, **settings: object) -> Outcome:
        """Run a gate with parsed targets until it ends."""
        self.gate = gate.Gate(
            root,
            GateSettings(**settings),  # type: ignore[arg-type]
            self.record,
            workers=cast("Workers", self),
            on_defect=self.defects.append,
            reason_to_open=self.reason_to_open,
        )
        return self.gate.run()

    def _probe(self, target: Target, attempt: Attempt) -> Verdict:
        since = self.now - self.begun
        self.probed.setdefault(target.host, []).append(since)
        attempt.accepted += self.accepted
        return self._scripts[target.host](since)

    def _watch(self, target: Target, attempt: Attempt) -> Iterator[Verdict]:
        since = self.now - self.begun
        self.watched.setdefault(target.host, []).append(since)
        yield self._scripts[target.host](since)
        for moment, what in self._changes[target.host]:
            if moment > since:
                self._moment = self.begun + moment
                if isinstance(what, Exception):
                    raise what
                yield what
        if target.host not in self.forbidden_watches:
            raise _EndlessError

    # The gate uses the following methods instead of those of `Workers`.

    shortage = ""
    runs_inline = False
    closed = False

    def watch(self, token: object, work: Callable[[Callable[[object], None]], object]) -> bool:
        """Start a simulated watch, and schedule all its reports.

        Return False if no thread is free.
        """
        if not self.threads:
            return False
        self.threads -= 1
        self._moment = self.now

        def report(what: object) -> None:
            self._count += 1
            heapq.heappush(self._running, (self._moment, self._count, token, lambda: what))

        try:
            end = work(lambda what: report(News(what)))
        except _EndlessError:
            return True
        except Exception as error:
            end = error
        report(end)
        return True

    def submit(self, token: object, work: Callable[[], object]) -> None:
        """Schedule the result of a job. It arrives after `takes` seconds."""
        self._count += 1
        heapq.heappush(self._running, (self.now + self.takes, self._count, token, work))

    def post(self, token: object, result: object) -> None:
        """Schedule a result that arrives at once."""
        self._count += 1
        heapq.heappush(self._running, (self.now, self._count, token, lambda: result))

    def take(self, timeout: float) -> tuple[object, object] | None:
        """Advance the clock to the next event, and return the event's result."""
        until = self.now + max(timeout, 0.0001)
        done = self._running[0][0] if self._running else until + 1
        if self._events and self._events[0][0] <= min(done, until):
            moment, _, event = heapq.heappop(self._events)
            self.now = max(self.now, moment)
            event()
            return None
        if done > until:
            self.now = until
            return None
        self.now = max(self.now, done)
        _, _, token, work = heapq.heappop(self._running)
        try:
            return token, work()
        except BaseException as error:
            return token, error

    def wake(self) -> None:
        """Do nothing, because no thread is waiting."""

    def close(self) -> None:
        """Do nothing, because there are no threads."""

"""The state of the dependencies, and the rule for the readiness of the replica.

All objects are immutable and contain no secrets.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import takewhile
from typing import NamedTuple

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import NO_ANSWER
from service_precheck.engine.state import State

from .calls import NO_CALLS, Totals
from .failure_rules import FailureSummary


class Condition(StrEnum):
    """The condition of a dependency.

    After a few failed probes in a row, a doubtful dependency is down. It is degraded if the
    application's calls contradict the probes, or if it is ready but rejects writes.
    """

    UP = "up"
    DOUBTFUL = "doubtful"
    DEGRADED = "degraded"
    DOWN = "down"
    UNKNOWN = "unknown"


class Status(StrEnum):
    """The status of the replica. Only `fail` makes it unready."""

    PASS = "pass"  # noqa: S105 not a password
    WARN = "warn"
    FAIL = "fail"


class Severity(StrEnum):
    """How badly the problems affect the application, from the least to the worst."""

    OK = "ok"
    MINOR = "minor"
    MAJOR = "major"
    OUTAGE = "outage"

    def rank(self) -> int:
        """Return a key that sorts the worst severity last."""
        return list(Severity).index(self)


class Urgency(StrEnum):
    """How much the application needs a dependency. The words are those of Indeed's `status`."""

    REQUIRED = "required"
    STRONG = "strong"
    WEAK = "weak"
    NONE = "none"


SEVERITY = {
    Condition.UP: Severity.OK,
    Condition.DOUBTFUL: Severity.OK,
    Condition.UNKNOWN: Severity.MINOR,
    Condition.DEGRADED: Severity.MAJOR,
    Condition.DOWN: Severity.OUTAGE,
}
MAX_SEVERITY = {
    Urgency.NONE: Severity.OK,
    Urgency.WEAK: Severity.MINOR,
    Urgency.STRONG: Severity.MAJOR,
    Urgency.REQUIRED: Severity.OUTAGE,
}
# If several processes have a result for one dependency, the last of these conditions counts.
PRECEDENCE = (
    Condition.UNKNOWN,
    Condition.UP,
    Condition.DOUBTFUL,
    Condition.DEGRADED,
    Condition.DOWN,
)


@dataclass(frozen=True)
class Change:
    """A new condition or a new cause. `at` is in seconds since 1970."""

    at: float
    condition: Condition
    cause: Cause | None
    seen: str

    @property
    def probed(self) -> Condition:
        """The condition according to the probes alone."""
        if self.condition != Condition.DEGRADED:
            return self.condition
        return Condition.UP if self.cause is None else Condition.DOWN


@dataclass(frozen=True)
class CallCounts:
    """The numbers of calls: in the window, failed in the window, hanging now, and so far."""

    recent: int = 0
    failed: int = 0
    hanging: int = 0
    totals: Totals = NO_CALLS


@dataclass(frozen=True)
class Requests:
    """The application's requests and tasks.

    total: the number of the recent and the stalled ones.
    slow: the number of the recent ones that have succeeded after stalling.
    outage_ended: the `monotonic()` time before which a dependency explains all failures.
    """

    total: int = 0
    failed: int = 0
    stalled: int = 0
    totals: Totals = NO_CALLS
    failure_summary: FailureSummary | None = None
    outage_ended: float = 0.0
    slow: int = 0

    @property
    def are_failing(self) -> bool:
        """True from when many requests fail or stall, until they have recovered."""
        return self.failure_summary is not None


@dataclass(frozen=True)
class Evidence:
    """The memory of the rules in `degradation`. Times come from `monotonic()`.

    probed: the condition according to the probes alone.
    probe_began: when the last finished probe began.
    outage_ended: when a probe last succeeded after the dependency was down.
    failure_summary: describes the failed calls, from when many fail until they have recovered.
    disputed_since: while the calls contradict the probes, only later probes confirm this.
    """

    probed: Condition = Condition.UNKNOWN
    probe_began: float = 0.0
    probes_failing_since: float | None = None
    outage_ended: float = 0.0
    failure_summary: FailureSummary | None = None
    disputed_since: float | None = None


@dataclass(frozen=True)
class Dependency:
    """A dependency that the monitor watches. Times are in seconds since 1970.

    leaves: True if the replica becomes unready without this dependency.
    checked: the time of the last probe.
    since: when it last went down, became degraded, could no longer be probed, or came back.
    last_good: the time of the last success.
    probes: the number of probes so far.
    failures: each cause of a failure, with its number of probes.
    seconds: the time that all probes took together.
    changes: the history, with the newest change last.
    latency: the seconds that the last probe took.
    degradation: why the dependency is degraded; empty in other conditions.
    """

    state: State
    condition: Condition = Condition.UNKNOWN
    leaves: bool = False
    checked: float | None = None
    since: float | None = None
    last_good: float | None = None
    probes: int = 0
    failures: tuple[tuple[Cause, int], ...] = ()
    seconds: float = 0.0
    changes: tuple[Change, ...] = ()
    latency: float = 0.0
    urgency: Urgency = Urgency.REQUIRED
    description: str = ""
    runbook: str = ""
    degradation: str = ""
    calls: CallCounts = CallCounts()
    evidence: Evidence = Evidence()

    @property
    def probed(self) -> Condition:
        """The condition according to the probes alone."""
        is_coming_back = self.condition == Condition.DOWN and self.evidence.probed == Condition.UP
        if self.condition == Condition.DEGRADED or is_coming_back:
            return self.evidence.probed
        return self.condition

    @property
    def severity(self) -> Severity:
        """The severity of the condition, limited by the urgency."""
        return min(SEVERITY[self.condition], MAX_SEVERITY[self.urgency], key=Severity.rank)

    @property
    def is_optional(self) -> bool:
        """True if neither readiness nor the urgency says that the application needs it."""
        return self.state.optional and self.urgency is not Urgency.REQUIRED

    @property
    def message(self) -> str:
        """The reason for the condition, in one sentence without a full stop."""
        seen = NO_ANSWER if self.state.verdict is None else self.state.verdict.seen
        if not self.degradation:
            return seen
        return self.degradation if self.cause is None else f"{self.degradation}: {seen}"

    @property
    def write_problem(self) -> str:
        """Why the server rejects writes although its probe has succeeded, or ""."""
        return next(_write_problems(self.state), "")

    @property
    def usable(self) -> bool | None:
        """True if the application can use the dependency, False if not, None if unknown."""
        return None if self.condition == Condition.UNKNOWN else self.condition != Condition.DOWN

    @property
    def is_up(self) -> bool:
        """True if the last probe has succeeded, and the calls do not contradict it."""
        return self.condition == Condition.UP

    @property
    def keeps_out(self) -> bool:
        """True if the replica has left because of this dependency."""
        return self.leaves and self.condition == Condition.DOWN

    @property
    def cannot_probe(self) -> bool:
        """True if the condition is unknown because the monitor has a problem of its own."""
        return bool(self.changes) and self.changes[-1].condition == Condition.UNKNOWN

    @property
    def successes(self) -> int:
        """The number of successful probes."""
        return self.probes - sum(count for _, count in self.failures)

    @property
    def cause(self) -> Cause | None:
        """The cause of the last probe's failure, or None after a success."""
        verdict = self.state.verdict
        return None if verdict is None else verdict.cause

    def outage(self) -> Iterator[Change]:
        """Return the changes since the probes began to fail, the newest first."""
        return takewhile(lambda change: change.probed == Condition.DOWN, reversed(self.changes))

    def expired(self) -> Dependency:
        """Return the dependency after its last result has become too old."""
        # Only a success brings back a replica that has left.
        if self.keeps_out:
            return self
        return replace(self, condition=Condition.UNKNOWN, degradation="")


def _write_problems(state: State) -> Iterator[str]:
    if state.verdict is not None and state.verdict.read_only:
        yield state.verdict.seen
    for member in state.members:
        yield from _write_problems(member)


class Sample(NamedTuple):
    """The period since the previous sample. `at` is its end, in seconds since 1970.

    `latency` is the mean duration of the calls in seconds or, for a dependency without tracked
    calls, that of a successful probe. `calls` and `failed` count the calls that have ended.
    """

    at: float
    condition: Condition
    latency: float | None
    calls: int
    failed: int
    hanging: int = 0


@dataclass(frozen=True)
class Timeline:
    """The samples of a dependency, with the newest last, and its totals at that time."""

    target: str
    samples: tuple[Sample, ...] = ()
    totals: Totals = NO_CALLS


@dataclass(frozen=True)
class Health:
    """The state of several dependencies at one moment.

    was_ready: True once all required dependencies have been ready at the same time.
    expires: the `monotonic()` time at which the results are too old, or None for never.
    timelines: only the worker that serves the endpoints has these.
    """

    dependencies: tuple[Dependency, ...] = ()
    was_ready: bool = False
    expires: float | None = None
    timelines: tuple[Timeline, ...] = ()
    requests: Requests = Requests()

    def has_expired(self, now: float) -> bool:
        """Return True if the results are too old at this `monotonic()` time."""
        return self.expires is not None and self.expires <= now

    def at(self, now: float) -> Health:
        """Return the results that are still valid at this `monotonic()` time."""
        if not self.has_expired(now):
            return self
        dependencies = tuple(map(Dependency.expired, self.dependencies))
        return Health(dependencies, self.was_ready, requests=Requests(totals=self.requests.totals))

    @property
    def is_up(self) -> bool:
        """True if the last probe of each required dependency has succeeded."""
        return all(
            dependency.probed == Condition.UP or dependency.state.optional
            for dependency in self.dependencies
        )

    @property
    def status(self) -> Status:
        """The status of the replica.

        The replica is unready until everything has been ready once. From then on, only the loss
        of a dependency with `on-lost=leave` makes it unready.
        """
        if not self.was_ready or any(dependency.keeps_out for dependency in self.dependencies):
            return Status.FAIL
        if self.requests.are_failing:
            return Status.WARN
        if self.dependencies and all(dependency.is_up for dependency in self.dependencies):
            return Status.PASS
        return Status.WARN

    @property
    def severity(self) -> Severity:
        """The worst severity of a dependency, and at least `major` while requests are failing."""
        severities = [dependency.severity for dependency in self.dependencies]
        if self.requests.are_failing:
            severities.append(Severity.MAJOR)
        return max(severities, key=Severity.rank, default=SEVERITY[Condition.UNKNOWN])

    def by_name(self) -> dict[str, Dependency]:
        """Return the dependencies by name. If a name is taken, the key is the whole target."""
        named: dict[str, Dependency] = {}
        for dependency in self.dependencies:
            state = dependency.state
            named[state.target if state.name in named else state.name] = dependency
        return named


def combined(parts: Sequence[Health]) -> Health:
    """Return the results of several watchers. For each dependency, the worst result counts."""
    worst: dict[str, Dependency] = {}
    for part in parts:
        for dependency in part.dependencies:
            other = worst.setdefault(dependency.state.target, dependency)
            if PRECEDENCE.index(dependency.condition) > PRECEDENCE.index(other.condition):
                worst[dependency.state.target] = dependency
    return Health(tuple(worst.values()), all(part.was_ready for part in parts))

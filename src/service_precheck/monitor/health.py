"""The state of the dependencies, and the rule for the readiness of the replica.

All objects are immutable and contain no secrets.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from service_precheck.core.causes import Cause
from service_precheck.engine.state import State


class Condition(StrEnum):
    """The condition of a dependency. After a few failures in a row, a doubtful one is down."""

    UP = "up"
    DOUBTFUL = "doubtful"
    DOWN = "down"
    UNKNOWN = "unknown"


class Status(StrEnum):
    """The status of the replica. Only `fail` makes it unready."""

    PASS = "pass"  # noqa: S105 not a password
    WARN = "warn"
    FAIL = "fail"


# If several processes have a result for one dependency, the last of these conditions counts.
PRECEDENCE = (Condition.UNKNOWN, Condition.UP, Condition.DOUBTFUL, Condition.DOWN)


@dataclass(frozen=True)
class Change:
    """A new condition or a new cause. `at` is in seconds since 1970."""

    at: float
    condition: Condition
    cause: Cause | None
    seen: str


@dataclass(frozen=True)
class Dependency:
    """A dependency that the monitor watches. Times are in seconds since 1970.

    leaves: True if the replica becomes unready without this dependency.
    checked: the time of the last probe.
    since: when it last went down, could no longer be probed, or came back.
    last_good: the time of the last success.
    probes: the number of probes so far.
    failures: each cause of a failure, with its number of probes.
    seconds: the time that all probes took together.
    changes: the history, with the newest change last.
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

    @property
    def usable(self) -> bool | None:
        """True if the application can use the dependency, False if not, None if unknown."""
        return None if self.condition == Condition.UNKNOWN else self.condition != Condition.DOWN

    @property
    def is_up(self) -> bool:
        """True if the last probe has succeeded."""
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

    def expired(self) -> Dependency:
        """Return the dependency after its last result has become too old."""
        # Only a success brings back a replica that has left.
        return self if self.keeps_out else replace(self, condition=Condition.UNKNOWN)


@dataclass(frozen=True)
class Health:
    """The state of several dependencies at one moment.

    was_ready: True once all required dependencies have been ready at the same time.
    expires: the `monotonic()` time at which the results are too old, or None for never.
    """

    dependencies: tuple[Dependency, ...] = ()
    was_ready: bool = False
    expires: float | None = None

    def has_expired(self, now: float) -> bool:
        """Return True if the results are too old at this `monotonic()` time."""
        return self.expires is not None and self.expires <= now

    def at(self, now: float) -> Health:
        """Return the results that are still valid at this `monotonic()` time."""
        if not self.has_expired(now):
            return self
        return Health(tuple(map(Dependency.expired, self.dependencies)), self.was_ready)

    @property
    def is_up(self) -> bool:
        """True if the last probe of each required dependency has succeeded."""
        return all(
            dependency.is_up or dependency.state.optional for dependency in self.dependencies
        )

    @property
    def status(self) -> Status:
        """The status of the replica.

        The replica is unready until everything has been ready once. From then on, only the loss
        of a dependency with `on-lost=leave` makes it unready.
        """
        if not self.was_ready or any(dependency.keeps_out for dependency in self.dependencies):
            return Status.FAIL
        if self.dependencies and all(dependency.is_up for dependency in self.dependencies):
            return Status.PASS
        return Status.WARN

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

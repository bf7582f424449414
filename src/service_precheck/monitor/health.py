"""What the monitor knows about the dependencies, and what follows for the readiness of the replica.

All objects are immutable and contain no secrets. `plain` and `restored` convert them for other processes.
"""

from __future__ import annotations

from typing import Any

from service_precheck.core.causes import Cause
from service_precheck.core.frozen import Frozen
from service_precheck.core.verdict import Verdict
from service_precheck.engine.state import State

# The condition of a dependency. After a few failures in a row, a doubtful one is down.
UP, DOUBTFUL, DOWN, UNKNOWN = CONDITIONS = ("up", "doubtful", "down", "unknown")
# The status of the replica. Only with FAIL is it unready.
PASS, WARN, FAIL = "pass", "warn", "fail"


class Change(Frozen):
    """A dependency went down, had a new cause, could not be probed, or came back. `at` is in seconds since 1970."""

    __slots__ = ("at", "cause", "condition", "seen")
    at: float
    condition: str
    cause: Cause | None
    seen: str

    def __init__(self, at: float, condition: str, cause: Cause | None, seen: str) -> None:
        self._set(at=at, condition=condition, cause=cause, seen=seen)


class Dependency(Frozen):
    """A dependency that the monitor watches.

    `leaves` is True if the replica becomes unready without this dependency. Times are in seconds since 1970, or None:
    `checked` is the time of the last probe, `last_good` that of the last success, and `since` is when the dependency
    last went down, could no longer be probed, or came back. `probes` is the number of probes so far, and `seconds` is
    the time that they took together. `failures` contains each cause of a failure with its number of probes. `changes`
    is the history, with the newest change last.
    """

    __slots__ = (
        "changes",
        "checked",
        "condition",
        "failures",
        "last_good",
        "leaves",
        "probes",
        "seconds",
        "since",
        "state",
    )
    state: State
    condition: str
    leaves: bool
    checked: float | None
    since: float | None
    last_good: float | None
    probes: int
    failures: tuple[tuple[str, int], ...]
    seconds: float
    changes: tuple[Change, ...]

    def __init__(
        self,
        state: State,
        condition: str = UNKNOWN,
        leaves: bool = False,
        checked: float | None = None,
        since: float | None = None,
        last_good: float | None = None,
        probes: int = 0,
        failures: tuple[tuple[str, int], ...] = (),
        seconds: float = 0.0,
        changes: tuple[Change, ...] = (),
    ) -> None:
        self._set(
            state=state,
            condition=condition,
            leaves=leaves,
            checked=checked,
            since=since,
            last_good=last_good,
            probes=probes,
            failures=failures,
            seconds=seconds,
            changes=changes,
        )

    @property
    def usable(self) -> bool | None:
        """True if the application can use the dependency, False if not, None if this is not known."""
        return None if self.condition == UNKNOWN else self.condition != DOWN

    @property
    def keeps_out(self) -> bool:
        """True if the replica has left because of this dependency."""
        return self.leaves and self.condition == DOWN

    @property
    def cannot_probe(self) -> bool:
        """True if the condition is unknown because the monitor has a problem of its own."""
        return bool(self.changes) and self.changes[-1].condition == UNKNOWN

    def expired(self) -> Dependency:
        """Return what remains when the last result is too old. Only a success brings back a replica that has left."""
        return self if self.keeps_out else self.replace(condition=UNKNOWN)

    @property
    def successes(self) -> int:
        """The number of successful probes."""
        return self.probes - sum(count for _, count in self.failures)

    @property
    def cause(self) -> Cause | None:
        """Why the last probe failed, or None after a success."""
        verdict = self.state.verdict
        return None if verdict is None else verdict.cause

    def replace(self, **changes: object) -> Dependency:
        """Return a copy with some fields changed."""
        fields: dict[str, Any] = {name: getattr(self, name) for name in self.__slots__}
        return Dependency(**(fields | changes))


class Health(Frozen):
    """Everything that is known at one moment.

    `was_ready` is True once everything has been ready at the same time. After the `monotonic()` time `expires`,
    nobody knows whether the rest is still true.
    """

    __slots__ = ("dependencies", "expires", "was_ready")
    dependencies: tuple[Dependency, ...]
    was_ready: bool
    expires: float

    def __init__(
        self,
        dependencies: tuple[Dependency, ...] = (),
        was_ready: bool = False,
        expires: float = float("inf"),
    ) -> None:
        self._set(dependencies=dependencies, was_ready=was_ready, expires=expires)

    def at(self, now: float) -> Health:
        """Return what is still known at this `monotonic()` time."""
        if now < self.expires:
            return self
        return Health(tuple(one.expired() for one in self.dependencies), self.was_ready)

    @property
    def is_up(self) -> bool:
        """True if the last probe of each required dependency has succeeded."""
        return all(one.condition == UP or one.state.optional for one in self.dependencies)

    @property
    def status(self) -> str:
        """The status of the replica: `pass`, `warn` or `fail`.

        The replica is unready until everything has been ready once. From then on, only the loss of a dependency
        with `on-lost=leave` makes it unready.
        """
        if not self.was_ready:
            return FAIL
        if any(one.keeps_out for one in self.dependencies):
            return FAIL
        return PASS if all(one.condition == UP for one in self.dependencies) else WARN


def combined(parts: list[Health]) -> Health:
    """Return what several watchers know together. If they watch the same dependency, the worst result counts."""
    found: dict[str, Dependency] = {}
    for part in parts:
        for one in part.dependencies:
            before = found.get(one.state.target)
            if before is None or _BADNESS[one.condition] > _BADNESS[before.condition]:
                found[one.state.target] = one
    return Health(tuple(found.values()), all(part.was_ready for part in parts))


_BADNESS = {UNKNOWN: 0, UP: 1, DOUBTFUL: 2, DOWN: 3}
_CLASSES = {each.__name__: each for each in (Change, Dependency, Health, State, Verdict)}
# Two versions of this package can exchange objects only if this is the same.
LAYOUT = str([(name, each.__slots__) for name, each in _CLASSES.items()])


def plain(value: object) -> object:
    """Return an object of this module as tuples, texts and numbers."""
    if isinstance(value, Cause):
        return value.value
    if isinstance(value, Frozen | Verdict):
        fields = (plain(getattr(value, name)) for name in value.__slots__)
        return (type(value).__name__, *fields)
    return ("", *map(plain, value)) if isinstance(value, tuple) else value


def restored(value: Any) -> Any:  # noqa: ANN401 the type depends on the value
    """Return the object that `plain` has converted."""
    if not isinstance(value, tuple):
        return value
    name, *fields = value
    if not name:
        return tuple(map(restored, fields))
    kind = _CLASSES[name]
    return kind(**dict(zip(kind.__slots__, map(restored, fields), strict=True)))

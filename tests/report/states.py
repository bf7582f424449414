"""Invented states of targets, and a fake gate that contains them.

With these, tests of the reports need no real gate.
"""

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.engine.state import GateSettings, State
from service_precheck.targets.groups import GroupKind


def leaf(
    name: str, cause: Cause | None = None, seen: str = "accepts connections", **more: object
) -> State:
    """Return the state of a dependency after three attempts. The dependency is ready if `cause` is
    empty."""
    hint = str(more.pop("hint", ""))
    fields: dict[str, object] = {
        "waited": 1.0,
        "attempts": 3,
        "retry_in": None if cause is None else 0.4,
    }
    return State(
        name,
        name,
        ready=cause is None,
        verdict=Verdict(cause, seen, hint),
        **(fields | more),  # type: ignore[arg-type]
    )


def unchecked(name: str) -> State:
    """Return the state of a dependency before its first verdict."""
    return State(name, name, ready=False)


def group(
    name: str, *members: State, target: str = "any(...)", seen: str = "0 of 1 ready"
) -> State:
    """Return the state of a group, which is ready if one of its members is."""
    ready = any(member.ready for member in members)
    verdict = Verdict(None if ready else Cause.TOO_FEW, seen, summary=seen.partition(" (")[0])
    kind = GroupKind(target.partition("(")[0])
    return State(name, target, ready=ready, verdict=verdict, members=members, kind=kind)


class Gate:
    """A fake gate. It has fixed values for everything that a report reads."""

    def __init__(self, *states: State, timeout: float | None = None, waited: float = 12.0) -> None:
        self.settings = GateSettings(timeout)
        self.dependencies = states
        self._waited = waited

    def states(self) -> tuple[State, ...]:
        """Return the fixed states."""
        return self.dependencies

    def waited(self) -> float:
        """Return the fixed time since the gate began."""
        return self._waited

"""JSON lines for programs: one object per line on standard output (docs/schemas/events-v1.json).

On Linux, a pipe accepts a line of up to 4 KiB as a whole, so a reader never sees half an object. To
stay within this limit, long texts and lists are cut.
"""

from __future__ import annotations

import itertools
import json
import math
from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from typing import NamedTuple

from service_precheck.core.text import escaped
from service_precheck.engine.reports import Progress
from service_precheck.engine.state import ExitStatus, Outcome, State, blocking, unready_optional
from service_precheck.system import clock, signals

from .output import write
from .words import ended_by, sentence

VERSION = 1
REMINDER_SECONDS = 30.0
MAX_LINE_BYTES = 4096
RESULTS: dict[int, str] = {
    ExitStatus.OPEN: "open",
    ExitStatus.FAILED: "failed",
    ExitStatus.TIMED_OUT: "timed-out",
}


class Limits(NamedTuple):
    """The maximum length of each text and each list in a line."""

    characters: int
    items: int


# A line uses the first limits that make it fit. An escaped character has up to 12 bytes, so a line
# always fits with the last ones.
LIMITS = (Limits(500, 50), Limits(250, 10), Limits(100, 5), Limits(20, 2))


class JsonLines:
    """Writes events to a descriptor. With `quiet`, it writes only the last event of a failure."""

    # `begin` sets this.
    _gate: Progress

    def __init__(self, descriptor: int, verbose: bool, quiet: bool) -> None:
        self._descriptor = descriptor
        self._quiet = quiet
        # The numbers of the next events. A reader that is too slow misses lines, and can tell this
        # from a gap in the numbers.
        self._numbers = itertools.count(1)
        self.verbose = verbose and not quiet
        self.wake = math.inf

    def begin(self, gate: Progress) -> None:
        self._gate = gate
        signals.before_exit.append(self._ended_by)
        if not self._quiet:
            self.wake = clock.monotonic() + REMINDER_SECONDS
            states = gate.states()
            self._event(
                "start",
                lambda limits: {
                    "dependencies": len(states),
                    "names": [
                        escaped(state.name, limits.characters) for state in states[: limits.items]
                    ],
                    "timeout": gate.settings.timeout,
                },
            )

    def changed(self, state: State) -> None:
        if not self._quiet:
            self._event("change", lambda limits: _dependency(state, limits))

    def attempted(self, state: State) -> None:
        self._event("attempt", lambda limits: _dependency(state, limits))

    def noted(self, name: str, text: str) -> None:
        if not self._quiet:
            self._event(
                "note",
                lambda limits: {
                    "name": escaped(name, limits.characters),
                    "seen": escaped(text, limits.characters),
                },
            )

    def tick(self, now: float) -> None:
        self.wake = now + REMINDER_SECONDS
        waited, states = self._gate.waited(), self._gate.states()
        self._event("waiting", lambda limits: _blocking(states, waited, limits))

    def end(self, outcome: Outcome) -> None:
        signals.before_exit.remove(self._ended_by)
        if not (self._quiet and outcome.ready):
            self._end(outcome.states, outcome.waited, outcome.status, sentence(outcome))

    def _end(self, states: tuple[State, ...], waited: float, status: int, seen: str) -> None:
        self._event(
            "end",
            lambda limits: {
                "status": status,
                "result": RESULTS.get(status, "signal"),
                "seen": escaped(seen, limits.characters),
                **_blocking(states, waited, limits),
            },
        )

    def _ended_by(self, number: int) -> None:
        if not self._quiet:
            self._end(self._gate.states(), self._gate.waited(), 128 + number, ended_by(number))

    def _event(self, event: str, fields: Callable[[Limits], dict[str, object]]) -> None:
        # Several threads may log notes.
        start = {"v": VERSION, "event": event, "n": next(self._numbers), "time": _now()}
        for limits in LIMITS:
            line = json.dumps(start | fields(limits), separators=(",", ":")) + "\n"
            if len(line) <= MAX_LINE_BYTES:
                write(self._descriptor, line)
                return


def _dependency(state: State, limits: Limits) -> dict[str, object]:
    """Return the fields of a dependency, with the members of a group."""
    verdict = state.verdict
    fields = _brief(state, limits) | {
        "target": escaped(state.target, limits.characters),
        "hint": escaped(verdict.hint, limits.characters) or None if verdict is not None else None,
        "attempts": state.attempts,
        "waited": round(state.waited, 3),
        "retry_in": None if state.retry_in is None else round(state.retry_in, 3),
    }
    if state.members:
        fields |= _listed("members", state.members, limits)
    return fields


def _brief(state: State, limits: Limits) -> dict[str, object]:
    verdict = state.verdict
    return {
        "name": escaped(state.name, limits.characters),
        "ready": state.ready,
        "optional": state.optional,
        "failed": state.failed and not state.ready,
        "cause": state.cause,
        "seen": None if verdict is None else escaped(verdict.seen, limits.characters),
    }


def _blocking(states: tuple[State, ...], waited: float, limits: Limits) -> dict[str, object]:
    """Return the number of ready dependencies, and the lists of the others."""
    return {
        "waited": round(waited, 3),
        "dependencies": len(states),
        "ready_count": sum(state.ready for state in states),
        **_listed("blocking", blocking(states), limits),
        **_listed("unready_optional", unready_optional(states), limits),
    }


def _listed(name: str, states: Sequence[State], limits: Limits) -> dict[str, object]:
    """Return a field with the first states, and a field with the number of the others."""
    return {
        name: [_brief(state, limits) for state in states[: limits.items]],
        f"more_{name}": max(0, len(states) - limits.items),
    }


def _now() -> str:
    """Return the current time in UTC in the format of RFC 3339, with milliseconds."""
    return datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")

"""JSON lines for programs: one object per line on standard output (docs/schemas/events-v1.json).

On Linux, a pipe accepts a line of up to 4 KiB as a whole, so a reader never sees half an object. To
stay within this limit, long texts and lists are cut.
"""

import itertools
import json
from datetime import UTC, datetime
from typing import NamedTuple

from service_precheck.core.text import escaped
from service_precheck.engine.reports import Progress, Report
from service_precheck.engine.state import (
    ExitStatus,
    Outcome,
    State,
    blocking,
    starts_anyway_in,
    unchecked_logins,
    unready_optional,
)
from service_precheck.system import clock, signals

from . import suffix
from .output import write
from .words import ended_by, remedy, sentence

VERSION = 1
REMINDER_SECONDS = 30.0
MAX_LINE_BYTES = 4096
RESULTS: dict[int, str] = {
    ExitStatus.OPEN: "open",
    ExitStatus.FAILED: "failed",
    ExitStatus.RESTART: "failed",
    ExitStatus.TIMED_OUT: "timed-out",
}


class Limits(NamedTuple):
    """The maximum length of each text and each list in a line."""

    characters: int
    items: int


# A line uses the first limits that make it fit. An escaped character has up to 12 bytes, so a line
# always fits with the last ones.
LIMITS = (Limits(500, 50), Limits(250, 10), Limits(100, 5), Limits(20, 2))


class JsonLines(Report):
    """Writes events to a descriptor. With `quiet`, it writes only the last event of a failure."""

    def __init__(self, descriptor: int, verbose: bool, quiet: bool) -> None:
        self._descriptor = descriptor
        self._quiet = quiet
        # The numbers of the next events. A reader that is too slow misses lines, and can tell this
        # from a gap in the numbers.
        self._numbers = itertools.count(1)
        self.verbose = verbose and not quiet

    def begin(self, gate: Progress) -> None:
        super().begin(gate)
        signals.before_exit.append(self._ended_by)
        if not self._quiet:
            self.wake = clock.monotonic() + REMINDER_SECONDS
            names, timeout = [state.name for state in gate.states()], gate.settings.timeout
            self._event("start", dependencies=len(names), names=names, timeout=timeout)

    def changed(self, state: State) -> None:
        if not self._quiet:
            self._event("change", **_dependency(state))

    def lasted(self, state: State) -> None:
        if not self._quiet and (text := remedy(state)):
            self._event("hint", name=state.name, cause=state.cause, hint=text)

    def attempted(self, state: State) -> None:
        self._event("attempt", **_dependency(state))

    def noted(self, name: str, text: str) -> None:
        if not self._quiet:
            self._event("note", name=name, seen=text)

    def tick(self, now: float) -> None:
        self.wake = now + REMINDER_SECONDS
        states, waited = self._gate.states(), self._gate.waited()
        left = starts_anyway_in(states, waited, self._gate.settings.timeout)
        rounded = None if left is None else round(left, 3)
        self._event("waiting", **_blocking(states, waited), starts_anyway_in=rounded)

    def end(self, outcome: Outcome) -> None:
        signals.before_exit.remove(self._ended_by)
        is_success = outcome.ready and not outcome.started_without
        if not (self._quiet and is_success):
            self._end(
                outcome.states,
                outcome.waited,
                outcome.status,
                sentence(outcome),
                outcome.started_without,
            )

    def _end(
        self,
        states: tuple[State, ...],
        waited: float,
        status: int,
        seen: str,
        started_without: tuple[State, ...] = (),
    ) -> None:
        result = RESULTS.get(status, "signal")
        fields = _blocking(states, waited) | {"started_without": started_without}
        fields["unchecked_logins"] = tuple(unchecked_logins(states))
        self._event("end", status=status, result=result, seen=seen, **fields)

    def _ended_by(self, number: int) -> None:
        if not self._quiet:
            self._end(self._gate.states(), self._gate.waited(), 128 + number, ended_by(number))

    def _event(self, event: str, **fields: object) -> None:
        now = datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        # Several threads may log notes.
        start = {"v": VERSION, "event": event, "n": next(self._numbers), "time": now}
        for limits in LIMITS:
            line = json.dumps(start | _cut(fields, limits), separators=(",", ":")) + "\n"
            if len(line) <= MAX_LINE_BYTES:
                write(self._descriptor, line)
                return


def _cut(fields: dict[str, object], limits: Limits) -> dict[str, object]:
    """Shorten texts and lists. A tuple of states gets a field that counts the missing ones."""
    cut: dict[str, object] = {}
    for name, value in fields.items():
        if isinstance(value, tuple):
            cut[name] = [_cut(_brief(state), limits) for state in value[: limits.items]]
            cut[f"more_{name}"] = max(0, len(value) - limits.items)
        elif isinstance(value, list):
            cut[name] = [escaped(text, limits.characters) for text in value[: limits.items]]
        else:
            # A cause is a subclass of str, and stays whole.
            cut[name] = escaped(value, limits.characters) if type(value) is str else value
    return cut


def _dependency(state: State) -> dict[str, object]:
    """Return the fields of a dependency, with the members of a group."""
    fields = _brief(state) | {
        "target": state.target,
        "hint": state.verdict and (state.verdict.hint or None),
        "login_unchecked": state.login_unchecked,
        "warning": state.verdict and (state.verdict.warning or None),
        "attempts": state.attempts,
        "waited": round(state.waited, 3),
        "retry_in": None if state.retry_in is None else round(state.retry_in, 3),
    }
    return fields | {"members": state.members} if state.members else fields


def _brief(state: State) -> dict[str, object]:
    return {
        "name": state.name,
        "ready": state.ready,
        "optional": state.optional,
        "failed": state.failed and not state.ready,
        "skipped": state.skipped,
        "cause": state.cause,
        "seen": state.verdict and state.verdict.seen,
        **suffix.location(state),
        **({"login_reason": state.login_reason} if state.login_reason else {}),
    }


def _blocking(states: tuple[State, ...], waited: float) -> dict[str, object]:
    """Return the number of ready dependencies, and the others."""
    return {
        "waited": round(waited, 3),
        "dependencies": len(states),
        "ready_count": sum(1 for state in states if state.ready),
        "blocking": tuple(blocking(states)),
        "unready_optional": tuple(unready_optional(states)),
    }

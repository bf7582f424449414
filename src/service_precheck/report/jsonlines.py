"""JSON lines for programs: one object per line on standard output (docs/schemas/events-v1.json).

On Linux, a pipe accepts a line of up to 4 KiB as a whole, so a reader never sees half an object. To stay within
this limit, long texts and lists are cut. This module does not use `json`, which takes 9 ms to import.
"""

from __future__ import annotations

import time
from _json import encode_basestring_ascii as quote
from collections.abc import Callable, Sequence

from service_precheck.core.text import escaped
from service_precheck.engine.reports import Progress
from service_precheck.engine.state import (
    ExitStatus,
    Outcome,
    State,
    blocking,
    unready_optional,
)
from service_precheck.system import clock, signals

from .output import write
from .words import ended_by, sentence

VERSION = 1
WAITING = 30.0
# The most bytes of a line.
LONGEST = 4096
RESULTS = {ExitStatus.OPEN: "open", ExitStatus.FAILED: "failed", ExitStatus.TIMED_OUT: "timed-out"}
# Each pair limits the number of characters in a text and the number of items in a list. A line uses the
# first pair that makes it fit into 4 KiB. An escaped character has up to 12 bytes, so a line always fits
# with the last pair.
SIZES = ((500, 50), (250, 10), (100, 5), (20, 2))


class JsonLines:
    """Writes events to a descriptor. With `quiet`, it writes only the last event of a gate that fails."""

    __slots__ = ("_descriptor", "_gate", "_numbers", "_quiet", "verbose", "wake")

    def __init__(self, descriptor: int, verbose: bool, quiet: bool) -> None:
        self._descriptor = descriptor
        self._quiet = quiet
        # The numbers of the next events. A reader that is too slow misses lines, and can tell this from a gap
        # in the numbers.
        self._numbers = iter(range(1, 1 << 62))
        self._gate: Progress | None = None
        self.verbose = verbose and not quiet
        self.wake = float("inf")

    def begin(self, gate: Progress) -> None:
        self._gate = gate
        signals.before_exit.append(self._ended_by)
        if not self._quiet:
            self.wake = clock.monotonic() + WAITING
            states = gate.states()
            self._event(
                "start",
                lambda text, items: {
                    "dependencies": len(states),
                    "names": [escaped(state.name, text) for state in states[:items]],
                    "timeout": gate.settings.timeout,
                },
            )

    def changed(self, state: State) -> None:
        if not self._quiet:
            self._event("change", lambda text, items: _dependency(state, text, items))

    def attempted(self, state: State) -> None:
        self._event("attempt", lambda text, items: _dependency(state, text, items))

    def noted(self, name: str, text: str) -> None:
        if not self._quiet:
            self._event(
                "note",
                lambda most, _: {"name": escaped(name, most), "seen": escaped(text, most)},
            )

    def tick(self, now: float) -> None:
        self.wake = now + WAITING
        assert self._gate is not None
        waited, states = self._gate.waited(), self._gate.states()
        self._event("waiting", lambda text, items: _blocking(states, waited, text, items))

    def end(self, outcome: Outcome) -> None:
        signals.before_exit.remove(self._ended_by)
        if not (self._quiet and outcome.ready):
            self._end(outcome.states, outcome.waited, outcome.status, sentence(outcome))

    def _end(self, states: tuple[State, ...], waited: float, status: int, seen: str) -> None:
        self._event(
            "end",
            lambda text, items: {
                "status": status,
                "result": RESULTS.get(status, "signal"),
                "seen": escaped(seen, text),
                **_blocking(states, waited, text, items),
            },
        )

    def _ended_by(self, number: int) -> None:
        assert self._gate is not None
        if not self._quiet:
            self._end(self._gate.states(), self._gate.waited(), 128 + number, ended_by(number))

    def _event(self, event: str, fields: Callable[[int, int], dict[str, object]]) -> None:
        # Several threads may log notes.
        start = {"v": VERSION, "event": event, "n": next(self._numbers), "time": _now()}
        for text, items in SIZES:
            line = encode(start | fields(text, items)) + "\n"
            if len(line) <= LONGEST:
                write(self._descriptor, line)
                return


def _dependency(state: State, text: int, items: int) -> dict[str, object]:
    """Return the fields of a dependency, with the members of a group."""
    verdict = state.verdict
    fields = _brief(state, text) | {
        "target": escaped(state.target, text),
        "hint": escaped(verdict.hint, text) or None if verdict is not None else None,
        "attempts": state.attempts,
        "waited": round(state.waited, 3),
        "retry_in": None if state.retry_in is None else round(state.retry_in, 3),
    }
    if state.members:
        fields |= _listed("members", state.members, text, items)
    return fields


def _brief(state: State, text: int) -> dict[str, object]:
    verdict = state.verdict
    return {
        "name": escaped(state.name, text),
        "ready": state.ready,
        "optional": state.optional,
        "failed": state.failed and not state.ready,
        "cause": state.cause,
        "seen": None if verdict is None else escaped(verdict.seen, text),
    }


def _blocking(states: tuple[State, ...], waited: float, text: int, items: int) -> dict[str, object]:
    """Return the number of ready dependencies, and the lists of the others."""
    return {
        "waited": round(waited, 3),
        "dependencies": len(states),
        "ready_count": sum(state.ready for state in states),
        **_listed("blocking", blocking(states), text, items),
        **_listed("unready_optional", unready_optional(states), text, items),
    }


def _listed(name: str, states: Sequence[State], text: int, items: int) -> dict[str, object]:
    """Return a field with the first states, and a field with the number of the others."""
    return {
        name: [_brief(state, text) for state in states[:items]],
        f"more_{name}": max(0, len(states) - items),
    }


def encode(value: object) -> str:
    """Return a value as JSON in ASCII (RFC 8259)."""
    if isinstance(value, str):
        return quote(value)
    if isinstance(value, dict):
        return "{" + ",".join(f"{quote(key)}:{encode(each)}" for key, each in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(encode, value)) + "]"
    if isinstance(value, bool):
        return "true" if value else "false"
    return "null" if value is None else repr(value)


def _now() -> str:
    """Return the current time in UTC in the format of RFC 3339, with milliseconds."""
    now = time.time()
    whole = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(now))
    return f"{whole}.{int(now % 1 * 1000):03d}Z"

"""The results of `precheck check`, as a table or as JSON."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.core.text import escaped
from service_precheck.engine.state import Outcome, State

from . import words

VERSION = 1
# If a name is longer than this, its result is on the next line.
MAX_NAME_COLUMNS = 44


def table(outcome: Outcome) -> Iterator[str]:
    """Yield the lines about each target: its state, name and result, and below that a hint."""
    rows = list(_rows(outcome.states, ""))
    width = min(MAX_NAME_COLUMNS, max((len(name) for name, _ in rows), default=0))
    for name, state in rows:
        mark = f"{'ready' if state.ready else 'optional' if state.optional else 'not ready':10}"
        if len(name) <= width:
            yield f"{mark} {name:{width}}  {words.brief_reason(state)}"
        else:
            yield f"{mark} {name}"
            yield f"{'':{len(mark) + width + 1}}  {words.brief_reason(state)}"
        if state.cause is not None and state.verdict is not None and state.verdict.hint:
            yield f"{'':{len(mark) + width + 1}}  hint: {state.verdict.hint}"
    ready = sum(1 for state in outcome.states if state.ready)
    rest = "; the rest is optional" if outcome.ready and ready < len(outcome.states) else ""
    yield f"{ready} of {len(outcome.states)} ready{rest}"


def _rows(states: tuple[State, ...], indent: str) -> Iterator[tuple[str, State]]:
    for state in states:
        yield f"{indent}{words.name(state)}", state
        yield from _rows(state.members, f"{indent}  ")


def document(outcome: Outcome) -> dict[str, object]:
    """Return the results as one JSON object, with the field names of the gate's JSON lines."""
    return {
        "v": VERSION,
        "ready": outcome.ready,
        "waited": round(outcome.waited, 3),
        "dependencies": [_dependency(state) for state in outcome.states],
    }


def _dependency(state: State) -> dict[str, object]:
    verdict = state.verdict
    return {
        "name": escaped(state.name),
        "target": escaped(state.target),
        "ready": state.ready,
        "optional": state.optional,
        "cause": state.cause,
        "seen": None if verdict is None else verdict.seen,
        "hint": (verdict.hint or None) if verdict is not None else None,
        "login_unchecked": state.login_unchecked,
        "members": [_dependency(member) for member in state.members],
    }

"""The results of `precheck check`, as a table or as JSON."""

from collections.abc import Iterator
from textwrap import wrap

from service_precheck.core.text import escaped
from service_precheck.engine.state import Outcome, State

from . import words

VERSION = 1
# If a name is longer than this, its result is on the next line.
MAX_NAME_COLUMNS = 44
STATE_COLUMNS = len("not ready  ")


def table(outcome: Outcome, columns: int | None = None) -> Iterator[str]:
    """Yield the lines about each target: its state, name and result, and below that a hint.

    With the `columns` of a terminal, results and hints wrap between words.
    """
    if not outcome.states:
        yield "not ready: there is nothing to check"
        return
    rows = list(_rows(outcome.states, ""))
    width = min(MAX_NAME_COLUMNS, max(len(name) for name, _ in rows))
    if columns and width > columns // 3:
        # All results go below their names.
        width = 0
    margin = STATE_COLUMNS + width + 2
    for name, state in rows:
        mark = "ready" if state.ready else "optional" if state.optional else "not ready"
        head = f"{mark:{STATE_COLUMNS}}{name}"
        if len(name) > width:
            yield head
            head = ""
        for line in _details(state, columns and max(1, columns - margin)):
            yield f"{head:{margin}}{line}"
            head = ""
    ready = sum(1 for state in outcome.states if state.ready)
    rest = "; the rest is optional" if outcome.ready and ready < len(outcome.states) else ""
    yield f"{ready} of {len(outcome.states)} ready{rest}"


def _details(state: State, width: int | None) -> Iterator[str]:
    texts = [words.brief_reason(state)]
    if state.cause is not None and state.verdict is not None and state.verdict.hint:
        texts.append(f"hint: {state.verdict.hint}")
    if state.verdict is not None and state.verdict.warning:
        texts.append(f"warning: {state.verdict.warning}")
    for text in texts:
        if width and len(text) > width:
            yield from wrap(text, width, break_long_words=False, break_on_hyphens=False)
        else:
            yield text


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
        "login_reason": state.login_reason or None,
        "warning": (verdict.warning or None) if verdict is not None else None,
        "members": [_dependency(member) for member in state.members],
    }

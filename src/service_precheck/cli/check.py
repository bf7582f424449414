"""`precheck check`: probe each target once, and print all results."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Mapping

from service_precheck.core.text import escaped
from service_precheck.engine.state import Outcome, State
from service_precheck.library import look
from service_precheck.report import output, words
from service_precheck.targets.target import Option
from service_precheck.targets.values import choice

from .targets import FROM, understood

VERSION = 1
OPTIONS = (Option("output", choice("text", "json"), "the format of the results", "text"), FROM)
PURPOSE = (
    "Probes each TARGET once, all at the same time, and prints all results.\n\n"
    "exit status: 0 if all are ready, except optional ones, 1 if not, 2 for a mistake in the input"
)
# If a name is longer than this, its result is on the next line.
WIDEST = 44


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Probe the targets once, and print the results.

    Return 0 if all are ready, except optional ones, 1 if not, 2 for mistakes.
    """
    command = understood("check", PURPOSE, OPTIONS, arguments, environment, probed=True)
    if isinstance(command, int):
        return command
    outcome = look(command.root, output.write_traceback)
    if command.options["output"] == "json":
        sys.stdout.write(json.dumps(document(outcome), indent=2) + "\n")
    else:
        sys.stdout.write("".join(f"{line}\n" for line in table(outcome)))
    return 0 if outcome.ready else 1


def table(outcome: Outcome) -> Iterator[str]:
    """Yield the lines about each target: its state, name and result, and below that a hint."""
    rows = list(_rows(outcome.states, ""))
    width = min(WIDEST, max(len(name) for name, _ in rows))
    for name, state in rows:
        mark = f"{'ready' if state.ready else 'optional' if state.optional else 'not ready':10}"
        if len(name) <= width:
            yield f"{mark} {name:{width}}  {words.brief_reason(state)}"
        else:
            yield f"{mark} {name}"
            yield f"{'':{len(mark) + width + 1}}  {words.brief_reason(state)}"
        if state.cause is not None and state.verdict is not None and state.verdict.hint:
            yield f"{'':{len(mark) + width + 1}}  hint: {state.verdict.hint}"
    ready = sum(state.ready for state in outcome.states)
    rest = "; the rest is optional" if outcome.ready and ready < len(outcome.states) else ""
    yield f"{ready} of {len(outcome.states)} ready{rest}"


def _rows(states: tuple[State, ...], indent: str) -> Iterator[tuple[str, State]]:
    for state in states:
        yield f"{indent}{words.name(state)}", state
        yield from _rows(state.members, f"{indent}  ")


def document(outcome: Outcome) -> dict[str, object]:
    """Return the results as one JSON object. The names of its fields are those of the gate's JSON lines."""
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
        "members": [_dependency(member) for member in state.members],
    }

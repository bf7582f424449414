"""Wait for each target only once in a pytest run, even if several processes need it.

Each target has a file, whose lock chooses the process that waits. The file then contains the result
as JSON: the failure's text, or "" if the target is ready. With another timeout, or another value
of a variable, the target has another file.
"""

import hashlib
import json
import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from textwrap import fill
from typing import TextIO

from service_precheck.core.errors import UsageError, invalid
from service_precheck.core.runtime import Caller
from service_precheck.engine.state import GateSettings, Outcome, blocking
from service_precheck.library import DependencyError, log_notes, wait_for
from service_precheck.reading import expanded, parse_all
from service_precheck.report import words
from service_precheck.system.files import lock
from service_precheck.targets.groups import Group, GroupKind, Node, leaves
from service_precheck.targets.target import Target
from service_precheck.targets.values import DURATION


def wait_once(
    targets: Sequence[object], timeout: str, source: str, folder: Path, show: Callable[[str], None]
) -> str:
    """Return why the targets are not ready, or "" if they are. Raises UsageError.

    `timeout` is a duration like `30s`, and `source` names the origin of the targets in errors.
    `show` receives a line before each new wait.
    """
    texts = [target for target in targets if isinstance(target, str)]
    if len(texts) != len(targets):
        raise invalid(f"each target of {source} must be a str", "to pass a list, write *targets")
    places = {text: f"target {number} of {source}" for number, text in enumerate(texts, 1)}
    try:
        seconds = DURATION.read(timeout)
    except UsageError as error:
        found = error.errors[0]
        raise invalid(f"the timeout of {source}: {found.problem}", found.correction) from None
    written = parse_all(places.items(), os.environ, allows_skipping=True)
    root = expanded(written, os.environ, Caller.GATE_WITH_COMMAND)
    if root.notes and not root.members:
        show(f"precheck: auto: {root.notes[-1]}")
    for node in root.members:
        if isinstance(node, Target) and node.unusable:
            show(f"precheck: skipping {node.name}: {node.unusable.problem}")
    by_key = {_key(node, seconds): node for node in root.members}
    with ExitStack() as stack:
        # All processes take the locks in the same order, so they cannot deadlock.
        files = {key: stack.enter_context(_locked(folder / key)) for key in sorted(by_key)}
        failures = {key: json.loads(files[key].read() or "null") for key in by_key}
        new = {key: by_key[key] for key, failure in failures.items() if failure is None}
        if new and not any(failures.values()):
            names = ", ".join(node.name for node in new.values())
            show(f"precheck: waiting up to {seconds:g} s for {names}")
            results = _wait(new, seconds)
            for key, failure in results.items():
                json.dump(failure, files[key])
            failures |= results
        return "\n\n".join(filter(None, failures.values()))


def _key(node: Node, seconds: float) -> str:
    """Return the name of a wait's file. It must not reveal a password."""
    inputs: list[object] = [node.spelled(), seconds]
    for target in leaves(node):
        for name, value in target.given:
            if name.endswith("-env"):
                inputs.append(os.environ.get(str(value)))
    return hashlib.sha256(json.dumps(inputs).encode()).hexdigest()


@contextmanager
def _locked(path: Path) -> Iterator[TextIO]:
    """Open and lock the file of a wait."""
    with path.open("a+") as file:
        lock(file.fileno())
        file.seek(0)
        yield file


def _wait(nodes: dict[str, Node], seconds: float) -> dict[str, str]:
    """Wait for the nodes, and return their results under the same keys."""
    root = Group(GroupKind.ALL, len(nodes), tuple(nodes.values()))
    log_notes(root)
    try:
        wait_for(root, GateSettings(seconds))
    except DependencyError as error:
        outcome = error.outcome
    else:
        return dict.fromkeys(nodes, "")
    # If one target has failed, the others did not get their time, and have no result yet.
    blocked = blocking(outcome.states)
    failed = [state for state in blocked if state.failed] or blocked or outcome.states
    return {
        key: _explain(outcome.replace(states=(state,))) if state in failed else ""
        for key, state in zip(nodes, outcome.states, strict=True)
        if state in failed or state not in blocked
    }


def _explain(outcome: Outcome) -> str:
    """Return why a wait has failed, and what to do about each dependency that has no hint."""
    states = [
        state for state in words.leaves(outcome.states) if state.verdict and not state.verdict.hint
    ]
    remedies = dict.fromkeys(f"What to do: {words.remedy(state)}" for state in states)
    wrapped = (fill(remedy, 78, break_on_hyphens=False) for remedy in remedies)
    return "\n".join((str(DependencyError(outcome)), *wrapped))

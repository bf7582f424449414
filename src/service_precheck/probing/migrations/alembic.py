"""Alembic's table contains only the newest revision of each branch. The files supply the rest.

See "Working with Branches" in Alembic's documentation. This module parses a few assignments in each
file, and executes nothing. So the rest of a file may use the syntax of any version of Python.
"""

import ast
import re
from collections.abc import Collection, Iterable
from contextlib import suppress
from dataclasses import dataclass
from graphlib import CycleError, TopologicalSorter

from service_precheck.targets.values import Wrong

# An assignment has several lines if a revision merges many others.
MAX_ASSIGNMENT_LINES = 100
# Python's parser can overflow a thread's stack. So it gets only strings, None and a few brackets.
_QUOTES = ('"{3}', "'{3}", '"', "'")
_STRING = "|".join(rf"{quote}(?>(?:(?!{quote})[^\\]|\\.)*){quote}" for quote in _QUOTES)
_FLAT = rf"(?>(?:[uUrR]?(?:{_STRING})|None|#[^\n]*|[\s,)\]\\])*)"
_SHALLOW = re.compile(rf"(?:{_FLAT}[(\[]){{0,10}}{_FLAT}", re.DOTALL)


@dataclass(frozen=True)
class Revision:
    """One file. `earlier` contains the ids or the labels of the revisions that must precede it.

    label_mistake: why the gate cannot read the `labels`, or "".
    """

    name: str
    earlier: tuple[str, ...]
    labels: tuple[str, ...] = ()
    label_mistake: str = ""


def read_revision(source: str, path: str) -> Revision | None:
    """Return the revision in a Python file, or None if it has none. Raises Wrong."""
    names = _assigned("revision", source, path)
    if not names:
        return None
    earlier = _assigned("down_revision", source, path) + _assigned("depends_on", source, path)
    try:
        labels = _assigned("branch_labels", source, path)
    except Wrong as error:
        return Revision(names[0], earlier, label_mistake=str(error))
    return Revision(names[0], earlier, labels)


def _assigned(variable: str, source: str, path: str) -> tuple[str, ...]:
    """Return the texts in the last assignment to a global variable."""
    assignments = list(re.finditer(rf"(?m)^{variable} *(:[\w\s\[\]|,.'\"]{{1,200}})?= *", source))
    if not assignments:
        return ()
    lines = source[assignments[-1].end() :].splitlines()[:MAX_ASSIGNMENT_LINES]
    match _first_literal(lines):
        case None:
            return ()
        case str(text):
            return (text,)
        case [*texts] if all(isinstance(text, str) for text in texts):
            return tuple(map(str, texts))
    advice = "write it as a string, because the gate executes no file"
    raise Wrong(f"{variable} is not a literal in {path}; {advice}")


def _first_literal(lines: list[str]) -> object:
    """Return the value that the first lines contain, or NotImplemented if they contain none."""
    text = ""
    for line in lines:
        text += f"{line}\n"
        if not _SHALLOW.fullmatch(text):
            continue
        with suppress(SyntaxError, ValueError):
            return ast.literal_eval(text)
    return NotImplemented


class Revisions:
    """The graph of the revisions in an application's files. Raises Wrong."""

    def __init__(self, revisions: Collection[Revision]) -> None:
        labelled = {label: revision.name for revision in revisions for label in revision.labels}
        self._parents: dict[str, set[str]] = {}
        for revision in revisions:
            parents = self._parents.setdefault(revision.name, set())
            parents.update(labelled.get(name, name) for name in revision.earlier)
        self._check_labels(revisions)
        try:
            TopologicalSorter(self._parents).prepare()
        except CycleError as error:
            name = error.args[1][0]
            raise Wrong(f"the revision {name} precedes itself; correct its down_revision") from None

    def _check_labels(self, revisions: Collection[Revision]) -> None:
        """Raise Wrong if a file may refer to a label that the gate cannot read."""
        mistakes = [revision.label_mistake for revision in revisions if revision.label_mistake]
        if mistakes and any(map(self.unknown, self._parents.values())):
            raise Wrong(mistakes[0])

    def missing(self, current: Iterable[str]) -> set[str]:
        """Return the revisions that are neither `current` nor precede a current one."""
        missing = set(self._parents)
        applied = list(current)
        while applied:
            name = applied.pop()
            if name in missing:
                missing.remove(name)
                applied += self._parents[name]
        return missing

    def children(self, current: Collection[str]) -> set[str]:
        """Return the revisions that directly follow one of the `current` ones."""
        return {name for name, parents in self._parents.items() if not parents.isdisjoint(current)}

    def unknown(self, current: Iterable[str]) -> list[str]:
        """Return those of the `current` revisions that have no file."""
        return [name for name in current if name not in self._parents]

    def heads(self) -> set[str]:
        """Return the revisions that no other one follows."""
        return set(self._parents).difference(*self._parents.values())

"""Alembic's table contains only the newest revision of each branch. The files supply the rest.

See "Working with Branches" in Alembic's documentation. This module parses a few assignments in each
file, and executes nothing. So the rest of a file may use the syntax of any version of Python.
"""

import ast
import re
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from graphlib import CycleError, TopologicalSorter
from os.path import dirname

from service_precheck.core.errors import InvalidInput, UsageError, invalid

# An assignment has several lines if a revision merges many others.
MAX_ASSIGNMENT_LINES = 100
# Python's parser can overflow a thread's stack. So it gets only strings, None and a few brackets.
_QUOTES = ('"{3}', "'{3}", '"', "'")
_STRING = "|".join(rf"{quote}(?>(?:(?!{quote})[^\\]|\\.)*){quote}" for quote in _QUOTES)
_FLAT = rf"(?>(?:[uUrR]?(?:{_STRING})|None|#[^\n]*|[\s,)\]\\])*)"
_SHALLOW = re.compile(rf"(?:{_FLAT}[(\[]){{0,10}}{_FLAT}", re.DOTALL)
# A comment or a string. A string that is never closed takes the rest of the file.
_TEXT = re.compile(r"""#[^\n]*|("{3}|'{3}|"|')(?:[^\\"']+|\\.?|(?!\1).)*\1?""", re.DOTALL)
# A function or a class, with its indented lines.
_DEFINITION = re.compile(r"^(?:async|def|class) .*(?:\n+[ \t)].*)*", re.MULTILINE)


@dataclass(frozen=True)
class Revision:
    """One file. `earlier` contains the ids or the labels of the revisions that must precede it.

    label_error: why the gate cannot read the `labels`, or None.
    """

    name: str
    earlier: tuple[str, ...]
    labels: tuple[str, ...] = ()
    label_error: InvalidInput | None = None


def read_revisions(sources: Mapping[str, str]) -> tuple[Revision, ...]:
    """Return the revisions in Python files, which are given by their paths. Raises UsageError.

    Alembic takes every file in a folder of revisions for a revision. Other folders may contain the
    application's helper modules.
    """
    found = {path: _read_revision(source, path) for path, source in sources.items()}
    folders = {dirname(path) for path, revision in found.items() if revision}
    for path, source in sources.items():
        if found[path]:
            continue
        if dirname(path) in folders or re.search(r"(?m)^def upgrade\(|^down_revision\b", source):
            advice = 'write revision = "ID" in it, or move it to another folder'
            raise invalid(f"the gate finds no revision in {path}", advice)
    return tuple(filter(None, found.values()))


def _read_revision(source: str, path: str) -> Revision | None:
    # Spaces replace everything but the module's own statements, so all positions stay the same.
    code = _DEFINITION.sub(_spaces, _TEXT.sub(_spaces, source)).rstrip()
    names = _assigned("revision", source, code, path)
    if not names:
        return None
    if not re.search(r"(?m)^down_revision\b", code) and re.search(r"import [*(]", code):
        advice = 'write down_revision = "ID" on its own unindented line'
        raise invalid(f"the gate cannot tell how {path} sets down_revision", advice)
    earlier = _assigned("down_revision", source, code, path)
    earlier += _assigned("depends_on", source, code, path)
    try:
        labels = _assigned("branch_labels", source, code, path)
    except UsageError as error:
        return Revision(names[0], earlier, label_error=error.errors[0])
    return Revision(names[0], earlier, labels)


def _spaces(match: re.Match[str]) -> str:
    return " " * len(match[0])


def _assigned(variable: str, source: str, code: str, path: str) -> tuple[str, ...]:
    """Return the texts in the last statement of `code` that sets a variable. Raises UsageError."""
    name = rf"(?<![\w.]){variable}\b"
    # Only a type annotation may take several lines.
    assignment = rf"{name}(?: *:[^=]{{1,200}}|[^=\n]{{0,200}})(?<!!)=(?!=)"
    settings = list(re.finditer(rf"{assignment}|\bimport .{{0,200}}{name}", code))
    if not settings:
        return ()
    plain = re.compile(rf"^{variable} *(:[^=]+)?=", re.MULTILINE)
    if not plain.fullmatch(code, *settings[-1].span()):
        advice = f'write {variable} = "ID" on its own unindented line'
        raise invalid(f"the gate cannot tell how {path} sets {variable}", advice)
    lines = source[settings[-1].end() :].lstrip(" ").splitlines()[:MAX_ASSIGNMENT_LINES]
    match _first_literal(lines):
        case None:
            return ()
        case str(text):
            return (text,)
        case [*texts] if all(isinstance(text, str) for text in texts):
            return tuple(map(str, texts))
    advice = "write it as a string, because the gate executes no file"
    raise invalid(f"{variable} is not a literal in {path}", advice)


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
    """The graph of the revisions in an application's files. Raises UsageError."""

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
            raise invalid(
                f"the revision {name} precedes itself", "correct its down_revision"
            ) from None

    def _check_labels(self, revisions: Collection[Revision]) -> None:
        """Raise UsageError if a file may refer to a label that the gate cannot read."""
        errors = [revision.label_error for revision in revisions if revision.label_error]
        if errors and any(map(self.unknown, self._parents.values())):
            raise UsageError(errors[0])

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

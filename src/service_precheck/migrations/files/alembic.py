"""Read Alembic's revisions. Their order matters, because its table has only the newest ones.

This module parses a few assignments in each file, and executes nothing. So the rest of a file may
use the syntax of any version of Python.
"""

import ast
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import cache

from service_precheck.core.errors import UsageError, invalid
from service_precheck.migrations.revision_graph import Revision
from service_precheck.migrations.tools import ALEMBIC

from .listing import Folder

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
_DOWN_REVISION = re.compile(r"^down_revision\b", re.MULTILINE)
_UPGRADE = re.compile(r"^def upgrade\(", re.MULTILINE)
# Most values are None or one simple string. Python's parser would take much longer for them.
_SIMPLE = re.compile(r""" *(?:None|(['"])([\w-]+)\1)$""", re.MULTILINE)


def read_revisions(folder: Folder) -> list[Revision]:
    """Return the revisions in a folder and its subfolders. Raises UsageError.

    Alembic takes every file in a folder of revisions for a revision. Other folders may contain the
    application's helper modules.
    """
    revisions = []
    helpers = []
    for name in filter(re.compile(ALEMBIC.files).fullmatch, folder.files):
        path, source = folder.files[name], folder.read(name)
        parent, _, file = name.rpartition("/")
        if file == "env.py" and not _DOWN_REVISION.search(source):
            continue
        location = f"{folder.path}/{parent}" if parent else folder.path
        if revision := _read_revision(source, path, location):
            revisions.append(revision)
        elif _DOWN_REVISION.search(source) or _UPGRADE.search(source):
            raise _no_revision(path)
        else:
            helpers.append((location, path))
    locations = {revision.folder for revision in revisions}
    nested = {inner for inner in locations if not locations.isdisjoint(_parents(inner))}
    for location, path in helpers:
        if location in locations and location not in nested:
            raise _no_revision(path)
    return [
        revision._replace(is_nested=True) if revision.folder in nested else revision
        for revision in revisions
    ]


def _parents(location: str) -> Iterator[str]:
    while location := location.rpartition("/")[0]:
        yield location


def _no_revision(path: str) -> UsageError:
    advice = 'write revision = "ID" in it, or move it to another folder'
    return invalid(f"the gate finds no revision in {path}", advice)


def _read_revision(source: str, path: str, location: str) -> Revision | None:
    # Spaces replace everything but the module's own statements, so all positions stay the same.
    code = _DEFINITION.sub(_spaces, _TEXT.sub(_spaces, source)).rstrip()
    names = _assigned("revision", source, code, path)
    if not names:
        return None
    if not _DOWN_REVISION.search(code) and re.search(r"import [*(]", code):
        advice = 'write down_revision = "ID" on its own unindented line'
        raise invalid(f"the gate cannot tell how {path} sets down_revision", advice)
    earlier = _assigned("down_revision", source, code, path)
    earlier += _assigned("depends_on", source, code, path)
    try:
        labels = _assigned("branch_labels", source, code, path)
    except UsageError as error:
        return Revision(names[0], location, earlier, label_error=error.errors[0])
    return Revision(names[0], location, earlier, labels)


def _spaces(match: re.Match[str]) -> str:
    return " " * len(match[0])


def _assigned(variable: str, source: str, code: str, path: str) -> tuple[str, ...]:
    """Return the texts in the last statement of `code` that sets a variable. Raises UsageError."""
    any_setting, plain_setting = _settings_of(variable)
    settings = list(any_setting.finditer(code))
    if not settings:
        return ()
    start, end = settings[-1].span()
    if not plain_setting.fullmatch(code, start, end):
        advice = f'write {variable} = "ID" on its own unindented line'
        raise invalid(f"the gate cannot tell how {path} sets {variable}", advice)
    if simple := _SIMPLE.match(source, end):
        return (simple[2],) if simple[2] else ()
    lines = source[end:].lstrip(" ").splitlines()[:MAX_ASSIGNMENT_LINES]
    match _first_literal(lines):
        case None:
            return ()
        case str(text):
            return (text,)
        case [*texts] if all(isinstance(text, str) for text in texts):
            return tuple(map(str, texts))
    advice = "write it as a string, because the gate executes no file"
    raise invalid(f"{variable} is not a literal in {path}", advice)


@cache
def _settings_of(variable: str) -> tuple[re.Pattern[str], re.Pattern[str]]:
    """Return the patterns for any statement that sets a variable, and for a plain assignment."""
    name = rf"{variable}(?<![\w.]{variable})\b"
    # Only a type annotation may take several lines.
    assignment = rf"{name}(?: *:[^=]{{1,200}}|[^=\n]{{0,200}})(?<!!)=(?!=)"
    any_setting = re.compile(rf"{assignment}|import(?<!\wimport) .{{0,200}}{name}")
    return any_setting, re.compile(rf"^{variable} *(:[^=]+)?=", re.MULTILINE)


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

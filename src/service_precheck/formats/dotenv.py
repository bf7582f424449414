r"""Read a dotenv file. python-dotenv parses it, and this module replaces the references in it.

The library's own expansion would turn a missing name into nothing, and would expand inside single
quotes. Either could make a wrong password out of a right one.

| outside single quotes | result |
|---|---|
| `${NAME}` | the value; if NAME is not set, the text stays as it is |
| `$NAME` | the same, but only if a file sets NAME, because it may be a part of a password |
| `${NAME-text}` | the text, if NAME is not set |
| `${NAME:-text}` | the text, if NAME is not set or is empty |
| `\$` | a dollar sign |
"""

import io
import re
from collections import ChainMap
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from dotenv.parser import parse_stream

from service_precheck.core.file_settings import Incomplete

from .text import InvalidText, reject_nul

# References to references can make a small file fill the memory.
MAX_INSERTED_LENGTH = 1 << 20
_NAME = re.compile(r"[\w.:-]+")
_SINGLE_QUOTED = re.compile(r"\s*'((?:\\.|[^'\\])*)'", re.DOTALL)
_REFERENCE = re.compile(
    r"\\\$"
    r"|\$(?P<bare>[A-Za-z]\w*)"
    r"|\$\{(?P<name>[\w.]+)(?:(?P<operator>:?[-?])(?P<text>(?:[^{}]|\{[^{}]*\})*))?\}"
)


class _Assignment(NamedTuple):
    name: str
    value: str
    line: int
    is_literal: bool


def read(text: str, environment: Mapping[str, str], earlier: Mapping[str, str]) -> dict[str, str]:
    """Return the variables in a text. Raises InvalidText.

    A reference gets the value from the `environment`, or else from this file, or else from the
    `earlier` files. A value with a missing `${NAME}` is `Incomplete`.
    """
    assignments = list(_assignments(text))
    values: dict[str, str] = {}
    # A reference may also come before a plain value.
    plain = {name: value for name, value, _, is_literal in assignments if is_literal}
    expansion = _Expansion(environment, ChainMap(values, plain, dict(earlier)))
    for name, value, line, is_literal in assignments:
        values[name] = value if is_literal else expansion.value_of(value, line)
    return values


def _assignments(text: str) -> Iterator[_Assignment]:
    reject_nul(text)
    for name, value, (source, line), is_invalid in parse_stream(io.StringIO(text, newline=None)):
        # The source starts with the empty lines before the assignment.
        line += source.removesuffix(source.lstrip()).count("\n")
        if is_invalid or (name and not _NAME.fullmatch(name)):
            advice = "write NAME=VALUE, NAME='VALUE' or # COMMENT"
            raise InvalidText("this is not a line of a dotenv file", line, advice)
        if name and value is not None:
            if quoted := _SINGLE_QUOTED.match(source.partition("=")[2]):
                # The library turns two backslashes into one. Node and Compose keep both.
                value = quoted[1].replace("\\'", "'")
            is_literal = "$" not in value or quoted is not None
            yield _Assignment(name, value, line, is_literal)


class _Expansion:
    """Replaces the references in one file."""

    def __init__(self, environment: Mapping[str, str], in_files: Mapping[str, str]) -> None:
        self._environment = environment
        self._in_files = in_files
        self._inserted = 0
        self._is_complete = True

    def value_of(self, text: str, line: int) -> str:
        self._is_complete = True
        value = self._expanded(text, line)
        return value if self._is_complete else Incomplete(value)

    def _expanded(self, text: str, line: int) -> str:
        return _REFERENCE.sub(lambda reference: self._replacement(reference, line), text)

    def _replacement(self, reference: re.Match[str], line: int) -> str:
        name, operator = reference["name"] or reference["bare"], reference["operator"]
        if name is None:
            return "$"
        if reference["bare"] and name not in self._in_files:
            return reference[0]
        value = self._environment.get(name, self._in_files.get(name))
        if (operator == "-" and value is None) or (operator == ":-" and not value):
            return self._expanded(reference["text"], line)
        if value is None or isinstance(value, Incomplete):
            self._is_complete = False
        if value is None:
            return reference[0]
        self._inserted += len(value)
        if self._inserted > MAX_INSERTED_LENGTH:
            problem = f"the references insert more than {MAX_INSERTED_LENGTH >> 20} MiB"
            raise InvalidText(problem, line, "put a value in single quotes to keep it as it is")
        return value

"""Expand the words of a script, as "Word Expansions" in POSIX describes.

A variable whose value is unknown stays `${NAME}`, so a text with a `$` is not fully known.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from fnmatch import fnmatchcase

from tree_sitter import Node

from .syntax import UNKNOWN, source

MAX_VALUE_LENGTH = 2000
MAX_WORDS = 200
# The reader never inserts the values of these variables.
SECRET_NAME = re.compile(r"PASS|PWD|SECRET|TOKEN|KEY$", re.IGNORECASE)
# Marks the places at which an expanded word falls into several.
_SEPARATOR = "\0"


@dataclass
class Scope:
    """The variables of a shell.

    may_be_set: returns True for a variable that may have a value although `variables` lacks it.
    output_of: returns the output of a `$(...)`.
    spend: counts steps, and raises an exception after too many.
    arguments: the values of `$0`, `$1` and so on.
    """

    variables: dict[str, str] = field(repr=False)
    may_be_set: Callable[[str], bool]
    output_of: Callable[[Node], str]
    spend: Callable[[int], None]
    arguments: list[str] = field(default_factory=list, repr=False)

    def words(self, nodes: Iterable[Node]) -> list[str]:
        """Return the words that nodes expand to."""
        words = []
        for node in nodes:
            fields = self._expand(node, is_quoted=False).split(_SEPARATOR)
            words += [word for word in fields if word or node.type.endswith("string")]
        return words[:MAX_WORDS]

    def text(self, node: Node | None) -> str:
        """Return the text of a node in a place where the shell does not split words."""
        return self._expand(node, is_quoted=True).replace(_SEPARATOR, " ") if node else ""

    def split(self, value: str) -> list[str]:
        """Split a value at white space and at the characters in IFS."""
        separators = self.variables.get("IFS", "").replace(UNKNOWN, "")
        return re.split(rf"[\s{re.escape(separators)}]+", value)

    def _expand(self, node: Node, *, is_quoted: bool) -> str:
        text = source(node)
        self.spend(1 + len(text) // 20)
        match node.type:
            case "raw_string":
                return text[1:-1]
            case "string":
                return self._interpolate(node)[1:-1]
            case "heredoc_body":
                return self._interpolate(node)
            case "concatenation" | "command_name":
                return "".join(self._expand(part, is_quoted=is_quoted) for part in node.children)
            case "array":
                return " ".join(self.words(node.named_children))
            case "brace_expression":
                return _SEPARATOR.join(sequence(text[1:-1].split("..")))
            case "expansion" | "simple_expansion":
                value = self._parameter(node)
            case "command_substitution" | "process_substitution":
                # Kubernetes leaves `$(NAME)` in place if it does not know the variable.
                variable = re.fullmatch(r"\$\(([A-Z_][A-Z_\d]*)\)", text.strip())
                value = f"${{{variable[1]}}}" if variable else self.output_of(node)
            case "arithmetic_expansion" | "ansi_c_string":
                return UNKNOWN
            case _:
                return re.sub(r"\\(.)", r"\1", text)
        self.spend(len(value) // 20)
        value = value if len(value) <= MAX_VALUE_LENGTH else UNKNOWN
        return value if is_quoted else _SEPARATOR.join(self.split(value))

    def _interpolate(self, node: Node) -> str:
        """Return the text of a string or a here-document, with its expansions."""
        text, pieces, position = source(node), [], 0
        for child in node.named_children:
            if not child.type.endswith("_content"):
                # The node of an expansion may include the spaces before it.
                end = child.end_byte - node.start_byte
                pieces.append(_unescape(text[position : end - len(source(child).lstrip())]))
                pieces.append(self._expand(child, is_quoted=True))
                position = end
        return "".join(pieces) + _unescape(text[position:])

    def _parameter(self, node: Node) -> str:
        """Return the value of `${NAME}`, which may have an operator such as `:-` or `%%`."""
        form = re.fullmatch(r"\$\{?(\w+|[@*])(:?[-=?]|##?|%%?|//?|)(.*?)\}?", source(node).strip())
        if not form:
            return UNKNOWN
        name, operator, operand = form.groups()
        value = self._value(name)
        if operator.endswith(("-", "=")) and not value:
            value = "".join(map(self.text, node.named_children[1:]))
            if operator.endswith("="):
                self.variables[name] = value
        if value is None:
            value = f"${{{name}}}"
        if operator.endswith(("-", "=", "?")) or not operand:
            return value
        if operand in ("[@]", "[*]"):
            return _SEPARATOR.join(value.split())
        self.spend(len(value) * len(operand) // 20)
        return _edit(value, operator, operand)

    def _value(self, name: str) -> str | None:
        """Return the value of a variable, or None if nothing is known to set it."""
        if name in ("@", "*"):
            return _SEPARATOR.join(self.arguments[1:])
        if name.isdecimal():
            return {str(index): word for index, word in enumerate(self.arguments)}.get(name)
        if SECRET_NAME.search(name) or (name not in self.variables and self.may_be_set(name)):
            return f"${{{name}}}"
        return self.variables.get(name)


def sequence(bounds: list[str]) -> list[str]:
    """Return the numbers of `seq [FIRST] LAST` or `{FIRST..LAST}`, unless they are many."""
    if len(bounds) not in (1, 2) or not all(re.fullmatch(r"\d\d?", bound) for bound in bounds):
        return [UNKNOWN]
    first, last = map(int, ["1", *bounds][-2:])
    return [str(number) for number in range(first, last + 1)]


def _unescape(text: str) -> str:
    return re.sub(r'\\(?:\n|([$`"\\]))', r"\1", text)


def _edit(value: str, operator: str, pattern: str) -> str:
    """Return a value without a prefix (`#`) or a suffix (`%`), or with a replacement (`/`)."""
    if not operator or "$" in value + pattern:
        return UNKNOWN
    if operator.startswith("/"):
        old, _, new = pattern.partition("/")
        is_literal = re.fullmatch(r"[\w,:;. -]+", old)
        return value.replace(old, new, 1 if operator == "/" else -1) if is_literal else UNKNOWN
    cuts = range(len(value) + 1)
    for cut in cuts if operator in ("#", "%%") else reversed(cuts):
        start, end = value[:cut], value[cut:]
        removed, kept = (start, end) if operator.startswith("#") else (end, start)
        if fnmatchcase(removed, pattern):
            return kept
    return value

"""Expand the words of a script, as "Word Expansions" in POSIX describes.

A variable whose value is unknown stays `${NAME}`, so a text with a `$` is not fully known.
"""

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from fnmatch import fnmatchcase

from tree_sitter import Node

from service_precheck.core.secret_names import is_probably_secret

from .syntax import UNKNOWN, source

MAX_VALUE_LENGTH = 2000
MAX_WORDS = 200
# fnmatch needs quadratic time for brackets that do not close.
MAX_PATTERN_LENGTH = 300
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
            if node.type.endswith("string"):
                words += fields
            else:
                # An empty word needs quotes.
                words += filter(None, fields)
        return words[:MAX_WORDS]

    def text(self, node: Node | None) -> str:
        """Return the text of a node in a place where the shell does not split words."""
        if node is None:
            return ""
        return self._expand(node, is_quoted=True).replace(_SEPARATOR, " ")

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
                value = self._substitution(node)
            case "arithmetic_expansion" | "ansi_c_string":
                return UNKNOWN
            case _:
                return re.sub(r"\\(.)", r"\1", text)
        self.spend(len(value) // 20)
        return self._inserted(value, is_quoted=is_quoted)

    def _inserted(self, value: str, *, is_quoted: bool) -> str:
        """Return the text that takes the place of an expansion with this value."""
        if len(value) > MAX_VALUE_LENGTH:
            value = UNKNOWN
        if is_quoted:
            return value
        return _SEPARATOR.join(self.split(value))

    def _substitution(self, node: Node) -> str:
        """Return the value of `$(...)`."""
        # Kubernetes leaves `$(NAME)` in place if it does not know the variable.
        variable = re.fullmatch(r"\$\(([A-Z_][A-Z_\d]*)\)", source(node).strip())
        if variable:
            return _unexpanded(variable[1])
        return self.output_of(node)

    def _interpolate(self, node: Node) -> str:
        """Return the text of a string or a here-document, with its expansions."""
        text = source(node)
        pieces = []
        position = 0
        for child in node.named_children:
            if not child.type.endswith("_content"):
                # The node of an expansion may include the spaces before it.
                end = child.end_byte - node.start_byte
                start = end - len(source(child).lstrip())
                pieces.append(_unescape(text[position:start]))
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
            value = _unexpanded(name)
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
            numbered = {str(index): word for index, word in enumerate(self.arguments)}
            return numbered.get(name)
        if is_probably_secret(name):
            return _unexpanded(name)
        if name not in self.variables and self.may_be_set(name):
            return _unexpanded(name)
        return self.variables.get(name)


def sequence(bounds: list[str]) -> list[str]:
    """Return the numbers of `seq [FIRST] LAST` or `{FIRST..LAST}`, unless they are many."""
    if len(bounds) not in (1, 2):
        return [UNKNOWN]
    if not all(re.fullmatch(r"\d\d?", bound) for bound in bounds):
        return [UNKNOWN]
    first = int(bounds[0]) if len(bounds) == 2 else 1
    last = int(bounds[-1])
    return [str(number) for number in range(first, last + 1)]


def _unexpanded(name: str) -> str:
    return "${" + name + "}"


def _unescape(text: str) -> str:
    return re.sub(r'\\(?:\n|([$`"\\]))', r"\1", text)


def _edit(value: str, operator: str, pattern: str) -> str:
    """Return a value without a prefix (`#`) or a suffix (`%`), or with a replacement (`/`)."""
    if not operator or "$" in value + pattern:
        return UNKNOWN
    if operator.startswith("/"):
        return _replaced(value, pattern, everywhere=operator == "//")
    if len(pattern) > MAX_PATTERN_LENGTH:
        return UNKNOWN
    # `#` and `%` remove the shortest match. `##` and `%%` remove the longest one.
    lengths = range(len(value) + 1)
    if operator in ("##", "%%"):
        lengths = lengths[::-1]
    for length in lengths:
        if operator.startswith("#"):
            removed, kept = value[:length], value[length:]
        else:
            cut = len(value) - length
            kept, removed = value[:cut], value[cut:]
        if fnmatchcase(removed, pattern):
            return kept
    return value


def _replaced(value: str, pattern: str, *, everywhere: bool) -> str:
    """Apply `OLD/NEW` to a value. The result is unknown unless OLD is plain text."""
    old, _, new = pattern.partition("/")
    if not re.fullmatch(r"[\w,:;. -]+", old):
        return UNKNOWN
    if everywhere:
        return value.replace(old, new)
    return value.replace(old, new, 1)

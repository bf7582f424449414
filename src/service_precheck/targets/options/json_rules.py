"""Check one value in a JSON document: `db[0].status:UP`, `count:>0`, or only `version`.

Paths and comparisons may also be written as in jq, JSONPath and kubectl.
"""

import math
import operator
import re

from service_precheck.core.errors import UsageError, invalid
from service_precheck.formats import json
from service_precheck.system import threads
from service_precheck.targets.values import ValueKind

_QUOTES = ("'", '"')
# Longer signs come first, because the first one that matches counts.
_SIGNS = ("==", "!=", "<=", ">=", "=", "!", "<", ">")
_COMPARISONS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
# A text needs quotes to contain these operators of other languages. Without them, a rule with `!`
# would always be met. Base64 may end with `==`.
_OPERATOR = re.compile(r"^[=~!(]|&&| [=!]=")
_END_OF_NAME = re.compile(r"(?<!\\)\.|[\[:=!<>]")
# Other tools use these for wildcards, filters, pipes and sums, so a name needs quotes for them.
_SPECIAL = "|*+%?(){},'\" "
# A parsed document can be 40 times as large as its text, so only one thread parses at a time.
_parsing = threads.ModuleLock()


class JsonRule:
    """The expected value at one place of a JSON document.

    `path` is the text that leads to the value, and `steps` contains its names and indexes. `sign`
    is `=`, `!=`, `<`, `<=`, `>` or `>=`, or empty if the value only has to exist. `texts` contains
    the alternatives to compare the value with. For `<` and `>`, this is one number. `numbers`
    contains the alternatives that are numbers without quotes. `counts` is True if the path ends
    with jq's `| length`.
    """

    def __init__(self, text: str) -> None:
        """Raise UsageError if the text is not a rule."""
        text = _without_braces(text.strip())
        before, pipe, after = text.partition(" | length")
        counts = bool(pipe) and not any(sign in before for sign in (":", *_SIGNS))
        steps, rest = _read_path(before if counts else text)
        if counts:
            rest = (rest + after).lstrip()
        path = text[: len(text) - len(rest)].strip()
        comparison = rest.removeprefix(":").lstrip()
        written = next((sign for sign in _SIGNS if comparison.startswith(sign)), "")
        if rest and rest[0] != ":" and not written:
            raise invalid(f"a dot or a colon is missing before {rest!r}")
        sign = {"": "=" if rest else "", "==": "=", "!": "!="}.get(written, written)
        texts, bare = _read_texts(comparison.removeprefix(written).strip()) if sign else ((), ())
        if written in ("==", "!=") and not _is_constant(texts, bare):
            raise invalid(
                f"{written} needs one number, word or text without escapes, not an expression",
                "put a text in quotes, write PATH:A|B for A or B, PATH.length:0 for an empty list, "
                "or repeat the option for each condition",
            )
        if sign[:1] in ("<", ">") and (len(texts) > 1 or _number(texts[0]) is None):
            literal = f'for a text that starts with {sign[0]}, write {path}:"{comparison}"'
            raise invalid(f"{sign} needs a number", literal)
        self.path = path
        self.steps = steps
        self.sign = sign
        self.texts = texts
        self.numbers = tuple(number for number in map(_number, bare) if number is not None)
        self.counts = counts

    def look(self, value: object) -> object:
        """Return the value at the path in a JSON document.

        Raises KeyError or IndexError if it is missing, and LookupError if the path does not fit a
        value's type.
        """
        for step in self.steps:
            if isinstance(value, list) and str(step).isdecimal():
                value = value[int(str(step)[:9])]
            elif isinstance(value, list) and step == "length":
                value = len(value)
            elif isinstance(value, dict) and isinstance(step, str):
                value = value[step]
            else:
                raise (KeyError if value is None else LookupError)(self.path)
        if not self.counts:
            return value
        if isinstance(value, list | dict | str | None):
            return len(value or "")
        raise LookupError(self.path)

    def accepts(self, value: object) -> bool | None:
        """Return whether the rule allows a value, or None if it cannot compare the value.

        Without a sign, it allows all but null and false, like `jq -e`.
        """
        if not self.sign:
            return value is not None and value is not False
        if self.sign in ("=", "!="):
            if isinstance(value, list | dict):
                return self.sign == "!=" if self.texts == ("null",) else None
            is_equal = shown(value) in self.texts or (
                not isinstance(value, bool) and value in self.numbers
            )
            if self.sign == "=":
                return is_equal
            # Null differs from every text, so this shows nothing about the state.
            return None if value is None and not is_equal else not is_equal
        # Some servers return numbers as texts. But texts such as 1.9 and 1.10 may be versions.
        is_whole = isinstance(value, str) and value.removeprefix("-").isdecimal()
        number = _number(str(value)) if is_whole else value
        limit = _number(self.texts[0])
        assert limit is not None
        if isinstance(number, bool) or not isinstance(number, int | float) or math.isnan(number):
            return None
        return bool(_COMPARISONS[self.sign](number, limit))

    def expected(self) -> str:
        """Return what the rule allows, as a part of a sentence."""
        if not self.sign:
            return "a value other than null and false"
        sign = {"=": "", "!=": "not "}.get(self.sign, f"{self.sign} ")
        return sign + " or ".join(text or "empty" for text in self.texts)


def _json_rule(text: str) -> str:
    try:
        JsonRule(text)
    except UsageError as error:
        found = error.errors[0]
        example = "use a value like status:UP, count:>0 or nodes[0].id"
        raise invalid(found.problem, found.correction or example) from None
    return text


# A field of a JSON document, and perhaps the value that it must have.
JSON_RULE = ValueKind("PATH:VALUE", _json_rule)


def values(
    document: bytes, texts: tuple[str, ...]
) -> list[tuple[JsonRule, str | None, bool | None]]:
    """Return each rule, the value that it finds in a document, and whether it accepts the value.

    A missing value is None. The last item is None if the document neither meets nor refutes the
    rule. Raises ValueError if the document is not JSON.
    """
    rules = [JsonRule(text) for text in texts]
    found: list[tuple[JsonRule, str | None, bool | None]] = []
    with _parsing:
        root = json.parse(document)
        for rule in rules:
            try:
                value = rule.look(root)
            except KeyError, IndexError:
                # A missing value meets no rule. It refutes only the rules that null refutes.
                is_refuted = rule.accepts(0 if rule.counts else None) is False
                found.append((rule, None, False if is_refuted else None))
            except LookupError:
                found.append((rule, None, None))
            else:
                accepted = rule.accepts(value)
                is_text = accepted is None and isinstance(value, str)
                found.append((rule, f'the text "{value}"' if is_text else shown(value), accepted))
        # Free the memory before another thread parses a document.
        del root
    return found


def shown(value: object) -> str:
    """Return a value as users write it: a string has no quotes, and None is `null`."""
    if isinstance(value, str):
        return value
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int | float):
        return repr(value)
    return "an object" if isinstance(value, dict) else "a list"


def _without_braces(text: str) -> str:
    """Return kubectl's `{.status.phase}=Running` as `.status.phase=Running`."""
    if not text.startswith("{"):
        return text
    path, brace, rest = text[1:].partition("}")
    if not brace or (rest and rest[0] not in ":=!<>"):
        raise invalid("a } or the : after it is missing")
    return path + rest


def _read_path(text: str) -> tuple[tuple[str | int, ...], str]:
    """Return the names and indexes at the start of a text, and the text after them."""
    if text.startswith(("$", ".")) and text[1:].lstrip()[:1] in ("", *":=!<>"):
        # This is the whole document.
        return (), text[1:].lstrip()
    rest = text[1:] if text.startswith(("$.", "$[")) else text
    rest = rest.removeprefix(".")
    steps: list[str | int] = []
    while True:
        if rest.startswith("["):
            inside, bracket, rest = rest[1:].partition("]")
            if len(inside) > 2 and inside[0] in _QUOTES and inside[-1] == inside[0]:
                steps.append(inside[1:-1])
            elif bracket and inside.isascii() and inside.isdecimal():
                steps.append(int(inside[:9]))
            elif inside.startswith("?"):
                raise invalid("filters are not supported")
            else:
                raise invalid(f"[{inside}{bracket} is not an index")
        else:
            name, rest = _read_name(rest)
            steps.append(name)
        if rest.startswith("."):
            rest = rest[1:]
        elif not rest.startswith("["):
            return tuple(steps), rest.lstrip()


def _read_name(text: str) -> tuple[str, str]:
    """Return the name at the start of a text, and the rest. A backslash escapes a dot."""
    if text.startswith(_QUOTES):
        name, quote, rest = text[1:].partition(text[0])
        if not quote:
            raise invalid(f"the closing {text[0]} is missing")
        return name, rest
    end = found.start() if (found := _END_OF_NAME.search(text)) else len(text)
    name = text[:end].rstrip().replace("\\.", ".")
    if not name:
        raise invalid("the path lacks a name")
    # Many names contain - or /. At the end of a name, they are operators: `.total-.done`.
    last = name[-1] if name[-1] in "-/" else ""
    if special := next((c for c in (*_SPECIAL, "//") if c in name), last):
        only = "a path contains only names and indexes such as [0]"
        raise invalid(only, f"put a name with {special!r} in quotes")
    return name, text[end:]


def _read_texts(text: str) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the texts between the `|` in a text, and those that have no quotes."""
    texts, bare = [], []
    while True:
        if text.startswith(_QUOTES):
            literal, quote, rest = text[1:].partition(text[0])
            rest = rest.lstrip()
            if not quote or (rest and rest[0] != "|"):
                raise invalid(f"the text {text!r} does not end at its closing quote")
            more, text = rest[:1], rest[1:]
        else:
            literal, more, text = text.partition("|")
            literal = literal.rstrip()
            if _OPERATOR.search(literal):
                problem = f"{literal!r} contains an operator that is not supported"
                advice = "write A|B for A or B, !A|B for neither, or put the text in quotes"
                raise invalid(problem, advice)
            bare.append(literal)
        texts.append(literal)
        text = text.lstrip()
        if not more:
            return tuple(texts), tuple(bare)


def _is_constant(texts: tuple[str, ...], bare: tuple[str, ...]) -> bool:
    """Return True for one number, word or text in quotes. In jq, all else is an expression."""
    text = texts[0]
    if len(texts) > 1 or "\\" in text:
        return False
    return not bare or text.isidentifier() or _number(text) is not None


def _number(text: str) -> int | float | None:
    if not (text.isascii() and text[-1:].isdecimal()):
        return None
    try:
        return int(text) if text.isdecimal() and len(text) < 40 else float(text)
    except ValueError:
        return None

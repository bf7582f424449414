"""Check the syntax of a label selector.

A selector is a list of requirements, separated by commas. Each requirement is `KEY`, `!KEY`, `KEY=VALUE`
(also with `==`, `!=`, `>` or `<`), `KEY in (A,B)` or `KEY notin (A,B)`. See "Labels and Selectors" in the
Kubernetes documentation, and `labels.Parse` in k8s.io/apimachinery. The API server rejects any other
selector with the status 400, so waiting would never help.
"""

from __future__ import annotations

from collections.abc import Iterator

_MARKS = "(),!=<>"
_INNER = frozenset("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.")
_OUTER = _INNER - frozenset("-_.")
_LONGEST = 63


def check_selector(selector: str) -> None:
    """Raise ValueError if the API server would refuse this label selector."""
    _Reader(list(_tokens(selector))).read()


def _tokens(text: str) -> Iterator[str]:
    """Yield the words and operators of a selector, followed by an empty token."""
    word = ""
    at = 0
    while at < len(text):
        character = text[at]
        at += 1
        if character not in _MARKS and character != " ":
            word += character
            continue
        if word:
            yield word
            word = ""
        if character in "!=" and text[at : at + 1] == "=":
            character += "="
            at += 1
        if character != " ":
            yield character
    if word:
        yield word
    yield ""


class _Reader:
    """Reads the tokens of a selector, one after the other. Raises ValueError if the syntax is wrong."""

    def __init__(self, tokens: list[str]) -> None:
        self._tokens = tokens
        self._at = 0

    @property
    def _next(self) -> str:
        return self._tokens[self._at]

    def _take(self) -> str:
        token = self._next
        # Do not go beyond the empty token at the end.
        self._at = min(self._at + 1, len(self._tokens) - 1)
        return token

    def read(self) -> None:
        """Read all requirements of the selector, and the commas between them."""
        while True:
            self._requirement()
            mark = self._take()
            if not mark:
                return
            if mark != ",":
                raise ValueError(f"a comma is missing before {mark!r}")

    def _requirement(self) -> None:
        negated = self._next == "!"
        if negated:
            self._take()
        key = self._take()
        if not key:
            raise ValueError("a label is missing")
        if key[0] in _MARKS:
            raise ValueError(f"a label is missing before {key!r}")
        _check_key(key)
        if negated or self._next in ("", ","):
            return
        operator = self._take()
        if operator in ("in", "notin"):
            self._values(operator)
        elif operator in ("=", "==", "!=", ">", "<"):
            value = "" if self._next in ("", ",") else self._take()
            _check_value(value)
            if operator in "<>" and not value.isdecimal():
                raise ValueError(f"a number must follow {operator}, not {value!r}")
        else:
            raise ValueError(f"=, !=, in or notin must follow {key}, not {operator!r}")

    def _values(self, operator: str) -> None:
        if self._take() != "(":
            raise ValueError(f"a ( must follow {operator}")
        while True:
            if self._next not in ("", ",", ")"):
                _check_value(self._take())
            mark = self._take()
            if mark == ")":
                return
            if not mark:
                raise ValueError("a ) is missing")
            if mark != ",":
                raise ValueError(f"a comma is missing before {mark!r}")


def _check_key(key: str) -> None:
    """Check the key of a label, which has the form `NAME` or `DOMAIN/NAME`."""
    domain, slash, name = key.rpartition("/")
    labels = domain.split(".")
    if slash and not all(
        label and label.strip("-") == label == label.lower() and set(label) <= _INNER - {"_"}
        for label in labels
    ):
        raise ValueError(f"{domain!r} before the / is not a domain")
    if not name:
        raise ValueError(f"{key!r} has no name after the /")
    _check_value(name)


def _check_value(value: str) -> None:
    outer = {value[:1], value[-1:]} <= {"", *_OUTER}
    if not outer or not set(value) <= _INNER or len(value) > _LONGEST:
        characters = f"up to {_LONGEST} letters and digits, with - _ . between them"
        raise ValueError(f"{value!r} is not a label name or value ({characters})")

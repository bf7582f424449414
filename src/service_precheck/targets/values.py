"""The kinds of values that options take. Each kind reads a value from text and writes it back."""

import re
from collections.abc import Callable

from service_precheck.core.errors import invalid
from service_precheck.core.text import listed


class ValueKind[T]:
    """A kind of value. `shape` shows in the help what to write.

    `read` converts text to a value or raises UsageError, and `write` does the opposite. If `read`
    knows escapes, `escape` protects the value of a variable from it.
    """

    def __init__(
        self,
        shape: str,
        read: Callable[[str], T],
        write: Callable[[object], str] = str,
        escape: Callable[[str], str] = str,
    ) -> None:
        self.shape = shape
        self.read = read
        self.write = write
        self.escape = escape


_DURATION_ADVICE = "use a value like 500ms, 30s, 5m or 1h30m"
_UNIT_SECONDS = {"ms": 0.001, "us": 1e-6, "h": 3600.0, "m": 60.0, "s": 1.0, "": 1.0}
_DECIMAL = r"([0-9]+(?:\.[0-9]*)?|\.[0-9]+)"
_UNIT = "(ms|us|h|m|s)"


def read_duration(text: str) -> float:
    """Return the seconds of a duration as Kubernetes and Go write it: `1500ms`, `5m`, `1h30m`.

    A number without a unit means seconds. Raises UsageError.
    """
    if re.fullmatch(f"{_DECIMAL}|({_DECIMAL}{_UNIT})+", text.strip()):
        terms = re.findall(f"{_DECIMAL}{_UNIT}?", text)
        total = sum(float(number) * _UNIT_SECONDS[unit] for number, unit in terms)
        if total < 1e9:
            # Digits beyond the microseconds are rounding errors of the sum.
            return round(total, 6)
    raise invalid(f"{text!r} is not a duration", _DURATION_ADVICE)


def write_duration(value: object) -> str:
    """Return the shortest text that describes a duration in seconds exactly."""
    assert isinstance(value, int | float)
    for unit, size in (("h", 3600), ("m", 60), ("s", 1)):
        if value >= size and value == int(value) and int(value) % size == 0:
            return f"{int(value) // size}{unit}"
    milliseconds = round(value * 1000, 3)
    if milliseconds == int(milliseconds):
        return f"{int(milliseconds)}ms"
    return f"{value:.6f}".rstrip("0") + "s"


def _count(minimum: int, maximum: int = 1_000_000) -> Callable[[str], int]:
    advice = f"use a number from {minimum} to {maximum}"

    def read(text: str) -> int:
        if not (text.isascii() and text.isdecimal() and len(text) < 9):
            raise invalid(f"{text!r} is not a whole number", advice)
        if not minimum <= int(text) <= maximum:
            raise invalid(f"{text} is out of range", advice)
        return int(text)

    return read


_SIZES = {"": 1, "K": 1000, "M": 1000**2, "G": 1000**3, "KI": 1024, "MI": 1024**2, "GI": 1024**3}


def _size(text: str) -> int:
    upper = text.upper().removesuffix("B")
    number = upper.rstrip("KMGI")
    unit = upper[len(number) :]
    if not (number.isascii() and number.isdecimal() and len(number) < 16) or unit not in _SIZES:
        raise invalid(
            f"{text!r} is not a size", "use a number of bytes, or a value like 4Ki or 10M"
        )
    return int(number) * _SIZES[unit]


def _flag(text: str) -> bool:
    if text not in ("", "true", "false"):
        raise invalid(f"{text!r} is neither true nor false", "use true or false")
    return text != "false"


def _text(text: str) -> str:
    if not text:
        raise invalid("the value is empty")
    return text


def _line(text: str) -> str:
    if not text.isprintable():
        raise invalid("the value contains a character that is not printable", "remove it")
    return _text(text)


def _link(text: str) -> str:
    if not re.fullmatch(r"https?://[^\s/?#@]+([/?#]\S*)?", _line(text).replace(" ", "%20")):
        raise invalid(
            "the value is not a valid URL", "write https://HOST/PATH, without credentials"
        )
    return text


def read_secret_path(text: str) -> str:
    """Return the path of a file with a secret. Reject what may be the secret or a header."""
    if "\0" in text:
        raise invalid("the path contains a NUL character", "remove it")
    first = text.partition("/")[0]
    words = re.sub("[-._~,)]", " ", first).split()
    if " " in first or any(map(_is_like_secret, words)):
        advice = "put the secret into a file, and write its path, starting with / or ./"
        raise invalid("the value does not look like a path", advice)
    return _text(text)


def _is_like_secret(word: str) -> bool:
    if not word.isalnum():
        return True
    return len(word) >= 20 and not word.isalpha()


def _positive_duration(text: str) -> float:
    duration = read_duration(text)
    if duration <= 0:
        raise invalid("the duration must be greater than zero", _DURATION_ADVICE)
    return duration


def choice(*values: str, otherwise: str = "") -> ValueKind[str]:
    """Return the kind that allows only these words. `otherwise` is advice if none of them fits."""
    advice = f"use {listed(values, 'or')}"
    if otherwise:
        advice += f"; {otherwise}"

    def read(text: str) -> str:
        if text not in values:
            raise invalid(f"{text!r} is not a valid value", advice)
        return text

    return ValueKind("|".join(values), read)


def _table(text: str) -> str:
    if re.fullmatch(r"[\w.]+(?:, ?[\w.]+)+", text):
        options = "".join(f"#table={name.strip()}" for name in text.split(","))
        raise invalid("each table needs its own option", f"write {options}")
    return _text(text)


TEXT = ValueKind("TEXT", _text)
TABLE_NAME = ValueKind("NAME", _table)
# A text without line breaks or other control characters, which a probe can send as part of a line.
LINE = ValueKind("TEXT", _line)
LINK = ValueKind("URL", _link)
PATH = ValueKind("PATH", _text)
SECRET_PATH = ValueKind("PATH", read_secret_path)
NAMED_PATH_SHAPE = "NAME=PATH"
# The name of an environment variable. The variable must be set before the first probe.
VARIABLE = ValueKind("NAME", _text)
FLAG = ValueKind("true|false", _flag, lambda value: "true" if value else "false")
NUMBER = ValueKind("N", _count(1))
COUNT = ValueKind("N", _count(0))
SIZE = ValueKind("BYTES", _size)
DURATION = ValueKind("DURATION", _positive_duration, write_duration)
PORT = ValueKind("PORT", _count(1, 65535))

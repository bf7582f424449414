"""A string in which the values of variables can never count as syntax.

In `host=db password=env(PW)`, the password may contain spaces, quotes or `dbname=`. So a reader
never searches the values. It searches the `outline`, in which each value takes up one letter, and
cuts the text at the positions that it finds. Only the finished pieces become strings.
"""

import re
from collections.abc import Callable
from contextlib import suppress
from urllib.parse import unquote

from service_precheck.core.errors import invalid
from service_precheck.core.text import percent_decoded


class Text:
    """Syntax with values in it. For `app:env(PW)@db`, the outline is `app:_@db`."""

    def __init__(self, outline: str = "", values: tuple[str | None, ...] = ()) -> None:
        self.outline = outline
        # For each position in the outline, its value, or None if it is syntax.
        self._values = values or (None,) * len(outline)

    @classmethod
    def value(cls, value: str) -> Text:
        """Return a text that consists of one value."""
        return cls("_", (value,))

    @classmethod
    def join(cls, texts: list[Text]) -> Text:
        """Return these texts, one after the other."""
        values = tuple(value for text in texts for value in text._values)  # noqa: SLF001
        return cls("".join(text.outline for text in texts), values)

    def __getitem__(self, positions: slice) -> Text:
        return Text(self.outline[positions], self._values[positions])

    def __contains__(self, syntax: str) -> bool:
        return syntax in self.outline

    def __bool__(self) -> bool:
        return bool(self.outline)

    def cut(self, separator: str) -> tuple[Text, Text]:
        """Return the texts before and after the first separator. Without one, all is before it."""
        before, found, _ = self.outline.partition(separator)
        return self[: len(before)], self[len(before + found) :]

    def split(self, separator: str) -> list[Text]:
        """Return the texts between the matches of a regular expression."""
        texts, start = [], 0
        for found in re.finditer(separator, self.outline):
            texts.append(self[start : found.start()])
            start = found.end()
        return [*texts, self[start:]]

    def group(self, match: re.Match[str], name: str) -> Text:
        """Return the text of a group in a match of the outline. It is empty if it did not match."""
        return self[slice(*match.span(name))]

    def strip(self) -> Text:
        """Return the text without white space at its ends."""
        start = len(self.outline) - len(self.outline.lstrip())
        return self[start : len(self.outline.rstrip())]

    def replace(self, old: str, new: str) -> Text:
        """Replace one character of the syntax with another."""
        return Text(self.outline.replace(old, new), self._values)

    def joined(self, syntax: Callable[[str], str] = str, value: Callable[[str], str] = str) -> str:
        """Return a string. The two functions convert each run of syntax, and each value."""
        pieces: list[str] = []
        start = 0
        for position, inserted in enumerate(self._values):
            if inserted is not None:
                pieces += syntax(self.outline[start:position]), value(inserted)
                start = position + 1
        return "".join(pieces) + syntax(self.outline[start:])

    def decoded(self) -> str:
        """Return a string without percent-encoding. The values stay as they are."""
        return self.joined(percent_decoded)


def strictly_decoded(text: str) -> str:
    """Return a string without its percent-encoding. Raises UsageError if that is not valid."""
    if "%" not in text:
        return text
    if re.search("%(?![0-9A-Fa-f]{2})", text):
        message = "a % is not followed by two hexadecimal digits"
        raise invalid(message, "encode a percent sign as %25", part=text)
    if "%00" in text:
        raise invalid("the text contains a NUL character", "remove %00", part=text)
    with suppress(UnicodeDecodeError):
        return unquote(text, errors="strict")
    raise invalid("the percent-encoded text is not UTF-8", "encode it as UTF-8", part=text)

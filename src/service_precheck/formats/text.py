"""Turn the bytes of a user's file into text. Every format starts here."""

import re

import webencodings

from service_precheck.core.errors import Masked, UsageError, invalid

_CORRECT_IT = "correct the file; if it is a template, name the rendered file, or write the targets"
_SAVE_AS_UTF_8 = "save the file as UTF-8"


class InvalidText(Exception):
    """Raised with a problem that quotes no value, and with its line from 1, or 0 if unknown."""

    def __init__(self, problem: str, line: int = 0, correction: str = "") -> None:
        super().__init__(problem)
        self.line = line
        self.correction = correction

    def in_file(self, path: Masked, option: str) -> UsageError:
        """Return the error for the file that an option names."""
        place = f"{option}, line {self.line}" if self.line else option
        return invalid(str(self), self.correction or _CORRECT_IT, place, given=path)


def decoded(data: bytes, errors: str = "strict") -> str:
    """Return the text of a file in UTF-8, or in UTF-16 with a byte order mark.

    Raises InvalidText, unless `errors` is "replace".
    """
    try:
        text: str = webencodings.decode(data, webencodings.UTF8, errors)[0]
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        raise InvalidText("this is not valid UTF-8 or UTF-16", line, _SAVE_AS_UTF_8) from None
    # After `cat a b`, the byte order mark of the second file starts a line.
    return re.sub("(?m)^\ufeff", "", text)


def reject_nul(text: str) -> None:
    """Raise InvalidText for a binary file, and for UTF-16 without a byte order mark."""
    if "\0" in text:
        line = text.count("\n", 0, text.index("\0")) + 1
        raise InvalidText("this is not text, because it has a NUL character", line, _SAVE_AS_UTF_8)

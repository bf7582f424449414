"""A function that checks whether an error about invalid targets contains a certain message."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from service_precheck.core.errors import UsageError


def reports(error: UsageError, words: str) -> bool:
    """Return True if the error contains this message, such as "#role= needs a user; add
    #user=NAME".

    An error consists of two parts: what is wrong, and what to write instead. `words` may contain
    both parts, with a semicolon between them.
    """
    return any(words in f"{found.problem}; {found.correction}" for found in error.errors)

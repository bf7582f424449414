"""Errors, sorted by who can fix them.

An `UsageError` lists all mistakes in the input, and ends the gate before the first probe.
`NotReady` is about a dependency, so the gate retries. Any other exception is a defect in
service-precheck or in a scheme from another package.
"""

from __future__ import annotations

import errno
import re
import shlex
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from typing import Literal

from .causes import Cause
from .text import escaped
from .verdict import Verdict

# Most targets contain a #, which starts a comment only at the start of a word.
_PLAIN_WORD = re.compile(r"(?!#)[\w@%+=:,./#-]+", re.ASCII)


class Masked(str):
    """A text without secrets. A `Mistake` requires one, so mypy finds callers that do not mask.

    `targets.masking.mask` returns one for any input.
    """

    __slots__ = ()


class MistakeKind(Enum):
    """The kinds of mistake that some callers handle in their own way."""

    OTHER = auto()
    # The parser can read each part of a target, but the scheme's check rejects the whole.
    COMBINATION = auto()
    PATH_WITHOUT_SCHEME = auto()
    UNCLOSED_GROUP = auto()
    UNKNOWN_OPTION = auto()
    # A variable is missing, empty or badly encoded. The message does not quote its value.
    VARIABLE = auto()


@dataclass(frozen=True)
class Mistake:
    """One mistake of the operator.

    `wrong` states what is wrong, `given` is the text in question with its secrets masked, and
    `place` says where it is ("argument 2", "targets.txt:7"). `right` says what to write instead.
    `is_unset` is True if a target needs an environment variable that is not set. `position` is the
    number of the character at which the mistake starts, from 1, if it is known.

    Without `right`, `wrong` may also contain the advice, after a semicolon.
    """

    given: Masked | Literal[""]
    wrong: str
    right: str = ""
    place: str = ""
    is_unset: bool = field(default=False, kw_only=True)
    position: int | None = field(default=None, kw_only=True)
    kind: MistakeKind = field(default=MistakeKind.OTHER, kw_only=True)

    def __post_init__(self) -> None:
        if not self.right:
            problem, advice = split_advice(self.wrong)
            object.__setattr__(self, "wrong", problem)
            object.__setattr__(self, "right", advice)

    def at(self, place: str) -> Mistake:
        """Return this mistake with `place` as its place."""
        return replace(self, place=place)

    def __str__(self) -> str:
        given = self.given if len(self.given) <= 200 else f"{self.given[:200]}..."
        character = f"character {self.position}" if self.position else ""
        place = ", ".join(part for part in (self.place, character) if part)
        where = ": ".join(part for part in (place, given and repr(given)) if part)
        text = f"{self.wrong} ({where})" if where else self.wrong
        text = f"{text}; {self.right}" if self.right else text
        return escaped(text, len(text))


def split_advice(text: str, mark: str = "; ") -> tuple[str, str]:
    """Split "what is wrong; what to write instead" at the last `mark`. Advice is optional."""
    problem, _, advice = text.rpartition(mark)
    return (problem, advice) if problem else (text, "")


class PrecheckError(Exception):
    """The base of all our errors. In the same case, the gate exits with `exit_status`."""

    exit_status = 1


class UsageError(PrecheckError):
    """Raised with all mistakes in the targets and options, before anything is probed."""

    exit_status = 2

    def __init__(self, mistakes: tuple[Mistake, ...]) -> None:
        super().__init__("\n".join(str(mistake) for mistake in mistakes))
        self.mistakes = mistakes

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (self.mistakes,), self.__dict__


class NotReady(PrecheckError):
    """Raised by a probe if the dependency is not ready. `verdict` says why. The gate retries."""

    def __init__(self, verdict: Verdict) -> None:
        super().__init__(verdict.seen)
        self.verdict = verdict


def blocked(cause: Cause, seen: str, hint: str = "", retry_after: float | None = None) -> NotReady:
    """Return the exception to raise: `raise blocked("refused", "db:80 refused the connection")`.

    The arguments are the fields of the verdict.
    """
    return NotReady(Verdict(cause, seen, hint, retry_after))


def origin(error: BaseException, code: object = None) -> str:
    """Return the type and the place of an exception: "KeyError in smtp/probe.py, line 12".

    If the exception has passed through the function with this code object, name the line in that
    function.
    """
    what, trace = type(error).__name__, error.__traceback__
    while trace is not None and trace.tb_next is not None and trace.tb_frame.f_code is not code:
        trace = trace.tb_next
    if trace is None:
        return what
    file = "/".join(trace.tb_frame.f_code.co_filename.split("/")[-2:])
    return f"{what} in {file}, line {trace.tb_lineno}"


def suggestion(*arguments: str) -> str:
    """Return the advice to write these arguments, in quotes if a shell would change them."""
    words = (word if _PLAIN_WORD.fullmatch(word) else shlex.quote(word) for word in arguments)
    return f"write {' '.join(words)}"


def port_only(lost: str) -> str:
    """Return the advice to check only a port. `lost` is what such a target no longer checks."""
    return f"write HOST:PORT, which checks only that the port is open, not {lost}"


def closest(name: str, known: Iterable[str], likeness: float = 0.6) -> str:
    """Return the known name that is most similar to `name` in any case, or "" if none is."""
    from difflib import get_close_matches  # noqa: PLC0415 only advice needs it

    names = {candidate.lower(): candidate for candidate in known}
    near = get_close_matches(name[:80].lower(), names, 1, likeness)
    return names[near[0]] if near else ""


def similar(name: str, names: Iterable[str], separator: str = "-") -> list[str]:
    """Return the name that somebody probably meant, or all names that are equally likely.

    Shared words alone do not count: `shop-prod-db` is not a misspelling of `shop-prod-web`. The
    length of a missing word does not count either: `redis` may mean `redis-master` just as well as
    `redis-slave`.
    """
    from difflib import SequenceMatcher  # noqa: PLC0415 only advice needs it

    def rest(text: str, other: str) -> str:
        shared = other.lower().split(separator)
        return separator.join(word for word in text.lower().split(separator) if word not in shared)

    def likeness(other: str) -> float:
        return SequenceMatcher(None, other.lower(), name[:80].lower()).ratio()

    def is_close(other: str) -> bool:
        mine, theirs = rest(name, other), rest(other, name)
        return not mine or not theirs or bool(closest(mine, [theirs], 0.65))

    close = set(filter(is_close, names))
    best = max(sorted(close), key=likeness, default="")
    if not best or likeness(best) < 0.7:
        return []
    if rest(best, name) and not rest(name, best):
        return sorted(other for other in close if not rest(name, other))
    return sorted(other for other in close if likeness(other) == likeness(best))


# These errors mean a lack of file descriptors or memory. EAGAIN means a lack of processes only if
# it comes from the start of one.
SHORTAGES = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)

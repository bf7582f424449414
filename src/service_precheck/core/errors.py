"""Errors, sorted by who can fix them.

A `UsageError` lists all errors in the input, and ends the gate before the first probe.
`NotReady` is about a dependency, so the gate retries. Any other exception is a defect in
service-precheck or in a scheme from another package.
"""

import errno
import re
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from enum import Enum, auto
from typing import Literal, NamedTuple

from .causes import Cause
from .text import escaped
from .verdict import Verdict

# Most targets contain a #, which starts a comment only at the start of a word.
_PLAIN_WORD = r"(?!#)[\w@%+=:,./#-]+"


class Masked(str):
    """A text without secrets. `InvalidInput` requires one, so mypy finds callers that do not mask.

    `targets.masking.mask` returns one for any input.
    """

    __slots__ = ()


class ErrorKind(Enum):
    """The kinds of invalid input that some callers handle in their own way."""

    OTHER = auto()
    # The credentials are missing, or do not fit together.
    CREDENTIALS = auto()
    # The hosts or their ports cannot be read, or do not fit the scheme.
    HOST = auto()
    # `auto` has found nothing, and no setting seems to be a failed attempt at an address.
    NO_SERVER = auto()
    # No value of a variable can correct the error, so `#on-timeout=start` does not skip it.
    OWN_TEXT = auto()
    # A driver's parameter is invalid, or the gate cannot honour it.
    PARAMETER = auto()
    PATH_WITHOUT_SCHEME = auto()
    UNCLOSED_GROUP = auto()
    # An environment variable is not set.
    UNSET = auto()
    # A variable is empty or badly encoded. The message does not quote its value.
    VARIABLE = auto()


class InvalidInput(NamedTuple):
    """One error in the targets, the options or the arguments.

    `problem` states what is wrong, and `correction` what to write instead. `place` says where the
    input is ("argument 2", "targets.txt:7"), and `given` is its text with the secrets masked.
    `position` is the number of the character at which the problem starts, from 1, if it is known.
    `option` is the name of the option that has the problem, or "". The other attributes are
    internal.
    """

    problem: str
    correction: str = ""
    place: str = ""
    given: Masked | Literal[""] = ""
    position: int | None = None
    kind: ErrorKind = ErrorKind.OTHER
    option: str = ""
    # Only the parser sets the rest, which may contain secrets. `quoting.for_display` removes it.
    part: str = ""  # the text at which the problem starts
    member: str = ""  # the text of the target that contains `part`
    corrected: str = ""  # a better address, or with a # a better `part`; shown only if harmless
    remark: str = ""  # follows the correction

    def __repr__(self) -> str:
        return f"InvalidInput{(self.problem, self.correction, self.place, self.given)}"

    def __str__(self) -> str:
        given = self.given if len(self.given) <= 200 else f"{self.given[:200]}..."
        # `given` may mask the options, so their names help more than their positions.
        detail = f"character {self.position}" if self.position else ""
        if self.option:
            detail = "" if f"#{self.option}" in self.problem else f"#{self.option}"
        place = ", ".join(part for part in (self.place, detail) if part)
        where = ": ".join(part for part in (place, given and repr(given)) if part)
        text = f"{self.problem} ({where})" if where else self.problem
        text = f"{text}; {self.correction}" if self.correction else text
        return escaped(text, len(text))


class PrecheckError(Exception):
    """The base of all our errors. In the same case, the gate exits with `exit_status`."""

    exit_status = 1


class UsageError(PrecheckError):
    """Raised for invalid input, before anything is probed. `errors` lists each `InvalidInput`."""

    exit_status = 2

    def __init__(self, *errors: InvalidInput) -> None:
        super().__init__(*errors)
        self.errors = errors

    def __str__(self) -> str:
        return "\n".join(map(str, self.errors))


def invalid(
    problem: str,
    correction: str = "",
    place: str = "",
    *,
    given: Masked | Literal[""] = "",
    part: str = "",
) -> UsageError:
    """Return the exception for one error: `raise invalid("the port is missing", "add :PORT")`."""
    return UsageError(InvalidInput(problem, correction, place, given, part=part))


@contextmanager
def labelled(*, member: str = "", kind: ErrorKind = ErrorKind.OTHER) -> Iterator[None]:
    """Give the errors in this block the text of their target, or a kind if they have none."""
    try:
        yield
    except UsageError as error:
        errors = (
            found._replace(
                member=member or found.member,
                kind=kind if found.kind is ErrorKind.OTHER else found.kind,
            )
            for found in error.errors
        )
        raise UsageError(*errors) from None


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


def cannot_log_in(seen: str, hint: str = "") -> NotReady:
    """Return the exception for a login that only a limit of the gate prevents.

    The engine may then probe without credentials. `hint` tells the user how to lift the limit.
    """
    return NotReady(Verdict(Cause.UNSUPPORTED, seen, hint, login_unchecked=True, login_reason=seen))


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
    import shlex  # noqa: PLC0415 only advice needs it

    words = (
        word if re.fullmatch(_PLAIN_WORD, word, re.ASCII) else shlex.quote(word)
        for word in arguments
    )
    return f"write {' '.join(words)}"


def port_only(lost: str) -> str:
    """Return the advice to check only a port. `lost` is what such a target no longer checks."""
    return f"write tcp://HOST:PORT, which checks only that the port is open, not {lost}"


def closest(name: str, known: Iterable[str], likeness: float = 0.6) -> str:
    """Return the known name that is most similar to `name` in any case, or "" if none is."""
    from difflib import get_close_matches  # noqa: PLC0415 only advice needs it

    names = {candidate.lower(): candidate for candidate in known}
    near = get_close_matches(name[:80].lower(), names, 1, likeness)
    return names[near[0]] if near else ""


def is_typo(name: str, other: str) -> bool:
    """Return True if two names differ in at most two letters, probably by accident."""
    from difflib import SequenceMatcher  # noqa: PLC0415 only advice needs it

    # `db-rw` and `db-ro` differ on purpose, and so do `redis1` and `redis2`.
    words = set(name.split("-")) ^ set(other.split("-"))
    if len(name) == len(other) and all(len(word) < 4 for word in words):
        return False
    opcodes = SequenceMatcher(None, name, other).get_opcodes()
    slips = "".join(name[a:b] + other[c:d] for tag, a, b, c, d in opcodes if tag != "equal")
    return len(slips) <= 2 and not any(map(str.isdecimal, slips))


def similar(name: str, names: Iterable[str], separator: str = "-") -> list[str]:
    """Return the name that somebody probably meant, or all names that are equally likely.

    Shared words alone do not count: `shop-prod-db` is not a misspelling of `shop-prod-web`. The
    length of a missing word does not count either: `redis` may mean `redis-master` just as well as
    `redis-slave`.
    """
    from difflib import SequenceMatcher  # noqa: PLC0415 only advice needs it

    def unshared_words(text: str, other: str) -> str:
        shared = other.lower().split(separator)
        return separator.join(word for word in text.lower().split(separator) if word not in shared)

    def likeness(other: str) -> float:
        return SequenceMatcher(None, other.lower(), name[:80].lower()).ratio()

    def is_close(other: str) -> bool:
        mine, theirs = unshared_words(name, other), unshared_words(other, name)
        return not mine or not theirs or bool(closest(mine, [theirs], 0.65))

    close = set(filter(is_close, names))
    best = max(sorted(close), key=likeness, default="")
    if not best or likeness(best) < 0.7:
        return []
    only_lacks_words = unshared_words(best, name) and not unshared_words(name, best)
    if only_lacks_words:
        return sorted(other for other in close if not unshared_words(name, other))
    return sorted(other for other in close if likeness(other) == likeness(best))


# These errors mean a lack of file descriptors or memory. EAGAIN means a lack of processes only if
# it comes from the start of one.
SHORTAGES = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)

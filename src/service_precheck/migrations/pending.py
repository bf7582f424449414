"""The verdicts on missing migrations, and the parts of their messages."""

from collections.abc import Sequence
from typing import NamedTuple

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import printable
from service_precheck.core.text import duration
from service_precheck.core.verdict import Verdict, ready
from service_precheck.system import clock
from service_precheck.targets.spelling import quoted

from .advice import WHO_MIGRATES

# After this many seconds without progress, the hint doubts that the files will ever run.
STALLED_SECONDS = 180.0
# After this many, the gate assumes that the tool has skipped the conditional migrations.
CONDITIONAL_SECONDS = 60.0
# A verdict cuts a longer hint.
_MAX_PATTERNS_LENGTH = 340


class Pending(NamedTuple):
    """What the database lacks. `late_advice` is for a Job that has succeeded nevertheless.

    if_skipped: the description of a database that lacks only conditional migrations, or "".
    """

    seen: str
    late_advice: str = "check that it migrates this database, with the same files"
    if_skipped: str = ""


class Stall:
    """Since when the same migrations are missing. It passes from one attempt to the next."""

    def __init__(self) -> None:
        self._pending: Pending | None = None
        self._since = 0.0

    def verdict(self, pending: Pending) -> Verdict:
        """Return the verdict. A file that never runs looks the same as one that has yet to."""
        if pending != self._pending:
            self._pending, self._since = pending, clock.monotonic()
        waited = clock.monotonic() - self._since
        if pending.if_skipped and waited >= CONDITIONAL_SECONDS:
            return ready(pending.if_skipped)
        if waited < STALLED_SECONDS:
            return Verdict(Cause.MIGRATION_PENDING, pending.seen, WHO_MIGRATES)
        hint = (
            f"no progress for {duration(STALLED_SECONDS)}, so read the log of the Job that "
            f"migrates; if it has succeeded, {pending.late_advice}"
        )
        return Verdict(Cause.MIGRATION_PENDING, pending.seen, hint, urgent=True)


def urgent(seen: str, hint: str) -> NotReady:
    """Return the error for a wait that may need the user, so the log shows its hint at once."""
    return NotReady(Verdict(Cause.MIGRATION_PENDING, seen, hint, urgent=True))


def ignoring(patterns: Sequence[str]) -> str:
    """Return the option for as many patterns as fit into a hint."""
    text = ",".join(quoted(printable(pattern, 200)) for pattern in patterns)
    if len(text) > _MAX_PATTERNS_LENGTH:
        text = f"{text[:_MAX_PATTERNS_LENGTH].rpartition(',')[0]} and the others"
    return f"#migration-ignore={text}"


def behind(subject: str, latest: str, missing: Sequence[str]) -> str:
    """Describe a database that is at `latest`, which is "" if it has applied nothing."""
    if not latest:
        return f"{subject} has applied nothing, needs {first_of(missing)}"
    return f"{subject} is at {printable(latest, 100)}, needs {first_of(missing)}"


def first_of(ids: Sequence[str]) -> str:
    """Return the first id, and count the others."""
    first = printable(ids[0], 200)
    if len(ids) == 1:
        return first
    return f"{first} and {len(ids) - 1} more"

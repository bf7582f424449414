"""Compare the migrations that an application needs with those in its database.

Later migrations do not matter, even if they are running or have failed. So an old version's pod
can start during an upgrade, and after a rollback.
"""

from collections.abc import Sequence

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, UsageError, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt
from service_precheck.net.sql import WHO_MIGRATES
from service_precheck.targets.target import Target

from .histories import History, Progress
from .needed import NeededMigrations
from .needs import read_needs
from .tables import SqlSession, read_table
from .tools import MigrationTool


class _Remembered:
    """The needs that an earlier attempt has read."""

    needs: NeededMigrations | None = None


def check_migrations(target: Target, session: SqlSession, attempt: Attempt) -> str:
    """Check that the target's migrations have succeeded, and describe this. Raises NotReady."""
    needs = _needs(target, attempt)
    tool, rows = needs.tool, read_table(session, needs)
    subject = f"{tool.name} on {session.peer}"
    if tool.history is None:
        return _check_revisions(subject, [name for (name,) in rows if name], needs)
    return _check_history(subject, tool, tool.history(rows), needs)


def _needs(target: Target, attempt: Attempt) -> NeededMigrations:
    """Return the needs. They stay as they were, even if a later release replaces the files."""
    remembered = attempt.state(_Remembered)
    if remembered.needs is None:
        try:
            remembered.needs = read_needs(target)
        except UsageError as error:
            found = error.errors[0]
            raise blocked(Cause.LOCAL, found.problem, found.correction) from error
    return remembered.needs


def _check_history(
    subject: str, tool: MigrationTool, history: History, needs: NeededMigrations
) -> str:
    skipped = set(filter(history.is_beyond, needs.baselines))
    # Django records a squashed migration only at the end of the next `migrate`.
    for squashed, originals in needs.replaced.items():
        if originals and all(map(history.includes, originals)):
            skipped.add(squashed)
    missing = [name for name in needs.ids if name not in skipped and not history.includes(name)]
    if not missing:
        return f"has {tool.name}'s migration {_listed(needs.ids[::-1])}"
    if app := printable(history.skipped_app(missing[0]), 100):
        seen = f"{subject} has applied nothing for the app {app}, needs {_listed(missing)}"
        hint = f"{WHO_MIGRATES}; if {app} is not in INSTALLED_APPS, do not wait for that app"
        raise blocked(Cause.MIGRATION_PENDING, seen, hint)
    seen = _behind(subject, history.latest(missing[0]), missing)
    full_id = _full_id(missing[0], history)
    if full_id and not history.unfinished:
        hint = f"if you mean a migration that has succeeded, write #migration={full_id}"
        raise NotReady(Verdict(Cause.MIGRATION_PENDING, seen, hint, urgent=True))
    if not history.unfinished:
        raise blocked(Cause.MIGRATION_PENDING, seen, WHO_MIGRATES)
    name, progress = list(history.unfinished.items())[-1]
    seen += f": {printable(name, 100)} {progress.value}"
    # A failure is not final, because people repair migrations.
    if progress is Progress.FAILED:
        hint = f"read the migration's log, then {tool.repair}"
        raise NotReady(Verdict(Cause.MIGRATION_FAILED, seen, hint, urgent=True))
    hint = f"read the migration's log; only if it has stopped, {tool.repair}"
    raise NotReady(Verdict(Cause.MIGRATION_PENDING, seen, hint, urgent=True))


def _full_id(short_id: str, history: History) -> str:
    """Return an applied id that only adds a description or a folder to this one, or ""."""
    for name in history.applied:
        if name.startswith(f"{short_id}_") or name.endswith(f"/{short_id}"):
            return printable(name, 200)
    return ""


def _check_revisions(subject: str, current: list[str], needs: NeededMigrations) -> str:
    revisions = needs.revisions
    missing = revisions.missing(current)
    if not missing:
        return f"has Alembic's revision {_listed(sorted(revisions.heads()))}"
    unknown = revisions.unknown(current)
    # A revision's row disappears when its child runs. So this is certain, whatever else is unknown.
    is_behind = not missing.isdisjoint(revisions.children(current))
    if is_behind or not unknown:
        heads = sorted(missing & revisions.heads())
        seen = _behind(subject, " and ".join(current), heads)
        raise blocked(Cause.MIGRATION_PENDING, seen, WHO_MIGRATES)
    if needs.trusts_unknown:
        return f"has Alembic's revision {_listed(unknown)}, which has no file and counts as newer"
    seen = f"{subject} is at {_listed(unknown)}, which is not in the migration files"
    hint = (
        "if this revision is newer than the files, write #on-unknown-revision=ready. The gate then "
        "no longer notices a database that is on another branch, or behind a squashed history"
    )
    raise NotReady(Verdict(Cause.MIGRATION_PENDING, seen, hint, urgent=True))


def _behind(subject: str, latest: str, missing: Sequence[str]) -> str:
    if not latest:
        return f"{subject} has applied nothing, needs {_listed(missing)}"
    return f"{subject} is at {printable(latest, 100)}, needs {_listed(missing)}"


def _listed(ids: Sequence[str]) -> str:
    """Return the first id, and count the others."""
    first = printable(ids[0], 100)
    if len(ids) == 1:
        return first
    return f"{first} and {len(ids) - 1} more"

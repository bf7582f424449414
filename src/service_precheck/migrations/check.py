"""Compare the migrations that an application needs with those in its database.

Later migrations do not matter, even if they are running or have failed. So an old version's pod
can start during an upgrade, and after a rollback.
"""

from collections.abc import Sequence

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import printable
from service_precheck.core.text import listed
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt
from service_precheck.targets.options.schema import MIGRATION
from service_precheck.targets.target import Target

from .candidates import NeededMigrations
from .histories import History, Progress
from .migration import Kind, Migration
from .options import MIGRATION_TABLE, read_needs
from .pending import Pending, Stall, behind, first_of, ignoring, urgent
from .revisions import check_revisions
from .tables import USE_A_COLUMN, Recorded, SqlSession, read_tables

# For more missing files than this, the hint names their subfolder, if they share one.
MAX_SINGLE_IGNORED = 7


def check_migrations(target: Target, session: SqlSession, attempt: Attempt) -> str:
    """Check that the target's migrations have succeeded, and describe this. Raises NotReady."""
    needs = _needs(target)
    table = _in_use(read_tables(session, needs), session.peer)
    candidate = table.candidate
    subject = f"{candidate.tool.name} on {session.peer}"
    if candidate.revisions:
        current = [name for (name,) in table.rows if name]
        result = check_revisions(
            subject, current, candidate.revisions, trusts_unknown=needs.trusts_unknown
        )
    else:
        result = _check_history(subject, table, target)
    if isinstance(result, str):
        return result
    if (verdict := attempt.state(Stall).verdict(result)).ready:
        return verdict.seen
    raise NotReady(verdict)


def _needs(target: Target) -> NeededMigrations:
    """Return the needs from the start. A target without a folder has none, and reads no file."""
    if isinstance(target.from_files, NeededMigrations):
        return target.from_files
    return read_needs(target)


def _history(table: Recorded) -> tuple[History, Sequence[Migration]]:
    """Return the history in a table, and the migrations that it must contain."""
    assert table.candidate.tool.history
    history = table.candidate.tool.history(table.rows)
    return history, history.required(table.candidate.migrations)


def _in_use(tables: list[Recorded], peer: str) -> Recorded:
    """Return the table that counts. Raises NotReady if that is in doubt.

    A database may keep the table of an earlier tool, or of another application.
    """
    related = list(filter(_has_any, tables)) if len(tables) > 1 else []
    if len(related) > 1 and not all(map(_has_all, related)):
        names = list(dict.fromkeys(table.candidate.tool.name for table in related))
        seen = f"{peer} has tables of {listed(names)}, and not all migrations in each"
        hint = f"write #migration-tool={' or '.join(names).lower()}"
        if len(names) == 1:
            choices = " or ".join(table.candidate.tool.table for table in related)
            hint = f"write #migration-table={choices}"
        raise urgent(seen, hint)
    return (related or tables)[0]


def _has_any(table: Recorded) -> bool:
    """Return True if a table has a row for one of the files."""
    if table.candidate.revisions:
        return bool(table.rows)
    history, needed = _history(table)
    return len(history.missing(needed)) < len(needed)


def _has_all(table: Recorded) -> bool:
    if table.candidate.revisions:
        return False
    history, needed = _history(table)
    return not history.missing(needed)


def _check_history(subject: str, table: Recorded, target: Target) -> str | Pending:
    """Describe the database if it has all migrations, or return the missing. Raises NotReady."""
    tool = table.candidate.tool
    history, needed = _history(table)
    pending = history.missing(needed)
    missing = [migration.id for migration in pending]
    if not missing:
        return f"has {tool.name}'s migration {first_of([each.id for each in reversed(needed)])}"
    seen = behind(subject, history.latest(missing[0]), missing)
    if history.unfinished:
        name, progress = list(history.unfinished.items())[-1]
        seen += f": {printable(name, 100)} {progress.value}"
        # A failure is not final, because people repair migrations.
        if progress is Progress.FAILED:
            hint = f"read the migration's log, then {tool.repair}"
            raise NotReady(Verdict(Cause.MIGRATION_FAILED, seen, hint, urgent=True))
        hint = f"read the migration's log; only if it has stopped, {tool.repair}"
        raise urgent(seen, hint)
    if missing[0] in target[MIGRATION] and (full_id := _full_id(missing[0], history)):
        hint = f"if you mean a migration that has succeeded, write #migration={full_id}"
        raise urgent(seen, hint)
    if history.skips(pending[0]):
        hint = (
            f"{tool.name} never runs it, because a later one has run first; generate it again, or "
            f"if the database has its changes, add {ignoring(missing[:1])}"
        )
        raise urgent(seen, hint)
    if app := printable(history.skipped_app(missing[0]), 100):
        seen = f"{subject} has applied nothing for the app {app}, needs {first_of(missing)}"
    if all(each.kind is Kind.ON_A_CONDITION for each in pending):
        skipped = f"lacks only {first_of(missing)}, which shouldRun() may have skipped"
        return Pending(f"{seen}, for at most a minute because of shouldRun()", if_skipped=skipped)
    of_files = [each for each in pending if each.id not in target[MIGRATION]]
    if not of_files:
        return Pending(seen)
    if len(pending) == len(needed):
        if target[MIGRATION_TABLE] and table.rows:
            raise urgent(seen, f"no row fits a file; if another tool migrates, {USE_A_COLUMN}")
        return Pending(seen, f"the table is not {tool.name}'s, so {USE_A_COLUMN}")
    return Pending(seen, f"these never run: add {ignoring(_patterns(of_files, history))}")


def _patterns(pending: list[Migration], history: History) -> list[str]:
    """Return the values of `#migration-ignore=` that leave out some migrations."""
    subfolders = {migration.subfolder for migration in pending}
    if len(pending) > MAX_SINGLE_IGNORED and len(subfolders) == 1 and all(subfolders):
        return [f"{subfolders.pop()}/"]
    return list(dict.fromkeys(history.skipped_app(each.id) or each.id for each in pending))


def _full_id(short_id: str, history: History) -> str:
    """Return an applied id that only adds a description or a folder to this one, or ""."""
    for name in history.applied:
        if name.startswith(f"{short_id}_") or name.endswith(f"/{short_id}"):
            return printable(name, 200)
    return ""

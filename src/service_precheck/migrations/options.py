"""The options for migrations, and what they require together with the application's files."""

import re
from collections.abc import Iterator
from typing import TYPE_CHECKING

from service_precheck.core.errors import InvalidInput, UsageError, invalid
from service_precheck.core.project import documentation
from service_precheck.targets.option import Option
from service_precheck.targets.options.schema import MIGRATION, MIGRATION_DIR
from service_precheck.targets.target import Target
from service_precheck.targets.values import LINE, ValueKind, choice

from .migration import Migration
from .tools import ALEMBIC, BY_NAME, TOOLS, MigrationTool

if TYPE_CHECKING:
    from .candidates import NeededMigrations

TABLE_PATTERN = re.compile(r"([\w$-]+\.)?[\w$-]+")
_CHOOSE = InvalidInput(
    "Alembic keeps no history, so a revision that the files do not know may be later, or from "
    "squashed history or another branch",
    "add #on-unknown-revision=ready if it is always later, or "
    "#on-unknown-revision=wait, which also blocks old pods after an upgrade",
)


def waits_for_migrations(target: Target) -> bool:
    """Return True if a target requires any migration."""
    return bool(target[MIGRATION] or target[MIGRATION_DIR])


def with_migration_table(target: Target, table: str) -> Target:
    """Return a target with the table that its URL names, if it waits for migrations."""
    return target.with_default(MIGRATION_TABLE, table) if waits_for_migrations(target) else target


def with_needs(target: Target) -> Target:
    """Return a target with what its folders require. Raises UsageError."""
    needs = read_needs(target)
    return target.replace(from_files=needs, notes=(*target.notes, *needs.notes))


def read_needs(target: Target) -> NeededMigrations:
    """Return what a target and its folders require. Raises UsageError."""
    # Most targets have no migrations, and these modules slow the start.
    from .candidates import Candidate, NeededMigrations  # noqa: PLC0415
    from .files.folders import read_all  # noqa: PLC0415
    from .revision_graph import Revisions  # noqa: PLC0415

    # `check_options` requires a tool or a folder.
    tools = [tool for tool in TOOLS if target[MIGRATION_TOOL] in ("", tool.name.lower())]
    ignored = [pattern for text in target[MIGRATION_IGNORE] for pattern in text.split(",")]
    found = read_all(target[MIGRATION_DIR], tools, ignored)
    is_alembic = target[ON_UNKNOWN_REVISION] and ALEMBIC in found
    likeliest = ALEMBIC if is_alembic else next(iter(found))
    if error := next(_errors_for(likeliest, target), None):
        raise UsageError(error)
    named = tuple(map(Migration, target[MIGRATION]))
    candidates = [
        Candidate(
            tool,
            tuple(dict.fromkeys(named + files.migrations)),
            Revisions(files.revisions) if files.revisions else None,
        )
        for tool, files in found.items()
        if not any(_errors_for(tool, target))
    ]
    schema, _, table = target[MIGRATION_TABLE].rpartition(".")
    trusts_unknown = target[ON_UNKNOWN_REVISION] == "ready"
    notes = tuple(found[likeliest].notes(likeliest))
    return NeededMigrations(tuple(candidates), schema, table, trusts_unknown, notes)


def check_options(target: Target) -> Iterator[InvalidInput]:
    """Yield the errors in the options. The tool must be known here, to check its ids.

    An empty database shows the tool only when the first migration runs, which is too late.
    """
    if target[MIGRATION_IGNORE] and not target[MIGRATION_DIR]:
        problem = "#migration-ignore= has no effect without #migration-dir="
        yield InvalidInput(problem, "remove #migration-ignore=")
    if tool := BY_NAME.get(target[MIGRATION_TOOL]):
        yield from _errors_for(tool, target)
    elif target[MIGRATION_DIR]:
        # `read_needs` takes the tool from the files.
        return
    elif target[ON_UNKNOWN_REVISION]:
        yield from _errors_for_alembic(target)
    elif target[MIGRATION]:
        advice = (
            f"take the target for your tool from {documentation('guides/migrations')}; "
            "for any tool, you can replace the options for migrations with #column=TABLE.COLUMN"
        )
        yield InvalidInput("#migration= needs #migration-tool=", advice)
    elif target[MIGRATION_TABLE]:
        problem = "#migration-table= has no effect without a migration to wait for"
        yield InvalidInput(problem, "remove #migration-table=")


def _errors_for(tool: MigrationTool, target: Target) -> Iterator[InvalidInput]:
    if tool.history is None:
        yield from _errors_for_alembic(target)
        return
    example = f"#migration={tool.example_id}"
    for migration in target[MIGRATION]:
        if not tool.accepts(migration):
            problem = f"{migration!r} is not an id of {tool.name}"
            yield InvalidInput(problem, f"write one like {example}")
    if not waits_for_migrations(target):
        problem = "#migration-tool= has no effect without a migration to wait for"
        yield InvalidInput(problem, f"add one like {example}")
    if target[MIGRATION_DIR] and not tool.files:
        problem = f"#migration-dir= does not work with {tool.name}"
        yield InvalidInput(problem, f"replace #migration-dir= with an id like {example}")
    if target[ON_UNKNOWN_REVISION]:
        problem = f"#on-unknown-revision= has no effect with {tool.name}"
        yield InvalidInput(problem, "remove #on-unknown-revision=")


def _errors_for_alembic(target: Target) -> Iterator[InvalidInput]:
    lacking = "" if target[MIGRATION_DIR] else "#migration-dir=PATH"
    if not target[ON_UNKNOWN_REVISION]:
        lacking += "#on-unknown-revision=ready"
    if target[MIGRATION]:
        advice = f"replace #migration= with {lacking}" if lacking else "remove #migration="
        yield InvalidInput("#migration= does not work with Alembic, which keeps no history", advice)
    elif not target[MIGRATION_DIR]:
        yield InvalidInput("the gate needs the folder with Alembic's revisions", f"add {lacking}")
    elif lacking:
        yield _CHOOSE


def _read_table(text: str) -> str:
    name = re.sub('["`]', "", text)
    if not TABLE_PATTERN.fullmatch(name):
        raise invalid(f"{text!r} is not the name of a table", "write NAME or SCHEMA.NAME")
    return name


MIGRATION_IGNORE = Option(
    "migration-ignore",
    ValueKind("PATTERN", LINE.read),
    "migrations in those folders that never run: ids, files, Django's labels or SUBFOLDER/, with "
    "commas between them; * is a wildcard",
    many=True,
)
MIGRATION_TOOL = Option(
    "migration-tool",
    choice(
        *BY_NAME,
        otherwise="for another tool, replace the options for migrations with #column=TABLE.COLUMN "
        "or #query=SQL",
    ),
    "the migration tool; with #migration-dir=, you rarely need it",
    "",
)
MIGRATION_TABLE = Option(
    "migration-table",
    ValueKind("NAME", _read_table),
    "the tool's table, if it has another name or schema than usual: NAME or SCHEMA.NAME",
    "",
)
ON_UNKNOWN_REVISION = Option(
    "on-unknown-revision",
    choice("ready", "wait"),
    "what to do if the database is at an Alembic revision that is not in the files",
    "",
)
MIGRATION_OPTIONS = (
    MIGRATION.replace(check=check_options),
    MIGRATION_DIR.replace(read_files=with_needs),
    MIGRATION_IGNORE,
    MIGRATION_TOOL,
    MIGRATION_TABLE,
    ON_UNKNOWN_REVISION,
)

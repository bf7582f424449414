"""The options for migrations, and what they require together with the application's files."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import TYPE_CHECKING

from service_precheck.core.errors import InvalidInput, UsageError, invalid
from service_precheck.targets.options.schema import MIGRATION, MIGRATION_DIR
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import ValueKind, choice

from .tools import BY_NAME, MigrationTool

if TYPE_CHECKING:
    from .alembic import Revision
    from .needed import NeededMigrations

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


def read_needs(target: Target) -> NeededMigrations:
    """Return what a target and its folders require. Raises UsageError."""
    from .alembic import Revisions  # noqa: PLC0415 loads ast
    from .folders import read_folder  # noqa: PLC0415 loads pathlib
    from .needed import NeededMigrations  # noqa: PLC0415

    tool = BY_NAME.get(target[MIGRATION_TOOL])
    ids = list(target[MIGRATION])
    revisions: list[Revision] = []
    baselines: list[str] = []
    for folder in target[MIGRATION_DIR]:
        files = read_folder(folder, tool)
        tool = files.tool
        ids += files.ids
        revisions += files.revisions
        baselines += files.baselines
    if tool and (error := next(_errors_for(tool, target), None)):
        raise UsageError(error)
    schema, _, table = target[MIGRATION_TABLE].rpartition(".")
    return NeededMigrations(
        tool,
        schema,
        table,
        ids=tuple(dict.fromkeys(ids)),
        revisions=Revisions(revisions),
        baselines=tuple(baselines),
        trusts_unknown=target[ON_UNKNOWN_REVISION] == "ready",
    )


def _errors_for(tool: MigrationTool, target: Target) -> Iterator[InvalidInput]:
    yield from filter(None, map(tool.id_error, target[MIGRATION]))
    has_folder = bool(target[MIGRATION_DIR])
    has_chosen = bool(target[ON_UNKNOWN_REVISION])
    if has_folder and not tool.files:
        advice = f"name the newest migration, as in #migration={tool.example_id}"
        yield InvalidInput(f"#migration-dir= does not work with {tool.name}", advice)
    if tool.history is None and has_folder and not has_chosen:
        yield _CHOOSE
    if tool.history is not None and has_chosen:
        yield InvalidInput(f"#on-unknown-revision= has no effect with {tool.name}", "remove it")


def _check_text(target: Target) -> Iterator[InvalidInput]:
    names = [option.name for option in (MIGRATION_TOOL, MIGRATION_TABLE) if target[option]]
    if target[ON_UNKNOWN_REVISION] and not target[MIGRATION_DIR]:
        yield InvalidInput("#on-unknown-revision= needs Alembic's files", "add #migration-dir=PATH")
    elif names and not waits_for_migrations(target):
        advice = "add #migration=ID or #migration-dir=PATH"
        yield InvalidInput(f"#{names[0]}= has no effect without a migration to wait for", advice)
    elif tool := BY_NAME.get(target[MIGRATION_TOOL]):
        yield from _errors_for(tool, target)


def _read_table(text: str) -> str:
    name = re.sub('["`]', "", text)
    if not re.fullmatch(r"([\w$-]+\.)?[\w$-]+", name):
        raise invalid(f"{text!r} is not the name of a table", "write NAME or SCHEMA.NAME")
    return name


MIGRATION_TOOL = Option(
    "migration-tool",
    choice(*BY_NAME),
    "the migration tool; needed if the gate finds the tables or files of several tools",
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
    MIGRATION.replace(check=_check_text),
    MIGRATION_DIR.replace(read_files=read_needs),
    MIGRATION_TOOL,
    MIGRATION_TABLE,
    ON_UNKNOWN_REVISION,
)

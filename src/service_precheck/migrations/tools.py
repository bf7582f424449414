"""The migration tools: their tables, their ids and their files. The tests run the real tools."""

import re
from typing import NamedTuple

from . import histories
from .histories import NUMBER, VERSION, History


class MigrationTool(NamedTuple):
    """One tool. In lower case, its `name` is a value of `#migration-tool=`.

    table: the default name of its table.
    follows_search_path: True if it finds its table anywhere in PostgreSQL's search path. Otherwise,
        it looks only in `current_schema()`.
    values: SQL for the values that `history` gets from each row. Each starts with the name of a
        column, and the first one orders the rows.
    foreign_columns: a table with one of these columns belongs to another tool.
    lock_row: SQL for one more row, from a `{lock}` table that has the table's name plus "lock".
    history: interprets the rows. It is None if the tool keeps no history.
    ids: the pattern of a migration's id.
    files: the pattern of a versioned forward migration's path below its folder, with a group `id`.
        It is "" if the names of the files do not show which migrations are required.
    baseline_files: the same for files that replace earlier ones, but only in a new database.
    repair: what to do after a migration has failed or was interrupted.
    """

    name: str
    table: str
    follows_search_path: bool
    values: tuple[str, ...]
    history: type[History] | None
    foreign_columns: tuple[str, ...] = ()
    lock_row: str = ""
    ids: str = ".+"
    example_id: str = ""
    files: str = ""
    baseline_files: str = ""
    example_file: str = ""
    repair: str = ""

    def fits(self, columns: set[str]) -> bool:
        """Return True if a table with these columns, in lower case, may belong to this tool."""
        needed = {value.partition(" ")[0] for value in self.values}
        return needed <= columns and columns.isdisjoint(self.foreign_columns)

    def accepts(self, migration: str) -> bool:
        """Return True if `#migration=` can work with this id."""
        return self.history is not None and bool(re.fullmatch(self.ids, migration))


_FLYWAY_FILE = rf"(?P<id>{VERSION.pattern})(__[^/]*)?\.(?i:sql|java|kt|class|sh|bash|py)"

TOOLS = (
    MigrationTool(
        name="Flyway",
        table="flyway_schema_history",
        follows_search_path=False,
        values=("installed_rank", "version", "type", "success IS TRUE"),
        history=histories.FlywayHistory,
        ids=VERSION.pattern,
        example_id="2.1",
        files=f"(.*/)?V{_FLYWAY_FILE}",
        baseline_files=f"(.*/)?B{_FLYWAY_FILE}",
        example_file="V2.1__add_notes.sql",
        repair="undo its changes, run flyway repair, and migrate again",
    ),
    MigrationTool(
        name="Liquibase",
        table="databasechangelog",
        follows_search_path=False,
        values=("orderexecuted", "id", "filename", "author", "exectype"),
        lock_row="SELECT NULL, NULL, NULL, NULL, 'LOCKED' FROM {lock} WHERE locked IS TRUE",
        history=histories.LiquibaseHistory,
        example_id="add-notes",
        repair="run liquibase release-locks, and update again",
    ),
    MigrationTool(
        name="Prisma",
        table="_prisma_migrations",
        follows_search_path=True,
        values=(
            "started_at",
            "migration_name",
            "finished_at IS NOT NULL",
            "rolled_back_at IS NOT NULL",
            "logs IS NOT NULL",
        ),
        history=histories.PrismaHistory,
        # The timestamp alone is not the name of a migration.
        ids="(?![0-9]+$)[^/]+",
        example_id="20260131120000_add_notes",
        files=r"(?P<id>[^/]+)/migration\.sql",
        example_file="20260131120000_add_notes/migration.sql",
        repair="undo its changes, run prisma migrate resolve --rolled-back ID, and deploy again",
    ),
    MigrationTool(
        name="golang-migrate",
        table="schema_migrations",
        follows_search_path=False,
        values=("version", "dirty IS FALSE"),
        history=histories.GolangMigrateHistory,
        ids=NUMBER.pattern,
        example_id="10",
        files=rf"(?P<id>{NUMBER.pattern})_[^/]*\.up\.[^/]*",
        example_file="000010_add_notes.up.sql",
        repair="undo its changes, run migrate force with the previous version, and migrate again",
    ),
    MigrationTool(
        name="Rails",
        table="schema_migrations",
        follows_search_path=True,
        values=("version",),
        foreign_columns=("dirty", "success"),
        history=histories.RailsHistory,
        ids=NUMBER.pattern,
        example_id="20260131120000",
        files=rf"(.*/)?(?P<id>{NUMBER.pattern})_[^/]*\.rb",
        example_file="20260131120000_add_notes.rb",
    ),
    MigrationTool(
        name="Django",
        table="django_migrations",
        follows_search_path=True,
        values=("id", "app", "name"),
        history=histories.DjangoHistory,
        # Django's commands accept the number alone, but its table has the whole name.
        ids=r"\w+\.(?![0-9]+$)[^./]+",
        example_id="shop.0010_add_notes",
        # Django skips subfolders, names that start with _ or ~, and those that have further dots.
        files=r"(?P<id>[^_~./][^./]*)\.py",
        example_file="0010_add_notes.py",
    ),
    MigrationTool(
        name="Alembic",
        table="alembic_version",
        follows_search_path=True,
        values=("version_num",),
        history=None,
        files=r"(.*/)?(?!__init__|env\.py)[^/]*\.py",
        example_file="ae1027a6acf_add_notes.py",
    ),
)
BY_NAME = {tool.name.lower(): tool for tool in TOOLS}
ALEMBIC = BY_NAME["alembic"]
DJANGO = BY_NAME["django"]

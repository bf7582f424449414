"""The migration tools: their tables, their ids and their files. The tests run the real tools."""

import re
from typing import NamedTuple

from . import histories
from .histories import NUMBER, SCRIPT_SUFFIXES, VERSION, History


class MigrationTool(NamedTuple):
    """One tool. In lower case, its `name` is a value of `#migration-tool=`.

    table: the default name of its table.
    follows_search_path: True if it finds its table anywhere in PostgreSQL's search path. Otherwise,
        it looks only in `current_schema()`.
    values: SQL for the values that `history` gets from each row. Each starts with the name of a
        column, and the first one orders the rows.
    schema: the default schema of its table in PostgreSQL, if it has one of its own.
    other_columns: further columns that tell its table from that of another tool.
    foreign_columns: a table with one of these columns belongs to another tool.
    usual_columns: if it is set, a hint never proposes a table that has further columns.
    lock_row: SQL for one more row, from a `{lock}` table that has the table's name plus "lock".
    history: interprets the rows. It is None if the tool keeps no history.
    ids: the pattern of a migration's id.
    files: the pattern of a forward migration's path below its folder, with a group `id`. It is ""
        if the gate cannot tell from the files which migrations are required.
    marker: if it is set, a file without a number at its start must contain this pattern.
    repair: what to do after a migration has failed or was interrupted.
    """

    name: str
    table: str
    follows_search_path: bool
    values: tuple[str, ...]
    history: type[History] | None
    schema: str = ""
    other_columns: tuple[str, ...] = ()
    foreign_columns: tuple[str, ...] = ()
    usual_columns: frozenset[str] = frozenset()
    lock_row: str = ""
    ids: str = ".+"
    example_id: str = ""
    files: str = ""
    marker: str = ""
    example_file: str = ""
    repair: str = ""

    def fits(self, columns: set[str]) -> bool:
        """Return True if a table with these columns, in lower case, may belong to this tool."""
        needed = {value.partition(" ")[0] for value in (*self.values, *self.other_columns)}
        return needed <= columns and columns.isdisjoint(self.foreign_columns)

    def accepts(self, migration: str) -> bool:
        """Return True if `#migration=` can work with this id."""
        return self.history is not None and bool(re.fullmatch(self.ids, migration))


# The + keeps a pattern from trying each shorter number, which is slow in a large folder.
_NUMBER = f"(?P<id>{NUMBER.pattern}+)"
# Compilers put declarations beside the scripts, and some projects their tests.
_STEM = r"[^/]+(?<!\.d)(?<!\.test)(?<!\.spec)"
_SUFFIX = f"(?:{'|'.join(SCRIPT_SUFFIXES)})"
_SCRIPT = rf"(?P<id>{_STEM})\.{_SUFFIX}"
_EXPORTS_UP = (
    r"\bexports\.up\b|\bexport (?:async |function |const |let |var )+up\b"
    r"|\A(?s:(?>.*?\b(?:module\.exports ?=|export(?: default)?) ?\{).*\bup ?[(:,}])"
)
_ONE_WAY_SQL = r"(?<!\.up)(?<!\.down)\.sql"
_IN_ITS_FOLDER = r"(?P<id>[^/]+)/migration\.sql"
# The timestamp alone is not the name of a migration.
_NAME = "(?![0-9]+$)[^/]+"

FLYWAY = MigrationTool(
    name="Flyway",
    table="flyway_schema_history",
    follows_search_path=False,
    values=(
        *("installed_rank", "version", "type", "success IS TRUE"),
        *("description", "script", "checksum"),
    ),
    history=histories.FlywayHistory,
    ids=VERSION.pattern,
    example_id="2.1",
    # Projects configure further suffixes, such as .pgsql.
    files=r"(.*/)?(?P<id>(?:[VB][0-9]|R__)[^/]*)\.(?i:[a-z]*sql|ddl|java|kt|class|sh|bash|py)",
    example_file="V2.1__add_notes.sql",
    repair="undo its changes, run flyway repair, and migrate again",
)
DJANGO = MigrationTool(
    name="Django",
    table="django_migrations",
    follows_search_path=True,
    values=("id", "app", "name"),
    history=histories.DjangoHistory,
    # Django's commands accept the number alone, but its table has the whole name.
    ids=r"\w+\.(?![0-9]+$)[^./]+",
    example_id="shop.0010_add_notes",
    # Django skips names that start with _ or ~, and those that have further dots.
    files=r"(.*/)?(?P<id>[^_~./][^./]*)\.pyc?",
    example_file="shop/migrations/0010_add_notes.py",
)
ALEMBIC = MigrationTool(
    name="Alembic",
    table="alembic_version",
    follows_search_path=True,
    values=("version_num",),
    history=None,
    files=r"(.*/)?(?!__init__)[^/]*\.py",
    example_file="ae1027a6acf_add_notes.py",
)
TYPEORM = MigrationTool(
    name="TypeORM",
    table="migrations",
    follows_search_path=False,
    values=("timestamp", "name"),
    other_columns=("id",),
    history=histories.NamedHistory,
    ids=".+[0-9]{13}",
    example_id="AddNotes1769860800000",
    files=f"(.*/)?{_SCRIPT}",
    example_file="1769860800000-AddNotes.js",
)
DRIZZLE = MigrationTool(
    name="Drizzle",
    table="__drizzle_migrations",
    schema="drizzle",
    follows_search_path=False,
    values=("created_at", "name"),
    other_columns=("hash",),
    history=histories.NamedHistory,
    ids=_NAME,
    example_id="20260131120000_add_notes",
    files=_IN_ITS_FOLDER,
    example_file="20260131120000_add_notes/migration.sql",
)
# Drizzle before 1.0. Its rows have no names, so `#migration=` does not work with it.
OLD_DRIZZLE = DRIZZLE._replace(
    values=("created_at", "hash"),
    history=histories.OldDrizzleHistory,
    ids="(?!)",
    files=r"meta/_journal\.json",
    example_file="meta/_journal.json",
)
LARAVEL = MigrationTool(
    name="Laravel",
    table="migrations",
    follows_search_path=True,
    values=("id", "migration"),
    other_columns=("batch",),
    history=histories.LaravelHistory,
    ids=_NAME,
    example_id="2026_01_31_120000_add_notes",
    files=r"(?P<id>[^/_]*_[^/]*)\.php",
    example_file="2026_01_31_120000_add_notes.php",
)
SEQUELIZE = MigrationTool(
    name="Sequelize",
    table="SequelizeMeta",
    follows_search_path=True,
    values=("name",),
    # With `run_on`, the table is db-migrate's, whose rows also name the files.
    usual_columns=frozenset(
        ("name", "id", "createdat", "updatedat", "created_at", "updated_at", "run_on")
    ),
    history=histories.SequelizeHistory,
    ids=_NAME,
    example_id="20260131120000-add-notes",
    # The id of an SQL file keeps its suffix.
    files=rf"(?P<id>{_STEM}(?=\.{_SUFFIX}\Z)|[0-9][^/]*(?<![._-]down)\.sql\Z)(?:\.{_SUFFIX})?",
    marker=_EXPORTS_UP,
    example_file="20260131120000-add-notes.js",
)
# Umzug names its table like any other model, so Sequelize's option `underscored` changes the name.
UNDERSCORED_SEQUELIZE = SEQUELIZE._replace(table="sequelize_meta")

# If one table fits several tools, it belongs to the first. Sequelize is the least specific.
TOOLS = (
    FLYWAY,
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
        ids=_NAME,
        example_id="20260131120000_add_notes",
        files=_IN_ITS_FOLDER,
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
        files=rf"{_NUMBER}_[^/]*\.up\.[^/]*",
        example_file="000010_add_notes.up.sql",
        repair="undo its changes, run migrate force with the previous version, and migrate again",
    ),
    MigrationTool(
        name="Rails",
        table="schema_migrations",
        follows_search_path=True,
        values=("version",),
        foreign_columns=("dirty", "success"),
        history=histories.NumberedHistory,
        ids=NUMBER.pattern,
        example_id="20260131120000",
        files=rf"(.*/)?{_NUMBER}_[^/]*\.rb",
        example_file="20260131120000_add_notes.rb",
    ),
    DJANGO,
    ALEMBIC,
    DRIZZLE,
    OLD_DRIZZLE,
    TYPEORM,
    MigrationTool(
        name="Knex",
        table="knex_migrations",
        follows_search_path=False,
        values=("id", "name"),
        other_columns=("batch",),
        history=histories.NamedHistory,
        ids=_NAME,
        example_id="20260131120000_add_notes",
        files=_SCRIPT,
        marker=_EXPORTS_UP,
        example_file="20260131120000_add_notes.js",
    ),
    MigrationTool(
        name="Kysely",
        table="kysely_migration",
        follows_search_path=True,
        values=("name",),
        other_columns=("timestamp",),
        history=histories.NamedHistory,
        ids=_NAME,
        example_id="1769860800000_add_notes",
        files=_SCRIPT,
        marker=_EXPORTS_UP,
        example_file="1769860800000_add_notes.js",
    ),
    MigrationTool(
        name="goose",
        table="goose_db_version",
        follows_search_path=True,
        values=("id", "version_id", "is_applied IS TRUE"),
        history=histories.GooseHistory,
        ids=NUMBER.pattern,
        example_id="10",
        files=rf"{_NUMBER}_[^/]*(?:{_ONE_WAY_SQL}|(?<!_test)\.go)",
        example_file="00010_add_notes.sql",
    ),
    MigrationTool(
        name="dbmate",
        table="schema_migrations",
        follows_search_path=False,
        values=("version",),
        foreign_columns=("dirty", "success"),
        history=histories.NumberedHistory,
        ids=NUMBER.pattern,
        example_id="20260131120000",
        files=rf"{_NUMBER}[^/]*{_ONE_WAY_SQL}",
        example_file="20260131120000_add_notes.sql",
    ),
    MigrationTool(
        name="sqlx",
        table="_sqlx_migrations",
        follows_search_path=False,
        values=("version", "success IS TRUE"),
        other_columns=("execution_time",),
        history=histories.SqlxHistory,
        ids=NUMBER.pattern,
        example_id="20260131120000",
        files=rf"{_NUMBER}_[^/]*(?<!\.down)\.sql",
        example_file="20260131120000_add_notes.up.sql",
        repair="undo its changes, delete its row from _sqlx_migrations, and migrate again",
    ),
    LARAVEL,
    SEQUELIZE,
    UNDERSCORED_SEQUELIZE,
)
_VARIANTS = OLD_DRIZZLE, UNDERSCORED_SEQUELIZE
BY_NAME = {tool.name.lower(): tool for tool in TOOLS if tool not in _VARIANTS}

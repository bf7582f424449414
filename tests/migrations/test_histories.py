"""The verdict on each tool's table, also in states that the tests with real tools do not reach.

SQLite holds the tables, and runs the gate's own queries.
"""

import hashlib
import json
import sqlite3
from collections.abc import Collection
from contextlib import closing
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from harness.attempts import single
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict, ready
from service_precheck.migrations import pending
from service_precheck.migrations.check import check_migrations
from service_precheck.migrations.migration import Migration
from service_precheck.migrations.pending import CONDITIONAL_SECONDS, STALLED_SECONDS
from service_precheck.migrations.tools import TOOLS
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.sql import Row
from service_precheck.system import clock
from tests.migrations.folders import TRUSTING, write

FLYWAY = "flyway_schema_history (installed_rank, version, type, success)"
LIQUIBASE = "DATABASECHANGELOG (ORDEREXECUTED, ID, FILENAME, AUTHOR, EXECTYPE)"
PRISMA = "_prisma_migrations (started_at, migration_name, finished_at, rolled_back_at, logs)"
GOLANG = "schema_migrations (version, dirty)"
RAILS = "schema_migrations (version)"
DJANGO = "django_migrations (id, app, name)"
ALEMBIC = "alembic_version (version_num)"
GOOSE = "goose_db_version (id, version_id, is_applied)"
SQLX = "_sqlx_migrations (version, success, execution_time)"
KNEX = "knex_migrations (id, name, batch)"
SEQUELIZE = "SequelizeMeta (name)"
UNDERSCORED = "sequelize_meta (name)"
DB_MIGRATE = "migrations (id, name, run_on)"
LARAVEL = "migrations (id, migration, batch)"
TOOL_OF = {
    GOOSE: "goose",
    SQLX: "sqlx",
    KNEX: "knex",
    FLYWAY: "flyway",
    LIQUIBASE: "liquibase",
    PRISMA: "prisma",
    GOLANG: "golang-migrate",
    DJANGO: "django",
}

CONDITION = "public function shouldRun(): bool\n{\n    return Feature::active(Notes::class);\n}"


class SqliteSession:
    peer = "db"
    missing_table_hint = ""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection

    def list_columns(self, schema: str, tables: Collection[str]) -> list[Row]:
        columns = "sqlite_master t, pragma_table_info(t.name) c"
        rows = self.select(f"SELECT 'main', t.name, c.name, 1, 1, 1 FROM {columns}", "")
        return [row for row in rows if str(row[1]).lower() in tables or "migration" in row[1]]

    def quoted(self, schema: str, table: str) -> str:
        return table

    def denied(self, schema: str, table: str) -> NotReady:
        raise AssertionError("SQLite has no privileges")

    def select(self, query: str, table: str) -> list[Row]:
        rows = self._connection.execute(query)
        return [tuple(None if value is None else str(value) for value in row) for row in rows]


def verdict(options: str, tables: dict[str, str], attempt: Attempt | None = None) -> Verdict:
    """Return the verdict on a database whose tables have these VALUES."""
    target = single(f"postgresql://app@db/shop{options}", {})
    with closing(sqlite3.connect(":memory:")) as connection:
        for table, rows in tables.items():
            connection.executescript(f"CREATE TABLE {table}; INSERT INTO {table} VALUES {rows}")
            if table == FLYWAY:
                for column in ("description", "script", "checksum"):
                    connection.execute(f"ALTER TABLE flyway_schema_history ADD {column}")
        try:
            attempt = attempt or Attempt(0, Shared())
            return ready(check_migrations(target, SqliteSession(connection), attempt))
        except NotReady as error:
            return error.verdict


def verdict_on(migration: str, table: str, rows: str) -> Verdict:
    """Return the verdict on a migration of the tool that owns a table, or else of Rails."""
    tool = TOOL_OF.get(table, "rails")
    return verdict(f"#migration-tool={tool}#migration={migration}", {table: rows})


@pytest.mark.parametrize(
    ("table", "rows", "migration"),
    [
        (FLYWAY, "(1, '001.10', 'SQL', 1)", "1_10.0"),
        (FLYWAY, "(1, '10', 'BASELINE', 1)", "9.5"),
        (FLYWAY, "(1, '9', 'SQL', 1), (2, '9', 'DELETE', 1), (3, '10', 'SQL', 1)", "9"),
        (FLYWAY, "(1, '9', 'SQL', 1), (2, '9', 'DELETE', 1), (3, '9', 'SQL', 1)", "9"),
        (GOOSE, "(1, 9, 1), (2, 9, 0), (3, 9, 1)", "009"),
        (KNEX, "(1, '9_a.ts', 1)", "9_a.js"),
        (FLYWAY, "(3, '9', 'SQL', 1), (2, '9', 'UNDO_SQL', 1), (1, '9', 'SQL', 1)", "9"),
        (LIQUIBASE, "(1, '1', 'a.xml', 'ann', 'MARK_RAN')", "a.xml::1::ann"),
        (PRISMA, "(1, 'a', NULL, 2, 'error'), (3, 'a', 4, NULL, NULL)", "a"),
        (GOLANG, "(10, 1)", "009"),
        (RAILS, "('10'), ('9')", "009"),
    ],
)
def test_succeeded(table: str, rows: str, migration: str) -> None:
    """A migration has succeeded in any spelling of its id, whatever came later."""
    assert verdict_on(migration, table, rows).ready


@pytest.mark.parametrize(
    ("table", "rows", "migration", "seen"),
    [
        (FLYWAY, "(1, '9', 'BASELINE', 1), (2, NULL, 'SQL', 1)", "10", "at 9, needs 10"),
        (FLYWAY, "(1, '1.10', 'SQL', 1)", "1.1", "at 1.10, needs 1.1"),
        (FLYWAY, "(0, '0', 'SCHEMA', 1)", "0", "has applied nothing"),
        (FLYWAY, "(1, '9', 'SQL', 1), (2, '9', 'UNDO_SQL', 1)", "9", "has applied nothing"),
        (FLYWAY, "(1, '9', 'SQL', 1), (2, '9', 'DELETE', 1)", "9", "has applied nothing"),
        (GOOSE, "(1, 0, 1), (2, 9, 1), (3, 9, 0)", "9", "has applied nothing"),
        (SQLX, "(9, 0, 1)", "9", "9 is running or has failed"),
        (KNEX, "(1, '9_a.js', 1)", "9_b", "at 9_a, needs 9_b"),
        (FLYWAY, "(1, '9', 'SQL_BASELINE', 0)", "8", "9 has failed"),
        (LIQUIBASE, "(1, '1', 'a.xml', 'ann', 'EXECUTED')", "b.xml::1::ann", "needs b.xml"),
        (PRISMA, "(1, 'a', NULL, NULL, NULL)", "a", "a is running"),
        (PRISMA, "(1, 'a', NULL, NULL, 'error')", "b", "a has failed"),
        (GOLANG, "(10, 1)", "10", "10 is running or has failed"),
        (GOLANG, "(-1, 1)", "0", "has applied nothing"),
        (RAILS, "('9'), ('11')", "10", "at 11, needs 10"),
        ("schema_migrations (version, success)", "(10, 0)", "10", "not with the columns"),
        (DJANGO, "(1, 'shop', 'a'), (2, 'auth', 'b')", "shop.b", "at shop.a, needs shop.b"),
        (DJANGO, "(1, 'shop', '02'), (2, 'shop', '01_all')", "shop.03_c", "at shop.02,"),
        (DJANGO, "(1, 'auth', 'a')", "shop.a", "nothing for the app shop, needs shop.a"),
    ],
)
def test_not_succeeded(table: str, rows: str, migration: str, seen: str) -> None:
    """Neither an unfinished row nor another migration's row counts. The gate keeps waiting."""
    found = verdict_on(migration, table, rows)
    assert found.cause in ("migration-pending", "migration-failed")
    assert seen in found.seen
    assert not found.final


@pytest.mark.parametrize(
    ("rows", "is_ready"),
    [
        ("(1, '20', 'SQL_BASELINE', 1)", True),
        ("(1, '12', 'SQL', 1), (2, '21', 'SQL', 1)", True),
        ("(1, '12', 'SQL', 1), (2, '21', 'SQL', 0)", False),
        ("(1, '12', 'SQL', 1)", False),
    ],
)
def test_a_release_with_only_a_baseline(rows: str, is_ready: bool, tmp_path: Path) -> None:
    """An upgraded database never gets the baseline's row, so a later migration also counts."""
    (tmp_path / "B20__all.sql").touch()
    assert verdict(f"#migration-dir={tmp_path}", {FLYWAY: rows}).ready == is_ready


@pytest.mark.parametrize(
    ("applied", "is_ready"),
    [("0001_a", False), ("0002_b", False), ("0001_a 0002_b", True), ("0001_all", True)],
)
def test_a_squashed_django_migration(applied: str, is_ready: bool, tmp_path: Path) -> None:
    """It needs its own row, or a row for each migration that it replaces."""
    text = "class Migration(Base):\n    replaces = [('shop', '0001_a'), ('shop', '0002_b')]\n"
    write(tmp_path, "shop/migrations/__init__.py")
    write(tmp_path, "shop/migrations/0001_all.py", text=text)
    rows = ", ".join(f"(1, 'shop', '{name}')" for name in applied.split())
    assert verdict(f"#migration-dir={tmp_path}", {DJANGO: rows}).ready == is_ready


@pytest.mark.parametrize(
    ("journal", "rows", "needs"),
    [
        ("a1 b2 c4", "a1 b3 c4", ""),
        ("a1 b2", "a1 b9", ""),
        ("a1 b2", "a1 x2", ""),
        ("a1 b2 c4", "a1 b3", "c4"),
        ("a1 b2 c4", "a1 c4", "b2"),
        ("a1 b4", "a1 b3", "b4"),
        ("a1 a2 c4", "a1 c4", "a2"),
        ("a1 a2 c4", "a3 c4", "a2"),
    ],
    ids=["corrected", "latest", "edited", "pending", "skipped", "runs again", "equal", "one row"],
)
def test_the_times_in_drizzles_journal(journal: str, rows: str, needs: str, tmp_path: Path) -> None:
    """A row with another time counts for one file with its hash, unless Drizzle will run that file.

    Each word is the text of a file, and then its time.
    """
    entries = [{"tag": word, "when": int(word[1])} for word in journal.split()]
    write(tmp_path, "meta/_journal.json", text=json.dumps({"entries": entries}))
    for word in journal.split():
        write(tmp_path, f"{word}.sql", text=word[0])
    values = (
        f"({time}, '{hashlib.sha256(text.encode()).hexdigest()}')" for text, time in rows.split()
    )
    found = verdict(
        f"#migration-dir={tmp_path}", {"__drizzle_migrations (created_at, hash)": ", ".join(values)}
    )
    assert found.ready == (not needs)
    assert found.seen.partition(" needs ")[2] == needs


@pytest.mark.parametrize(
    ("method", "rows", "at_once", "after_a_minute"),
    [
        ("function shouldRun(): bool {\n  // Not yet.\n  return FALSE;\n}", "1_a", True, True),
        ("function shouldRun() { return false; }", "0_old", False, False),
        ("function shouldRun() { return true; }", "1_a 3_c", False, False),
        ("// function shouldRun() { return false; }", "1_a 3_c", False, False),
        ("function shouldRun() { return false || on(); }", "1_a", False, True),
        (CONDITION, "1_a", False, True),
        (CONDITION, "1_a 2_b", True, True),
        (CONDITION, "1_a 3_c", True, True),
        (CONDITION, "0_old", False, False),
        (CONDITION, "3_c", False, False),
    ],
)
def test_should_run_in_laravel(method, rows, at_once, after_a_minute, tmp_path, monkeypatch):
    """A migration that Laravel may skip holds the gate for a minute at most. Others still count."""
    write(tmp_path, "1_a.php")
    write(tmp_path, "2_b.php", text=method)
    tables = {LARAVEL: ", ".join(f"(1, '{name}', 1)" for name in rows.split())}
    attempt = Attempt(0, Shared())

    def is_ready_at(seconds):
        monkeypatch.setattr(clock, "monotonic", lambda: seconds)
        return verdict(f"#migration-dir={tmp_path}", tables, attempt).ready

    assert is_ready_at(0) == at_once
    assert is_ready_at(CONDITIONAL_SECONDS - 1) == at_once
    assert is_ready_at(CONDITIONAL_SECONDS) == after_a_minute


def test_a_conditional_migration_by_its_id(tmp_path, monkeypatch):
    """The log names a migration that the gate goes on without. `#migration=` insists on it."""
    write(tmp_path, "1_a.php")
    write(tmp_path, "2_b.php", text=CONDITION)
    monkeypatch.setattr(pending, "CONDITIONAL_SECONDS", 0)
    options, tables = f"#migration-dir={tmp_path}", {LARAVEL: "(1, '1_a', 1)"}
    assert "lacks only 2_b" in verdict(options, tables).seen
    assert not verdict(f"{options}#migration=2_b", tables).ready


def test_several_tables() -> None:
    """The table of another tool does not count."""
    tables = {FLYWAY: "(1, '9', 'SQL', 1)", GOLANG: "(99, 0)", "own (version)": "(10)"}
    assert not verdict("#migration=10#migration-tool=flyway", tables).ready
    assert not verdict("#migration=99#migration-tool=rails", tables).ready
    assert verdict("#migration=10#migration-tool=golang-migrate", tables).ready
    assert verdict("#migration=10#migration-tool=rails#migration-table=own", tables).ready


@pytest.mark.parametrize(
    ("table", "rows", "short_id", "full_id"),
    [
        (DJANGO, "(1, 'shop', '0006_a_b')", "shop.0006_a", "shop.0006_a_b"),
        (PRISMA, "(1, '2026_a_b', 2, NULL, NULL)", "2026_a", "2026_a_b"),
        (LIQUIBASE, "(1, '1', 'db/a.xml', 'bo', 'EXECUTED')", "a.xml::1::bo", "db/a.xml::1::bo"),
    ],
)
def test_a_shortened_id(table: str, rows: str, short_id: str, full_id: str) -> None:
    """Two ids may start alike, so the gate waits. It shows the full id at once."""
    found = verdict_on(short_id, table, rows)
    assert not found.ready
    assert found.urgent_hint.endswith(f"#migration={full_id}")
    assert verdict_on(full_id, table, rows).ready


def test_another_tool_with_the_same_names(tmp_path: Path) -> None:
    """Pop's files and table are named like golang-migrate's. The table is not called missing."""
    (tmp_path / "10_notes.up.sql").touch()
    found = verdict(f"#migration-dir={tmp_path}", {RAILS: "('10')"})
    assert "schema_migrations, but not with the columns of golang-migrate" in found.seen
    assert "#column=" in found.urgent_hint


@pytest.mark.parametrize(
    ("current", "opens_with"),
    [
        ("a2 b2", ["ready", "wait"]),
        ("a2 b2 later", ["ready", "wait"]),
        ("a2 later", ["ready"]),
        ("later", ["ready"]),
        ("a2", []),
        ("a2 b1", []),
        ("b1 later", []),
        ("removed b2", []),
    ],
)
def test_alembic(current: str, opens_with: list[str], tmp_path: Path) -> None:
    """An unknown revision opens the gate only by choice, and never if a branch is surely behind."""
    for name, parent in {"a1": "removed", "a2": "a1", "b1": None, "b2": "b1"}.items():
        (tmp_path / f"{name}.py").write_text(f"revision = {name!r}\ndown_revision = {parent!r}")
    rows = ", ".join(f"('{name}')" for name in current.split())
    for choice in ("ready", "wait"):
        found = verdict(f"#migration-dir={tmp_path}#on-unknown-revision={choice}", {ALEMBIC: rows})
        assert found.ready == (choice in opens_with)


def write_revisions(folder: Path, **parents: str | None) -> None:
    for name, parent in parents.items():
        write(folder, f"{name}.py", text=f"revision = {name!r}\ndown_revision = {parent!r}")


@pytest.mark.parametrize(
    ("current", "options", "is_ready"),
    [
        ("new", "", True),
        ("old2", "", False),
        ("next", "#migration-ignore=archive/", False),
        ("last", "#migration-ignore=archive/", True),
    ],
)
def test_alembic_subfolders(current, options, is_ready, tmp_path):
    """They count only if the database is at one of their revisions."""
    write_revisions(tmp_path, new=None)
    write_revisions(tmp_path / "archive", old1=None, old2="old1")
    write(tmp_path, "archive/helpers.py")
    write_revisions(tmp_path / "2027", next="new", last="next")
    found = verdict(f"#migration-dir={tmp_path}{TRUSTING}{options}", {ALEMBIC: f"('{current}')"})
    assert found.ready == is_ready


def test_alembic_with_a_folder_for_each_database(tmp_path):
    """The log names the folder of the missing head, and the path to write."""
    # As in Prefect, both histories start with the same id.
    write_revisions(tmp_path / "postgresql", first=None, p2="first")
    write_revisions(tmp_path / "sqlite", first=None, s1="first")
    found = verdict(f"#migration-dir={tmp_path}{TRUSTING}", {ALEMBIC: "('p2')"})
    assert f"needs s1 in {tmp_path}/sqlite" in found.seen
    option = found.urgent_hint.rpartition(" ")[2]
    assert option == f"#migration-dir={tmp_path}/postgresql"
    assert verdict(option + TRUSTING, {ALEMBIC: "('p2')"}).ready


def test_an_alembic_revision_named_env(tmp_path):
    """Only Alembic's own `env.py` is not a revision."""
    write_revisions(tmp_path, a=None, env="a")
    assert "needs env" in verdict(f"#migration-dir={tmp_path}{TRUSTING}", {ALEMBIC: "('a')"}).seen


@pytest.mark.parametrize(
    ("tables", "expected"),
    [
        ({KNEX: "(1, '1_a.js', 1), (2, '2_b.js', 1)"}, "has Knex's"),
        ({SEQUELIZE: "('1_a.js')"}, "Sequelize on db is at 1_a, needs 2_b"),
        ({KNEX: "(1, 'other.js', 1)", SEQUELIZE: "('1_a.js'), ('2_b.js')"}, "has Sequelize's"),
        ({KNEX: "(1, '1_a.js', 1)", SEQUELIZE: "('1_a.js'), ('2_b.js')"}, "=knex or sequelize"),
        ({UNDERSCORED: "('1_a.js'), ('2_b.js')"}, "has Sequelize's"),
        ({UNDERSCORED: "('1_a.js')"}, "Sequelize on db is at 1_a, needs 2_b"),
        (
            {SEQUELIZE: "('1_a.js')", UNDERSCORED: "('1_a.js'), ('2_b.js')"},
            "#migration-table=SequelizeMeta or sequelize_meta",
        ),
        ({"orders (id)": "(1)"}, "has no table of Knex, Kysely or Sequelize yet"),
        ({"migrations (id, name, batch)": "(1, '1_a.js', 1)"}, "#migration-table=main.migrations"),
        ({"migrations (id, timestamp, name)": "(1, 1, 'A')"}, "a Job or another process"),
    ],
)
def test_the_table_decides(tables, expected, tmp_path):
    """Several tools name their files alike. A table with rows for other files does not count."""
    write(tmp_path, "1_a.js", "2_b.js")
    found = verdict(f"#migration-dir={tmp_path}", tables)
    assert expected in f"{found.seen} {found.hint}"
    assert found.ready == expected.endswith("'s")


@pytest.mark.parametrize(
    ("files", "rows", "needs"),
    [
        ("1_a.sql 2_b.sql", "1_a.sql 2_b.sql", ""),
        ("1_a.sql 2_b.sql", "1_a.sql", "2_b.sql"),
        ("1_a.sql", "other.js", "1_a.sql"),
        ("1_a.up.sql 1_a.down.sql 2_b.sql", "1_a 2_b", ""),
        ("1_a.sql 2_b.js 3_c.sql", "1_a.sql 2_b.js", "3_c.sql"),
        ("1_a.js 1_a-up.sql 2_seed.sql", "1_a.js", ""),
        ("1_a.js 1_a.sql 2_b.js", "1_a.js", "2_b"),
    ],
)
def test_sql_files_of_umzug(files: str, rows: str, needs: str, tmp_path: Path) -> None:
    """They need their rows, unless the application runs only the scripts beside them."""
    write(tmp_path, *files.split())
    values = ", ".join(f"('{name}')" for name in rows.split())
    found = verdict(f"#migration-dir={tmp_path}", {SEQUELIZE: values})
    assert found.ready == (not needs)
    assert found.seen.partition(" needs ")[2] == needs


def test_sql_files_beside_scripts(tmp_path: Path) -> None:
    """They do not make Sequelize's table count, but `#migration=` can require one of them."""
    write(tmp_path, "1_a.js", "2_b.sql")
    options = f"#migration-dir={tmp_path}"
    assert verdict(options, {KNEX: "(1, '1_a.js', 1)", SEQUELIZE: "('other.js')"}).ready
    assert not verdict(f"{options}#migration=2_b.sql", {SEQUELIZE: "('1_a.js')"}).ready


@pytest.mark.parametrize("scope", ["", "shop"])
def test_the_table_of_db_migrate(scope: str, tmp_path: Path) -> None:
    """With the option from the hint, the gate opens exactly when each script has its row."""
    write(tmp_path, "1-a.js", "2-b.js", "sqls/1-a-up.sql")
    first = f"(1, '{scope}/1-a', 0)"
    options = f"#migration-dir={tmp_path}"
    options += verdict(options, {DB_MIGRATE: first}).urgent_hint.rpartition(" ")[2]
    assert verdict(options, {DB_MIGRATE: first}).seen.endswith("is at 1-a, needs 2-b")
    assert verdict(options, {DB_MIGRATE: f"{first}, (2, '{scope}/2-b', 0)"}).ready


def test_the_table_of_an_unknown_tool(tmp_path: Path) -> None:
    """No hint proposes it. If the user names it, the log shows at once what to write instead."""
    write(tmp_path, "1_a.js")
    tables = {"migrations (id, name, hash)": "(1, 'a', '')"}
    options = f"#migration-dir={tmp_path}"
    assert "main.migrations" not in verdict(options, tables).hint
    found = verdict(f"{options}#migration-table=migrations", tables)
    assert found.urgent_hint.endswith("#column=TABLE.COLUMN")


def test_files_that_never_run(tmp_path, monkeypatch):
    """After some minutes without progress, the hint points to the Job, and then to the option."""
    write(tmp_path, "1_a.js", "2_b.js", "3_c.js", "4_d.js")
    options, attempt = f"#migration-dir={tmp_path}", Attempt(0, Shared())

    def hint_at(seconds, rows):
        monkeypatch.setattr(clock, "monotonic", lambda: seconds)
        return verdict(options, {SEQUELIZE: rows}, attempt).urgent_hint

    assert not hint_at(0, "('1_a.js')")
    rows = "('1_a.js'), ('3_c.js')"
    assert not hint_at(STALLED_SECONDS, rows)
    assert not hint_at(2 * STALLED_SECONDS - 1, rows)
    advice, _, option = hint_at(2 * STALLED_SECONDS, rows).rpartition(" ")
    assert "the Job" in advice
    assert option == "#migration-ignore=2_b,4_d"
    assert verdict(options + option, {SEQUELIZE: rows}).ready


@pytest.mark.parametrize(
    ("rows", "advice"),
    [("(1, 1, 'A1700000000000')", "ignore=sqlite/"), ("(1, 1, 'other')", "#column=TABLE.COLUMN")],
)
def test_other_late_hints(rows, advice, tmp_path, monkeypatch):
    """A whole subfolder never runs, or the table has no row for any file."""
    for number in range(10):
        name = f"sqlite/{number}.js" if number else "0.js"
        write(tmp_path, name, text=f"class A170000000000{number} {{}}")
    monkeypatch.setattr(pending, "STALLED_SECONDS", 0)
    found = verdict(f"#migration-dir={tmp_path}", {"migrations (id, timestamp, name)": rows})
    assert found.urgent_hint.endswith(advice)


_VALUES = st.none() | st.sampled_from(["t", "1", "0", "BASELINE", "²", "9" * 5000]) | st.text("._a")


@pytest.mark.slow
@given(st.lists(st.tuples(*[_VALUES] * 7)))
def test_nonsense_in_a_table(rows: list[Row]) -> None:
    """No value makes a history crash, or include a migration that it does not name."""
    for tool in TOOLS:
        if tool.history:
            history = tool.history(row[: len(tool.values)] for row in rows)
            assert history.missing([Migration(tool.example_id, timestamp=7)])
            assert history.latest(tool.example_id) != tool.example_id

"""The options for the schema, and the migrations that the gate finds in an application's folder."""

import os
from pathlib import Path

import pytest

from service_precheck import reading
from service_precheck.core.errors import UsageError
from service_precheck.migrations.files.listing import MAX_DEPTH
from service_precheck.migrations.options import (
    MIGRATION_TABLE,
)
from service_precheck.migrations.tools import DJANGO, TOOLS, MigrationTool
from service_precheck.targets.target import Target
from tests.migrations.folders import DATABASE, TRUSTING, example_text, heads, ids, needs, write


@pytest.mark.parametrize(
    ("tool", "files", "expected"),
    [
        ("Flyway", "V10__b.sql V9__a.SQL 2026/V9_1__c.sql V11.sql V12__d.pgsql", "9 9_1 10 11 12"),
        ("Flyway", "V1__a.sql U2__b.sql afterMigrate.sql V3__c.sql.bak .old/V4__d.sql", "1"),
        ("Flyway", "R__view.sql V1__a.sql V2__readme.md V3_c.sql", "1 R__view"),
        (
            "Flyway",
            "V1__A.class V1__A$1.class V2__b.sql V2__b.sql.conf V3_1_C.class V4D.class",
            "1 2 3_1",
        ),
        ("Flyway", "V1__a.sql B5__all.sql", "1"),
        ("Flyway", "B3__all.sql B5__all.sql", "5"),
        ("Prisma", "0_a/migration.sql 1_b/migration.sql 2_c/down.sql lock.toml", "0_a 1_b"),
        ("Drizzle", "1_a/migration.sql 1_a/snapshot.json", "1_a"),
        ("golang-migrate", "10_b.up.sql 9_a.up.sql 11_c.down.sql seeds/12_d.up.sql a.go", "9 10"),
        ("Rails", "001_a.rb old/2_b.active_storage.rb helper.rb", "001 2"),
        ("Knex", "1_a.js 1_a.js.map 1_a.d.ts 2_b.cjs 2_b.test.js utils/3_c.js index.js", "1_a 2_b"),
        ("Kysely", "1_a.ts 1_a.js 2_b.mjs 2_b.d.mts 3_c.spec.ts README.md", "1_a 2_b"),
        ("Sequelize", "1_a.js 2_b.up.sql 2_b.down.sql down/3_c.sql schema.sql", "1_a 2_b.up.sql"),
        ("goose", "1_a.sql 2_b.go 2_b_test.go 3_c_test.go embed.go", "1 2"),
        ("dbmate", "001_a.sql 2.sql schema.sql", "001 2"),
        ("sqlx", "1_a.sql 2_b.up.sql 2_b.down.sql 3_c.down.sql", "1 2"),
        ("Laravel", "2026_01_a.php index.php tenant/2026_02_b.php", "2026_01_a"),
    ],
)
def test_only_versioned_forward_migrations_count(tool, files, expected, tmp_path):
    """The gate requires the files that the tool would apply, in the tool's order."""
    write(tmp_path, *files.split())
    assert ids(tmp_path, tool=tool) == expected.split()


@pytest.mark.parametrize(
    "tool",
    [tool for tool in TOOLS if tool.files and tool is not DJANGO],
    ids=lambda tool: tool.name,
)
def test_the_files_show_the_tool(tool: MigrationTool, tmp_path: Path) -> None:
    """The documented file of each tool matches that tool, also in a ConfigMap's volume."""
    write(tmp_path / "..2026_01_31", tool.example_file, text=example_text(tool))
    (tmp_path / "..data").symlink_to("..2026_01_31")
    top = tool.example_file.partition("/")[0]
    (tmp_path / top).symlink_to(f"..data/{top}")
    candidates = needs(tmp_path, "" if tool.history else TRUSTING).candidates
    assert tool in [candidate.tool for candidate in candidates]


def test_files_of_another_tool(tmp_path):
    """They do not make the options of the application's own tool invalid."""
    write(tmp_path, "alembic/a.py", "alembic/sql/R__view.sql", text="revision = 'a'")
    assert heads(tmp_path / "alembic") == ["a"]
    write(tmp_path, "goose/1_a.sql", "goose/2_b.go")
    assert ids(tmp_path / "goose", "#migration-ignore=1") == ["2"]


def test_folders_and_ids_add_up(tmp_path: Path) -> None:
    """An application may have several folders, and migrations that only its code contains."""
    write(tmp_path, "common/V1__a.sql", "vendor/V2__b.sql")
    found = ids(tmp_path / "common", f"#migration-dir={tmp_path}/vendor#migration=3")
    assert sorted(found) == ["1", "2", "3"]


def test_alembic_files_are_not_executed(tmp_path: Path) -> None:
    """Only the assignments must be valid. They may have types, comments and several lines."""
    write(tmp_path, "env.py", text="raise SystemExit")
    attack = f"open('{tmp_path}/ran', 'w')\n"
    write(tmp_path, "versions/a.py", text=f"{attack}revision = u'a'\ndown_revision = None")
    write(tmp_path, "versions/b.py", text='revision: str = "b"\r\nprint "Python 2"')
    write(tmp_path, "versions/c.py", text="revision='c'\nbranch_labels = ('reports',)")
    merge = """revision = 'd'  # a merge
down_revision: Union[str, Sequence[str], None] = (
    'a',  # (the first)
    'b',
)
depends_on: str | None = "reports"
"""
    write(tmp_path, "versions/d.py", text=merge)
    revisions = needs(tmp_path, TRUSTING).candidates[0].revisions
    assert revisions.required([]) == revisions.applied(["d"]) == {"a", "b", "c", "d"}
    assert not (tmp_path / "ran").exists()


@pytest.mark.parametrize(
    ("files", "text", "options", "message"),
    [
        ("", "", "", "is empty"),
        (".keep lost+found/V1__a.sql", "", "", "is empty"),
        ("0001_initial.py view.sql", "", "", "contains no migrations"),
        ("V1__a.sql", "", "#migration-tool=rails", "contains no migrations of Rails"),
        ("V1__a.sql", "", "#migration-ignore=*", "check #migration-ignore="),
        ("V1__a.sql", "", "#migration-ignore=1", "leaves no migration"),
        ("meta/_journal.json", '{"entries": [{}]}', "", "not a journal of Drizzle"),
        ("V1__a.sql", "", "#migration=V2", "not an id of Flyway"),
        ("V1__a.sql", "", TRUSTING, "has no effect"),
        ("a.py", "revision = 'a'", "", "add #on-unknown-revision=ready"),
        ("a.py", "revision = name()", TRUSTING, "not a literal"),
        ("a.py", "revision = 'a'\ndown_revision = 'a'", TRUSTING, "precedes itself"),
    ],
)
def test_errors_in_a_folder(
    files: str, text: str, options: str, message: str, tmp_path: Path
) -> None:
    """The gate never takes a folder that it does not understand for "nothing to wait for"."""
    write(tmp_path, *files.split(), text=text)
    with pytest.raises(UsageError, match=message):
        needs(tmp_path, options)


@pytest.mark.parametrize("path", ["versions/b.py", "versions/2026/b.py"])
@pytest.mark.parametrize(
    "text",
    [
        "revision, down_revision = 'b', 'a'",
        "(\n    revision,\n    down_revision,\n) = 'b', 'a'",
        "name = revision = 'b'",
        "revision = 'b'; down_revision = 'a'",
        "revision = 'b'\ndown_revision, depends_on = 'a', None",
        "revision = 'a'\nrevision += '2'",
        "revision = 'a'\nif NEW:\n    revision = 'b'",
        "revision: str = f'{NAME}'",
        "revision = 'b",
        "revision = None",
        "revision = 'b'\nfrom ids import down_revision",
        "from ids import *",
        "revision = 'b'\nfrom ids import *",
        "revision = 'b'\nfrom ids import (\n    down_revision,\n)",
        "globals().update(revision='b')",
        "'''\nrevision = 'a'\n'''",
    ],
)
def test_an_alembic_file_that_the_gate_cannot_read(text: str, path: str, tmp_path: Path) -> None:
    """The error names the file. Without this revision, the gate would open too early."""
    write(tmp_path, "versions/a.py", text="revision = 'a'")
    write(tmp_path, path, text=f"{text}\ndef upgrade(): pass")
    with pytest.raises(UsageError, match=path) as caught:
        needs(tmp_path, TRUSTING)
    assert caught.value.exit_status == 2


def test_other_python_files(tmp_path: Path) -> None:
    """Like Alembic, the gate accepts a helper module only outside the folder of the revisions."""
    write(tmp_path, "versions/a.py", text="revision = 'a'")
    write(tmp_path, "env.py", "versions/__init__.py", text="revision = 'ignored'")
    write(tmp_path, "helpers.py", "versions/shared/helpers.py", "versions/README")
    assert heads(tmp_path) == ["a"]
    write(tmp_path, "versions/helpers.py")
    with pytest.raises(UsageError, match=r"no revision in .*versions/helpers\.py"):
        needs(tmp_path, TRUSTING)


def test_other_uses_of_the_word_revision(tmp_path: Path) -> None:
    """Strings, comments, functions and reads do not change a file's revision."""
    text = """revision = 'a'
# Don't write revision = 'comment'.
log = logger(revision)
QUERY = '''UPDATE "pages" SET
revision = 'string'
'''
def upgrade(
    revision=None,
):

    revision = 'local'
"""
    write(tmp_path, "a.py", text=text)
    assert heads(tmp_path) == ["a"]


def test_computed_labels(tmp_path: Path) -> None:
    """A label that is not a literal is an error only if another revision may refer to it."""
    write(tmp_path, "a.py", text="revision = 'a'\nbranch_labels = (names.REPORTS,)")
    write(tmp_path, "b.py", text="revision = 'b'\ndepends_on = 'a'")
    assert heads(tmp_path) == ["b"]
    write(tmp_path, "c.py", text="revision = 'c'\ndepends_on = 'reports'")
    with pytest.raises(UsageError, match="branch_labels is not a literal"):
        needs(tmp_path, TRUSTING)


def test_deep_folders(tmp_path: Path) -> None:
    """A link to the folder itself does no harm. A limit on the depth protects Python's stack."""
    write(tmp_path, "1_a.up.sql")
    (tmp_path / "current").symlink_to(".")
    assert ids(tmp_path) == ["1"]
    write(tmp_path, "x/" * (MAX_DEPTH + 1) + "README")
    with pytest.raises(UsageError, match="levels"):
        needs(tmp_path)


def test_paths_that_are_not_folders(tmp_path: Path) -> None:
    """A missing folder, a file and a pipe each give status 2."""
    os.mkfifo(tmp_path / "a.py")
    for name, message in (("no", "does not exist"), ("a.py", "Not a directory"), ("", "a pipe")):
        with pytest.raises(UsageError, match=message) as caught:
            needs(tmp_path / name)
        assert caught.value.exit_status == 2


@pytest.mark.parametrize("wait", ["#migration-tool=rails#migration=1", "#migration-dir=/m"])
@pytest.mark.parametrize(
    ("url", "table"),
    [
        (f"{DATABASE}?x-migrations-table=own", "own"),
        (f'{DATABASE}?x-migrations-table="a"."b"&x-migrations-table-quoted=1', "a.b"),
        (f"{DATABASE}?x-migrations-table=own#migration-table=chosen", "chosen"),
        ("mysql://app@tcp(db)/shop?x-migrations-table=own", "own"),
        ("jdbc:mysql://db/shop?user=app&createDatabaseIfNotExist=true", ""),
    ],
)
def test_the_url_of_the_tool(url: str, table: str, wait: str) -> None:
    """The gate reads the database and the table to which a tool with this URL writes."""
    target = reading.parse(url + wait)
    assert isinstance(target, Target)
    assert (target.path, target[MIGRATION_TABLE]) == ("/shop", table)


def test_a_table_in_the_url_requires_nothing() -> None:
    """The same URL also works for a gate that waits only for the database."""
    assert reading.parse(f"{DATABASE}?x-migrations-table=own") == reading.parse(DATABASE)


def test_the_folder_of_another_machine_is_not_read() -> None:
    """`explain` and `lint` accept a folder that exists only in the pod."""
    text = f"{DATABASE}#migration-dir=/nowhere"
    assert reading.parse(text).from_files is None


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (f"{DATABASE}#migration-tool=flyway", "has no effect without a migration to wait for"),
        (f"{DATABASE}#migration-table=history", "has no effect without a migration to wait for"),
        (
            f"{DATABASE}#migration=42",
            "needs #migration-tool=.*guides/migrations",
        ),
        (f"{DATABASE}#migration-ignore=a", "has no effect without #migration-dir="),
        (f"{DATABASE}#migration=1{TRUSTING}", "does not work with Alembic"),
        (f"{DATABASE}#migration=a#migration-tool=alembic", "does not work with Alembic"),
        (
            f"{DATABASE}#migration=0002_notes#migration-tool=django",
            "#migration=shop.0010_add_notes",
        ),
        (f"{DATABASE}#migration=shop.0002#migration-tool=django", "not an id of Django"),
        (f"{DATABASE}#migration=20260131120000#migration-tool=prisma", "not an id of Prisma"),
        (f"{DATABASE}#migration-dir=/m#migration-tool=liquibase", "does not work with Liquibase"),
        (f"{DATABASE}#migration=1#migration-table=a'b", "not the name of a table"),
        (f"{DATABASE}?migration=1", "write .*#migration="),
        (f"{DATABASE}?sslmode=disable&column=a.b", "write .*#column="),
        ("mysql://app@db/shop?migration-dir=/m", "write .*#migration-dir="),
        (f"{DATABASE}#column=note", "TABLE.COLUMN"),
        (f"{DATABASE}#column=a.b,a.c", "for each"),
        (f"{DATABASE}#privilege=insert", "add #table="),
        (f"not({DATABASE}#migration-dir=/m)", r"does not work in not\(\)"),
        (f"not({DATABASE}#table=a#column=b.c)", "names 2 objects"),
        ("mysql://db/shop#migration=1", "#migration= needs a user"),
        ("mysql://app@db#migration=1", "needs a database"),
        ("mysql://app@db#column=a.b", "#column=DATABASE.a.b"),
        ("mysql://app@db#privilege=create", "needs a database"),
    ],
)
def test_errors_in_the_options(text: str, message: str) -> None:
    """An option that could never work, or that would check nothing, is an error."""
    with pytest.raises(UsageError, match=message):
        reading.parse(text)


@pytest.mark.parametrize("option", ["migration=1", "column=a.b", "privilege=create"])
def test_a_url_without_a_login(option: str) -> None:
    """Spring passes the login separately. The gate asks for it, but not for the database."""
    with pytest.raises(UsageError, match="#user=") as caught:
        reading.parse(f"jdbc:mysql://db/shop#{option}")
    assert "needs a database" not in str(caught.value)


def test_the_search_path_of_rails():
    """Rails keeps its table in that schema."""
    rails = reading.parse(f"{DATABASE}?schema_search_path=shop")
    assert rails == reading.parse(f"{DATABASE}?search_path=shop")

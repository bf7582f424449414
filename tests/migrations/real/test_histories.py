"""Histories that are not a straight line: baselines, squashes, late migrations and branches."""

from pathlib import Path

import pytest

from service_precheck import reading
from service_precheck.core.errors import UsageError
from tests.migrations.real.databases import ShopDatabase
from tests.migrations.real.node_projects import OldDrizzleProject
from tests.migrations.real.projects import (
    AlembicProject,
    DjangoProject,
    FlywayProject,
    GolangMigrateProject,
    LiquibaseProject,
    MigratingProject,
    PrismaProject,
    RailsProject,
    create,
)
from tests.migrations.real.releases import Release, Waiting

pytestmark = pytest.mark.timeout(400)


def needing(project: MigratingProject, number: int, migration: str) -> Release:
    """Return a version that reads the table `orders_NUMBER`, and waits for this migration."""
    return Release(project.database, f"SELECT id FROM orders_{number}", [project.target(migration)])


@pytest.mark.smoke
def test_flyway_baseline_command(database: ShopDatabase, tmp_path: Path) -> None:
    """A baseline covers the versions up to its own, although they have no rows."""
    project = FlywayProject(tmp_path, database)
    below, baseline, above = project.add(8), project.add(9), project.add(10)
    database.sql(f"{create(8)}; {create(9)}")
    project.run("baselineVersion=9", "baseline")
    below.assert_starts()
    baseline.assert_starts()
    above.assert_waits(text="is at 9, needs 10")


def test_flyway_baseline_file(database: ShopDatabase, tmp_path: Path) -> None:
    """In a new database, a B file replaces earlier versions. An older database never needs one."""
    project = FlywayProject(tmp_path, database)
    project.write("B9__everything.sql", create(8))
    below = project.add(8)
    project.migrate()
    below.assert_starts()

    project.write("B10__everything.sql", create(8))
    above = project.add(11)
    above.assert_waits()
    project.migrate()
    above.assert_starts()


def test_flyway_files_and_late_migrations(database: ShopDatabase, tmp_path: Path) -> None:
    """The gate requires the same files as Flyway, even one that is older than the latest row.

    If a later release deletes a file, `repair` adds a DELETE row, but the schema is still there.
    """
    project = FlywayProject(tmp_path, database)
    applied = ("V001__a.sql", "V1_1__b.sql", "V2.0__c.SQL", "V3.sql", "more/V4__d.sql", "R__e.sql")
    ignored = ("U5__a.sql", "v6__b.sql", "V7_c.sql", ".hidden/V8__d.sql")
    for name in applied + ignored:
        project.write(name, "SELECT 1")
    old = project.add(10)
    project.migrate()
    old.assert_starts()
    for spelling in ("1", "1.1", "2"):
        needing(project, 10, spelling).assert_starts()

    (project.folder / "V3.sql").unlink()
    late = project.add(9)
    late.assert_waits(text="is at 10, needs 9")
    project.add(11)
    project.run("outOfOrder=true", "repair", "migrate")
    assert database.sql("SELECT version FROM flyway_schema_history WHERE type = 'DELETE'")
    old.assert_starts()
    late.assert_starts()


def with_files(project: MigratingProject, query: str) -> Release:
    """Return a version that runs a query, and waits for a copy of the project's current files."""
    return Release(project.database, query, project.release(0).targets[-1:])


@pytest.mark.parametrize("database", ["postgresql", "mariadb"], indirect=True)
def test_flyway_repeatable_migrations(database, tmp_path):
    """A release adds only a view, and the next one only changes it. Older versions still start."""
    project = FlywayProject(tmp_path, database)
    project.add(1)
    project.migrate()
    versions = []
    for column, columns in (("a", "id AS a"), ("b", "id AS a, id AS b")):
        view = f"CREATE OR REPLACE VIEW recent AS\r\nSELECT {columns} FROM orders_1;\n"
        project.write("R__recent_orders.sql", f"\N{BYTE ORDER MARK}-- Café\n{view}")
        project.write("R__placeholder.sql", "SELECT '${flyway:timestamp}'")
        versions.append(with_files(project, f"SELECT {column} FROM recent"))
        versions[-1].assert_waits(text="needs R__")
        project.migrate()
        for version in versions:
            version.assert_starts()


def test_flyway_version_that_repair_has_deleted(database, tmp_path):
    """Flyway runs a new file with that version. This one also has a suffix from the settings."""
    project = FlywayProject(tmp_path, database)
    project.add(1)
    project.add(2)
    project.add(4)
    project.migrate()
    (project.folder / "V2__orders.sql").unlink()
    project.repair()
    project.write("V2__other.pgsql", create(3))
    release = with_files(project, "TABLE orders_3")
    release.assert_waits(text="is at 4, needs 2")
    project.run("outOfOrder=true", "sqlMigrationSuffixes=.sql,.pgsql", "migrate")
    release.assert_starts()


def test_flyway_classes(database, tmp_path):
    """As in Marquez, the class states another version than its name, which an SQL file has."""
    project = FlywayProject(tmp_path, database)
    project.add(1)
    project.migrate()
    project.add_class("V1_Backfill", version="1.1", statement=create(2))
    release = with_files(project, "TABLE orders_2")
    release.assert_waits()
    project.run("locations=classpath:migrations", "migrate")
    release.assert_starts()


def test_drizzle_skips_an_older_migration(database, tmp_path):
    """Before 1.0, it never runs one from a branch that is merged late. The hint says so at once."""
    project = OldDrizzleProject(tmp_path, database)
    project.add(10)
    project.migrate()
    late = project.add(9)
    project.migrate()
    late.assert_waits(text="needs 0009_orders")
    (verdict,) = late.verdicts()
    assert verdict.urgent_hint.endswith("#migration-ignore=0009_orders")


def test_drizzle_with_a_corrected_time(database, tmp_path):
    """The row keeps the time with which the migration ran. Its hash shows that it has run."""
    project = OldDrizzleProject(tmp_path, database)
    project.add(9)
    project.migrate()
    journal = project.folder / "meta/_journal.json"
    journal.write_text(journal.read_text().replace(project.id(9), project.id(8)))
    project.migrate()
    project.release(9).assert_starts()


def test_flyway_with_its_own_schema_and_table(database: ShopDatabase, tmp_path: Path) -> None:
    """#migration-table= finds the table, and the row for the new schema is not a migration.

    In PostgreSQL, Flyway leaves no row after a failure, even with `executeInTransaction=false`.
    """
    project = FlywayProject(tmp_path, database)
    project.add(9)
    target = f"{project.target('9')}#migration-table=sales.History"
    release = Release(database, "SELECT id FROM sales.orders_9", [target])
    settings = ("schemas=sales", "table=History")
    project.fail(*settings, "executeInTransaction=false")
    release.assert_waits(text="has applied nothing")
    project.run(*settings, "migrate")
    release.assert_starts()


def test_liquibase_results_and_equal_ids(database: ShopDatabase, tmp_path: Path) -> None:
    """MARK_RAN counts, and an ignored error does not. A full id tells equal ids apart."""
    project = LiquibaseProject(tmp_path, database)
    lines = (
        "--liquibase formatted sql",
        "--changeset ann:same",
        create(1),
        "--changeset ann:marked",
        "--preconditions onFail:MARK_RAN",
        "--precondition-sql-check expectedResult:1 SELECT count(*) FROM orders_1",
        create(1),
        "--changeset bob:same failOnError:false",
        f"{create(2)} with an error",
    )
    project.write("a.sql", "\n".join(lines))
    project.migrate()
    needing(project, 1, "marked").assert_starts()
    needing(project, 1, "migrations/a.sql::same::ann").assert_starts()
    needing(project, 2, "migrations/a.sql::same::bob").assert_waits()


def test_prisma_migration_completed_by_hand(database: ShopDatabase, tmp_path: Path) -> None:
    """`resolve --applied`, which also creates baselines, opens the gate after a failure."""
    project = PrismaProject(tmp_path, database)
    release = project.add(9)
    project.fail()
    release.assert_waits(Waiting.FAILED)
    database.sql(create(9))
    project.run("resolve", "--applied", project.id(9))
    release.assert_starts()


def test_golang_migrate_going_down(database: ShopDatabase, tmp_path: Path) -> None:
    """The way down to 9 looks like the way up to 9, so version 9 waits although it could start."""
    project = GolangMigrateProject(tmp_path, database)
    oldest, old, new = project.add(8), project.add(9), project.add(10)
    project.migrate()
    with project.running("down", "1"):
        oldest.assert_starts()
        assert database.application_can(old.query)
        for verdict in old.verdicts() + new.verdicts():
            assert verdict.seen.endswith(f"9 {Waiting.DIRTY.progress}")
    old.assert_starts()
    project.run("down", "-all")
    oldest.assert_waits()


def test_rails_schema_load_and_late_migrations(database: ShopDatabase, tmp_path: Path) -> None:
    """A loaded schema covers its migrations, but not an older one that is merged afterwards."""
    project = RailsProject(tmp_path, database)
    old, new = project.add(8), project.add(10)
    tables = "create_table :orders_8; create_table :orders_10"
    (tmp_path / "schema.rb").write_text(f"ActiveRecord::Schema.define(version: 10) {{ {tables} }}")
    project.run("db:schema:load")
    old.assert_starts()
    new.assert_starts()

    late = project.add(9)
    late.assert_waits()
    project.migrate()
    late.assert_starts()


def test_django_squashed_migrations(database: ShopDatabase, tmp_path: Path) -> None:
    """A squashed migration opens its own gate, and the gates of those that it replaces."""
    project = DjangoProject(tmp_path, database)
    old, new = project.add(9), project.add(10)
    project.run("squashmigrations", "shop", "0010", "--squashed-name=all", "--no-input")
    project.migrate()
    old.assert_starts()
    new.assert_starts()
    needing(project, 10, "shop.0001_all").assert_starts()


def test_alembic_file_that_the_gate_cannot_read(database: ShopDatabase, tmp_path: Path) -> None:
    """Alembic applies a revision with a tuple assignment, so the gate must not skip its file."""
    project = AlembicProject(tmp_path, database)
    project.add(1)
    text = f"revision, down_revision = 'b', 'rev1'\ndef upgrade(): op.execute('{create(2)}')"
    project.write("b.py", f"from alembic import op\n{text}")
    project.migrate()
    assert database.application_can("TABLE orders_2")
    (target,) = project.release(2).targets
    with pytest.raises(UsageError, match=r"b\.py sets revision"):
        reading.parse_all([(target, "")])


def test_alembic_branches(database: ShopDatabase, tmp_path: Path) -> None:
    """The gate needs every head. A merge and `depends_on` both replace the rows of earlier ones."""
    project = AlembicProject(tmp_path, database)
    project.folder_options = "#on-unknown-revision=wait"
    project.add(1)
    one_head = project.add(2)
    project.write("branch.py", project.revision(3, parent="rev1"))
    two_heads = project.release(3)
    project.run("upgrade", "rev2")
    two_heads.assert_waits(text="is at rev2, needs rev3")
    project.migrate()
    one_head.assert_starts()
    two_heads.assert_starts()

    project.run("merge", "heads", "--rev-id=merge", "--branch-label=merged")
    project.write("dependent.py", project.revision(4, parent=None, depends_on="merged"))
    merged = project.release(4)
    merged.assert_waits(text="needs rev4")
    project.migrate()
    merged.assert_starts()
    (verdict,) = two_heads.verdicts()
    assert not verdict.ready
    assert "rev4, which is not in the migration files" in verdict.seen

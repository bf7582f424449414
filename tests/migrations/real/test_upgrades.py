"""With each real tool, a version's gate is open exactly when that version can use the database."""

import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.process import Gate
from tests.migrations.real.databases import ShopDatabase
from tests.migrations.real.node_projects import (
    DrizzleProject,
    KnexProject,
    KyselyProject,
    OldDrizzleProject,
    SequelizeProject,
    TypeOrmProject,
    UmzugProject,
)
from tests.migrations.real.other_projects import (
    DbmateProject,
    GooseProject,
    LaravelProject,
    SqlxProject,
)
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
    script,
)
from tests.migrations.real.releases import Waiting

pytestmark = pytest.mark.timeout(400)


def case(kind, server, while_running=Waiting.PENDING, after_failure=Waiting.PENDING):
    """Return the parameters for one tool. CI has no time to build sqlx."""
    marks = [] if kind is SqlxProject else [pytest.mark.smoke]
    return pytest.param(kind, server, while_running, after_failure, marks=marks)


BOTH = ("postgresql", "mariadb")


@pytest.mark.parametrize(
    ("kind", "database", "while_running", "after_failure"),
    [
        case(FlywayProject, "postgresql"),
        case(FlywayProject, "mariadb", after_failure=Waiting.FAILED),
        *(case(LiquibaseProject, server, Waiting.RUNNING) for server in BOTH),
        case(PrismaProject, "postgresql", Waiting.RUNNING, Waiting.FAILED),
        *(
            case(GolangMigrateProject, server, Waiting.DIRTY, Waiting.DIRTY)
            for server in (*BOTH, "mysql")
        ),
        *(
            case(kind, server)
            for kind in (
                *(RailsProject, DjangoProject, AlembicProject, KnexProject, TypeOrmProject),
                *(DrizzleProject, OldDrizzleProject, SequelizeProject),
                *(GooseProject, DbmateProject, SqlxProject, LaravelProject),
            )
            for server in BOTH
        ),
        *(case(kind, "postgresql") for kind in (KyselyProject, UmzugProject)),
    ],
    indirect=["database"],
)
def test_an_upgrade_that_fails_at_first(
    kind: type[MigratingProject],
    database: ShopDatabase,
    while_running: Waiting,
    after_failure: Waiting,
    gate: Callable[..., Gate],
    tmp_path: Path,
) -> None:
    """The gates agree with a client if the database is empty, older, failed, running or newer.

    The old version can always start, and a waiting gate opens after the repair. As text, the old
    version 9 would come after 10.
    """
    project = kind(tmp_path, database)
    old = project.add(9)
    old.assert_waits(text="has no table")

    project.migrate()
    new = project.add(10)
    old.assert_starts()
    new.assert_waits(text=f"is at {project.id(9)}, needs ")

    project.fail()
    old.assert_starts()
    new.assert_waits(after_failure)
    waiting = gate(*new.targets)
    waiting.wait_output("needs")

    project.repair()
    old.assert_starts()
    new.assert_waits()

    with project.running(*project.migrate_words):
        old.assert_starts()
        new.assert_waits(while_running)
        assert waiting.running()
    old.assert_starts()
    new.assert_starts()
    assert waiting.wait().status == 0

    if project.revert_words:
        project.run(*project.revert_words)
        old.assert_starts()
        new.assert_waits()


@pytest.mark.parametrize(
    "kind",
    [
        *(KnexProject, TypeOrmProject, KyselyProject, SequelizeProject, DrizzleProject),
        *(GooseProject, DbmateProject, SqlxProject, LaravelProject),
    ],
)
def test_a_branch_that_is_merged_late(kind, database, tmp_path):
    """The newest file has its row, but an older one has none yet."""
    project = kind(tmp_path, database)
    old = project.add(10)
    project.migrate()
    late = project.add(9)
    old.assert_starts()
    late.assert_waits(text=f"is at {project.id(10)}, needs")
    project.migrate()
    late.assert_starts()


@pytest.mark.smoke
def test_the_gate_keeps_the_files_from_its_start(database, gate, tmp_path):
    """A later release may replace the folder while the gate waits."""
    project = KnexProject(tmp_path, database)
    project.add(9)
    copy = shutil.copytree(project.folder, tmp_path / "copy")
    env = {"DATABASE_URL": database.target}
    waiting = gate("auto", f"env(DATABASE_URL)#migration-dir={copy}", env=env)
    waiting.wait_output("has no table")
    shutil.rmtree(copy)
    project.migrate()
    assert waiting.wait().status == 0


@pytest.mark.parametrize("database", ["mariadb"], indirect=True)
def test_sqlx_after_half_a_migration(database, tmp_path):
    """The first statement has committed sqlx's row, but that row records a failure."""
    project = SqlxProject(tmp_path, database)
    release = project.add(9)
    project.write("0009_orders.up.sql", f"{create(8)}; {script(create(9))}")
    project.fail()
    release.assert_waits(Waiting.DIRTY)


@pytest.mark.smoke
@pytest.mark.parametrize("database", ["mariadb", "mysql"], indirect=True)
def test_prisma_with_a_table_written_by_hand(database: ShopDatabase, tmp_path: Path) -> None:
    """The gates agree with a client in the same states. Prisma itself does not run in this test.

    Its WebAssembly engine cannot migrate MySQL. The rows are those that it writes in PostgreSQL.
    """
    project = PrismaProject(tmp_path, database)
    old, new = project.add(9), project.add(10)

    def start(number: int) -> None:
        values = f"id = UUID(), migration_name = '{project.id(number)}'"
        database.sql(f"INSERT _prisma_migrations SET {values}")

    def record(change: str) -> None:
        is_open = "finished_at IS NULL AND rolled_back_at IS NULL"
        database.sql(f"UPDATE _prisma_migrations SET {change} WHERE {is_open}")

    def apply(number: int) -> None:
        start(number)
        database.sql(create(number))
        record("finished_at = NOW(3), applied_steps_count = 1")

    old.assert_waits(text="has no table")
    database.sql(
        "CREATE TABLE _prisma_migrations (id varchar(36) PRIMARY KEY, checksum varchar(64), "
        "finished_at datetime(3), migration_name varchar(255), logs text, "
        "rolled_back_at datetime(3), started_at datetime(3) DEFAULT NOW(3), "
        "applied_steps_count int DEFAULT 0)"
    )
    apply(9)
    old.assert_starts()
    new.assert_waits()

    start(10)
    old.assert_starts()
    new.assert_waits(Waiting.RUNNING)

    record("logs = 'unknown column'")
    old.assert_starts()
    new.assert_waits(Waiting.FAILED)

    record("rolled_back_at = NOW(3)")
    apply(10)
    old.assert_starts()
    new.assert_starts()

"""The gate reads the table that the tool would read, whatever PostgreSQL's search path is."""

from pathlib import Path

import pytest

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
)

pytestmark = pytest.mark.timeout(400)

each_tool = pytest.mark.parametrize(
    "kind",
    [
        *(FlywayProject, LiquibaseProject, GolangMigrateProject),
        *(PrismaProject, RailsProject, DjangoProject, AlembicProject),
        *(KnexProject, TypeOrmProject, KyselyProject, SequelizeProject, UmzugProject),
        *(DrizzleProject, OldDrizzleProject, GooseProject, DbmateProject, SqlxProject),
        LaravelProject,
    ],
)


@each_tool
def test_an_empty_schema_before_the_history(
    kind: type[MigratingProject], database: ShopDatabase, tmp_path: Path
) -> None:
    """Some tools use the history in `public`. The others start a new one in the empty schema."""
    project = kind(tmp_path, database)
    release = project.add(1)
    project.migrate()
    database.sql("CREATE SCHEMA app AUTHORIZATION owner; GRANT USAGE ON SCHEMA app TO app")
    # The tool gets the same schemas as the application has by default: "$user", public.
    database.sql(f"ALTER ROLE owner IN DATABASE {database.name} SET search_path = app, public")
    before = release.verdicts()
    project.migrate()
    was_pending = database.application_can("TABLE app.orders_1")
    for verdict in before:
        assert verdict.cause == "migration-pending" if was_pending else verdict.ready, verdict
    release.assert_starts()


@each_tool
def test_a_missing_schema_before_the_history(
    kind: type[MigratingProject], database: ShopDatabase, tmp_path: Path
) -> None:
    """Every tool skips a schema that does not exist, such as the first one in Supabase's path."""
    database.sql("CREATE SCHEMA extensions")
    database.sql(rf'ALTER DATABASE {database.name} SET search_path = "\$user", public, extensions')
    project = kind(tmp_path, database)
    release = project.add(1)
    release.assert_waits()
    project.migrate()
    release.assert_starts()

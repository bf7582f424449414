"""Columns, privileges, extensions, and where the gate looks for migrations. psycopg must agree."""

from collections.abc import Iterator

import pytest

from harness.attempts import Ask
from harness.protocols.postgresql.server import PostgreSQL, works


@pytest.fixture(scope="module")
def server() -> Iterator[PostgreSQL]:
    """A server with a login that has no privileges."""
    with PostgreSQL(hba=("local all postgres trust", "host all app 127.0.0.1/32 trust")) as made:
        made.sql("CREATE ROLE app LOGIN")
        yield made


@pytest.fixture
def url(server: PostgreSQL) -> str:
    """The application's URL for an empty database."""
    server.sql("DROP SCHEMA IF EXISTS public, other CASCADE")
    server.sql("CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO app")
    return f"postgresql://app@{server.address}/postgres"


@pytest.mark.parametrize(
    ("setup", "options", "statement"),
    [
        ("SELECT", "#privilege=create", "CREATE TABLE t ()"),
        ("REVOKE ALL ON SCHEMA public FROM app", "#privilege=create", "CREATE TABLE t ()"),
        ("SELECT", "#extension=plpgsql#extension=uuid-ossp", "SELECT uuid_generate_v4()"),
        (
            "CREATE TABLE t (id serial); GRANT SELECT ON t TO app",
            "#table=t#privilege=insert",
            "INSERT INTO t DEFAULT VALUES",
        ),
        (
            "CREATE TABLE t (id serial); GRANT ALL ON t TO app",
            "#table=t#privilege=insert",
            "INSERT INTO t DEFAULT VALUES",
        ),
        (
            "CREATE TABLE t (id int NOT NULL, note text); GRANT SELECT, INSERT (note) ON t TO app",
            "#table=t#privilege=insert",
            "INSERT INTO t VALUES (1, '')",
        ),
        (
            (
                "CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY); GRANT ALL ON t TO app;"
                'CREATE TABLE "order" (id int); GRANT SELECT ON "order" TO app'
            ),
            "#table=t#table=order#privilege=insert",
            'INSERT INTO t DEFAULT VALUES; INSERT INTO "order" VALUES (1)',
        ),
        (
            'CREATE TABLE "User" (id int, "a.B" int); GRANT SELECT (id) ON "User" TO app',
            '#column="User".ID#column=public."User"."a.B"',
            'SELECT "a.B" FROM "User"',
        ),
        (
            'CREATE SCHEMA other; CREATE TABLE other."History" AS SELECT 7 AS version',
            "#migration-tool=rails#migration=7#migration-table=other.History",
            'TABLE other."History"',
        ),
    ],
)
def test_the_remedy_works(
    setup: str, options: str, statement: str, server: PostgreSQL, url: str, ask: Ask
) -> None:
    """The gate waits while the application's statement fails. The hint's command fixes both."""
    server.sql(setup)
    verdict = ask(url + options)
    assert not verdict.ready
    assert not works(url, statement)
    server.sql(verdict.hint.removeprefix("run "))
    assert ask(url + options).ready
    assert works(url, statement)


def test_column(server: PostgreSQL, url: str, ask: Ask) -> None:
    """A column counts from its commit to its removal. A later migration's lock does not matter."""
    assert ask(f"{url}#column=t.note").cause == "missing-object"
    server.sql("CREATE TABLE t (id int); GRANT SELECT ON t TO app")
    with server.connect() as migration, migration.transaction():
        migration.execute("ALTER TABLE t ADD note text")
        assert ask(f"{url}#column=t.note").cause == "missing-object"
        assert ask(f"{url}#column=t.id").ready
    assert ask(f"{url}#column=t.note").ready
    server.sql("ALTER TABLE t DROP note")
    assert ask(f"{url}#column=t.note").cause == "missing-object"


@pytest.mark.parametrize("option", ["table=t", "column=t.a", "query=SELECT 0", "query=TABLE t"])
def test_the_hint_for_a_missing_object(url: str, ask: Ask, option: str) -> None:
    """People use these options to wait for a migration."""
    assert "must run the migrations" in ask(f"{url}#{option}").hint


def test_things_that_no_grant_provides(url: str, ask: Ask) -> None:
    """The message tells a missing package and a missing schema from a missing privilege."""
    assert "offers no extension" in ask(f"{url}#extension=unheard_of").seen
    assert "CREATE SCHEMA" in ask(f"{url}?schema=other#privilege=create").hint


def test_another_applications_migrations(server: PostgreSQL, url: str, ask: Ask) -> None:
    """A table outside the search path counts only if the URL or an option names its schema."""
    server.sql("CREATE SCHEMA other AUTHORIZATION app")
    assert works(
        url, "CREATE TABLE other.schema_migrations AS SELECT 99 AS version, false AS dirty"
    )
    wait = "#migration-tool=golang-migrate#migration=7"
    verdict = ask(f"{url}{wait}")
    assert verdict.cause == "migration-pending"
    assert ask(f"{url}{wait}{verdict.hint.split()[-1]}").ready
    assert ask(f"{url}?schema=other{wait}#query=TABLE schema_migrations").ready


def test_another_tool_in_a_later_schema(server: PostgreSQL, url: str, ask: Ask) -> None:
    """Its table neither ends the wait, nor competes with the table in the current schema."""
    target = f"{url}?currentSchema=other,public#migration-tool=flyway#migration=7"
    server.sql("CREATE SCHEMA other AUTHORIZATION app")
    server.sql("CREATE TABLE alembic_version (version_num text)")
    assert ask(target).cause == "migration-pending"
    server.sql("CREATE TABLE schema_migrations (version text)")
    server.sql(
        "CREATE TABLE other.flyway_schema_history AS SELECT 1 AS installed_rank, "
        "'7' AS version, 'SQL' AS type, true AS success, "
        "'a' AS description, 'V7__a.sql' AS script, 0 AS checksum"
    )
    server.sql("GRANT SELECT ON other.flyway_schema_history TO app")
    assert ask(target).ready


def test_a_long_history(server: PostgreSQL, url: str, ask: Ask) -> None:
    """The gate sees the last of many rows, and a gap between them."""
    server.sql("CREATE TABLE schema_migrations AS SELECT generate_series(2, 24000, 2) AS version")
    server.sql("GRANT SELECT ON schema_migrations TO app")
    assert ask(f"{url}#migration-tool=rails#migration=24000", 60).ready
    assert "at 24000, needs 7" in ask(f"{url}#migration-tool=rails#migration=7", 60).seen

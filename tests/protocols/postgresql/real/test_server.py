"""Tests of the PostgreSQL probe with a single real server: databases, tables, queries, errors and
the log.

psycopg must get the same results.
"""

import contextlib
import re
import subprocess
import time
from collections.abc import Iterator

import psycopg
import pytest

from harness.attempts import Ask
from harness.facts import check_version
from harness.process import CLI, run
from harness.protocols.postgresql.server import PostgreSQL, program, works
from harness.tls import Authority

pytestmark = pytest.mark.xdist_group("postgresql")

WORD = "kettle-of-fish"
# The login method of each user. The server rejects all other users.
LINES = (
    "local all postgres trust",
    "host all app,service-precheck 127.0.0.1/32 scram-sha-256",
)


@pytest.fixture(scope="module")
def server(authority: Authority) -> Iterator[PostgreSQL]:
    """A server with TLS, a login and a database."""
    with PostgreSQL(hba=LINES, authority=authority) as made:
        made.sql(f"CREATE ROLE app LOGIN PASSWORD '{WORD}'")
        made.sql("CREATE DATABASE shop")
        yield made


def test_version(server: PostgreSQL) -> None:
    """The documentation lists the version that these tests use."""
    ((version,),) = server.sql("SHOW server_version")
    check_version("postgresql", f"PostgreSQL {version.split()[0]}")


@pytest.mark.smoke
def test_login(server: PostgreSQL, ask: Ask) -> None:
    """A server that accepts the login is ready. The verdict names the database and the versions."""
    target = f"postgresql://app:{WORD}@{server.address}/shop"
    verdict = ask(target)
    assert verdict.ready
    assert re.fullmatch(
        rf"{server.address} answers queries \(database shop, PostgreSQL 15\.\d+, TLSv1\.3\)",
        verdict.seen,
    )
    assert works(target)
    assert ask(target.replace("postgresql:", "postgres:")) == verdict


@pytest.mark.parametrize(
    ("variables", "ending", "logs_in"),
    [
        ({"PGPASSWORD": WORD}, "", True),
        ({"PGPASSWORD": f"{WORD}-old"}, "", False),
        ({"PGPASSWORD": WORD}, "?password=", False),
        ({"PGPASSWORD": WORD, "PGSSLMODE": "verify-full"}, "", False),
    ],
)
def test_pgpassword(
    variables: dict[str, str], ending: str, logs_in: bool, server: PostgreSQL
) -> None:
    """The gate logs in with PGPASSWORD exactly if psql does, and never shows the password."""
    url = f"postgresql://app@{server.address}/shop{ending}"
    command = [program("psql"), "--no-password", url, "--command=SELECT 1"]
    assert (subprocess.run(command, env=variables, capture_output=True).returncode == 0) is logs_in
    done = run("check", url, command=CLI, env=variables)
    assert done.status == (0 if logs_in else 1), done.stderr
    assert WORD not in done.stdout + done.stderr


def test_without_a_user(server: PostgreSQL, ask: Ask) -> None:
    """If a target has no user, it is ready when the server can handle logins.

    The probe leaves nothing in the server's log.
    """
    since = len(server.log)
    verdict = ask(f"postgresql://{server.address}")
    assert verdict.ready
    assert (
        verdict.seen == f"{server.address} requires authentication by SASL (no credentials given)"
    )
    assert server.logged(since) == ""
    # For comparison: pg_isready leaves a line in the server's log each time.
    ready = [program("pg_isready"), "-h", "127.0.0.1", "-p", str(server.port), "-U", "trusty"]
    assert subprocess.run(ready, capture_output=True).returncode == 0
    server.wait_until(lambda: "no pg_hba.conf entry" in server.logged(since))


def test_without_a_user_where_nobody_needs_a_password(ask: Ask) -> None:
    """If a target has no user, it is also ready when the server accepts logins without a
    password."""
    with PostgreSQL(hba=("local all all trust", "host all all 127.0.0.1/32 trust")) as trusting:
        verdict = ask(f"postgresql://{trusting.address}")
        assert verdict.ready
        assert verdict.seen == f"{trusting.address} handles logins (no credentials given)"
        trusting.sql('CREATE ROLE "service-precheck" LOGIN')
        assert "accepts logins without a password" in ask(f"postgresql://{trusting.address}").seen


def test_database(server: PostgreSQL, ask: Ask) -> None:
    """If the database is missing, the verdict names it.

    If the target names no database, the default is the user's name, as in libpq.
    """
    place = f"postgresql://app:{WORD}@{server.address}"
    for path in ("/missing", "", "/"):
        name = path.strip("/") or "app"
        verdict = ask(f"{place}{path}")
        assert verdict.cause == "no-such-database"
        assert f'FATAL 3D000: database "{name}" does not exist' in verdict.seen
        assert not works(f"{place}{path}")
    server.sql('CREATE DATABASE "with space"')
    assert ask(f"{place}/with%20space").ready
    server.sql("REVOKE CONNECT ON DATABASE shop FROM PUBLIC")
    try:
        verdict = ask(f"{place}/shop")
        assert verdict.cause == "forbidden"
        assert "42501" in verdict.seen
        assert not works(f"{place}/shop")
        server.sql("GRANT CONNECT ON DATABASE shop TO app")
        assert ask(f"{place}/shop").ready
    finally:
        server.sql("GRANT CONNECT ON DATABASE shop TO PUBLIC")


@pytest.mark.smoke
def test_table(server: PostgreSQL, ask: Ask) -> None:
    """With `table`, the table must exist, and the user must be able to read it.

    If the table is missing, the probe leaves nothing in the server's log.
    """
    place = f"postgresql://app:{WORD}@{server.address}/shop"
    since = len(server.log)
    for name in ("stock", "ware.stock", '"odd"".na\'me"'):
        verdict = ask(f"{place}#table={name}")
        assert verdict.cause == "missing-object"
        assert name in verdict.seen
    server.sql("CREATE TABLE stock AS SELECT 1 AS id", database="shop")
    assert ask(f"{place}#table=stock").cause == "forbidden"
    assert server.logged(since) == ""
    server.sql("GRANT SELECT ON stock TO app", database="shop")
    verdict = ask(f"{place}#table=STOCK")
    assert verdict.ready
    assert "has the table STOCK" in verdict.seen
    server.sql("CREATE SCHEMA ware CREATE TABLE stock (id int)", database="shop")
    verdict = ask(f"{place}#table=ware.stock")
    assert verdict.cause == "forbidden"
    assert "permission denied for schema ware" in verdict.seen
    server.sql("GRANT USAGE ON SCHEMA ware TO app", database="shop")
    server.sql("GRANT SELECT (id) ON ware.stock TO app", database="shop")
    assert ask(f"{place}#table=ware.stock").ready


def test_locked_table(server: PostgreSQL, ask: Ask) -> None:
    """The probe does not stay in the queue for a migration's lock. Writers do not delay it."""
    target = f"postgresql://app:{WORD}@{server.address}/shop#table=held"
    server.sql("CREATE TABLE held (id int); GRANT SELECT ON held TO app", database="shop")
    with server.connect(database="shop") as connection, connection.transaction():
        connection.execute("LOCK TABLE held IN EXCLUSIVE MODE")
        assert ask(target).ready
        connection.execute("ALTER TABLE held ADD name text")
        verdict = ask(target)
        assert verdict.cause == "not-ready"
        assert "55P03" in verdict.seen
        assert server.sql("SELECT count(*) FROM pg_locks WHERE NOT granted") == [(0,)]
    assert ask(target).ready


def test_view_of_a_forbidden_table(server: PostgreSQL, ask: Ask) -> None:
    """With `security_invoker`, the user also needs a privilege on the table behind the view."""
    place = f"postgresql://app:{WORD}@{server.address}/shop"
    server.sql("CREATE TABLE base (id int, secret text)", database="shop")
    views = {"plain": "id", "total": "sum(id)"}
    for name, column in views.items():
        view = f"CREATE VIEW {name} WITH (security_invoker) AS SELECT {column} FROM base"
        server.sql(f"{view}; GRANT SELECT ON {name} TO app", database="shop")
        verdict = ask(f"{place}#table={name}")
        assert verdict.cause == "forbidden"
        assert "permission denied for table base" in verdict.seen
        assert not works(place, f"TABLE {name}")
    server.sql("GRANT SELECT (id) ON base TO app", database="shop")
    for name in views:
        assert ask(f"{place}#table={name}").ready
        assert works(place, f"TABLE {name}")


def test_kinds_of_relations(server: PostgreSQL, ask: Ask) -> None:
    """An index or a type is not a table, even for its owner. A sequence counts."""
    place = f"postgresql://postgres@localhost/postgres#unix-socket={server.path}"
    server.sql("CREATE TABLE keyed (id serial PRIMARY KEY); CREATE TYPE pair AS (a int)")
    for name in ("keyed_pkey", "pair"):
        for login in (place, f"postgresql://app:{WORD}@{server.address}/postgres"):
            verdict = ask(f"{login}#table={name}")
            assert (verdict.cause, verdict.final) == ("not-ready", False)
            assert "42809" in verdict.seen
    assert ask(f"{place}#table=keyed_id_seq").ready


def test_table_with_a_policy(server: PostgreSQL, ask: Ask) -> None:
    """The probe reads no row, so a policy may use a setting that only the application has."""
    server.sql(
        "CREATE TABLE rented (tenant text PRIMARY KEY); GRANT SELECT ON rented TO app;"
        "ALTER TABLE rented ENABLE ROW LEVEL SECURITY;"
        "CREATE POLICY own ON rented USING (tenant = current_setting('app.tenant'))",
        database="shop",
    )
    assert ask(f"postgresql://app:{WORD}@{server.address}/shop#table=rented").ready


@pytest.mark.parametrize(
    ("schema", "path"), [("shut", "public,SHUT"), ('"A,""b"', '"A,""b"'), ("app", '"$user"')]
)
def test_table_in_a_forbidden_schema(schema: str, path: str, server: PostgreSQL, ask: Ask) -> None:
    """A table is not missing if it is in a schema of the search path that the user may not use."""
    place = f"postgresql://app:{WORD}@{server.address}/shop"
    server.sql(f'CREATE SCHEMA {schema} CREATE TABLE old () CREATE TABLE "O.d" ()', database="shop")
    for name in ("OLD", '"O.d"'):
        verdict = ask(f"{place}#table={name}#options=-c search_path={path}")
        assert verdict.cause == "forbidden"
        assert verdict.hint == f"run GRANT USAGE ON SCHEMA {schema} TO app"
        verdict = ask(f"{place}#table={name}#options=-c search_path=public")
        assert verdict.seen.endswith(f"has no table {name} in the search path")
        assert ("double quotes" in verdict.hint) is (name == "OLD")
    assert ask(f"{place}#table=public.old").seen.endswith("in this database")
    server.sql(f"DROP SCHEMA {schema} CASCADE", database="shop")


@pytest.mark.parametrize("name", ["pages", "wiki.pages"])
def test_hints_name_the_schema(name: str, server: PostgreSQL, ask: Ask) -> None:
    """The commands in the hints work for an administrator who has another search path."""
    place = f"postgresql://app:{WORD}@{server.address}/shop"
    target = f"{place}#table={name}#options=-c search_path=wiki"
    server.sql(
        "CREATE SCHEMA wiki; GRANT USAGE ON SCHEMA wiki TO app;"
        "CREATE MATERIALIZED VIEW wiki.pages AS SELECT 1 WITH NO DATA",
        database="shop",
    )
    for cause in ("forbidden", "not-ready"):
        verdict = ask(target)
        assert verdict.cause == cause
        server.sql(verdict.hint.removeprefix("run "), database="shop")
    assert ask(target).ready
    server.sql("DROP SCHEMA wiki CASCADE", database="shop")


def test_materialized_view(server: PostgreSQL, ask: Ask) -> None:
    """A materialized view is ready only when it is populated, because queries fail until then."""
    place = f"postgresql://app:{WORD}@{server.address}/shop"
    server.sql("CREATE MATERIALIZED VIEW sums AS SELECT 1 WITH NO DATA", database="shop")
    server.sql("GRANT SELECT ON sums TO app", database="shop")
    assert ask(f"{place}#table=sums").cause == "not-ready"
    assert not works(place, "TABLE sums")
    server.sql("REFRESH MATERIALIZED VIEW sums", database="shop")
    assert ask(f"{place}#table=sums").ready
    assert works(place, "TABLE sums")


def test_odd_names(server: PostgreSQL, ask: Ask) -> None:
    """A table's name may contain quotes and backslashes.

    The server's setting for backslashes does not matter.
    """
    for name in ("a\\", "a\\' OR 1=1 --", "\\'"):
        server.sql(f"""CREATE TABLE "{name}" AS SELECT 1 AS id""", database="shop")
        server.sql(f"""GRANT SELECT ON "{name}" TO app""", database="shop")
    place = f"postgresql://app:{WORD}@{server.address}/shop"
    for setting in ("off", "on"):
        server.sql(f"ALTER ROLE app SET standard_conforming_strings = {setting}")
        for name in ("a\\", "a\\' OR 1=1 --", "\\'"):
            assert ask(f'{place}#table="{name}"').ready
        for name in ("a\\\\", "\\'), pg_is_in_recovery() --"):
            assert ask(f'{place}#table="{name}"').cause == "missing-object"
    server.sql("ALTER ROLE app RESET standard_conforming_strings")


def test_query(server: PostgreSQL, ask: Ask) -> None:
    """With `query`, the query must return at least one row. The size of the row does not matter."""
    place = f"postgresql://app:{WORD}@{server.address}/shop"
    assert "returns a row for the query" in ask(f"{place}#query=SELECT 1").seen
    assert ask(f"{place}#query=SELECT repeat('x', 1000000)").ready
    assert ask(f"{place}#query=SELECT g FROM generate_series(1, 1000) g").ready
    assert ask(f"{place}#query=SHOW server_version").ready
    verdict = ask(f"{place}#query=SELECT 1 WHERE false")
    assert verdict.cause == "missing-object"
    assert verdict.seen == f"{server.address} returns no row for the query"


@pytest.mark.parametrize(
    ("value", "found"),
    [
        ("EXISTS (SELECT 1 WHERE 1 = 0)", "false"),
        ("count(*) > 0 WHERE 1 = 0", "false"),
        ("count(*) WHERE 1 = 0", "0"),
        ("0.00", "0"),
        ("'0'::char(3)", "0"),
        ("'f'::char(5)", "false"),
        ("current_setting('hot_standby_feedback')", "false"),
        ("to_regclass('nope')", "NULL"),
        *((value, "") for value in ("1 = 1", "10", "0.01", "'0.0.0'", "''", "0, NULL")),
    ],
)
def test_query_with_a_single_value(server: PostgreSQL, ask: Ask, value: str, found: str) -> None:
    """A row does not count if it is a single NULL, false or 0."""
    verdict = ask(f"postgresql://app:{WORD}@{server.address}/shop#query=SELECT {value}")
    assert verdict.ready == (not found)
    if found:
        assert verdict.cause == "missing-object"
        assert verdict.seen == f"{server.address} returns {found} for the query"


QUERIES = {
    "SELECT * FROM nowhere": ("missing-object", "42P01", False),
    "SELECT nothing": ("missing-object", "42703", False),
    "SELECT nothing()": ("missing-object", "42883", False),
    "SELECT 1 FROM counted WHERE id": ("not-ready", "42804", False),
    "SELECT id::uuid FROM counted": ("not-ready", "42846", False),
    "SELECT 1/0": ("not-ready", "22012", False),
    "SELECT pg_read_file('/etc/passwd')": ("forbidden", "42501", False),
    "SELECT FROM WHERE": ("failed", "42601", True),
    "SELECT 1; SELECT 2": ("failed", "42601", True),
    "SELECT to_tsquery(id || ' x') FROM counted": ("not-ready", "42601", False),
    "SELECT ('a ' || id)::regtype FROM counted": ("not-ready", "42601", False),
    "SELECT (SELECT 1 UNION SELECT 2)": ("not-ready", "21000", False),
    "SELECT 1 AS id INTO made": ("failed", "25006", True),
    "WITH made AS (DELETE FROM counted RETURNING *) SELECT * FROM made": ("failed", "25006", True),
    "SELECT nextval('counter')": ("failed", "25006", True),
}


@pytest.mark.parametrize("query", QUERIES)
def test_query_fails(server: PostgreSQL, ask: Ask, query: str) -> None:
    """If a query fails, the verdict contains the server's error.

    If waiting cannot fix the query, the gate ends.
    """
    server.sql("CREATE TABLE IF NOT EXISTS counted AS SELECT 1 AS id", database="shop")
    server.sql("CREATE SEQUENCE IF NOT EXISTS counter", database="shop")
    server.sql("GRANT ALL ON counted, counter TO app; GRANT CREATE ON SCHEMA public TO app", "shop")
    verdict = ask(f"postgresql://app:{WORD}@{server.address}/shop#query={query}")
    cause, code, final = QUERIES[query]
    assert (verdict.cause, verdict.final) == (cause, final)
    assert f"ERROR {code}: " in verdict.seen
    assert server.sql("SELECT count(*), to_regclass('made') FROM counted", "shop") == [(1, None)]


@pytest.mark.parametrize(
    ("value", "shown"),
    [
        ("a::int", "22P02: the query failed"),
        ("a::json", "22P02: the query failed"),
        ("a::regclass", "42P01: an object does not exist"),
        ("to_tsquery(a || ' &')", "42601: the query failed"),
        ("('a ' || a)::regtype", "42601: the query failed"),
        ("(a || '.b.c')::regclass", "0A000: the query failed"),
        ("b", '42703: column "b" does not exist'),
    ],
)
def test_error_with_a_value(server: PostgreSQL, ask: Ask, value: str, shown: str) -> None:
    """The verdict does not contain an error's message if it may quote a row."""
    server.sql("CREATE TABLE IF NOT EXISTS people AS SELECT 'alice' AS a", "shop")
    server.sql("GRANT SELECT ON people TO app", "shop")
    verdict = ask(f"postgresql://app:{WORD}@{server.address}/shop#query=SELECT {value} FROM people")
    assert verdict.seen == f"{server.address} returned ERROR {shown}"


def test_a_file_that_the_server_may_not_read(server: PostgreSQL, ask: Ask) -> None:
    """PostgreSQL reports this like a missing privilege, but no GRANT helps, and the name may come
    from a row."""
    (server.data / "alice").touch(mode=0)
    server.sql("GRANT EXECUTE ON FUNCTION pg_read_file(text) TO app", "postgres")
    place = f"postgresql://app:{WORD}@{server.address}/postgres"
    verdict = ask(f"{place}#query=SELECT pg_read_file('alice')")
    assert verdict.cause == "not-ready"
    assert verdict.seen == f"{server.address} returned ERROR 42501: the query failed"


def test_query_that_takes_too_long(server: PostgreSQL, ask: Ask) -> None:
    """The server itself ends a query that takes too long, so no query keeps running after the
    attempt."""
    place = f"postgresql://app:{WORD}@{server.address}/shop"
    server.sql("CREATE TABLE busy AS SELECT 1; GRANT SELECT ON busy TO app", database="shop")
    with server.connect(database="shop") as connection, connection.transaction():
        connection.execute("LOCK TABLE busy")
        verdict = ask(f"{place}#query=TABLE busy", 0.5)
        assert verdict.cause == "no-reply"
        assert "57014" in verdict.seen
        assert "#attempt-timeout=" in verdict.hint
    left = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'"
    server.wait_until(lambda: server.sql(left) == [(0,)])
    assert "unexpected EOF" not in server.log


def test_too_many_connections(server: PostgreSQL, ask: Ask) -> None:
    """If a server has no free connection, the cause is `overloaded`."""
    target = f"postgresql://app:{WORD}@{server.address}/shop"
    with contextlib.ExitStack() as connections:
        while works(target):
            connections.enter_context(psycopg.connect(target))
        verdict = ask(target)
    assert verdict.cause == "overloaded"
    assert "FATAL 53300: " in verdict.seen
    server.wait_until(lambda: ask(target).ready)


def test_nothing_in_the_log(server: PostgreSQL, ask: Ask) -> None:
    """A thousand attempts leave no line in the server's log.

    This is true for targets with a login and without one.
    """
    server.sql("CREATE TABLE IF NOT EXISTS kept AS SELECT 1; GRANT SELECT ON kept TO app")
    session = server.connect()
    since = len(server.log)
    before = session.execute("SELECT xact_rollback FROM pg_stat_database WHERE datname = 'shop'")
    counted = before.fetchall()
    began = time.monotonic()
    for number in range(500):
        assert ask(f"postgresql://{server.address}").ready
        rest = (
            "#tls=off#query=TABLE kept#table=kept",
            "#role=primary",
            "#role=replica",
            "#table=x",
        )
        login = f"postgresql://app:{WORD}@{server.address}/postgres"
        assert ask(login + rest[number % 4]).ready == (number % 4 < 2)
    print(f"{(time.monotonic() - began):.2f} ms each, both sides")
    assert server.logged(since) == ""
    after = session.execute("SELECT xact_rollback FROM pg_stat_database WHERE datname = 'shop'")
    assert after.fetchall() == counted
    session.close()
    left = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'service-precheck'"
    server.wait_until(lambda: server.sql(left) == [(0,)])


def test_objects_in_the_search_path_do_not_replace_the_catalog(
    server: PostgreSQL, ask: Ask
) -> None:
    """The gate's own query uses only `pg_catalog`, even if another schema precedes it in the search
    path.

    `table` and `query` still use the search path.
    """
    server.sql("CREATE DATABASE shadowed")
    # Copy the catalog's relations without their columns, and its functions and operators so that
    # they fail.
    server.sql(
        """
        CREATE TABLE mine (id serial); CREATE TABLE schema_migrations AS SELECT 7 AS version;
        GRANT ALL ON mine, mine_id_seq, schema_migrations TO app; GRANT ALL ON SCHEMA public TO app;
        DO $$ DECLARE o record;
              fail text := 'LANGUAGE plpgsql IMMUTABLE AS ''BEGIN RAISE division_by_zero; END''';
        BEGIN
          FOR o IN SELECT relname FROM pg_class
              WHERE relname ~ '^pg_' AND relkind IN ('r', 'v') LOOP
            EXECUTE format('CREATE TABLE public.%I ()', o.relname);
          END LOOP;
          FOR o IN SELECT proname, oidvectortypes(proargtypes) AS types
              FROM pg_proc WHERE NOT EXISTS (
            SELECT FROM pg_type WHERE oid = ANY (proargtypes) AND typtype = 'p'
          ) LOOP
            EXECUTE format('CREATE FUNCTION public.%I(%s) RETURNS point %s',
              o.proname, o.types, fail);
          END LOOP;
          FOR o IN SELECT oprname, oprleft::regtype AS l, oprright::regtype AS r FROM pg_operator
          WHERE oprleft > 0 AND oprleft::regtype::text || oprright::regtype !~ 'any|record' LOOP
            EXECUTE format('CREATE OR REPLACE FUNCTION f(%s, %s) RETURNS point %s', o.l, o.r, fail);
            EXECUTE format('CREATE OPERATOR public.%s (FUNCTION = f, LEFTARG = %s, RIGHTARG = %s)',
              o.oprname, o.l, o.r);
          END LOOP;
        END $$
        """,
        "shadowed",
    )
    place = (
        f"postgresql://app:{WORD}@{server.address}/shadowed#options=-c "
        "search_path=public,pg_catalog"
    )
    migration = "#migration-tool=rails#migration=7"
    for options in (
        "#role=primary",
        "#max-lag=1s",
        "#table=mine#query=SELECT true FROM mine UNION SELECT true",
        f"#table=mine#column=mine.id#privilege=insert,create#extension=plpgsql{migration}",
        f"{migration}#migration-table=public.schema_migrations#search-path=public,pg_catalog",
    ):
        verdict = ask(place + options)
        assert verdict.ready, verdict.seen
    assert "22012" in ask(f"{place}#query=SELECT pg_is_in_recovery()").seen

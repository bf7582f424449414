"""Tests of the PostgreSQL probe with pgbouncer, which accepts logins even if the server behind it
is down."""

import contextlib
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import psycopg
import pytest

from harness.attempts import Ask
from harness.facts import check_version
from harness.ports import free_port
from harness.process import Gate
from harness.protocols.postgresql.pgbouncer import PgBouncer
from harness.protocols.postgresql.pgpool import pgpool
from harness.protocols.postgresql.server import PostgreSQL, program, works

pytestmark = pytest.mark.xdist_group("postgresql")

WORD = "kettle-of-fish"
USERS = {"app": WORD, "unknown-there": WORD}
SETTINGS = ("pool_mode = transaction", "server_login_retry = 0.2", "max_client_conn = 6")


@pytest.fixture(scope="module")
def server() -> Iterator[PostgreSQL]:
    """The PostgreSQL server behind the pooler."""
    with PostgreSQL() as made:
        made.sql(f"CREATE ROLE app LOGIN PASSWORD '{WORD}'")
        made.sql("CREATE TABLE stock AS SELECT 1; GRANT SELECT ON stock TO app")
        yield made


@pytest.fixture(scope="module")
def pooler(server: PostgreSQL) -> Iterator[PgBouncer]:
    """A pooler with two databases. Each has its own server, and one of these servers is down."""
    with PgBouncer({"live": server, "dead": free_port()}, USERS, *SETTINGS) as made:
        yield made


def target(pooler: PgBouncer, database: str = "live", options: str = "", user: str = "app") -> str:
    return f"postgresql://{user}:{WORD}@{pooler.address}/{database}{options}"


def test_version(pooler: PgBouncer) -> None:
    """The documentation lists the version that these tests use."""
    check_version("postgresql", pooler.log.partition("process up: ")[2].partition(",")[0])


def test_live(pooler: PgBouncer, ask: Ask) -> None:
    """All options of a target work through a pooler.

    The pooler can reuse its connection to the server after a probe.
    """
    for options in ("", "#role=primary", "#max-lag=1s", "#table=stock", "#query=TABLE stock"):
        verdict = ask(target(pooler, options=options))
        assert verdict.ready, verdict.seen
        assert "PostgreSQL 15." in verdict.seen
    assert ask(target(pooler, options="#role=replica")).cause == "not-ready"
    assert ask(target(pooler, options="#query=SELECT 1 WHERE false")).cause == "missing-object"
    assert ask(target(pooler, options="#query=SELECT 1/0")).cause == "not-ready"
    assert works(target(pooler))
    assert "unclean" not in pooler.log
    assert "in transaction" not in pooler.log
    assert pooler.log.count("new connection to server") == 1


def test_statement_mode(server: PostgreSQL, ask: Ask) -> None:
    """This mode refuses open transactions. `query` still works, cannot write, and has a timeout."""
    server.sql("CREATE SEQUENCE counter; GRANT ALL ON counter TO app")
    with PgBouncer({"live": server}, USERS, "pool_mode = statement") as pooler:
        assert ask(target(pooler, options="#query=TABLE stock")).ready
        assert not ask(target(pooler, options="#query=SELECT nextval('counter')")).ready
        assert server.sql("SELECT is_called FROM counter") == [(False,)]
        verdict = ask(target(pooler, options="#query=SELECT pg_sleep(60)"), 2)
        assert "query" in verdict.hint
        assert ask(target(pooler, options="#table=stock")).ready


def test_a_url_with_a_schema(server: PostgreSQL, ask: Ask) -> None:
    """Prisma's `?schema=` works in the strictest mode, and does not affect the next client."""
    server.sql(
        "CREATE SCHEMA own AUTHORIZATION app CREATE VIEW schema_migrations AS SELECT 7 AS version"
    )
    with PgBouncer({"live": server}, USERS, "pool_mode = statement") as pooler:
        assert ask(
            target(pooler, options="?schema=own#migration-tool=rails#migration=7#privilege=create")
        ).ready
        assert (
            ask(target(pooler, options="#migration-tool=rails#migration=7")).cause
            == "migration-pending"
        )


def test_dead_server(pooler: PgBouncer, ask: Ask) -> None:
    """If the server behind a pooler is down, the pooler accepts the login but does not reply to
    queries.

    The cause is `no-reply`.
    """
    verdict = ask(target(pooler, "dead"), 0.5)
    assert verdict.cause == "no-reply"
    assert "check the server behind it" in verdict.hint
    # A full or paused pool looks the same to a client.
    assert "the pool is full or paused" in verdict.hint
    assert not works(target(pooler, "dead"), timeout=2)
    # pg_isready reports success, although the server is down.
    ready = [program("pg_isready"), "-h", "127.0.0.1", "-p", str(pooler.port), "-d", "dead"]
    assert subprocess.run([*ready, "-U", "app"], capture_output=True).returncode == 0
    # If the target has no login, the probe cannot notice the failure either. pgbouncer requests a
    # password, as PostgreSQL does.
    assert ask(f"postgresql://{pooler.address}").ready


def test_refusal_by_the_pooler(server: PostgreSQL, ask: Ask) -> None:
    """A refusal of the gate's invented user is enough, but proves nothing about the server."""
    with PgBouncer({"live": server}, USERS, *SETTINGS, "auth_type = trust") as pooler:
        verdict = ask(f"postgresql://{pooler.address}")
        assert works(target(pooler))
    assert verdict.ready
    assert "the server behind it was not checked" in verdict.seen


def test_a_pooler_that_accepts_everybody(ask: Ask) -> None:
    """A pooler can log everybody in as one user.

    It then accepts logins even while the server is down.

    So even without a login, the probe sends a query.
    """
    with PostgreSQL(hba=("local all all trust", "host all all 127.0.0.1/32 trust")) as server:
        everybody = f"postgres = host=127.0.0.1 port={server.port} user=postgres"
        settings = (*SETTINGS, "auth_type = any", "[databases]", everybody)
        with PgBouncer({}, USERS, *settings) as pooler:
            assert ask(f"postgresql://{pooler.address}").ready
            server.stop()
            verdict = ask(f"postgresql://{pooler.address}", 0.5)
    assert verdict.cause == "no-reply"
    assert "check the server behind it" in verdict.hint


def test_a_pooler_that_accepts_everybody_for_another_database(server: PostgreSQL, ask: Ask) -> None:
    """Such a pooler reports an unknown database as an error in its configuration.

    Without a user, the probe has chosen this database itself, so that is no reason to wait.
    """
    shop = f"shop = host=127.0.0.1 port={server.port} dbname=postgres user=app password={WORD}"
    with PgBouncer({}, USERS, "auth_type = any", "[databases]", shop) as pooler:
        verdict = ask(f"postgresql://{pooler.address}")
        assert ask(target(pooler, "shop")).ready
        assert ask(target(pooler, "missing")).cause == "not-ready"
    assert verdict.ready


def test_errors_with_one_code(pooler: PgBouncer, ask: Ask) -> None:
    """pgbouncer returns the same code for many errors, so the cause depends on the error's
    message."""
    bad_login = target(pooler).replace(WORD, "wrong-word")
    for text, cause, message in (
        (bad_login, "auth-refused", "SASL authentication failed"),
        (target(pooler, user="nobody"), "auth-refused", "SASL authentication failed"),
        (target(pooler, user="unknown-there"), "auth-refused", "password authentication failed"),
        (target(pooler, "missing"), "no-such-database", "no such database: missing"),
    ):
        verdict = ask(text)
        assert (verdict.cause, message in verdict.seen) == (cause, True)
        assert "08P01" in verdict.seen
        assert not works(text)


@pytest.mark.parametrize("user", ["nobody", "unknown-there"])
def test_a_late_user_locks_no_account(pooler: PgBouncer, ask: Ask, user: str) -> None:
    """The user may be missing in the pooler, or only in its server."""
    assert ask(target(pooler, user=user)).locks_no_account


def test_too_many_clients(pooler: PgBouncer, ask: Ask) -> None:
    """If a pooler has as many clients as it allows, the cause is `overloaded`."""
    with contextlib.ExitStack() as connections:
        while works(target(pooler)):
            connections.enter_context(psycopg.connect(target(pooler)))
        verdict = ask(target(pooler))
    assert verdict.cause == "overloaded"
    assert "no more connections allowed" in verdict.seen


def test_server_that_restarts(
    server: PostgreSQL, pooler: PgBouncer, gate: Callable[..., Gate], ask: Ask
) -> None:
    """While the server is down, the gate waits, although the pooler accepts the login."""
    assert ask(target(pooler)).ready
    server.stop()
    assert not ask(target(pooler), 0.5).ready
    waiting = gate(target(pooler, options="#attempt-timeout=300ms"), "-v")
    waiting.wait_output("(attempt 3)")
    assert waiting.running()
    server.start()
    assert waiting.wait().status == 0
    assert works(target(pooler))


def test_server_that_recovers(ask: Ask) -> None:
    """While the server behind a pooler recovers from a crash, the target is not ready."""
    causes = set()
    with PostgreSQL("autovacuum = off", "max_wal_size = 4GB") as server:
        server.sql(f"CREATE ROLE app LOGIN PASSWORD '{WORD}'; CHECKPOINT")
        server.sql(
            "CREATE TABLE much AS SELECT g, repeat('x', 40) FROM generate_series(1, 500000) g"
        )
        server.crash()
        server.start()
        with PgBouncer({"live": server}, USERS, *SETTINGS) as pooler:
            while not (verdict := ask(target(pooler), 0.3)).ready:
                causes.add(verdict.cause)
            assert works(target(pooler))
    print(causes)
    assert causes <= {"no-reply", "starting", "not-ready"}


def test_query_wait_timeout(ask: Ask) -> None:
    """If the pooler gives up waiting for the server before the attempt ends, the verdict contains
    the pooler's error."""
    settings = (*SETTINGS, "query_wait_timeout = 1")
    with PgBouncer({"dead": free_port()}, USERS, *settings) as pooler:
        verdict = ask(target(pooler, "dead"))
    assert verdict.cause == "not-ready"
    assert "08P01: query_wait_timeout" in verdict.seen


@pytest.fixture(scope="module")
def lookup(server: PostgreSQL) -> tuple[str, ...]:
    """Settings with which PgBouncer serves every database, and finds its users in the server."""
    server.sql(f"CREATE ROLE lookup SUPERUSER LOGIN PASSWORD '{WORD}'")
    server.sql("CREATE DATABASE shop")
    return "auth_user = lookup", "[databases]", f"* = host=127.0.0.1 port={server.port}"


@pytest.mark.parametrize(
    "rule",
    [
        "host all all 0.0.0.0/0 md5",  # CloudNativePG has this one.
        "host shop app 0.0.0.0/0 scram-sha-256",
    ],
)
@pytest.mark.parametrize("function", ["everywhere", "only in shop"])
def test_users_from_the_server(
    server: PostgreSQL, lookup: tuple[str, ...], folder: Path, ask: Ask, rule: str, function: str
) -> None:
    """The pooler refuses the gate's invented user or database, but the application works."""
    folder.chmod(0o755)
    (folder / "hba").write_text(f"{rule}\n")
    settings = ["auth_type = hba", f"auth_hba_file = {folder}/hba"]
    if function == "only in shop":
        server.sql("CREATE OR REPLACE VIEW logins AS SELECT usename, passwd FROM pg_shadow", "shop")
        settings.append("auth_query = SELECT * FROM logins WHERE usename = $1")
    with PgBouncer({}, {"lookup": WORD}, *settings, *lookup) as pooler:
        verdict = ask(f"postgresql://{pooler.address}")
        assert works(target(pooler, "shop"))
    assert verdict.ready, verdict.seen
    assert "the server behind it was not checked" in verdict.seen


def test_a_pooler_without_access_to_the_default_database(ask: Ask) -> None:
    """Even without a user, the gate asks for the URL's database, which the pooler can reach."""
    with PostgreSQL(hba=("local all all trust", "host shop all 127.0.0.1/32 trust")) as server:
        server.sql(f"CREATE ROLE app LOGIN PASSWORD '{WORD}'")
        server.sql("CREATE DATABASE shop")
        settings = ("auth_user = postgres", "[databases]", f"* = host=127.0.0.1 port={server.port}")
        with PgBouncer({}, {"postgres": ""}, *settings) as pooler:
            assert works(target(pooler, "shop"))
            assert ask(f"postgresql://{pooler.address}/shop").ready


def test_users_from_a_dead_server(ask: Ask) -> None:
    """If the pooler reports that it cannot reach its server, a target without a user waits."""
    settings = ("auth_user = app", "client_login_timeout = 1", "query_wait_timeout = 1")
    with PgBouncer({"postgres": free_port()}, USERS, *settings) as pooler:
        for _ in range(2):
            assert not ask(f"postgresql://{pooler.address}").ready
        assert not works(target(pooler, "postgres"))


@pytest.mark.parametrize(
    "hba",
    [
        "",
        "host all all 0.0.0.0/0 scram-sha-256",
        "host all all 0.0.0.0/0 md5",
        "host all all 0.0.0.0/0 trust",
        "host all app 0.0.0.0/0 scram-sha-256",
    ],
)
def test_pgpool(server: PostgreSQL, ask: Ask, hba: str) -> None:
    """Pgpool-II is ready with and without credentials, and a query still cannot write."""
    server.sql("CREATE SEQUENCE IF NOT EXISTS numbers; GRANT ALL ON numbers TO app")
    with pgpool(server, USERS, hba) as address:
        url = f"postgresql://app:{WORD}@{address}/postgres"
        assert works(url)
        for text in (f"postgresql://{address}", url, f"{url}#query=VALUES (1), (2)"):
            verdict = ask(text)
            assert verdict.ready, verdict.seen
        assert ask(f"{url}#query=TABLE absent").cause == "missing-object"
        assert ask(f"{url}#query=SELECT nextval('numbers')").cause == "failed"


def test_pgpool_before_a_server_with_strict_rules(ask: Ask) -> None:
    """The server's pg_hba.conf admits only the application's user."""
    hba = ("local all all trust", "host all app 127.0.0.1/32 scram-sha-256")
    with PostgreSQL(hba=hba) as server, pgpool(server, USERS) as address:
        server.sql(f"CREATE ROLE app LOGIN PASSWORD '{WORD}'")
        assert works(f"postgresql://app:{WORD}@{address}/postgres")
        assert ask(f"postgresql://{address}").ready


def test_pgpool_without_its_server(ask: Ask) -> None:
    """Pgpool-II's errors about its server are not refusals of the gate's invented user."""
    with PostgreSQL() as server, pgpool(server, USERS) as address:
        server.stop()
        for _ in range(3):
            assert not ask(f"postgresql://{address}", 1).ready


def test_clear_text_without_tls(server: PostgreSQL, ask: Ask) -> None:
    """The gate keeps the password to itself, and checks the pooler without it."""
    with PgBouncer({"live": server}, USERS, "auth_type = plain") as pooler:
        assert works(target(pooler))
        verdict = ask(target(pooler))
        assert (verdict.ready, verdict.login_unchecked) == (True, True)
        assert not ask(target(pooler, options="#tls=off")).login_unchecked
        assert ask(target(pooler, options="#role=primary")).cause == "unsupported"


def test_console(ask: Ask) -> None:
    """PgBouncer's console has no SELECT, which matters only to an option."""
    with PgBouncer({}, USERS, "stats_users = app") as pooler:
        url = target(pooler, "pgbouncer")
        subprocess.run([program("psql"), url, "-c", "SHOW VERSION"], check=True)
        assert ask(url).ready
        assert not ask(f"{url}#role=primary").ready
        assert ask(url.replace(WORD, "wrong-word")).cause == "auth-refused"

"""Tests of a gate that waits while PostgreSQL starts, recovers, restarts, shuts down or hangs."""

import time
from collections.abc import Callable, Iterator

import psycopg
import pytest

from harness.attempts import Ask, verdict_on
from harness.opening import opened
from harness.process import Gate
from harness.protocols.postgresql.server import PostgreSQL, works
from service_precheck import reading
from service_precheck.core.errors import NotReady
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.stream import Stream
from service_precheck.protocols.postgresql import probe
from service_precheck.system import clock
from service_precheck.targets.target import Target

pytestmark = pytest.mark.xdist_group("postgresql")

WORD = "kettle-of-fish"
WAITING = "SELECT count(*) FROM pg_locks WHERE NOT granted"


@pytest.fixture(scope="module")
def server() -> Iterator[PostgreSQL]:
    """A server with a login and a database."""
    with PostgreSQL() as made:
        made.sql(f"CREATE ROLE app LOGIN PASSWORD '{WORD}'")
        made.sql("CREATE DATABASE shop")
        yield made


@pytest.mark.smoke
def test_recovery(gate: Callable[..., Gate]) -> None:
    """While a server recovers from a crash, the cause is `starting`.

    The gate opens when psycopg works.
    """
    settings = ("max_wal_size = 4GB", "checkpoint_timeout = 1h", "autovacuum = off")
    with PostgreSQL(*settings) as server:
        server.sql(f"CREATE ROLE app LOGIN PASSWORD '{WORD}'; CHECKPOINT")
        server.sql(
            "CREATE TABLE much AS SELECT g, repeat('x', 40) FROM generate_series(1, 600000) g"
        )
        server.crash()
        target = f"postgresql://app:{WORD}@{server.address}/postgres"
        targets = f"{target}#name=with-login", f"postgresql://{server.address}#name=without-login"
        waiting = gate(*targets, "-v")
        waiting.wait_output("refused")
        server.start()
        opened(waiting, lambda: works(target, timeout=2))
    assert "FATAL 57P03: the database system is" in waiting.stderr
    assert "starting" in waiting.stderr


def test_restart_and_crash(server: PostgreSQL, ask: Ask) -> None:
    """After a restart or a crash, the target is ready when psycopg can use the server."""
    target = f"postgresql://app:{WORD}@{server.address}/shop"
    for end in (server.stop, server.crash):
        end()
        assert ask(target).cause == "refused"
        server.start()
        causes = set()
        while not (verdict := ask(target)).ready:
            causes.add(verdict.cause)
        assert works(target)
        assert causes <= {"refused", "starting", "closed-early"}


def test_shutting_down(server: PostgreSQL, ask: Ask) -> None:
    """While a server shuts down, the cause is `starting`.

    The server returns the same error code as while it starts.
    """
    target = f"postgresql://app:{WORD}@{server.address}/shop"
    with psycopg.connect(target) as connection:
        server.stop_accepting()
        server.wait_until(lambda: not ask(target).ready)
        verdict = ask(target)
        assert verdict.cause == "starting"
        assert "57P03: the database system is shutting down" in verdict.seen
        assert not works(target)
        connection.execute("SELECT 1")
    server.stop()
    server.start()
    server.wait_until(server.answers)


def test_hangs(server: PostgreSQL, ask: Ask) -> None:
    """If a server hangs, the cause is `no-reply`."""
    server.pause()
    try:
        verdict = ask(f"postgresql://app:{WORD}@{server.address}/shop", 0.3)
    finally:
        server.resume()
    assert verdict.cause == "no-reply"
    assert "frozen" in verdict.hint
    assert "pgbouncer" in verdict.hint


@pytest.mark.parametrize(
    ("catalog", "login"),
    [
        ("pg_class", f"app:{WORD}@{{address}}/shop"),
        # Without a password and without SSLRequest, the server sends nothing at all.
        ("pg_class", "postgres@localhost/shop#unix-socket={path}"),
        # This lock lets the login pass, and blocks the query.
        ("pg_proc", f"app:{WORD}@{{address}}/shop#role=primary"),
    ],
    ids=["password", "trust", "query"],
)
def test_locked_catalog(
    catalog: str, login: str, server: PostgreSQL, gate: Callable[..., Gate]
) -> None:
    """While a catalog is locked, all attempts share one backend.

    The gate opens when the lock ends.
    """
    target = "postgresql://" + login.format(address=server.address, path=server.path)
    with server.connect(database="shop") as connection, connection.transaction():
        connection.execute(f"LOCK TABLE {catalog}".encode())
        waiting = gate(f"{target}#attempt-timeout=300ms", "-v")
        waiting.wait_output("no-reply")
        time.sleep(2)
        assert server.sql(WAITING) == [(1,)]
    opened(waiting, lambda: works(f"postgresql://app:{WORD}@{server.address}/shop"))


def test_old_connection_is_given_up(server: PostgreSQL) -> None:
    """After a minute, the probe replaces a silent connection, so it finds a server that has taken
    over."""
    old, new = (
        reading.parse(f"postgresql://app:{WORD}@{server.address}/{name}")
        for name in ("shop", "postgres")
    )
    assert isinstance(old, Target)
    assert isinstance(new, Target)
    with server.connect(database="shop") as connection, connection.transaction():
        connection.execute("LOCK TABLE pg_class")
        first = Attempt(clock.monotonic() + 1, Shared())
        with pytest.raises(NotReady):
            probe.probe(old, first)
        kept = first.kept
        assert isinstance(kept, Stream)
        kept.opened -= probe.MAX_KEPT_SECONDS
        second = Attempt(clock.monotonic() + 5, Shared())
        second.kept = kept
        assert verdict_on(new, second).ready

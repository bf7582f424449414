"""What a check for migrations costs the server and the migrations, as the server itself sees it."""

import select
import socket
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from harness.attempts import Ask
from tests.migrations.real.databases import BRAKE_TABLE, ShopDatabase
from tests.migrations.real.projects import GolangMigrateProject

TOOL = "#migration-tool=golang-migrate"

pytestmark = [
    pytest.mark.timeout(200),
    pytest.mark.parametrize("database", ["postgresql", "mariadb", "mysql"], indirect=True),
]


@pytest.fixture
def project(database: ShopDatabase, tmp_path: Path) -> GolangMigrateProject:
    """A project whose database has had the migrations 1 to 9."""
    project = GolangMigrateProject(tmp_path, database)
    for number in range(1, 10):
        project.add(number)
    project.migrate()
    return project


def test_at_most_three_more_queries(
    database: ShopDatabase, project: GolangMigrateProject, ask: Ask
) -> None:
    """The limit holds for many migrations, a missing table, and Liquibase's two tables.

    The test writes those two by hand.
    """

    def count(options: str, expected: str) -> int:
        before = len(database.logged_queries())
        assert expected in ask(database.target + options, timeout=30).seen
        return len(database.logged_queries()) - before

    plain = count("", database.name)
    counts = [
        count(f"#migration-dir={project.folder}", "and 8 more"),
        count(f"{TOOL}#migration=10#migration=11#migration=12#migration=13", "needs 10"),
    ]
    database.sql("DROP TABLE schema_migrations")
    counts.append(count(f"{TOOL}#migration=9", "has no table"))
    columns = "orderexecuted int, id text, filename text, author text, exectype text"
    database.sql(f"CREATE TABLE DATABASECHANGELOG ({columns})")
    database.sql("CREATE TABLE DATABASECHANGELOGLOCK AS SELECT TRUE AS locked")
    counts.append(count("#migration-tool=liquibase#migration=9", "is running"))
    assert plain < min(counts)
    assert max(counts) <= plain + 3


def test_a_locked_history(database: ShopDatabase, project: GolangMigrateProject, ask: Ask) -> None:
    """If a migration locks the history, the server ends our wait, and no request stays queued."""
    with database.locked("schema_migrations"):
        verdict = ask(f"{database.target}{TOOL}#migration=9", timeout=2)
        assert verdict.cause == "not-ready", verdict
        assert "has locked" in verdict.hint
        assert not verdict.final
        # An overloaded server may be late. The test's own timeout ends this loop.
        while database.is_blocked("app"):
            time.sleep(0.1)
    project.release(9).assert_starts()


def test_locks_on_other_tables(database: ShopDatabase, project: GolangMigrateProject) -> None:
    """The search for the history does not wait for a table that is locked or half created."""
    old = project.release(9)
    project.write("10_copy.up.sql", f"CREATE TABLE copied AS SELECT * FROM {BRAKE_TABLE}")
    with database.locked("orders_1"), project.running("up"):
        old.assert_starts()


def replies(database: ShopDatabase, listener: socket.socket) -> Iterator[None]:
    """Connect the next client to the database, and yield before the client gets each reply."""
    gate, _ = listener.accept()
    with gate, socket.create_connection(("127.0.0.1", database.port)) as server:
        peers = {gate: server, server: gate}
        while True:
            readable, _, _ = select.select(list(peers), [], [])
            sender = readable[0]
            data = sender.recv(65536)
            if not data:
                return
            if sender is server:
                yield
            peers[sender].sendall(data)


def through(database: ShopDatabase, listener: socket.socket) -> str:
    """Return the database's target, but with the port of the listener."""
    return database.target.replace(f":{database.port}/", f":{listener.getsockname()[1]}/")


@pytest.mark.usefixtures("project")
def test_a_frozen_gate_holds_no_lock(database: ShopDatabase, ask: Ask) -> None:
    """Wherever the gate stops within an attempt, a migration can lock the history.

    The test holds back each reply until it has had the lock. The server sees a frozen client.
    """
    with ThreadPoolExecutor() as pool, socket.create_server(("127.0.0.1", 0)) as listener:
        verdict = pool.submit(ask, f"{through(database, listener)}{TOOL}#migration=9", 100)
        for _ in replies(database, listener):
            with database.locked("schema_migrations"):
                assert not verdict.done()
    assert verdict.result().ready


def test_a_gate_that_freezes_in_a_long_history(database: ShopDatabase, ask: Ask) -> None:
    """If the history does not fit into the sockets' buffers, the server gives up its lock."""
    row = "1 AS id, 'shop' AS app, repeat('x', 200) AS name"
    database.sql(f"CREATE TABLE django_migrations AS SELECT {row}")
    for _doubling in range(16):
        database.sql("INSERT INTO django_migrations SELECT * FROM django_migrations")
    before = len(database.logged_queries())
    with ThreadPoolExecutor() as pool, socket.create_server(("127.0.0.1", 0)) as listener:
        pool.submit(ask, f"{through(database, listener)}#migration-tool=django#migration=shop.x", 8)
        for _ in replies(database, listener):
            if any("SELECT id, app" in query for query in database.logged_queries()[before:]):
                with database.locked("django_migrations"):
                    return
    pytest.fail("the gate has not read the history")

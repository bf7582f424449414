"""Tests of a gate that waits while MySQL or MariaDB starts, stops or crashes.

It must never open too early.

The tests print the delay between PyMySQL's first success and the opening of the gate.
"""

import signal
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pymysql
import pytest

from harness.attempts import Ask
from harness.daemon import Daemon
from harness.opening import opened
from harness.process import Gate
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.mysql.mysql import MySQL

pytestmark = pytest.mark.xdist_group("mysql")


@pytest.fixture(scope="module", params=[MariaDB, MySQL])
def db(request: pytest.FixtureRequest) -> Iterator[MariaDB]:
    """Run each test with MariaDB, and then with MySQL."""
    with request.param() as server:
        server.sql(
            "CREATE USER app@'%' IDENTIFIED BY 'geheim-17'",
            "CREATE DATABASE shop",
            "CREATE TABLE shop.orders (id INT PRIMARY KEY)",
            "GRANT ALL ON shop.* TO app@'%'",
        )
        yield server


def works(server: MariaDB) -> bool:
    """Return True if an application that uses PyMySQL can log in and write."""
    login = {"host": server.host, "port": server.port, "user": "app", "password": "geheim-17"}
    try:
        with closing(server.connect(**login, autocommit=True)) as connection:
            connection.cursor().execute("REPLACE INTO shop.orders VALUES (1)")
    except pymysql.MySQLError:
        return False
    return True


TARGET = "mysql://app:geheim-17@{}/shop#role=primary#table=orders"


def test_a_start(db: MariaDB, gate: Callable[..., Gate]) -> None:
    """The gate opens when a starting server accepts writes, and not before."""
    db.stop()
    waiting = gate(TARGET.format(db.place))
    waiting.wait_output("refused")
    db.launch()
    opened(waiting, lambda: works(db))


def test_a_server_that_initialises(db: MariaDB, ask: Ask, gate: Callable[..., Gate]) -> None:
    """When a database container starts for the first time, its image first runs a temporary server.

    The gate does not open for that server, which listens only on a Unix socket.
    """
    db.stop()
    db.start("--skip-networking")
    waiting = gate(TARGET.format(db.place))
    waiting.wait_output("refused")
    assert ask(TARGET.format(db.place)).cause == "refused"
    # A target that names the Unix socket is ready, because the temporary server works there.
    assert ask(f"{TARGET.format('localhost')}#unix-socket={db.socket}").ready
    assert not works(db)
    db.stop()
    assert waiting.running()
    db.launch()
    opened(waiting, lambda: works(db))


def test_a_crash(db: MariaDB, ask: Ask, gate: Callable[..., Gate]) -> None:
    """After a crash, the gate opens when the server has recovered and has all its data."""
    assert works(db)
    # In a crash, the server may lose the commits of the last second. This commit also writes all
    # earlier ones to the disk.
    db.sql("SET GLOBAL innodb_flush_log_at_trx_commit = 1", "INSERT INTO shop.orders VALUES (2)")
    db.kill()
    assert ask(TARGET.format(db.place)).cause == "refused"
    waiting = gate(f"{TARGET.format(db.place)}#query=SELECT 1 FROM orders")
    waiting.wait_output("refused")
    db.launch()
    opened(waiting, lambda: works(db))


def test_a_restart_next_to_a_zombie(gate: Callable[..., Gate]) -> None:
    """If a killed server's process still exists as a zombie, a new MySQL server opens its port,
    then exits.

    The gate does not open for the new server.
    """
    with MySQL() as db:
        waiting = gate("--output", "json", f"mysql://root@{db.place}#interval=10ms")
        assert waiting.wait().status == 0
        db.daemon.signal(signal.SIGKILL)
        waiting = gate("--output", "json", "-v", f"mysql://root@{db.place}#interval=10ms")
        waiting.wait_output('"refused"')
        with Daemon(*db.daemon.argv) as second:
            second.wait_end()
            assert "Another process with pid" in second.log
        waiting.wait_output('"attempt"', after=len(waiting.stdout))
        assert waiting.running()
        db.kill()
        db.launch()
        assert waiting.wait().status == 0
        db.wait()


def test_a_stop_while_the_gate_waits_for_others(
    db: MariaDB, gate: Callable[..., Gate], folder: Path
) -> None:
    """If a ready server stops before the gate opens, the gate waits until the server is back."""
    # Before the gate opens, it repeats every probe that is older than the retry interval.
    waiting = gate(f"{TARGET.format(db.place)}#interval=10ms", f"file://{folder}/go")
    waiting.wait_output("takes writes")
    db.stop()
    (folder / "go").touch()
    waiting.wait_output("[lost]")
    db.launch()
    opened(waiting, lambda: works(db))

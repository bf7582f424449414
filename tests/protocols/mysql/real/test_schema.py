"""Columns, privileges, and where the gate looks for migrations. PyMySQL must agree."""

from collections.abc import Iterator
from contextlib import closing

import pymysql
import pytest

from harness.attempts import Ask
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.mysql.mysql import MySQL


@pytest.fixture(scope="module", params=[MariaDB, MySQL])
def server(request: pytest.FixtureRequest) -> Iterator[MariaDB]:
    """MariaDB, and then MySQL."""
    with request.param() as made:
        yield made


@pytest.fixture
def url(server: MariaDB) -> str:
    """The URL of a login that may only read two tables."""
    server.sql(
        *("DROP DATABASE IF EXISTS shop", "CREATE DATABASE shop", "USE shop"),
        *("DROP USER IF EXISTS app@'127.%'", "CREATE USER app@'127.%'"),
        *("CREATE TABLE t (id INT)", "GRANT SELECT ON t TO app@'127.%'"),
        *("CREATE TABLE `it's` (id INT)", "GRANT SELECT ON `it's` TO app@'127.%'"),
        "CREATE TABLE schema_migrations AS SELECT 7 AS version",
    )
    return f"mysql://app@{server.place}/shop"


def works(server: MariaDB, statement: str) -> bool:
    login = {"host": server.host, "port": server.port, "user": "app", "database": "shop"}
    with closing(server.connect(**login)) as connection:
        try:
            connection.cursor().execute(statement)
        except pymysql.Error:
            return False
    return True


@pytest.mark.parametrize(
    ("options", "statement"),
    [
        ("#privilege=create", "CREATE TABLE new (id INT)"),
        ("#table=shop.t#privilege=insert", "INSERT INTO t VALUES (1)"),
        ("#table=it's#privilege=insert", "INSERT INTO `it's` VALUES (1)"),
        ("#column=schema_migrations.version", "SELECT version FROM schema_migrations"),
        ("#migration-tool=rails#migration=7", "SELECT * FROM schema_migrations"),
    ],
)
def test_the_remedy_works(
    options: str, statement: str, server: MariaDB, url: str, ask: Ask
) -> None:
    """The hint's GRANT opens the gate, and lets the application work. The gate changes nothing."""
    server.sql("GRANT UPDATE ON shop.* TO app@'127.%'")
    verdict = ask(url + options)
    assert verdict.cause == "forbidden"
    assert not works(server, statement)
    server.sql(verdict.hint.removeprefix("run "))
    assert ask(url + options).ready
    assert len(server.sql("SHOW TABLES FROM shop")) == 3
    assert not server.sql("SELECT * FROM shop.t")
    assert works(server, statement)


@pytest.mark.parametrize("select", ["SELECT", "SELECT (note)"])
def test_a_grant_on_one_column(select: str, server: MariaDB, url: str, ask: Ask) -> None:
    """It does not allow inserts, even if the user cannot see the other columns."""
    server.sql(
        "CREATE TABLE shop.orders (id INT NOT NULL, note TEXT)",
        f"GRANT {select}, INSERT (note) ON shop.orders TO app@'127.%'",
    )
    target, statement = f"{url}#table=orders#privilege=insert", "INSERT INTO orders VALUES (1, '')"
    verdict = ask(target)
    assert verdict.cause == "forbidden"
    assert not works(server, statement)
    server.sql(verdict.hint.removeprefix("run "))
    assert ask(target).ready
    assert works(server, statement)


def test_inserts_into_a_join_view(server: MariaDB, url: str, ask: Ask) -> None:
    """MySQL rejects an empty row for such a view, but the application names its columns."""
    server.sql(
        "CREATE VIEW shop.v AS SELECT id FROM shop.t JOIN shop.schema_migrations ON id = version",
        "GRANT SELECT, INSERT ON shop.v TO app@'127.%'",
    )
    assert ask(f"{url}#table=v#privilege=insert").ready


def test_inserts_on_a_read_only_server(server: MariaDB, url: str, ask: Ask) -> None:
    """Only the grants count. The user's query still runs in a read-only session."""
    is_mysql = isinstance(server, MySQL)
    session = "transaction_read_only" if is_mysql else "tx_read_only"
    server.sql("GRANT INSERT ON shop.t TO app@'127.%'")
    server.sql(f"SET GLOBAL {'super_read_only' if is_mysql else 'read_only'} = 1")
    try:
        assert ask(f"{url}#table=t#privilege=insert#query=SELECT @@{session}").ready
    finally:
        server.sql("SET GLOBAL read_only = 0")


def test_privileges_of_a_role(server: MariaDB, url: str, ask: Ask) -> None:
    """A default role's privileges count."""
    word = "TO" if isinstance(server, MySQL) else "FOR"
    server.sql(
        *("CREATE ROLE writer", "GRANT ALL ON shop.* TO writer", "GRANT writer TO app@'127.%'"),
        f"SET DEFAULT ROLE writer {word} app@'127.%'",
    )
    assert ask(
        f"{url}#table=t#privilege=insert#privilege=create#migration-tool=rails#migration=7"
    ).ready


def test_column(server: MariaDB, url: str, ask: Ask) -> None:
    """Each column must exist."""
    target = f"{url}#column=t.id#column=shop.t.note"
    verdict = ask(target)
    assert verdict.cause == "missing-object"
    assert "shop.t.note" in verdict.seen
    server.sql("ALTER TABLE shop.t ADD note TEXT")
    assert ask(target).ready


def test_a_hidden_history(url: str, ask: Ask) -> None:
    """Without any privilege, a table seems to be missing. The hint names this possibility."""
    verdict = ask(f"{url}#migration-tool=rails#migration=7")
    assert verdict.cause == "migration-pending"
    assert "SELECT" in verdict.hint


def test_a_long_history_in_another_database(server: MariaDB, url: str, ask: Ask) -> None:
    """It counts only if the target names it. The gate then sees the last of many rows."""
    rows = ", ".join(f"({20260101000000 + number})" for number in range(20_001))
    server.sql(
        *("CREATE DATABASE other", "CREATE TABLE other.schema_migrations (version BIGINT)"),
        f"INSERT INTO other.schema_migrations VALUES {rows}",
        "GRANT SELECT ON other.* TO app@'127.%'",
    )
    target = f"{url}#migration-tool=rails#migration=20260101020000"
    assert ask(target).cause == "migration-pending"
    assert ask(f"{target}#migration-table=other.schema_migrations", 60).ready

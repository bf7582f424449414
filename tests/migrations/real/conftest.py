"""The fixture `database`. The tests of one file share their servers."""

from collections.abc import Iterator

import pytest

from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.mysql.mysql import MySQL
from harness.protocols.postgresql.server import PostgreSQL
from tests.migrations.real.databases import (
    MySQLShop,
    PostgreSQLShop,
    ShopDatabase,
    mysql_server,
    postgresql_server,
)

pytest.register_assert_rewrite("tests.migrations.real.releases")


@pytest.fixture(scope="module")
def postgresql() -> Iterator[PostgreSQL]:
    """A PostgreSQL server."""
    with postgresql_server() as server:
        yield server


@pytest.fixture(scope="module")
def mariadb() -> Iterator[MariaDB]:
    """A MariaDB server."""
    with mysql_server(MariaDB) as server:
        yield server


@pytest.fixture(scope="module")
def mysql() -> Iterator[MariaDB]:
    """A MySQL server."""
    with mysql_server(MySQL) as server:
        yield server


@pytest.fixture
def database(request: pytest.FixtureRequest) -> ShopDatabase:
    """An empty database. An indirect parameter names its server; the default is PostgreSQL."""
    server = request.getfixturevalue(getattr(request, "param", "postgresql"))
    if isinstance(server, PostgreSQL):
        return PostgreSQLShop(server)
    return MySQLShop(server)

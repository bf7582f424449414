"""A new database on PostgreSQL, MariaDB or MySQL, in which a test can hold or break a migration.

The user `owner` migrates. The user `app` may only read. Each migration starts with `BRAKE`, which
updates a table outside the application's schema. A lock on that table holds the migration.
"""

import contextlib
import itertools
import re
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import AbstractContextManager
from typing import Any

import pymysql

from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL, works

PASSWORD = "kettle-17"
BRAKE_TABLE = "control.brake"
BRAKE = f"UPDATE {BRAKE_TABLE} SET pressure = 0"
_NUMBERS = itertools.count(1)


class ShopDatabase(ABC):
    """The database of an application."""

    scheme: str
    jdbc_scheme: str
    sqlalchemy_scheme: str
    rails_scheme: str

    def __init__(self, port: int) -> None:
        self.port = port
        self.name = f"shop{next(_NUMBERS)}"

    @property
    def target(self) -> str:
        """The URL with the application's login."""
        return f"{self.scheme}://app:{PASSWORD}@127.0.0.1:{self.port}/{self.name}"

    def owner_url(self, scheme: str) -> str:
        """Return a URL with the owner's login."""
        return f"{scheme}://owner:{PASSWORD}@127.0.0.1:{self.port}/{self.name}"

    @property
    def jdbc_url(self) -> str:
        """The JDBC URL with the owner's login."""
        place = f"127.0.0.1:{self.port}/{self.name}"
        return f"{self.jdbc_scheme}://{place}?user=owner&password={PASSWORD}"

    @property
    def go_url(self) -> str:
        """The URL for golang-migrate."""
        return f"{self.owner_url(self.scheme)}?sslmode=disable"

    @contextlib.contextmanager
    def broken(self) -> Iterator[None]:
        """Make every migration fail in its first statement."""
        self.sql(f"ALTER TABLE {BRAKE_TABLE} RENAME COLUMN pressure TO leak")
        try:
            yield
        finally:
            self.sql(f"ALTER TABLE {BRAKE_TABLE} RENAME COLUMN leak TO pressure")

    @abstractmethod
    def sql(self, statement: str) -> list[tuple[Any, ...]]:
        """Execute a statement as the administrator, and return its rows."""

    @abstractmethod
    def application_can(self, statement: str) -> bool:
        """Return True if a real driver can execute the statement with the application's login."""

    @abstractmethod
    def locked(self, table: str) -> AbstractContextManager[None]:
        """Hold an exclusive lock on a table. Raise the driver's error if it is busy for 20 s."""

    @abstractmethod
    def is_blocked(self, user: str) -> bool:
        """Return True if a session of this user waits for the lock of a table."""

    @abstractmethod
    def logged_queries(self) -> list[str]:
        """Return all queries of the user `app` so far, from the server's own log."""


class PostgreSQLShop(ShopDatabase):
    """A database on a server from `postgresql_server`."""

    scheme = rails_scheme = "postgresql"
    jdbc_scheme = "jdbc:postgresql"
    sqlalchemy_scheme = "postgresql+psycopg"

    def __init__(self, server: PostgreSQL) -> None:
        super().__init__(server.port)
        self._server = server
        server.sql(f"CREATE DATABASE {self.name} OWNER owner")
        self.sql("ALTER DEFAULT PRIVILEGES FOR ROLE owner, postgres GRANT SELECT ON TABLES TO app")
        self.sql("ALTER DEFAULT PRIVILEGES FOR ROLE owner GRANT USAGE ON SCHEMAS TO app")
        self.sql("CREATE SCHEMA control AUTHORIZATION owner CREATE TABLE brake (pressure int)")

    def sql(self, statement: str) -> list[tuple[Any, ...]]:
        return self._server.sql(statement, self.name)

    def application_can(self, statement: str) -> bool:
        return works(self.target, statement, timeout=30)

    @contextlib.contextmanager
    def locked(self, table: str) -> Iterator[None]:
        with self._server.connect(database=self.name) as connection, connection.transaction():
            connection.execute("SET lock_timeout = '20s'")
            connection.execute(f"LOCK TABLE {table}")
            yield

    def is_blocked(self, user: str) -> bool:
        waiting = self.sql("SELECT usename FROM pg_stat_activity WHERE wait_event = 'relation'")
        return (user,) in waiting

    def logged_queries(self) -> list[str]:
        return re.findall(r"LOG:  (?:statement|execute \S+): (.*)", self._server.log)


class MySQLShop(ShopDatabase):
    """A database on a server from `mysql_server`."""

    scheme = "mysql"
    jdbc_scheme = "jdbc:mariadb"
    sqlalchemy_scheme = "mysql+pymysql"
    rails_scheme = "mysql2"

    def __init__(self, server: MariaDB) -> None:
        super().__init__(server.port)
        self._server = server
        server.sql(f"CREATE DATABASE {self.name}", f"GRANT SELECT ON {self.name}.* TO app")

    @property
    def go_url(self) -> str:
        return f"mysql://owner:{PASSWORD}@tcp(127.0.0.1:{self.port})/{self.name}"

    def sql(self, statement: str) -> list[tuple[Any, ...]]:
        return self._server.sql(f"USE {self.name}", statement)

    def application_can(self, statement: str) -> bool:
        login = {"user": "app", "password": PASSWORD, "database": self.name}
        with self._server.connect(host="127.0.0.1", port=self.port, **login) as connection:
            try:
                connection.cursor().execute(statement)
            except pymysql.MySQLError:
                return False
        return True

    @contextlib.contextmanager
    def locked(self, table: str) -> Iterator[None]:
        with self._server.connect(database=self.name) as connection, connection.cursor() as cursor:
            cursor.execute("SET lock_wait_timeout = 20")
            cursor.execute(f"LOCK TABLES {table} WRITE")
            yield

    def is_blocked(self, user: str) -> bool:
        sessions = self.sql("SELECT user, state FROM information_schema.processlist")
        return (user, "Waiting for table metadata lock") in sessions

    def logged_queries(self) -> list[str]:
        rows = self.sql(
            "SELECT CAST(argument AS char) FROM mysql.general_log "
            "WHERE user_host LIKE 'app[%' AND command_type NOT IN ('Connect', 'Quit')"
        )
        return [query for (query,) in rows]


@contextlib.contextmanager
def postgresql_server() -> Iterator[PostgreSQL]:
    """Run PostgreSQL with both users, and log the application's queries."""
    with PostgreSQL() as server:
        for user in ("owner", "app"):
            server.sql(f"CREATE USER {user} PASSWORD '{PASSWORD}'")
        server.sql("ALTER USER app SET log_statement = 'all'")
        yield server


@contextlib.contextmanager
def mysql_server(product: type[MariaDB]) -> Iterator[MariaDB]:
    """Run MariaDB or MySQL with both users, and log all queries."""
    with product("--general-log", "--log-output=TABLE") as server:
        for user in ("owner", "app"):
            server.sql(f"CREATE USER {user} IDENTIFIED BY '{PASSWORD}'")
        # Without autocommit, a read keeps its lock. This setting spares the privileged users.
        server.sql("SET GLOBAL init_connect = 'SET autocommit = 0'")
        server.sql("GRANT ALL ON *.* TO owner")
        server.sql("CREATE DATABASE control", f"CREATE TABLE {BRAKE_TABLE} (pressure int)")
        yield server

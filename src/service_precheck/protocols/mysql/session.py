"""A read-only session, in which no statement and no lock outlasts the attempt."""

from collections.abc import Collection

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.net.attempt import Attempt
from service_precheck.net.sql import MAX_ALL_ROWS, Row
from service_precheck.system import clock

from . import errors
from .client import Client, ServerError

# The server should end a statement this many seconds before the deadline, so that its error still
# arrives in time.
REPLY_MARGIN_SECONDS = 0.25


class MySqlSession:
    """Sets the limits of a session after its login. It is an `SqlSession`.

    `timeout` is that of a statement, in seconds. `database` is the target's, or "".
    """

    missing_table_hint = "the server also hides a table from a user without SELECT on it"

    def __init__(self, server: Client, database: str, attempt: Attempt) -> None:
        self.server = server
        self.peer = server.peer
        self.database = database
        left = attempt.deadline - clock.monotonic()
        self.timeout = round(max(0.05, left - min(REPLY_MARGIN_SECONDS, left / 2)), 3)
        if server.greeting.mariadb:
            self._read_only = "tx_read_only"
            limit = f"max_statement_time={self.timeout:.3f}"
        else:
            self._read_only = "transaction_read_only"
            limit = f"max_execution_time={self.timeout * 1000:.0f}"
        # The limit for locks is in whole seconds. It also ends waits that the limit for statements
        # does not end. Without autocommit, a read keeps its lock until the session ends.
        seconds = max(1, int(self.timeout))
        locks = f"lock_wait_timeout={seconds}, autocommit=1"
        # The server also keeps its lock while it waits to send a long result to a frozen gate.
        locks += f", net_write_timeout={seconds}"
        server.query(f"SET SESSION {self._read_only}=1, {limit}, {locks}, sql_select_limit=1")

    def set_read_only(self, is_read_only: bool) -> None:
        """Change the session's mode. While it may write, only prepare statements."""
        self.server.query(f"SET SESSION {self._read_only}={is_read_only:d}")

    def list_columns(self, schema: str, tables: Collection[str]) -> list[Row]:
        """See `SqlSession`. The server lists a table only if the user has a privilege on it."""
        # `#migration-table=` allows neither quotes nor backslashes.
        database = f"'{schema}'" if schema else "DATABASE()"
        names = ", ".join(f"'{name}'" for name in tables)
        return self.server.all_rows(
            "SELECT table_schema, table_name, column_name, TRUE, TRUE, "  # noqa: S608
            "privileges LIKE '%select%' "
            f"FROM information_schema.columns WHERE table_schema = {database} "
            f"AND (LOWER(table_name) IN ({names}) OR LOWER(table_name) LIKE '%migration%') "
            f"LIMIT {MAX_ALL_ROWS}",
            MAX_ALL_ROWS,
        )

    def quoted(self, schema: str, table: str) -> str:
        """See `SqlSession`."""
        return f"{identifier(schema)}.{identifier(table)}"

    def denied(self, schema: str, table: str) -> NotReady:
        """See `SqlSession`."""
        return self.lacks(f"read the table {table}", f"SELECT ON {self.quoted(schema, table)}")

    def select(self, query: str, table: str) -> list[Row]:  # noqa: ARG002
        """See `SqlSession`."""
        try:
            return self.server.all_rows(query, MAX_ALL_ROWS)
        except ServerError as error:
            raise errors.explain(error, of_table=True) from error

    def lacks(self, action: str, privilege: str) -> NotReady:
        """Return the error for a missing privilege, with the GRANT for the session's account."""
        row = self.server.first_row("SELECT CURRENT_USER()")
        account = str(row[0]) if row else "USER@HOST"
        user, _, host = account.rpartition("@")
        seen = f"{self.peer} does not let {user} {action}"
        hint = f"run GRANT {privilege} TO {identifier(user)}@{identifier(host)}"
        return blocked(Cause.FORBIDDEN, printable(seen), printable(hint))


def identifier(name: str) -> str:
    """Return a name in quotes, for SQL."""
    return "`" + name.replace("`", "``") + "`"

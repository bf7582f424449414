"""Queries in the application's search path, which leave no setting and no lock behind.

Each call sends one message, which is one transaction. It needs no BEGIN, which some poolers refuse,
and the server ends it without waiting for the client.
"""

from collections.abc import Collection

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.net.sql import MAX_ALL_ROWS, Row
from service_precheck.system import clock

from .client import Client, ServerError
from .options import Spec
from .quoting import EQUALS, identifier, literal, quoted_identifier

# The largest value of a setting in milliseconds.
_MAX_MILLISECONDS = 2**31 - 1


class PostgresSession:
    """A session after its login. It is an `SqlSession`. The methods raise as those of Client do.

    user: the name of the login, for messages.
    grantee: the same, as a GRANT needs it.
    set_path: a statement that sets the target's search path for one transaction, or "".
    """

    missing_table_hint = ""

    def __init__(self, server: Client, spec: Spec, deadline: float) -> None:
        self._server = server
        self._deadline = deadline
        self.peer = server.peer
        self.user = printable(spec.user)
        self.grantee = identifier(self.user)
        # Poolers reject a search path at the login.
        self._path = {"search_path": spec.search_path} if spec.search_path else {}
        self.set_path = _set_locally(self._path)

    def look_up(self, *values: str) -> Row:
        """Return the values of SQL expressions that read only the catalog."""
        row = self._server.only_row(f"{self.set_path}SELECT {', '.join(values)}")
        if len(row) != len(values):
            raise self._server.invalid("a row with the wrong number of columns")
        return row

    def select(self, query: str, table: str) -> list[Row]:
        """See `SqlSession`. It does not queue up behind a migration's lock."""
        left = int((self._deadline - clock.monotonic()) * 1000)
        settings = {
            "transaction_read_only": "on",
            "lock_timeout": "100ms",
            # The server keeps its lock while it waits to send a long result to a frozen gate. This
            # limit needs TCP, and PostgreSQL 12 or later.
            "tcp_user_timeout": str(min(max(1, left), _MAX_MILLISECONDS)),
            **self._path,
        }
        try:
            return self._server.query(_set_locally(settings) + query, MAX_ALL_ROWS)
        except ServerError as error:
            if error.fatal:
                raise
            # No error is final here, because a migration may still change the table.
            seen = f"{self.peer} cannot read {printable(table, 100)}: {error}"
            if error.code == "42501":
                raise blocked(Cause.FORBIDDEN, seen) from error
            if error.code == "55P03":
                hint = "another session has locked it, such as a migration"
                raise blocked(Cause.NOT_READY, seen, hint) from error
            raise blocked(Cause.NOT_READY, seen) from error

    def list_columns(self, schema: str, tables: Collection[str]) -> list[Row]:
        """See `SqlSession`. The rows also cover some tables in other schemas, for the hint."""
        is_current = f"nspname {EQUALS} pg_catalog.current_schema()"
        is_visible = "pg_catalog.pg_table_is_visible(c.oid)"
        if schema:
            is_current = f"pg_catalog.lower(nspname) {EQUALS} {literal(schema.lower())}"
            is_visible = is_current
        names = ", ".join(map(literal, tables))
        is_named = f"pg_catalog.lower(relname) {EQUALS} ANY (ARRAY[{names}])"
        query = (
            f"SELECT nspname, relname, attname, {is_current}, {is_visible} AS is_visible, "  # noqa: S608
            "pg_catalog.has_schema_privilege(n.oid, 'USAGE') "
            "AND pg_catalog.has_any_column_privilege(c.oid, 'SELECT') FROM pg_catalog.pg_class c "
            f"JOIN pg_catalog.pg_namespace n ON n.oid {EQUALS} relnamespace "
            f"JOIN pg_catalog.pg_attribute ON attrelid {EQUALS} c.oid "
            f"WHERE ({is_named} OR relname OPERATOR(pg_catalog.~~*) '%migration%') "
            f"AND relkind {EQUALS} ANY ('{{r,p,v}}') AND attnum OPERATOR(pg_catalog.>) 0 "
            # A database may have thousands of schemas, one for each tenant.
            f"ORDER BY {is_named} DESC, is_visible DESC NULLS LAST, nspname, relname LIMIT 500"
        )
        return self._server.query(self.set_path + query, MAX_ALL_ROWS)

    def quoted(self, schema: str, table: str) -> str:
        """See `SqlSession`."""
        return f"{quoted_identifier(schema)}.{quoted_identifier(table)}"

    def denied(self, schema: str, table: str) -> NotReady:
        """See `SqlSession`."""
        schema = identifier(printable(schema, 100))
        name = f"{schema}.{identifier(printable(table, 100))}"
        privileges = f"USAGE ON SCHEMA {schema}", f"SELECT ON {name}"
        return self.lacks(f"read the table {name}", *privileges)

    def lacks(self, action: str, *privileges: str) -> NotReady:
        """Return the error for missing privileges, with the GRANT for each."""
        grants = "; ".join(f"GRANT {privilege} TO {self.grantee}" for privilege in privileges)
        seen = f"{self.peer} does not let {self.user} {action}"
        return blocked(Cause.FORBIDDEN, seen, f"run {grants}")


def _set_locally(settings: dict[str, str]) -> str:
    """Return one statement that changes settings for its transaction, or "" if there are none.

    The statement returns no row. It skips a setting that the server does not have.
    """
    if not settings:
        return ""
    rows = ", ".join(f"('{name}', {literal(value)})" for name, value in settings.items())
    return (
        f"SELECT FROM (VALUES {rows}) AS s (name, value) "
        "WHERE CASE WHEN pg_catalog.current_setting(name, true) IS NOT NULL "
        "THEN pg_catalog.set_config(name, value, true) IS NULL END; "
    )

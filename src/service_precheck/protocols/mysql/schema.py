"""Check tables, columns and privileges.

Each `check_` function returns a description for the verdict, or raises NotReady.
"""
# ruff: noqa: S608 all names are quoted

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import printable
from service_precheck.migrations.advice import expecting_migration
from service_precheck.targets.options.schema import split_column

from . import errors
from .client import Client, ServerError
from .session import MySqlSession, identifier

_UNKNOWN_COLUMN = 1054
_DENIED = (1044, 1142, 1143)
_JOIN_VIEW_NEEDS_COLUMNS = 1394
_READ_ONLY_SESSION = 1792
# The server reports these errors only after it has checked the table's grants.
_AFTER_GRANTS = (
    *(_UNKNOWN_COLUMN, errors.UNKNOWN_DATABASE),
    *(_JOIN_VIEW_NEEDS_COLUMNS, _READ_ONLY_SESSION),
)
_NEW_TABLE = "service_precheck_never_created (id INT PRIMARY KEY)"


@expecting_migration
def check_table(session: MySqlSession, table: str) -> str:
    """Check that the user may read a table."""
    session.select(f"SELECT 1 FROM {_quoted(table)} LIMIT 1", table)
    return f"has the table {printable(table)}"


@expecting_migration
def check_column(session: MySqlSession, text: str) -> str:
    """Check that the user may read TABLE.COLUMN, without reading a value."""
    table, column = split_column(text)
    try:
        session.server.query(f"SELECT {identifier(column)} FROM {_quoted(table)} LIMIT 0")
    except ServerError as error:
        if error.code == _UNKNOWN_COLUMN:
            seen = f"{session.peer} has no column {printable(text)}"
            raise blocked(Cause.MISSING_OBJECT, seen) from error
        if error.code in _DENIED:
            action = f"read the column {text}, if it exists"
            raise session.lacks(action, f"SELECT ON {_full_name(session, table)}") from error
        raise errors.explain(error, of_table=True) from error
    return f"has the column {printable(text)}"


def check_insert(session: MySqlSession, table: str) -> str:
    """Check that the user may insert into every column of a table."""
    # For an empty row, only MySQL checks all columns. MariaDB admits that a column is unknown only
    # if the grant covers the whole table.
    is_mariadb = session.server.greeting.mariadb
    row = "(service_precheck_unknown) VALUES (NULL)" if is_mariadb else "VALUES ()"
    # A read-only session refuses the statement before the server looks at its columns.
    session.set_read_only(False)
    is_allowed = _is_allowed(session.server, f"INSERT INTO {_quoted(table)} {row}")
    session.set_read_only(True)
    if not is_allowed:
        raise session.lacks(f"insert into {table}", f"INSERT ON {_full_name(session, table)}")
    return f"allows inserts into {printable(table)}"


def check_create(session: MySqlSession) -> str:
    """Check that the user may create tables in the target's database."""
    if not _is_allowed(session.server, f"CREATE TABLE {_NEW_TABLE}"):
        privilege = f"CREATE ON {identifier(session.database)}.*"
        raise session.lacks(f"create tables in {session.database}", privilege)
    return "allows new tables"


def may_create_database(server: Client, database: str) -> bool:
    """Return True if the user has CREATE for a missing database, which also covers its tables."""
    try:
        return _is_allowed(server, f"CREATE TABLE {identifier(database)}.{_NEW_TABLE}")
    except ServerError:
        return False


def _is_allowed(server: Client, statement: str) -> bool:
    """Let the server prepare a statement, but never execute it.

    The tables of privileges would miss roles, and patterns for the names of databases.
    """
    text = statement.replace("\\", "\\\\").replace("'", "''")
    try:
        server.query(f"PREPARE service_precheck FROM '{text}'")
    except ServerError as error:
        if error.code in _DENIED:
            return False
        if error.code not in _AFTER_GRANTS:
            raise
    return True


def _full_name(session: MySqlSession, table: str) -> str:
    """Return a table's name with its database, for an administrator's command."""
    if "." in table:
        return _quoted(table)
    return session.quoted(session.database, table)


def _quoted(table: str) -> str:
    """Return a table's name for SQL. The part before the first dot is its database."""
    return ".".join(map(identifier, table.split(".", 1)))

"""Find the table in which a tool records its migrations, and read it. Each takes one query."""

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Protocol

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.net.sql import MAX_ALL_ROWS, WHO_MIGRATES, Row, is_true

from .needed import NeededMigrations
from .needs import TABLE_PATTERN

_USE_A_COLUMN = "replace the options for migrations with #column=TABLE.COLUMN"


class SqlSession(Protocol):
    """A read-only session with the application's login. Its methods raise NotReady.

    missing_table_hint: why this kind of server may not list a table that exists, or "".
    """

    peer: str
    missing_table_hint: str

    def list_columns(self, schema: str, tables: Collection[str]) -> list[Row]:
        """Return a row for each column of the tables with these names, which are in lower case.

        A row contains the schema, the table, the column, and three flags: the table is in the
        current schema, its name alone finds it, and the user may read it. A `schema` that is not ""
        replaces both the current schema and the search path.
        """

    def quoted(self, schema: str, table: str) -> str:
        """Return the name of a table for SQL."""

    def denied(self, schema: str, table: str) -> NotReady:
        """Return the error for a table that the user may not read."""

    def select(self, query: str, table: str) -> list[Row]:
        """Return all rows of a query that reads this table. No lock outlasts the call."""


@dataclass
class _Table:
    schema: str
    name: str
    is_in_current_schema: bool
    is_visible: bool
    is_readable: bool
    columns: set[str] = field(default_factory=set)

    def __str__(self) -> str:
        return printable(f"{self.schema}.{self.name}", 130)


def read_table(session: SqlSession, needs: NeededMigrations) -> list[Row]:
    """Return the tool's `values` from each row of its table. Raises NotReady."""
    tool = needs.tool
    tables = _list_tables(session, needs)
    table = _choose(session, needs, tables)
    source = session.quoted(table.schema, table.name)
    query = f"SELECT {', '.join(tool.values)} FROM {source}"  # noqa: S608 it is quoted
    lock = _lock_of(table, tables)
    if lock and tool.lock_row:
        query += " UNION ALL " + tool.lock_row.format(lock=session.quoted(lock.schema, lock.name))
    try:
        rows = session.select(f"{query} ORDER BY 1 LIMIT {MAX_ALL_ROWS}", table.name)
    except NotReady as error:
        if error.verdict.cause is Cause.FORBIDDEN:
            raise session.denied(table.schema, table.name) from error
        raise
    if len(rows) >= MAX_ALL_ROWS:
        seen = f"{session.peer} has {MAX_ALL_ROWS} rows or more in {table}, which is too many"
        raise blocked(Cause.UNSUPPORTED, seen, _USE_A_COLUMN)
    _check_width(session, rows, len(tool.values))
    return rows


def _table_name(needs: NeededMigrations) -> str:
    return needs.table.lower() or needs.tool.table


def _list_tables(session: SqlSession, needs: NeededMigrations) -> list[_Table]:
    names = [_table_name(needs)]
    if needs.tool.lock_row:
        names.append(f"{names[0]}lock")
    rows = session.list_columns(needs.schema, names)
    _check_width(session, rows, 6)
    tables: dict[tuple[str, str], _Table] = {}
    for row in rows:
        schema, name, column, is_current, is_visible, is_readable = map(str, row)
        table = _Table(schema, name, is_true(is_current), is_true(is_visible), is_true(is_readable))
        tables.setdefault((schema, name), table).columns.add(column.lower())
    return list(tables.values())


def _check_width(session: SqlSession, rows: list[Row], width: int) -> None:
    if any(len(row) != width for row in rows):
        raise blocked(Cause.PROTOCOL, f"{session.peer} sent a row with the wrong number of columns")


def _choose(session: SqlSession, needs: NeededMigrations, tables: list[_Table]) -> _Table:
    """Return the table that the tool would use."""
    tool = needs.tool
    named = [table for table in tables if table.name.lower() == _table_name(needs)]
    fitting = [table for table in named if tool.fits(table.columns)]
    matches = [table for table in fitting if table.is_in_current_schema]
    if not matches and tool.follows_search_path:
        matches = [table for table in fitting if table.is_visible]
    if len(matches) == 1:
        return matches[0]
    if matches:
        seen = f"{session.peer} has several tables of {tool.name}: {', '.join(map(str, matches))}"
        raise NotReady(Verdict(Cause.MIGRATION_PENDING, seen, _USE_A_COLUMN, urgent=True))
    for table in named:
        if table.is_in_current_schema and not fitting:
            seen = f"{session.peer} has the table {table}, but not with the columns of {tool.name}"
            hint = f"if the application migrates with another tool, {_USE_A_COLUMN}"
            raise NotReady(Verdict(Cause.MIGRATION_PENDING, seen, hint, urgent=True))
    raise _no_table(session, needs, fitting)


def _no_table(session: SqlSession, needs: NeededMigrations, others: list[_Table]) -> NotReady:
    """Return the error for a database that nothing has migrated yet, as far as the gate sees."""
    seen = f"{session.peer} has no table {_table_name(needs)} of {needs.tool.name} yet"
    if not others:
        hint = "; ".join(filter(None, (WHO_MIGRATES, session.missing_table_hint)))
        return blocked(Cause.MIGRATION_PENDING, seen, hint)
    # Another application may own that table, so only the user can choose it.
    seen += f"; {others[0]} is in another schema"
    can_be_named = TABLE_PATTERN.fullmatch(str(others[0]))
    change = f"write #migration-table={others[0]}" if can_be_named else _USE_A_COLUMN
    hint = f"if that table belongs to this application, {change}"
    return NotReady(Verdict(Cause.MIGRATION_PENDING, seen, hint, urgent=True))


def _lock_of(history: _Table, tables: list[_Table]) -> _Table | None:
    for table in tables:
        is_lock = table.name.lower() == f"{history.name.lower()}lock" and "locked" in table.columns
        if is_lock and table.schema == history.schema and table.is_readable:
            return table
    return None

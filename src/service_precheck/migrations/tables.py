"""Find the tables in which the tools record their migrations. Then read each with one query."""

from collections.abc import Collection
from typing import NamedTuple, Protocol

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import listed
from service_precheck.net.sql import MAX_ALL_ROWS, Row, is_true

from .advice import WHO_MIGRATES
from .candidates import Candidate, NeededMigrations
from .options import TABLE_PATTERN
from .pending import urgent
from .tools import TOOLS, MigrationTool

USE_A_COLUMN = "replace the options for migrations with #column=TABLE.COLUMN"


class SqlSession(Protocol):
    """A read-only session with the application's login. Its methods raise NotReady.

    missing_table_hint: why this kind of server may not list a table that exists, or "".
    """

    peer: str
    missing_table_hint: str

    def list_columns(self, schema: str, tables: Collection[str]) -> list[Row]:
        """Return a row for each column of the tables with these names, which are in lower case.

        For hints, the rows also cover other tables with `migration` in their names.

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


class Recorded(NamedTuple):
    """A candidate, and the rows in its tool's table."""

    candidate: Candidate
    rows: list[Row]


class _Table(NamedTuple):
    schema: str
    name: str
    is_in_current_schema: bool
    is_visible: bool
    is_readable: bool
    columns: set[str]

    def __str__(self) -> str:
        return printable(f"{self.schema}.{self.name}", 130)


def read_tables(session: SqlSession, needs: NeededMigrations) -> list[Recorded]:
    """Return the rows for each candidate whose table exists, at least one. Raises NotReady."""
    tables = _list_tables(session, needs)
    owners: dict[str, tuple[Candidate, _Table]] = {}
    for candidate in needs.candidates:
        if table := _choose(session, needs, candidate.tool, tables):
            owners.setdefault(str(table), (candidate, table))
    if not owners:
        raise _no_table(session, needs, tables)
    return [
        Recorded(candidate, _read_table(session, candidate.tool, table, _lock_of(table, tables)))
        for candidate, table in owners.values()
    ]


def _read_table(
    session: SqlSession, tool: MigrationTool, table: _Table, lock: _Table | None
) -> list[Row]:
    """Return the tool's `values` from each row of its table."""
    source = session.quoted(table.schema, table.name)
    query = f"SELECT {', '.join(tool.values)} FROM {source}"  # noqa: S608 it is quoted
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
        raise blocked(Cause.UNSUPPORTED, seen, USE_A_COLUMN)
    _check_width(session, rows, len(tool.values))
    return rows


def _table_name(needs: NeededMigrations, tool: MigrationTool) -> str:
    return (needs.table or tool.table).lower()


def _list_tables(session: SqlSession, needs: NeededMigrations) -> list[_Table]:
    names = set()
    for candidate in needs.candidates:
        name = _table_name(needs, candidate.tool)
        names |= {name, f"{name}lock"} if candidate.tool.lock_row else {name}
    rows = session.list_columns(needs.schema, sorted(names))
    _check_width(session, rows, 6)
    tables: dict[tuple[str, str], _Table] = {}
    for row in rows:
        schema, name, column, is_current, is_visible, is_readable = map(str, row)
        flags = is_true(is_current), is_true(is_visible), is_true(is_readable)
        table = _Table(schema, name, *flags, columns=set())
        tables.setdefault((schema, name), table).columns.add(column.lower())
    return list(tables.values())


def _check_width(session: SqlSession, rows: list[Row], width: int) -> None:
    if any(len(row) != width for row in rows):
        raise blocked(Cause.PROTOCOL, f"{session.peer} sent a row with the wrong number of columns")


def _choose(
    session: SqlSession, needs: NeededMigrations, tool: MigrationTool, tables: list[_Table]
) -> _Table | None:
    """Return the table that a tool would use, or None if it does not exist."""
    named = [table for table in tables if table.name.lower() == _table_name(needs, tool)]
    fitting = [table for table in named if tool.fits(table.columns)]
    matches = [table for table in fitting if table.schema == tool.schema and not needs.schema]
    matches = matches or [table for table in fitting if table.is_in_current_schema]
    if not matches and tool.follows_search_path:
        matches = [table for table in fitting if table.is_visible]
    if len(matches) > 1:
        seen = f"{session.peer} has several tables of {tool.name}: {', '.join(map(str, matches))}"
        raise urgent(seen, USE_A_COLUMN)
    return matches[0] if matches else None


def _no_table(session: SqlSession, needs: NeededMigrations, tables: list[_Table]) -> NotReady:
    """Return the error for a database that nothing has migrated yet, as far as the gate sees."""
    tools = [candidate.tool for candidate in needs.candidates]
    names = {_table_name(needs, tool) for tool in tools}
    owners = listed(dict.fromkeys(tool.name for tool in tools), "or")
    name = f" {needs.table or tools[0].table}" if len(names) == 1 else ""
    seen = f"{session.peer} has no table{name} of {owners} yet"
    # Another application may own such a table, so only the user can choose it.
    if other := _likeliest(tools, names, tables):
        place = "is in another schema" if other.name.lower() in names else "has another name"
        can_be_named = TABLE_PATTERN.fullmatch(str(other))
        change = f"write #migration-table={other}" if can_be_named else USE_A_COLUMN
        hint = f"if that table belongs to this application, {change}"
        return urgent(f"{seen}; {other} {place}", hint)
    for table in tables:
        if table.name.lower() in names and table.is_in_current_schema:
            seen = f"{session.peer} has the table {table}, but not with the columns of {owners}"
            return urgent(seen, f"if the application migrates with another tool, {USE_A_COLUMN}")
    renamed = "" if needs.table else "if its table has another name, add #migration-table=NAME"
    hint = "; ".join(filter(None, (WHO_MIGRATES, session.missing_table_hint or renamed)))
    return blocked(Cause.MIGRATION_PENDING, seen, hint)


def _likeliest(tools: list[MigrationTool], names: set[str], tables: list[_Table]) -> _Table | None:
    """Return a table with a tool's columns, but in another schema or with another name."""
    others = [tool for tool in TOOLS if tool.table.lower() not in names]
    unowned = [table for table in tables if not any(_is_of(tool, table) for tool in others)]
    fitting = [table for tool in tools for table in unowned if _resembles(tool, table)]
    return max(fitting, key=lambda table: table.name.lower() in names, default=None)


def _resembles(tool: MigrationTool, table: _Table) -> bool:
    return tool.fits(table.columns) and table.columns <= (tool.usual_columns or table.columns)


def _is_of(tool: MigrationTool, table: _Table) -> bool:
    return table.name.lower() == tool.table.lower() and tool.fits(table.columns)


def _lock_of(history: _Table, tables: list[_Table]) -> _Table | None:
    for table in tables:
        is_lock = table.name.lower() == f"{history.name.lower()}lock" and "locked" in table.columns
        if is_lock and table.schema == history.schema and table.is_readable:
            return table
    return None

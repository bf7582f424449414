"""Check extensions, tables, columns and privileges.

Each `check_` function returns a description for the verdict, or raises NotReady. Unlike a SELECT
from a table, the catalog waits for no lock, and logs no error while the table is missing. See
"System Information Functions" and "System Catalogs" in PostgreSQL's documentation.
"""
# ruff: noqa: S608 all names are quoted

from typing import NamedTuple

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import printable
from service_precheck.migrations.advice import expecting_migration
from service_precheck.net.sql import is_true
from service_precheck.targets.options.schema import split_column

from .quoting import EQUALS, identifier, literal, stored_name
from .session import PostgresSession

# The schemas in the search path, as they are written there. `current_schemas` leaves out those that
# the user may not use.
_SEARCH_PATH = (
    "pg_catalog.regexp_matches(pg_catalog.current_setting('search_path'), "
    """'(?:"[^"]*")+|[^,[:space:]]+', 'g') AS m"""
)
# True for a schema `n` in the search path that the user may not use. The server silently skips it.
_IS_SKIPPED = (
    "NOT pg_catalog.has_schema_privilege(n.oid, 'USAGE') AND "
    f"EXISTS (SELECT FROM {_SEARCH_PATH} WHERE pg_catalog.lower(m[1]) {EQUALS} nspname "
    f"""OR m[1] {EQUALS} pg_catalog.concat('"', pg_catalog.replace(nspname, '"', '""'), '"') """
    f"""OR pg_catalog.btrim(m[1], '"') {EQUALS} '$user' AND nspname {EQUALS} current_user)"""
)
_RELATIONS = f"pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid {EQUALS} relnamespace"
# An administrator may have another search path, so the commands in the hints need the schema.
_FULL_NAME = "pg_catalog.format('%I.%I', nspname, relname)"


class _Relation(NamedTuple):
    """A table in the catalog: its name for SQL, with its schema, and the requested values."""

    full_name: str
    values: list[str | None]

    def __str__(self) -> str:
        return printable(self.full_name, 140)


def check_extension(session: PostgresSession, extension: str) -> str:
    """Check that somebody has created an extension in this database."""
    name = literal(extension)
    is_created, is_available = session.look_up(
        f"{name} {EQUALS} ANY (SELECT extname FROM pg_catalog.pg_extension)",
        f"{name} {EQUALS} ANY (SELECT name FROM pg_catalog.pg_available_extensions)",
    )
    shown = printable(extension, 100)
    if is_true(is_created):
        return f"has the extension {shown}"
    if is_true(is_available):
        seen = f"{session.peer} offers the extension {shown}, but this database does not have it"
        raise blocked(Cause.MISSING_OBJECT, seen, f"run CREATE EXTENSION {identifier(shown)}")
    hint = "check its name, install it on the server, and run CREATE EXTENSION"
    raise blocked(Cause.MISSING_OBJECT, f"{session.peer} offers no extension {shown}", hint)


@expecting_migration
def check_table(session: PostgresSession, table: str) -> str:
    """Check a table's entry in the catalog. Then run a read of it that returns no rows."""
    relation = _find(
        session,
        table,
        # No privilege makes an index or a type readable. The read reports them.
        "pg_catalog.has_any_column_privilege(c.oid, 'SELECT') "
        f"OR relkind {EQUALS} ANY ('{{i,I,c}}')",
        "relispopulated",
        f"relpersistence {EQUALS} 'u' AND pg_catalog.pg_is_in_recovery()",
    )
    is_readable, is_populated, is_unlogged_on_standby = map(is_true, relation.values)
    shown = printable(table, 100)
    if not is_readable:
        raise session.lacks(f"read the table {shown}", f"SELECT ON {relation}")
    if not is_populated:
        seen = f"{session.peer} has the materialized view {shown}, but it is not populated"
        raise blocked(Cause.NOT_READY, seen, f"run REFRESH MATERIALIZED VIEW {relation}")
    if is_unlogged_on_standby:
        seen = f"{session.peer} is a standby, and cannot read the unlogged table {shown}"
        raise blocked(Cause.NOT_READY, seen)
    # A read without columns needs a privilege on any one column. The server checks all privileges
    # of the subquery, but `OFFSET 0` and `WHERE false` keep it from planning the subquery. Planning
    # would open every partition, and evaluate row security policies, which may need settings that
    # only the application has.
    read = f"SELECT FROM (SELECT FROM {relation.full_name!s} OFFSET 0) AS t WHERE false"
    session.select(read, table)
    return f"has the table {shown}"


@expecting_migration
def check_column(session: PostgresSession, text: str) -> str:
    """Check that the user may read TABLE.COLUMN, even while a later migration locks the table."""
    table, column = split_column(text)
    relation = _find(
        session,
        table,
        "(SELECT pg_catalog.has_column_privilege(c.oid, attnum, 'SELECT') "
        f"FROM pg_catalog.pg_attribute WHERE attrelid {EQUALS} c.oid "
        f"AND attname {EQUALS} {literal(stored_name(column))})",
    )
    (is_readable,) = relation.values
    shown = printable(text, 200)
    if is_readable is None:
        seen = f"{session.peer} has no column {shown}"
        raise blocked(Cause.MISSING_OBJECT, seen, _capitals_hint(column))
    if not is_true(is_readable):
        raise session.lacks(f"read the column {shown}", f"SELECT ON {relation}")
    return f"has the column {shown}"


def check_insert(session: PostgresSession, table: str) -> str:
    """Check that the user may insert into a table, and may use the sequences of its defaults."""
    # Unlike a serial column, an identity column has no default, and needs no privilege.
    denied_sequences = (
        f"(SELECT pg_catalog.string_agg({_FULL_NAME}, ', ') FROM {_RELATIONS} "
        f"JOIN pg_catalog.pg_depend ON refobjid {EQUALS} c.oid "
        f"JOIN pg_catalog.pg_attrdef d ON d.oid {EQUALS} objid AND d.tableoid {EQUALS} classid "
        f"WHERE adrelid {EQUALS} {_oid(table)} AND CASE WHEN relkind {EQUALS} 'S' "
        "THEN NOT pg_catalog.has_sequence_privilege(c.oid, 'USAGE, UPDATE') END)"
    )
    # The application may write any column. For a dropped column, the function returns NULL.
    every_column = (
        "pg_catalog.has_table_privilege(c.oid, 'INSERT') OR "
        "(SELECT pg_catalog.bool_and(pg_catalog.has_column_privilege(c.oid, attnum, 'INSERT')) "
        f"FROM pg_catalog.pg_attribute WHERE attrelid {EQUALS} c.oid "
        "AND attnum OPERATOR(pg_catalog.>) 0)"
    )
    relation = _find(session, table, every_column, denied_sequences)
    may_insert, sequences = relation.values
    missing = []
    if not is_true(may_insert):
        missing.append(f"INSERT ON {relation}")
    if sequences:
        missing.append(f"USAGE ON SEQUENCE {printable(sequences, 200)}")
    if missing:
        raise session.lacks(f"insert into {printable(table, 100)}", *missing)
    return f"allows inserts into {printable(table, 100)}"


def check_create(session: PostgresSession) -> str:
    """Check that the user may create tables in the first usable schema of the search path."""
    schema, may_create, skipped = session.look_up(
        "pg_catalog.current_schema()",
        "pg_catalog.has_schema_privilege(pg_catalog.current_schema(), 'CREATE')",
        f"(SELECT nspname FROM pg_catalog.pg_namespace n WHERE {_IS_SKIPPED} LIMIT 1)",
    )
    if schema is None and skipped is None:
        seen = f"{session.peer} has none of the schemas in the search path"
        hint = f"run CREATE SCHEMA NAME AUTHORIZATION {session.grantee}"
        raise blocked(Cause.MISSING_OBJECT, seen, hint)
    if schema is None:
        name = identifier(printable(str(skipped), 100))
        raise session.lacks(f"use the schema {name}", f"USAGE, CREATE ON SCHEMA {name}")
    name = identifier(printable(schema, 100))
    if not is_true(may_create):
        raise session.lacks(f"create tables in the schema {name}", f"CREATE ON SCHEMA {name}")
    return f"allows new tables in the schema {name}"


def _find(session: PostgresSession, table: str, *values: str) -> _Relation:
    """Return a table with SQL `values` of its row `c` in `pg_class`. Raises NotReady."""
    entry = f"FROM {_RELATIONS} WHERE c.oid {EQUALS} {_oid(table)}"
    skipped, full_name, *found = session.look_up(
        f"(SELECT nspname FROM {_RELATIONS} "
        f"WHERE relname {EQUALS} {literal(stored_name(table))} AND {_IS_SKIPPED} LIMIT 1)",
        *(f"(SELECT {value} {entry})" for value in (_FULL_NAME, *values)),
    )
    if full_name:
        return _Relation(full_name, found)
    shown = printable(table, 100)
    if skipped:
        schema = identifier(printable(skipped, 100))
        action = f"use the schema {schema}, which has the table {shown}"
        raise session.lacks(action, f"USAGE ON SCHEMA {schema}")
    where = "this database" if "." in _outside_quotes(table) else "the search path"
    seen = f"{session.peer} has no table {shown} in {where}"
    raise blocked(Cause.MISSING_OBJECT, seen, _capitals_hint(table))


def _oid(table: str) -> str:
    return f"pg_catalog.to_regclass({literal(table)})"


def _outside_quotes(name: str) -> str:
    return "".join(name.split('"')[::2])


def _capitals_hint(name: str) -> str:
    if any(map(str.isupper, _outside_quotes(name))):
        return "if the name has capital letters, put it in double quotes"
    return ""

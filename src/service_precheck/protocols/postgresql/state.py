"""Check a server's role, its lag and a table with a single query. Then try to read the table.

See "Recovery Control Functions" and `pg_stat_wal_receiver` in PostgreSQL's documentation. These
functions take no locks, and any user may call them. But only members of `pg_read_all_stats` see the
receiver's status.

Every function, relation and operator is qualified with `pg_catalog`. Otherwise, another user could
replace it with an object in the search path. `IN` and `LIKE` use unqualified operators, so avoid
them. The search path itself must stay as it is, because it applies to the target's table and query.
"""

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import seconds

from .client import Client, Row, ServerError
from .options import Spec

# A century in seconds. No real lag is longer.
_CENTURY_SECONDS = 3.2e9
# These settings end with the query that follows them. They need no BEGIN, which some poolers
# refuse.
_READ_SETTINGS = "SET TRANSACTION READ ONLY; SET LOCAL lock_timeout = '100ms'"
_EQUALS = "OPERATOR(pg_catalog.=)"
_IN_RECOVERY = "pg_catalog.pg_is_in_recovery()"
# This is NULL if a receiver runs, but the user may not see its status. A running receiver proves
# nothing: it also stays connected to a primary whose timeline it cannot follow.
_RECEIVES = f"'streaming' {_EQUALS} ANY (SELECT status FROM pg_catalog.pg_stat_wal_receiver)"  # noqa: S608
# The lag is 0 if the standby streams from its primary and has replayed everything that it received.
# Otherwise, the lag is the age of the last replayed transaction. The age alone would be wrong,
# because it grows while nobody writes. The state must last for 0.2 s, because a receiver reports
# `streaming` before the primary has sent any data or refused the request. Until new data arrives,
# it may also seem to have received less than it has replayed (see `WalReceiverMain`).
_CAUGHT_UP = (
    f"{_RECEIVES} AND pg_catalog.pg_last_wal_receive_lsn() "
    "OPERATOR(pg_catalog.<=) pg_catalog.pg_last_wal_replay_lsn()"
)
_LAG = (
    f"CASE WHEN ({_CAUGHT_UP}) IS TRUE AND pg_catalog.pg_sleep(0.2) IS NOT NULL "
    f"AND {_CAUGHT_UP} THEN 0 ELSE extract(epoch FROM pg_catalog.clock_timestamp() "
    "OPERATOR(pg_catalog.-) pg_catalog.pg_last_xact_replay_timestamp()) END"
)


# The schemas in the search path, as they are written there. `current_schemas` leaves out those that
# the user may not use.
_SEARCH_PATH = (
    "pg_catalog.regexp_matches(pg_catalog.current_setting('search_path'), "
    """'(?:"[^"]*")+|[^,[:space:]]+', 'g') AS m"""
)
_IN_SEARCH_PATH = (
    f"EXISTS (SELECT FROM {_SEARCH_PATH} WHERE pg_catalog.lower(m[1]) {_EQUALS} nspname "
    f"""OR m[1] {_EQUALS} pg_catalog.concat('"', pg_catalog.replace(nspname, '"', '""'), '"') """
    f"""OR pg_catalog.btrim(m[1], '"') {_EQUALS} '$user' AND nspname {_EQUALS} current_user)"""
)


def query(spec: Spec) -> str:
    """Return the SQL query that reads all values that the target's options check."""
    columns = [_IN_RECOVERY, "pg_catalog.current_setting('transaction_read_only')"]
    if spec.max_lag is not None:
        columns += [_LAG, _RECEIVES]
    if spec.table:
        # Unlike a SELECT from the table, this waits for no lock, and logs no error while the table
        # is missing.
        table = f"pg_catalog.to_regclass({_literal(spec.table)})"
        entry = f"FROM pg_catalog.pg_class WHERE oid {_EQUALS} {table}"
        # No privilege makes an index or a type readable. Let them pass, so that `read_table`
        # reports them.
        other = f"(SELECT relkind {_EQUALS} ANY ('{{i,I,c}}') {entry})"
        readable = f"pg_catalog.has_any_column_privilege({table}, 'SELECT') OR {other}"
        columns += [readable, _hiding_schema(spec.table)]
        for value in ("relispopulated", f"relpersistence {_EQUALS} 'u' AND {_IN_RECOVERY}"):
            columns.append(f"(SELECT {value} {entry})")
        # The last column is the table's name, which the server quotes for `read_table`.
        columns.append(table)
    return f"SELECT {', '.join(columns)}"


def _hiding_schema(table: str) -> str:
    """Return SQL for a schema in the search path that has the table, but that the user may not use.

    `to_regclass` silently skips such a schema.
    """
    name = table.strip()
    if name.startswith('"'):
        name = name[1:-1].replace('""', '"')
    else:
        name = "".join(c.lower() if c.isascii() else c for c in name)
    return (
        "(SELECT nspname FROM pg_catalog.pg_class JOIN pg_catalog.pg_namespace n "  # noqa: S608
        f"ON n.oid {_EQUALS} relnamespace WHERE relname {_EQUALS} {_literal(name)} "
        f"AND NOT pg_catalog.has_schema_privilege(n.oid, 'USAGE') AND {_IN_SEARCH_PATH} LIMIT 1)"
    )


def check(spec: Spec, peer: str, row: Row) -> str:
    """Check the row that the server returned for `query`, and describe it. Raises NotReady."""
    # Treat missing columns as unknown.
    columns = [*row, *[None] * 9]
    recovery, read_only, *rest = columns
    if recovery not in ("t", "f") or read_only not in ("on", "off"):
        seen = f"{peer} does not report whether it is a standby, or whether it is read-only"
        raise blocked(Cause.PROTOCOL, seen)
    standby = recovery == "t"
    if spec.role == "primary" and standby:
        raise blocked(Cause.READ_ONLY, f"{peer} is a standby, not the primary")
    if spec.role == "primary" and read_only == "on":
        seen = f"{peer} rejects writes: default_transaction_read_only is on"
        raise blocked(Cause.READ_ONLY, seen)
    if spec.role == "replica" and not standby:
        raise blocked(Cause.NOT_READY, f"{peer} is a primary, not a standby")
    proven = [
        {"primary": "takes writes", "replica": "serves reads", "": "answers queries"}[spec.role]
    ]
    if spec.max_lag is not None:
        lag, receives, *rest = rest
        if standby:
            proven.append(_check_lag(spec.max_lag, spec.user, peer, lag, receives))
    if spec.table:
        proven.append(_check_table(spec, peer, rest))
    return ", ".join(proven)


def _check_table(spec: Spec, peer: str, columns: list[str | None]) -> str:
    """Check the table's entry in the catalog, and return a description for the verdict."""
    readable, hiding_schema, populated, unlogged, name, *_ = columns
    table, user = printable(spec.table, 100), printable(spec.user)
    if not name and hiding_schema:
        schema = printable(hiding_schema, 100)
        seen = f"{peer} has the table {table}, but {user} may not use the schema {schema}"
        hint = f"run GRANT USAGE ON SCHEMA {_identifier(schema)} TO {_identifier(user)}"
        raise blocked(Cause.FORBIDDEN, seen, hint)
    unquoted = "".join(spec.table.split('"')[::2])
    has_schema = "." in unquoted
    if not name:
        where = "this database" if has_schema else "the search path"
        has_capitals = unquoted != unquoted.lower()
        hint = "if the name has capital letters, put it in double quotes" if has_capitals else ""
        raise blocked(Cause.MISSING_OBJECT, f"{peer} has no table {table} in {where}", hint)
    # An administrator may have another search path, so the commands in the hints need the schema.
    full_name = table if has_schema else f"<schema>.{table}"
    fill_in = "" if has_schema else " (replace <schema> with its schema, such as public)"
    if readable != "t":
        seen = f"{peer} has the table {table}, but {user} may not read it"
        hint = f"run GRANT SELECT ON {full_name} TO {_identifier(user)}{fill_in}"
        raise blocked(Cause.FORBIDDEN, seen, hint)
    if populated == "f":
        seen = f"{peer} has the materialized view {table}, but it is not populated"
        raise blocked(Cause.NOT_READY, seen, f"run REFRESH MATERIALIZED VIEW {full_name}{fill_in}")
    if unlogged == "t":
        seen = f"{peer} is a standby, and cannot read the unlogged table {table}"
        raise blocked(Cause.NOT_READY, seen)
    return f"has the table {table}"


def read_table(spec: Spec, server: Client, row: Row) -> None:
    """Run a read of the table that returns no rows. `row` has passed `check`. Raises NotReady.

    A read without columns needs a privilege on any one column. The server checks all privileges of
    the subquery, but `OFFSET 0` and `WHERE false` keep it from planning the subquery. Planning
    would open every partition, and evaluate row security policies, which may need settings that
    only the application has.
    """
    read = f"SELECT FROM (SELECT FROM {row[-1]!s} OFFSET 0) AS t WHERE false"  # noqa: S608
    try:
        server.query(f"{_READ_SETTINGS}; {read}")
    except ServerError as error:
        if error.fatal:
            raise
        # No error is final here, because a migration may still change the table.
        cause = Cause.FORBIDDEN if error.code == "42501" else Cause.NOT_READY
        seen = f"{server.peer} cannot read {printable(spec.table, 100)}: {error}"
        hint = "another session has locked it, such as a migration" if error.code == "55P03" else ""
        raise blocked(cause, seen, hint) from error


def _check_lag(max_lag: float, user: str, peer: str, text: str | None, receives: str | None) -> str:
    """Check how far a standby is behind its primary, and return a description for the verdict."""
    receiver = "" if receives == "t" else "; it receives nothing from its primary"
    hint = ""
    if receives is None:
        user = printable(user)
        receiver = f"; its primary may be idle, but {user} may not see whether the standby streams"
        hint = f"run GRANT pg_read_all_stats TO {_identifier(user)} on the primary"
    if text is None:
        seen = f"{peer} has not replayed any transaction since it started{receiver}"
        raise blocked(Cause.REPLICA_LAG, seen, hint)
    try:
        lag = float(text[:40])
    except ValueError:
        lag = _CENTURY_SECONDS
    # This condition also rejects NaN.
    if not -_CENTURY_SECONDS < lag < _CENTURY_SECONDS:
        raise blocked(Cause.PROTOCOL, f"{peer} does not report its lag as a number")
    if lag > max_lag:
        seen = f"{peer} is {seconds(lag)} behind, and #max-lag= allows {seconds(max_lag)}"
        raise blocked(Cause.REPLICA_LAG, seen + receiver, hint)
    if receives == "t" and lag == 0:
        # The standby cannot know what it has not received. `last_msg_receipt_time` does not help:
        # an idle primary may be silent for half of `wal_receiver_timeout`.
        return "has replayed everything that it received"
    # If the primary's clock is ahead, the lag can be negative.
    return f"{seconds(max(0.0, lag))} behind"


def _identifier(name: str) -> str:
    """Return a name as it must be written in SQL."""
    is_plain = name.isascii() and name.islower() and name.replace("_", "a").isalnum()
    return name if is_plain else '"' + name.replace('"', '""') + '"'


def _literal(text: str) -> str:
    """Return an SQL string whose meaning does not depend on the server's settings."""
    return "E'" + text.replace("\\", "\\\\").replace("'", "''") + "'"

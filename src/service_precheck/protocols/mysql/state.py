"""Check whether a server takes writes, replicates, or belongs to a working Galera cluster.

Each check is one statement, or two on a Galera node. Only the check of replication needs a
privilege: `REPLICATION CLIENT` on MySQL, `REPLICA MONITOR` (formerly `SLAVE MONITOR`) on MariaDB.
"""

import re

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import seconds

from .client import Client, Row, ServerError

# A variable that is off has one of these values, depending on the server.
_OFF = ("0", "OFF")
_RECOVERY = "innodb_force_recovery"
_SYNTAX_ERROR = 1064
# The server runs with `read_only`, or in another read-only mode.
_PREVENTED = (1290, 1836)
_VARIABLES = (
    *("read_only", "super_read_only", "innodb_read_only", "tx_read_only", "transaction_read_only"),
    *(_RECOVERY, "wsrep_on", "wsrep_provider", "wsrep_reject_queries"),
)
# TiDB's read-only modes, and the privilege that exempts a user from both.
_TIDB = ("tidb_restricted_read_only", "tidb_super_read_only")
_TIDB_WRITER = "RESTRICTED_REPLICA_WRITER_ADMIN"
_MAX_GRANTS = 1000
_GALERA = (
    *("wsrep_cluster_size", "wsrep_cluster_state_uuid", "wsrep_cluster_status"),
    *("wsrep_local_state_comment", "wsrep_ready"),
)


def read_variables(server: Client) -> dict[str, str]:
    """Return the variables that `check_writable` and `check_galera` need.

    SHOW omits the variables that a server does not have, whereas SELECT would fail. It returns the
    global value of a variable that has no value in the session.
    """
    return _show(server, "SESSION VARIABLES", _VARIABLES + _TIDB)


def check_writable(server: Client, variables: dict[str, str]) -> str:
    """Check that the server takes writes, and return a description for the verdict.

    Raises NotReady (`read-only`, `protocol`). Apart from `read_only`, four variables can prevent
    writes. `super_read_only` (only in MySQL) also stops administrators. `innodb_read_only` is on in
    the replicas of Aurora. `transaction_read_only` is read from the session, because `init_connect`
    can set it there. `innodb_force_recovery` prevents writes from level 1 in MySQL, and from level
    5 in MariaDB. TiDB has its own variables. It ignores those of MySQL, and may hide them.
    """
    if mode := _tidb_mode(variables):
        hint = f"turn {mode} off, or use the address of the cluster that takes writes"
        raise blocked(Cause.READ_ONLY, f"{server.peer} rejects writes: {mode} is on", hint)
    if any(name in variables for name in _TIDB):
        return "takes writes"
    old = server.greeting.mariadb or server.greeting.version.startswith("5.")
    names = ["read_only", "innodb_read_only", "tx_read_only" if old else "transaction_read_only"]
    if server.greeting.mariadb:
        # MariaDB can run without InnoDB, and then lacks its variables.
        variables = {"innodb_read_only": "0", _RECOVERY: "0", **variables}
    else:
        names.insert(0, "super_read_only")
    if any(name not in variables for name in (*names, _RECOVERY)):
        raise blocked(Cause.PROTOCOL, f"{server.peer} does not report whether it is read-only")
    level = variables[_RECOVERY]
    if level not in (("0", "1", "2", "3", "4") if server.greeting.mariadb else _OFF):
        seen = f"{server.peer} rejects writes: {_RECOVERY} is {printable(level, 20)}"
        hint = f"finish the recovery, and restart without {_RECOVERY}"
        raise blocked(Cause.READ_ONLY, seen, hint)
    if on := [name for name in names if variables[name] not in _OFF]:
        hint = "wait until this server becomes the primary, or use the primary's address"
        seen = f"{server.peer} rejects writes: {on[0]} is on"
        raise blocked(Cause.READ_ONLY, seen, "" if on == names[-1:] else hint)
    return "takes writes"


def check_user_can_write(server: Client) -> bool:
    """Return True if the server takes this user's writes, and False if that is unknown.

    Raises NotReady. Under `read_only`, the server refuses READ WRITE unless the user is exempt. A
    proxy sends the whole transaction to the primary. It stays empty, so it writes nothing.
    """
    try:
        server.query("START TRANSACTION READ WRITE")
        variables = read_variables(server)
        if uses_galera(variables):
            check_galera(server, variables, synced=False)
        server.query("ROLLBACK")
    except ServerError as error:
        if error.code in _PREVENTED:
            seen = f"{server.peer} rejects this user's writes: it is read-only"
            raise blocked(Cause.READ_ONLY, seen) from error
        return False
    if _tidb_mode(variables) and _is_tidb_writer(server):
        return True
    # Other products lack some of the variables, and the transaction has already answered this one.
    known = dict.fromkeys(_VARIABLES, "0") | variables
    known["read_only"] = "0"
    check_writable(server, known)
    return True


def _tidb_mode(variables: dict[str, str]) -> str:
    """Return the variable that makes TiDB read-only, or "". TiDB still accepts READ WRITE."""
    return next((name for name in _TIDB if variables.get(name, "OFF") not in _OFF), "")


def _is_tidb_writer(server: Client) -> bool:
    """Return True if the user or an active role may write to a read-only TiDB."""
    grants = (grant or "" for row in server.all_rows("SHOW GRANTS", _MAX_GRANTS) for grant in row)
    return any(_TIDB_WRITER in grant.partition(" ON ")[0] for grant in grants)


def check_replication(server: Client, max_lag: float | None) -> str:
    """Check that the server is at most `max_lag` seconds behind each source, and describe it."""
    rows = _replication_status(server)
    if not rows:
        hint = "set up replication on this server, or use the address of a replica"
        raise blocked(Cause.NOT_READY, f"{server.peer} is not a replica", hint)
    return " and ".join(_check_source(server, _with_new_names(row), max_lag) for row in rows)


def _check_source(server: Client, row: Row, max_lag: float | None) -> str:
    source = printable(f"{row.get('Source_Host')}:{row.get('Source_Port')}")
    for thread in ("IO", "SQL"):
        state = row.get(f"Replica_{thread}_Running") or "No"
        if state != "Yes":
            raise _stopped(server, row, source, thread, state)
    behind = row.get("Seconds_Behind_Source") or ""
    lag = int(behind) if re.fullmatch("[0-9]{1,11}", behind) else None
    if max_lag is not None:
        if lag is None:
            seen = f"{server.peer} does not report how far it is behind {source}"
            raise blocked(Cause.REPLICA_LAG, seen)
        if lag == 0 and server.greeting.mariadb and _nothing_read(row):
            seen = f"{server.peer} has not read anything from {source} yet, so its lag is unknown"
            raise blocked(Cause.REPLICA_LAG, seen)
        if lag > max_lag:
            seen = f"{server.peer} is {seconds(lag)} behind {source}"
            raise blocked(Cause.REPLICA_LAG, f"{seen}, and #max-lag= allows {seconds(max_lag)}")
    return f"replicates from {source}" + ("" if lag is None else f", {lag} s behind")


def uses_galera(variables: dict[str, str]) -> bool:
    """Return True if Galera decides whether the server accepts queries.

    Other servers may also report that `wsrep_ready` is off, although they work.
    """
    return _has_provider(variables) and variables.get("wsrep_on", "OFF") not in _OFF


def check_galera(server: Client, variables: dict[str, str], *, synced: bool) -> str:
    """Check that the server is a working Galera node, and return a description.

    Without `synced`, it is enough that the node accepts queries, as a donor usually does. Raises
    NotReady (`no-quorum`, `starting`, `not-ready`).
    """
    if _has_provider(variables) and variables.get("wsrep_on") in _OFF:
        seen = f"{server.peer} does not replicate with Galera: wsrep_on is off"
        raise blocked(Cause.NOT_READY, seen, "turn wsrep_on on")
    rejected = variables.get("wsrep_reject_queries", "NONE")
    if uses_galera(variables) and rejected != "NONE":
        seen = f"{server.peer} rejects queries: wsrep_reject_queries is {printable(rejected, 20)}"
        hint = "after the maintenance, run SET GLOBAL wsrep_reject_queries = NONE"
        raise blocked(Cause.NOT_READY, seen, hint)
    status = _show(server, "GLOBAL STATUS", _GALERA)
    component = status.get("wsrep_cluster_status", "")
    state = status.get("wsrep_local_state_comment", "")
    ready = status.get("wsrep_ready") or "not set"
    never_joined = component == "Disconnected" and not status.get("wsrep_cluster_state_uuid")
    if not component or never_joined:
        raise blocked(Cause.NOT_READY, f"{server.peer} is not a node of a Galera cluster")
    if component.lower() != "primary":
        seen = f"{server.peer} has the cluster status {printable(component, 40)}, not Primary"
        hint = "start the other nodes of the cluster, or fix the network between them"
        raise blocked(Cause.NO_QUORUM, seen, hint)
    if state != "Synced" and (synced or ready != "ON"):
        seen = f"{server.peer} has the state {printable(state, 60) or 'unknown'}, not Synced"
        if state.startswith("Donor"):
            hint = "wait until it has sent its data to another node, or turn wsrep_desync off"
            raise blocked(Cause.NOT_READY, seen, hint)
        raise blocked(Cause.STARTING, seen)
    if ready != "ON":
        seen = f"{server.peer} is Synced, but wsrep_ready is {printable(ready, 40)}"
        raise blocked(Cause.STARTING, seen)
    size = status.get("wsrep_cluster_size") or "unknown"
    return f"is {printable(state, 60)} in a Primary component of size {printable(size, 20)}"


def _has_provider(variables: dict[str, str]) -> bool:
    """Return True if the server is configured with Galera's library."""
    return variables.get("wsrep_provider", "").lower() not in ("", "none")


def _show(server: Client, kind: str, names: tuple[str, ...]) -> dict[str, str]:
    """Return the values of the named variables. Omit those that are missing or NULL."""
    listed = ", ".join(f"'{name}'" for name in names)
    rows = server.query(f"SHOW {kind} WHERE Variable_name IN ({listed})")
    pairs = ((row.get("Variable_name"), row.get("Value")) for row in rows)
    return {name: value for name, value in pairs if name and value is not None}


def _replication_status(server: Client) -> list[Row]:
    """Return a row for each source that the server replicates from."""
    if server.greeting.mariadb:
        return server.query("SHOW ALL SLAVES STATUS")
    try:
        return server.query("SHOW REPLICA STATUS")
    except ServerError as error:
        if error.code != _SYNTAX_ERROR:
            raise
        # MySQL before 8.0.22 knows only the old name of this statement.
        return server.query("SHOW SLAVE STATUS")


def _nothing_read(row: Row) -> bool:
    """Return True if the SQL thread is still at the start of the first relay log.

    MariaDB discards its relay logs at CHANGE MASTER and, with GTIDs, at START REPLICA. It then
    reports a lag of 0 until the first event arrives. Even an idle source sends a few events to each
    new connection.
    """
    first_file = (row.get("Relay_Log_File") or "").endswith(".000001")
    return first_file and row.get("Relay_Log_Pos") == "4"


def _stopped(server: Client, row: Row, source: str, thread: str, state: str) -> NotReady:
    """Return the error for a replication thread that does not run."""
    seen = f"{server.peer} does not replicate from {source}: the {thread} thread is "
    seen += "stopped" if state == "No" else printable(state, 60).lower()
    message = row.get(f"Last_{thread}_Error")
    if not message:
        return blocked(Cause.NOT_READY, seen, "run START REPLICA" if state == "No" else "")
    error = f"error {printable(row.get(f'Last_{thread}_Errno') or 'without a number', 20)}"
    if thread == "IO":
        return blocked(Cause.NOT_READY, f"{seen} ({error}: {printable(message, 300)})")
    # The message quotes the statement and values of its rows, which do not belong in a log.
    statement = "SHOW ALL SLAVES STATUS" if server.greeting.mariadb else "SHOW REPLICA STATUS"
    return blocked(Cause.NOT_READY, f"{seen} ({error})", f"run {statement} to see the whole error")


def _with_new_names(row: Row) -> Row:
    """Return a replication status with the names that MySQL has used since 8.0.22."""
    return {k.replace("Slave", "Replica").replace("Master", "Source"): v for k, v in row.items()}

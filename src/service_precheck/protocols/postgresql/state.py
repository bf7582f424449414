"""Check a server's role and its lag with a single query.

See "Recovery Control Functions" and `pg_stat_wal_receiver` in PostgreSQL's documentation. These
functions take no locks, and any user may call them. But only members of `pg_read_all_stats` see the
receiver's status.
"""

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import seconds
from service_precheck.net.sql import Row

from .options import Spec
from .quoting import EQUALS, identifier

# A century in seconds. No real lag is longer.
_CENTURY_SECONDS = 3.2e9
_PROVEN = {
    "": "answers queries",
    "primary": "takes writes",
    "replica": "serves reads",
    "read-only": "serves only reads",
    "not-standby": "is a primary",
}
_IN_RECOVERY = "pg_catalog.pg_is_in_recovery()"
# This is NULL if a receiver runs, but the user may not see its status. A running receiver proves
# nothing: it also stays connected to a primary whose timeline it cannot follow.
_RECEIVES = f"'streaming' {EQUALS} ANY (SELECT status FROM pg_catalog.pg_stat_wal_receiver)"  # noqa: S608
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


def query(spec: Spec) -> str:
    """Return the SQL query that reads all values that the target's options check."""
    columns = [_IN_RECOVERY, "pg_catalog.current_setting('transaction_read_only')"]
    if spec.max_lag is not None:
        columns += [_LAG, _RECEIVES]
    return f"SELECT {', '.join(columns)}"


def check(spec: Spec, peer: str, row: Row) -> str:
    """Check the row that the server returned for `query`, and describe it. Raises NotReady."""
    # Treat missing columns as unknown.
    columns = [*row, *[None] * 4]
    recovery, read_only, lag, receives, *_ = columns
    if recovery not in ("t", "f") or read_only not in ("on", "off"):
        seen = f"{peer} does not report whether it is a standby, or whether it is read-only"
        raise blocked(Cause.PROTOCOL, seen)
    standby = recovery == "t"
    if spec.role in ("primary", "not-standby") and standby:
        raise blocked(Cause.READ_ONLY, f"{peer} is a standby, not the primary")
    if spec.role == "primary" and read_only == "on":
        seen = f"{peer} rejects writes: default_transaction_read_only is on"
        raise blocked(Cause.READ_ONLY, seen)
    if spec.role == "replica" and not standby:
        raise blocked(Cause.NOT_READY, f"{peer} is a primary, not a standby")
    if spec.role == "read-only" and read_only == "off":
        raise blocked(Cause.NOT_READY, f"{peer} takes writes, so it is not read-only")
    proven = [_PROVEN[spec.role]]
    if spec.max_lag is not None and standby:
        proven.append(_check_lag(spec.max_lag, spec.user, peer, lag, receives))
    return ", ".join(proven)


def _check_lag(max_lag: float, user: str, peer: str, text: str | None, receives: str | None) -> str:
    """Check how far a standby is behind its primary, and return a description for the verdict."""
    receiver = "" if receives == "t" else "; it receives nothing from its primary"
    hint = ""
    if receives is None:
        user = printable(user)
        receiver = (
            f"; its primary may be idle, but {user} is not allowed to see whether the standby "
            "streams"
        )
        hint = f"run GRANT pg_read_all_stats TO {identifier(user)} on the primary"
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

"""The states in which the gate goes on without a server, once they have lasted for a minute.

In each of them, a healthy application looks the same as one that would fail, so waiting longer
could be an outage that the gate has caused. In any other state, the gate holds. Only the
row `WRITE_TIMEOUT` has a duration of its own.
"""

import math
from collections.abc import Iterable
from enum import StrEnum

from service_precheck.core.causes import LOOKUP_CAUSES, WRITE_CAUSES, Cause
from service_precheck.core.verdict import Verdict
from service_precheck.targets.inference import Check, Writes
from service_precheck.targets.target import Target

SECONDS = 60.0
# An application may have its main database in one of these, and a replica in another.
_DATABASES = {"postgresql", "mysql", "mongodb"}


class SkipReason(StrEnum):
    """Why the gate goes on. Each value follows the word "because"."""

    LEFTOVER = "its setting seems to be a leftover"
    CREATED_BY_APPLICATION = "the application may create the database"
    WRITTEN_BY_COMMAND = "the command may write that file"
    STARTED_LATER = "this pod may start that server later"
    EMPTIED_BY_WORKER = "a worker may have to empty it"
    MEMCACHED = "Memcached stores nothing that must last"
    REPLICA = "it is probably a replica"
    WRITE_TIMEOUT = "the timeout of auto limits the wait for writes"
    # These two are only for a written `HOST:PORT`, whose user may want no more than an open port.
    SILENT_PORT = "its port is open, and may have another protocol"
    NEW_CLUSTER = "this pod may have to form the cluster"


# These say only that nothing is at one address, so an alternative may still have the server.
ABSENCES = (SkipReason.LEFTOVER, SkipReason.STARTED_LATER)


def skip_reason(
    target: Target,
    failure: Verdict,
    working: Iterable[Target],
    *,
    has_existed: bool,
    before: SkipReason | None = None,
) -> SkipReason | None:
    """Return the row for a verdict, or None. `working` yields the targets that are ready.

    `before` is the row for the previous verdict.
    """
    if failure.cause in WRITE_CAUSES and target.expects_writes:
        return _for_rejected_writes(target, failure, working)
    is_silent = failure.cause is Cause.NO_REPLY
    if target.inference and target.inference.check is Check.WRITTEN_PORT:
        lacks_members = failure.cause in (Cause.NO_LEADER, Cause.NO_QUORUM)
        if failure.awaits_cluster or lacks_members:
            return SkipReason.NEW_CLUSTER
        return SkipReason.SILENT_PORT if is_silent else None
    if target.use.inherited_from:
        # The user's own options allow no exception.
        return None
    if is_silent and before is SkipReason.CREATED_BY_APPLICATION:
        # After its server has refused a database, PgBouncer lets the clients for it wait.
        return before
    if target.scheme.name == "memcached":
        return SkipReason.MEMCACHED
    if failure.client_may_fix:
        is_file = failure.cause is Cause.LOCAL
        return SkipReason.WRITTEN_BY_COMMAND if is_file else SkipReason.CREATED_BY_APPLICATION
    if target.use.may_start_later and not has_existed:
        return SkipReason.STARTED_LATER
    # Docker's DNS may report a failure for a missing name, but silence proves nothing.
    is_unknown = failure.cause is Cause.RESOLVER_TIMEOUT
    if target.use.may_be_leftover and not (has_existed or is_unknown):
        has_other = target.use.has_local_server or any(other.hosts for other in working)
        return SkipReason.LEFTOVER if has_other else None
    return None


def _for_rejected_writes(
    target: Target, failure: Verdict, working: Iterable[Target]
) -> SkipReason | None:
    if target.use.write_timeout == math.inf:
        return None
    if failure.client_may_fix:
        return SkipReason.EMPTIED_BY_WORKER
    may_be_replica = failure.cause is Cause.READ_ONLY and target.use.writes is Writes.PERHAPS
    if may_be_replica and any(_may_be_main_database(other, target) for other in working):
        return SkipReason.REPLICA
    return SkipReason.WRITE_TIMEOUT if target.use.write_timeout else None


def seconds(target: Target, reason: SkipReason | None) -> float:
    """Return how long a state must last."""
    timeout = target.use.write_timeout
    return timeout if timeout and reason is SkipReason.WRITE_TIMEOUT else SECONDS


def shows_host(target: Target, verdict: Verdict) -> bool:
    """Return True if a verdict shows that the target's host exists."""
    if verdict.cause is Cause.REFUSED and target.use.is_localhost:
        return False
    return verdict.cause not in LOOKUP_CAUSES


def _may_be_main_database(other: Target, replica: Target) -> bool:
    names = {target.scheme.plain or target.scheme.name for target in (other, replica)}
    is_known_replica = bool(other.found_in) and not other.expects_writes
    return (len(names) == 1 or names <= _DATABASES) and not is_known_replica

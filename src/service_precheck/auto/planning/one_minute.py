"""The failures after which the gate goes on without a server, once they have lasted for a minute.

In each of them, a healthy application looks the same as one that would fail, so waiting longer
could be an outage that the gate has caused. After any other failure, the gate holds.
"""

from collections.abc import Iterator

from service_precheck.core.causes import LOOKUP_CAUSES, WRITE_CAUSES, Cause
from service_precheck.targets.options.security import CA
from service_precheck.targets.target import Target
from service_precheck.targets.waivers import Condition, SkipReason, Waiver

from .writers import Writes

_ANY_CAUSE = frozenset(Cause)
_CREATABLE = (
    Waiver(SkipReason.CREATED_BY_APPLICATION, [Cause.NO_SUCH_DATABASE], Condition.CLIENT_MAY_FIX),
    # After its server has refused a database, PgBouncer lets the clients for it wait.
    Waiver(SkipReason.CREATED_BY_APPLICATION, [Cause.NO_REPLY], Condition.CONTINUES),
)
_NO_AUTHORITY = Waiver(SkipReason.WRITTEN_BY_COMMAND, [Cause.LOCAL], Condition.CLIENT_MAY_FIX)
_FULL = Waiver(SkipReason.EMPTIED_BY_WORKER, [Cause.ALARM], Condition.CLIENT_MAY_FIX)
# The user of a written `HOST:PORT` may want no more than an open port.
OF_WRITTEN_PORT = (
    Waiver(SkipReason.NEW_CLUSTER, [Cause.NO_LEADER, Cause.NO_QUORUM]),
    Waiver(SkipReason.NEW_CLUSTER, _ANY_CAUSE, Condition.AWAITS_CLUSTER),
    Waiver(SkipReason.SILENT_PORT, [Cause.NO_REPLY]),
)


def of_guess(target: Target) -> tuple[Waiver, ...]:
    """Return the waivers that depend only on the target itself."""
    if target.scheme.name == "memcached":
        return (Waiver(SkipReason.MEMCACHED, _ANY_CAUSE),)
    creatable = _CREATABLE if target.scheme.name in ("postgresql", "mysql") else ()
    return (*creatable, _NO_AUTHORITY) if target.has(CA) else creatable


def second_account(target: Target) -> Waiver:
    """Return the waiver for a login whose user, database or schema the application may create."""
    causes = [Cause.NO_SUCH_DATABASE, Cause.AUTH_REFUSED]
    if target.scheme.name == "mysql":
        # This is its reply if the database is missing, and the user has no privilege for it.
        causes.append(Cause.FORBIDDEN)
    if target.scheme.name == "postgresql":
        # The database is empty, and the user may create nothing.
        causes.append(Cause.MISSING_OBJECT)
    return Waiver(SkipReason.SECOND_ACCOUNT, causes)


def of_writes(writes: Writes, timeout: float | None = None) -> Iterator[Waiver]:
    """Yield the waivers for a server that rejects writes. `timeout` is that of `auto`."""
    yield _FULL
    if writes is Writes.PERHAPS:
        yield Waiver(SkipReason.REPLICA, [Cause.READ_ONLY], Condition.OTHER_DATABASE_WORKS)
    if timeout:
        yield Waiver(SkipReason.WRITE_TIMEOUT, WRITE_CAUSES, seconds=timeout)


def started_later() -> Waiver:
    """Return the waiver for `localhost` in a pod."""
    absences = _absences(is_localhost=True)
    return Waiver(SkipReason.STARTED_LATER, absences, absences=absences)


def leftover(*, is_localhost: bool, has_local_server: bool) -> Waiver:
    """Return the waiver for a server without a password, which the application may not use.

    `has_local_server` is True if it also has SQLite, or a server at a Unix socket.
    """
    absences = _absences(is_localhost=is_localhost)
    condition = Condition.NONE if has_local_server else Condition.OTHER_SERVER_WORKS
    # Docker's DNS may report a failure for a missing name, but silence proves nothing.
    return Waiver(SkipReason.LEFTOVER, absences - {Cause.RESOLVER_TIMEOUT}, condition, absences)


def _absences(*, is_localhost: bool) -> frozenset[Cause]:
    """Return the causes that do not show that a server exists."""
    return LOOKUP_CAUSES | {Cause.REFUSED} if is_localhost else LOOKUP_CAUSES

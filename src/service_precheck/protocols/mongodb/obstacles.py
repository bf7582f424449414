"""Explain why no server meets the requirements of a `mongodb:` target.

The error has one cause, and describes the state of each server.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.net.addresses import host_port
from service_precheck.targets.target import NOBODY

from .member import (
    HostPort,
    Member,
    Role,
    serving,
)
from .options import Spec

Failure = tuple[HostPort, NotReady]

_MAX_SHOWN_SERVERS = 4
_NOT_LISTED = (
    "use a name from the set's configuration (rs.conf()): drivers connect only to the names in it"
)
_OUT_OF_REACH = (
    "make the names in the set's configuration (rs.conf()) reachable from here: "
    "drivers connect to them"
)
_NO_TLS = "add #tls if the server requires TLS; if this is a proxy, check the server behind it"
_NO_CERTIFICATE = "if the server requires a client certificate, set one that it trusts with #cert="
# If servers have different causes, the error has the one that comes first in this list. Failed
# connections usually come last, because a member's own report explains more.
_RANKS = (Cause.NO_LEADER, Cause.STARTING, Cause.NOT_READY, Cause.READ_ONLY)
_FIRST, _LATER, _LAST = -1, len(_RANKS), len(_RANKS) + 1
_CONNECTING = (
    Cause.NAME_NOT_FOUND,
    Cause.NO_ADDRESSES,
    Cause.RESOLVER_FAILURE,
    Cause.RESOLVER_TIMEOUT,
    Cause.REFUSED,
    Cause.MESH,
    Cause.UNREACHABLE,
    Cause.CONNECT_TIMEOUT,
    Cause.CLOSED_EARLY,
    Cause.NO_REPLY,
)


class _Obstacle(NamedTuple):
    """The reason why one server is unsuitable. The lowest rank decides the cause."""

    rank: int
    cause: Cause | None
    seen: str
    hint: str


def explain(spec: Spec, members: Sequence[Member], failures: Sequence[Failure]) -> NotReady:
    """Return the exception for a target without a suitable member."""
    obstacles = [_unsuitable(member, spec) for member in members]
    obstacles += [_failed(address, error, members, spec) for address, error in failures]
    # Refused connections and missing names come last, because the target is gone only if all hosts
    # are.
    obstacles.sort(key=lambda obstacle: (obstacle.rank, obstacle.cause in NOBODY))
    seen = list(dict.fromkeys(obstacle.seen for obstacle in obstacles))
    text = "; ".join(seen[:_MAX_SHOWN_SERVERS])
    if len(seen) > _MAX_SHOWN_SERVERS:
        text += f"; and {len(seen) - _MAX_SHOWN_SERVERS} more"
    _, cause, _, hint = obstacles[0]
    inconclusive = any(error.verdict.inconclusive for _, error in failures)
    return NotReady(Verdict(cause, text, hint, inconclusive=inconclusive))


def too_few(spec: Spec, members: Sequence[Member], failures: Sequence[Failure]) -> NotReady:
    """Return the exception for a target with a suitable member, but too few members."""
    seen = [f"{printable(host_port(*member.address))} is {member}" for member in members]
    seen += [error.verdict.seen for _, error in failures]
    count = f"{len(serving(members, spec.uses_discovery))} of {spec.min_members}"
    return blocked(Cause.TOO_FEW, f"{count} members serve clients: {'; '.join(seen[:8])}")


def _unsuitable(member: Member, spec: Spec) -> _Obstacle:
    cause, detail, hint = Cause.NOT_READY, "", ""
    if member.kind == Role.UNCONFIGURED:
        detail = f": {member.info}" if member.info else ""
        hint = (
            "if the set is new, run rs.initiate() on one member; after a restart, wait a moment; "
            "otherwise, check that rs.conf() on the primary has this member's current name"
        )
    elif member.kind == Role.STARTING:
        cause = Cause.STARTING
    elif member.kind == Role.ARBITER:
        detail = " and has no data"
    elif member.kind == Role.HIDDEN:
        detail = ", so clients do not use it"
    elif member.kind == Role.STANDALONE and not spec.accepts_standalone:
        detail = ", which drivers ignore if the URL has several hosts"
        hint = "write only this host, or start the server with --replSet"
    elif spec.role == Role.SECONDARY and member.kind != Role.SECONDARY:
        detail = ", not a secondary"
    elif spec.role == Role.PRIMARY and member.kind == Role.SECONDARY and not member.primary:
        cause, detail = Cause.NO_LEADER, ", which has no primary"
    elif spec.role == Role.PRIMARY and member.kind == Role.SECONDARY and member.primary:
        cause, detail = (
            Cause.READ_ONLY,
            f", whose primary is {printable(host_port(*member.primary))}",
        )
    elif spec.role == Role.PRIMARY and not member.writable:
        cause, detail = Cause.READ_ONLY, " and takes no writes"
    else:
        names = ", ".join(
            printable(host_port(*address)) for address in member.listed[:_MAX_SHOWN_SERVERS]
        )
        detail = (
            f", whose configuration lists {names or 'no members'}, "
            f"but not {printable(host_port(*member.address))}"
        )
        hint = _NOT_LISTED
    return _Obstacle(_RANKS.index(cause), cause, f"{member.peer} is {member}{detail}", hint)


def _failed(address: HostPort, error: NotReady, members: Sequence[Member], spec: Spec) -> _Obstacle:
    verdict = error.verdict
    lister = next(
        (member for member in members if spec.uses_discovery and address in member.listed), None
    )
    is_primary = any(member.primary == address for member in members)
    any_listed = any(member.is_listed for member in members)
    # True if the target needs this unreachable member, because no other member is suitable.
    needed = (is_primary and spec.role == Role.PRIMARY) or (lister and not any_listed)
    connecting = verdict.cause in _CONNECTING
    rank = _FIRST if needed else _LAST if connecting else _LATER
    seen, hint = verdict.seen, verdict.hint
    if lister and connecting:
        role = "its primary" if is_primary else "a member"
        seen = f"{lister.set_name} lists {printable(host_port(*address))} as {role}, but {seen}"
        hint = hint if address in spec.hosts else _OUT_OF_REACH
    elif verdict.cause == Cause.CLOSED_EARLY:
        hint = (hint or _NO_CERTIFICATE) if spec.tls else _NO_TLS
    return _Obstacle(rank, verdict.cause, seen, hint)

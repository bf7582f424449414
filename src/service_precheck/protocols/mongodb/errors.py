"""Explain why a command failed, or why no server meets the requirements of a target."""

from service_precheck.core.causes import NOT_REACHED, Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.net.addresses import host_port
from service_precheck.targets.target import NOBODY

from .client import ServerError
from .member import HostPort, Member, Role
from .options import Spec

# The codes are those of MongoDB's `error_codes.yml`.
_BAD_VALUE, _UNAUTHORIZED, _ATLAS_ERROR = 2, 13, 8000
MECHANISM_UNAVAILABLE = 334
_CAUSES = {
    **dict.fromkeys((1, 91, 94, 11600), Cause.NOT_READY),
    **dict.fromkeys((11, 18, _ATLAS_ERROR), Cause.AUTH_REFUSED),
    # The server lacks the login mechanism, or requires `loadBalanced` or an API version.
    **dict.fromkeys((MECHANISM_UNAVAILABLE, 354, 498870), Cause.UNSUPPORTED),
    **dict.fromkeys((11602, 13436), Cause.STARTING),
    **dict.fromkeys((189, 10107, 13435), Cause.NO_LEADER),
    462: Cause.OVERLOADED,
}
_MAX_SHOWN_SERVERS = 4
_UNCONFIGURED = (
    "if the set is new, run rs.initiate() on one member; "
    "otherwise, check that rs.conf() on the primary has this member's current name"
)
_NOT_LISTED = "use a name from the set's configuration (rs.conf()): drivers connect only to these"
_OUT_OF_REACH = "make the names in the set's configuration (rs.conf()) reachable: drivers use them"
_DIRECT = "; if yours connects directly, as Java's does, add ?directConnection=true"
_NO_TLS = "add #tls if the server requires TLS; if this is a proxy, check the server behind it"
_NO_CERTIFICATE = "if the server requires a client certificate, set one that it trusts with #cert="
# If servers have different causes, the error has the one that comes first in this list. Failed
# connections usually come last, because a member's own report explains more.
_RANKS = (Cause.NO_LEADER, Cause.STARTING, Cause.NOT_READY, Cause.READ_ONLY)
_FIRST, _LATER, _LAST = -1, len(_RANKS), len(_RANKS) + 1
_LOOKING_UP = {Cause.RESOLVER_FAILURE, Cause.RESOLVER_TIMEOUT}
_CONNECTING = {*_LOOKING_UP, *NOBODY, *NOT_REACHED, Cause.CLOSED_EARLY, Cause.NO_REPLY}


def requires_login(error: ServerError) -> bool:
    """Return True if a command without a login has failed for that reason."""
    return error.code in (_UNAUTHORIZED, _ATLAS_ERROR)


def explain(error: ServerError, peer: str, source: str, *, uses_scram: bool = False) -> NotReady:
    """Return the exception for a failed command. `source` is the database of the user, if any.

    With `uses_scram`, MongoDB itself checks the password, and locks no account. Otherwise, it may
    pass the password to LDAP, which does.
    """
    # The probe sends the handshake before it logs in, so the login did not cause this error.
    if error.command in ("hello", "isMaster"):
        source = ""
    if error.code == _UNAUTHORIZED:
        cause = Cause.FORBIDDEN if source else Cause.AUTH_REQUIRED
    elif error.code == _BAD_VALUE and source:
        cause = Cause.UNSUPPORTED
    else:
        cause = _CAUSES.get(error.code, Cause.PROTOCOL)
    if cause != Cause.AUTH_REFUSED:
        return blocked(cause, f"{peer} answered {error.command} with {error}")
    return refusal(f"{peer} refused the login: {error}", source, uses_scram=uses_scram)


def refusal(seen: str, source: str, *, uses_scram: bool) -> NotReady:
    """Return the exception for a refused login. `explain` describes the arguments."""
    hint = ""
    # $external stands for LDAP. Its users cannot be in another database.
    if source not in ("", "$external"):
        other = "DATABASE" if source == "admin" else "admin"
        hint = (
            f"if the user is not in the database {printable(source, 60)}, add ?authSource={other}"
        )
    return NotReady(Verdict(Cause.AUTH_REFUSED, seen, hint, locks_no_account=uses_scram))


def none_suitable(spec: Spec, members: list[Member], failures: dict[HostPort, Verdict]) -> NotReady:
    """Return the exception for a target without a suitable member. It describes each server."""
    obstacles = []
    for member in members:
        cause, detail, hint = _unsuitable(member, spec)
        verdict = Verdict(cause, f"{member.peer} is {member}{detail}", hint)
        obstacles.append((_RANKS.index(cause), verdict))
    obstacles += [_failed(*failure, members, spec) for failure in failures.items()]
    # Refused connections and missing names come last: the target is gone only if all hosts are.
    obstacles.sort(key=lambda obstacle: (obstacle[0], obstacle[1].cause in NOBODY))
    seen = list(dict.fromkeys(verdict.seen for _, verdict in obstacles))
    text = "; ".join(seen[:_MAX_SHOWN_SERVERS])
    if len(seen) > _MAX_SHOWN_SERVERS:
        text += f"; and {len(seen) - _MAX_SHOWN_SERVERS} more"
    _, first = obstacles[0]
    inconclusive = any(verdict.inconclusive for verdict in failures.values())
    verdict = Verdict(first.cause, text, first.hint, inconclusive=inconclusive)
    # A client has to initiate a new set.
    is_new = any(member.kind == Role.UNCONFIGURED for member in members)
    return NotReady(verdict.replace(awaits_cluster=is_new))


def _unsuitable(member: Member, spec: Spec) -> tuple[Cause, str, str]:
    """Return the cause, the end of the sentence that describes the member, and a hint."""
    match member.kind:
        case Role.UNCONFIGURED:
            return Cause.NOT_READY, f": {member.info}" if member.info else "", _UNCONFIGURED
        case Role.STARTING:
            return Cause.STARTING, "", ""
        case Role.ARBITER:
            return Cause.NOT_READY, " and has no data", ""
        case Role.HIDDEN:
            return Cause.NOT_READY, ", so clients do not use it", ""
        case Role.STANDALONE if not spec.accepts_standalone:
            hint = "write only this host, or start the server with --replSet"
            return Cause.NOT_READY, ", which drivers ignore if the URL has several hosts", hint
        case Role.SECONDARY if spec.role == Role.PRIMARY:
            if not member.primary:
                return Cause.NO_LEADER, ", which has no primary", ""
            return Cause.READ_ONLY, f", whose primary is {shown(member.primary)}", ""
    if spec.role == Role.SECONDARY and member.kind != Role.SECONDARY:
        return Cause.NOT_READY, ", not a secondary", ""
    if spec.role == Role.PRIMARY and not member.writable:
        return Cause.READ_ONLY, " and takes no writes", ""
    names = ", ".join(map(shown, member.listed[:_MAX_SHOWN_SERVERS])) or "no members"
    detail = f", whose configuration lists {names}, but not {shown(member.address)}"
    return Cause.NOT_READY, detail, _NOT_LISTED


def _failed(
    address: HostPort, verdict: Verdict, members: list[Member], spec: Spec
) -> tuple[int, Verdict]:
    """Return the rank and the explanation of a server that did not describe itself."""
    listers = [member for member in members if spec.uses_discovery and address in member.listed]
    is_primary = any(member.primary == address for member in members)
    any_listed = any(member.is_listed for member in members)
    # True if the target needs this unreachable member, because no other member is suitable.
    needed = (is_primary and spec.role == Role.PRIMARY) or (listers and not any_listed)
    connecting = verdict.cause in _CONNECTING
    seen, hint = verdict.seen, verdict.hint
    if listers and connecting:
        role = "its primary" if is_primary else "a member"
        seen = f"{listers[0].set_name} lists {shown(address)} as {role}, but {seen}"
        if address not in spec.hosts:
            is_single = len(spec.hosts) == 1 and not spec.set_name
            hint = _OUT_OF_REACH + (_DIRECT if is_single else "")
    elif verdict.cause == Cause.CLOSED_EARLY:
        hint = (hint or _NO_CERTIFICATE) if spec.tls else _NO_TLS
    return _FIRST if needed else _LAST if connecting else _LATER, Verdict(verdict.cause, seen, hint)


def shown(address: HostPort) -> str:
    """Return an address that a server may have listed, as messages show it."""
    return printable(host_port(*address))

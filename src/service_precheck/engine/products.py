"""The state of a server at which the gate tries several products, such as PostgreSQL and MySQL.

The user has one server, and the other product does not exist. So once a product has answered, only
its verdict counts. Until then, one sentence names them all.
"""

from collections.abc import Sequence
from enum import IntEnum, auto

from service_precheck.core.causes import LOOKUP_CAUSES, NOT_REACHED, Cause

from .state import State

# Something has accepted the connection, but it may be another product.
_UNRECOGNISED = (Cause.CLOSED_EARLY, Cause.NO_REPLY, Cause.PROTOCOL)
_NO_CONNECTION = {*LOOKUP_CAUSES, *NOT_REACHED, Cause.LOCAL}


class _Evidence(IntEnum):
    """How much a member's verdict shows about the server, from the least to the most."""

    NO_VERDICT = auto()
    NOT_REACHED = auto()
    # A Service refuses the connections to its own port, and drops those to other ports.
    REFUSED = auto()
    UNRECOGNISED = auto()
    ANSWERED = auto()
    READY = auto()


def combined(products: Sequence[str], members: Sequence[State]) -> State:
    """Return the state of the member that shows the most, with a verdict on the whole server."""
    product, member = max(zip(products, members, strict=True), key=lambda pair: _evidence(pair[1]))
    verdict = member.verdict
    if verdict and _evidence(member) >= _Evidence.ANSWERED:
        # Without a login and without a demand for one, the reply may be in any protocol.
        is_product = verdict.login_required or not verdict.login_unchecked
        seen = f"{product}: {verdict.seen}" if is_product else verdict.seen
        return member.replace(verdict=verdict.replace(seen=seen))
    hosts = ",".join(dict.fromkeys(other.host for other in members))
    verdicts = [other.verdict for other in members if other.verdict]
    if verdict is None or len(verdicts) < len(members):
        # A closed port replies sooner than the login at the right one.
        return member.replace(verdict=None, host=hosts)
    reasons = dict.fromkeys(other.seen for other in verdicts)
    if len(reasons) > 1:
        seen = f"neither {' nor '.join(products)} answers: {'; '.join(reasons)}"
        verdict = verdict.replace(seen=seen)
    return member.replace(verdict=verdict, host=hosts)


def _evidence(member: State) -> _Evidence:
    if member.verdict is None:
        return _Evidence.NO_VERDICT
    cause = member.verdict.cause
    if member.ready:
        return _Evidence.READY
    if cause in _UNRECOGNISED:
        return _Evidence.UNRECOGNISED
    if cause is Cause.REFUSED:
        return _Evidence.REFUSED
    return _Evidence.NOT_REACHED if cause in _NO_CONNECTION else _Evidence.ANSWERED

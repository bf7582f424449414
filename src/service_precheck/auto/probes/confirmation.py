"""Confirm a server's protocol before it gets the password.

The clients of Redis and Elasticsearch send the password first. So if only a name or a port suggests
the protocol, the gate first sends a request without credentials. What the server `Speaks` passes
from one attempt to the next:

| state | the reply to this request | result | next state |
|---|---|---|---|
| `UNKNOWN` | ready, or a demand for credentials | the login | `AS_GUESSED` |
| `UNKNOWN` | not ready, but an option may accept that | the login | `AS_GUESSED` |
| `UNKNOWN` | another protocol or TLS (*) | no login, and a warning | `UNKNOWN` |
| `UNKNOWN` | MySQL's greeting | not ready | `MYSQL` |
| `UNKNOWN` | any other, or a closed port | not ready | `UNKNOWN` |
| `AS_GUESSED` | (no request) | the login | `AS_GUESSED` |
| `MYSQL` | (no request) | not ready | `MYSQL` |

(*) A server that ignores PostgreSQL's request, but reacts to another, counts here, too. The result
is "not ready" instead if the settings demand TLS, or an option needs the login.

A driver's string shows the protocol, so only TLS is in question. Any reply in the protocol leads to
the login. A server that expects TLS counts as in the third row. Another protocol is "not ready".
"""

from service_precheck.auto.plan import Plan, Step, explained
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect
from service_precheck.targets.handshakes import aborted_handshake_hint
from service_precheck.targets.options.security import LOGIN, wants_tls
from service_precheck.targets.target import Target

from . import anonymous
from .anonymous import Peer, Speaks
from .anonymous_targets import without_credentials

# A server of another kind, or one that expects TLS, replies in one of these.
_FOREIGN = (Cause.PROTOCOL, Cause.CLOSED_EARLY, Cause.MISSING_OBJECT, Cause.REDIRECT)


def objection(target: Target, plan: Plan, attempt: Attempt) -> Verdict | None:
    """Return None if the server may get the credentials, or else the verdict. Raises NotReady."""
    peer = attempt.state(Peer)
    if peer.speaks is Speaks.AS_GUESSED:
        return None
    stranger = without_credentials(target)
    reply = _ask(stranger, attempt)
    accepts_other = not (plan.is_demanding or wants_tls(target) or peer.speaks is Speaks.MYSQL)
    is_silent = reply.cause is Cause.NO_REPLY and not any(attempt.greetings)
    if accepts_other and plan.may_be_other_product and is_silent and _reacts(target, attempt):
        return _of_other_protocol(target, ready(reply.seen))
    if accepts_other and _is_foreign(reply, plan, attempt):
        answer = anonymous.probe(stranger, attempt)
        if not answer.ready:
            return answer
        # Behind a proxy, the right server may have started between the two connections.
        attempt.greetings.clear()
        reply = _ask(stranger, attempt)
        if _is_foreign(reply, plan, attempt):
            return _of_other_protocol(target, answer)
    if not _shows_protocol(reply, plan, attempt):
        return reply
    peer.speaks = Speaks.AS_GUESSED
    return None


def _is_foreign(reply: Verdict, plan: Plan, attempt: Attempt) -> bool:
    """Return True if a working server may reply in this way, although we have guessed wrong."""
    if attempt.state(Peer).speaks is Speaks.MYSQL:
        return False
    if Step.CONFIRM_PLAIN_TEXT in plan.steps:
        return anonymous.may_expect_tls(attempt, reply)
    return reply.cause in _FOREIGN


def _shows_protocol(reply: Verdict, plan: Plan, attempt: Attempt) -> bool:
    """Return True if only a server of the guessed kind would reply in this way."""
    if Step.CONFIRM_PLAIN_TEXT in plan.steps:
        return reply.cause is not Cause.PROTOCOL and anonymous.has_plain_reply(attempt)
    # An option such as `#index=` may accept a server that is not ready as a whole.
    may_suffice = plan.is_demanding and reply.cause is Cause.NOT_READY
    return reply.ready or reply.cause in anonymous.NEEDS_LOGIN or may_suffice


def _ask(stranger: Target, attempt: Attempt) -> Verdict:
    """Probe without credentials, but only once at MySQL, which blocks clients that repeat this."""
    peer = attempt.state(Peer)
    if peer.speaks is not Speaks.MYSQL:
        reply = anonymous.ask(stranger, attempt)
        if not aborted_handshake_hint(stranger, attempt.greetings):
            return reply
        peer.speaks = Speaks.MYSQL
        attempt.greetings.clear()
    return Verdict(Cause.PROTOCOL, f"{stranger.where()} answers in the protocol of MySQL")


def _of_other_protocol(target: Target, answer: Verdict) -> Verdict:
    reason = f"the server does not answer in plain {target.scheme.name}"
    way = f"write SCHEME://{target.where()}{LOGIN}, with its protocol and its TLS options"
    return anonymous.unchecked(answer, explained(reason, f"to log in, {way}"))


def _reacts(target: Target, attempt: Attempt) -> bool:
    """Return True if a server that has ignored PostgreSQL's short request is not frozen.

    MongoDB waits for a whole header, and Redis for the end of a line.
    """
    assert target.port
    with connect(target.host, target.port, attempt) as connection:
        try:
            connection.write(b"PING\r\n" * 3)
            connection.read_some()
        except NotReady as error:
            return error.verdict.cause is not Cause.NO_REPLY
    return not aborted_handshake_hint(target, attempt.greetings)

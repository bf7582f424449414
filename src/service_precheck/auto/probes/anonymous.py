"""Probe a target whose protocol is a guess. It waits only on evidence that the server is not ready.

The guess lacks the application's credentials and certificates, and may even have the wrong
protocol. So a server that rejects our request counts as ready, unless it would reject any request
from this address.

An attempt sends the request of the target's scheme. The peer's `_Reaction` decides what follows:

| reaction | next step |
|---|---|
| `ANSWERED` | The verdict of the scheme's probe counts. |
| `GREETED_AS_MYSQL` | The server is ready. Later attempts only connect, and end its handshake. |
| `CLOSED` | Connect again, and send nothing. If the connection stays open, try TLS. |
| `IGNORED` | Try TLS. |

A server may close the connection on a request that it does not understand. So does a proxy without
a server. The idle connection tells them apart: a server waits, but a proxy closes this one, too.

A proxy that ends TLS waits as well, because it looks for its server only after the handshake. So
the step "try TLS" starts a handshake. If the peer replies in TLS, the attempt starts again over it.
"""

import re
from contextlib import suppress
from enum import Enum, auto

from service_precheck.auto.plan import SECOND_TRY_SECONDS, NoLogin
from service_precheck.core.causes import TLS_CAUSES, WRITE_CAUSES, Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready, requires_login
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect
from service_precheck.net.stream import MESH_SETTLE_SECONDS, PROXY_HINT, SETTLE_SECONDS, Stream
from service_precheck.net.unexpected import TLS_RECORDS
from service_precheck.probing.mysql_port import GREETING_SECONDS, finish_handshake
from service_precheck.system import clock
from service_precheck.targets.common_options import ATTEMPT_TIMEOUT
from service_precheck.targets.handshakes import aborted_handshake_hint
from service_precheck.targets.options.readiness import SRV
from service_precheck.targets.options.security import INSECURE, NO_LOGIN
from service_precheck.targets.target import Target

from .anonymous_targets import over_tls

# A server of the right kind rejects a client without credentials in one of these ways.
NEEDS_LOGIN = (Cause.AUTH_REQUIRED, Cause.AUTH_REFUSED, Cause.FORBIDDEN)
# A working server may give these replies to a stranger.
_REJECTIONS = (TLS_CAUSES - {Cause.TLS_PLAINTEXT}) | {
    *(Cause.AUTH_REQUIRED, Cause.AUTH_REFUSED, Cause.FORBIDDEN, Cause.UNSUPPORTED, Cause.FAILED),
    *(Cause.PROTOCOL, Cause.REDIRECT, Cause.UNEXPECTED_STATUS, Cause.UNEXPECTED_BODY),
    *(Cause.NO_SUCH_DATABASE, Cause.MISSING_OBJECT),
}
_OF_KNOWN_PROTOCOL = (Cause.FORBIDDEN, Cause.NOT_READY, *WRITE_CAUSES)
# These first bytes do not depend on who asks: an error in place of MySQL's greeting, as for a
# blocked address, Redis' protected mode, and a proxy without a server.
_MYSQL_ERROR = rb"(?s:..\0\0\xff..)(?=[ -~]{9})"
_OUTAGE = _MYSQL_ERROR + rb"|-DENIED |HTTP/1\.. 50[234]"
# Web servers return this to a plain request on their port for TLS.
_BAD_REQUEST = rb"HTTP/1\.. 400"
_TLS = b"|".join(TLS_RECORDS)
MAX_ERROR_BYTES = 200


class Speaks(Enum):
    """The protocol that a server has shown."""

    UNKNOWN = auto()
    # That of the target's scheme. Only `confirmation` needs to know this.
    AS_GUESSED = auto()
    # MySQL blocks a client that keeps sending requests in another protocol.
    MYSQL = auto()


class Peer:
    """What earlier attempts have found out about the server of a guessed target."""

    speaks = Speaks.UNKNOWN


class _Reaction(Enum):
    """What a peer has done with our request."""

    # This includes a failure to connect, and a reply in another protocol without TLS.
    ANSWERED = auto()
    GREETED_AS_MYSQL = auto()
    CLOSED = auto()
    # It was silent, replied in TLS, or returned the HTTP status 400.
    IGNORED = auto()


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return the verdict on a target without credentials."""
    verdict = _look(target, attempt)
    if verdict.ready:
        return verdict
    is_outage = _has_received(attempt, _OUTAGE)
    is_harmless = verdict.cause in WRITE_CAUSES and not target.expects_writes
    if (verdict.cause in _REJECTIONS or is_harmless) and attempt.accepted and not is_outage:
        seen = f"{attempt.accepted[0]} answers ({verdict.seen})"
        if verdict.cause is Cause.AUTH_REQUIRED:
            seen = f"{attempt.accepted[0]} requires authentication ({NO_LOGIN})"
        is_required = verdict.cause in NEEDS_LOGIN
        return Verdict(None, seen, retry_after=verdict.retry_after, login_required=is_required)
    # The hints about other replies assume that the user has chosen the protocol.
    keeps_hint = not attempt.accepted or verdict.cause in _OF_KNOWN_PROTOCOL
    return verdict if keeps_hint or verdict.awaits_cluster else verdict.replace(hint="")


def unchecked(answer: Verdict, no_login: NoLogin) -> Verdict:
    """Return a ready verdict with the reason why the gate has not logged in."""
    return answer.replace(
        login_unchecked=True, login_reason=no_login.reason, warning=no_login.warning
    )


def _look(target: Target, attempt: Attempt) -> Verdict:
    """Return the verdict after the steps in this module's docstring."""
    peer = attempt.state(Peer)
    if target.scheme.name in ("tcp", "tls") or peer.speaks is Speaks.MYSQL:
        return _check_port(target, attempt, GREETING_SECONDS)
    began = clock.monotonic()
    verdict = ask(target, attempt)
    match _reaction(target, attempt, verdict):
        case _Reaction.ANSWERED:
            return verdict
        case _Reaction.GREETED_AS_MYSQL:
            peer.speaks = Speaks.MYSQL
            return requires_login(f"{attempt.accepted[0]} answers in the protocol of MySQL")
        case _Reaction.CLOSED:
            # A proxy without a server would close an idle connection after the same time.
            lifetime = clock.monotonic() - began
            idle = _check_port(target, attempt, 1.5 * lifetime + SETTLE_SECONDS)
            return (_try_tls(target, attempt) or idle) if idle.ready else idle
        case _Reaction.IGNORED:
            return _try_tls(target, attempt) or verdict


def _reaction(target: Target, attempt: Attempt, verdict: Verdict) -> _Reaction:
    if aborted_handshake_hint(target, attempt.greetings):
        return _Reaction.GREETED_AS_MYSQL
    is_plain = has_plain_reply(attempt)
    # With an SRV record, the target's own host is not a server to connect to.
    if verdict.cause is Cause.CLOSED_EARLY and not is_plain and not target.is_set(SRV):
        return _Reaction.CLOSED
    is_ignored = not is_plain or _has_received(attempt, _BAD_REQUEST)
    if verdict.cause in (Cause.NO_REPLY, Cause.PROTOCOL) and is_ignored:
        return _Reaction.IGNORED
    return _Reaction.ANSWERED


def has_plain_reply(attempt: Attempt) -> bool:
    """Return True if a peer has sent anything but TLS."""
    return any(data and not data.startswith(TLS_RECORDS) for data in attempt.greetings)


def may_expect_tls(attempt: Attempt, verdict: Verdict) -> bool:
    """Return True if a peer has refused a plain request as a server with TLS would."""
    is_refusal = verdict.cause in (Cause.CLOSED_EARLY, Cause.PROTOCOL) and bool(attempt.accepted)
    return is_refusal and (not has_plain_reply(attempt) or _has_received(attempt, _BAD_REQUEST))


def _try_tls(target: Target, attempt: Attempt) -> Verdict | None:
    """Return the verdict over TLS, or None if the peer has no TLS or the attempt has used it."""
    was_over_tls = _uses_tls(target) and _has_received(attempt, _TLS)
    if was_over_tls or not _speaks_tls(target, attempt):
        return None
    attempt.greetings.clear()
    return _look(over_tls(target), attempt)


def ask(target: Target, attempt: Attempt) -> Verdict:
    """Run the scheme's probe within its usual timeout, which leaves time for a second try."""
    deadline = attempt.deadline
    seconds = target[ATTEMPT_TIMEOUT] or target.scheme.attempt_timeout
    attempt.deadline = min(deadline, clock.monotonic() + seconds)
    try:
        return target.scheme.probe(target, attempt)
    except NotReady as error:
        return error.verdict
    finally:
        attempt.deadline = deadline


def _check_port(target: Target, attempt: Attempt, seconds: float) -> Verdict:
    """Return ready if the server sends a greeting, or keeps an idle connection for this long."""
    assert target.port
    try:
        with connect(target.host, target.port, attempt) as connection:
            if connection.is_intercepted():
                seconds = max(seconds, MESH_SETTLE_SECONDS)
            if _uses_tls(target):
                _start_tls(target, connection)
                _check_stays_open_in_tls(connection, seconds)
            else:
                connection.check_stays_open(seconds)
            if _has_received(attempt, _OUTAGE):
                raise _outage(connection)
            if finish_handshake(target, connection):
                return requires_login(f"{connection.peer} answers in the protocol of MySQL")
            return ready(f"{connection.peer} accepts connections")
    except NotReady as error:
        return error.verdict


def _check_stays_open_in_tls(connection: Stream, seconds: float) -> None:
    """Raise NotReady if the peer closes the connection, even if it has confirmed the handshake."""
    connection.deadline = clock.monotonic() + seconds
    try:
        is_open = bool(connection.read_some())
    except NotReady as error:
        if error.verdict.cause is not Cause.NO_REPLY:
            raise
        is_open = True
    if is_open:
        return
    if connection.session and connection.session.certificate_requested:
        # MongoDB rejects a client without a certificate in this way.
        raise blocked(Cause.TLS_CLIENT_CERT, f"{connection.peer} requires a client certificate")
    seen = f"{connection.peer} completed the TLS handshake, then closed the connection"
    raise blocked(Cause.CLOSED_EARLY, seen, PROXY_HINT)


def _outage(connection: Stream) -> NotReady:
    """Return the exception for the error that the peer has sent in place of a greeting."""
    data = re.sub(b"^" + _MYSQL_ERROR, b"", connection.read_some(MAX_ERROR_BYTES))
    line = printable(data.decode(errors="replace").partition("\r\n")[0])
    return blocked(Cause.NOT_READY, f"{connection.peer} rejects connections: {line}")


def _speaks_tls(target: Target, attempt: Attempt) -> bool:
    """Return True if the peer has replied in TLS, or does so to the start of a handshake."""
    assert target.port
    # A probe keeps its connection if a further one would harm the server.
    if not _has_received(attempt, _TLS) and attempt.kept is None:
        with suppress(NotReady), connect(target.host, target.port, attempt) as connection:
            connection.deadline = min(connection.deadline, clock.monotonic() + SECOND_TRY_SECONDS)
            _start_tls(target, connection)
    return _has_received(attempt, _TLS)


def _start_tls(target: Target, connection: Stream) -> None:
    from service_precheck.net.tls_settings import TlsSettings  # noqa: PLC0415 rarely needed

    connection.upgrade(TlsSettings(insecure=True), target.host)


def _uses_tls(target: Target) -> bool:
    """Return True if a guess uses TLS. It then never checks the certificate."""
    return target.is_set(INSECURE)


def _has_received(attempt: Attempt, start: bytes) -> bool:
    """Return True if the first bytes on one of the attempt's connections match a pattern."""
    return any(re.match(start, data) for data in attempt.greetings)

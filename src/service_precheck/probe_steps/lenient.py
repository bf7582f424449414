"""Probe a target that `auto` has guessed. It waits only on evidence that the server is not ready.

The guess lacks the application's credentials and certificates, and may even have the wrong
protocol. So a server that rejects our request counts as ready.
"""

from contextlib import suppress

from service_precheck.core.causes import TLS_CAUSES, Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict, ready
from service_precheck.discovery.guesses import ignoring
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect
from service_precheck.net.stream import MESH_SETTLE_SECONDS, SETTLE_SECONDS
from service_precheck.net.unexpected import TLS_RECORDS
from service_precheck.system import clock
from service_precheck.targets import schemes
from service_precheck.targets.handshakes import aborted_handshake_hint
from service_precheck.targets.target import Target

# MySQL looks up the client's name before it sends its greeting.
GREETING_SECONDS = 1.0
# The time for a second connection, after the scheme's own probe has received nothing.
SECOND_TRY_SECONDS = 2.0
# A working server may give these replies to a stranger.
_REJECTIONS = TLS_CAUSES | {
    *(Cause.AUTH_REQUIRED, Cause.AUTH_REFUSED, Cause.FORBIDDEN, Cause.UNSUPPORTED, Cause.FAILED),
    *(Cause.PROTOCOL, Cause.REDIRECT, Cause.UNEXPECTED_STATUS, Cause.UNEXPECTED_BODY),
    *(Cause.NO_SUCH_DATABASE, Cause.MISSING_OBJECT, Cause.READ_ONLY, Cause.ALARM),
}


def with_lenient_probe(target: Target) -> Target:
    """Return a copy of a guessed target whose scheme has the probe of this module."""
    scheme = target.scheme._replace(
        probe=lambda _, attempt: _probe(target, attempt),
        attempt_timeout=target.scheme.attempt_timeout + SECOND_TRY_SECONDS,
    )
    return target.replace(scheme=scheme)


def _probe(target: Target, attempt: Attempt) -> Verdict:
    verdict = _look(target, attempt)
    if verdict.ready:
        return verdict
    if verdict.cause in _REJECTIONS and attempt.accepted:
        seen = f"answers, which is enough for auto: {verdict.seen}"
        return Verdict(None, seen, retry_after=verdict.retry_after)
    hint = f"if the application does not need this server, write {ignoring(target)}"
    # The hints about a server's reply recommend options that `auto` does not have.
    if verdict.hint and not attempt.accepted:
        hint += f"; otherwise, {verdict.hint}"
    return verdict.replace(hint=hint)


def _look(target: Target, attempt: Attempt) -> Verdict:
    """Return the verdict of the scheme's probe, or of a simpler check if it gets no reply."""
    if target.scheme.name == "tcp" or attempt.memory.get("is-mysql"):
        return _check_port(target, attempt, GREETING_SECONDS)
    verdict = _ask(target, attempt)
    if aborted_handshake_hint(target, attempt.greetings):
        attempt.memory["is-mysql"] = True
        return ready(f"{attempt.accepted[0]} answers in the protocol of MySQL")
    if verdict.cause not in (Cause.CLOSED_EARLY, Cause.NO_REPLY):
        return verdict
    if not any(attempt.greetings):
        if verdict.cause is Cause.CLOSED_EARLY:
            # A proxy without a server would close an idle connection after the same time.
            lifetime = clock.monotonic() - attempt.started
            return _check_port(target, attempt, 1.5 * lifetime + SETTLE_SECONDS)
        if attempt.kept is None:
            # A probe keeps its connection if a further one would harm the server.
            _start_tls(target, attempt)
    if any(greeting.startswith(TLS_RECORDS) for greeting in attempt.greetings):
        return ready(f"{attempt.accepted[0]} replies in TLS")
    return verdict


def _ask(target: Target, attempt: Attempt) -> Verdict:
    """Run the scheme's probe within its usual timeout, which leaves time for a second try."""
    deadline = attempt.deadline
    attempt.deadline = min(deadline, attempt.started + target.scheme.attempt_timeout)
    try:
        return target.scheme.probe(target, attempt)
    except NotReady as error:
        return error.verdict
    finally:
        attempt.deadline = deadline


def _check_port(target: Target, attempt: Attempt, seconds: float) -> Verdict:
    """Return ready if the server sends something, or keeps an idle connection for this long."""
    assert target.port
    try:
        with connect(target.host, target.port, attempt) as connection:
            if connection.is_intercepted():
                seconds = max(seconds, MESH_SETTLE_SECONDS)
            connection.check_stays_open(seconds)
            if aborted_handshake_hint(target, attempt.greetings):
                # MySQL blocks an address that keeps leaving without a login.
                schemes.protocol("mysql.probe").finish_handshake(connection)
                attempt.greetings.clear()
            return ready(f"{connection.peer} accepts connections")
    except NotReady as error:
        return error.verdict


def _start_tls(target: Target, attempt: Attempt) -> None:
    """Start a handshake, for which a silent server may wait. The attempt records its reply."""
    from service_precheck.net.tls_settings import Settings  # noqa: PLC0415 rarely needed

    assert target.port
    with suppress(NotReady), connect(target.host, target.port, attempt) as connection:
        connection.upgrade(Settings(insecure=True), target.host)

"""Probe a target that discovery has put together from the application's settings.

The user has not written its protocol, its port or its database, so each of them may be wrong. That
must neither expose the password nor keep a healthy application down. An attempt has three steps.

**1. The protocol.** The clients of Redis and Elasticsearch send the password first. So if only a
name or a port suggests the protocol, the gate first sends a request without credentials. What the
server `Speaks` passes from one attempt to the next:

| state | the reply to this request | result | next state |
|---|---|---|---|
| `UNKNOWN` | ready, or a demand for credentials | step 2 | `AS_GUESSED` |
| `UNKNOWN` | not ready, but an option may accept that | step 2 | `AS_GUESSED` |
| `UNKNOWN` | another protocol or TLS (*) | no login, and a warning | `UNKNOWN` |
| `UNKNOWN` | MySQL's greeting | not ready | `MYSQL` |
| `UNKNOWN` | any other, or a closed port | not ready | `UNKNOWN` |
| `AS_GUESSED` | (no request) | step 2 | `AS_GUESSED` |
| `MYSQL` | (no request) | not ready | `MYSQL` |

(*) A server that ignores PostgreSQL's request, but reacts to another, counts here, too. The result
is "not ready" instead if the settings demand TLS, or an option needs the login.

A driver's string shows the protocol, but the application may turn TLS on in its code. So without
TLS, its server gets the same request. Any reply in the protocol leads to step 2. A server that
expects TLS counts as in the third row, and another protocol is "not ready".

**2. The login.** If no setting names a database, the default one need not exist. If none shows
where MongoDB has the user, it may be in the application's database, or in `admin`.

**3. After a failure.** `auto` does not wait for a certificate that it cannot verify, unless
`certificates` shows that the application would fail, too. It checks such a server without
credentials. Any other failure gets a hint that fits a target which nobody has written.

If the server requires a login that the target lacks, the verdict says why in `login_reason`. But if
the setting for the password is empty, the application fails, too, so the server is not ready.
"""

import re
from contextlib import suppress

from service_precheck.core.causes import PASSWORD_CAUSES, TLS_CAUSES, WRITE_CAUSES, Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import NO_PASSWORD
from service_precheck.core.text import listed, percent_decoded
from service_precheck.core.verdict import Verdict, ready, requires_login
from service_precheck.discovery.settings.placeholders import DEFINE_EARLIER, UNREPLACED
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect
from service_precheck.probing import login_fallback
from service_precheck.targets.handshakes import aborted_handshake_hint
from service_precheck.targets.inference import Check, Inference, NoLogin, Writes
from service_precheck.targets.options.readiness import MAX_LAG, ROLE
from service_precheck.targets.options.security import (
    CERT,
    LOGIN,
    SSLCERT,
    cert_key_option,
    wants_tls,
)
from service_precheck.targets.target import Target

from . import anonymous_probe, certificates, hints
from .anonymous_probe import Peer, Speaks
from .anonymous_targets import without_credentials
from .warnings import can_be_named, explained

# A server of another kind, or one that expects TLS, replies in one of these.
_FOREIGN = (Cause.PROTOCOL, Cause.CLOSED_EARLY, Cause.MISSING_OBJECT, Cause.REDIRECT)
# The application may have a file that the gate lacks, or may not check the certificate.
_CANNOT_VERIFY = {*TLS_CAUSES, Cause.LOCAL} - {Cause.TLS_PLAINTEXT}
# The main server works, so dropping it would only hide a wrong setting.
_OF_SETTINGS = (*PASSWORD_CAUSES, Cause.NO_SUCH_DATABASE)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return the verdict on a target with an `inference`."""
    inference = target.inference
    assert inference
    verdict = _probe(target, inference, attempt)
    if verdict.ready and verdict.login_required and inference.empty_password:
        verdict = Verdict(Cause.AUTH_REQUIRED, verdict.seen)
    if not verdict.ready:
        return _with_hint(target, inference, attempt, verdict)
    no_login = inference.no_login
    if no_login and (no_login.is_certain or verdict.login_required):
        return _unchecked(verdict, no_login)
    return verdict


def _probe(target: Target, inference: Inference, attempt: Attempt) -> Verdict:
    if inference.check is Check.ANSWER:
        return anonymous_probe.probe(target, attempt)
    verdict = None
    if inference.check is Check.PROTOCOL_THEN_LOGIN:
        verdict = _check_protocol(target, inference, attempt)
    elif inference.check is Check.REPLY_THEN_LOGIN:
        verdict = _check_reply(target, inference, attempt)
    verdict = verdict or _log_in(target, attempt)
    if not target.found_in:
        return verdict
    if verdict.login_required and inference.no_login and not verdict.ready:
        # The application may take its password from elsewhere.
        return requires_login(verdict.seen)
    is_certain = verdict.shortage or certificates.stops_application(verdict, inference)
    if verdict.cause in _CANNOT_VERIFY and not is_certain:
        return _without_certificate(target, inference, attempt, verdict)
    return verdict


def _check_protocol(target: Target, inference: Inference, attempt: Attempt) -> Verdict | None:
    """Take step 1. Return None if the server may get the credentials, or else the verdict."""
    peer = attempt.state(Peer)
    if peer.speaks is Speaks.AS_GUESSED:
        return None
    anonymous = without_credentials(target)
    reply = _ask(anonymous, attempt)
    accepts_other_protocol = not (inference.is_demanding or wants_tls(target) or _is_mysql(attempt))
    is_silent = reply.cause is Cause.NO_REPLY and not any(attempt.greetings)
    may_be_other_product = accepts_other_protocol and bool(inference.assumed_product)
    if may_be_other_product and is_silent and _reacts(target, attempt):
        return _of_other_protocol(target, ready(reply.seen))
    if accepts_other_protocol and reply.cause in _FOREIGN:
        answer = anonymous_probe.probe(anonymous, attempt)
        if not answer.ready:
            return answer
        # Behind a proxy, the right server may have started between the two connections.
        reply = _ask(anonymous, attempt)
        if reply.cause in _FOREIGN and not _is_mysql(attempt):
            return _of_other_protocol(target, answer)
    if not _shows_protocol(reply, inference):
        return reply
    peer.speaks = Speaks.AS_GUESSED
    return None


def _check_reply(target: Target, inference: Inference, attempt: Attempt) -> Verdict | None:
    """Take step 1 for a driver's string. Return None if the server may get the credentials."""
    peer = attempt.state(Peer)
    if peer.speaks is Speaks.AS_GUESSED or wants_tls(target) or not target.has_credentials():
        return None
    anonymous = without_credentials(target)
    reply = _ask(anonymous, attempt)
    if _is_mysql(attempt):
        return reply
    if not inference.is_demanding and anonymous_probe.may_expect_tls(attempt, reply):
        answer = anonymous_probe.probe(anonymous, attempt)
        if not answer.ready:
            return answer
        # Behind a proxy, the right server may have started between the two connections.
        attempt.greetings.clear()
        reply = _ask(anonymous, attempt)
        if anonymous_probe.may_expect_tls(attempt, reply):
            return _of_other_protocol(target, answer)
    if reply.cause is Cause.PROTOCOL or not anonymous_probe.has_plain_reply(attempt):
        return reply
    peer.speaks = Speaks.AS_GUESSED
    return None


def _shows_protocol(reply: Verdict, inference: Inference) -> bool:
    """Return True if only a server of the guessed kind would reply in this way."""
    # An option such as `#index=` may accept a server that is not ready as a whole.
    may_suffice = inference.is_demanding and reply.cause is Cause.NOT_READY
    return reply.ready or reply.cause in anonymous_probe.NEEDS_LOGIN or may_suffice


def _ask(anonymous: Target, attempt: Attempt) -> Verdict:
    """Probe without credentials, but only once at MySQL, which blocks clients that repeat this."""
    if not _is_mysql(attempt):
        reply = anonymous_probe.ask(anonymous, attempt)
        if not aborted_handshake_hint(anonymous, attempt.greetings):
            return reply
        attempt.state(Peer).speaks = Speaks.MYSQL
        attempt.greetings.clear()
    return Verdict(Cause.PROTOCOL, f"{anonymous.where()} answers in the protocol of MySQL")


def _is_mysql(attempt: Attempt) -> bool:
    return attempt.state(Peer).speaks is Speaks.MYSQL


def _of_other_protocol(target: Target, answer: Verdict) -> Verdict:
    reason = f"the server does not answer in plain {target.scheme.name}"
    way = f"write SCHEME://{target.where()}{LOGIN}, with its protocol and its TLS options"
    return _unchecked(answer, explained(reason, f"to log in, {way}"))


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


def _log_in(target: Target, attempt: Attempt) -> Verdict:
    """Take step 2. Return the verdict, in which a missing default database does not count."""
    try:
        return login_fallback.probe(target, attempt)
    except NotReady as error:
        verdict = error.verdict
    may_be_in_admin = _is_mongodb_host(target) and target.path != "/" and not target.query
    if verdict.cause is Cause.AUTH_REFUSED and may_be_in_admin:
        with suppress(NotReady):
            return login_fallback.probe(target.replace(path="/"), attempt)
    # RabbitMQ's database is a vhost.
    is_vhost = verdict.cause is Cause.MISSING_OBJECT and target.scheme.name in ("amqp", "amqps")
    if target.path != "/" or not (verdict.cause is Cause.NO_SUCH_DATABASE or is_vhost):
        return verdict
    if target.has(ROLE) or target.has(MAX_LAG):
        # These need a session, but any database will do.
        return _log_in(target.replace(path="/postgres"), attempt)
    if target.needs_login:
        return verdict
    if target.expects_writes and target.scheme.name == "postgresql":
        elsewhere = _log_in(target.replace(path="/postgres"), attempt)
        if elsewhere.cause is Cause.READ_ONLY:
            return elsewhere
    return ready(f"{attempt.accepted[-1]} accepts the login; no setting names a database")


def _without_certificate(
    target: Target, inference: Inference, attempt: Attempt, failure: Verdict
) -> Verdict:
    """Return the anonymous verdict on a server whose certificate the gate cannot verify."""
    way = f"write {_written(target)}#ca=PATH, or #insecure in place of #ca="
    if failure.cause is Cause.LOCAL:
        way = "give the gate access to the file"
    anonymous = without_credentials(target).without(CERT, SSLCERT, cert_key_option(target))
    answer = anonymous_probe.probe(anonymous, attempt)
    if not answer.ready:
        return answer
    session = attempt.sessions.get(target.host)
    if session and (fault := certificates.fault_in(session, target, inference.named_check)):
        return fault
    no_login = explained(failure.seen, f"to log in, {way}")
    awaited = certificates.awaiting_authority(target, failure, inference.named_check)
    return awaited or _unchecked(answer, no_login)


def _with_hint(target: Target, inference: Inference, attempt: Attempt, failure: Verdict) -> Verdict:
    """Return a failure with a hint about the application's settings, and the way out of `auto`."""
    if failure.cause in PASSWORD_CAUSES and inference.empty_password:
        hint = f"the password in {inference.empty_password} is empty; set it, or check its Secret"
        return failure.replace(hint=hint)
    if failure.cause in _OF_SETTINGS and (field := _unreplaced_field(target)):
        return failure.replace(
            hint=f"the {field} has a $(NAME) that nothing has replaced; {DEFINE_EARLIER}"
        )
    if failure.cause is Cause.TLS_PLAINTEXT and inference.tls_settings:
        names = ", ".join(inference.tls_settings)
        return failure.replace(hint=f"turn TLS on at the server, or off in {names}")
    # MongoDB's own hint is for a URL.
    if failure.cause is Cause.AUTH_REFUSED and (not failure.hint or _is_mongodb_host(target)):
        names = ", ".join(inference.settings)
        hint = f"check the credentials in {names}, and that the account exists"
        return failure.replace(hint=hint)
    if not target.found_in:
        return failure
    if not attempt.accepted:
        return hints.with_way_out(target, failure)
    # A written target ends the default, so the other servers need `auto`.
    failure = hints.with_place(failure, f"the targets auto and {_written(target)}")
    is_empty = failure.cause is Cause.MISSING_OBJECT and target.scheme.name == "postgresql"
    if (failure.cause in WRITE_CAUSES or is_empty) and target.expects_writes:
        # Each setting for the server needs its own target.
        named = [f"env({name})" for name in target.found_in if can_be_named(name)]
        way_out = listed(["auto", *(named[: hints.MAX_NAMED_SETTINGS] or [_written(target)])])
        advice = f"if the application only reads here, write the targets {way_out}"
        return hints.with_more_advice(failure, advice)
    if failure.cause in _OF_SETTINGS and target.use.writes is Writes.YES:
        return failure
    return hints.with_way_out(target, failure)


def _unreplaced_field(target: Target) -> str:
    """Return the part of the login that contains `$(NAME)`, or ""."""
    fields = {
        "user": target.login_user,
        "password": target.password.reveal(),
        "database": percent_decoded(target.path),
    }
    return next((field for field, text in fields.items() if re.search(UNREPLACED, text)), "")


def _is_mongodb_host(target: Target) -> bool:
    """Return True for `MONGO_HOST`. Unlike a URL, it does not show which database has the user."""
    is_inferred = bool(target.inference and target.inference.check is Check.PROTOCOL_THEN_LOGIN)
    return is_inferred and target.scheme.name == "mongodb"


def _unchecked(answer: Verdict, no_login: NoLogin) -> Verdict:
    """Return the verdict of a check without credentials, with the reason if it is ready."""
    if not answer.ready:
        return answer
    return answer.replace(
        login_unchecked=True, login_reason=no_login.reason, warning=no_login.warning
    )


def _written(target: Target) -> str:
    """Return the target that means the same as one of `auto`, and can take options."""
    assert target.inference
    setting = (target.inference.settings or target.found_in)[0]
    if can_be_named(setting):
        return f"env({setting})"
    return target.replace(user="", password=NO_PASSWORD).address() + LOGIN

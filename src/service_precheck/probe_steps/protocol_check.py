"""Probe a target that discovery has put together from the application's settings.

The user has not written its protocol, its port or its database, so each of them may be wrong. That
must neither expose the password nor keep a healthy application down:

- If only a name or a port suggests the protocol, the server must answer in it before it gets the
  password. If it answers in another one, or only over TLS, the check of plain `auto` applies.
- If no setting names a database, the default one need not exist. If none shows where MongoDB has
  the user, it may be in the application's database, or in `admin`.
- `auto#login` does not wait for a certificate that it cannot verify, because the application may
  trust another authority. It sends no password to such a server.
"""

import os
import re
from collections.abc import Callable
from contextlib import suppress

from service_precheck.core.causes import TLS_CAUSES, Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import NO_PASSWORD
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect
from service_precheck.targets.handshakes import aborted_handshake_hint
from service_precheck.targets.options.readiness import MAX_LAG, ROLE
from service_precheck.targets.options.security import (
    CERT,
    INSECURE,
    LOGIN,
    cert_key_option,
    wants_tls,
)
from service_precheck.targets.target import Inference, Target

from . import lenient

Probe = Callable[[Target, Attempt], Verdict]

# A server of the right kind rejects a client without credentials in one of these ways.
_NEEDS_LOGIN = (Cause.AUTH_REQUIRED, Cause.AUTH_REFUSED, Cause.FORBIDDEN)
# A server of another kind, or one that expects TLS, replies in one of these.
_FOREIGN = (Cause.PROTOCOL, Cause.CLOSED_EARLY, Cause.MISSING_OBJECT, Cause.REDIRECT)
# The application may have a file that the gate lacks, or may not check the certificate.
_CANNOT_VERIFY = {*TLS_CAUSES, Cause.LOCAL} - {Cause.TLS_PLAINTEXT}
# The member of `any(postgresql://..., mysql://...)` that has the wrong protocol reports these.
_OTHER_DATABASE = (Cause.REFUSED, Cause.NO_REPLY, Cause.PROTOCOL)
_ONE_IS_ENOUGH = (
    "the gate tries both PostgreSQL and MySQL, because no setting shows which it is; "
    "if neither answers, check that the server is running"
)
# A probe without credentials needs these options, too.
_WAY_TO_SERVER = ("attempt-timeout", "cert", "prefix", "proxy", "server-name", "srv", "unix-socket")


class _Server:
    """What earlier attempts have found out about the protocol."""

    has_shown_protocol = False
    is_mysql = False


def probe(target: Target, attempt: Attempt, log_in: Probe) -> Verdict:
    """Return the verdict on a target with an `inference`. `log_in` probes a written target."""
    inference = target.inference
    assert inference
    if inference.is_lenient:
        return _with_place_for_options(target, attempt, lenient.probe(target, attempt))
    verdict = _check_protocol(target, inference, attempt) if inference.must_show_protocol else None
    verdict = verdict or _log_in(target, attempt, log_in)
    if verdict.ready:
        return verdict
    if target.found_in and verdict.cause in _CANNOT_VERIFY and not verdict.shortage:
        way = f"write {_written(target)}#ca=PATH, or #insecure in place of #ca="
        if verdict.cause is Cause.LOCAL:
            way = "give the gate access to the file"
        anonymous = _without_login(target).without(CERT, cert_key_option(target))
        return _unchecked(lenient.probe(anonymous, attempt), attempt, verdict.seen, way)
    # MongoDB's own hint is for a URL.
    if verdict.cause is Cause.AUTH_REFUSED and (not verdict.hint or _is_mongodb_host(target)):
        names = ", ".join(inference.settings)
        return verdict.replace(
            hint=f"check the credentials in {names}, and that the account exists"
        )
    if inference.is_assumed and verdict.cause in _OTHER_DATABASE:
        return verdict.replace(hint=_ONE_IS_ENOUGH)
    if not attempt.accepted:
        return lenient.with_way_out(target, verdict)
    return _with_place_for_options(target, attempt, verdict)


def _with_place_for_options(target: Target, attempt: Attempt, verdict: Verdict) -> Verdict:
    """Return a verdict whose hint shows where its options belong, because `auto` has none."""
    if not (target.found_in and attempt.accepted):
        return verdict
    # `#ignore=` is the one option that belongs to `auto` itself.
    before_option = r"(?<=add )(?=#(?!ignore=))|(?<=with )(?=#)"
    place = f"the target {_written(target)}"
    return verdict.replace(hint=re.sub(before_option, lambda _: place, verdict.hint))


def _check_protocol(target: Target, inference: Inference, attempt: Attempt) -> Verdict | None:
    """Return None once the server has answered in the target's protocol, or else a verdict."""
    server = attempt.state(_Server)
    if server.has_shown_protocol:
        return None
    anonymous = _without_login(target)
    verdict = _ask(anonymous, attempt)
    if not (inference.is_demanding or wants_tls(target) or server.is_mysql):
        reason = f"the server does not answer in plain {target.scheme.name}"
        way = f"write SCHEME://{target.where()}{LOGIN}, with its protocol and its TLS options"
        is_silent = verdict.cause is Cause.NO_REPLY and not any(attempt.greetings)
        if inference.is_assumed and is_silent and _reacts(target, attempt):
            return _unchecked(ready(verdict.seen), attempt, reason, way)
        if verdict.cause in _FOREIGN:
            answer = lenient.probe(anonymous, attempt)
            if not answer.ready:
                return answer
            # Behind a proxy, the right server may have started between the two connections.
            verdict = _ask(anonymous, attempt)
            if verdict.cause in _FOREIGN and not server.is_mysql:
                return _unchecked(answer, attempt, reason, way)
    # An option such as `#index=` may accept a server that is not ready as a whole.
    may_suffice = inference.is_demanding and verdict.cause is Cause.NOT_READY
    server.has_shown_protocol = verdict.ready or verdict.cause in _NEEDS_LOGIN or may_suffice
    return None if server.has_shown_protocol else verdict


def _ask(anonymous: Target, attempt: Attempt) -> Verdict:
    """Probe without credentials, but only once at MySQL, which blocks clients that repeat this."""
    server = attempt.state(_Server)
    if not server.is_mysql:
        verdict = lenient.ask(anonymous, attempt)
        server.is_mysql = bool(aborted_handshake_hint(anonymous, attempt.greetings))
        if not server.is_mysql:
            return verdict
        attempt.greetings.clear()
    return Verdict(Cause.PROTOCOL, f"{anonymous.where()} answers in the protocol of MySQL")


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


def _log_in(target: Target, attempt: Attempt, log_in: Probe) -> Verdict:
    """Return the verdict of the login, in which a missing default database does not count."""
    try:
        return log_in(target, attempt)
    except NotReady as error:
        verdict = error.verdict
    may_be_in_admin = _is_mongodb_host(target) and target.path != "/" and not target.query
    if verdict.cause is Cause.AUTH_REFUSED and may_be_in_admin:
        with suppress(NotReady):
            return log_in(target.replace(path="/"), attempt)
    # RabbitMQ's database is a vhost.
    is_vhost = verdict.cause is Cause.MISSING_OBJECT and target.scheme.name in ("amqp", "amqps")
    if target.path != "/" or not (verdict.cause is Cause.NO_SUCH_DATABASE or is_vhost):
        return verdict
    if target.has(ROLE) or target.has(MAX_LAG):
        # These need a session, but any database will do.
        return _log_in(target.replace(path="/postgres"), attempt, log_in)
    if target.needs_login:
        return verdict
    return ready(f"{attempt.accepted[-1]} accepts the login; no setting names a database")


def _is_mongodb_host(target: Target) -> bool:
    """Return True for `MONGO_HOST`. Unlike a URL, it does not show which database has the user."""
    is_inferred = bool(target.inference and target.inference.must_show_protocol)
    return is_inferred and target.scheme.name == "mongodb"


def _without_login(target: Target) -> Target:
    """Return the target of plain `auto` for the same server."""
    kept = (*_WAY_TO_SERVER, cert_key_option(target).name)
    given = tuple(pair for pair in target.given if pair[0] in kept)
    anonymous = Target(
        target.scheme,
        host=target.host,
        port=target.port,
        more=target.more,
        path="/",
        given=given,
        found_in=target.found_in,
    )
    return anonymous.with_default(INSECURE, wants_tls(target))


def _unchecked(answer: Verdict, attempt: Attempt, reason: str, way: str) -> Verdict:
    """Return the verdict of a check without credentials. If it is ready, warn once."""
    if not answer.ready:
        return answer
    attempt.note(f"the gate does not log in, because {reason}; to log in, {way}")
    seen = f"{attempt.accepted[-1]} answers; the login was not checked: {reason}"
    return answer.replace(seen=seen, login_unchecked=True)


def _written(target: Target) -> str:
    """Return the target that means the same as one of `auto`, and can take options."""
    assert target.inference
    setting = (target.inference.settings or target.found_in)[0]
    if setting in os.environ:
        return f"env({setting})"
    return target.replace(user="", password=NO_PASSWORD).address() + LOGIN

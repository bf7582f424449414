"""Take the steps of a plan.

The user has not written the target's protocol, its port or its database, so each of them may be
wrong. That must neither expose the password nor keep a healthy application down.

The first step that returns a verdict ends the usual steps. Each later step is for some causes, and
may replace a verdict that has one of them.
"""

from service_precheck.auto.advice import written_form
from service_precheck.auto.plan import Plan, Step, explained
from service_precheck.core.causes import TLS_CAUSES, WRITE_CAUSES, Cause
from service_precheck.core.errors import NotReady, cannot_log_in
from service_precheck.core.verdict import Verdict, ready, requires_login
from service_precheck.net.attempt import Attempt
from service_precheck.probing import login_fallback, sslcert
from service_precheck.targets.options.readiness import MAX_LAG, ROLE
from service_precheck.targets.options.security import CERT, SSLCERT, cert_key_option
from service_precheck.targets.requirements import ABOUT_WRITES
from service_precheck.targets.target import Target

from . import anonymous, certificates, confirmation
from .anonymous_targets import without_credentials
from .hints import with_hint

# The application may have a file that the gate lacks, or may not check the certificate.
_CANNOT_VERIFY = {*TLS_CAUSES, Cause.LOCAL} - {Cause.TLS_PLAINTEXT}
# These follow only a login, because an earlier step may have withheld the password.
_FURTHER_LOGINS = (Step.LOG_IN_AT_ADMIN, Step.ACCEPT_LOGIN)


def probe(target: Target, plan: Plan, attempt: Attempt) -> Verdict:
    """Return the verdict after the steps, with a hint or a warning about the settings."""
    verdict = _take_steps(target, plan, attempt)
    no_login = plan.no_login
    if verdict.login_required and no_login and target.found_in and not verdict.ready:
        # The application may take its password from elsewhere.
        verdict = requires_login(verdict.seen)
    if verdict.ready and verdict.login_required and plan.empty_password:
        verdict = Verdict(Cause.AUTH_REQUIRED, verdict.seen)
    if not verdict.ready:
        return with_hint(target, plan, attempt, verdict)
    if no_login and (no_login.is_certain or verdict.login_required):
        return anonymous.unchecked(verdict, no_login)
    return verdict


def _take_steps(target: Target, plan: Plan, attempt: Attempt) -> Verdict:
    verdict, has_logged_in = None, False
    for step in plan.steps:
        if verdict is None:
            verdict, has_logged_in = _usual(step, target, plan, attempt), step is Step.LOG_IN
        elif not verdict.ready and (has_logged_in or step not in _FURTHER_LOGINS):
            verdict = _after_failure(step, target, plan, attempt, verdict) or verdict
    assert verdict
    return verdict


def _usual(step: Step, target: Target, plan: Plan, attempt: Attempt) -> Verdict | None:
    """Return a verdict, or None if the server may get the credentials."""
    try:
        match step:
            case Step.ANSWER:
                return anonymous.probe(target, attempt)
            case Step.CONFIRM_PROTOCOL | Step.CONFIRM_PLAIN_TEXT:
                return confirmation.objection(target, plan, attempt)
            case Step.FIND_SSLCERT if sslcert.is_missing(path := target[SSLCERT]):
                return login_fallback.without_login(target, attempt, _missing_file(path))
            case Step.LOG_IN:
                return login_fallback.probe(target, attempt)
    except NotReady as error:
        return error.verdict
    return None


def _missing_file(path: str) -> Verdict:
    seen = f"{path} does not exist here, but the application may use it to check the server"
    return cannot_log_in(seen, "give the gate that file, or add #ca=PATH").verdict


def _after_failure(
    step: Step, target: Target, plan: Plan, attempt: Attempt, failure: Verdict
) -> Verdict | None:
    """Return the verdict that replaces a failure, or None."""
    # RabbitMQ's database is a vhost.
    is_broker = target.scheme.protocol == "amqp"
    no_database = Cause.MISSING_OBJECT if is_broker else Cause.NO_SUCH_DATABASE
    match step:
        case Step.LOG_IN_AT_ADMIN if failure.cause is Cause.AUTH_REFUSED:
            verdict = _log_in_at("/", target, attempt)
            return verdict if verdict.ready else None
        case Step.ACCEPT_LOGIN if failure.cause is no_database:
            return _without_database(target, attempt)
        case Step.ANSWER_UNVERIFIED if failure.cause in _CANNOT_VERIFY:
            is_certain = failure.shortage or certificates.stops_application(
                failure, plan.verification
            )
            return None if is_certain else _without_certificate(target, plan, attempt, failure)
        case Step.CHECK_REST if failure.cause in WRITE_CAUSES and not failure.client_may_fix:
            # The gate may go on without writes, but a probe may have asked for them before the
            # user's options. Only the question about a full server always comes last.
            reading = target.replace(must=target.must - ABOUT_WRITES)
            rest = _take_steps(reading, plan._replace(steps=plan.steps[:-1]), attempt)
            return None if rest.ready else rest
    return None


def _log_in_at(path: str, target: Target, attempt: Attempt) -> Verdict:
    try:
        return login_fallback.probe(target.replace(path=path), attempt)
    except NotReady as error:
        return error.verdict


def _without_database(target: Target, attempt: Attempt) -> Verdict | None:
    """Return the verdict on a server that accepts the login, but lacks the default database."""
    if target.has(ROLE) or target.has(MAX_LAG):
        # These need a session, but any database will do.
        return _log_in_at("/postgres", target, attempt)
    if target.needs_login:
        return None
    if target.expects_writes and target.scheme.name == "postgresql":
        elsewhere = _log_in_at("/postgres", target, attempt)
        if elsewhere.cause is Cause.READ_ONLY:
            return elsewhere
    return ready(f"{attempt.accepted[-1]} accepts the login; no setting names a database")


def _without_certificate(target: Target, plan: Plan, attempt: Attempt, failure: Verdict) -> Verdict:
    """Return the anonymous verdict on a server whose certificate the gate cannot verify."""
    way = f"write {written_form(target)}#ca=PATH, or #insecure in place of #ca="
    if failure.cause is Cause.LOCAL:
        way = "give the gate access to the file"
    stranger = without_credentials(target).without(CERT, SSLCERT, cert_key_option(target))
    answer = anonymous.probe(stranger, attempt)
    if not answer.ready:
        return answer
    session = attempt.sessions.get(target.host)
    if session and (fault := certificates.fault_in(session, target, plan.verification.mode)):
        return fault
    awaited = certificates.awaiting_authority(target, failure, plan.verification)
    return awaited or anonymous.unchecked(answer, explained(failure.seen, f"to log in, {way}"))

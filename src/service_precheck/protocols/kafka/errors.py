"""Explain the errors of Kafka brokers, each with a cause and, if possible, a hint."""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable

from . import messages
from .client import ServerError
from .messages import ErrorCode
from .options import BEARER

_LOOPBACK = ("localhost", "127.0.0.1", "::1")
_ADVERTISE = "set advertised.listeners to an address that clients can reach"
# A cluster still lists a broker for some seconds after the broker has stopped.
_IF_RUNNING = f"if this broker is running, {_ADVERTISE}"
# With these causes, the problem is the login, a certificate or the gate's own machine.
_NOT_THE_ADDRESS = (
    Cause.AUTH_REFUSED,
    Cause.UNSUPPORTED,
    Cause.TLS_EXPIRED,
    Cause.TLS_UNTRUSTED,
    Cause.TLS_CLIENT_CERT,
    Cause.LOCAL,
)


def explain(error: ServerError, mechanism: str) -> NotReady:
    """Return the exception for an error that makes the connection to a broker useless."""
    if error.code == ErrorCode.SASL_AUTHENTICATION_FAILED:
        others = " or ".join(f"#mechanism={name}" for name in error.mechanisms)
        # The account may exist only for another login mechanism.
        hint = f"if the account is for another mechanism, add {others}" if others else ""
        if mechanism == BEARER:
            hint = "check the token's expiry, issuer and audience; the broker logs the reason"
        return blocked(Cause.AUTH_REFUSED, f"{error.peer} refused the login: {error}", hint)
    cause = Cause.UNSUPPORTED if error.code == ErrorCode.UNSUPPORTED_VERSION else Cause.PROTOCOL
    return blocked(cause, f"{error.peer} returned {error} for {error.api}")


def explain_topic(peer: str, code: int, subject: str) -> NotReady:
    """Return the exception for an error of the topic or partition that `subject` names."""
    cause, hint = Cause.PROTOCOL, ""
    if code in messages.NO_LEADER:
        cause = Cause.NO_LEADER
    elif code in messages.FORBIDDEN:
        cause, hint = Cause.FORBIDDEN, "grant the user Describe on the topic"
    return blocked(cause, f"{peer} returned {messages.error_name(code)} for {subject}", hint)


def explain_advertised(advertised: str, host: str, first_host: str, error: NotReady) -> NotReady:
    """Return the exception for a broker that does not answer at its advertised `host`.

    `advertised` is the beginning of the message, which names the broker and its advertised address.
    `first_host` is the host through which the probe found this broker.
    """
    verdict = error.verdict
    # The first broker works with the target's TLS options. So replace any hint to remove them.
    if verdict.cause in _NOT_THE_ADDRESS:
        hint = verdict.hint
    elif host in _LOOPBACK and first_host not in _LOOPBACK:
        hint = f"{_ADVERTISE}: {printable(host)} is the client's own machine"
    elif verdict.cause == Cause.TLS_NAME:
        # #server-name= does not apply to this broker.
        hint = (
            f"issue a certificate with the SAN {printable(host)}, or advertise a name from the "
            "certificate"
        )
    elif verdict.cause == Cause.NO_REPLY:
        hint = f"check whether this broker is frozen or overloaded; if it is not, {_ADVERTISE}"
    elif verdict.cause == Cause.TLS_PLAINTEXT:
        hint = "advertise the port of a listener that uses TLS"
    elif verdict.cause == Cause.CLOSED_EARLY:
        hint = _IF_RUNNING
    elif verdict.cause in (Cause.REFUSED, Cause.UNREACHABLE, Cause.CONNECT_TIMEOUT):
        hint = verdict.hint or _IF_RUNNING
    else:
        hint = verdict.hint or _ADVERTISE
    return NotReady(verdict.replace(seen=f"{advertised}, but {verdict.seen}", hint=hint))

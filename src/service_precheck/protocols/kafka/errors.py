"""Explain the errors of Kafka brokers, each with a cause and, if possible, a hint."""

from __future__ import annotations

from ...errors import NotReady, blocked
from ...model import printable
from . import messages

TYPE_CHECKING = False
if TYPE_CHECKING:
    from .client import ServerError

_LOOPBACK = ("localhost", "127.0.0.1", "::1")
_ADVERTISE = "set advertised.listeners to an address that clients can reach"
# A cluster still lists a broker for some seconds after the broker has stopped.
_IF_RUNNING = f"if this broker is running, {_ADVERTISE}"
# With these causes, the problem is the login, a certificate or the gate's own machine.
_NOT_THE_ADDRESS = (
    "auth-refused",
    "unsupported",
    "tls-expired",
    "tls-untrusted",
    "tls-client-cert",
    "local",
)


def explain(error: ServerError) -> NotReady:
    """Return the exception for an error that makes the connection to a broker useless."""
    if error.code == messages.SASL_AUTHENTICATION_FAILED:
        others = " or ".join(f"#mechanism={name}" for name in error.mechanisms)
        # The account may exist only for another login mechanism.
        hint = f"if the account is for another mechanism, add {others}" if others else ""
        return blocked("auth-refused", f"{error.peer} refused the login: {error}", hint)
    cause = "unsupported" if error.code == messages.UNSUPPORTED_VERSION else "protocol"
    return blocked(cause, f"{error.peer} returned {error} for {error.api}")


def explain_topic(peer: str, code: int, subject: str) -> NotReady:
    """Return the exception for an error of the topic or partition that `subject` names."""
    cause, hint = "protocol", ""
    if code in messages.NO_LEADER:
        cause = "no-leader"
    elif code in messages.FORBIDDEN:
        cause, hint = "forbidden", "grant the user Describe on the topic"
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
    elif verdict.cause == "tls-name":
        # #server-name= does not apply to this broker.
        hint = f"issue a certificate with the SAN {printable(host)}, or advertise a name from the certificate"
    elif verdict.cause == "no-reply":
        hint = f"check whether this broker is frozen or overloaded; if it is not, {_ADVERTISE}"
    elif verdict.cause == "tls-plaintext":
        hint = "advertise the port of a listener that uses TLS"
    elif verdict.cause == "closed-early":
        hint = _IF_RUNNING
    elif verdict.cause in ("refused", "unreachable", "connect-timeout"):
        hint = verdict.hint or _IF_RUNNING
    else:
        hint = verdict.hint or _ADVERTISE
    return NotReady(verdict.replace(seen=f"{advertised}, but {verdict.seen}", hint=hint))

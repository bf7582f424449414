"""What the gate's causes show about a connection. None stands for a program that reports none."""

from service_precheck.core.causes import Cause

NO_DNS = {Cause.RESOLVER_FAILURE, Cause.RESOLVER_TIMEOUT}
# The name has not resolved.
NO_NAME = NO_DNS | {Cause.NAME_NOT_FOUND, Cause.NO_ADDRESSES, Cause.AMBIGUOUS_NAME, Cause.WILDCARD}
# The attempt would fail even if the dependency were ready.
IN_OWN_CONTAINER = {Cause.LOCAL, Cause.MESH}
# No server has accepted the connection.
NO_CONNECTION = {Cause.CONNECT_TIMEOUT, Cause.REFUSED, Cause.UNREACHABLE}
# The server needs more of its pods.
TOO_FEW_PODS = {Cause.TOO_FEW, Cause.NO_LEADER, Cause.NO_QUORUM}
# The server itself reports a problem. With all other causes, the target may be wrong.
OF_SERVER = {
    Cause.ALARM,
    Cause.NO_LEADER,
    Cause.NO_QUORUM,
    Cause.NOT_READY,
    Cause.OVERLOADED,
    Cause.READ_ONLY,
    Cause.STARTING,
    Cause.UNEXPECTED_BODY,
    Cause.UNEXPECTED_STATUS,
}
# A web server has answered, but its next version may answer differently.
WRONG_ANSWERS = {
    Cause.AUTH_REQUIRED,
    Cause.FORBIDDEN,
    Cause.MISSING_OBJECT,
    Cause.REDIRECT,
    Cause.UNEXPECTED_BODY,
    Cause.UNEXPECTED_STATUS,
}

_MEANINGS = {
    Cause.NAME_NOT_FOUND: "does not resolve",
    Cause.NO_ADDRESSES: "has no address",
    Cause.RESOLVER_FAILURE: "does not resolve",
    Cause.RESOLVER_TIMEOUT: "does not resolve",
    Cause.REFUSED: "refuses connections",
    Cause.UNREACHABLE: "cannot be reached",
    Cause.CONNECT_TIMEOUT: "does not answer",
    Cause.NO_REPLY: "does not answer",
    Cause.PROTOCOL: "uses a different protocol",
    Cause.TLS_EXPIRED: "has an expired certificate",
    Cause.TLS_NAME: "has a certificate for another name",
    Cause.TLS_UNTRUSTED: "has a certificate that the gate does not trust",
    Cause.UNEXPECTED_STATUS: "returns the wrong status",
    Cause.UNEXPECTED_BODY: "returns the wrong content",
    Cause.STARTING: "is starting",
    Cause.READ_ONLY: "accepts no writes",
    Cause.NO_LEADER: "has no leader",
    Cause.NO_QUORUM: "has no quorum",
    Cause.AUTH_REQUIRED: "requires credentials",
    Cause.AUTH_REFUSED: "rejects the credentials",
    Cause.FORBIDDEN: "denies access",
    Cause.REDIRECT: "sends a redirect that the gate does not follow",
    Cause.NO_SUCH_DATABASE: "does not have the database",
    Cause.MISSING_OBJECT: "lacks something that the gate asks for",
    Cause.MIGRATION_PENDING: "lacks a migration",
    Cause.MIGRATION_FAILED: "has a failed migration",
    Cause.FAILED: "has failed",
    Cause.LOCAL: "cannot be checked from the gate's container",
    Cause.MESH: "cannot be reached without the proxy of the service mesh",
}


def meaning(cause: Cause | None) -> str:
    """Return the words that follow the name of a target in a sentence."""
    if cause is None:
        return "does not seem to be ready"
    return _MEANINGS.get(cause, "is not ready")


def has_resolved(cause: Cause | None) -> bool:
    """Return True if a cause shows that the host name has resolved."""
    return cause is not None and cause not in NO_NAME


def has_connected(cause: Cause | None) -> bool:
    """Return True if a cause rules out a failed look-up and a failed connection."""
    return has_resolved(cause) and cause not in NO_CONNECTION

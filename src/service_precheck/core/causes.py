"""The reasons why a dependency is not ready. The module `remedies` explains each of them."""

from enum import StrEnum


class Cause(StrEnum):
    """A reason why a dependency is not ready. Text, JSON and metrics all show its value."""

    NAME_NOT_FOUND = "name-not-found"
    NO_ADDRESSES = "no-addresses"
    RESOLVER_FAILURE = "resolver-failure"
    RESOLVER_TIMEOUT = "resolver-timeout"
    WILDCARD = "wildcard"
    AMBIGUOUS_NAME = "ambiguous-name"
    REFUSED = "refused"
    MESH = "mesh"
    UNREACHABLE = "unreachable"
    CONNECT_TIMEOUT = "connect-timeout"
    CLOSED_EARLY = "closed-early"
    NO_REPLY = "no-reply"
    PROTOCOL = "protocol"
    TLS_EXPIRED = "tls-expired"
    TLS_NAME = "tls-name"
    TLS_UNTRUSTED = "tls-untrusted"
    TLS_CLIENT_CERT = "tls-client-cert"
    TLS_PLAINTEXT = "tls-plaintext"
    UNEXPECTED_STATUS = "unexpected-status"
    UNEXPECTED_BODY = "unexpected-body"
    REDIRECT = "redirect"
    STARTING = "starting"
    READ_ONLY = "read-only"
    REPLICA_LAG = "replica-lag"
    NO_LEADER = "no-leader"
    NO_QUORUM = "no-quorum"
    OVERLOADED = "overloaded"
    ALARM = "alarm"
    AUTH_REQUIRED = "auth-required"
    AUTH_REFUSED = "auth-refused"
    NO_SUCH_DATABASE = "no-such-database"
    MISSING_OBJECT = "missing-object"
    MIGRATION_PENDING = "migration-pending"
    MIGRATION_FAILED = "migration-failed"
    NOT_READY = "not-ready"
    FAILED = "failed"
    FORBIDDEN = "forbidden"
    TOO_FEW = "too-few"
    LOST = "lost"
    UNSUPPORTED = "unsupported"
    LOCAL = "local"


# An attempt with one of these causes cost nobody anything. NAME_NOT_FOUND costs a DNS query.
NOT_REACHED = frozenset((Cause.REFUSED, Cause.MESH, Cause.UNREACHABLE, Cause.CONNECT_TIMEOUT))
# The host has no usable address.
LOOKUP_CAUSES = frozenset(
    (
        *(Cause.NAME_NOT_FOUND, Cause.NO_ADDRESSES, Cause.RESOLVER_FAILURE),
        *(Cause.RESOLVER_TIMEOUT, Cause.WILDCARD, Cause.AMBIGUOUS_NAME),
    )
)
TLS_CAUSES = frozenset(cause for cause in Cause if cause.name.startswith("TLS_"))
# The server has refused the credentials, or requires some.
PASSWORD_CAUSES = frozenset((Cause.AUTH_REFUSED, Cause.AUTH_REQUIRED))
# The server answers, but rejects writes.
WRITE_CAUSES = (Cause.READ_ONLY, Cause.ALARM)
# The first step for a frequent cause, if the probe has no hint. Each fits every target.
FIRST_STEPS = {
    Cause.NAME_NOT_FOUND: "check the name, and that the server is running",
    Cause.REFUSED: "check that the server is running, and read its log",
    Cause.CONNECT_TIMEOUT: "check that the server is running, and that no firewall is in the way",
    Cause.NO_REPLY: "check whether the server is frozen or overloaded",
    Cause.READ_ONLY: "check that this is the primary, and that nothing has made it read-only",
    Cause.AUTH_REFUSED: "check that the account exists, and has these credentials",
}

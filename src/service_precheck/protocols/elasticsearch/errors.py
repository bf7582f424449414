"""Explain errors that Elasticsearch or OpenSearch returns."""

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.net import http1

from .client import ServerError, nested, text

MAX_SHOWN_CHARACTERS = 200
# Wait this many seconds after a request without credentials. OpenSearch counts such a request as a
# failed login, and may block the client's address after several of them.
RETRY_WITHOUT_LOGIN_SECONDS = 30.0


def explain(error: ServerError, *, logged_in: bool, has_prefix: bool = False) -> NotReady:
    """Return the exception for an error that the server returned."""
    kind, message = _message(error)
    seen = f"{error.seen}: {message}" if message else error.seen
    status = error.response.status
    cause = http1.cause_of(status, logged_in=logged_in)
    if cause == Cause.AUTH_REQUIRED:
        hint = "log in with #user= and #password-file=, or with #api-key-file= or #token-file="
        return blocked(cause, seen, hint, RETRY_WITHOUT_LOGIN_SECONDS)
    if cause == Cause.AUTH_REFUSED:
        # By default, OpenSearch sends this text only to an address that it blocks.
        hint = "check the password; OpenSearch blocks an address for a while after failed logins"
        return blocked(cause, seen, hint if "finally failed" in message else "")
    if status == 403 and kind == "cluster_block_exception":
        return blocked(Cause.READ_ONLY, seen)
    if cause == Cause.FORBIDDEN:
        return blocked(cause, seen, _grant(error.path, message))
    if status == 503 and "not_discovered" in kind:
        hint = "check that most master-eligible nodes are running and can reach each other"
        return blocked(Cause.NO_LEADER, seen, hint)
    if status == 503 and ("not recovered" in message or "not initialized" in message):
        hint = "if this lasts, load the security configuration with `securityadmin.sh`"
        return blocked(Cause.STARTING, seen, hint if "Security not initialized" in message else "")
    if cause or status >= 500:
        hint = "check the service behind the proxy" if status in (502, 504) else ""
        return error.response.blocked(cause or Cause.NOT_READY, seen, hint)
    if has_prefix:
        hint = "#prefix= must be the root of the API; for an index, write #index=NAME"
        return blocked(Cause.PROTOCOL, seen, hint)
    return blocked(Cause.PROTOCOL, f"{seen}, which is not a reply of Elasticsearch")


def lacks_privilege(error: ServerError) -> bool:
    """Return True if the server itself, and not a proxy, forbids a request to a known user."""
    kind, _ = _message(error)
    return error.response.status == 403 and kind == "security_exception"


def _grant(path: str, message: str) -> str:
    """Return the hint for a request that the user may not send."""
    if path.endswith("/_alias"):
        return (
            "to let #writable find the write index, grant the user `view_index_metadata` "
            "(Elasticsearch) or `indices:admin/aliases/get` (OpenSearch) on the alias"
        )
    if message.startswith("security_exception: no permissions for"):
        return "give one of the user's roles the cluster permission `cluster_monitor`"
    return "grant the user the cluster privilege `monitor`"


def _message(error: ServerError) -> tuple[str, str]:
    """Return the type and the message of the server's exception, or the reply's first line."""
    if exception := nested(error.error, "error"):
        kind, reason = text(exception, "type"), text(exception, "reason")
        return kind, printable(": ".join(filter(None, (kind, reason))), MAX_SHOWN_CHARACTERS)
    if error.error is not None:
        return "", printable(text(error.error, "error"), MAX_SHOWN_CHARACTERS)
    return "", http1.first_line(error.body[: MAX_SHOWN_CHARACTERS * 4])

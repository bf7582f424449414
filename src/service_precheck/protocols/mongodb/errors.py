"""Explain the errors of MongoDB, each with a cause.

The codes are those of MongoDB's `error_codes.yml`.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable

from .client import ServerError

_BAD_VALUE, _UNAUTHORIZED = 2, 13
_CAUSES = {
    1: Cause.NOT_READY,
    11: Cause.AUTH_REFUSED,
    18: Cause.AUTH_REFUSED,
    # MongoDB Atlas uses this code for a refused login.
    8000: Cause.AUTH_REFUSED,
    334: Cause.UNSUPPORTED,
    # The server requires an API version (requireApiVersion).
    498870: Cause.UNSUPPORTED,
    91: Cause.NOT_READY,
    94: Cause.NOT_READY,
    11600: Cause.NOT_READY,
    11602: Cause.STARTING,
    13436: Cause.STARTING,
    189: Cause.NO_LEADER,
    10107: Cause.NO_LEADER,
    13435: Cause.NO_LEADER,
    462: Cause.OVERLOADED,
}


def explain(error: ServerError, peer: str, source: str) -> NotReady:
    """Return the exception for a command that failed.

    `source` is the database that contains the user, or an empty text if the target has no login.
    """
    # The probe sends `hello` before it logs in, so the login did not cause this error.
    if error.command in ("hello", "isMaster"):
        source = ""
    if error.code == _UNAUTHORIZED:
        cause = Cause.FORBIDDEN if source else Cause.AUTH_REQUIRED
    elif error.code == _BAD_VALUE and source:
        cause = Cause.UNSUPPORTED
    else:
        cause = _CAUSES.get(error.code, Cause.PROTOCOL)
    if cause != Cause.AUTH_REFUSED:
        return blocked(cause, f"{peer} answered {error.command} with {error}")
    hint = ""
    # $external stands for LDAP. Its users cannot be in another database.
    if source not in ("", "$external"):
        other = "DATABASE" if source == "admin" else "admin"
        hint = (
            f"if the user is not in the database {printable(source, 60)}, add ?authSource={other}"
        )
    return blocked(cause, f"{peer} refused the login: {error}", hint)

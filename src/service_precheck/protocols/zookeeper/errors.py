"""Explain the errors that ZooKeeper returns for a znode or a login."""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable

from .client import ErrorCode, ServerError


def explain(error: ServerError, peer: str, path: str, user: str) -> NotReady:
    """Return the exception for a request that failed.

    `path` is the znode that the target names, and `user` is the name in the login. Both may be
    empty.
    """
    path, user = printable(path), printable(user)
    if error.code == ErrorCode.NoNode:
        return blocked(Cause.MISSING_OBJECT, f"{peer} has no znode {path}: {error}")
    if error.code == ErrorCode.ThrottledOp:
        return blocked(Cause.OVERLOADED, f"{peer} is throttling requests: {error}")
    if error.code == ErrorCode.NoAuth and user:
        return blocked(
            Cause.AUTH_REFUSED,
            f"{peer} does not allow {user} to read {path}: {error}",
            f"check the password, and that the ACL of the znode grants {user} the permission r "
            "(read)",
        )
    if error.code == ErrorCode.SessionClosedRequireSaslAuth and user:
        return blocked(
            Cause.UNSUPPORTED,
            f"{peer} requires a login method other than digest: {error}",
            "remove the user and the path: the gate does not support SASL",
        )
    if error.code in (ErrorCode.NoAuth, ErrorCode.SessionClosedRequireSaslAuth):
        hint = "add #user=NAME and #password-file=PATH"
        return blocked(
            Cause.AUTH_REQUIRED, f"{peer} requires a login to check {path}: {error}", hint
        )
    if error.code == ErrorCode.AuthFailed:
        return blocked(Cause.AUTH_REFUSED, f"{peer} refused the login: {error}")
    request = f"the request for {path}" if path else "the login"
    return blocked(Cause.PROTOCOL, f"{peer} answered {request} with {error}")

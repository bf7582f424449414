"""Explain why a call of the health service failed."""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.net.grpc import Status, StatusError


def explain(error: StatusError, subject: str, *, logged_in: bool) -> NotReady:
    """Return the exception for a call that returned another status than OK.

    `subject` describes what the call was about: one service, or the whole server.
    """
    verdict = error.verdict
    if error.code == Status.NOT_FOUND:
        seen = f"{verdict.seen}: its health service does not know {subject}"
        # The server may still be starting, so this does not prove that the service is gone.
        return NotReady(verdict.replace(seen=seen, inconclusive=True))
    # An error that comes from a proxy already has a hint. It proves nothing about the health
    # service.
    if error.code == Status.UNIMPLEMENTED and not verdict.hint:
        seen = f"{verdict.seen}: it has no health service (grpc.health.v1)"
        hint = (
            "check only the port with tcp:// or tls://, or run the service's own client with "
            "exec://"
        )
        return NotReady(verdict.replace(seen=seen, hint=hint))
    return explain_login(error, logged_in=logged_in)


def explain_login(error: StatusError, *, logged_in: bool) -> NotReady:
    """Return the exception for a call that failed, perhaps because of the login."""
    verdict = error.verdict
    if error.code == Status.UNAUTHENTICATED and logged_in:
        return NotReady(verdict.replace(cause=Cause.AUTH_REFUSED))
    if error.code == Status.UNAUTHENTICATED:
        return NotReady(verdict.replace(hint="log in with #token-file= or #metadata-file="))
    return error

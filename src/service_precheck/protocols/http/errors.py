"""Explain an unexpected HTTP status with a cause and the first line of the page."""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.net import http1
from service_precheck.net.http1 import Response
from service_precheck.net.stream import Stream
from service_precheck.system import clock

from .options import Spec

# To find the first line of a page, read at most this many bytes, for at most this many seconds.
MAX_PAGE_BYTES = 2048
READ_TIMEOUT_SECONDS = 0.25

# nginx, Go, Apache and Tomcat return these phrases if a request on their TLS port is not encrypted.
_PLAIN_TO_TLS = (
    b"plain http request was sent to https port",
    b"http request to an https server",
    b"speaking plain http to an ssl-enabled server port",
    b"combination of host and port requires tls",
)
_BEHIND_PROXY = "a proxy replied; check the service behind it"
_HINTS = {502: _BEHIND_PROXY, 504: _BEHIND_PROXY}


def explain(
    stream: Stream, response: Response, request: str, spec: Spec, logged_in: bool
) -> NotReady:
    """Return the exception for a response with an unexpected status."""
    stream.deadline = min(stream.deadline, clock.monotonic() + READ_TIMEOUT_SECONDS)
    start = response.read_start(MAX_PAGE_BYTES)
    line = http1.first_line(start)
    seen = f"{request} returned {response}{line and f' ({line})'}"
    if response.status == 400 and any(mark in start.lower() for mark in _PLAIN_TO_TLS):
        return blocked(Cause.PROTOCOL, f"{stream.peer} requires TLS: {seen}", spec.tls_hint)
    cause = http1.cause_of(response.status, logged_in=logged_in)
    if cause == Cause.AUTH_REFUSED:
        return blocked(cause, f"{seen}: the server refused the credentials")
    if cause == Cause.AUTH_REQUIRED:
        scheme = printable(response.header("www-authenticate").partition(" ")[0], 40)
        required = f": the server requires a login ({scheme})" if scheme else ""
        hint = "log in with #user= and #password-file= (Basic), or with #token-file= (Bearer)"
        return blocked(cause, f"{seen}{required}", hint)
    if cause == Cause.FORBIDDEN:
        return blocked(cause, seen)
    seen = f"{seen}, expected {spec.expected_statuses()}"
    if response.status in (404, 410):
        return blocked(Cause.MISSING_OBJECT, seen, "check the path")
    if cause:
        return response.blocked(cause, seen)
    return blocked(Cause.UNEXPECTED_STATUS, seen, _HINTS.get(response.status, ""))

"""Send one request, on a new connection, to a service that speaks HTTP/1.1."""

from collections.abc import Iterable

from service_precheck.core.causes import Cause
from service_precheck.net import http1
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.targets.options.security import wants_tls
from service_precheck.targets.target import Target

from .connections import connect


def fetch(
    target: Target,
    attempt: Attempt,
    method: str,
    path: str,
    headers: Iterable[tuple[str, str]],
    tls_hint: str,
    max_bytes: int = 65_536,
) -> tuple[http1.Response, bytes, bool]:
    """Return the response, the start of its body, and whether that is all. Raises NotReady."""
    tls = wants_tls(target)
    location = http1.Location("https" if tls else "http", target.host, target.port or 0, path)
    with connect(target, attempt, alpn="http/1.1") as stream:
        with amending(Cause.CLOSED_EARLY, when=not tls, hint=tls_hint):
            response = http1.request(stream, method, path, (*location.headers, *headers), tls_hint)
            return response, *response.read_body(max_bytes)

"""HTTP and HTTPS: check that an endpoint returns an expected status and expected content.

See RFC 9110 and RFC 9112 (HTTP/1.1). An attempt sends one request, and another one for each
redirect that it follows. Each request has its own connection with `Connection: close`. It costs the
server as much as any other request for the URL.

The probe sends credentials (headers, body, user, token and client certificate) only to the origin
that the target names, even if a redirect leads to another one.
"""

import shlex

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net import http1
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.net.http1 import Location, Response
from service_precheck.net.location import follow
from service_precheck.net.stream import Stream
from service_precheck.net.tls_settings import TlsSettings
from service_precheck.probing import connections
from service_precheck.probing.connections import connect_socket, tls_settings, try_tls_files
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.options.security import TLS_OPTIONS, UNIX_SOCKET
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from . import options, responses
from .options import Redirects, Spec

Headers = list[tuple[str, str]]
MAX_REDIRECTS = 10
# Even if only the status matters, read at most this many bytes of the body, for at most this many
# seconds. If the probe closed the connection earlier, it would reset the connection, and servers
# log that.
MAX_DRAIN_BYTES = 65_536
DRAIN_SECONDS = 0.02
# The hints for these failures of a TLS handshake recommend options.
_NEED_TLS_OPTIONS = (Cause.TLS_NAME, Cause.TLS_UNTRUSTED, Cause.TLS_CLIENT_CERT, Cause.CLOSED_EARLY)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the endpoint returns an expected status and content. Raises NotReady."""
    return check_endpoint(target, Spec(target), attempt)


def check_endpoint(target: Target, spec: Spec, attempt: Attempt) -> Verdict:
    """Check `spec`, with the credentials and the TLS options of `target`. Raises NotReady."""
    try_tls_files(target, attempt, "http/1.1")
    location, method = spec.location, target[options.METHOD]
    headers, body = options.extra_headers(target), options.read_body(target)
    trusted = True
    visited: set[tuple[str, Location]] = set()
    while True:
        visited.add((method, location))
        same_origin = location.origin == spec.location.origin
        request = f"{method} {location.shown_path if same_origin else location}"
        with _connect(target, attempt, location, trusted) as connection:
            if location.scheme == "https":
                _start_tls(target, spec, connection, location, trusted)
            response = _request(spec, connection, method, location, headers, body)
            redirect = _redirect(spec, response, location, request)
            if redirect is None:
                logged_in = any(options.is_secret(name) for name, _ in headers)
                return _judge(spec, connection, response, request, logged_in)
        # Once a redirect has led to another origin, send no more credentials, even if a later
        # redirect leads back. Such a detour may be an attack.
        if redirect.origin != spec.location.origin:
            trusted, headers = False, []
            attempt.sends_credentials = lambda: False
        if response.status == 303 or (response.status in (301, 302) and method == "POST"):
            method = "HEAD" if method == "HEAD" else "GET"
            body = b""
        if body and not trusted:
            seen = f"{request} returned {response}, but the body must not go to another origin"
            raise blocked(Cause.REDIRECT, seen, f"use {shlex.quote(str(redirect))} as the target")
        if (method, redirect) in visited:
            seen = f"the redirects form a loop: {request} leads back to {redirect}"
            raise blocked(Cause.REDIRECT, seen)
        if len(visited) > MAX_REDIRECTS:
            seen = f"more than {MAX_REDIRECTS} redirects, the last one to {redirect}"
            raise blocked(Cause.REDIRECT, seen)
        location = redirect


def _connect(target: Target, attempt: Attempt, location: Location, trusted: bool) -> Stream:
    if path := target[UNIX_SOCKET]:
        return connect_socket(target, path, attempt)
    proxy, host, port = target[PROXY], location.host, location.port
    return connections.connect_by_proxy(
        proxy, host, port, attempt, scheme=location.scheme, listed=not trusted
    )


def _start_tls(
    target: Target, spec: Spec, connection: Stream, location: Location, trusted: bool
) -> None:
    """Start TLS with the server. Raises NotReady."""
    try:
        connection.upgrade(_tls_settings(target, trusted), location.host)
    except NotReady as error:
        hint = error.verdict.hint
        if error.verdict.cause == Cause.TLS_PLAINTEXT:
            # After a redirect, the server has chosen the scheme.
            hint = spec.plaintext_hint if trusted else ""
        elif hint and not trusted and error.verdict.cause in _NEED_TLS_OPTIONS:
            # An http:// target has no TLS options, and most of them do not apply to another origin.
            hint = f"use {shlex.quote(str(location))} as the target; then, {hint}"
        raise NotReady(error.verdict.replace(hint=hint)) from error


def _tls_settings(target: Target, trusted: bool) -> TlsSettings:
    plain = TlsSettings(alpn=("http/1.1",), alpn_optional=True)
    if target.scheme.name != "https":
        return plain
    settings = tls_settings(target, "http/1.1")
    # The server name and the client certificate are only for the target's own origin.
    return settings if trusted else plain._replace(ca=settings.ca, insecure=settings.insecure)


def _request(
    spec: Spec, connection: Stream, method: str, location: Location, extra: Headers, body: bytes
) -> Response:
    headers = [*location.headers, ("Accept", "*/*")]
    if body:
        kind = "json" if body.lstrip().startswith((b"{", b"[")) else "x-www-form-urlencoded"
        headers.append(("Content-Type", f"application/{kind}"))
    replaced = {name.lower() for name, _ in extra}
    headers = [header for header in headers if header[0].lower() not in replaced]
    return http1.request(connection, method, location.path, [*headers, *extra], spec.tls_hint, body)


def _redirect(spec: Spec, response: Response, location: Location, request: str) -> Location | None:
    """Return the location that a response redirects to, or None if the response is final.

    Raises NotReady (`redirect`) if the probe must not follow the redirect.
    """
    reference = response.header("location")
    if response.status not in (301, 302, 303, 307, 308) or not reference:
        return None
    if spec.expects(response.status):
        return None
    # Headers are read as Latin-1, but the next request must contain the bytes that the server sent.
    found = follow(location, reference.encode("latin-1").decode("utf-8", "surrogateescape"))
    if found is None:
        seen = f"{request} returned {response}, and its Location is not an HTTP URL"
        raise blocked(Cause.REDIRECT, seen)
    if spec.redirects is Redirects.ANY:
        return found
    if spec.redirects is Redirects.SAME_ORIGIN and found.origin == spec.location.origin:
        return found
    # With `none`, the redirect may lead to a maintenance page, which must not become the target.
    hint = ""
    if spec.redirects is Redirects.SAME_ORIGIN:
        hint = f"use {shlex.quote(str(found))} as the target"
        hint += ", or add #redirects=any to follow redirects without credentials"
    raise blocked(Cause.REDIRECT, f"{request} returned {response}, a redirect to {found}", hint)


def _judge(
    spec: Spec, connection: Stream, response: Response, request: str, logged_in: bool
) -> Verdict:
    """Return ready if the final response has an expected status and content. Raises NotReady."""
    # A proxy adds Via to the responses that it forwards (RFC 9110 section 7.6.3).
    is_doubtful = connection.proxy is not None and not response.header("via")
    if not spec.expects(response.status):
        verdict = responses.explain_status(connection, response, request, spec, logged_in).verdict
        raise NotReady(verdict.replace(inconclusive=is_doubtful))
    if is_doubtful and response.status >= 400 and response.status not in (401, 404):
        seen = f"{request} returned {response}, which may come from {connection.peer} itself"
        raise blocked(
            Cause.UNREACHABLE, seen, "check the server, or configure the proxy to add a Via header"
        )
    seen = f"{request} returned {response.status}"
    with amending(when=is_doubtful, inconclusive=True):
        found = [responses.check_header(response, seen, expected) for expected in spec.headers]
        if spec.contains or spec.matches or spec.json:
            found += responses.check_body(response, seen, spec, connection.attempt)
        else:
            connection.hurry(DRAIN_SECONDS)
            response.read_start(MAX_DRAIN_BYTES)
    return ready(", ".join((seen, *found)))


_HTTP = Scheme(
    "http",
    Form.URL,
    probe,
    proves="the endpoint returns an expected status and the content that the options require",
    not_proves="that the services behind the endpoint work, unless the endpoint checks them",
    example="http://api.shop.svc/healthz#json=status:UP",
    gone=(*NOBODY, Cause.MISSING_OBJECT, Cause.UNEXPECTED_BODY),
    looks_inside=lambda target: any(map(target.has, (*options.BODY_CHECKS, options.EXPECT_HEADER))),
    options=options.OPTIONS,
    port=default_port("http"),
    check=options.check,
)
SCHEMES = (
    _HTTP,
    _HTTP.over_tls(
        "https",
        "https://vault.example.org:8200/v1/sys/health#ca=/etc/vault/ca.pem",
        TLS_OPTIONS,
        port=default_port("https"),
    ),
)

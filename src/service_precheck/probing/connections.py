"""Connect to a target's server, with the socket, the proxy and the TLS that its options select."""

import os

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, UsageError, blocked
from service_precheck.net.addresses import host_port, is_address, is_name
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect as connect_tcp
from service_precheck.net.connect import connect_unix
from service_precheck.net.failures import amending
from service_precheck.net.stream import Stream
from service_precheck.net.tls_settings import TlsSettings
from service_precheck.targets.options import proxies, security
from service_precheck.targets.target import Target


def tls_settings(target: Target, alpn: str = "") -> TlsSettings:
    """Return the TLS settings of a target. `alpn` is the protocol to offer without `#alpn=`."""
    named = target[security.ALPN]
    offered = named
    if alpn and not named:
        offered = (alpn,)
    return TlsSettings(
        ca=target[security.CA],
        server_name=target[security.SERVER_NAME],
        min_days=target[security.MIN_DAYS],
        alpn=offered,
        cert=target[security.CERT],
        key=target[security.cert_key_option(target)],
        insecure=target[security.INSECURE],
        verify_ca=target.is_set(security.VERIFY_CA),
        alpn_optional=not named,
        common_name=target.scheme.common_name,
        key_option=security.cert_key_option(target).name,
    )


def connect_socket(target: Target, path: str, attempt: Attempt) -> Stream:
    """Connect to the Unix socket of a target's server. Raises NotReady."""
    # A server that stops removes its socket, but keeps its keys and rows.
    with amending(Cause.MISSING_OBJECT, when=target.looks_inside, inconclusive=True):
        return connect_unix(path, attempt)


def connect(
    target: Target,
    attempt: Attempt,
    host: str = "",
    port: int = 0,
    *,
    tls: bool | None = None,
    alpn: str = "",
    listed_by: str = "",
) -> Stream:
    """Open a connection to a target, with TLS if the target requires it. Raises NotReady.

    Connects to `host` and `port` if given, else to the target's Unix socket, or to its own host and
    port. `tls` overrides the target's options. `alpn` is the protocol to offer in TLS.

    If a server listed the host, `listed_by` describes that server. The log then contains the host
    before it can receive credentials. If the target's own host ends in a dot, a host in the same
    domain is a full name, too. Any other host may be a Service's short name, which somebody else
    could own on the Internet.
    """
    has_socket = target.scheme.has(security.UNIX_SOCKET) and target[security.UNIX_SOCKET]
    uses_socket = has_socket and not host
    if not host:
        host = target.host
    elif listed_by:
        host = _listed_name(host, target.host)
    port = port or target.port or 0
    tls = security.wants_tls(target) if tls is None else tls
    if uses_socket:
        connection = connect_socket(target, target[security.UNIX_SOCKET], attempt)
    elif proxies.PROXY in target.scheme.options:
        plain = "h2c" if alpn == "h2" else "http"
        scheme = "https" if tls else plain
        proxy = target[proxies.PROXY]
        connection = connect_by_proxy(proxy, host, port, attempt, scheme=scheme)
    else:
        assert port, "the target has no port"
        connection = connect_tcp(host, port, attempt, listed=bool(listed_by))
        if listed_by and attempt.sends_credentials():
            where = host_port(host, port)
            at = "" if where == connection.peer else f" at {connection.peer}"
            attempt.note(f"{listed_by} lists {where}{at}, which may get the credentials")
    if tls:
        with connection.closing_on_error():
            start_tls(connection, target, host, alpn)
    return connection


def _listed_name(host: str, own_host: str) -> str:
    """Return a host with a final dot if the target's own host has one, and the same domain."""
    if not own_host.endswith(".") or not is_name(host) or is_address(host):
        return host
    full = host.removesuffix(".") + "."
    # Compare the last two labels.
    if full.lower().split(".")[-3:] == own_host.lower().split(".")[-3:]:
        return full
    return host


def start_tls(connection: Stream, target: Target, host: str, alpn: str = "") -> None:
    """Start TLS with the target's settings. Raises NotReady, with a hint if the port lacks TLS."""
    try:
        connection.upgrade(tls_settings(target, alpn), host)
    except NotReady as error:
        verdict = error.verdict
        if verdict.cause == Cause.TLS_PLAINTEXT:
            raise NotReady(verdict.replace(hint=_way_to_plain_text(target))) from error
        # Many servers read the first bytes of TLS as a large length, and then close or wait.
        if verdict.cause in (Cause.CLOSED_EARLY, Cause.NO_REPLY) and not verdict.hint:
            hint = f"if this port does not speak TLS, {_way_to_plain_text(target)}"
            raise NotReady(verdict.replace(hint=hint)) from error
        raise


def _way_to_plain_text(target: Target) -> str:
    if target.tls_settings:
        return f"turn TLS off in {', '.join(target.tls_settings)}"
    plain = target.scheme.plain
    return f"use {plain}://" if plain else "remove #tls and the other TLS options"


def require_tls_version(target: Target, peer: str, version: str) -> None:
    """Raise NotReady (`unsupported`) if `#min-tls=` forbids a version such as "TLSv1.2"."""
    if target[security.MIN_TLS] == "1.3" and version == "TLSv1.2":
        seen = f"{peer} uses TLS 1.2, but the target requires TLS 1.3"
        raise blocked(Cause.UNSUPPORTED, seen, "enable TLS 1.3 on the server")


def try_tls_files(target: Target, attempt: Attempt, alpn: str = "") -> None:
    """Raise NotReady (`local`) if the TLS files of a target are unusable, without connecting.

    `alpn` is the argument for `connect`, which then need not read the files again.
    """
    if target.has(security.CA) or target.has(security.CERT):
        from service_precheck.net.tls import refuse_pipes  # noqa: PLC0415 loads ssl

        settings = tls_settings(target, alpn)
        refuse_pipes(settings)
        attempt.shared.contexts().get(settings)


def connect_by_proxy(
    option: str, host: str, port: int, attempt: Attempt, *, scheme: str, listed: bool = False
) -> Stream:
    """Connect to a server as the value of `#proxy` requires. Raises NotReady.

    `scheme` is "http", "https", or "h2c" for HTTP/2 without TLS. The caller starts TLS.
    """
    tls = scheme == "https"
    try:
        proxy = proxies.choose(option, os.environ, host, port, tls)
    except UsageError as error:
        raise blocked(Cause.LOCAL, error.errors[0].problem, error.errors[0].correction) from None
    if proxy:
        from service_precheck.net import http1  # noqa: PLC0415 gRPC does not load h11 otherwise

        return http1.connect_through(proxy, http1.Location(scheme, host, port, "/"), attempt)
    try:
        return connect_tcp(host, port, attempt, listed=listed)
    except NotReady as error:
        if not (name := proxies.variable_for(os.environ, host, port, tls)):
            raise
        hint = f"the gate ignores {name} unless you add #proxy=env"
        raise NotReady(error.verdict.replace(hint=hint)) from error

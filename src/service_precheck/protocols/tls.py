"""TLS: does a port complete a TLS handshake with a trusted certificate?

See RFC 5246 and RFC 8446, and RFC 6125 for the names in certificates. The probe completes the
handshake, and closes the connection without sending a request. The handshake costs the server about
a millisecond of CPU time.
"""

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net import smtp
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect
from service_precheck.probing.connections import tls_settings, try_tls_files
from service_precheck.system import clock
from service_precheck.targets.option import Option
from service_precheck.targets.options.security import INSECURE, TLS_OPTIONS
from service_precheck.targets.target import Form, Scheme, Target
from service_precheck.targets.values import choice

# Wait up to this many seconds after the handshake, or longer if the server is slow. In TLS 1.3, a
# server can refuse the client certificate after the client has finished the handshake. Most servers
# confirm the handshake at once, which ends the wait.
REFUSAL_WAIT_SECONDS = 0.1
# The same for a server that asked for a client certificate. It may ask another service before it
# decides.
CERTIFICATE_REFUSAL_WAIT_SECONDS = 1.0


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the handshake succeeds, and the certificate is valid for long enough."""
    assert target.port is not None
    try_tls_files(target, attempt)
    with connect(target.host, target.port, attempt) as connection:
        if target[STARTTLS]:
            smtp.request_tls(connection)
        began = clock.monotonic()
        session = connection.upgrade(tls_settings(target), target.host)
        wait = REFUSAL_WAIT_SECONDS
        if session.certificate_requested:
            wait = CERTIFICATE_REFUSAL_WAIT_SECONDS
        connection.settle(max(wait, 2 * (clock.monotonic() - began)))
        if target[STARTTLS]:
            smtp.leave(connection)
    alpn = f" and {session.alpn}" if session.alpn else ""
    protocol = f"{connection.peer} speaks {session.version}{alpn}"
    if target[INSECURE]:
        return ready(f"{protocol}; its certificate was not checked")
    days = "1 more day" if session.days == 1 else f"{session.days} more days"
    if not session.name:
        return ready(f"{protocol}; its certificate is valid for {days} (name not checked)")
    return ready(f"{protocol}; its certificate for {session.name} is valid for {days}")


def _notes(target: Target) -> tuple[str, ...]:
    note = f"port {target.port} usually starts with TLS; use port 587 or 25, or remove #starttls="
    return (note,) if target[STARTTLS] and target.port in (443, 465) else ()


STARTTLS = Option(
    "starttls", choice("smtp"), "connect in plain text, then switch to TLS with STARTTLS", ""
)
SCHEMES = (
    Scheme(
        "tls",
        Form.HOST_PORT,
        probe,
        proves="a TLS handshake succeeds, with a trusted and valid certificate for this name",
        not_proves="that the service works: the gate sends it no request",
        example="tls://ldap.example.org:636#min-days=14",
        options=(
            *TLS_OPTIONS,
            STARTTLS,
        ),
        notes=_notes,
        port=default_port("tls"),
    ),
)

"""Start TLS with a MySQL server, in a way that never makes the server block the client's address.

If a client aborts a TLS handshake, MySQL counts a connection error for the client's address. After
`max_connect_errors` errors, it rejects all connections from this address. So the probe finishes the
handshake without checking the certificate, and verifies the certificate before it sends anything
else. If the certificate is not trusted, the probe ends the connection with a login that the server
refuses. MySQL does not count a refused login as a connection error.

OpenSSL verifies the certificate. For this, a second TLS client, which has no connection, receives
the certificate chain as if a server had sent it (RFC 5246 sections 7.4.1.3 and 7.4.2).
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked, cannot_log_in
from service_precheck.net.tls_settings import TlsSettings
from service_precheck.probing.connections import require_tls_version, tls_settings
from service_precheck.targets.target import Target

from .client import Capability, Client, login_header
from .login import capabilities, log_in_as_unknown_user
from .options import PASSWORD_PROOF

if TYPE_CHECKING:
    from service_precheck.net.tls import TlsClient


# These bytes occur in every certificate with an RSA key (RFC 3279 section 2.3.1). All others have
# an elliptic-curve key.
_RSA = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01"
# TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 and TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256.
_RSA_CIPHER = b"\xc0\x2f"
_ECDSA_CIPHER = b"\xc0\x2b"
_SERVER_HELLO, _CERTIFICATE = 2, 11
# OpenSSL requires an empty renegotiation_info (RFC 5746).
_EXTENSIONS = b"\x00\x05\xff\x01\x00\x01\x00"


def start_tls(target: Target, server: Client, *, checked: bool) -> None:
    """Start TLS. With `checked`, also verify the server's certificate. Raises NotReady."""
    wanted = tls_settings(target) if checked else TlsSettings(insecure=True)
    with _ending_with_login(server):
        if not server.greeting.tls:
            raise blocked(Cause.TLS_PLAINTEXT, f"{server.peer} does not offer TLS")
        verifier = server.stream.tls_client(wanted._replace(alpn=(), common_name=True), target.host)
    server.send(login_header(capabilities(server.greeting.capabilities) | Capability.SSL))
    session = server.stream.upgrade(wanted._replace(ca="", min_days=0, insecure=True), target.host)
    with _ending_with_login(server):
        require_tls_version(target, server.peer, session.version)
        if checked:
            with _allowing_password_proof(target, server):
                _verify(verifier, session.chain)
                if not (wanted.insecure or verifier.verified):
                    seen = f"the certificate of {server.peer} was not verified"
                    raise blocked(Cause.TLS_UNTRUSTED, seen)


@contextmanager
def _allowing_password_proof(target: Target, server: Client) -> Iterator[None]:
    """Skip the login at an untrusted certificate, if the application may still accept it.

    After a login, MariaDB sends a hash of the password and of its certificate. The gate does not
    start such a login, because an impostor could use it to guess the password.
    """
    try:
        yield
    except NotReady as error:
        may_be_proven = target[PASSWORD_PROOF] and server.greeting.proves_certificate
        if not may_be_proven or error.verdict.cause is not Cause.TLS_UNTRUSTED:
            raise
        if target.login_user:
            seen = f"{error.verdict.seen}, and the gate does not support MariaDB's proof for it"
            raise cannot_log_in(seen, "add #ca=PATH, or #insecure for any certificate") from error


@contextmanager
def _ending_with_login(server: Client) -> Iterator[None]:
    """If the block raises NotReady, first send a login that the server refuses."""
    try:
        yield
    except NotReady:
        log_in_as_unknown_user(server)
        raise


def _verify(verifier: TlsClient, chain: tuple[bytes, ...]) -> None:
    """Let `verifier` check certificates in DER format, the server's own first. Raises NotReady."""
    verifier.shake_hands()
    cipher = _RSA_CIPHER
    if chain and _RSA not in chain[0]:
        cipher = _ECDSA_CIPHER
    hello = b"\x03\x03" + bytes(33) + cipher + b"\x00" + _EXTENSIONS
    certificates = b"".join(_with_length(certificate) for certificate in chain)
    verifier.feed(
        _records(_SERVER_HELLO, hello) + _records(_CERTIFICATE, _with_length(certificates))
    )
    verifier.shake_hands()
    verifier.session()


def _with_length(data: bytes) -> bytes:
    return len(data).to_bytes(3, "big") + data


def _records(kind: int, message: bytes) -> bytes:
    """Return a handshake message, split into records of at most 16 KiB."""
    whole = bytes((kind,)) + _with_length(message)
    parts = (whole[at : at + 16_384] for at in range(0, len(whole), 16_384))
    return b"".join(b"\x16\x03\x03" + len(part).to_bytes(2, "big") + part for part in parts)

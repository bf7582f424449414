"""Tests for the certificates: each one has exactly the defect that a test needs.

The client comes from Python's standard library.
"""

import socket
import ssl

import pytest

from harness.sockets import Server, say
from harness.tls import TLS, Authority, Certificate, handshake

pytestmark = pytest.mark.slow


def refusal(authority: Authority, certificate: Certificate) -> str:
    """Return the reason why a client that trusts `authority` refuses the certificate."""
    tls = TLS(certificate)
    with Server(tls=tls) as server, pytest.raises(ssl.SSLCertVerificationError) as caught:
        handshake(server.host, server.port, authority)
    assert len(tls.failures) == 1
    return caught.value.verify_message


def test_a_good_certificate(authority: Authority) -> None:
    """The client accepts a good certificate, even if an intermediate authority issued it."""
    for certificate in (authority.issue(), authority.issue(chain=True), authority.issue(days=3)):
        tls = TLS(certificate, alpn=("h2", "http/1.1"))
        with (
            Server(say(b"hi"), tls=tls) as server,
            handshake(server.host, server.port, authority, alpn=("http/1.1",)) as client,
        ):
            assert client.recv(2) == b"hi"
            assert client.selected_alpn_protocol() == "http/1.1"
        assert tls.names == ["localhost"]


def test_expired_or_not_valid_yet(authority: Authority) -> None:
    """The client refuses an expired certificate, and one that is not valid yet, with different
    errors."""
    assert "expired" in refusal(authority, authority.issue(days=-1))
    assert "not yet valid" in refusal(authority, authority.issue(starts=1))


def test_another_name(authority: Authority) -> None:
    """The client refuses a certificate for another server."""
    assert "mismatch" in refusal(authority, authority.issue("other.example"))


def test_an_unknown_authority(authority: Authority) -> None:
    """The client refuses a certificate from an unknown authority."""
    with Authority() as untrusted:
        assert "unable to get local issuer" in refusal(authority, untrusted.issue())


def test_a_required_client_certificate(authority: Authority) -> None:
    """If the server requires a client certificate, it closes connections without one."""
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        tls = TLS(authority.issue(), demand=authority, maximum=version)
        with Server(say(b"hi"), tls=tls) as server:
            with (
                pytest.raises(ssl.SSLError),
                handshake(server.host, server.port, authority) as client,
            ):
                client.recv(2)
            with handshake(
                server.host, server.port, authority, certificate=authority.client()
            ) as client:
                assert client.recv(2) == b"hi"


def test_replacing_the_certificate(authority: Authority) -> None:
    """After a test replaces the certificate, the next handshake uses the new one."""
    tls = TLS(authority.issue(days=-1))
    with Server(say(b"hi"), tls=tls) as server:
        with pytest.raises(ssl.SSLCertVerificationError):
            handshake(server.host, server.port, authority)
        tls.certificate = authority.issue()
        handshake(server.host, server.port, authority).close()


@pytest.mark.system
def test_the_hashed_folder(authority: Authority) -> None:
    """OpenSSL finds the root certificate in `authority.directory`."""
    context = ssl.create_default_context(capath=str(authority.directory))
    with (
        Server(say(b"hi"), tls=TLS(authority.issue())) as server,
        socket.create_connection((server.host, server.port), timeout=30) as channel,
        context.wrap_socket(channel, server_hostname="localhost") as client,
    ):
        assert client.recv(2) == b"hi"


def test_stopping_during_a_handshake(authority: Authority) -> None:
    """The server stops at once, even if a client has connected and sends nothing."""
    with Server(tls=TLS(authority.issue())) as server:
        client = socket.create_connection((server.host, server.port), timeout=30)
        server.wait_connections(1)
    with client:
        assert server.connections[0].ended.is_set()

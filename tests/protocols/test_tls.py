"""Tests of `tls:` targets, with servers that have every kind of certificate."""

import contextlib
import socket
import ssl
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.x509.oid import ExtendedKeyUsageOID

from harness.attempts import Ask
from harness.errors import reports
from harness.fixtures import Enter
from harness.sockets import (
    Behaviour,
    Full,
    Server,
    answer,
    close,
    echo,
    hang,
    reset,
    say,
    trickle,
)
from harness.tls import TLS, Authority
from harness.webservers import Nginx
from service_precheck import reading
from service_precheck.core.errors import UsageError
from service_precheck.targets.target import Target

TLS_1_2 = ssl.TLSVersion.TLSv1_2


@pytest.mark.parametrize("version", [TLS_1_2, ssl.TLSVersion.TLSv1_3])
def test_a_trusted_certificate_is_ready(
    version: ssl.TLSVersion, enter: Enter, authority: Authority, ask: Ask
) -> None:
    """If the server's certificate is trusted, the target is ready.

    The verdict contains the TLS version, the certificate's name and the days until it expires.
    """
    secured = TLS(authority.issue(days=30.5), minimum=version, maximum=version)
    server = enter(Server(echo, tls=secured))
    verdict = ask(f"tls://localhost:{server.port}#ca={authority.file}")
    protocol = version.name.replace("_", ".")
    assert verdict.ready
    assert verdict.seen == (
        f"{server.address} speaks {protocol}; "
        "its certificate for localhost is valid for 30 more days"
    )
    assert secured.names == ["localhost"]


def test_the_certificate_must_contain_the_address(
    enter: Enter, authority: Authority, ask: Ask
) -> None:
    """If the target contains an IP address instead of a name, the certificate must contain that
    address.

    The gate then sends no server name.
    """
    for host, name in (("127.0.0.1", "127.0.0.1"), ("::1", "[::1]")):
        secured = TLS(authority.issue())
        server = enter(Server(echo, host=host, tls=secured))
        assert ask(f"tls://{name}:{server.port}#ca={authority.file}").ready
        assert secured.names == [None]
    named = enter(Server(echo, tls=TLS(authority.issue("localhost"))))
    assert ask(f"tls://127.0.0.1:{named.port}#ca={authority.file}").cause == "tls-name"


def test_fault_11_an_expired_certificate(enter: Enter, authority: Authority, ask: Ask) -> None:
    """If a certificate has expired or is not valid yet, the cause is `tls-expired`."""
    for certificate, problem in (
        (authority.issue(days=-1), "has expired"),
        (authority.issue(starts=1), "is not valid yet"),
    ):
        server = enter(Server(echo, tls=TLS(certificate)))
        verdict = ask(f"tls://localhost:{server.port}#ca={authority.file}")
        assert verdict.cause == "tls-expired"
        assert verdict.seen == f"the certificate of {server.address} {problem}"


def test_fault_12_a_certificate_for_another_name(
    enter: Enter, authority: Authority, ask: Ask
) -> None:
    """If the certificate is for another name, the target is not ready.

    To accept the certificate, set `server-name` to the name that it contains.
    """
    secured = TLS(authority.issue("other.example"))
    server = enter(Server(echo, tls=secured))
    target = f"tls://localhost:{server.port}#ca={authority.file}"
    verdict = ask(target)
    assert verdict.cause == "tls-name"
    assert (
        verdict.seen
        == f"the certificate of {server.address} is not for localhost, but for other.example"
    )
    assert "#server-name=" in verdict.hint
    assert ask(f"{target}#server-name=other.example").ready
    assert secured.names[-1] == "other.example"


def test_fault_13_an_unknown_authority(enter: Enter, authority: Authority, ask: Ask) -> None:
    """Either the system must trust the issuer of the certificate, or `ca` must contain the issuer.

    Otherwise, the cause is `tls-untrusted`.
    """
    untrusted = enter(Authority())
    server = enter(Server(echo, tls=TLS(untrusted.issue())))
    for options in ("", f"#ca={authority.file}"):
        verdict = ask(f"tls://localhost:{server.port}{options}")
        assert verdict.cause == "tls-untrusted"
        assert verdict.seen.startswith(f"the certificate of {server.address} is not trusted: ")
        assert "#ca=" in verdict.hint


@pytest.mark.system
def test_system_certificates_come_from_the_usual_places(
    enter: Enter, authority: Authority, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The environment variables SSL_CERT_FILE and SSL_CERT_DIR have the same effect as in any
    program that uses OpenSSL."""
    server = enter(Server(echo, tls=TLS(authority.issue())))
    target = f"tls://localhost:{server.port}"
    monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))
    assert ask(target).ready
    monkeypatch.delenv("SSL_CERT_FILE")
    assert ask(target).cause == "tls-untrusted"
    monkeypatch.setenv("SSL_CERT_DIR", str(authority.directory))
    assert ask(target).ready


@pytest.mark.system
def test_ca_can_be_a_file_a_folder_or_an_intermediate_certificate(
    enter: Enter, authority: Authority, ask: Ask
) -> None:
    """The gate trusts every certificate in `ca`, which can be a file or a folder.

    The certificate need not be a root certificate.
    """
    certificate = authority.issue(chain=True)
    server = enter(Server(echo, tls=TLS(certificate)))
    between = authority.folder / "between.pem"
    blocks = certificate.chain.read_text().split("-----BEGIN CERTIFICATE-----")
    between.write_text(f"-----BEGIN CERTIFICATE-----{blocks[2]}")
    for trusted in (authority.file, authority.directory, between):
        assert ask(f"tls://localhost:{server.port}#ca={trusted}").ready


@pytest.mark.parametrize("version", [TLS_1_2, ssl.TLSVersion.TLSv1_3])
@pytest.mark.parametrize("behaviour", [echo, close])
def test_fault_14_the_server_requires_a_client_certificate(
    version: ssl.TLSVersion, behaviour: Behaviour, enter: Enter, authority: Authority, ask: Ask
) -> None:
    """If the server requires a client certificate, the verdict reports that.

    In TLS 1.3, the server refuses the connection only after the handshake.
    """
    secured = TLS(authority.issue(), demand=authority, maximum=version)
    server = enter(Server(behaviour, tls=secured))
    target = f"tls://localhost:{server.port}#ca={authority.file}"
    verdict = ask(target)
    assert verdict.cause == "tls-client-cert"
    assert verdict.seen.startswith(f"{server.address} requires a client certificate")
    assert verdict.hint.startswith("add #cert=PATH and #key=PATH")
    mine = authority.client()
    if behaviour is echo:
        assert ask(f"{target}#cert={mine.chain}#key={mine.key}").ready
    untrusted = enter(Authority()).client()
    verdict = ask(f"{target}#cert={untrusted.chain}#key={untrusted.key}")
    assert verdict.cause == "tls-client-cert"
    assert verdict.seen == f"{server.address} refused the client certificate: unknown ca"


@pytest.mark.slow
def test_a_late_refusal_of_the_client(authority: Authority, ask: Ask) -> None:
    """If a server asked for a client certificate, the probe also waits for a slow refusal."""
    issued = authority.issue()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(issued.chain, issued.key)
    context.verify_mode = ssl.CERT_REQUIRED
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor() as pool:
        verdict = pool.submit(ask, f"tls://127.0.0.1:{listener.getsockname()[1]}#insecure")
        with listener.accept()[0] as connection:
            alert = _shake_hands_until_the_alert(connection, context)
            # This delay is the fault.
            time.sleep(0.3)
            connection.sendall(alert)
            assert verdict.result().cause == "tls-client-cert"


@pytest.mark.parametrize("version", [TLS_1_2, ssl.TLSVersion.TLSv1_3])
@pytest.mark.parametrize("linger", [struct.pack("ii", 0, 0), struct.pack("ii", 1, 0)])
def test_a_refusal_of_the_client_without_an_alert(
    version: ssl.TLSVersion, linger: bytes, authority: Authority, ask: Ask
) -> None:
    """If a server asks for a client certificate and then closes or resets the connection, the
    verdict says so."""
    issued = authority.issue()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(issued.chain, issued.key)
    context.verify_mode, context.maximum_version = ssl.CERT_REQUIRED, version
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor() as pool:
        address = f"127.0.0.1:{listener.getsockname()[1]}"
        asked = pool.submit(ask, f"tls://{address}#insecure")
        with listener.accept()[0] as connection:
            _shake_hands_until_the_alert(connection, context)
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
        verdict = asked.result()
    assert verdict.cause == "closed-early"
    assert verdict.seen == f"{address} asked for a client certificate, then closed the connection"
    assert verdict.hint == "if it requires one, add #cert=PATH and #key=PATH"


def _shake_hands_until_the_alert(connection: socket.socket, context: ssl.SSLContext) -> bytes:
    """Play the server in a handshake that fails. Return the alert instead of sending it."""
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    channel = context.wrap_bio(incoming, outgoing, server_side=True)
    with contextlib.suppress(ssl.SSLError):
        while incoming.write(connection.recv(65536)):
            with contextlib.suppress(ssl.SSLWantReadError):
                channel.do_handshake()
            connection.sendall(outgoing.read())
    return outgoing.read()


def test_a_certificate_that_is_only_for_clients(
    enter: Enter, authority: Authority, ask: Ask
) -> None:
    """If the server's certificate lacks serverAuth, the hint names that and not the issuer."""
    issued = authority.issue_without_san("localhost", usage=ExtendedKeyUsageOID.CLIENT_AUTH)
    server = enter(Server(echo, tls=TLS(issued)))
    verdict = ask(f"tls://localhost:{server.port}#ca={authority.file}")
    assert verdict.cause == "tls-untrusted"
    assert verdict.seen.endswith("certificate purpose")
    assert verdict.hint == "issue a certificate with the extended key usage serverAuth"


def test_cert_may_contain_the_key(enter: Enter, authority: Authority, ask: Ask) -> None:
    """If the file in `cert` also contains the key, you do not need `key`."""
    mine = authority.client()
    both = authority.folder / "both.pem"
    both.write_bytes(mine.key.read_bytes() + mine.chain.read_bytes())
    server = enter(Server(echo, tls=TLS(authority.issue(), demand=authority)))
    assert ask(f"tls://localhost:{server.port}#ca={authority.file}#cert={both}").ready


def test_an_unusable_file_is_local(
    enter: Enter, authority: Authority, ask: Ask, folder: Path
) -> None:
    """If the gate cannot use a certificate or key file, the verdict names the file.

    If a key is encrypted, the gate never prompts for its passphrase.
    """
    mine, other = authority.client(), authority.client()
    locked = folder / "locked.key"
    key = serialization.load_pem_private_key(mine.key.read_bytes(), None)
    encryption = serialization.BestAvailableEncryption(b"x")
    locked.write_bytes(
        key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, encryption)
    )
    server = enter(Server(echo, tls=TLS(authority.issue())))
    for options, problem in (
        ("#ca=/nowhere/ca.pem", "/nowhere/ca.pem cannot be read: No such file or directory"),
        (f"#ca={mine.key}", f"{mine.key} cannot be used: no certificate or crl found"),
        (f"#cert={mine.chain}#key=/nowhere", "/nowhere cannot be read: No such file or directory"),
        (f"#cert={mine.chain}", f"{mine.chain} cannot be used: pem lib"),
        (
            f"#cert={mine.chain}#key={other.key}",
            f"{mine.chain} with {other.key} cannot be used: key values mismatch",
        ),
    ):
        verdict = ask(f"tls://localhost:{server.port}{options}")
        assert (verdict.cause, verdict.seen) == ("local", problem)
    verdict = ask(f"tls://localhost:{server.port}#cert={mine.chain}#key={locked}")
    assert verdict.cause == "local"
    assert verdict.seen.startswith(f"{mine.chain} with {locked} cannot be used")


@pytest.mark.parametrize(
    ("behaviour", "sent"),
    [
        (say(b"SSH-2.0-OpenSSH_9.2\r\n"), "'SSH-2.0-OpenSSH_9.2'"),
        (answer(b"", b"HTTP/1.1 400 Bad Request\r\n\r\n"), "'HTTP/1.1 400 Bad Request'"),
        (say(b"J\x00\x00\x00\n8.0.36\x1b[2J"), r"'J\x00\x00\x00\x0a8.0.36\x1b[2J'"),
    ],
)
def test_fault_15_plain_text(behaviour: Behaviour, sent: str, enter: Enter, ask: Ask) -> None:
    """If a server replies in plain text, the verdict quotes the reply, with control characters
    escaped."""
    server = enter(Server(behaviour))
    verdict = ask(f"tls://localhost:{server.port}")
    assert verdict.cause == "tls-plaintext"
    assert verdict.seen == f"{server.address} does not speak TLS: it sent {sent}"


def test_fault_15_http2_without_tls(enter: Enter, ask: Ask) -> None:
    """The verdict recognizes a server that speaks HTTP/2 without TLS.

    You reach one if you use grpcs:// for a port without TLS.
    """
    settings = b"\0\0\x06\x04\0\0\0\0\0\0\x03\0\0\0\x64"
    server = enter(Server(say(settings)))
    for scheme in ("tls", "grpcs"):
        verdict = ask(f"{scheme}://localhost:{server.port}")
        assert verdict.cause == "tls-plaintext"
        assert verdict.seen == (
            f"{server.address} does not speak TLS: it speaks HTTP/2 without TLS"
        )


def test_min_days_requires_a_remaining_validity(
    enter: Enter, authority: Authority, ask: Ask
) -> None:
    """With `min-days`, the certificate must be valid for at least this many more days."""
    server = enter(Server(echo, tls=TLS(authority.issue(days=10.5))))
    target = f"tls://localhost:{server.port}#ca={authority.file}"
    assert ask(f"{target}#min-days=10").ready
    verdict = ask(f"{target}#min-days=11")
    assert verdict.cause == "tls-expired"
    assert verdict.seen == (
        f"the certificate of {server.address} is valid for 10 more days, but #min-days= requires 11"
    )
    assert verdict.hint == "#min-days= also applies to the certificates of its issuers"


def test_min_days_applies_to_issuers(enter: Enter, authority: Authority, ask: Ask) -> None:
    """A certificate is useless once its issuer has expired, even if it is still valid itself."""
    issuer = x509.load_pem_x509_certificate(authority.file.read_bytes())
    days = (issuer.not_valid_after_utc - datetime.now(UTC)).days
    server = enter(Server(echo, tls=TLS(authority.issue(days=days + 100))))
    target = f"tls://localhost:{server.port}#ca={authority.file}"
    assert ask(f"{target}#min-days={days - 1}").ready
    assert ask(f"{target}#min-days={days + 1}").cause == "tls-expired"


def test_insecure_accepts_any_certificate(enter: Enter, authority: Authority, ask: Ask) -> None:
    """`insecure` accepts any certificate, and the verdict reports that.

    `min-days` still applies.
    """
    server = enter(Server(echo, tls=TLS(authority.issue("other.example", days=-3))))
    target = f"tls://localhost:{server.port}#insecure"
    verdict = ask(target)
    assert verdict.ready
    assert verdict.seen.endswith("its certificate was not checked")
    assert ask(f"{target}#min-days=0").cause == "tls-expired"
    assert ask(f"{target}#min-days=1").seen == (
        f"the certificate of {server.address} has expired, but #min-days= requires 1"
    )


def test_the_server_must_support_a_protocol_in_alpn(
    enter: Enter, authority: Authority, ask: Ask
) -> None:
    """The server must support one of the protocols in `alpn`.

    The verdict contains the protocol that the server selected. If the server selected none, the
    verdict lists the protocols that the gate offered.
    """
    server = enter(Server(echo, tls=TLS(authority.issue(), alpn=("h2", "http/1.1"))))
    target = f"tls://localhost:{server.port}#ca={authority.file}"
    assert "TLSv1.3 and h2;" in ask(f"{target}#alpn=http/1.1#alpn=h2").seen
    verdict = ask(f"{target}#alpn=mqtt#alpn=imap")
    assert verdict.cause == "protocol"
    assert verdict.seen.endswith("none of the offered protocols (mqtt, imap)")
    silent = enter(Server(echo, tls=TLS(authority.issue())))
    assert ask(f"tls://localhost:{silent.port}#ca={authority.file}#alpn=h2").cause == "protocol"


@pytest.mark.slow
def test_servers_that_fail_before_or_during_the_handshake(enter: Enter, ask: Ask) -> None:
    """If a server fails before or during the TLS handshake, the cause describes the failure.

    It is the same cause as for a server without TLS.
    """
    for behaviour, cause in (
        (close, "closed-early"),
        (reset(), "closed-early"),
        (hang, "no-reply"),
        (say(b"\x16\x03\x03", then=close), "closed-early"),
        (trickle(b"\x16\x03\x03\x10\x00\x02" + b"x" * 4000, every=0.01), "no-reply"),
        (say(b"\x16\x03\x03\x00\x05hello"), "protocol"),
        (echo, "protocol"),
    ):
        server = enter(Server(behaviour))
        limit = 0.5 if cause == "no-reply" else 5.0
        assert ask(f"tls://localhost:{server.port}", timeout=limit).cause == cause
    assert ask(f"tls://{enter(Server(opened=False)).address}").cause == "refused"
    assert ask(f"tls://{enter(Full()).address}", timeout=0.3).cause == "connect-timeout"


def test_an_old_tls_version_is_unsupported(enter: Enter, ask: Ask) -> None:
    """If a server supports only versions before TLS 1.2, it ends the handshake with an alert.

    The cause is `unsupported`.
    """
    alert = b"\x15\x03\x01\x00\x02\x02\x46"
    server = enter(Server(answer(b"", alert, then=close)))
    verdict = ask(f"tls://localhost:{server.port}")
    assert verdict.cause == "unsupported"
    assert verdict.seen == f"{server.address} does not support TLS 1.2 or later"


def test_an_unknown_server_name_is_reported(enter: Enter, ask: Ask) -> None:
    """If the server does not know the name that the gate sends, it ends the handshake with an
    alert.

    The verdict reports that.
    """
    server = enter(Server(answer(b"", b"\x15\x03\x03\x00\x02\x02\x70", then=close)))
    verdict = ask(f"tls://localhost:{server.port}")
    assert (verdict.cause, verdict.seen) == (
        "tls-name",
        f"{server.address} does not know the name localhost",
    )


def test_a_server_without_the_offered_protocols(enter: Enter, ask: Ask) -> None:
    """If a server supports none of the protocols in `alpn`, it ends the handshake with an alert.

    The verdict lists the protocols.
    """
    server = enter(Server(answer(b"", b"\x15\x03\x03\x00\x02\x02\x78", then=close)))
    verdict = ask(f"tls://localhost:{server.port}#alpn=mqtt")
    assert verdict.cause == "protocol"
    assert verdict.seen == f"{server.address} supports none of the offered protocols (mqtt)"


def test_plain_text_that_begins_like_tls(enter: Enter, ask: Ask) -> None:
    """A reply in plain text may begin with the same byte as a TLS handshake.

    The gate still recognizes it as plain text.
    """
    server = enter(Server(say(b"\x16hello world\r\n")))
    verdict = ask(f"tls://localhost:{server.port}")
    assert (verdict.cause, verdict.seen) == (
        "tls-plaintext",
        f"{server.address} does not speak TLS",
    )


def test_a_server_that_closes_after_the_handshake_is_ready(
    enter: Enter, authority: Authority, ask: Ask
) -> None:
    """If a server closes the connection after the handshake, the target is ready.

    The server's session ticket proves that the handshake succeeded.
    """
    server = enter(Server(close, tls=TLS(authority.issue())))
    assert ask(f"tls://localhost:{server.port}#ca={authority.file}").ready


@pytest.mark.system
def test_nginx(enter: Enter, authority: Authority, ask: Ask) -> None:
    """The TLS port of a real nginx is ready.

    On its port without TLS, the cause is `tls-plaintext`.
    """
    nginx = enter(Nginx("location / { return 200; }", certificate=authority.issue()))
    assert ask(f"tls://localhost:{nginx.https_port}#ca={authority.file}").ready
    assert ask(f"tls://localhost:{nginx.port}").cause == "tls-plaintext"


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ("#key=/k", "#key= needs a certificate"),
        ("#ca=/a#insecure", "#insecure accepts any certificate"),
        ("#server-name=.x", "#server-name="),
        (f"#server-name={'x' * 300}", "#server-name="),
        ("#server-name=%C3%A4", "#server-name="),
        (f"#alpn={'x' * 256}", "255 bytes"),
        ("#alpn=%C3%A4", "#alpn="),
        ("#min-days=x", "is not a whole number"),
    ],
)
def test_invalid_options_are_errors(options: str, error: str) -> None:
    """The gate reports invalid options before it connects."""
    with pytest.raises(UsageError) as caught:
        reading.parse(f"tls://localhost:1{options}")
    assert reports(caught.value, error)


def test_the_default_port_is_443() -> None:
    """The default port is 443, as for https."""
    leaf = reading.parse("tls://example.org")
    assert isinstance(leaf, Target)
    assert leaf.port == 443


def test_verify_ca(enter: Enter, authority: Authority, ask: Ask) -> None:
    """`#verify-ca` skips only the name, and only for its own target."""
    server = enter(Server(echo, tls=TLS(authority.issue("a.example", "b.example"))))
    target = f"tls://{server.address}#ca={authority.file}"
    assert "name not checked" in ask(f"{target}#verify-ca").seen
    assert ask(target).seen.endswith("but for a.example, b.example")
    other = enter(Authority())
    assert ask(f"tls://{server.address}#ca={other.file}#verify-ca").cause == "tls-untrusted"
    expired = enter(Server(echo, tls=TLS(authority.issue(days=-1))))
    assert ask(f"tls://{expired.address}#ca={authority.file}#verify-ca").cause == "tls-expired"


@pytest.mark.parametrize("places", ["BUNDLES", "FOLDERS"])
def test_verify_ca_with_the_systems_roots(
    enter: Enter, authority: Authority, ask: Ask, monkeypatch: pytest.MonkeyPatch, places: str
) -> None:
    """Anybody can get a public certificate, so the name counts even if `#ca=` names that path."""
    monkeypatch.setattr(f"service_precheck.net.roots.{places}", (str(authority.file),))
    server = enter(Server(echo, tls=TLS(authority.issue("other.example"))))
    assert ask(f"tls://{server.address}#ca={authority.file}#verify-ca").cause == "tls-name"


@pytest.mark.usefixtures("one_root")
def test_ca_replaces_the_systems_roots(enter: Enter, authority: Authority, ask: Ask) -> None:
    """With `#ca=`, a certificate that the system trusts is not enough."""
    server = enter(Server(echo, tls=TLS(authority.issue())))
    assert ask(f"tls://{server.address}").ready
    assert ask(f"tls://{server.address}#ca={enter(Authority()).file}").cause == "tls-untrusted"

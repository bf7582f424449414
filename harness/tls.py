"""Certificates of all kinds, and TLS for the scripted servers.

| a call of `Authority()`            | returns a certificate that                                |
|------------------------------------|-----------------------------------------------------------|
| `issue(*names)`                    | is valid for these names (default: localhost, ::1, ...)   |
| `issue(days=3)`                    | expires in three days                                     |
| `issue(days=-1)`                   | expired yesterday                                         |
| `issue(starts=1)`                  | becomes valid tomorrow                                    |
| `issue("other.example")`           | is for another server                                     |
| another `Authority().issue()`      | comes from an unknown issuer                              |
| `issue_without_san("localhost")`   | has the name only as its common name (CN)                 |
| `client(name)`                     | a client can use with `TLS(..., demand=authority)`        |
| any of them with `chain=True`      | comes from an intermediate authority                      |

`authority.file` is the root certificate as a PEM file. `authority.directory` is a folder that
contains the root certificate, for OpenSSL's `-CApath`. `chain` and `key` of a certificate are the
paths of two PEM files.

Any server of `sockets` or `http_servers` accepts `TLS`, like `Server(echo, tls=TLS(certificate))`.
You can replace `tls.certificate` at any time, for all later handshakes. `alpn`, `demand`, `minimum`
and `maximum` set what the server supports and requires. `tls.failures`, `tls.seen` and `tls.names`
list the errors, the connections and the requested names. For a server that hangs during the
handshake, use `Server(hang)`.
"""

import contextlib
import datetime
import shutil
import socket
import ssl
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Self

import trustme
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from harness.process import need

if TYPE_CHECKING:
    from types import TracebackType

    from harness.sockets import Connection

LOCAL_NAMES = ("localhost", "127.0.0.1", "::1")


@dataclass(frozen=True)
class Certificate:
    """The paths of two PEM files: a certificate with its chain, and its key."""

    chain: Path
    key: Path


class Authority:
    """A certificate authority. All its files are in one folder, which is deleted at the end."""

    def __init__(self) -> None:
        self._root = trustme.CA(key_type=trustme.KeyType.ECDSA)
        self._intermediate = self._root.create_child_ca(key_type=trustme.KeyType.ECDSA)
        self._issued = 0

    def __enter__(self) -> Self:
        self.folder = Path(tempfile.mkdtemp(prefix="test-tls-"))
        self.file = self.folder / "ca.pem"
        self._root.cert_pem.write_to_path(str(self.file))
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        shutil.rmtree(self.folder)

    @property
    def directory(self) -> Path:
        """A folder for OpenSSL's `-CApath`. The root certificate's file name is its hash."""
        openssl = need("openssl", "openssl")
        folder = self.folder / "hashed"
        if not folder.exists():
            command = [openssl, "x509", "-noout", "-hash", "-in", str(self.file)]
            digest = subprocess.run(command, check=True, capture_output=True, text=True).stdout
            folder.mkdir()
            shutil.copy(self.file, folder / f"{digest.strip()}.0")
        return folder

    def issue(
        self, *names: str, days: float = 90, starts: float = -30, chain: bool = False
    ) -> Certificate:
        """Return a server certificate.

        It is valid from `starts` to `days`, both in days from now.
        """
        now = datetime.datetime.now(datetime.UTC)
        issuer = self._intermediate if chain else self._root
        issued = issuer.issue_cert(
            *(names or LOCAL_NAMES),
            not_before=now + datetime.timedelta(days=starts),
            not_after=now + datetime.timedelta(days=days),
            key_type=trustme.KeyType.ECDSA,
        )
        return self._write(issued)

    def issue_without_san(
        self, name: str, usage: x509.ObjectIdentifier = x509.OID_SERVER_AUTH
    ) -> Certificate:
        """Return a server certificate without a subject alternative name (SAN), as old tools create
        them."""
        key = ec.generate_private_key(ec.SECP256R1())
        issuer = x509.load_pem_x509_certificate(self._root.cert_pem.bytes())
        signer = serialization.load_pem_private_key(self._root.private_key_pem.bytes(), None)
        assert isinstance(signer, ec.EllipticCurvePrivateKey)
        now = datetime.datetime.now(datetime.UTC)
        made = (
            x509.CertificateBuilder()
            .subject_name(x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)]))
            .issuer_name(issuer.subject)
            .public_key(key.public_key())
            # Python's clients require this extension.
            .add_extension(
                x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()),
                critical=False,
            )
            .add_extension(x509.ExtendedKeyUsage([usage]), critical=False)
            .serial_number(x509.random_serial_number())
            .not_valid_before(now - datetime.timedelta(days=1))
            .not_valid_after(now + datetime.timedelta(days=90))
            .sign(signer, hashes.SHA256())
        )
        text = key.private_bytes(
            serialization.Encoding.PEM,
            serialization.PrivateFormat.PKCS8,
            serialization.NoEncryption(),
        )
        return self._write(
            trustme.LeafCert(text, made.public_bytes(serialization.Encoding.PEM), [])
        )

    def client(self, name: str = "client@example.org") -> Certificate:
        """Return a client certificate."""
        return self._write(
            self._root.issue_cert(name, common_name=name, key_type=trustme.KeyType.ECDSA)
        )

    def _write(self, issued: trustme.LeafCert) -> Certificate:
        self._issued += 1
        chain = self.folder / f"{self._issued}.pem"
        key = self.folder / f"{self._issued}.key"
        chain.write_bytes(b"".join(blob.bytes() for blob in issued.cert_chain_pems))
        issued.private_key_pem.write_to_path(str(key))
        return Certificate(chain, key)


class TLS:
    """The server side of TLS. See the module's docstring."""

    def __init__(
        self,
        certificate: Certificate,
        *,
        alpn: tuple[str, ...] = (),
        demand: Authority | None = None,
        minimum: ssl.TLSVersion = ssl.TLSVersion.TLSv1_2,
        maximum: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3,
        ciphers: str = "",
    ) -> None:
        self.certificate = certificate
        self.alpn = alpn
        self.demand = demand
        self.minimum = minimum
        self.maximum = maximum
        self.ciphers = ciphers
        self.failures: list[OSError] = []
        self.seen: list[ssl.SSLSocket] = []
        self.names: list[str | None] = []

    def accept(self, connection: Connection) -> bool:
        """Complete the handshake on a new connection. Return False if it fails."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = self.minimum
        context.maximum_version = self.maximum
        context.load_cert_chain(self.certificate.chain, self.certificate.key)
        if self.ciphers:
            context.set_ciphers(self.ciphers)
        if self.alpn:
            context.set_alpn_protocols(list(self.alpn))
        if self.demand is not None:
            context.verify_mode = ssl.CERT_REQUIRED
            context.load_verify_locations(self.demand.file)
        context.sni_callback = lambda _channel, name, _context: self.names.append(name)
        try:
            channel = context.wrap_socket(
                connection.socket, server_side=True, do_handshake_on_connect=False
            )
            connection.socket = channel
            # `wrap_socket` detaches the old socket, so a server that has just stopped may have
            # missed it.
            if connection.wait(0):
                return False
            channel.do_handshake()
        except OSError as error:
            self.failures.append(error)
            return False
        self.seen.append(channel)
        return True


def handshake(
    host: str,
    port: int,
    authority: Authority | None = None,
    *,
    name: str = "localhost",
    certificate: Certificate | None = None,
    alpn: tuple[str, ...] = (),
) -> ssl.SSLSocket:
    """Connect with Python's own TLS client, which verifies the server, and return the
    connection."""
    context = ssl.create_default_context(cafile=None if authority is None else authority.file)
    if certificate is not None:
        context.load_cert_chain(certificate.chain, certificate.key)
    if alpn:
        context.set_alpn_protocols(list(alpn))
    with contextlib.ExitStack() as stack:
        channel = stack.enter_context(socket.create_connection((host, port), timeout=30))
        wrapped = context.wrap_socket(channel, server_hostname=name)
        stack.pop_all()
        return wrapped

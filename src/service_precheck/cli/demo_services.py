"""The services of `precheck demo`: a DNS, a TCP, a TLS and an HTTP server on 127.0.0.1.

They become ready in turn: the DNS server learns a name, the port opens, the TLS server gets the
right certificate, and the endpoint returns 200 instead of 503. They run until the process ends.
"""

from __future__ import annotations

import socket
import ssl
import threading
import time
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import BaseRequestHandler, ThreadingTCPServer, UDPServer

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from service_precheck.targets.target import quoted

CONNECTION_TIMEOUT_SECONDS = 5.0
# Parts of a DNS reply (RFC 1035, sections 4.1.1 and 4.1.3): the length of its header, its flags,
# and an A record that is valid for 5 seconds and repeats the name in the query.
_HEADER_BYTES = 12
_FOUND, _UNKNOWN = b"\x85\x80", b"\x85\x83"
_RECORD = b"\xc0\x0c\x00\x01\x00\x01\x00\x00\x00\x05\x00\x04" + socket.inet_aton("127.0.0.1")
_A = b"\x00\x01"
_ANY_PORT = ("127.0.0.1", 0)


class Services:
    """Four running services. None of them is ready until `start` is called.

    `folder` contains their certificates. `ready_at` is the monotonic time at which the last one
    became ready, or 0.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.ready_at = 0.0
        self._dns = UDPServer(_ANY_PORT, _Query)
        # A port that is bound, but does not listen, refuses connections.
        self._tcp = _Server(_ANY_PORT, _Greeting, bind_and_activate=False)
        self._tcp.server_bind()
        self._tls, self._web = _Server(_ANY_PORT, _Handshake), _Server(_ANY_PORT, _Page)
        _Handshake.context = _server_context("old.demo.test", folder / "ca.pem")
        self._renewed = _server_context("vault.demo.test", folder / "ca.pem")
        for server in (self._dns, self._tls, self._web):
            threading.Thread(target=server.serve_forever, daemon=True).start()

    def settings(self) -> dict[str, str]:
        """Return the variable in which `auto` finds the TCP server."""
        return {"CACHE_HOST": f"127.0.0.1:{self._tcp.server_address[1]}"}

    def targets(self) -> list[str]:
        """Return one target for each server."""
        names, vault, web = (
            f"127.0.0.1:{server.getsockname()[1]}"
            for server in (self._dns.socket, self._tls.socket, self._web.socket)
        )
        authority = quoted((self.folder / "ca.pem").as_posix())
        return [
            "auto",
            f"dns://db.demo.test#server={names}#name=db.demo.test",
            f"tls://{vault}#server-name=vault.demo.test#ca={authority}#name=vault",
            f"http://{web}/healthz#name=shop",
        ]

    def start(self, duration: float) -> None:
        """Make one service ready after each quarter of the duration."""
        # On a slow machine, the gate would otherwise miss the beginning.
        _Handshake.has_client.wait()
        time.sleep(duration / 4)
        _Query.has_name = True
        time.sleep(duration / 4)
        self._tcp.server_activate()
        threading.Thread(target=self._tcp.serve_forever, daemon=True).start()
        time.sleep(duration / 4)
        _Handshake.context = self._renewed
        time.sleep(duration / 4)
        _Page.status = 200
        self.ready_at = time.monotonic()


class _Server(ThreadingTCPServer):
    daemon_threads = True


class _Greeting(BaseRequestHandler):
    def handle(self) -> None:
        with suppress(OSError):
            self.request.sendall(b"hello\r\n")
            self.request.recv(1)


class _Query(BaseRequestHandler):
    has_name = False

    def handle(self) -> None:
        query, server = self.request
        with suppress(OSError, ValueError):
            end = query.index(0, _HEADER_BYTES) + 5
            records = _RECORD if self.has_name and query[end - 4 : end - 2] == _A else b""
            flags = _FOUND if self.has_name else _UNKNOWN
            header = query[:2] + flags + bytes((0, 1, 0, bool(records), 0, 0, 0, 0))
            server.sendto(header + query[_HEADER_BYTES:end] + records, self.client_address)


class _Handshake(BaseRequestHandler):
    context: ssl.SSLContext
    has_client = threading.Event()

    def handle(self) -> None:
        self.has_client.set()
        self.request.settimeout(CONNECTION_TIMEOUT_SECONDS)
        # A client that does not trust the certificate closes the connection.
        with suppress(OSError), self.context.wrap_socket(self.request, server_side=True) as session:
            session.recv(1)


class _Page(BaseHTTPRequestHandler):
    status = 503
    timeout = CONNECTION_TIMEOUT_SECONDS

    def do_GET(self) -> None:
        self.send_response(self.status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:  # noqa: A002
        """Log nothing, because the gate's output follows on the same terminal."""


def _server_context(name: str, trusted: Path) -> ssl.SSLContext:
    """Return a context with a new self-signed certificate, and add it to the file `trusted`."""
    key = ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
    now = datetime.now(UTC)
    certificate = (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(subject)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - timedelta(hours=1))
        .not_valid_after(now + timedelta(days=90))
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(name)]), critical=False)
        .sign(key, hashes.SHA256())
        .public_bytes(Encoding.PEM)
    )
    with trusted.open("ab") as file:
        file.write(certificate)
    chain = trusted.with_name(f"{name}.pem")
    private_key = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    chain.write_bytes(certificate + private_key)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(chain)
    return context

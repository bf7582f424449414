"""The services of `precheck demo`: a DNS, a TCP, a TLS and an HTTP server on 127.0.0.1.

They become ready in turn: the DNS server learns a name, the port opens, the TLS server gets the
right certificate, and the page returns 200 instead of 503.
"""

from __future__ import annotations

import contextlib
import socket
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Self

from .demo_certificates import server_context

CONNECTION_TIMEOUT_SECONDS = 5.0
# Parts of a DNS reply (RFC 1035, sections 4.1.1 and 4.1.3): the length of its header, its flags,
# and an A record that is valid for 5 seconds and repeats the name in the query.
_HEADER_BYTES = 12
_FOUND, _UNKNOWN = b"\x85\x80", b"\x85\x83"
_RECORD = b"\xc0\x0c\x00\x01\x00\x01\x00\x00\x00\x05\x00\x04" + socket.inet_aton("127.0.0.1")
_A = b"\x00\x01"


class Services:
    """Four services that run inside `with`. None of them is ready until `start` is called.

    `folder` contains their certificates. `ready_at` is the monotonic time at which the last one
    became ready, or 0.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._ended = threading.Event()
        self._has_name = False
        self._dns = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        # A port that is bound, but does not listen, refuses connections.
        self._tcp = socket.socket()
        self._tls = socket.socket()
        for server in (self._dns, self._tcp, self._tls):
            server.bind(("127.0.0.1", 0))
        self._web = Web(("127.0.0.1", 0), Page)
        self._certificate = server_context("old.demo.test", folder / "ca.pem")
        self._renewed_certificate = server_context("vault.demo.test", folder / "ca.pem")
        self.ready_at = 0.0

    def __enter__(self) -> Self:
        self._tls.listen()
        for serve in (self._reply_to_queries, self._accept, self._web.serve_forever):
            threading.Thread(target=serve, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._ended.set()
        self._web.shutdown()
        self._web.server_close()
        for server in (self._dns, self._tcp, self._tls):
            with contextlib.suppress(OSError):
                server.shutdown(socket.SHUT_RDWR)
            server.close()

    def targets(self) -> list[str]:
        """Return one target for each server."""
        names, port, vault, web = (
            f"127.0.0.1:{server.getsockname()[1]}"
            for server in (self._dns, self._tcp, self._tls, self._web.socket)
        )
        return [
            f"dns://db.demo.test#server={names}#name=db.demo.test",
            f"tcp://{port}#name=cache",
            f"tls://{vault}#server-name=vault.demo.test#ca={self.folder}/ca.pem#name=vault",
            f"http://{web}/healthz#name=shop",
        ]

    def start(self, duration: float) -> None:
        """Make one service ready after each quarter of the duration."""
        for step in (self._add_name, self._tcp.listen, self._renew_certificate, self._web.recover):
            if self._ended.wait(duration / 4):
                return
            step()
        self.ready_at = time.monotonic()

    def _add_name(self) -> None:
        self._has_name = True

    def _renew_certificate(self) -> None:
        self._certificate = self._renewed_certificate

    def _reply_to_queries(self) -> None:
        """Reply to DNS queries: the name does not exist until `_add_name` is called."""
        while not self._ended.is_set():
            try:
                query, client = self._dns.recvfrom(512)
                end = query.index(0, _HEADER_BYTES) + 5
                records = _RECORD if self._has_name and query[end - 4 : end - 2] == _A else b""
                flags = _FOUND if self._has_name else _UNKNOWN
                counts = bytes((0, 1, 0, bool(records), 0, 0, 0, 0))
                answer = query[:2] + flags + counts + query[_HEADER_BYTES:end] + records
                self._dns.sendto(answer, client)
            except (OSError, ValueError):
                continue

    def _accept(self) -> None:
        while True:
            try:
                connection, _ = self._tls.accept()
            except OSError:
                return
            threading.Thread(target=self._shake_hands, args=(connection,), daemon=True).start()

    def _shake_hands(self, connection: socket.socket) -> None:
        connection.settimeout(CONNECTION_TIMEOUT_SECONDS)
        # A client that does not trust the certificate closes the connection.
        with connection, contextlib.suppress(OSError):
            with self._certificate.wrap_socket(connection, server_side=True) as session:
                session.recv(1)


class Web(ThreadingHTTPServer):
    """A web server that is not ready yet."""

    status = 503

    def recover(self) -> None:
        """Return status 200 from now on."""
        self.status = 200


class Page(BaseHTTPRequestHandler):
    """Replies to GET with the server's current status."""

    server: Web
    timeout = CONNECTION_TIMEOUT_SECONDS

    def do_GET(self) -> None:
        """Send the reply."""
        self.send_response(self.server.status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:  # noqa: A002
        """Log nothing, because the gate's output follows on the same terminal."""

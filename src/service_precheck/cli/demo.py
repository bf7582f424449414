"""`precheck demo`: show a real gate that waits for four real services.

The services are a DNS, a TCP, a TLS and an HTTP server on 127.0.0.1. The gate is a child process. One service
after the other becomes ready: the DNS server learns a name, the port opens, the TLS server gets the right
certificate, and the page returns 200 instead of 503.
"""

from __future__ import annotations

import contextlib
import shlex
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Mapping, Sequence
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import TracebackType
from typing import Self

from service_precheck.core.text import seconds
from service_precheck.targets.values import DURATION, Wrong

from .demo_certificates import AUTHORITY, KEY, RIGHT, WRONG
from .precheck import MISTAKE

DURATION_OF_DEMO = 14.0
HELP = f"""\
usage: precheck demo [--duration DURATION]

Starts four services on 127.0.0.1, one after another, and a gate that waits for them.
It needs no special rights, and leaves no files behind.

options:
  --duration DURATION
          how long the services need to start; {DURATION_OF_DEMO:.0f}s by default
  -h, --help
"""
# The time limit for each connection to a service, and for the gate's exit, in seconds.
PATIENCE = 5.0
# Parts of a DNS reply (RFC 1035, sections 4.1.1 and 4.1.3): the length of its header, its flags, and an A
# record that is valid for 5 seconds and repeats the name in the query.
_HEADER = 12
_FOUND, _UNKNOWN = b"\x85\x80", b"\x85\x83"
_RECORD = b"\xc0\x0c\x00\x01\x00\x01\x00\x00\x00\x05\x00\x04" + socket.inet_aton("127.0.0.1")
_A = b"\x00\x01"

# Python code that runs `service-precheck`, wherever this package is installed.
GATE = (
    "import sys; sys.path.append(sys.argv.pop(1)); sys.argv[0] = 'service-precheck'; "
    "from service_precheck.cli.start import main; main()"
)


class Services:
    """Four services that run inside `with`. None of them is ready until `start` is called.

    `folder` contains their certificates. `complete` is the monotonic time at which the last one became
    ready, or 0.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._ended = threading.Event()
        self._known = False
        self._names = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        # A port that is bound, but does not listen, refuses connections.
        self._port = socket.socket()
        self._vault = socket.socket()
        for each in (self._names, self._port, self._vault):
            each.bind(("127.0.0.1", 0))
        self._web = Web(("127.0.0.1", 0), Page)
        for name, text in (("ca", AUTHORITY), ("wrong", WRONG + KEY), ("right", RIGHT + KEY)):
            (folder / f"{name}.pem").write_text(text)
        self._certificate = self._tls_context("wrong")
        self.complete = 0.0

    def __enter__(self) -> Self:
        self._vault.listen()
        for serve in (self._reply_to_queries, self._accept, self._web.serve_forever):
            threading.Thread(target=serve, daemon=True).start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._ended.set()
        self._web.shutdown()
        self._web.server_close()
        for each in (self._names, self._port, self._vault):
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)
            each.close()

    def targets(self) -> list[str]:
        """One target for each server."""
        names, port, vault, web = (
            f"127.0.0.1:{each.getsockname()[1]}"
            for each in (self._names, self._port, self._vault, self._web.socket)
        )
        return [
            f"dns://db.demo.test#server={names}#name=db.demo.test",
            f"tcp://{port}#name=cache",
            f"tls://{vault}#server-name=vault.demo.test#ca={self.folder}/ca.pem#name=vault",
            f"http://{web}/healthz#name=shop",
        ]

    def start(self, duration: float) -> None:
        """Make one service ready after each quarter of the duration."""
        for step in (self._add_name, self._port.listen, self._renew_certificate, self._web.recover):
            if self._ended.wait(duration / 4):
                return
            step()
        self.complete = time.monotonic()

    def _add_name(self) -> None:
        self._known = True

    def _renew_certificate(self) -> None:
        self._certificate = self._tls_context("right")

    def _tls_context(self, name: str) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.folder / f"{name}.pem")
        return context

    def _reply_to_queries(self) -> None:
        """Reply to DNS queries: the name does not exist until `_add_name` is called."""
        while not self._ended.is_set():
            try:
                query, client = self._names.recvfrom(512)
                end = query.index(0, _HEADER) + 5
                records = _RECORD if self._known and query[end - 4 : end - 2] == _A else b""
                flags = _FOUND if self._known else _UNKNOWN
                counts = bytes((0, 1, 0, bool(records), 0, 0, 0, 0))
                answer = query[:2] + flags + counts + query[_HEADER:end] + records
                self._names.sendto(answer, client)
            except (OSError, ValueError):
                continue

    def _accept(self) -> None:
        while True:
            try:
                connection, _ = self._vault.accept()
            except OSError:
                return
            threading.Thread(target=self._shake_hands, args=(connection,), daemon=True).start()

    def _shake_hands(self, connection: socket.socket) -> None:
        connection.settimeout(PATIENCE)
        # A client that does not trust the certificate closes the connection.
        with connection, contextlib.suppress(OSError):
            with self._certificate.wrap_socket(connection, server_side=True) as session:
                session.recv(1)


class Web(ThreadingHTTPServer):
    """A web server that is not ready yet."""

    daemon_threads = True
    status = 503

    def recover(self) -> None:
        """Return status 200 from now on."""
        self.status = 200


class Page(BaseHTTPRequestHandler):
    """Replies to GET with the server's current status."""

    server: Web
    timeout = PATIENCE

    def do_GET(self) -> None:
        """Send the reply."""
        self.send_response(self.server.status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:  # noqa: A002
        """Log nothing, because the gate's output follows on the same terminal."""


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Run the demo and return the gate's exit status.

    The status is 2 if the command line is wrong, and 128 + N if signal N stopped the demo.
    """
    if "--help" in arguments or "-h" in arguments:
        sys.stdout.write(HELP)
        return 0
    duration = DURATION_OF_DEMO
    word, _, text = " ".join(arguments).replace("=", " ", 1).partition(" ")
    if arguments:
        try:
            value = DURATION.read(text) if word == "--duration" else None
        except Wrong as error:
            sys.stderr.write(f"precheck demo: --duration: {error}\n")
            return MISTAKE
        if not isinstance(value, float):
            sys.stderr.write(
                f"precheck demo: there is no option {word!r}; use --duration DURATION\n"
            )
            return MISTAKE
        duration = value
    # The handlers only note a signal. An exception while the gate starts would leave the gate running.
    signals: list[int] = []
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda number, _: signals.append(number))
    with (
        tempfile.TemporaryDirectory(prefix="demo-") as folder,
        Services(Path(folder)) as services,
    ):
        return show(services, duration, environment, signals)


def show(
    services: Services, duration: float, environment: Mapping[str, str], signals: Sequence[int]
) -> int:
    """Start the services and the gate, and return the gate's exit status. A signal in `signals` ends it."""
    targets = services.targets()
    # If the demo is killed, this time limit ends the gate.
    words = ["--timeout", f"{duration + 60:g}s", *targets]
    print(
        f"Four services on 127.0.0.1 become ready within {seconds(duration)}.\n"
        "This gate waits for them:\n"
    )
    command = ["  service-precheck --timeout " + words[1], *map(shlex.quote, targets)]
    print(" \\\n    ".join(command), end="\n\n", flush=True)
    package = str(Path(__file__).parents[2])
    # In a pod, the demo must not write to the pod's own termination log.
    none = str(services.folder / "no-termination-log")
    # Ignore the settings for the user's own gates.
    clean = {key: value for key, value in environment.items() if not key.startswith("PRECHECK_")}
    gate = subprocess.Popen(
        [sys.executable, "-IS", "-c", GATE, package, *words, "--termination-log", none], env=clean
    )
    threading.Thread(target=services.start, args=(duration,), daemon=True).start()
    # Wait only briefly each time, because a signal that arrives just before a wait does not interrupt it.
    while gate.poll() is None and not signals:
        time.sleep(0.05)
    if signals:
        _stop(gate, signals[0])
        return 128 + signals[0]
    status = gate.returncode
    late = time.monotonic() - services.complete
    if status == 0 and services.complete:
        print(
            "\nThe gate showed why each service was not ready. It opened with exit status 0,\n"
            f"{late * 1000:.0f} ms after the last service became ready."
        )
    return status


def _stop(gate: subprocess.Popen[bytes], number: int) -> None:
    """End the gate. After Ctrl-C, the gate is already ending by itself."""
    if gate.poll() is None:
        gate.send_signal(number)
        try:
            gate.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            gate.kill()
            gate.wait()

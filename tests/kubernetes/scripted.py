"""Fake API servers and credential plugins, and kubeconfig files that refer to them."""

import contextlib
import json
import queue
import ssl
import threading
from collections.abc import Callable, Iterator
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from harness.tls import Authority
from service_precheck.core.verdict import Verdict
from service_precheck.kubernetes import exec_credentials, kind_lookup
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.protocols.kube import probe
from service_precheck.reading import parse
from service_precheck.system import clock
from service_precheck.targets.target import Target
from tests.kubernetes.objects import Object

# The status, body and headers of a server's reply.
Reply = tuple[int, Object, dict[str, str]]


def ok(body: Object) -> Reply:
    """Return a reply with status 200."""
    return 200, body, {}


def status(code: int, message: str = "", **headers: str) -> Reply:
    """Return an error reply with this status code."""
    body = {"kind": "Status", "code": code, "message": message}
    return code, body, {name.replace("_", "-"): value for name, value in headers.items()}


def listed(version: str, *items: Object) -> Reply:
    """Return a reply that contains these objects and the resource version of the list."""
    return ok({"metadata": {"resourceVersion": version}, "items": list(items)})


def named(name: str, version: str = "1", **more: object) -> Object:
    """Return an object with this name."""
    return {"metadata": {"name": name, "resourceVersion": version}, **more}


def event(kind: str, resource: Object) -> Object:
    """Return one event of a watch, like "MODIFIED"."""
    return {"type": kind, "object": resource}


class ApiServer:
    """A fake API server that follows a script.

    If `paths` has a reply for the exact path of a request, the server sends it. Otherwise, each
    request for a list gets the next reply in `lists`, and the last reply repeats. Each watch gets
    the next entry of `watches`: either a reply, or a queue of events. A None in the queue ends the
    watch.
    """

    def __init__(self, port: int = 0, tls: ssl.SSLContext | None = None) -> None:
        self.lists: list[Reply | Callable[[], Reply]] = []
        self.watches: list[Reply | queue.Queue[Object | None]] = []
        self.paths: dict[str, Reply] = {}
        self.requests: list[str] = []
        self.tokens: list[str] = []
        # For connections with TLS: the subject of each client certificate, and each requested
        # server name.
        self.client_certificates: list[object] = []
        self.server_names: list[str | None] = []
        outer = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self) -> None:
                outer.reply(self)

            def log_message(self, *_: object) -> None:
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", port), Handler)
        self.server.daemon_threads = True
        if tls is not None:
            tls.sni_callback = lambda _channel, name, _context: self.server_names.append(name)
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.port = self.server.server_address[1]
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()

    def reply(self, handler: BaseHTTPRequestHandler) -> None:
        self.requests.append(handler.path)
        self.tokens.append(handler.headers.get("Authorization", ""))
        if isinstance(handler.connection, ssl.SSLSocket):
            self.client_certificates.append((handler.connection.getpeercert() or {}).get("subject"))
        if handler.path in self.paths:
            self.send(handler, self.paths[handler.path])
        elif "watch=true" in handler.path:
            watch = self.watches.pop(0) if self.watches else queue.Queue()
            if isinstance(watch, tuple):
                self.send(handler, watch)
                return
            handler.send_response(200)
            handler.send_header("Transfer-Encoding", "chunked")
            handler.end_headers()
            try:
                while (event := watch.get()) is not None:
                    raw = json.dumps(event).encode() + b"\n"
                    handler.wfile.write(b"%x\r\n%b\r\n" % (len(raw), raw))
                handler.wfile.write(b"0\r\n\r\n")
            except OSError:
                handler.close_connection = True
        else:
            reply = self.lists.pop(0) if len(self.lists) > 1 else self.lists[0]
            self.send(handler, reply() if callable(reply) else reply)

    def send(self, handler: BaseHTTPRequestHandler, reply: Reply) -> None:
        code, body, headers = reply
        raw = json.dumps(body).encode()
        handler.send_response(code)
        for name, value in headers.items():
            handler.send_header(name, value)
        handler.send_header("Content-Length", str(len(raw)))
        handler.end_headers()
        handler.wfile.write(raw)

    def verbs(self) -> list[str]:
        """Return "list" or "watch" for each request that the server received."""
        return ["watch" if "watch=true" in path else "list" for path in self.requests]

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()


@pytest.fixture
def api() -> Iterator[ApiServer]:
    """Return a fake API server without TLS."""
    with closing(ApiServer()) as server:
        yield server


def kubeconfig(
    folder: Path, server: str, cluster: Object | None = None, context: str = "x", **user: object
) -> Path:
    """Write a kubeconfig file for `server`, with the contexts x and y. Both contexts use the same
    login, `user`."""
    path = folder / "config"
    document = {
        "current-context": context,
        "contexts": [
            {"name": "x", "context": {"cluster": "c", "user": "u", "namespace": "shop"}},
            {"name": "y", "context": {"cluster": "c", "user": "u", "namespace": "other"}},
        ],
        "clusters": [{"name": "c", "cluster": {"server": server, **(cluster or {})}}],
        "users": [{"name": "u", "user": user}],
    }
    path.write_text(json.dumps(document))
    return path


@pytest.fixture
def config(api: ApiServer, tmp_path: Path) -> Path:
    """Return a kubeconfig file for the server `api`."""
    return kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}")


def watching(text: str, timeout: float = 5.0) -> Iterator[Verdict]:
    """Start a watch on a target. Return an iterator over its verdicts."""
    target = parse(text)
    assert isinstance(target, Target)
    assert target.scheme.watch is not None
    return target.scheme.watch(target, Attempt(clock.monotonic() + timeout, Shared()))


@pytest.fixture(autouse=True)
def _fresh(monkeypatch: pytest.MonkeyPatch) -> None:
    """Forget the custom kinds and plugins of earlier tests, and allow watches without a pause
    between them."""
    monkeypatch.setattr(probe, "MIN_WATCH_INTERVAL_SECONDS", 0.0)
    monkeypatch.setattr(kind_lookup, "_found", {})
    monkeypatch.setattr(kind_lookup, "_missing", {})
    monkeypatch.setattr(exec_credentials, "_plugins", {})


@contextlib.contextmanager
def tls_server(name: str, clients: ssl.VerifyMode) -> Iterator[tuple[ApiServer, Authority]]:
    """Start a fake API server with TLS. `clients` sets whether a client needs a certificate."""
    with Authority() as authority:
        certificate = authority.issue(name)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate.chain, certificate.key)
        context.load_verify_locations(authority.file)
        context.verify_mode = clients
        with closing(ApiServer(tls=context)) as server:
            server.lists = [listed("1", named("a"))]
            yield server, authority


@pytest.fixture
def tls_api() -> Iterator[tuple[ApiServer, Authority]]:
    """Return a fake API server with TLS. Clients may have a certificate, but do not need one."""
    with tls_server("127.0.0.1", ssl.CERT_OPTIONAL) as server:
        yield server


class FakePlugin:
    """A credential plugin that runs a shell script. `pids` returns the process id of each run."""

    def __init__(self, folder: Path, script: str) -> None:
        self.runs = folder / "runs"
        self.path = folder / "plugin"
        self.write(script)

    def write(self, script: str) -> None:
        self.path.write_text(f"#!/bin/sh\necho $$ >> {self.runs}\n{script}\n")
        self.path.chmod(0o755)

    def pids(self) -> list[int]:
        return list(map(int, self.runs.read_text().split())) if self.runs.exists() else []


def prints(**status: str) -> str:
    """Return the shell script of a plugin that prints credentials with these fields."""
    return f"printf %s '{json.dumps({'kind': 'ExecCredential', 'status': status})}'"

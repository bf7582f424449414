"""The monitor's HTTP server answers every client at once, whatever the others do. h11 reads each
reply."""

import contextlib
import resource
import socket
import ssl
import struct
import sys
import threading
import time

import h11
import pytest

from harness.netns import NetworkNamespace
from harness.ports import free_port
from harness.process import SOURCE, Gate
from harness.sockets import Server as Occupant
from service_precheck.core.runtime import Runtime
from service_precheck.monitor import server
from service_precheck.monitor.health import Condition, Dependency, Health
from service_precheck.monitor.server import MAX_CLIENTS, SPARE_DESCRIPTORS, EndpointServer
from tests.monitor.connections import (
    MAX_REPLY_SECONDS,
    connect,
    exchange,
    received,
    serving,
)
from tests.report import states


def is_quick(port: int) -> bool:
    """Return True if a probe gets its reply in time.

    On a busy machine, one of ten probes is enough.
    """
    for _ in range(10):
        begun = time.monotonic()
        assert exchange(port, b"GET /readyz HTTP/1.1\r\nHost: x\r\n\r\n") == (200, b"pass\n")
        if time.monotonic() - begun < MAX_REPLY_SECONDS:
            return True
    return False


@pytest.mark.parametrize(
    ("request_", "status"),
    [
        (b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n", 200),
        (b"GET /livez?verbose HTTP/1.1\r\nHost: x\r\n\r\n", 200),
        (b"GET /livez HTTP/1.0\r\n\r\n", 200),
        (b"HEAD /livez HTTP/1.1\r\nHost: x\r\n\r\n", 200),
        (b"GET http://10.0.0.1:8081/livez HTTP/1.1\r\nHost: x\r\n\r\n", 200),
        (b"GET /livez HTTP/1.0\r\nCookie: %b\r\n\r\n" % (b"x" * 20_000), 200),
        (b"GET /nowhere HTTP/1.1\r\nHost: x\r\n\r\n", 404),
        (b"GET http://10.0.0.1:8081 HTTP/1.1\r\nHost: x\r\n\r\n", 200),
        (b"OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n", 405),
        (b"GET\r\n\r\n", 400),
        (b"\0\xff\r\n", 400),
        (b"x" * 100_000, 431),
        (b"GET http://[ HTTP/1.0\r\n\r\n", 400),
        (b"GET //readyz HTTP/1.0\r\n\r\n", 404),
        (b"GET //readyz/ HTTP/1.0\r\n\r\n", 404),
        (b"GET readyz: HTTP/1.0\r\n\r\n", 404),
    ],
)
def test_each_request_gets_a_valid_reply(request_: bytes, status: int) -> None:
    """The server understands all forms of requests, and answers everything else with an error."""
    with serving() as port:
        found, content = exchange(port, request_)
    assert found == status
    assert bool(content) is not request_.startswith(b"HEAD")


def test_pipelined_requests() -> None:
    """A client that sends several requests at once gets one reply, and then the end of the
    connection."""
    with serving() as port:
        found = exchange(port, b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n" * 1000)
    assert found == (200, b"pass\n")


def test_content_of_a_request_does_not_destroy_the_reply() -> None:
    """A client that first sends 20 MB and only then reads receives the whole reply."""
    size = 20_000_000
    with serving() as port:
        head = b"POST /readyz HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n" % size
        status, content = exchange(port, head + bytes(size))
    assert (status, content) == (405, b"only GET and HEAD are possible\n")


@pytest.mark.slow
def test_tls_on_the_plain_port() -> None:
    """A client that tries TLS fails at once, and not after a timeout."""
    with serving() as port, connect(port) as client:
        client.settimeout(server.CLIENT_TIMEOUT_SECONDS / 2)
        with pytest.raises(ssl.SSLError, match=r"(?i)wrong.version|packet length|record layer"):
            ssl.create_default_context().wrap_socket(client, server_hostname="localhost")


@pytest.mark.slow
def test_half_open_requests_hold_up_nobody() -> None:
    """Hundreds of clients send half a request.

    A probe still gets its reply in time, and the oldest of these clients make room for it.
    """
    with serving() as port, contextlib.ExitStack() as stack:
        slow = [stack.enter_context(connect(port)) for _ in range(MAX_CLIENTS + 100)]
        for client in slow:
            with contextlib.suppress(ConnectionError):
                client.sendall(b"GET /livez HTTP/1.1\r\nHost: ")
        assert is_quick(port)
        # If the server closes a connection before it has read the request, the client gets a reset.
        with contextlib.suppress(ConnectionResetError):
            assert slow[0].recv(1) == b""
        slow[-1].sendall(b"x\r\n\r\n")
        assert received(slow[-1]) == (200, b"pass\n")


@pytest.mark.slow
def test_client_that_never_reads(monkeypatch: pytest.MonkeyPatch) -> None:
    """A client requests a large response and never reads it.

    Others do not notice, and the server gives up.
    """
    monkeypatch.setattr(server, "CLIENT_TIMEOUT_SECONDS", 1.0)
    many = Health(
        tuple(Dependency(states.leaf(f"db-{n:05000}"), Condition.UP) for n in range(200)), True
    )
    with serving(lambda: many) as port, socket.socket() as client:
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        client.settimeout(30)
        client.connect(("127.0.0.1", port))
        client.sendall(b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n")
        assert client.recv(15, socket.MSG_PEEK) == b"HTTP/1.1 200 OK"
        assert is_quick(port)
        # The client could notice the end only by reading.
        time.sleep(3 * server.CLIENT_TIMEOUT_SECONDS)
        with pytest.raises(h11.RemoteProtocolError, match="complete message body"):
            received(client)


@pytest.mark.slow
def test_many_clients_that_never_read() -> None:
    """A hundred clients request a large response and never read it.

    They share a few copies, and delay no probe.
    """
    many = Health(
        tuple(Dependency(states.leaf(f"db-{n}"), Condition.UP) for n in range(1000)), True
    )
    made = []

    def health() -> Health:
        made.append(1)
        return many

    with serving(health) as port, contextlib.ExitStack() as stack:
        for _ in range(100):
            client = stack.enter_context(socket.socket())
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            client.connect(("127.0.0.1", port))
            client.sendall(b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n")
        assert exchange(port, b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n") == (200, b"pass\n")
        assert 0 < len(made) < 20


@pytest.mark.slow
def test_client_that_resets_the_connection() -> None:
    """Clients that reset their connections, before or after their request, do no harm."""
    with serving() as port:
        for request in (b"", b"GET", b"GET /livez HTTP/1.0\r\n\r\n"):
            client = connect(port)
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.sendall(request)
            client.close()
        assert is_quick(port)


def test_defect_in_an_endpoint(capfd: pytest.CaptureFixture[str]) -> None:
    """An unexpected error ends one request with status 500, and is logged.

    Liveness does not fail.
    """

    def health() -> Health:
        raise KeyError("secret")

    with serving(health) as port:
        assert exchange(port, b"GET /readyz HTTP/1.0\r\n\r\n")[0] == 500
        assert exchange(port, b"GET /livez HTTP/1.0\r\n\r\n") == (200, b"pass\n")
    log = capfd.readouterr().err
    assert "KeyError" in log
    assert "secret" not in log.partition("raise")[0]


FULL = """
import sys
from service_precheck.monitor.health import Change, Condition, Dependency, Health, Status
from service_precheck.monitor.server import EndpointServer
server = EndpointServer(Health, int(sys.argv[1]))
print("open", flush=True)
server.run()
"""


@pytest.mark.slow
def test_full_table_of_descriptors() -> None:
    """Without a free descriptor, the server still answers a few clients at a time.

    The others have to wait, and the server uses little CPU time meanwhile.
    """
    port, env = free_port(), {"PYTHONPATH": str(SOURCE)}
    with (
        Gate(str(port), command=[sys.executable, "-c", FULL], env=env) as program,
        contextlib.ExitStack() as stack,
    ):
        program.wait_output("open")
        used = program.fds()
        first_free = next(number for number in range(1000) if number not in used)
        # The server reads the limit when it starts to run, so lower the limit only after a reply.
        livez = b"GET /livez HTTP/1.0\r\n\r\n"
        assert exchange(port, livez) == (200, b"pass\n")
        before = resource.prlimit(program.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(program.pid, resource.RLIMIT_NOFILE, (first_free, before[1]))
        for _ in range(10 * SPARE_DESCRIPTORS):
            assert exchange(port, livez) == (200, b"pass\n")
        for _ in range(SPARE_DESCRIPTORS):
            stack.enter_context(connect(port))
        with connect(port) as client:
            client.sendall(livez)
            client.settimeout(1.0)
            ticks = cpu_time(program)
            with pytest.raises(TimeoutError):
                client.recv(1)
            assert cpu_time(program) - ticks < 0.1
            client.settimeout(30)
            resource.prlimit(program.pid, resource.RLIMIT_NOFILE, before)
            assert received(client) == (200, b"pass\n")


def cpu_time(program: Gate) -> float:
    """Return the CPU time that a program has used, in seconds."""
    fields = program.proc("stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / 100


def test_both_families() -> None:
    """Without a host, the server accepts connections over IPv4 and IPv6."""
    with serving(host="") as port:
        for host in ("127.0.0.1", "::1"):
            assert exchange(port, b"GET /livez HTTP/1.0\r\n\r\n", host)[0] == 200


def test_one_address() -> None:
    """With a host, the server listens only there."""
    with serving(host="::1") as port:
        assert exchange(port, b"GET /livez HTTP/1.0\r\n\r\n", "::1")[0] == 200
        with pytest.raises(ConnectionRefusedError):
            connect(port)


def test_machine_without_ipv6(monkeypatch: pytest.MonkeyPatch) -> None:
    """If the kernel has no IPv6, the server uses IPv4.

    Only a boot parameter of the kernel turns IPv6 off.
    """
    monkeypatch.setattr(socket, "has_dualstack_ipv6", lambda: False)
    with serving(host="") as port:
        assert exchange(port, b"GET /livez HTTP/1.0\r\n\r\n")[0] == 200


def test_port_in_use() -> None:
    """If another program uses the port, the error names the port."""
    with Occupant() as other, pytest.raises(OSError, match=f"port {other.port}: Address already"):
        EndpointServer(Health, other.port)


def test_close_frees_the_port() -> None:
    """After `close`, another server can use the port at once, even if a client is still
    connected."""
    port = free_port()
    first = EndpointServer(Health, port)
    thread = threading.Thread(target=first.run)
    thread.start()
    with connect(port) as client:
        client.sendall(b"GET")
        first.close()
        second = socket.create_server(("", port))
        second.close()
        thread.join(30)
        with contextlib.suppress(ConnectionResetError):
            assert client.recv(1) == b""


@pytest.mark.slow
def test_clients_leave_descriptors_for_the_application(monkeypatch: pytest.MonkeyPatch) -> None:
    """With a limit of 256 descriptors, the server keeps only the newest 32 connections."""
    monkeypatch.setattr("os.sysconf", lambda _: 256)
    with serving() as port, contextlib.ExitStack() as stack:
        slow = [stack.enter_context(connect(port)) for _ in range(40)]
        slow[7].settimeout(server.CLIENT_TIMEOUT_SECONDS / 2)
        assert slow[7].recv(1) == b""
        slow[8].sendall(b"GET /livez HTTP/1.0\r\n\r\n")
        assert received(slow[8]) == (200, b"pass\n")


@pytest.mark.parametrize("space", [b" ", b"\t", b"\r\n "])
def test_long_white_space_never_reaches_h11(space: bytes) -> None:
    """If such a header were invalid, h11 would stop all threads of the application for seconds."""
    with serving() as port:
        status, _ = exchange(port, b"GET /livez HTTP/1.0\r\nX:%ba\r\n\r\n" % (space * 1000))
    assert status == 400


@pytest.mark.system
@pytest.mark.parametrize(
    ("runtime", "host", "client", "details"),
    [
        ("machine", "", "10.53.0.2", 403),
        ("machine", "", "fd00::2", 403),
        ("machine", "", "127.0.0.1", 200),
        ("machine", "", "::1", 200),
        ("machine", "0.0.0.0", "10.53.0.2", 200),
        ("machine", "10.53.0.2", "10.53.0.2", 200),
        ("container", "", "10.53.0.2", 200),
        ("pod", "", "10.53.0.2", 200),
    ],
)
def test_who_sees_the_details(runtime, host, client, details, monkeypatch) -> None:
    """The network of a laptop sees no users and errors, but a load balancer keeps its probe."""
    monkeypatch.setattr(server, "detect_runtime", lambda: Runtime(runtime))

    def statuses() -> list[int]:
        paths = (b"/", b"/healthz?a", b"/readyz", b"/livez", b"/metrics")
        with serving(host=host) as port:
            return [exchange(port, b"GET %b HTTP/1.0\r\n\r\n" % at, client)[0] for at in paths]

    with NetworkNamespace("10.53.0.2", "fd00::2") as network:
        assert network.inside(statuses) == [details, details, 200, 200, 200]

"""Tests in a pod whose connections go through a real proxy, as in Istio and Linkerd."""

import contextlib
import errno
import os
import socket
import threading
import time
from collections.abc import Iterator
from typing import NoReturn

import pytest

from harness.attempts import probe
from harness.mesh import EXCLUDED, PORT6, SERVER, SERVER6, SILENT, Mesh
from harness.netns import PORT, RESET
from harness.ports import free_port
from harness.process import run
from harness.sockets import Connection, Server, hang, say
from service_precheck.core.verdict import Verdict
from service_precheck.net import sockets
from service_precheck.net.attempt import Shared
from service_precheck.net.mesh import TcpCounters, tcp_counters

# A proxy that accepts every connection keeps it open for this long before it counts.
SETTLE = 2.0
SERVERS = ((SERVER, 0), (SERVER6, PORT6))


@pytest.fixture(scope="module")
def mesh() -> Iterator[Mesh]:
    """Return a pod in a mesh whose proxy is running."""
    with Mesh() as mesh:
        mesh.start_proxy()
        yield mesh


@pytest.fixture(scope="module")
def plain() -> Iterator[Mesh]:
    """Return a pod without a mesh."""
    with Mesh(redirected=False) as plain:
        yield plain


def ask(mesh: Mesh, target: str) -> tuple[Verdict, float]:
    """Make one attempt from inside the pod. Return the verdict and the duration."""
    begun = time.monotonic()
    verdict = mesh.pod.inside(lambda: probe(target, Shared()))
    return verdict, time.monotonic() - begun


@pytest.mark.system
@pytest.mark.parametrize(("host", "port"), SERVERS)
def test_a_closed_port_behind_a_proxy(mesh: Mesh, host: str, port: int) -> None:
    """The proxy accepts a connection to a closed port, then closes it.

    The hint must not suggest `#settle=10ms`, which would make a closed port ready.
    """
    with Server(host=host, port=port, place=mesh.network, opened=False) as server:
        for _ in range(4):
            verdict = ask(mesh, server.address)[0]
            assert verdict.cause == "closed-early"
            assert "#settle" not in verdict.hint


@pytest.mark.system
@pytest.mark.parametrize(("host", "port"), SERVERS)
def test_a_silent_server_behind_a_proxy(mesh: Mesh, host: str, port: int) -> None:
    """A port is ready once the proxy has kept a connection open for two seconds.

    The verdict states what this proves.
    """
    with Server(hang, host=host, port=port, place=mesh.network) as server:
        verdict, took = ask(mesh, server.address)
    assert verdict.ready
    assert verdict.seen == (
        f"{server.address} did not refuse a connection: a proxy in this pod kept it open for 2 s"
    )
    assert took > SETTLE


@pytest.mark.system
@pytest.mark.parametrize("delay", [0.0, 0.3])
def test_a_server_that_speaks_first_behind_a_proxy(mesh: Mesh, delay: float) -> None:
    """Only the server itself can send a greeting, so the port is ready at once."""

    def greet(connection: Connection) -> None:
        connection.wait(delay)
        say(b"220 hello\r\n")(connection)

    with Server(greet, host=SERVER, place=mesh.network) as server:
        verdict, took = ask(mesh, server.address)
    assert verdict.seen == f"{server.address} accepts connections"
    assert took < SETTLE


@pytest.mark.system
def test_a_host_that_never_answers_behind_a_proxy(mesh: Mesh) -> None:
    """With `settle`, the gate waits until the proxy gives up.

    The time may be longer than the timeout of an attempt.
    """
    assert ask(mesh, f"{SILENT}:80")[0].ready
    assert ask(mesh, f"{SILENT}:80#settle=6s")[0].cause == "closed-early"


@pytest.mark.system
def test_a_port_that_the_mesh_excludes(mesh: Mesh) -> None:
    """Connections to an excluded port do not go through the proxy, so the usual rules apply."""
    assert ask(mesh, f"{SERVER}:{EXCLUDED}")[0].cause == "refused"
    with Server(hang, host=SERVER, port=EXCLUDED, place=mesh.network) as server:
        verdict, took = ask(mesh, server.address)
    assert verdict.seen == f"{server.address} accepts connections"
    assert took < SETTLE


@pytest.mark.system
@pytest.mark.parametrize(("host", "port"), SERVERS)
def test_a_proxy_that_is_not_running(host: str, port: int) -> None:
    """A classic sidecar starts only after the gate, which then waits for ever.

    Until the proxy runs, the kernel refuses all connections. The hint names the settings that help.
    """
    with Mesh() as mesh, Server(hang, host=host, port=port, place=mesh.network) as server:
        for scheme in ("tcp", "http", "redis"):
            verdict = ask(mesh, f"{scheme}://{server.address}")[0]
            assert verdict.cause == "mesh"
            assert verdict.seen == (
                f"{server.address} refused the connection, because connections from this pod go "
                "through a proxy that is not running"
            )
            assert f'excludeOutboundPorts: "{server.port}"' in verdict.hint
        mesh.start_proxy()
        assert ask(mesh, server.address)[0].ready


@pytest.mark.system
@pytest.mark.parametrize("host", [SERVER, SERVER6])
def test_a_firewall_is_not_a_mesh(plain: Mesh, host: str) -> None:
    """A server or a firewall that refuses connections does not look like a proxy that is not
    running."""
    with Server(hang, host=host, place=plain.network) as server:
        assert ask(plain, server.address)[0].ready
        for how in (PORT, RESET):
            plain.network.reject(host, server.port, how)
            assert ask(plain, server.address)[0].cause == "refused"
            plain.network.clear()


@contextlib.contextmanager
def traffic(mesh: Mesh) -> Iterator[None]:
    """Open connections inside the pod all the time, to an open port and to a closed one."""
    ended = threading.Event()
    with Server(place=mesh.pod) as server:
        closed = free_port(place=mesh.pod)

        def connect() -> None:
            while not ended.wait(0.005):
                for port in (server.port, closed):
                    with socket.socket() as client:
                        client.connect_ex(("127.0.0.1", port))

        thread = threading.Thread(target=lambda: mesh.pod.inside(connect))
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()


@pytest.mark.system
def test_other_connections_do_not_look_like_a_proxy(plain: Mesh) -> None:
    """Other programs in the pod may also accept and refuse connections."""
    with traffic(plain), Server(hang, host=SERVER, place=plain.network) as server:
        for _ in range(5):
            verdict, took = ask(plain, server.address)
            assert verdict.seen == f"{server.address} accepts connections"
            assert took < SETTLE
            assert ask(plain, f"{SERVER}:1")[0].cause == "refused"


def test_no_search_for_a_proxy_in_front_of_this_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    """A proxy intercepts only connections to other machines.

    After the first refused connection to an address of this machine, attempts no longer read the
    kernel's counters.
    """
    read, reads = tcp_counters, []

    def count() -> TcpCounters:
        reads.append(True)
        return read()

    monkeypatch.setattr("service_precheck.net.mesh.tcp_counters", count)
    shared = Shared()
    for _ in range(3):
        assert probe(f"127.0.0.1:{free_port()}", shared).cause == "refused"
        assert len(reads) == 2


@pytest.mark.system
def test_an_address_that_cannot_be_checked_is_not_local(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without a free file descriptor or a route, the gate cannot find out whether an address
    belongs to this machine. It then still searches for a proxy."""

    def fail(*_: object) -> NoReturn:
        raise OSError(errno.EMFILE, os.strerror(errno.EMFILE))

    shared = Shared()
    with Mesh() as mesh:
        monkeypatch.setattr(sockets, "udp", fail)
        mesh.pod.inside(lambda: probe(f"{SERVER}:80", shared))
        monkeypatch.undo()
        assert mesh.pod.inside(lambda: probe(f"{SERVER}:80", shared)).cause == "mesh"


@pytest.mark.system
@pytest.mark.parametrize("option", ["--keep-waiting", "--timeout=30s"])
def test_auto_does_not_wait_for_a_proxy(option: str) -> None:
    """The application starts at once, because a classic sidecar starts only after the gate."""
    with Mesh() as mesh:
        done = run(option, "auto", env={"DB_HOST": SERVER}, inside=[mesh.pod])
    assert done.status == 0
    assert "no longer waits for it [mesh]" in done.stderr

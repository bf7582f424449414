"""While a port is closed, the gate polls between its attempts. No server gets more work."""

import socket
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.fixtures import Enter
from harness.http_servers import ScriptedHTTP, respond
from harness.mesh import SERVER, Mesh
from harness.names import ScriptedDNS
from harness.netns import PORT, Etc, resolv_conf
from harness.process import Gate, own_threads
from harness.sockets import Server, close, hang
from service_precheck import WaitTimeout, wait
from service_precheck.engine import schedule
from service_precheck.net import port_poll, sockets
from service_precheck.net.attempt import Attempt
from tests.monitor.running import until

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def long_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make each pause an hour long, so that only a poll can end it."""
    monkeypatch.setattr(schedule, "next_wait", lambda *_, **__: 3600.0)
    # The last attempt before a timeout would end the pause, too.
    monkeypatch.setattr("service_precheck.engine.gate.LAST_ATTEMPT_SECONDS", 3600.0)


@pytest.fixture
def dialled(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """Return the port of each connection attempt in this process."""
    ports: list[int] = []
    start_connecting = sockets.start_connecting

    def record(address: str, port: int) -> socket.socket:
        ports.append(port)
        return start_connecting(address, port)

    monkeypatch.setattr(sockets, "start_connecting", record)
    return ports


def test_a_poll_ends_the_pause(enter: Enter) -> None:
    """The attempt uses the poll's connection, so the server gets only this one."""
    web = enter(ScriptedHTTP(opened=False))
    web.on("*", respond(200))
    web.open_after(0.5)
    assert wait(f"{web.url}/", timeout=30).ready
    assert (len(web.connections), len(web.requests)) == (1, 1)


def test_polls_replace_short_pauses(
    enter: Enter, dialled: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    """A closed port gets polls instead of whole attempts, unless `#interval` demands them."""
    monkeypatch.setattr(schedule, "next_wait", lambda *_, **__: 0.025)
    monkeypatch.setattr(schedule, "POLLING_SECONDS", 3600.0)
    polled, probed = (enter(Server(hang, opened=False)) for _ in range(2))
    with ThreadPoolExecutor() as pool:
        outcome = pool.submit(wait, polled.address, f"{probed.address}#interval=50ms", timeout=30)
        until(lambda: min(dialled.count(polled.port), dialled.count(probed.port)) >= 10)
        polled.open()
        probed.open()
    few, many = (state.attempts for state in outcome.result().states)
    # One attempt fails, and one succeeds. On a slow machine, more of them confirm that.
    assert few < 6 <= many


def test_a_server_with_several_addresses(enter: Enter, monkeypatch: pytest.MonkeyPatch) -> None:
    """It gets only one connection, too."""
    server = enter(Server(hang, host="0.0.0.0", opened=False))
    addresses = tuple(f"127.0.0.{last}" for last in range(1, 6))
    monkeypatch.setattr(Attempt, "addresses", lambda *_, **__: addresses)
    server.open_after(0.5)
    assert wait(f"db:{server.port}", timeout=30).ready
    server.wait_connections(1)
    assert len(server.connections) == 1


def test_a_starting_server_gets_the_whole_pause(enter: Enter) -> None:
    """Once the port is open, the gate stops polling."""
    web = enter(ScriptedHTTP(opened=False))
    web.on("*", respond(503))
    web.open_after(0.3)
    with pytest.raises(WaitTimeout, match="503"):
        wait(f"{web.url}/", timeout=2)
    assert len(web.connections) == 1


def test_a_poll_does_not_trust_a_proxy(enter: Enter) -> None:
    """A connection from a poll must stay open like any other."""
    proxy = enter(Server(close, opened=False))
    proxy.open_after(0.3)
    with pytest.raises(WaitTimeout, match="closed-early"):
        wait(f"{proxy.address}#settle=1s", timeout=2)
    assert len(proxy.connections) == 1


def test_no_polls_after_another_server_was_reached(enter: Enter, dialled: list[int]) -> None:
    """Each attempt costs the first server a request, so a closed port must not hasten it."""
    closed = enter(Server(hang, opened=False))
    web = enter(ScriptedHTTP())
    web.on("*", respond(302, b"", ("Location", f"http://{closed.address}/")))
    with pytest.raises(WaitTimeout, match="refused"):
        wait(f"{web.url}/#redirects=any", timeout=1)
    assert dialled == [web.port, closed.port]


def test_no_polls_for_many_targets(enter: Enter, dialled: list[int]) -> None:
    """Many targets keep their slower pace."""
    closed = enter(Server(hang, opened=False))
    targets = [f"{closed.address}#name=n{number}" for number in range(30)]
    with pytest.raises(WaitTimeout):
        wait(*targets, timeout=1)
    assert len(dialled) == len(targets)


def test_no_polls_in_a_long_wait(
    enter: Enter, dialled: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    """After the first minutes, only the schedule counts."""
    monkeypatch.setattr(schedule, "STEADY_SECONDS", 1e-9)
    with pytest.raises(WaitTimeout):
        wait(enter(Server(hang, opened=False)).address, timeout=1)
    assert len(dialled) == 1


def test_polls_end_with_the_wait(enter: Enter) -> None:
    """After `wait` has returned, no thread keeps polling."""
    with pytest.raises(WaitTimeout):
        wait(enter(Server(hang, opened=False)).address, timeout=0.5)
    until(lambda: not own_threads())


@pytest.fixture
def network() -> Iterator[Mesh]:
    """Return a pod, and a network at the other end of a cable."""
    with Mesh(redirected=False) as mesh:
        yield mesh


@pytest.mark.system
def test_services_without_endpoints(network: Mesh, enter: Enter) -> None:
    """kube-proxy refuses with ICMP, at most once a second for all Services together.

    The cause stays `refused`, each name needs less than a query a second, and each server gets one
    connection.
    """
    dns = enter(ScriptedDNS(host=SERVER, port=53, place=network.network))
    servers = [enter(Server(hang, host=SERVER, place=network.network)) for _ in range(3)]
    for server in servers:
        dns.add(f"db{server.port}.example", "A", SERVER, ttl=0)
        network.network.reject(SERVER, server.port, PORT)
    targets = [f"db{server.port}.example.:{server.port}" for server in servers]
    gate = enter(Gate("-v", *targets, inside=[network.pod, enter(Etc(resolv_conf(SERVER)))]))
    # The kernel's first six refusals have no limit.
    until(lambda: gate.stderr.count("[refused]") >= 18)
    assert "[connect-timeout]" not in gate.stderr
    assert dns.count(rdtype="A") <= gate.stderr.count("[refused]") + len(servers)
    network.network.clear()
    assert gate.wait().status == 0
    assert [len(server.connections) for server in servers] == [1, 1, 1]


@pytest.mark.system
@pytest.mark.parametrize(("remembered", "cause"), [(60.0, "refused"), (0.0, "connect-timeout")])
def test_a_port_that_falls_silent(
    network: Mesh, enter: Enter, monkeypatch: pytest.MonkeyPatch, remembered: float, cause: str
) -> None:
    """Silence counts as a refusal only for a while."""
    monkeypatch.setattr(schedule, "next_wait", lambda *_, **__: 0.2)
    monkeypatch.setattr(schedule, "POLLING_SECONDS", 0.2)
    monkeypatch.setattr(port_poll, "ANSWER_SECONDS", 0.2)
    monkeypatch.setattr(port_poll, "SILENCE_SECONDS", remembered)
    server = enter(Server(hang, host=SERVER, place=network.network, opened=False))
    first_poll = port_poll.PortPoller.poll

    def drop_and_poll(
        self: port_poll.PortPoller, polls: port_poll.PortPolls, stop: Callable[[], bool]
    ) -> None:
        network.network.drop(SERVER, server.port)
        first_poll(self, polls, stop)

    monkeypatch.setattr(port_poll.PortPoller, "poll", drop_and_poll)
    with pytest.raises(WaitTimeout, match=cause):
        network.pod.inside(lambda: wait(f"{server.address}#attempt-timeout=300ms", timeout=4))


@pytest.mark.system
def test_a_poll_that_a_mesh_accepts(enter: Enter, monkeypatch: pytest.MonkeyPatch) -> None:
    """If a mesh's proxy accepts a poll, the gate notices the proxy, as after any connection."""
    mesh = enter(Mesh())
    server = enter(Server(hang, host=SERVER, place=mesh.network))
    # Make the proxy's refusal look like the server's.
    monkeypatch.setattr("service_precheck.net.mesh.explain", lambda error, *_: error)
    first_poll = port_poll.PortPoller.poll

    def start_and_poll(
        self: port_poll.PortPoller, polls: port_poll.PortPolls, stop: Callable[[], bool]
    ) -> None:
        mesh.start_proxy()
        first_poll(self, polls, stop)

    monkeypatch.setattr(port_poll.PortPoller, "poll", start_and_poll)
    (state,) = mesh.pod.inside(lambda: wait(server.address, timeout=30)).states
    assert state.verdict is not None
    assert "a proxy in this pod kept it open" in state.verdict.seen

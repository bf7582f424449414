"""Tests of `zookeeper:` with single servers and ensembles.

The driver kazoo must get the same results.
"""

import contextlib
import socket
import threading
from collections.abc import Callable, Iterator
from functools import partial

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.security import make_digest_acl

from harness.attempts import Ask, probe
from harness.facts import check_version
from harness.fixtures import Enter
from harness.names import ScriptedDNS
from harness.opening import opened
from harness.process import Gate
from harness.protocols.zookeeper.server import Ensemble, ZooKeeper, later_release
from harness.sockets import Connection, Server
from harness.tls import Authority
from service_precheck.net.attempt import Shared
from service_precheck.net.dns.resolver import Resolver
from tests.net.dns.simulated import Set

pytestmark = pytest.mark.xdist_group("zookeeper")

EVERY_WORD = {"4lw.commands.whitelist": "*"}
READ_ONLY_MODE = {"readonlymode.enabled": "true"}


@contextlib.contextmanager
def driver(where: str, **options: object) -> Iterator[KazooClient]:
    """Open a session with the driver kazoo."""
    # By default, the driver would retry forever.
    client = KazooClient(where, timeout=5, connection_retry={"max_tries": 1}, **options)
    try:
        client.start(timeout=1)
        yield client
    finally:
        client.stop()
        client.close()


def works(where: str) -> bool:
    """Return True if the driver can open a session and read."""
    try:
        with driver(where) as client:
            return client.exists("/") is not None
    except KazooException, KazooTimeoutError:
        return False


def voters(ensemble: Ensemble) -> int:
    """Return the number of voters that serve, which are the leader and its followers."""
    return sum(server.mode() in ("leader", "follower") for server in ensemble.servers)


@pytest.fixture(scope="module")
def started() -> Iterator[Ensemble]:
    """Return an ensemble of three voters and an observer."""
    with Ensemble(3, observers=1, settings=EVERY_WORD) as made:
        yield made


@pytest.fixture
def ensemble(started: Ensemble) -> Iterator[Ensemble]:
    """Return the ensemble. After the test, start all servers that have stopped."""
    yield started
    started.heal()


@pytest.fixture(scope="module")
def alone() -> Iterator[ZooKeeper]:
    """Return a standalone server."""
    with ZooKeeper() as made:
        yield made


@pytest.mark.smoke
def test_ready(ensemble: Ensemble, ask: Ask) -> None:
    """If the target is ready, the verdict names the servers, their modes, the number of voters and
    the znode."""
    where, leader = ensemble.where, ensemble.leader()
    first, second, third, observer = ensemble.servers
    assert works(where)
    assert ask(f"zookeeper://{where}").seen == f"{first.place} ({first.mode()}) opened a session"
    assert (
        ask(f"zookeeper://{where}#mode=leader").seen == f"{leader.place} (leader) opened a session"
    )
    assert ask(f"zookeeper://{where}#mode=follower").seen.endswith(" (follower) opened a session")
    assert ask(f"zookeeper://{where}#mode=observer").seen == (
        f"{observer.place} (observer) opened a session"
    )
    assert ask(f"zookeeper://{where}#voters=3").seen == (
        f"{first.place} ({first.mode()}), {second.place} ({second.mode()}), "
        f"{third.place} ({third.mode()}) are 3 voters of one ensemble and share a session"
    )
    config = ask(f"zookeeper://{where}/zookeeper/config")
    assert config.seen.endswith("opened a session, and /zookeeper/config exists")
    assert ask(f"zookeeper://{where}#path=/zookeeper/config#voters=2").ready


def test_not_ready(ensemble: Ensemble, ask: Ask) -> None:
    """If the target is not ready, the verdict contains the reason.

    The test covers three reasons: a missing znode, a mode that no server has, and a server without
    a vote.
    """
    where, observer = ensemble.where, ensemble.servers[3]
    alone = ask(f"zookeeper://{where}#mode=standalone")
    assert alone.cause == "not-ready"
    assert f"{observer.place} (observer) is not in standalone mode" in alone.seen
    four = ask(f"zookeeper://{where}#voters=4")
    assert four.cause == "too-few"
    assert four.seen.startswith("3 of 4 voters serve clients: ")
    assert four.seen.endswith(f"; {observer.place} (observer) has no vote")
    znode = ask(f"zookeeper://{where}/hbase")
    assert znode.cause == "missing-object"
    assert znode.seen == f"{ensemble.servers[0].place} has no znode /hbase: NoNode (-101)"
    with driver(where) as client:
        client.create("/hbase")
        assert ask(f"zookeeper://{where}/hbase").ready
        client.delete("/hbase")
    assert not ask(f"zookeeper://{where}/hbase").ready


def test_quorum_lost(ensemble: Ensemble, ask: Ask) -> None:
    """An ensemble of three servers works with two of them.

    With only one, the cause is `no-quorum`. The last server still replies `imok` to `ruok`,
    although no client can use it.
    """
    where = ensemble.where
    last, lost, leader = *ensemble.followers(), ensemble.leader()
    lost.stop()
    assert works(where)
    assert ask(f"zookeeper://{where}").ready
    assert ask(f"zookeeper://{where}#voters=2").ready
    three = ask(f"zookeeper://{where}#voters=3")
    assert three.cause == "too-few"
    assert f"; {lost.place} refused the connection" in three.seen
    leader.stop()
    last.wait_until(lambda: not last.serving())
    assert last.word("ruok") == "imok"
    assert ask(last.place).ready
    assert not works(where)
    for text in (f"zookeeper://{where}", f"zookeeper://{where}#voters=2"):
        verdict = ask(text)
        assert verdict.cause == "no-quorum"
        assert (
            f'{last.place} is up but does not serve: "This ZooKeeper instance is not '
            'currently serving requests"' in verdict.seen
        )
    # `lost` has missed some writes. Debian's ZooKeeper may acknowledge them before NEWLEADER, and
    # the new leader then never gets its quorum.
    leader.start()
    last.wait_until(last.serving)
    leader.wait_until(leader.serving)
    assert works(where)
    assert ask(f"zookeeper://{where}#voters=2").ready


def test_leader_hangs(ensemble: Ensemble, ask: Ask) -> None:
    """If the leader hangs, its followers still report that they serve, but cannot open a session.

    The cause is `no-reply`.
    """
    leader, follower = ensemble.leader(), ensemble.followers()[0]
    leader.pause()
    try:
        verdict = ask(f"zookeeper://{follower.place}", 1.0)
        assert follower.mode() == "follower"
        assert verdict.cause == "no-reply"
        assert verdict.seen.startswith(f"{follower.place} (follower) opened no session within ")
        assert ask(f"zookeeper://{ensemble.where}#voters=2", 1.0).cause == "no-reply"
    finally:
        leader.resume()
    follower.wait_until(lambda: works(follower.place))
    follower.wait_until(lambda: ask(f"zookeeper://{ensemble.where}#voters=3").ready)


def test_wiped_member(ensemble: Ensemble, ask: Ask, gate: Callable[..., Gate]) -> None:
    """If a server has lost its data, it does not count as a voter until it has copied the data from
    the leader."""
    wiped = ensemble.followers()[0]
    wiped.stop()
    wiped.wipe()
    waiting = gate("--output", "json", "-v", f"zookeeper://{ensemble.where}#voters=3")
    waiting.wait_output("too-few")
    wiped.start()
    assert "too-few" in opened(waiting, lambda: voters(ensemble) == 3)
    assert ask(f"zookeeper://{wiped.place}").ready


def test_leader_dies(ensemble: Ensemble, gate: Callable[..., Gate]) -> None:
    """If the leader dies while a gate waits for a znode, the gate keeps waiting.

    It opens when the znode exists.
    """
    waiting = gate("--output", "json", "-v", f"zookeeper://{ensemble.where}#path=/late#voters=2")
    waiting.wait_output("missing-object")
    leader = ensemble.leader()
    leader.stop(9)
    made = threading.Event()

    def make() -> None:
        others = ",".join(node.place for node in ensemble.servers if node is not leader)
        # The servers may still be electing a leader.
        client = KazooClient(others, timeout=5)
        client.start(timeout=30)
        made.set()
        client.create("/late")
        client.stop()
        client.close()

    creator = threading.Thread(target=make)
    creator.start()
    causes = opened(waiting, made.is_set)
    creator.join()
    assert "missing-object" in causes
    assert not causes - {"missing-object", "no-quorum", "too-few", "closed-early", "no-reply"}
    ensemble.heal()
    with driver(ensemble.where) as client:
        client.delete("/late")


@pytest.mark.parametrize("need", [2, 3])
def test_ensemble_starts(need: int, gate: Callable[..., Gate]) -> None:
    """While an ensemble starts, the gate reports what is missing.

    It opens when enough voters serve.
    """
    with Ensemble(3, started=False) as ensemble:
        waiting = gate("--output", "json", "-v", f"zookeeper://{ensemble.where}#voters={need}")
        waiting.wait_output('"refused"')
        first, second, third = ensemble.servers
        first.start()
        waiting.wait_output('"no-quorum"')
        second.start()
        if need == 3:
            waiting.wait_output('"too-few"')
        third.start()
        causes = opened(waiting, lambda: voters(ensemble) >= need)
        assert {"refused", "no-quorum"} <= causes
        assert works(ensemble.where)


def test_standalone(alone: ZooKeeper, ask: Ask) -> None:
    """A standalone server can be ready, but does not count as a voter."""
    check_version("zookeeper", version(alone))
    assert works(alone.place)
    assert ask(f"zookeeper://{alone.place}#mode=standalone").seen == (
        f"{alone.place} (standalone) opened a session"
    )
    assert ask(f"zookeeper://{alone.place}#mode=leader").cause == "not-ready"
    none = ask(f"zookeeper://{alone.place}#voters=1")
    assert (none.cause, none.seen) == ("not-ready", f"{alone.place} (standalone) has no vote")


def test_killed_and_back(alone: ZooKeeper, gate: Callable[..., Gate]) -> None:
    """After a server is killed, the cause is `refused`.

    When the server is back with its data, the gate opens.
    """
    with driver(alone.place) as client:
        client.create("/kept")
    alone.stop(9)
    waiting = gate("--output", "json", "-v", f"zookeeper://{alone.place}/kept")
    waiting.wait_output("refused")
    assert not works(alone.place)
    alone.start()
    assert opened(waiting, alone.serving) <= {"refused", "no-quorum"}
    with driver(alone.place) as client:
        client.delete("/kept")


def version(server: ZooKeeper) -> str:
    """Return the product's name, and the version that the server reports."""
    return "ZooKeeper " + server.word("srvr").partition("version: ")[2].partition("-")[0]


def test_later_release(ask: Ask) -> None:
    """A later release of ZooKeeper leads to the same verdicts.

    The probe causes no warnings in its log.
    """
    with Ensemble(2, jars=later_release()) as ensemble:
        where, leader = ensemble.where, ensemble.leader()
        check_version("zookeeper", version(leader))
        assert ask(f"zookeeper://{where}#mode=leader").ready
        assert ask(f"zookeeper://hdfs:secret@{where}/zookeeper").ready
        assert ask(f"zookeeper://{where}/hbase").cause == "missing-object"
        before = [len(server.log) for server in ensemble.servers]
        for _ in range(50):
            assert ask(f"zookeeper://{where}#voters=2").ready
        for server, size in zip(ensemble.servers, before, strict=True):
            assert "srvr" in server.log[size:]
            assert "WARN" not in server.log[size:]
        last = ensemble.followers()[0]
        leader.pause()
        assert ask(f"zookeeper://{last.place}", 0.5).cause == "no-reply"
        leader.resume()
        leader.stop()
        last.wait_until(lambda: not last.serving())
        assert not works(where)
        assert ask(f"zookeeper://{where}").cause == "no-quorum"


def test_two_ensembles(ensemble: Ensemble, ask: Ask) -> None:
    """Voters count together only if they belong to the same ensemble."""
    with Ensemble(2) as other:
        assert ask(f"zookeeper://{ensemble.where},{other.where}#voters=3").ready
        # Both ensembles give their first server the same ID.
        reasons = ("has the same server ID as", "does not know the session of")
        for stranger, reason in zip(other.servers, reasons, strict=True):
            verdict = ask(f"zookeeper://{ensemble.servers[0].place},{stranger.place}#voters=2")
            assert verdict.cause == "too-few"
            assert verdict.seen.startswith(f"{stranger.place} ({stranger.mode()}) {reason} ")


def test_headless_service(ensemble: Ensemble, names: ScriptedDNS) -> None:
    """The name of a headless service has several addresses. Each address counts as a server."""
    looks = Shared(Resolver(Set(servers=(names.address,))))
    names.add("zk.example", "A", *(server.host for server in ensemble.servers[:3]))
    where = f"zookeeper://zk.example.:{ensemble.port}"
    three = probe(f"{where}#voters=3", looks)
    assert three.ready, three
    assert three.seen.endswith("are 3 voters of one ensemble and share a session")
    ensemble.servers[0].stop()
    assert probe(where, looks).ready
    names.add("gone.example", "TXT", '"x"')
    both = probe(f"zookeeper://gone.example.,zk.example.:{ensemble.port}", looks)
    assert both.ready, both


def test_read_only_mode(ask: Ask) -> None:
    """A server in read-only mode still serves reads when its ensemble has no quorum.

    The cause is `read-only`.
    """
    with Ensemble(2, system=READ_ONLY_MODE, started=False) as ensemble:
        only = ensemble.servers[0]
        only.start()
        only.wait_until(lambda: only.mode() == "read-only")
        assert not works(only.place)
        verdict = ask(f"zookeeper://{only.place}")
        assert verdict.cause == "read-only"
        assert verdict.seen == (f"{only.place} has no quorum and serves only reads")
        with without_srvr(only) as server:
            assert ask(f"zookeeper://{server.address}").cause == "read-only"


@contextlib.contextmanager
def without_srvr(behind: ZooKeeper) -> Iterator[Server]:
    """Start a proxy in front of a server.

    It refuses the command `srvr`, as old servers may, and forwards everything else.
    """

    def behave(connection: Connection) -> None:
        if connection.socket.recv(4, socket.MSG_PEEK) == b"srvr":
            connection.read()
            connection.write(b"srvr is not executed because it is not in the whitelist.\n")
            return
        with socket.create_connection((behind.host, behind.port)) as upstream:

            def back() -> None:
                with contextlib.suppress(OSError):
                    while data := upstream.recv(65_536):
                        connection.write(data)
                with contextlib.suppress(OSError):
                    connection.socket.shutdown(socket.SHUT_WR)

            thread = threading.Thread(target=back)
            thread.start()
            while data := connection.read():
                upstream.sendall(data)
            with contextlib.suppress(OSError):
                upstream.shutdown(socket.SHUT_RDWR)
            thread.join()

    with Server(behave) as server:
        yield server


def test_srvr_not_allowed(ensemble: Ensemble, ask: Ask) -> None:
    """If a server refuses the command `srvr`, the probe opens a session instead.

    Only old servers refuse it. Newer ones reply even if their whitelist of commands is empty.
    """
    with ZooKeeper(settings={"4lw.commands.whitelist": ""}) as bare:
        assert "not in the whitelist" in bare.word("ruok")
        assert ask(f"zookeeper://{bare.place}#mode=standalone").ready
    last, *others = ensemble.servers
    with without_srvr(last) as server:
        where = f"zookeeper://{server.address}"
        assert ask(where).seen == f"{server.address} opened a session"
        assert ask(f"{where}/zookeeper").ready
        for option in ("mode=follower", "voters=1"):
            verdict = ask(f"{where}#{option}")
            assert verdict.cause == "unsupported"
            assert "4lw.commands.whitelist" in verdict.hint
        for other in others:
            other.stop()
        last.wait_until(lambda: not last.serving())
        verdict = ask(where)
        assert verdict.cause == "no-quorum"
        assert verdict.seen == (f"{server.address} refused a session, so it probably has no quorum")


def test_tls(authority: Authority, ask: Ask) -> None:
    """With TLS, the server's certificate must be trusted.

    If the target uses TLS and the port does not, the target is not ready.
    """
    with ZooKeeper(tls=authority.issue()) as server:
        secure = f"zookeeper://localhost:{server.secure_port}"
        assert ask(f"{secure}#ca={authority.file}").ready
        assert ask(f"{secure}#tls").cause == "tls-untrusted"
        assert ask(f"{secure}#insecure").ready
        plain = ask(secure, 0.5)
        assert plain.cause == "no-reply"
        assert "#tls" in plain.hint
        assert ask(f"zookeeper://{server.place}#ca={authority.file}").cause == "closed-early"
        assert ask(f"zookeeper://{server.place}").ready


def test_client_certificates(authority: Authority, ask: Ask) -> None:
    """If the server requires a client certificate, the probe sends the one in the target."""
    with ZooKeeper(tls=authority.issue(), demand=authority) as server:
        where = f"zookeeper://localhost:{server.secure_port}#ca={authority.file}"
        client = authority.client()
        assert ask(f"{where}#cert={client.chain}#key={client.key}").ready
        assert ask(where).cause == "tls-client-cert"


def test_limit_of_connections(ask: Ask) -> None:
    """If a client has as many connections as the server allows (`maxClientCnxns`), the cause is
    `closed-early`.

    The hint names this setting.
    """
    with ZooKeeper(settings={"maxClientCnxns": 1}) as server:
        with driver(server.place):
            verdict = ask(f"zookeeper://{server.place}")
            assert verdict.cause == "closed-early"
            assert "maxClientCnxns" in verdict.hint
        server.wait_until(server.serving)
        assert ask(f"zookeeper://{server.place}").ready


def test_login(
    alone: ZooKeeper, ask: Ask, gate: Callable[..., Gate], monkeypatch: pytest.MonkeyPatch
) -> None:
    """To check a login, the probe reads the znode.

    With `on-auth-refused=fail`, a refused login ends the gate.
    """
    acl = make_digest_acl("hdfs", "right-secret", read=True)
    where = f"{alone.place}/hadoop-ha"
    with driver(alone.place) as client:
        client.create("/hadoop-ha", b"x" * 100_000, acl=[acl])
        try:
            assert ask(f"zookeeper://hdfs:right-secret@{where}").seen == (
                f"{alone.place} (standalone) opened a session, and hdfs may read /hadoop-ha"
            )
            monkeypatch.setenv("ZK_PASSWORD", "right-secret")
            assert ask(f"zookeeper://{where}#user=hdfs#password-env=ZK_PASSWORD").ready
            rejected = ask(f"zookeeper://hdfs:wrong-secret@{where}")
            assert rejected.cause == "auth-refused"
            assert (
                rejected.seen
                == f"{alone.place} does not allow hdfs to read /hadoop-ha: NoAuth (-102)"
            )
            # In ZooKeeper 3.8.0, a user without permissions may still check whether a znode exists.
            assert ask(f"zookeeper://{where}").ready
            final = gate(f"zookeeper://hdfs:wrong-secret@{where}#on-auth-refused=fail").wait()
            assert final.status == 1
            assert "wrong-secret" not in final.stdout + final.stderr
        finally:
            client.add_auth("digest", "hdfs:right-secret")
            client.delete("/hadoop-ha")


def test_enforced_logins(ask: Ask) -> None:
    """A server that enforces logins opens a session for any client, but then requires a login.

    If the server requires a login with SASL, the cause is `unsupported`.
    """
    enforced = {
        "zookeeper.enforce.auth.enabled": "true",
        "zookeeper.authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    }
    with ZooKeeper(system=enforced | {"zookeeper.enforce.auth.schemes": "digest"}) as server:
        assert ask(f"zookeeper://{server.place}").seen == (
            f"{server.place} (standalone) opened a session, "
            "but anything else requires authentication (no credentials given)"
        )
        assert ask(f"zookeeper://{server.place}/zookeeper").cause == "auth-required"
        assert ask(f"zookeeper://me:secret@{server.place}/zookeeper").ready
        assert ask(f"zookeeper://me:secret@{server.place}").seen == (
            f"{server.place} (standalone) opened a session; the credentials were not checked, "
            "because the target has no path"
        )
        with pytest.raises(KazooException):
            with driver(server.place) as client:
                client.exists("/zookeeper")
        with driver(server.place, auth_data=[("digest", "me:secret")]) as client:
            assert client.exists("/zookeeper")
    with ZooKeeper(system=enforced | {"zookeeper.enforce.auth.schemes": "sasl"}) as server:
        verdict = ask(f"zookeeper://me:secret@{server.place}/zookeeper")
        assert verdict.cause == "unsupported"
        assert "SASL" in verdict.hint
        assert ask(f"zookeeper://me:secret@{server.place}").ready


def test_a_thousand_probes(alone: ZooKeeper, ask: Ask) -> None:
    """After a thousand probes, the log has no new warning, and the server has no open session or
    connection."""
    before = len(alone.log)
    for _ in range(1000):
        assert ask(f"zookeeper://{alone.place}/zookeeper").ready
    lines = alone.log[before:].splitlines()
    assert {line for line in lines if "Processing srvr command" not in line} <= {
        line for line in lines if "INFO" in line and "Creating new log file" in line
    }
    assert len(lines) <= 1001
    assert "\nConnections: 1\n" in alone.word("srvr")


def test_shared_sessions_leave_no_trace(enter: Enter, ask: Ask) -> None:
    """To compare voters, the probe uses one session on several servers.

    This leaves no warning, session or connection behind.
    """
    # ZooKeeper 3.8.0 can overlook a commit until the next request arrives, and this test makes many
    # commits.
    ensemble = enter(Ensemble(3, observers=1, settings=EVERY_WORD, jars=later_release()))
    # The first session after an election always causes a warning, so open one before the test.
    assert works(ensemble.where)
    for server in ensemble.servers:
        server.wait_until(partial(is_idle, server))
    before = [len(server.log) for server in ensemble.servers]
    for _ in range(50):
        assert ask(f"zookeeper://{ensemble.where}#voters=3").ready
        assert not ask(f"zookeeper://{ensemble.where}/nowhere").ready
    log = "".join(server.log[size:] for server, size in zip(ensemble.servers, before, strict=True))
    assert "WARN" not in log
    assert "ERROR" not in log
    assert "Exception" not in log
    for server in ensemble.servers:
        server.wait_until(partial(is_idle, server))


def is_idle(server: ZooKeeper) -> bool:
    """Return True if the server has no session, and only one connection, which this check uses."""
    reply = server.word("mntr")
    return "zk_num_alive_connections\t1\n" in reply and "zk_global_sessions\t0\n" in reply


def test_log_without_a_quorum(ask: Ask) -> None:
    """If a server has no quorum, each probe adds one line to its log.

    A check that only connects to the port adds a stack trace.
    """
    with Ensemble(2, started=False) as ensemble:
        server = ensemble.servers[0]
        server.start()
        server.wait_until(lambda: "not currently serving" in server.word("srvr"))

        def lines(text: str, times: int) -> list[str]:
            before = server.log.count("NIOServerCnxn")
            for _ in range(times):
                ask(text)
            server.wait_until(lambda: server.log.count("NIOServerCnxn") >= before + times)
            return [line for line in server.log.splitlines() if "NIOServerCnxn -" in line][-times:]

        assert all("INFO" in line for line in lines(f"zookeeper://{server.place}", 100))
        assert "WARN" in lines(server.place, 1)[0]
        with without_srvr(server) as bare:
            assert "WARN" in lines(f"zookeeper://{bare.address}", 1)[0]

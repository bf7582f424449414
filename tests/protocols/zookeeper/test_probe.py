"""Tests of `zookeeper:` with scripted servers: unusual replies, and errors in targets."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from harness.attempts import Ask, probe
from harness.errors import reports
from harness.fixtures import Enter
from harness.ports import free_port
from harness.sockets import Behaviour, Connection, Server, close, hang
from service_precheck import reading
from service_precheck.core.errors import UsageError
from service_precheck.net.attempt import Shared
from service_precheck.protocols.zookeeper.client import ServerError
from service_precheck.protocols.zookeeper.probe import znode
from service_precheck.targets.target import Target

SESSION = (7).to_bytes(8, "big") + (16).to_bytes(4, "big") + b"p" * 16


def packet(body: bytes) -> bytes:
    """Return a packet: the length of the body, and then the body."""
    return len(body).to_bytes(4, "big") + body


def code(number: int) -> bytes:
    """Encode a number, such as an error code, in four bytes."""
    return number.to_bytes(4, "big", signed=True)


def opened(number: bytes = SESSION, last: bytes = b"\0") -> bytes:
    """Return a `ConnectResponse`, which opens a session. Old servers do not send its last byte."""
    return packet(bytes(4) + code(10_000) + number + last)


def server(
    srvr: bytes = b"Zookeeper version: 3.9.3\nMode: leader\n",
    session: bytes = opened(),
    *codes: int,
    then: Behaviour = close,
) -> Behaviour:
    """Return the behaviour of a server.

    It replies `srvr` to the command of that name and `session` to a request for a session. It
    replies to each further request with one of the error codes.
    """

    def behave(connection: Connection) -> None:
        if connection.read() == b"srvr":
            connection.write(srvr)
            return
        connection.write(session)
        for number in codes:
            request = connection.read()
            connection.write(packet(request[4:8] + bytes(8) + code(number)))
        then(connection)

    return behave


@pytest.mark.parametrize(
    ("text", "expected_text"),
    [
        ("zk/a#path=/b", "the target has two paths"),
        ("zk#path=hbase", "the path must start at the root; write /hbase"),
        ("zk#path=/a//b", "has an empty part; write /a/b"),
        ("zk/a/", "has an empty part; write /a"),
        ("zk/a/../b", "contains . or ..; write the path from the root"),
        ("zk/a%00b", "the path contains a control character"),
        ("zk?x=1", "a ZooKeeper target has no query"),
        (
            "zk#voters=2#mode=leader",
            (
                "#voters= counts all leaders and followers, so it cannot be combined with #mode=; "
                "remove one of them"
            ),
        ),
        ("10.0.0.1,10.0.0.2#voters=3", "#voters=3 needs 3 servers, but the target has 2"),
        ("me%3Ayou:secret@zk/a", "the user contains a colon"),
        ("me:secret@zk/a#user=you", "has a user before the host and in #user="),
        ("zk#tls=false#ca=/ca.pem", "#tls= turns TLS off"),
        ("zk#mode=master", "use any, leader"),
    ],
)
def test_errors(text: str, expected_text: str) -> None:
    """The parser rejects targets that cannot work, and shows what to write instead."""
    with pytest.raises(UsageError) as caught:
        reading.parse(f"zookeeper://{text}")
    assert reports(caught.value, expected_text)


def test_no_session_without_the_password(ask: Ask) -> None:
    """If the probe cannot read the password file, it does not connect.

    Opening a session would be useless, and all servers of the ensemble would have to record the
    session.
    """
    with Server(server()) as node:
        verdict = ask(f"zookeeper://{node.address}/a#user=me#password-file=/none/there")
        assert node.connections == []
    assert verdict.cause == "local"
    assert "/none/there cannot be read" in verdict.seen


@pytest.mark.parametrize(
    ("text", "path"),
    [
        ("zk", ""),
        ("zk/", ""),
        ("zk#path=/", "/"),
        ("zk1,zk2:2182/kafka/brokers", "/kafka/brokers"),
        ("zk/with%20space", "/with space"),
        ("zk#path=/kafka", "/kafka"),
        ("one-name#voters=3", ""),
    ],
)
def test_path(text: str, path: str) -> None:
    """A target contains the path of the znode after the hosts, as ZooKeeper's connection strings
    do, or in the option `path`."""
    leaf = reading.parse(f"zookeeper://{text}")
    assert isinstance(leaf, Target)
    assert znode(leaf) == path


@pytest.mark.parametrize(
    ("behaviour", "cause", "seen"),
    [
        (server(b"Mode: leader\n", opened(), 0), None, "(leader) opened a session"),
        (server(b"Mode: leader\n", opened(last=b""), 0), None, "(leader) opened a session"),
        (server(b"Mode: chief\n"), "protocol", "does not speak ZooKeeper; it sent 'Mode: chief'"),
        (server(b""), "closed-early", "closed it without a reply"),
        (server(b"x" * 9000), "protocol", "more than 8192 bytes in reply to srvr"),
        (server(session=b""), "closed-early", "closed the connection"),
        (server(session=packet(b"")), "protocol", "an invalid reply to a session request"),
        (server(session=packet(bytes(12) + code(-119))), "read-only", "has no quorum"),
        (server(session=opened(last=b"\1")), "read-only", "has no quorum"),
        (server(session=opened(bytes(8) + SESSION[8:])), "protocol", "without an ID"),
        (
            server(session=b"\x7f\xff\xff\xff"),
            "protocol",
            "bytes for its reply to a session request",
        ),
        (server(b"Mode: leader\n", opened(), -4), "not-ready", "ConnectionLoss (-4)"),
        (server(b"Mode: leader\n", opened(), -124), None, "anything else requires authentication"),
    ],
)
def test_replies(behaviour: Behaviour, cause: str | None, seen: str, ask: Ask) -> None:
    """Each reply of the server leads to the right cause."""
    with Server(behaviour) as node:
        verdict = ask(f"zookeeper://{node.address}", 2)
    assert verdict.cause == cause, verdict
    assert seen in verdict.seen


@pytest.mark.parametrize(
    ("user", "codes", "cause"),
    [
        ("", (-127, 0), "overloaded"),
        ("", (-102, 0), "auth-required"),
        ("", (-124, 0), "auth-required"),
        ("", (-8, 0), "protocol"),
        ("me:secret@", (-115, 0), "auth-refused"),
        ("me:secret@", (0, -102, 0), "auth-refused"),
        ("me:secret@", (0, -124, 0), "unsupported"),
        ("me:secret@", (0, -101, 0), "missing-object"),
    ],
)
def test_error_codes(user: str, codes: tuple[int, ...], cause: str, ask: Ask) -> None:
    """Each error code leads to the right cause, and the verdict names the error.

    The probe still closes its session.
    """
    with Server(server(b"Mode: leader\n", opened(), *codes)) as node:
        verdict = ask(f"zookeeper://{user}{node.address}/a", 2)
    assert verdict.cause == cause
    assert str(ServerError(next(filter(None, codes)))) in verdict.seen
    assert "secret" not in f"{verdict.seen} {verdict.hint}"
    assert bytes(node.connections[-1].received[-12:]) == code(8) + code(2) + code(-11)
    # All servers of the ensemble record each session, so the gate waits longer before the next
    # attempt.
    assert verdict.retry_after == 0.5


@pytest.mark.slow
def test_several_hosts(enter: Enter, ask: Ask) -> None:
    """If one of several servers serves, the target is ready.

    If none does, the verdict lists all servers. Its cause is that of the most informative failure.
    """
    refusing = f"127.0.0.1:{free_port()}"
    hung, dropped = enter(Server(hang)), enter(Server(server(session=b"")))
    good = enter(Server(server(b"Mode: observer\n", opened(), 0)))
    lost = enter(Server(server(b"This ZooKeeper instance is not currently serving requests\n")))
    bad = f"{refusing},{hung.address},{dropped.address},{lost.address}"
    assert ask(f"zookeeper://{bad},{good.address}").seen == (
        f"{good.address} (observer) opened a session"
    )
    verdict = ask(f"zookeeper://{refusing},{hung.address},{lost.address}")
    assert verdict.cause == "no-quorum"
    for host in (refusing, hung.address, lost.address):
        assert host in verdict.seen


def test_server_names(enter: Enter, ask: Ask) -> None:
    """If a target has several hosts, the verdict contains a server's name, its address and its
    mode."""
    good = enter(Server(server(b"Mode: leader\n", opened(), 0)))
    verdict = ask(f"zookeeper://localhost:{good.port},127.0.0.2:{free_port()}")
    assert verdict.seen == f"localhost ({good.address}, leader) opened a session"


@pytest.mark.slow
def test_connection_stays_open(ask: Ask) -> None:
    """After a reply, the probe does not wait until the server closes the connection.

    ZooKeeper 3.8 may keep it open for a while during its start.
    """

    def behave(connection: Connection) -> None:
        connection.read()
        connection.write(b"This ZooKeeper instance is not currently serving requests\n")
        hang(connection)

    with Server(behave) as node:
        assert ask(f"zookeeper://{node.address}", 600).cause == "no-quorum"


def test_voters_of_different_ensembles(enter: Enter, ask: Ask) -> None:
    """A voter counts only if it knows the session that the probe has opened on the first server."""
    first = enter(Server(server(b"Mode: leader\n", opened(), 0)))
    second = enter(Server(server(b"Mode: follower\n", opened(b"\2" + SESSION[1:]), 0)))
    verdict = ask(f"zookeeper://{first.address},{second.address}#voters=2")
    assert verdict.cause == "too-few"
    assert verdict.seen == (
        f"{second.address} (follower) does not know the session of {first.address} (leader)"
    )
    # The probe closes its session on the first server.
    assert bytes(first.connections[-1].received[-8:]) == code(2) + code(-11)


def test_one_server_at_two_addresses(enter: Enter, ask: Ask) -> None:
    """A server is one voter, even if two addresses lead to it."""
    first, second = (enter(Server(server(b"Mode: follower\n", opened(), 0))) for _ in range(2))
    verdict = ask(f"zookeeper://{first.address},{second.address}#voters=2")
    assert verdict.cause == "too-few"
    assert verdict.seen == (
        f"{second.address} (follower) has the same server ID as {first.address} (follower)"
    )


def test_no_session_before_enough_serve(enter: Enter, ask: Ask) -> None:
    """If too few voters serve, the probe opens no session.

    All servers of the ensemble would have to record the session.
    """
    first = enter(Server(server(b"Mode: leader\n", opened(), 0)))
    refusing = f"127.0.0.1:{free_port()}"
    verdict = ask(f"zookeeper://{first.address},{refusing}#voters=2")
    assert verdict.cause == "too-few"
    assert verdict.seen == (
        f"1 of 2 voters serve clients: {first.address} (leader); {refusing} refused the connection"
    )
    assert [bytes(client.received) for client in first.connections] == [b"srvr"]


def test_session_timeout(ask: Ask) -> None:
    """The probe never requests a session timeout of more than one minute, even if the attempt may
    take longer."""
    with Server(server(b"Mode: leader\n", opened(), 0)) as node:
        assert ask(f"zookeeper://{node.address}", 1e8).ready
        request = node.connections[-1].received
    assert 59_000 <= int.from_bytes(request[16:20], "big") <= 60_000


PIECES = (
    *(b"Mode: leader", b"Mode: read-only", b"Mode: ", b"leader", b"\n", b"\r\n", b": ", b"\x1b[1m"),
    *(b"This ZooKeeper instance is not currently serving requests", b"\xff", b"\0"),
    b"srvr is not executed because it is not in the whitelist.\n",
)


@pytest.mark.slow
@given(st.lists(st.sampled_from(PIECES) | st.binary(max_size=8), max_size=8))
def test_any_reply_to_srvr(pieces: list[bytes]) -> None:
    """Whatever the server replies to `srvr`, the probe returns a verdict.

    A server can be ready only if it reports its mode, or if it refuses the command.
    """
    reply = b"".join(pieces)
    with Server(server(reply, opened(), 0)) as node:
        verdict = probe(f"zookeeper://{node.address}", Shared(), 2)
    assert not verdict.ready or b"Mode: leader" in reply or b"not in the whitelist" in reply
    assert verdict.seen.isprintable()

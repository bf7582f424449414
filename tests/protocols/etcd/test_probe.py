"""Tests of `etcd:` with a scripted server: requests, errors, rare states, and errors in targets.

The folder `real` has the tests with real members and clusters.
"""

from contextlib import ExitStack

import pytest

from harness.attempts import Ask
from harness.errors import reports
from harness.sockets import Server, close, hang
from service_precheck import reading
from service_precheck.core.errors import UsageError
from service_precheck.net import protobuf
from service_precheck.protocols.etcd.probe import KEY
from service_precheck.targets.target import Target
from tests.protocols.grpc.scripted import Reply, Scripted, only, reply, silence, status


def message(field: int, inner: bytes) -> bytes:
    """Encode a protobuf field whose value is a short message."""
    assert len(inner) < 128
    return bytes((field << 3 | 2, len(inner))) + inner


def header(cluster: int) -> bytes:
    """Return a ResponseHeader.

    It contains the cluster's id, the member's id, and the revision of the store.
    """
    ids = protobuf.number(1, cluster) + protobuf.number(2, 0xA1) if cluster else b""
    return message(1, ids + protobuf.number(3, 7))


HEADER = header(0xC1)
READ = reply(HEADER + protobuf.number(4, 1))
STATUS = reply(HEADER + protobuf.text(2, "3.5.0") + protobuf.number(4, 0xA1))
NO_LEADER = reply(HEADER + protobuf.text(2, "3.5.0") + protobuf.text(8, "etcdserver: no leader"))


def test_requests(ask: Ask) -> None:
    """The probe sends a login, then a read that works only with a leader, and then a request for
    the member's status."""
    scripted = Scripted(reply(HEADER + protobuf.text(2, "token-1")), READ, STATUS)
    with Server(scripted) as server:
        verdict = ask(f"etcd://app:s3cret@{server.address}#key=/config", 2)
    assert verdict.ready
    login, read, state = scripted.requests
    assert login.header(":path") == "/etcdserverpb.Auth/Authenticate"
    assert login.body[5:] == b"\n\3app\x12\6s3cret"
    assert read.header(":path") == "/etcdserverpb.KV/Range"
    # This RangeRequest has the fields key (1) and count_only (9). It lacks `serializable`, so etcd
    # needs a majority to reply.
    assert read.body[5:] == b"\n\7/config\x48\1"
    assert state.header(":path") == "/etcdserverpb.Maintenance/Status"
    for request in (read, state):
        assert request.header("token") == "token-1"
    for request in (login, read):
        assert request.header("hasleader") == "true"
        # A request may take half of the remaining time. If it fails, the probe uses the other half
        # to find out why.
        assert 300 < int(request.header("grpc-timeout")[:-1]) <= 1000
    assert "hasleader" not in dict(state.headers)


@pytest.mark.parametrize(
    ("code", "message", "cause"),
    [
        (14, "etcdserver: no leader", "no-leader"),
        (14, "etcdserver: leader changed", "no-leader"),
        (9, "etcdserver: not capable", "starting"),
        (14, "etcdserver: request timed out, possibly due to connection lost", "no-quorum"),
        (14, "etcdserver: unhealthy cluster", "no-quorum"),
        (14, "etcdserver: server stopped", "not-ready"),
        (14, "etcdserver: rpc not supported for learner", "not-ready"),
        (8, "etcdserver: too many requests", "overloaded"),
        (15, "etcdserver: corrupt cluster", "alarm"),
        (2, "alarm is not supported", "unsupported"),
        (16, "etcdserver: invalid auth token", "auth-refused"),
        (12, "unknown service etcdserverpb.KV", "protocol"),
    ],
)
def test_errors(code: int, message: str, cause: str, ask: Ask) -> None:
    """Each error leads to the right cause, and the verdict shows the server's message."""
    with Server(Scripted(status(code, message))) as server:
        verdict = ask(f"etcd://{server.address}")
    assert verdict.cause == cause
    assert message in verdict.seen


@pytest.mark.parametrize(
    "refusal",
    [
        only((":status", "401")),
        only((":status", "403")),
        status(7, "RBAC: access denied"),
        status(16, "Jwt is missing"),
    ],
)
def test_refusal_by_a_proxy(refusal: Reply, ask: Ask) -> None:
    """etcd refuses a read only after a majority has agreed on it.

    A proxy may refuse it although no member runs, so the target is not ready.
    """
    with Server(Scripted(refusal)) as server:
        verdict = ask(f"etcd://{server.address}")
    assert verdict.cause in ("auth-required", "forbidden")
    assert "the proxy or service mesh in front of it" in verdict.hint
    for message in ("permission denied", "user name is empty"):
        with Server(Scripted(status(7, f"etcdserver: {message}"), STATUS)) as server:
            assert ask(f"etcd://{server.address}").ready


@pytest.mark.parametrize(
    ("options", "right"),
    [("#key=/app", "ROLE read /app`"), ("#member", "ROLE read health`")],
)
def test_missing_permission(options: str, right: str, ask: Ask) -> None:
    """If a user may not read the key, the hint shows how to grant the permission."""
    with ExitStack() as stack:
        refusal = status(7, "etcdserver: permission denied")
        both = [stack.enter_context(Server(Scripted(refusal))) for _ in range(2)]
        verdict = ask(f"etcd://{','.join(member.address for member in both)}{options}")
    assert verdict.cause == "forbidden"
    assert right in verdict.hint
    assert ("#member needs" in verdict.hint) == (options == "#member")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("then", "cause", "words"),
    [
        (STATUS, "no-quorum", "its leader a1 hangs or has lost its majority"),
        (NO_LEADER, "no-leader", "it has no leader"),
        (status(7, "permission denied"), "no-quorum", "does not report its leader"),
        (silence, "no-reply", "did not send the reply"),
    ],
)
@pytest.mark.parametrize("read", [silence, status(4), status(2, "context deadline exceeded")])
def test_read_without_a_reply(read: object, then: object, cause: str, words: str, ask: Ask) -> None:
    """If a read gets no reply, the probe looks for the reason in the member's status.

    The reason may be a missing leader.
    """
    with Server(Scripted(read, then)) as server:  # type: ignore[arg-type]
        verdict = ask(f"etcd://{server.address}", 0.4)
    assert verdict.cause == cause, verdict
    assert words in verdict.seen


def test_cause_of_several_hosts(ask: Ask) -> None:
    """If no host works, the verdict names all hosts.

    Its cause is that of the most informative failure.
    """
    with (
        Server(hang, opened=False) as gone,
        Server(close) as empty,
        Server(Scripted(status(14, "etcdserver: no leader"))) as leaderless,
    ):
        places = [gone.address, leaderless.address, empty.address]
        verdict = ask(f"etcd://{','.join(places)}")
    assert verdict.cause == "no-leader"
    assert all(place in verdict.seen for place in places)


@pytest.mark.slow
def test_silent_host(ask: Ask) -> None:
    """A host that does not reply uses only its share of the time, so the probe still checks the
    next host."""
    with Server(hang) as silent, Server(Scripted(READ, STATUS)) as serving:
        verdict = ask(f"etcd://{silent.address},{serving.address}", 1)
    assert verdict.ready
    assert verdict.seen == f"{serving.address} serves linearizable reads (etcd 3.5.0)"


@pytest.mark.slow
@pytest.mark.parametrize("options", ["", "#insecure"], ids=["plain", "tls"])
def test_hint_for_a_silent_member(options: str, ask: Ask) -> None:
    """If a member does not reply, the hint explains that it may be waiting for a majority of its
    cluster."""
    with Server(hang) as server:
        verdict = ask(f"etcd://{server.address}{options}", 0.3)
    assert verdict.cause == "no-reply"
    assert "until a majority of its cluster runs" in verdict.hint


def test_errors_of_the_cluster(ask: Ask) -> None:
    """Some errors are the same on every member.

    After such an error, the probe does not try the next host.
    """
    unused = Scripted(READ, STATUS)
    missing = reply(HEADER)
    with Server(Scripted(missing, STATUS)) as first, Server(unused) as second:
        verdict = ask(f"etcd://{first.address},{second.address}#key=/a")
    assert verdict.cause == "missing-object"
    assert unused.requests == []


def test_alarm_of_an_unknown_kind(ask: Ask) -> None:
    """The verdict names each kind of alarm only once.

    This includes kinds that the probe does not know.
    """
    errors = "memberID:161 alarm:NEWKIND memberID:162 alarm:NEWKIND  memberID:162 alarm:CORRUPT"
    state = reply(HEADER + protobuf.text(2, "9") + protobuf.text(8, errors))
    with Server(Scripted(READ, state)) as server:
        verdict = ask(f"etcd://{server.address}#alarms")
    assert verdict.cause == "alarm"
    assert "the alarm CORRUPT and NEWKIND" in verdict.seen


def test_echoed_token(ask: Ask) -> None:
    """If the server's error message contains the login token, the verdict masks the token."""
    granted = reply(HEADER + protobuf.text(2, "token.17"))
    with Server(Scripted(granted, status(16, "invalid auth token: token.17"))) as server:
        verdict = ask(f"etcd://app:s3cret@{server.address}")
    assert verdict.cause == "auth-refused"
    assert verdict.seen.endswith("(invalid auth token: ***)")


@pytest.mark.parametrize(
    ("replies", "seen"),
    [
        ((b"",), "sent a reply without etcd's header"),
        ((protobuf.number(4, 1),), "sent a reply without etcd's header"),
        ((message(1, b""),), "replied to a read without a revision"),
        ((message(1, protobuf.number(1, 0xC1)),), "replied to a read without a revision"),
        ((HEADER, b""), "sent a reply without etcd's header"),
    ],
)
def test_replies_of_another_server(replies: tuple[bytes, ...], seen: str, ask: Ask) -> None:
    """If a gRPC server's reply lacks the fields of etcd's replies, the cause is `protocol`."""
    with Server(Scripted(*map(reply, replies))) as server:
        verdict = ask(f"etcd://{server.address}")
    assert verdict.cause == "protocol"
    assert verdict.seen == f"{server.address} {seen}"


def without_cluster() -> Scripted:
    """Return the behaviour of a server such as kine, which has etcd's API but no cluster.

    The header in its status is empty.
    """
    read = reply(header(0) + protobuf.number(4, 1))
    return Scripted(read, reply(message(1, b"") + protobuf.text(2, "3.5.13")))


@pytest.mark.parametrize("options", ["", "#key=/registry/health", "#alarms", "#member"])
def test_server_without_a_cluster(options: str, ask: Ask) -> None:
    """A server that has etcd's API but no cluster can be ready.

    It must be the target's only host.
    """
    with Server(without_cluster()) as server:
        verdict = ask(f"etcd://{server.address}{options}")
    assert verdict.ready, verdict.seen


@pytest.mark.parametrize(
    "first", [Scripted(READ, STATUS), without_cluster()], ids=["etcd", "without cluster"]
)
def test_servers_without_a_cluster(first: Scripted, ask: Ask) -> None:
    """If a target has several hosts, `member` compares the ids of their clusters.

    A server without a cluster is therefore `unsupported`.
    """
    with Server(first) as first_server, Server(without_cluster()) as other:
        verdict = ask(f"etcd://{first_server.address},{other.address}#member")
    assert verdict.cause == "unsupported"
    assert verdict.seen.endswith(" does not report which cluster it belongs to")
    assert verdict.hint.startswith("remove #member; ")


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("etcd://a/config/app", "use #key=/config/app to check a key"),
        ("etcd://a?x=1", "use #key=NAME to check a key"),
        ("etcd://a,a", "a host appears twice"),
        ("etcd://a#password-file=/p", "needs a user"),
        ("etcd://a#cert-key=/k", "#cert-key= needs a certificate"),
        ("etcd://a#tls=false#ca=/ca", "#tls= turns TLS off"),
        ("etcd://a#alpn=http/1.1", "uses only HTTP/2 (h2)"),
        ("etcd://a#members=3", "no option #members"),
    ],
)
def test_invalid_targets(text: str, words: str) -> None:
    """The parser reports an error in a target before the probe connects."""
    with pytest.raises(UsageError) as caught:
        reading.parse(text)
    assert reports(caught.value, words)


def test_hosts() -> None:
    """In a target with several hosts, each may have its own port.

    In `etcd:` targets, the option `key` is the name of a key in etcd. In other schemes, it is a
    file for TLS.
    """
    leaf = reading.parse("etcd://etcd-0.etcd,etcd-1.etcd:12379,[::1]/#key=/config/app")
    assert isinstance(leaf, Target)
    assert leaf.hosts == (("etcd-0.etcd", 2379), ("etcd-1.etcd", 12379), ("::1", 2379))
    assert leaf[KEY] == "/config/app"

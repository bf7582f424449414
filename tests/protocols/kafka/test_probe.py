"""Tests of the Kafka probe with scripted brokers, whose replies are old, rare or invalid."""

import struct
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack

import pytest
from hypothesis import given
from hypothesis import strategies as st

from harness.attempts import Ask
from harness.errors import reports
from harness.fixtures import Enter
from harness.recording import Recording
from harness.sockets import Connection, Server, close, hang, say
from harness.tls import TLS, Authority
from service_precheck.core.errors import UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.net import fields
from service_precheck.net.attempt import Attempt
from service_precheck.protocols.kafka import messages
from service_precheck.protocols.kafka.client import MAX_REPLY_BYTES, Client
from service_precheck.protocols.kafka.login import Connector
from service_precheck.protocols.kafka.messages import Api
from service_precheck.protocols.kafka.probe import MAX_FAILED_BROKERS
from service_precheck.reading import parse
from tests.protocols.kafka.scripted import (
    VERSIONS,
    Broker,
    array,
    metadata,
    offsets,
    partition,
    string,
    topic,
    versions,
)


def verdict_on(ask: Ask, replies: Mapping[str, bytes], options: str = "") -> Verdict:
    """Return the verdict on a broker that sends these replies."""
    with Broker(replies) as broker:
        return ask(f"kafka://{broker.address}{options}")


def test_old_brokers(ask: Ask) -> None:
    """The probe skips the requests that an old broker does not support."""
    with Broker() as broker:
        assert ask(f"kafka://{broker.address}#topic=orders").ready
        assert broker.requests == ["ApiVersions", "SaslHandshake", "Metadata", "ListOffsets"]
    apis = {api: span for api, span in VERSIONS.items() if api in (2, 3, 18)}
    with Broker({"ApiVersions": versions(apis)}) as broker:
        assert ask(f"kafka://{broker.address}").ready
        assert broker.requests == ["ApiVersions", "Metadata"]
        verdict = ask(f"kafka://a:secret@{broker.address}")
        assert verdict.cause == "unsupported"
        assert "does not accept logins" in verdict.seen


@pytest.mark.parametrize(
    ("reply", "cause", "words"),
    [
        (
            versions(VERSIONS | {3: (9, 12)}),
            "unsupported",
            "versions 9 to 12 of Metadata, not version 5",
        ),
        (versions(VERSIONS | {3: (0, 4)}), "unsupported", "versions 0 to 4"),
        (versions({18: (0, 3)}), "protocol", "does not support Metadata"),
        (versions({}, 35), "unsupported", "error 35 (UNSUPPORTED_VERSION)"),
        (versions({}, 99), "protocol", "returned error 99 for ApiVersions"),
        pytest.param(b"", "protocol", "does not speak Kafka; it sent", marks=pytest.mark.slow),
        (b"\0\0\0\0\0\x09", "protocol", "longer than the message"),
        (b"\0\0\0\0\0\x01\0\x03", "protocol", "ends too early"),
    ],
)
def test_versions(reply: bytes, cause: str, words: str, ask: Ask) -> None:
    """A broker is not ready if it supports none of the probe's versions of a request, or if its
    list of versions is invalid."""
    verdict = verdict_on(ask, {"ApiVersions": reply})
    assert verdict.cause == cause
    assert words in verdict.seen


def test_wrong_correlation_id(ask: Ask) -> None:
    """Each request has a number. The probe rejects a reply that has another number."""

    def behave(connection: Connection) -> None:
        connection.read_exactly(4)
        reply = struct.pack(">i", 7) + versions(VERSIONS)
        connection.write(struct.pack(">i", len(reply)) + reply)

    with Server(behave) as server:
        verdict = ask(f"kafka://{server.address}")
    assert verdict.cause == "protocol"
    assert "wrong correlation ID" in verdict.seen


HERE = (1, "127.0.0.1", 1)


@pytest.mark.parametrize(
    ("reply", "options", "cause", "words"),
    [
        (metadata([HERE], controller=-1), "", "no-leader", "lists 1 broker but no controller"),
        (metadata([]), "", "too-few", "lists no brokers; 1 is required"),
        (metadata([HERE]), "#brokers=2", "too-few", "lists 1 broker; 2 are required"),
        (metadata([(1, "", 9092)]), "", "protocol", "which is not a valid address"),
        (metadata([(1, "a b", 9092)]), "", "protocol", "which is not a valid address"),
        (metadata([(1, "x" * 64, 9092)]), "", "protocol", "which is not a valid address"),
        (metadata([(1, "127.0.0.1", 0)]), "", "protocol", "which is not a valid address"),
        (metadata([(1, "127.0.0.1", 65_536)]), "", "protocol", "which is not a valid address"),
        (metadata([HERE]), "#topic=orders", "protocol", "left topic orders out"),
        (
            metadata([HERE], topic("orders")),
            "#topic=orders",
            "too-few",
            "has no partitions; 1 is required",
        ),
        (metadata([HERE], topic("orders", error=3)), "#topic=orders", "missing-object", "orders"),
        (metadata([HERE], topic("orders", error=29)), "#topic=orders", "forbidden", "error 29 (TO"),
        (metadata([HERE], topic("orders", error=5)), "#topic=orders", "no-leader", "error 5 (LEA"),
        (metadata([HERE], topic("orders", error=99)), "#topic=orders", "protocol", "error 99"),
        (
            metadata([HERE], topic("orders", partition(0, -1))),
            *("#topic=orders", "no-leader", "partition 0 of orders has no leader"),
        ),
        (
            metadata([HERE], topic("orders", partition(0, -1, 72))),
            *("#topic=orders", "no-leader", "no leader: error 72 (LISTENER_NOT_FOUND)"),
        ),
        (
            metadata([HERE], topic("orders", partition(0, 1, 56))),
            *("#topic=orders", "no-leader", "error 56 (KAFKA_STORAGE_ERROR)"),
        ),
        (
            metadata([HERE], topic("orders", partition(0, 1, 99))),
            *("#topic=orders", "protocol", "returned error 99 for partition 0 of orders"),
        ),
        (
            metadata([HERE], topic("orders", partition(0, 4))),
            *("#topic=orders", "no-leader", "names broker 4 as a leader but does not list it"),
        ),
    ],
)
def test_metadata(reply: bytes, options: str, cause: str, words: str, ask: Ask) -> None:
    """A target is not ready if the broker's metadata are invalid, or if they describe an incomplete
    cluster or topic."""
    verdict = verdict_on(ask, {"Metadata": reply}, options)
    assert verdict.cause == cause, verdict
    assert words in verdict.seen


def test_broker_zero_as_the_controller(ask: Ask) -> None:
    """Many charts number their brokers from 0. Only -1 means that there is no controller."""
    with Broker() as broker:
        broker.replies["Metadata"] = metadata([(0, broker.host, broker.port)], controller=0)
        assert ask(f"kafka://{broker.address}").ready


def test_missing_replica(ask: Ask) -> None:
    """A topic can be ready despite the error REPLICA_NOT_AVAILABLE.

    The protocol guide requires clients to ignore it.
    """
    with Broker() as broker:
        orders = topic("orders", partition(0, error=9))
        broker.replies["Metadata"] = metadata([(1, broker.host, broker.port)], orders)
        assert ask(f"kafka://{broker.address}#topic=orders").ready


@pytest.mark.parametrize(
    ("reply", "cause", "words"),
    [
        (
            offsets("orders", 6),
            "no-leader",
            "error 6 (NOT_LEADER_OR_FOLLOWER) for partition 0 of orders",
        ),
        (offsets("orders", 29), "forbidden", "error 29"),
        (offsets("orders", 99), "protocol", "error 99"),
        (offsets("other", 0), "protocol", "partition 0 of orders"),
        (array(), "protocol", "partition 0 of orders"),
    ],
)
def test_leaders(reply: bytes, cause: str, words: str, ask: Ask) -> None:
    """For a topic to be ready, the leader of each partition must return an offset for that
    partition."""
    verdict = verdict_on(ask, {"ListOffsets": reply}, "#topic=orders")
    assert verdict.cause == cause
    assert words in verdict.seen


def test_advertised_as_localhost(ask: Ask) -> None:
    """The hint explains why a remote broker must not advertise localhost."""
    reply = metadata([(1, "localhost", 1)])
    with Broker({"Metadata": reply}, "127.0.0.2") as broker:
        verdict = ask(f"kafka://{broker.address}")
    assert verdict.cause == "refused"
    assert "advertises broker 1 at localhost:1, but 127.0.0.1:1 refused" in verdict.seen
    assert verdict.hint.startswith("set advertised.listeners to an address")
    assert verdict.hint.endswith("localhost is the client's own machine")


def test_stopped_broker(ask: Ask) -> None:
    """If a broker refuses connections, it may be down.

    The hint therefore suggests another advertised address only for a broker that is running.
    """
    with Broker() as dead, Broker({"Metadata": metadata([(1, dead.host, dead.port)])}) as broker:
        dead.shut()
        verdict = ask(f"kafka://{broker.address}")
    assert verdict.cause == "refused"
    assert verdict.hint.startswith("if this broker is running, set advertised.listeners")


@pytest.mark.parametrize(
    ("stopped", "options", "is_ready"),
    [(1, "", True), (1, "#brokers=2", True), (1, "#brokers=3", False), (3, "", False)],
)
def test_required_brokers(stopped: int, options: str, is_ready: bool, ask: Ask) -> None:
    """By default, one broker must reply.

    `#brokers=` sets a higher number. It does not matter which brokers reply.
    """
    with ExitStack() as stack:
        others = [stack.enter_context(Broker()) for _ in range(3)]
        listed = [(node, member.host, member.port) for node, member in enumerate(others)]
        for node in range(stopped):
            others[node].shut()
        first = stack.enter_context(Broker({"Metadata": metadata(listed)}))
        verdict = ask(f"kafka://{first.address}{options}")
    assert verdict.ready == is_ready
    assert verdict.cause == (None if is_ready else "refused")


@pytest.mark.parametrize(
    ("isr", "stopped", "least", "connections", "words"),
    [
        ((1, 3, 4), (), 1, [0, 0, 0], ""),
        ((1, 3, 4), (), 2, [0, 1, 0], ""),
        ((1, 3, 4), (3,), 2, [0, 0, 1], ""),
        ((1, 3, 4), (3,), 3, [0, 0, 1], "2 in-sync replicas that answer; 3 are required: "),
        ((1, 3, 4), (3, 4), 2, [0, 0, 0], "1 in-sync replica that answers; 2 are required: "),
        ((1, 9), (), 2, [0, 0, 0], "1 in-sync replica that answers; 2 are required"),
        ((1, 1), (), 2, [0, 0, 0], "1 in-sync replica; 2 are required"),
    ],
)
def test_in_sync_replicas(
    isr: Sequence[int],
    stopped: Sequence[int],
    least: int,
    connections: list[int],
    words: str,
    ask: Ask,
) -> None:
    """Only in-sync replicas that answer count.

    The probe connects to no more of them than it needs.
    """
    with ExitStack() as stack:
        brokers = {node: stack.enter_context(Broker()) for node in (1, 2, 3, 4)}
        listed = [(node, member.host, member.port) for node, member in brokers.items()]
        brokers[1].replies["Metadata"] = metadata(listed, topic("orders", partition(0, isr=isr)))
        for node in stopped:
            brokers[node].shut()
        verdict = ask(f"kafka://{brokers[1].address}#topic=orders#min-isr={least}")
        assert [len(member.connections) for member in brokers.values()] == [1, *connections]
    assert verdict.cause == ("too-few" if words else None), verdict
    assert words in verdict.seen


@pytest.mark.parametrize(
    ("options", "is_ready"),
    [
        ("", True),
        ("#topic=orders", True),
        ("#brokers=2", True),
        ("#brokers=3", False),
        ("#brokers=3#topic=orders", False),
    ],
)
def test_shared_address(options: str, is_ready: bool, ask: Ask) -> None:
    """Brokers that advertise the same address count as one.

    They may still lead partitions, as in a proxy.
    """
    with Broker({"ListOffsets": offsets("orders", 0, 0)}) as first, Broker() as other:
        listed = [(node, first.host, first.port) for node in (1, 2, 3)]
        orders = topic("orders", partition(0), partition(1, leader=2))
        first.replies["Metadata"] = metadata([*listed, (4, other.host, other.port)], orders)
        verdict = ask(f"kafka://{first.address}{options}")
    assert verdict.cause == (None if is_ready else "too-few"), verdict.seen
    if not is_ready:
        assert f"1 and 3 at {first.address}, so the gate counts only 2 brokers" in verdict.seen
        assert "advertised.listeners" in verdict.hint


@pytest.mark.slow
@pytest.mark.parametrize(
    ("listed", "options", "tried"),
    [(40_000, "", MAX_FAILED_BROKERS), (40_000, "#brokers=12", 12), (5, "", 5)],
)
def test_many_stopped_brokers(listed: int, options: str, tried: int, ask: Ask) -> None:
    """The probe gives up after a few brokers that do not reply, even if the cluster lists
    thousands."""
    with Server(close) as dead, Broker() as first:
        brokers = [(node, dead.host, dead.port) for node in range(listed)]
        first.replies["Metadata"] = metadata(brokers)
        verdict = ask(f"kafka://{first.address}{options}", timeout=30)
        assert verdict.cause == "closed-early"
        assert len(dead.connections) == tried


@pytest.mark.slow
def test_deadline_with_many_brokers(ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """After the deadline, the probe connects to no other broker."""
    tried: list[int] = []
    connect = Connector.connect

    def count(
        connector: Connector, host: str, port: int, attempt: Attempt, *, first: bool = False
    ) -> Client:
        tried.append(port)
        return connect(connector, host, port, attempt, first=first)

    monkeypatch.setattr(Connector, "connect", count)
    with Server(hang) as silent, Broker() as first:
        brokers = [(node, silent.host, silent.port) for node in range(40_000)]
        first.replies["Metadata"] = metadata(brokers)
        verdict = ask(f"kafka://{first.address}#brokers=1000", 0.5)
        assert verdict.cause in ("no-reply", "connect-timeout")
        assert len(tried) < 100


def test_broker_without_list_offsets(ask: Ask) -> None:
    """If a broker does not support the request ListOffsets, the probe cannot check the leaders.

    A target with a topic is then `unsupported`.
    """
    apis = {api: span for api, span in VERSIONS.items() if api != 2}
    verdict = verdict_on(ask, {"ApiVersions": versions(apis)}, "#topic=orders")
    assert verdict.cause == "unsupported"
    assert "does not support ListOffsets" in verdict.seen
    assert verdict_on(ask, {"ApiVersions": versions(apis)}).ready


LOGIN = struct.pack(">h", 0) + array(string("PLAIN"))


@pytest.mark.parametrize(
    ("replies", "cause", "words"),
    [
        (
            {"SaslHandshake": struct.pack(">h", 99) + array()},
            "protocol",
            "returned error 99 for SaslHandshake",
        ),
        ({"SaslHandshake": struct.pack(">h", 33) + array()}, "unsupported", "by no mechanism"),
        ({"SaslAuthenticate": struct.pack(">hhi", 34, -1, -1)}, "protocol", "error 34 (ILLEGAL_SA"),
        ({"SaslAuthenticate": struct.pack(">hhi", 58, -1, -1)}, "auth-refused", "error 58 (SASL_A"),
        ({"ApiVersions": versions(VERSIONS | {36: (2, 3)})}, "unsupported", "versions 2 to 3"),
        ({"ApiVersions": versions(VERSIONS | {17: (2, 3)})}, "unsupported", "of SaslHandshake"),
    ],
)
def test_failed_logins(replies: dict[str, bytes], cause: str, words: str, ask: Ask) -> None:
    """A login has several steps.

    The cause and the text of the verdict depend on the step that failed.
    """
    with Broker({"SaslHandshake": LOGIN} | replies) as broker:
        verdict = ask(f"kafka://a:secret@{broker.address}#mechanism=PLAIN")
    assert verdict.cause == cause
    assert words in verdict.seen


def test_plain_login(ask: Ask) -> None:
    """With the mechanism PLAIN, the probe sends a NUL before the user and another before the
    password (RFC 4616 section 2)."""
    accepted = struct.pack(">hhi", 0, -1, 0)
    with Broker({"SaslHandshake": LOGIN, "SaslAuthenticate": accepted}) as broker:
        assert ask(f"kafka://a:secret@{broker.address}#mechanism=PLAIN").ready
        (connection,) = broker.connections
        assert b"\0\0\0\x09\0a\0secret" in connection.received


def test_without_a_login(ask: Ask) -> None:
    """If the target has no login, the probe sends SaslHandshake.

    The reply shows whether the broker requires a login.
    """
    verdict = verdict_on(ask, {"SaslHandshake": struct.pack(">h", 99) + array()})
    assert verdict.cause == "protocol"
    verdict = verdict_on(ask, {"SaslHandshake": struct.pack(">h", 33) + array()})
    assert verdict.ready
    assert (
        "answers and requires authentication (no mechanism; no credentials given)" in verdict.seen
    )


def test_refused_login_with_several_hosts(ask: Ask) -> None:
    """After a refused login, the probe tries no other host, because the cluster might lock the
    account."""
    refused = struct.pack(">hhi", 58, -1, -1)
    replies = {"SaslHandshake": LOGIN, "SaslAuthenticate": refused}
    with Broker(replies) as first, Broker(replies) as two, Server(close) as dead:
        hosts = f"{dead.address},{first.address},{two.address}"
        verdict = ask(f"kafka://a:secret@{hosts}#mechanism=PLAIN")
        assert verdict.cause == "auth-refused"
        assert len(first.connections) == 1
        assert not two.connections


ACCEPTS = {"SaslHandshake": LOGIN, "SaslAuthenticate": struct.pack(">hhi", 0, -1, 0)}
REFUSES = {"SaslHandshake": LOGIN, "SaslAuthenticate": struct.pack(">hhi", 58, -1, -1)}


@pytest.mark.parametrize(
    ("options", "cause"),
    [
        ("", None),
        ("#topic=orders#min-isr=1", None),
        ("#topic=orders#min-isr=2", "auth-refused"),
        ("#topic=orders#min-isr=3", "auth-refused"),
        ("#brokers=2", "auth-refused"),
    ],
)
def test_refused_login_at_an_advertised_broker(options: str, cause: str | None, ask: Ask) -> None:
    """A refused login ends the attempt. A broker that the probe does not need gets no login."""
    with Broker(ACCEPTS) as first, Broker(REFUSES) as two, Broker(ACCEPTS) as three:
        listed = [(node, at.host, at.port) for node, at in enumerate((first, two, three), 1)]
        first.replies["Metadata"] = metadata(listed, topic("orders", partition(0, isr=(1, 2, 3))))
        verdict = ask(f"kafka://a:secret@{first.address}#mechanism=PLAIN{options}")
        assert verdict.cause == cause, verdict
        assert len(two.connections) == (1 if cause else 0)
        assert not three.connections
        assert not verdict.hint


@pytest.mark.slow
def test_hints_for_tls_at_an_advertised_broker(authority: Authority, ask: Ask) -> None:
    """The hint fits the cause.

    It never suggests TLS options that would not help with this broker.
    """
    others = {
        "tls-expired": (
            Broker(tls=TLS(authority.issue(days=4))),
            "#min-days= also applies",
        ),
        "tls-name": (
            Broker(tls=TLS(authority.issue("other"))),
            "issue a certificate with the SAN 127.0.0.1",
        ),
        "tls-plaintext": (
            Server(say(b"hello\n")),
            "advertise the port of a listener that uses TLS",
        ),
        "no-reply": (Server(hang), "check whether this broker is frozen or overloaded"),
        "closed-early": (Server(close), "if this broker is running"),
    }
    with ExitStack() as stack:
        first = stack.enter_context(Broker(tls=TLS(authority.issue(days=60))))
        for other, _ in others.values():
            stack.enter_context(other)
        for cause, (other, hint) in others.items():
            first.replies["Metadata"] = metadata([(2, other.host, other.port)])
            verdict = ask(f"kafka://{first.address}#ca={authority.file}#min-days=30", 1)
            assert "advertises broker 2" in verdict.seen
            assert verdict.cause == cause
            assert verdict.hint.startswith(hint)


def test_each_partition_needs_its_in_sync_replicas(ask: Ask) -> None:
    """The stopped broker has a replica of only the second partition."""
    with (
        Broker({"ListOffsets": offsets("orders", 0, 0)}) as one,
        Broker() as two,
        Broker() as three,
    ):
        listed = [(node, at.host, at.port) for node, at in enumerate((one, two, three), 1)]
        orders = topic("orders", partition(0, isr=(1, 2)), partition(1, isr=(1, 3)))
        one.replies["Metadata"] = metadata(listed, orders)
        target = f"kafka://{one.address}#topic=orders#min-isr=2"
        assert ask(target).ready
        three.shut()
        assert ask(target).cause == "too-few"


def test_insecure_is_only_for_the_brokers(enter: Enter, authority: Authority, ask: Ask) -> None:
    """A token endpoint with an untrusted certificate does not get the client's secret."""
    tls = TLS(authority.issue())
    broker, issuer = enter(Broker(ACCEPTS, tls=tls)), enter(Server(close, tls=tls))
    verdict = ask(f"kafka://a:secret@{broker.address}#insecure#token-url=https://{issuer.address}/")
    assert verdict.cause == "tls-untrusted"


def test_long_replies(ask: Ask) -> None:
    """The probe reads the long reply that describes a large topic.

    It rejects a reply that is longer than its limit.
    """
    many = topic("orders", *(partition(index) for index in range(5_000)))
    with Broker({"ListOffsets": offsets("orders", *(0,) * 5_000)}) as broker:
        broker.replies["Metadata"] = metadata([(1, broker.host, broker.port)], many)
        verdict = ask(f"kafka://{broker.address}#topic=orders#partitions=5000")
        assert "orders has 5000 partitions" in verdict.seen
        broker.replies["Metadata"] = bytes(MAX_REPLY_BYTES)
        assert ask(f"kafka://{broker.address}#topic=orders").cause == "protocol"


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("kafka://a#partitions=2", "#partitions= needs a topic; add #topic=NAME"),
        ("kafka://a#min-isr=2", "#min-isr= needs a topic; add #topic=NAME"),
        ("kafka://a#topic=a b", "is not a valid topic name"),
        ("kafka://a#topic=..", "is not a valid topic name"),
        (f"kafka://a#topic={'a' * 250}", "is not a valid topic name"),
        ("kafka://a#topic=a#topic=a", "#topic=a is repeated"),
        ("kafka://a/orders", "a kafka: target has no path; use #topic=orders"),
        ("kafka://app@a", "the user needs a password"),
        ("kafka://a#mechanism=PLAIN", "#mechanism= needs a user; add #user=NAME"),
        ("kafka://a:1#mechanism=GSSAPI", "use SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER"),
        ("kafka://a#tls=false#ca=/x", "#tls= turns TLS off"),
        ("kafka://a#min-isr=0#topic=a", "out of range"),
    ],
)
def test_errors(text: str, words: str) -> None:
    """The parser reports an error in a target before the probe connects."""
    with pytest.raises(UsageError) as caught:
        parse(text)
    assert reports(caught.value, words)


READERS: dict[str, Callable[[fields.Reader], object]] = {
    "ApiVersions": messages.read_versions,
    "SaslHandshake": messages.read_mechanisms,
    "SaslAuthenticate": messages.read_token,
    "Metadata": messages.read_metadata,
    "ListOffsets": messages.read_offsets,
}
RECORDED = [
    data[8:]
    for steps in Recording.named("kafka").connections
    for sender, data in steps
    if sender == "server"
]


@given(
    st.sampled_from(sorted(READERS)),
    st.one_of(
        st.binary(max_size=200),
        st.tuples(
            st.sampled_from(RECORDED), st.integers(0, 800), st.integers(0, 9), st.binary(max_size=9)
        ).map(lambda edit: edit[0][: edit[1]] + edit[3] + edit[0][edit[1] + edit[2] :]),
    ),
)
def test_any_reply(name: str, reply: bytes) -> None:
    """Each function that reads a reply returns a value or raises ValueError, whatever the reply
    contains."""
    message = ""
    try:
        READERS[name](fields.Reader(reply))
    except ValueError as error:
        message = str(error)
    assert not message or "message" in message


def test_metadata_request() -> None:
    """The metadata request has the layout in Kafka's protocol guide.

    It does not allow the broker to create topics.
    """
    request = messages.request(Api.METADATA, 5, 7, "me", messages.metadata_request(("a", "bc")))
    assert request == (
        b"\0\0\0\x18" + b"\0\3" + b"\0\5" + b"\0\0\0\7" + b"\0\2me"
        b"\0\0\0\2" + b"\0\1a" + b"\0\2bc" + b"\0"
    )


@pytest.mark.parametrize("uses_tls", [False, True])
def test_plain_needs_tls(uses_tls: bool, authority: Authority, ask: Ask) -> None:
    """If a broker offers only PLAIN, the gate proposes that only over TLS."""
    replies = {"SaslHandshake": struct.pack(">h", 33) + array(string("PLAIN"))}
    options = f"#ca={authority.file}" if uses_tls else ""
    with Broker(replies, tls=TLS(authority.issue()) if uses_tls else None) as broker:
        verdict = ask(f"kafka://app:tulip7@{broker.address}{options}")
    assert any(b"PLAIN" in client.received for client in broker.connections) == uses_tls
    assert verdict.login_unchecked != uses_tls

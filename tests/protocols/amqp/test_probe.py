"""Tests of the AMQP probe with scripted brokers, whose replies are rare, outdated or invalid."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from harness.attempts import Ask, ask_with, single, verdict_on
from harness.errors import reports
from harness.sockets import Behaviour, Connection, Server, answer, close, hang, say
from service_precheck import reading
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.fields import blob
from service_precheck.protocols.amqp import errors, messages
from service_precheck.protocols.amqp.client import ServerError
from service_precheck.system import clock


def start(mechanisms: str = "PLAIN", *capabilities: str) -> bytes:
    """Return the message Connection.Start, in which a broker lists its login mechanisms and
    extensions."""
    extensions = dict.fromkeys(capabilities, True)
    properties = {"product": "Warren", "version": "1.0", "capabilities": extensions}
    return messages.method(
        *(0, messages.START, b"\x00\x09", messages.table(properties)),
        *(blob(mechanisms.encode()), blob(b"en_US")),
    )


TUNE = messages.method(
    0, messages.TUNE, messages.number(10, 2), messages.number(0, 4), messages.number(0, 2)
)
OPEN_OK = messages.method(0, messages.OPEN_OK, messages.short(""))
CLOSE_OK = messages.method(0, messages.CLOSE_OK)
CHANNEL_OPEN_OK = messages.method(1, messages.CHANNEL_OPEN_OK, bytes(4))
END = b"\xce"


def replies_with(*replies: bytes, then: Behaviour = hang) -> Behaviour:
    """Return the behaviour of a broker that answers the client's messages with these replies, one
    after the other."""

    def behave(connection: Connection) -> None:
        for reply in replies:
            connection.socket.recv(65_536)
            connection.write(reply)
        then(connection)

    return behave


def close_connection(code: int, text: str) -> bytes:
    """Return the message Connection.Close."""
    return messages.method(
        0, messages.CLOSE, messages.number(code, 2), messages.short(text), bytes(4)
    )


# ActiveMQ Artemis sends this header, which announces SASL.
AMQP_1 = b"AMQP\x03\x01\x00\x00"


@pytest.mark.parametrize("header", [AMQP_1, b"AMQP\x00\x01\x00\x00", b"AMQP\x02\x01\x00\x00"])
@pytest.mark.parametrize("login", ["", "app@", "app:s3cret-word@"])
def test_amqp_1(header: bytes, login: str, ask: Ask) -> None:
    """A broker with only AMQP 1.0 is ready with a warning, and receives no credentials."""
    with Server(answer(messages.HEADER, header, close)) as server:
        url = f"amqp://{login}{server.address}"
        written, found = ask(url), ask_with("auto", AMQP_URL=url)
    for verdict in (written, found):
        assert verdict.ready, verdict.seen
        assert "AMQP 1.0" in verdict.warning
    assert written.login_unchecked == bool(login)
    assert {bytes(connection.received) for connection in server.connections} == {messages.HEADER}


@pytest.mark.parametrize(
    "login", [{}, {"AMQP_USERNAME": "app"}, {"AMQP_USERNAME": "app", "AMQP_PASSWORD": "tulip7"}]
)
def test_amqp_1_in_separate_variables(login: dict[str, str]) -> None:
    """`auto` also opens with a warning if it has put the address together."""
    with Server(answer(messages.HEADER, AMQP_1, close)) as server:
        verdict = ask_with("auto", AMQP_HOST="127.0.0.1", AMQP_PORT=str(server.port), **login)
    assert verdict.ready, verdict.seen
    assert verdict.warning


@pytest.mark.parametrize("option", ["#queue=q", "#exchange=e", "#alarms", "#on-auth-refused=fail"])
def test_amqp_1_with_options(option: str, ask: Ask) -> None:
    """The header of AMQP 1.0 is not enough for an option that needs a login."""
    with Server(answer(messages.HEADER, AMQP_1, close)) as server:
        url = f"amqp://app:s3cret-word@{server.address}"
        assert ask(url + option).cause == "unsupported"
        assert ask_with(f"env(AMQP_URL){option}", AMQP_URL=url).cause == "unsupported"


@pytest.mark.parametrize(
    ("header", "version"), [(messages.HEADER, "0.9.1"), (b"AMQP\x01\x01\x00\x0a", "1.0.10")]
)
def test_other_headers(header: bytes, version: str, ask: Ask) -> None:
    """Any other header, such as the echo of our own, is `unsupported`."""
    with Server(answer(messages.HEADER, header, close)) as server:
        verdict = ask(f"amqp://{server.address}")
    assert verdict.cause == "unsupported"
    assert f"speaks AMQP {version}" in verdict.seen


def test_amqp_1_after_the_start(ask: Ask) -> None:
    """The header of AMQP 1.0 counts only as the first reply."""
    with Server(replies_with(start(), AMQP_1)) as server:
        assert ask(f"amqp://app:s3cret-word@{server.address}").cause == "unsupported"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("reply", "cause", "words"),
    [
        (b"SSH-2.0-OpenSSH_9.2p1\r\n", "protocol", "it sent 'SSH-2.0-OpenSSH_9.2p1'"),
        (b"\x15\x03\x01\x00\x02\x02\x28", "protocol", "replied in TLS"),
        (b"\x01\x00\x00\xff\xff\xff\xff", "protocol", "a frame of 4294967295 bytes"),
        (b"\x01\x00\x00\x00\x00\x00\x01x!", "protocol", "without the byte that ends it"),
        (b"\x01\x00\x00\x00\x00\x00\x01x\xce", "protocol", "ends too early"),
        (TUNE, "protocol", "sent method 10.30 instead of 10.10"),
    ],
)
def test_invalid_start(reply: bytes, cause: str, words: str, ask: Ask) -> None:
    """If the broker's first message is not a valid Connection.Start, the verdict describes the
    message."""
    with Server(say(reply)) as server:
        verdict = ask(f"amqp://{server.address}")
    assert (verdict.cause, words in verdict.seen) == (cause, True), verdict.seen


def test_unknown_field_type(ask: Ask) -> None:
    """If a table contains a field of unknown type, the cause is `protocol`, because the probe
    cannot know where the field ends."""
    reply = messages.method(0, messages.START, b"\x00\x09", blob(messages.short("x") + b"?1"))
    with Server(say(reply)) as server:
        verdict = ask(f"amqp://{server.address}")
    assert verdict.cause == "protocol"
    assert "'?'" in verdict.seen


def test_unnamed_broker(ask: Ask) -> None:
    """The probe accepts a broker that does not send its name.

    It skips the other fields, whatever their type.
    """
    sizes = {"t": 1, "b": 1, "B": 1, "s": 2, "u": 2, "U": 2, "i": 4, "I": 4, "f": 4}
    sizes |= {"l": 8, "L": 8, "d": 8, "T": 8, "D": 5, "V": 0}
    fields = b"".join(
        messages.short(kind) + kind.encode() + bytes(size) for kind, size in sizes.items()
    )
    fields += b"".join(messages.short(kind) + kind.encode() + blob(b"abc") for kind in "SAFx")
    reply = messages.method(
        0,
        messages.START,
        b"\x00\x09",
        blob(fields),
        blob(b""),
        blob(b""),
    )
    with Server(say(reply)) as server:
        verdict = ask(f"amqp://{server.address}")
    assert verdict.ready
    assert "(unnamed broker) answers" in verdict.seen


def test_login_refused_by_closing(ask: Ask) -> None:
    """An old broker refuses a login by closing the connection, so the cause is `auth-refused`.

    A newer broker sends an error first. If it closes without one, the cause is `closed-early`.
    """
    with Server(replies_with(start(), then=close)) as server:
        text = f"amqp://app:s3cret-word@{server.address}"
        verdict = ask(text)
        server.behaviour = replies_with(start("PLAIN", messages.REPORTS_REFUSAL), then=close)
        other = ask(text)
    assert verdict.cause == "auth-refused"
    assert other.cause == "closed-early"


def test_broker_without_alarms(ask: Ask) -> None:
    """If a broker cannot report alarms, a target with #alarms is `unsupported`.

    Without #alarms, the target is ready.
    """
    with Server(replies_with(start(), TUNE, OPEN_OK, CLOSE_OK)) as server:
        text = f"amqp://app:s3cret-word@{server.address}"
        without, with_alarms = ask(text), ask(f"{text}#alarms")
    assert without.seen.endswith("(Warren 1.0) opens vhost / for app")
    assert with_alarms.cause == "unsupported"


def lavinmq(code: int, text: str) -> Behaviour:
    """Return the behaviour of LavinMQ if it closes the channel at the start of a message."""
    refusal = messages.method(
        1, messages.CHANNEL_CLOSE, messages.number(code, 2), messages.short(text), bytes(4)
    )
    greeting = start("PLAIN", messages.REPORTS_ALARMS)
    return replies_with(greeting, TUNE, OPEN_OK, CHANNEL_OPEN_OK, refusal + CLOSE_OK)


LOW_DISK = lavinmq(406, "PRECONDITION_FAILED - Server low on disk space")


def test_user_that_may_not_publish(ask: Ask) -> None:
    """A consumer needs no permission for the default exchange, unless the target has #alarms."""
    text = "ACCESS_REFUSED - User 'app' not allowed to publish to exchange ''"
    with Server(lavinmq(403, text)) as server:
        url = f"amqp://app:s3cret-word@{server.address}"
        written, found, alarms = ask(url), ask_with("auto", AMQP_URL=url), ask(f"{url}#alarms")
    assert written.ready
    assert not written.read_only
    assert found.ready
    assert "no alarm" not in found.seen
    assert alarms.cause == "unsupported"
    assert "default exchange" in alarms.hint


def test_full_disk_of_lavinmq(ask: Ask) -> None:
    """LavinMQ reports a full disk by closing the channel. This counts like RabbitMQ's alarm."""
    with Server(LOW_DISK) as server:
        url = f"amqp://app:s3cret-word@{server.address}"
        written, found, alarms = ask(url), ask_with("auto", AMQP_URL=url), ask(f"{url}#alarms")
    assert written.ready
    assert written.read_only
    assert found.cause == "alarm"
    assert alarms.cause == "alarm"


def test_end_of_an_alarm_of_lavinmq() -> None:
    """LavinMQ does not announce the end of an alarm, so the next attempt connects again."""
    with Server(LOW_DISK) as server:
        target = single(f"amqp://app:s3cret-word@{server.address}#alarms", {})
        attempt = Attempt(clock.monotonic() + 30, Shared())
        with pytest.raises(NotReady, match="low on disk space"):
            target.scheme.probe(target, attempt)
        greeting = start("PLAIN", messages.REPORTS_ALARMS)
        server.behaviour = replies_with(
            greeting, TUNE, OPEN_OK, CHANNEL_OPEN_OK, CLOSE_OK, then=close
        )
        assert verdict_on(target, attempt).ready


@pytest.mark.slow
def test_one_channel(ask: Ask) -> None:
    """All checks use the same channel.

    RabbitMQ counts a closed channel against the user's limit for a moment.
    """
    queue = messages.method(1, messages.QUEUE_DECLARE_OK, messages.short("q"), bytes(8))
    exchange = messages.method(1, messages.EXCHANGE_DECLARE_OK)
    greeting = start("PLAIN", messages.REPORTS_ALARMS)
    replies = (greeting, TUNE, OPEN_OK, CHANNEL_OPEN_OK, queue, queue, exchange, CLOSE_OK)
    with Server(say(b"".join(replies))) as server:
        verdict = ask(f"amqp://app:s3cret-word@{server.address}#queue=a#queue=b#exchange=e#alarms")
    assert verdict.seen.endswith("exchange e exists, no alarm")


def test_exclusive_queue(ask: Ask) -> None:
    """If the broker replies with code 405, the queue exists but is exclusive to another connection.

    The target is ready.
    """
    locked = messages.method(
        1, messages.CHANNEL_CLOSE, messages.number(405, 2), messages.short("LOCKED"), bytes(4)
    )
    with Server(replies_with(start(), TUNE, OPEN_OK, CHANNEL_OPEN_OK, locked + CLOSE_OK)) as server:
        verdict = ask(f"amqp://app:s3cret-word@{server.address}#queue=q")
    assert verdict.ready, verdict
    assert verdict.seen.endswith("queue q exists but is exclusive to another connection")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replies", "option", "words"),
    [
        ((), "", "did not send its reply to the login"),
        ((TUNE,), "", "did not send its reply to Connection.Open"),
        ((TUNE, OPEN_OK), "#queue=q", "did not send its reply to Channel.Open"),
        (
            (TUNE, OPEN_OK, CHANNEL_OPEN_OK),
            "#queue=q",
            "opens vhost / for app but did not answer the request for queue q",
        ),
        (
            (TUNE, OPEN_OK, CHANNEL_OPEN_OK),
            "#exchange=e",
            "opens vhost / for app but did not answer the request for exchange e",
        ),
    ],
)
def test_unanswered_request(replies: tuple[bytes, ...], option: str, words: str, ask: Ask) -> None:
    """The verdict names the request that the broker did not answer.

    For a queue, the hint points to its node.
    """
    # The broker sends its replies in advance, so the probe never waits for one of them.
    with Server(say(b"".join((start(), *replies)))) as server:
        verdict = ask(f"amqp://app:s3cret-word@{server.address}{option}", 0.5)
    assert verdict.cause == "no-reply"
    assert verdict.seen.endswith(f"{words} within 0.5 s")
    assert ("the queue's node may be down" in verdict.hint) == ("queue q" in words)


@pytest.mark.slow
def test_silent_port(ask: Ask) -> None:
    """RabbitMQ's management port ignores the AMQP header, so the hint for a silent server names the
    usual port."""
    with Server(hang) as server:
        verdict = ask(f"amqp://{server.address}", 0.2)
    assert verdict.cause == "no-reply"
    assert verdict.hint.startswith("check the port: amqp:// usually uses 5672")


def test_notices(ask: Ask) -> None:
    """Between replies, the broker may send heartbeats, and report that an alarm has started or
    ended.

    The probe skips these messages.
    """
    heartbeat = b"\x08\x00\x00\x00\x00\x00\x00" + END
    blocked = messages.method(0, messages.BLOCKED, messages.short("low on memory"))
    between = heartbeat + blocked + messages.method(0, messages.UNBLOCKED)
    with Server(replies_with(start(), TUNE, between + OPEN_OK, CLOSE_OK)) as server:
        verdict = ask(f"amqp://app:s3cret-word@{server.address}")
    assert verdict.ready, verdict.seen


@pytest.mark.parametrize(
    ("code", "text", "cause"),
    [
        (320, "CONNECTION_FORCED - broker forced connection closure", "not-ready"),
        (402, "INVALID_PATH - no such vhost", "missing-object"),
        (403, "ACCESS_REFUSED - Login was refused", "auth-refused"),
        (501, "FRAME_ERROR", "protocol"),
        (506, "RESOURCE_ERROR", "overloaded"),
        (530, "NOT_ALLOWED - vhost limit (3) not found", "missing-object"),
        (
            530,
            "NOT_ALLOWED - connection refused: node connection limit (7) is reached",
            "overloaded",
        ),
        (530, "NOT_ALLOWED - access to vhost 'a' refused for user 'b'", "forbidden"),
        (540, "NOT_IMPLEMENTED", "unsupported"),
        (541, "INTERNAL_ERROR - access to vhost: vhost 'a' is down", "not-ready"),
        (999, "", "protocol"),
    ],
)
def test_connection_close(code: int, text: str, cause: str, ask: Ask) -> None:
    """If the broker closes the connection, its reply code determines the cause.

    The verdict contains the code and the text.
    """
    with Server(replies_with(start(), close_connection(code, text))) as server:
        verdict = ask(f"amqp://app:s3cret-word@{server.address}")
    assert verdict.cause == cause
    assert verdict.seen.endswith(f"returned {code} {text}".rstrip())


@pytest.mark.parametrize(
    ("code", "text", "cause"),
    [
        (403, "ACCESS_REFUSED - access to queue 'q' refused", "forbidden"),
        (404, "NOT_FOUND - no queue 'q' in vhost '/'", "missing-object"),
        (404, "NOT_FOUND - home node 'r@b' of queue 'q' is down or inaccessible", "not-ready"),
        (404, "NOT_FOUND - queue 'q' in vhost '/' process is stopped by supervisor", "not-ready"),
        (404, "NOT_FOUND - queue 'q' in vhost '/' has crashed and failed to restart", "not-ready"),
        (404, "NOT_FOUND - failed to perform operation on queue 'q' due to timeout", "not-ready"),
        (406, "PRECONDITION_FAILED - queue 'q' is not durable", "not-ready"),
        (999, "", "protocol"),
    ],
)
def test_channel_close(code: int, text: str, cause: str) -> None:
    """A queue that is down is `not-ready`, and one that does not exist is `missing-object`."""
    fields = messages.Fields(messages.number(code, 2) + messages.short(text), "mq:5672")
    assert errors.explain_channel(ServerError(fields)).verdict.cause == cause


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (f"amqp://mq/{'v' * 256}", "the vhost is longer than 255 bytes"),
        (f"amqp://mq#queue={'q' * 256}", "#queue= is longer than 255 bytes"),
        (f"amqp://mq#exchange={'%C3%A9' * 128}", "#exchange= is longer than 255 bytes"),
        ("amqp://mq#password-file=/x", "#password-file= needs a user"),
        ("amqps://mq#mechanism=external", "needs a client certificate; add #cert="),
        ("amqps://mq/?auth_mechanism=EXTERNAL", "needs a client certificate; add #cert="),
        ("amqps://mq/?Auth_Mechanism=external", "needs a client certificate; add #cert="),
        (
            "amqps://mq/?auth_mechanism=external&auth_mechanism=plain",
            "needs a client certificate; add #cert=",
        ),
        ("amqps://me@mq#mechanism=external#cert=/x", "takes the user from the certificate"),
        ("amqps://mq#key=/x", "#key= needs a certificate"),
        ("amqp://mq#mechanism=external", "mechanism"),
    ],
)
def test_errors(text: str, words: str) -> None:
    """The parser reports an error in a target before the probe connects."""
    with pytest.raises(UsageError) as caught:
        reading.parse(text)
    assert reports(caught.value, words)


@given(raw=st.binary(max_size=200))
def test_any_fields(raw: bytes) -> None:
    """Whatever a message contains, the functions that read its fields return a value or report
    `protocol`."""
    causes = set()
    for read in (
        messages.Fields.pairs,
        messages.Fields.short,
        messages.Fields.long,
        messages.Broker,
    ):
        try:
            read(messages.Fields(raw, "mq:5672"))
        except NotReady as error:
            causes.add(error.verdict.cause)
    assert causes <= {"protocol"}


@given(raw=st.binary(max_size=300))
def test_any_close(raw: bytes) -> None:
    """Whatever the broker sends when it closes a connection or a channel, the verdict has a valid
    cause."""
    try:
        error = ServerError(messages.Fields(raw, "mq:5672"))
        obstacles = [errors.explain(error), errors.explain_channel(error)]
    except NotReady as invalid:
        obstacles = [invalid]
    assert {obstacle.verdict.cause for obstacle in obstacles} <= set(Cause)


@pytest.mark.slow
@given(fields=st.dictionaries(st.text(max_size=20), st.text(max_size=100), max_size=8))
def test_tables_round_trip(fields: dict[str, str]) -> None:
    """If an AMQP table is encoded and decoded again, it does not change."""
    raw = messages.table(fields)
    read = messages.Fields(messages.Fields(raw, "mq:5672").long(), "mq:5672").pairs()
    assert read == {name: value.encode() for name, value in fields.items()}


def test_missing_password_file(ask: Ask) -> None:
    """If the password file cannot be read, the cause is `local`, and the probe does not connect."""
    with Server(hang) as server:
        verdict = ask(f"amqp://app@{server.address}#password-file=/nowhere/secret")
    assert verdict.cause == "local"
    assert not server.connections


@pytest.mark.parametrize("kind", ["queue", "exchange"])
def test_a_missing_permission(kind: str, ask: Ask) -> None:
    """Since 4.2.6, RabbitMQ refuses to look up a name for a user without any permission for it."""
    text = f"ACCESS_REFUSED - configure access to {kind} 'new' in vhost '/' refused for user 'app'"
    refusal = messages.method(
        1, messages.CHANNEL_CLOSE, messages.number(403, 2), messages.short(text), bytes(4)
    )
    replies = (start(), TUNE, OPEN_OK, CHANNEL_OPEN_OK, refusal, CLOSE_OK)
    with Server(replies_with(*replies)) as server:
        verdict = ask(f"amqp://app:tulip7@{server.address}#{kind}=new")
    assert verdict.cause == "forbidden"
    assert "read, write or configure" in verdict.hint

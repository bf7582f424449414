"""NATS targets, and replies that a real server does not send on demand."""

import json
import tracemalloc
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.sockets import Connection, Server, flood, say
from service_precheck.core.errors import UsageError
from service_precheck.reading import parse

GREETING = b'INFO {"headers":true,"cluster":"shop"}\r\n'


def message(value: object) -> bytes:
    """Return a reply to a request."""
    body = json.dumps(value).encode()
    return b"MSG _INBOX.1 1 %d\r\n%s\r\n" % (len(body), body)


def stream(leader: str, *followers: dict[str, int]) -> bytes:
    """Return the reply about a stream with several replicas."""
    cluster = {"leader": leader, "replicas": [{"active": 0} | peer for peer in followers]}
    return message({"config": {"num_replicas": len(followers) + 1}, "cluster": cluster})


@pytest.mark.parametrize("login", ["", "t0ken@", "app:p%40ss@"])
@pytest.mark.parametrize("comma", [",", ", "])
def test_list_of_urls(login: str, comma: str) -> None:
    """A client's list of URLs is one target with several hosts."""
    listed = parse(f"nats://{login}a:1{comma}nats://{login}[::1]#jetstream")
    assert listed == parse(f"nats://{login}a:1,[::1]:4222#jetstream")


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("nats://hidden@a,nats://other@b", "different credentials"),
        ("nats://a,tls://hidden@b", "nats://HOST:PORT"),
        ("nats://a,nats://b?tls=true", "nats://HOST:PORT"),
        ("nats+tls://hidden@a", "#tls"),
        ("nats+wss://hidden@a", "write nats://"),
        ("nats://a/ORDERS", "#stream=NAME"),
        ("nats://a#stream=orders.new", "not a subject"),
        ("nats://a#user=app", "needs a password"),
        ("nats://hidden@a#token-file=/token", "more than one kind of credentials"),
    ],
)
def test_errors(text: str, advice: str) -> None:
    """An invalid target gets advice that does not repeat its token."""
    with pytest.raises(UsageError, match=advice) as caught:
        parse(text)
    assert "hidden" not in str(caught.value)


@pytest.mark.parametrize(
    ("reply", "cause"),
    [
        (b"+OK\r\nPING\r\nINFO {}\r\n" + stream("a", {"current": True}, {}), None),
        (stream("a", {"current": True, "offline": True}, {}), "no-quorum"),
        (stream("a", {"current": True, "active": 2 * 10**9}, {}), None),
        (stream("a", {"current": True, "active": 4 * 10**9}, {}), "no-quorum"),
        (stream("a", {"current": False}), "no-quorum"),
        (stream("", {"current": True}, {"current": True}), "no-leader"),
        (message({"error": {"err_code": 10118, "description": "offline"}}), "no-leader"),
        (message({"error": {"err_code": 1, "description": "t0ken"}}), "not-ready"),
        pytest.param(b"", "no-leader", marks=pytest.mark.slow),
        (b'INFO {"ldm":true}\r\n' + stream("a"), "not-ready"),
        (b"-ERR 'User Authentication Expired'\r\n", "auth-refused"),
        (b"-ERR 'bad t0ken'\r\n", "not-ready"),
        (b"MSG _INBOX.1 1 999999999\r\n", "protocol"),
    ],
)
def test_replies_about_a_stream(reply: bytes, cause: str | None, ask: Ask) -> None:
    """Only a leader with a majority opens the gate. No verdict repeats the token."""
    with Server(say(GREETING + b"PONG\r\n" + message({"streams": 1}) + reply)) as server:
        verdict = ask(f"nats://t0ken@{server.address}#stream=ORDERS", timeout=2)
    assert verdict.cause == cause
    assert "t0ken" not in verdict.seen


@pytest.mark.slow
def test_endless_updates(ask: Ask) -> None:
    """The deadline holds if the server sends only updates."""
    with Server(flood(GREETING * 100)) as server:
        assert ask(f"nats://{server.address}", timeout=0.3).cause == "no-reply"


def test_updates_do_not_accumulate(ask: Ask) -> None:
    """The probe needs little memory for 18 MB of updates with different fields."""

    def behave(connection: Connection) -> None:
        for number in range(300):
            connection.write(b'INFO {"field%d":"%b"}\r\n' % (number, b"x" * 60_000))
        say(b"PONG\r\n")(connection)

    with Server(behave) as server:
        tracemalloc.start()
        try:
            assert ask(f"nats://{server.address}", timeout=30).ready
            _, peak_bytes = tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
    assert peak_bytes < 9_000_000


@pytest.mark.parametrize("text", ["hidden", "SU" + "A" * 56], ids=["text", "checksum"])
def test_invalid_seed(text: str, tmp_path: Path, ask: Ask) -> None:
    """The gate reports a missing or damaged seed before it connects."""
    (tmp_path / "seed").write_text(text)
    verdict = ask(f"nats://127.0.0.1:1#creds-file={tmp_path}/seed")
    assert verdict.cause == "local"
    assert text not in verdict.seen


def test_tls_url_of_other_clients(ask: Ask) -> None:
    """NATS clients write tls:// for TLS after the greeting. The hint gives our form."""
    with Server(say(GREETING)) as server:
        assert "nats://HOST:PORT#tls" in ask(f"tls://{server.address}").hint

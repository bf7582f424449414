"""Tests of `redis:` with scripted servers: messages, other versions and products, and errors in
targets."""

from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from harness.attempts import Ask, ask_with
from harness.errors import reports
from harness.sockets import Connection, Server
from service_precheck import reading
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.core.verdict import ready
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.stream import Stream
from service_precheck.protocols.redis import client, errors, state
from service_precheck.protocols.redis.client import Client, Info, ServerError
from service_precheck.system import clock
from tests.protocols.redis.scripted import scripted


class Replies(Stream):
    """A stream from which the client reads these bytes, and then the end of the connection."""

    def __init__(self, replies: bytes) -> None:
        attempt = Attempt(clock.monotonic() + 60, Shared())
        super().__init__(None, "10.0.0.9:6379", attempt)  # type: ignore[arg-type]
        self._replies = replies

    def write(self, data: bytes) -> None:
        """Ignore the client's data."""

    def _receive(self, wanted: str = "") -> bytes:
        replies, self._replies = self._replies, b""
        return replies


def cause(call: Callable[[], object]) -> str:
    """Return the cause of the error that `call` raises. Return an empty text if it raises none."""
    verdict = ready("nothing")
    try:
        call()
    except NotReady as error:
        verdict = error.verdict
    except ServerError as error:
        verdict = errors.explain(error, Client(Replies(b"")), "").verdict
    assert verdict.seen.isprintable()
    return verdict.cause or ""


def bulk(text: str) -> bytes:
    return b"$%d\r\n%b\r\n" % (len(text.encode()), text.encode())


# -- messages


def test_encode() -> None:
    """The client encodes a command as an array of bulk strings.

    The length of a string is its number of bytes, not of characters.
    """
    sent = client.encode(("EXISTS", "jöbs\r\n"))
    assert sent == "*2\r\n$6\r\nEXISTS\r\n$7\r\njöbs\r\n\r\n".encode()


@pytest.mark.parametrize(
    ("reply", "value"),
    [
        (b"+PONG\r\n", "PONG"),
        (b":1\r\n", 1),
        (b":-12\r\n", -12),
        (b"$3\r\na\r\n\r\n", "a\r\n"),
        (b"$-1\r\n", None),
        (b"*-1\r\n", None),
        (b"*2\r\n$1\r\na\r\n$-1\r\n", ("a", None)),
        (b"*0\r\n", ()),
        (b"$2\r\n\xff\xfe\r\n", "\ufffd\ufffd"),
    ],
)
def test_replies(reply: bytes, value: client.Value) -> None:
    """The client can read every kind of reply that the server sends to the probe's commands."""
    assert client.read_reply(Replies(reply), ("PING",)) == value


def test_error_reply() -> None:
    """If the server replies with an error, the client raises an exception.

    The exception contains the error's first word, its whole message and the client's command.
    """
    with pytest.raises(ServerError, match="ERR no") as caught:
        client.read_reply(Replies(b"-ERR no\r\n"), ("EXISTS", "a"))
    assert (caught.value.code, caught.value.message) == ("ERR", "ERR no")
    assert caught.value.command == ("EXISTS", "a")


@pytest.mark.parametrize(
    ("reply", "expected"),
    [
        (b"", "closed-early"),
        (b"+PON", "closed-early"),
        (b"$5\r\nab\r\n", "closed-early"),
        (b"$2\r\nabc\r\n", "protocol"),
        (b"$99999999\r\n", "protocol"),
        (b"$" + b"9" * 4000 + b"\r\n", "protocol"),
        (b":" + b"1" * 19 + b"\r\n", "protocol"),
        (b":one\r\n", "protocol"),
        (b":\xb2\r\n", "protocol"),
        (b"*257\r\n", "protocol"),
        (b"*1\r\n*1\r\n*1\r\n", "protocol"),
        (b"*1\r\n$5000\r\n", "protocol"),
        (b"+" + b"a" * 5000, "protocol"),
        (b"HTTP/1.1 400 Bad Request\r\n", "protocol"),
        (b"\x15\x03\x03\x00\x02\x02\x28", "protocol"),
    ],
)
def test_invalid_replies(reply: bytes, expected: str) -> None:
    """If a reply is cut off, too long, nested or of another protocol, the client reports an
    error."""
    assert cause(lambda: client.read_reply(Replies(reply), ("PING",))) == expected


words = st.text(max_size=20)
replies = st.recursive(
    st.one_of(
        st.binary(max_size=40),
        st.integers().map(lambda number: b":%d\r\n" % number),
        st.binary(max_size=40).map(lambda raw: b"$%d\r\n%b\r\n" % (len(raw), raw)),
        words.map(lambda text: b"-%b\r\n" % text.encode()),
    ),
    lambda inner: st.lists(inner, max_size=4).map(
        lambda parts: b"*%d\r\n%b" % (len(parts), b"".join(parts))
    ),
)


@pytest.mark.slow
@given(st.lists(replies, max_size=6).map(b"".join))
def test_any_reply(reply: bytes) -> None:
    """Whatever bytes the server sends, the client raises no exceptions except NotReady and
    ServerError."""
    cause(lambda: state.check_primary(Client(Replies(reply))))
    cause(lambda: state.check_replica(Client(Replies(reply)), link=True))
    cause(lambda: state.check_cluster(Client(Replies(reply)), every_slot=True))
    cause(lambda: state.find_primary(Client(Replies(reply)), "main"))
    for command in (("PING",), ("AUTH", "pw"), ("SENTINEL", "MASTER", "main")):
        error = ServerError(reply.decode("latin-1"), command)
        cause(partial(state.redirection, Client(Replies(b"")), error))
        assert errors.explain(error, Client(Replies(reply)), "").verdict.cause in tuple(Cause)


fields = st.sampled_from(
    (
        *(
            "role",
            "redis_mode",
            "maxmemory",
            "used_memory",
            "maxmemory_policy",
            "db0",
            "cluster_enabled",
        ),
        *("master_host", "master_port", "master_link_status", "master_sync_in_progress"),
        *("master_sync_left_bytes", "master_link_down_since_seconds", "min_slaves_good_slaves"),
        *("loading_loaded_perc", "loading_eta_seconds", "cluster_slots_ok", "cluster_state"),
    )
)
values = st.one_of(
    st.sampled_from(("master", "slave", "up", "1", "ok", "keys=1,expires=1", "-1")), st.text()
)


@pytest.mark.slow
@given(st.dictionaries(fields, values))
def test_any_info(info: dict[str, str]) -> None:
    """Whatever values the reply to INFO contains, the probe returns a verdict."""
    text = "\r\n".join(f"{name}:{value}" for name, value in info.items())
    reply = bulk(text)
    cause(lambda: state.check_primary(Client(Replies(reply))))
    for link in (False, True):
        cause(partial(state.check_replica, Client(Replies(reply)), link=link))
    cause(lambda: state.check_cluster(Client(Replies(reply)), every_slot=False))
    assert Info(text).progress().isprintable()


# -- other versions and products


@pytest.mark.parametrize(
    ("login", "message", "expected"),
    [
        (":pw@", "ERR invalid password", "auth-refused"),
        ("app:pw@", "ERR wrong number of arguments for 'auth' command", "unsupported"),
        (":pw@", "ERR unknown command 'AUTH'", "unsupported"),
        (":pw@", "ERR max number of clients reached", "overloaded"),
        (":pw@", "LOADING Redis is loading", "starting"),
        (":pw@", "WHATEVER this is", "protocol"),
        (":pw@", "ERR Client sent AUTH, but no password is set", ""),
    ],
)
def test_other_login_errors(ask: Ask, login: str, message: str, expected: str) -> None:
    """Proxies, and versions of Redis before 6, return other errors for refused logins.

    The probe understands them as well.
    """
    with Server(scripted(AUTH=f"-{message}\r\n".encode(), PING=b"+PONG\r\n")) as server:
        verdict = ask(f"redis://{login}{server.address}")
    assert (verdict.cause or "") == expected
    assert verdict.locks_no_account == (expected == "auth-refused")
    assert not expected or message in verdict.seen


@pytest.mark.parametrize(
    ("info", "expected"),
    [
        ("role:master", "takes writes (Redis)"),
        ("role:primary\r\ndragonfly_version:1.24", "takes writes (Dragonfly 1.24)"),
        (
            "role:primary\r\nvalkey_version:10.0.0\r\nredis_version:7.2",
            "takes writes (Valkey 10.0.0)",
        ),
        ("role:replica\r\nmaster_host:fd00::1\r\nmaster_port:1", "is a replica of [fd00::1]:1"),
        (
            "role:master\r\nmaster_failover_state:failover-in-progress",
            "is handing over to a replica",
        ),
        ("role:master\r\nmaxmemory:10\r\nused_memory:11\r\nmaxmemory_policy:noeviction", "is full"),
        ("role:witness", "is a witness, not a primary"),
        ("", "is a server without a role, not a primary"),
    ],
)
def test_products_and_states(ask: Ask, info: str, expected: str) -> None:
    """The verdict names the product, and reports why a server does not take writes."""
    with Server(scripted(PING=b"+PONG\r\n", INFO=bulk(info))) as server:
        verdict = ask(f"redis://{server.address}#role=primary")
    assert expected in verdict.seen
    assert verdict.ready is expected.startswith("takes writes")


@pytest.mark.parametrize(
    ("info", "cause"),
    [
        ("role:master", None),
        ("role:master maxmemory:10 used_memory:11 maxmemory_policy:eviction", None),
        ("role:master maxmemory:10 used_memory:11 maxmemory_policy:noeviction", "alarm"),
        ("role:slave slave_read_only:1", "read-only"),
        ("role:replica", "read-only"),
        ("role:slave slave_read_only:0", None),
        ("role:active-replica slave_read_only:0", None),
    ],
)
def test_auto_without_the_section_default(info: str, cause: str | None) -> None:
    """`auto` finds out whether a server takes writes, even if `INFO default` is empty.

    Dragonfly has no such section. Its older replicas report only their role.
    """

    def behave(connection: Connection) -> None:
        replies = {
            client.encode(("PING",)): b"+PONG\r\n",
            client.encode(("INFO",)): bulk(info.replace(" ", "\r\n")),
        }
        while request := connection.read():
            connection.write(replies.get(request, bulk("")))

    with Server(behave) as server:
        assert ask_with("auto", REDIS_URL=f"redis://{server.address}").cause == cause


def test_endless_redirections(ask: Ask) -> None:
    """If nodes redirect the probe in a circle, it stops after three redirections.

    The cause is `redirect`.
    """
    with Server() as server:
        # A redirection without a host leads back to the server that sent it.
        server.behaviour = scripted(PING=b"+PONG\r\n", EXISTS=b"-MOVED 12 :%d\r\n" % server.port)
        verdict = ask(f"redis://{server.address}#key=a")
        assert len(server.connections) == 4
    assert verdict.cause == "redirect"


def test_redirection_without_a_host(ask: Ask) -> None:
    """If a redirection contains no host, the probe connects to the host that sent it, which may
    differ from the target's host."""
    with (
        Server(scripted(EXISTS=b":1\r\n"), host="127.0.0.2") as last,
        Server(scripted(EXISTS=b"-MOVED 12 :%d\r\n" % last.port), host="127.0.0.2") as second,
        Server(
            scripted(PING=b"+PONG\r\n", EXISTS=f"-MOVED 12 {second.address}\r\n".encode())
        ) as first,
    ):
        verdict = ask(f"redis://{first.address}#key=a")
    assert verdict.seen == f"{first.address} redirects to {last.address}, which has the key a"


@pytest.mark.parametrize("to", ["?:1", "nowhere", "10.0.0.1:99999", "\x1b[2J:1"])
def test_invalid_redirections(ask: Ask, to: str) -> None:
    """If a redirection does not contain a valid address, the cause is `protocol`."""
    with Server(scripted(PING=b"+PONG\r\n", EXISTS=f"-MOVED 1 {to}\r\n".encode())) as server:
        verdict = ask(f"redis://{server.address}#key=a")
    assert verdict.cause == "protocol"


def test_proxy_without_its_server(ask: Ask) -> None:
    """If a proxy answers PING but cannot connect to its server, the cause is `not-ready`."""
    with Server(scripted(PING=b"+PONG\r\n", EXISTS=b"-ERR Connection refused\r\n")) as server:
        verdict = ask(f"redis://{server.address}#key=a")
    assert verdict.cause == "not-ready"
    assert "the server behind it" in verdict.hint


def test_redirection_from_a_unix_socket(ask: Ask, folder: Path) -> None:
    """The server at a Unix socket can redirect the probe to another node's address."""
    with Server(scripted(EXISTS=b":1\r\n")) as node, Server(path=folder / "socket") as server:
        moved = f"-MOVED 1 {node.address}\r\n".encode()
        server.behaviour = scripted(PING=b"+PONG\r\n", EXISTS=moved)
        verdict = ask(f"redis://localhost#key=a#unix-socket={server.path}")
    assert verdict.seen == f"{server.path} redirects to {node.address}, which has the key a"


@pytest.mark.parametrize(
    ("info", "inconclusive"),
    [
        (bulk("role:master"), False),
        (bulk("role:slave\r\nmaster_link_status:up"), False),
        (bulk("role:slave\r\nmaster_link_status:down"), True),
        (b"-NOPERM no permissions to run the 'info' command\r\n", False),
        (b":1\r\n", True),
    ],
)
def test_missing_key_on_a_replica(info: bytes, inconclusive: bool, ask: Ask) -> None:
    """A replica without a link to its primary does not prove that a key is gone."""
    with Server(scripted(PING=b"+PONG\r\n", EXISTS=b":0\r\n", INFO=info)) as server:
        verdict = ask(f"redis://{server.address}#key=a")
    assert (verdict.cause, verdict.inconclusive) == ("missing-object", inconclusive)


def test_unknown_primary_is_not_gone(ask: Ask) -> None:
    """If a sentinel does not know the primary's name, this proves nothing about the primary or its
    keys."""
    with Server(scripted(SENTINEL=b"-ERR No such master with that name\r\n")) as server:
        verdict = ask(f"redis://{server.address}#sentinel=typo#key=a")
    assert (verdict.cause, verdict.inconclusive) == ("missing-object", True)


def test_login_without_effect(ask: Ask) -> None:
    """If a server accepts a login and then requires one again, the target is not ready."""
    error = b"-NOAUTH Authentication required.\r\n"
    with Server(scripted(AUTH=b"+OK\r\n", PING=error)) as server:
        assert ask(f"redis://:pw@{server.address}").cause == "auth-required"


def test_unexpected_replies(ask: Ask) -> None:
    """If the reply to a command is of the wrong kind, the cause is `protocol`, and the verdict
    names the command."""
    for word, reply, options in (
        ("PING", b"+HELLO\r\n", ""),
        ("AUTH", b":1\r\n", "#password-env=PATH"),
        ("INFO", b":1\r\n", "#role=primary"),
        ("CLUSTER", b":1\r\n", "#cluster"),
        ("EXISTS", b":2\r\n", "#key=a"),
        ("SENTINEL", b"$-1\r\n", "#sentinel=a"),
        ("SENTINEL", b"*2\r\n$2\r\nip\r\n$1\r\n \r\n", "#sentinel=a"),
    ):
        with Server(scripted(**{"PING": b"+PONG\r\n", word: reply})) as server:
            verdict = ask(f"redis://{server.address}{options}")
        assert verdict.cause == "protocol"
        assert f"an unexpected reply to {word}" in verdict.seen


# -- targets


@pytest.mark.parametrize(
    ("text", "expected_text"),
    [
        ("redis://a#database=x", "the database is not a number; use a number"),
        ("redis://a/-1", "the database is not a number; use a number, as in redis://cache/3"),
        ("redis://a?db=x", "the database is not a number; use a number, as in redis://cache/3"),
        ("redis://a#link#role=primary", "#link does not work with #role=primary"),
        ("redis://a#sentinel=b#link", "#link does not work with #sentinel="),
        ("redis://a#sentinel=b#cluster", "#cluster does not work with #sentinel="),
        ("redis://a#sentinel=b#unix-socket=/c", "#unix-socket= does not work with #sentinel="),
        ("redis://a#sentinel=b#role=replica", "#role=replica does not work with #sentinel="),
        ("redis://a#role=master", "use primary or replica"),
        ("redis://:pw@a#password-file=/b", "more than one password"),
        ("rediss://a#unix-socket=/b", "#unix-socket= does not work with TLS; use redis://"),
        ("rediss://a#cert-key=/b", "#cert-key= needs a certificate"),
        ("redis://a#ca=/b", "no option #ca"),
    ],
)
def test_errors(text: str, expected_text: str) -> None:
    """The parser rejects targets that can never be ready, and shows what to write instead."""
    with pytest.raises(UsageError) as caught:
        reading.parse(text)
    assert reports(caught.value, expected_text)


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("redis://:secret@cache", "redis://:***@cache:6379/"),
        ("redis://app:secret@cache/3", "redis://***:***@cache:6379/3"),
        (
            "redis://cache#password-file=/run/secret",
            "redis://cache:6379/#password-file=/run/secret",
        ),
        ("redis://cache?db=3&password=hidden", "redis://:***@cache:6379/3"),
        ("redis://[::1]:7000/1", "redis://[::1]:7000/1"),
    ],
)
def test_passwords_are_masked(text: str, shown: str) -> None:
    """A target may contain a password.

    Wherever the gate shows the target, it masks the password.
    """
    assert str(reading.parse(text)).replace("app:", "***:") == shown


def test_a_proxy_that_knows_only_ping(ask: Ask) -> None:
    """twemproxy closes the connection when the probe asks about a cluster."""

    def behave(connection: Connection) -> None:
        while b"PING" in connection.read():
            connection.write(b"+PONG\r\n")

    with Server(behave) as server:
        assert ask(f"redis://{server.address}").ready


# -- roles


def lines(fields: str) -> bytes:
    return bulk("\r\n".join(fields.split()))


OWN_SLOTS = bulk("a1 10.0.0.9:6379@16379 myself,master - 0 0 1 connected 0-5460")
NO_SLOTS = bulk("a1 10.0.0.9:6379@16379 myself,master - 0 0 1 connected")
PARTLY_SERVED = lines("cluster_state:ok cluster_slots_ok:5461")
REQUIRES_TWO = b"*2\r\n" + bulk("min-replicas-to-write") + bulk("2")


@pytest.mark.parametrize(
    ("fields", "further_replies", "expected"),
    [
        ("master_failover_state:no-failover", b"", ""),
        ("master_failover_state:waiting-for-sync", b"", "read-only"),
        ("shutdown_in_milliseconds:900", b"", "read-only"),
        ("paused_actions:write", b"", "read-only"),
        ("maxmemory:100 used_memory:100 maxmemory_policy:noeviction", b"", ""),
        ("maxmemory:100 used_memory:101 maxmemory_policy:noeviction", b"", "alarm"),
        (
            "maxmemory:9 used_memory:10 mem_not_counted_for_evict:1 maxmemory_policy:noeviction",
            b"",
            "",
        ),
        ("min_slaves_good_slaves:0", b"", "read-only"),
        ("min_slaves_good_slaves:1", REQUIRES_TWO, "read-only"),
        ("min_slaves_good_slaves:2", REQUIRES_TWO, ""),
        ("cluster_enabled:1", PARTLY_SERVED + OWN_SLOTS, ""),
        ("cluster_enabled:1", PARTLY_SERVED + NO_SLOTS, "not-ready"),
        ("cluster_enabled:1", lines("cluster_state:fail cluster_slots_ok:5461"), "too-few"),
    ],
)
def test_a_primary_must_take_writes(fields: str, further_replies: bytes, expected: str) -> None:
    """The probe concludes from INFO whether the server would accept a write."""
    replies = Replies(lines(f"role:master {fields}") + further_replies)
    assert cause(lambda: state.check_primary(Client(replies))) == expected


@pytest.mark.parametrize("option", ["password-env=KEY", "user=app#password-file=/absent"])
def test_a_sentinel_never_gets_the_primarys_password(
    option: str, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The check without credentials drops them, wherever they come from."""
    monkeypatch.setenv("KEY", "tulip7")
    with Server(scripted(INFO=bulk("redis_mode:sentinel"))) as server:
        verdict = ask(f"redis://{server.address}#is-sentinel#{option}")
    assert (verdict.ready, verdict.login_unchecked) == (True, True)
    assert not any(b"AUTH" in connection.received for connection in server.connections)


@pytest.mark.parametrize("field", ["redis_mode", "server_mode"])
def test_the_mode_of_a_sentinel(field: str, ask: Ask) -> None:
    """Redis and Valkey have different names for this field."""
    with Server(scripted(INFO=bulk(f"{field}:sentinel"))) as server:
        assert ask(f"sentinel://{server.address}").seen.endswith("is a sentinel")

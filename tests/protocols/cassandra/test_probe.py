"""Tests of the Cassandra probe with scripted nodes, whose replies are rare or invalid."""

import struct
from binascii import crc32
from collections.abc import Mapping, Sequence

import pytest
from hypothesis import given
from hypothesis import strategies as st

from harness.attempts import Ask
from harness.errors import reports
from harness.sockets import Connection, Server
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.net.fields import blob, text
from service_precheck.protocols.cassandra import frames
from service_precheck.protocols.cassandra.probe import MAX_PARTS
from service_precheck.reading import parse

ERROR, READY, AUTHENTICATE, RESULT, CHALLENGE, SUCCESS = 0, 2, 3, 8, 14, 16
TEXT, SET = 13, 0x22
Reply = tuple[int, bytes]


def error(code: int, message: str = "no", more: bytes = b"") -> Reply:
    """Return an ERROR reply."""
    return ERROR, struct.pack(">i", code) + text(message) + more


def rows(*values: Sequence[bytes], state: bytes = b"") -> Reply:
    """Return the rows of a result, with `state` if there are more pages."""
    columns = len(values[0]) if values else 1
    head = struct.pack(">iii", 2, 2 if state else 0, columns) + (blob(state) if state else b"")
    # Each column has its own keyspace and table, and the type set<text>.
    column = text("system") + text("local") + text("a") + struct.pack(">hh", SET, TEXT)
    cells = b"".join(blob(value) for row in values for value in row)
    return RESULT, head + column * columns + struct.pack(">i", len(values)) + cells


def tokens(*numbers: object) -> bytes:
    """Return an encoded set of tokens."""
    return struct.pack(">i", len(numbers)) + b"".join(
        blob(str(number).encode()) for number in numbers
    )


LOCAL = rows((b"4.0", b"dc1", tokens(1, 2, 3)), state=b"next")
KEY = rows((b"partition_key", b"\0\0\0\1", b'b"c'), (b"partition_key", b"\0\0\0\0", b"a"))
VOID: Reply = (RESULT, b"\0\0\0\1")


class Node(Server):
    """A scripted node that needs no login.

    `replies` maps the beginning of a statement, or the type of another message, to the reply that
    replaces the default one. `statements` lists the statements that the client has sent.
    """

    def __init__(self, replies: Mapping[str | int, Reply] | None = None, version: int = 4) -> None:
        super().__init__(self._behave)
        defaults: dict[str | int, Reply] = {
            1: (READY, b""),
            15: (SUCCESS, b"\xff\xff\xff\xff"),
            "SELECT release": LOCAL,
            "SELECT tokens": rows((tokens(4, 5),)),
            "SELECT kind": KEY,
            "USE": VOID,
            "SELECT token(": rows(),
        }
        # The first beginning that matches counts, so the test's own replies come first.
        self._replies = {**(replies or {}), **defaults, **(replies or {})}
        self._version = version
        self.statements: list[str] = []

    def _behave(self, connection: Connection) -> None:
        while head := connection.read_exactly(9):
            version, _, number, kind, length = struct.unpack(">BBhBi", head)
            body = connection.read_exactly(length)
            key: str | int = kind
            if kind == 7:
                statement = body[4 : 4 + int.from_bytes(body[:4], "big")].decode()
                self.statements.append(statement)
                key = next(
                    prefix
                    for prefix in self._replies
                    if isinstance(prefix, str) and statement.startswith(prefix)
                )
            reply, content = self._replies[key]
            if version != self._version:
                reply, content = error(10, "Invalid or unsupported protocol version")
            header = struct.pack(">BBhB", 0x80 + self._version, 0, number, reply)
            connection.write(header + blob(content))


def verdict_on(ask: Ask, replies: Mapping[str | int, Reply], path: str = "") -> Verdict:
    """Return the verdict on a node that sends these replies."""
    with Node(replies) as node:
        return ask(f"cassandra://app:secret@{node.address}{path}")


def test_statements(ask: Ask) -> None:
    """The probe reads each part of the table once. It quotes the names of the key's columns."""
    with Node() as node:
        verdict = ask(f"cassandra://{node.address}/shop#table=orders")
        assert verdict.seen.endswith("(release 4.0, data center dc1)")
        key = 'token("a", "b""c")'
        read = f'SELECT {key} FROM "shop"."orders" WHERE {key} = '
        assert node.statements[-5:] == [f"{read}{part} LIMIT 1" for part in range(1, 6)]
        assert 'USE "shop"' in node.statements


def test_older_version(ask: Ask) -> None:
    """If a node supports only version 3 of the protocol, the probe uses that version."""
    with Node(version=3) as node:
        assert ask(f"cassandra://{node.address}/shop").ready
        assert len(node.connections) == 2


def test_no_common_version(ask: Ask) -> None:
    """If a node refuses every version, the probe gives up after the second one."""
    refusal: dict[str | int, Reply] = {1: error(10, "Rejecting Protocol Version")}
    assert verdict_on(ask, refusal).cause == "unsupported"
    with Node(refusal, version=3) as node:
        assert ask(f"cassandra://{node.address}").cause == "unsupported"
        assert len(node.connections) == 2


@pytest.mark.parametrize(
    ("reply", "cause", "words"),
    [
        (error(0x0000, "NullPointerException"), "not-ready", "0x0000: NullPointerException"),
        (error(0x0100), "auth-refused", "error 0x0100"),
        (
            error(0x0100, "Unable to perform authentication: Cannot achieve consistency level ONE"),
            *("no-quorum", "nodetool status system_auth"),
        ),
        (
            error(0x1000, "Cannot achieve consistency level", struct.pack(">hii", 6, 1, 0)),
            *("no-quorum", "`nodetool status system_auth`"),
        ),
        (error(0x1001), "overloaded", "error 0x1001"),
        (error(0x1002), "starting", "error 0x1002"),
        ((CHALLENGE, blob(b"next")), None, "does not accept a password alone: Kerberos"),
        ((READY, b""), "protocol", "a message of type 2 is not expected"),
        ((ERROR, b"\0"), "protocol", "the message ends too early"),
    ],
)
def test_login(reply: Reply, cause: str | None, words: str, ask: Ask) -> None:
    """The reply to a login determines the cause."""
    verdict = verdict_on(ask, {1: (AUTHENTICATE, text("Kerberos")), 15: reply})
    assert verdict.cause == cause
    assert words in f"{verdict.seen} | {verdict.hint}"


def test_login_that_is_not_required(ask: Ask) -> None:
    """If the node requires no login, the probe does not send the password."""
    with Node() as node:
        verdict = ask(f"cassandra://app:secret@{node.address}")
        assert "requires no authentication" in verdict.seen
        assert b"secret" not in node.connections[0].received


# One of two replicas has replied.
COUNTS = struct.pack(">hii", 4, 1, 2)


@pytest.mark.parametrize(
    ("replies", "cause", "words"),
    [
        ({"SELECT release": rows()}, "protocol", "it has 1 columns, not 3"),
        ({"SELECT release": VOID}, "protocol", "does not describe itself"),
        ({"SELECT release": error(0x2100)}, "forbidden", "returned error 0x2100"),
        ({"USE": error(0x1002)}, "starting", "returned error 0x1002"),
        ({"SELECT kind": VOID}, "missing-object", "has no table shop.orders"),
        ({"SELECT tokens": rows((tokens("ab"),))}, "unsupported", "tokens are not numbers"),
        ({"SELECT token(": (READY, b"")}, "protocol", "a message of type 2"),
        (
            {"SELECT token(": error(0x1200, "timed out", COUNTS + b"\0")},
            *("no-quorum", "orders at the level local_one: error 0x1200: timed out (2 replicas"),
        ),
        ({"SELECT token(": error(0x1300, "failed", COUNTS)}, "not-ready", "1 replied"),
        ({"SELECT token(": error(0x2200, "table dropped")}, "missing-object", "table dropped"),
    ],
)
def test_queries(replies: dict[str | int, Reply], cause: str, words: str, ask: Ask) -> None:
    """Errors and invalid results of queries have causes."""
    verdict = verdict_on(ask, replies, "/shop#table=orders")
    assert verdict.cause == cause, verdict
    assert words in verdict.seen


def test_only_the_schema_proves_that_a_table_is_gone(ask: Ask) -> None:
    """If the node rejects a read of a table that it lists, `not(...)` must keep waiting."""
    assert verdict_on(
        ask, {"SELECT token(": error(0x2200, "no")}, "/shop#table=orders"
    ).inconclusive
    assert not verdict_on(ask, {"SELECT kind": VOID}, "/shop#table=orders").inconclusive


def test_one_part_is_missing(ask: Ask) -> None:
    """If only some parts of a table are not readable, the verdict shows how many."""
    last = 'SELECT token("a", "b""c") FROM "shop"."orders" WHERE token("a", "b""c") = 5'
    unavailable = error(0x1000, "too few", struct.pack(">hii", 4, 2, 1))
    verdict = verdict_on(ask, {last: unavailable}, "/shop#table=orders#consistency=quorum")
    assert verdict.cause == "no-quorum"
    assert "cannot read 1 of 5 parts of shop.orders at the level quorum" in verdict.seen
    assert "(2 replicas required, 1 up)" in verdict.seen


@pytest.mark.parametrize(("count", "reads"), [(0, 1), (MAX_PARTS, 48), (MAX_PARTS + 1, 25)])
def test_number_of_reads(count: int, reads: int, ask: Ask) -> None:
    """However many parts a table has, an attempt reads at most MAX_PARTS of them, and reports a
    sample."""
    local = rows((b"4.0", b"dc1", tokens(*range(count))))
    with Node({"SELECT release": local, "SELECT tokens": VOID}) as node:
        verdict = ask(f"cassandra://{node.address}/shop#table=orders")
        assert verdict.ready
        assert ("can read a sample of shop.orders" in verdict.seen) == (count > MAX_PARTS)
        assert sum("token(" in statement for statement in node.statements) == reads


def test_warnings_and_wrong_numbers(ask: Ask) -> None:
    """A reply may begin with warnings and a payload. It must have the number of a request."""
    extras = struct.pack(">h", 1) + text("slow") + struct.pack(">h", 1) + text("a") + blob(b"b")
    for number, cause in ((0, "overloaded"), (1, "protocol"), (-1, "protocol")):

        def behave(connection: Connection, number: int = number) -> None:
            connection.read_exactly(9)
            kind, body = error(0x1001)
            connection.write(struct.pack(">BBhB", 0x84, 12, number, kind) + blob(extras + body))

        with Server(behave) as server:
            assert ask(f"cassandra://{server.address}").cause == cause


class Wire:
    """The part of a connection that `Frames` uses. It returns what was written to it."""

    peer = "here"

    def __init__(self, data: bytes = b"") -> None:
        self.data = data

    def write(self, data: bytes) -> None:
        self.data += data

    def read_exactly(self, count: int, what: str) -> bytes:
        taken, self.data = self.data[:count], self.data[count:]
        return taken


@given(st.binary(min_size=1, max_size=300), st.integers(1, 300))
def test_frames(data: bytes, first: int) -> None:
    """Frames return the written data, in pieces of any length. Long data needs several frames."""
    data *= 1000
    connection = frames.Frames(Wire())  # type: ignore[arg-type]
    connection.write(data)
    pieces = [connection.read_exactly(min(first, len(data)), "")]
    pieces.append(connection.read_exactly(len(data) - len(pieces[0]), ""))
    assert b"".join(pieces) == data


@pytest.mark.parametrize("at", [0, 3, 6, 8])
def test_damaged_frames(at: int) -> None:
    """A change of any byte in a frame is an error, and so is a frame without a payload."""
    wire = Wire()
    connection = frames.Frames(wire)  # type: ignore[arg-type]
    connection.write(b"ab")
    assert wire.data[8:] == crc32(b"\xfa\x2d\x55\xcaab").to_bytes(4, "little")
    wire.data = wire.data[:at] + bytes((wire.data[at] ^ 1,)) + wire.data[at + 1 :]
    with pytest.raises(NotReady, match="damaged frame"):
        connection.read_exactly(2, "")


@pytest.mark.parametrize(
    ("target", "words"),
    [
        ("cassandra://a#table=orders", "as in cassandra://HOST/KEYSPACE#table=orders"),
        ("cassandra://a/shop#consistency=quorum", "#consistency= needs a table"),
        ("cassandra://a/shop#table=x y", "'x y' is not the name of a table"),
        ("cassandra://a/x%20y", "'x%20y' is not the name of a keyspace"),
        ("cassandra://a/shop/orders", "write cassandra://HOST/shop#table=orders"),
        ("cassandra://a/shop.orders", "write cassandra://HOST/shop#table=orders"),
        ("cassandra://a#keyspace=shop", "write it after the host, as in cassandra://HOST/KEYSPACE"),
        ("cassandra://a/shop#table=b#consistency=most", "use one, two, three, quorum, all"),
        ("cassandra://app@a", "the user needs a password"),
        ("cassandra://a/shop?b=c", "has no parameters"),
        ("scylla://a", "cassandra://a"),
        ("scylladb://a/shop", "cassandra://a/shop"),
        ("cql://a", "cassandra://a"),
        ("jdbc:cassandra://a/shop", "write cassandra://a/shop"),
    ],
)
def test_errors(target: str, words: str) -> None:
    """The parser reports an error in a target before the probe connects."""
    with pytest.raises(UsageError) as caught:
        parse(target)
    assert reports(caught.value, words)

"""Tests of `mongodb:` with scripted servers: BSON, invalid replies, and errors in targets.

The tests with real servers are in `real/`, those with scripted members of replica sets in
`test_states.py`.
"""

import contextlib
import struct
from typing import Any

import bson as oracle
import pytest
from hypothesis import given
from hypothesis import strategies as st

from harness.attempts import Ask
from harness.errors import reports
from harness.sockets import Behaviour, Connection, Server, close, hang, reset, say
from harness.tls import TLS, Authority
from service_precheck import reading
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.protocols.mongodb import bson
from service_precheck.protocols.mongodb.client import ServerError
from service_precheck.protocols.mongodb.errors import explain
from service_precheck.protocols.mongodb.member import MAX_MEMBERS, Member
from service_precheck.protocols.mongodb.options import Spec
from service_precheck.targets.target import Target

NAMES = st.text(st.characters(exclude_characters="\0", exclude_categories=["Cs"]), max_size=8)
TEXTS = st.text(st.characters(exclude_categories=["Cs"]), max_size=20)
NUMBERS = st.integers(-(1 << 63), (1 << 63) - 1)
SENT = st.recursive(
    st.one_of(st.booleans(), NUMBERS, TEXTS, st.binary(max_size=20)),
    lambda inner: st.dictionaries(NAMES, inner, max_size=4),
    max_leaves=8,
)
# A reply may contain values of these types, and the decoder understands all of them.
RECEIVED = st.recursive(
    st.one_of(
        st.none(), st.booleans(), st.floats(allow_nan=False), TEXTS, st.binary(max_size=20), NUMBERS
    ),
    lambda inner: st.one_of(st.lists(inner, max_size=4), st.dictionaries(NAMES, inner, max_size=4)),
    max_leaves=8,
)


# -- BSON


@pytest.mark.slow
@given(st.dictionaries(NAMES, SENT, max_size=5))
def test_encodes_like_the_driver(document: dict[str, object]) -> None:
    """The encoder produces the same bytes as the driver."""
    assert bson.encode(document) == oracle.encode(document)


@pytest.mark.slow
@given(st.dictionaries(NAMES, RECEIVED, max_size=5))
def test_decodes_what_the_driver_encodes(document: dict[str, object]) -> None:
    """The decoder returns the document that the driver encoded."""
    assert bson.decode(oracle.encode(document)) == document


def test_undecoded_types() -> None:
    """The decoder skips values whose type the gate does not need, and still reads the fields that
    follow."""
    document = {
        "id": oracle.ObjectId(),
        "at": oracle.Timestamp(1, 2),
        "least": oracle.MinKey(),
        "most": oracle.MaxKey(),
        "exactly": oracle.Decimal128("1.5"),
        "ok": 1.0,
    }
    assert bson.decode(oracle.encode(document))["ok"] == 1.0


@given(st.binary(max_size=200))
def test_any_bytes(raw: bytes) -> None:
    """If the decoder gets bytes that are not a document, it raises ValueError and no other
    exception."""
    with contextlib.suppress(ValueError):
        bson.decode(raw)


@pytest.mark.slow
@given(st.dictionaries(NAMES, RECEIVED, max_size=5), st.data())
def test_any_mutation(document: dict[str, object], data: st.DataObject) -> None:
    """If the decoder gets a damaged document, it returns a value or raises ValueError."""
    raw = bytearray(oracle.encode(document))
    for _ in range(data.draw(st.integers(1, 4))):
        raw[data.draw(st.integers(0, len(raw) - 1))] = data.draw(st.integers(0, 255))
    for mutated in (raw, raw[:-1], raw + b"\0"):
        with contextlib.suppress(ValueError):
            bson.decode(bytes(mutated))


def test_depth_is_bounded() -> None:
    """The decoder rejects a deeply nested document before it reaches the interpreter's recursion
    limit."""
    raw = b"\x05\0\0\0\0"
    for _ in range(2000):
        inner = b"\x03a\0" + raw
        raw = struct.pack("<i", len(inner) + 5) + inner + b"\0"
    with pytest.raises(ValueError, match="not a document"):
        bson.decode(raw)


# -- replies


def message(
    document: bytes, *, opcode: int = 2013, request: int = 1, flags: int = 0, kind: int = 0
) -> bytes:
    """Return a reply to the request whose number is `request`."""
    body = struct.pack("<ib", flags, kind) + document
    return struct.pack("<iiii", 16 + len(body), 7, request, opcode) + body


GOOD = oracle.encode({"isWritablePrimary": True, "ok": 1.0})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("reply", "cause"),
    [
        (message(GOOD, opcode=1), "protocol"),
        (message(GOOD, request=2), "protocol"),
        (message(GOOD, kind=1), "protocol"),
        (message(GOOD[:-1]), "protocol"),
        (message(b"\5\0\0\0\0"), "protocol"),
        (struct.pack("<i", 65_537), "protocol"),
        (struct.pack("<i", 25), "protocol"),
        (b"SSH-2.0-OpenSSH_9.2p1\r\n", "protocol"),
        (bytes.fromhex("15030100020246"), "protocol"),
        (message(GOOD)[:-1], "no-reply"),
    ],
)
def test_invalid_replies(reply: bytes, cause: str, ask: Ask) -> None:
    """If the reply is not a valid MongoDB reply to the probe's request, the cause is `protocol`."""
    with Server(say(reply)) as server:
        assert ask(f"mongodb://{server.address}", timeout=0.3).cause == cause


@pytest.mark.slow
def test_another_protocol(ask: Ask) -> None:
    """If the target is another service, the verdict quotes the service's reply.

    If that reply is in TLS, the verdict reports that instead.
    """
    with Server(say(b"SSH-2.0-OpenSSH_9.2p1\r\n")) as server:
        seen = ask(f"mongodb://{server.address}").seen
        assert seen.endswith("does not speak MongoDB; it sent 'SSH-2.0-OpenSSH_9.2p1'")
        server.behaviour = say(bytes.fromhex("15030100020246"))
        verdict = ask(f"mongodb://{server.address}")
    assert verdict.seen.endswith("replied in TLS to a plain-text request")
    assert verdict.hint == "add #tls"


def test_checksum(ask: Ask) -> None:
    """A reply may end with a checksum, which the client ignores."""
    reply = message(GOOD + b"\1\2\3\4", flags=1)
    with Server(say(reply * 2)) as server:
        assert ask(f"mongodb://{server.address}").ready


FIELDS = st.sampled_from(
    [
        "hosts",
        "passives",
        "primary",
        "setName",
        "isreplicaset",
        "hidden",
        "info",
        "secondary",
        "msg",
        "saslSupportedMechs",
        "isWritablePrimary",
        "arbiterOnly",
        "readOnly",
        "errmsg",
        "code",
        "codeName",
    ]
)


@pytest.mark.slow
@given(st.dictionaries(FIELDS, RECEIVED))
def test_any_hello(reply: dict[str, object]) -> None:
    """Whatever a reply to `hello` contains, the probe can describe the member, and can explain an
    error."""
    member = Member("db:27017", ("db", 27017), reply)
    assert str(member)
    error = explain(ServerError("hello", reply), "db:27017", "")
    assert isinstance(error, NotReady)


@pytest.mark.parametrize(
    ("name", "address"),
    [
        ("mongo-0.mongo:27018", ("mongo-0.mongo", 27018)),
        ("Mongo-0", ("mongo-0", 27017)),
        ("[2001:db8::1]:27018", ("2001:db8::1", 27018)),
        ("[2001:db8::1]", ("2001:db8::1", 27017)),
        ("10.0.0.9:27017", ("10.0.0.9", 27017)),
        ("mongo-0:0", None),
        ("mongo-0:99999999999", None),
        ("mongo 0:27017", None),
        ("mongo..example:27017", None),
        ("a\0b:27017", None),
        ("müller:27017", None),
        (f"{'a' * 64}:27017", None),
        (":27017", None),
        ("", None),
    ],
)
def test_names_in_a_configuration(name: str, address: tuple[str, int] | None) -> None:
    """The probe uses the names in a replica set's configuration.

    It ignores names that are not a valid host and port.
    """
    member = Member("db:27017", ("db", 27017), {"setName": "rs0", "hosts": [name]})
    assert member.listed == ((address,) if address else ())


def test_long_lists_are_cut(ask: Ask) -> None:
    """If a replica set lists more members than MongoDB allows, the probe ignores those above the
    limit."""
    hosts = [f"127.0.0.1:{port}" for port in range(1, 400)]
    reply = oracle.encode({"setName": "rs0", "hosts": hosts, "secondary": True, "ok": 1.0})
    member = Member("db:27017", ("db", 27017), bson.decode(reply))
    assert len(member.listed) == MAX_MEMBERS
    with Server(say(message(reply))) as server:
        verdict = ask(f"mongodb://{server.address}/#role=primary", timeout=2)
    assert not verdict.ready
    assert len(verdict.seen) < 600


# -- targets


@pytest.mark.parametrize(
    ("source", "hint"),
    [
        ("shop", "if the user is not in the database shop, add ?authSource=admin"),
        ("admin", "if the user is not in the database admin, add ?authSource=DATABASE"),
        ("$external", ""),
        ("", ""),
    ],
)
def test_hint_after_a_refused_login(source: str, hint: str) -> None:
    """After a refused login, the hint names the database in which the probe looked for the user.

    The user may be in another one.
    """
    reply = {"ok": 0, "code": 18, "errmsg": "Authentication failed."}
    verdict = explain(ServerError("saslStart", reply), "db:27017", source).verdict
    assert verdict.cause == "auth-refused"
    assert verdict.hint == hint


WITHOUT_TLS = "remove #tls and the other TLS options"


def test_missing_client_certificate(authority: Authority, ask: Ask) -> None:
    """If the server closes the connection after the TLS handshake, the hint suggests a client
    certificate.

    MongoDB does this without a TLS alert.
    """
    with Server(close, tls=TLS(authority.issue())) as server:
        verdict = ask(f"mongodb://{server.address}#ca={authority.file}")
    assert verdict.cause == "closed-early"
    assert verdict.hint.endswith("set one that it trusts with #cert=")


@pytest.mark.parametrize("end", [close, reset()], ids=["closed", "reset"])
@pytest.mark.parametrize("scheme", ["mongodb", "etcd", "zookeeper"])
def test_tls_at_a_port_without(scheme: str, end: Behaviour, ask: Ask) -> None:
    """If a server closes the connection during a TLS handshake, the hint suggests a connection
    without TLS."""

    def behave(connection: Connection) -> None:
        connection.read()
        end(connection)

    with Server(behave) as server:
        verdict = ask(f"{scheme}://{server.address}#tls")
    assert verdict.cause == "closed-early"
    assert verdict.hint == f"if this port does not speak TLS, {WITHOUT_TLS}"


@pytest.mark.slow
@pytest.mark.usefixtures("one_root")
@pytest.mark.parametrize(
    ("scheme", "hint"),
    [
        ("mongodb", f"if this port does not speak TLS, {WITHOUT_TLS}"),
        ("zookeeper", f"if this port does not speak TLS, {WITHOUT_TLS}"),
        ("etcd", "until a majority of its cluster runs"),
    ],
)
def test_tls_at_a_port_that_stays_silent(scheme: str, hint: str, ask: Ask) -> None:
    """If a server does not reply during a TLS handshake, the hint contains a possible reason."""
    with Server(hang) as server:
        verdict = ask(f"{scheme}://{server.address}#tls", 0.5)
    assert verdict.cause == "no-reply"
    assert hint in verdict.hint


@pytest.mark.parametrize("scheme", ["mongodb", "etcd", "zookeeper"])
def test_tls_at_a_port_that_says_so(scheme: str, ask: Ask) -> None:
    """If a server replies to a TLS handshake in plain text, the hint suggests a connection without
    TLS."""
    with Server(say(b"HTTP/1.1 400 Bad Request\r\n\r\n")) as server:
        verdict = ask(f"{scheme}://{server.address}#tls")
    assert verdict.cause == "tls-plaintext"
    assert verdict.hint == WITHOUT_TLS


def parsed(text: str) -> Target:
    leaf = reading.parse(text)
    assert isinstance(leaf, Target)
    return leaf


@pytest.mark.parametrize(
    ("rest", "expected"),
    [
        ("", {"source": "admin", "mechanism": ""}),
        ("/shop", {"source": "shop"}),
        ("/shop.orders", {"source": "shop"}),
        ("/sh%6Fp?authSource=users", {"source": "users"}),
        ("/?authSource=%24external", {"source": "$external"}),
        ("/?authMechanism=PLAIN&tls=true", {"source": "$external", "mechanism": "PLAIN"}),
        ("/ldap?authMechanism=PLAIN#tls", {"source": "ldap", "tls": True}),
        ("/?AUTHMECHANISM=scram-sha-1", {"mechanism": "SCRAM-SHA-1"}),
        ("/?replicaSet=rs0", {"set_name": "rs0", "direct": False}),
        ("/#replica-set=rs0", {"set_name": "rs0"}),
        ("/?replicaSet=rs0&directConnection=true", {"direct": True}),
        ("/#unix-socket=/run/mongodb.sock", {"direct": True}),
        ("/?ssl=true", {"tls": True}),
        ("/?tls=false", {"tls": False}),
        ("/?w=majority&readPreference=secondary&maxPoolSize=5", {"role": "secondary"}),
    ],
)
def test_connection_strings(rest: str, expected: dict[str, Any]) -> None:
    """The probe reads a connection string in the same way as drivers.

    It ignores parameters that it does not need.
    """
    spec = Spec(parsed(f"mongodb://app:app-secret@db{rest}"))
    assert {name: getattr(spec, name) for name in expected} == expected


@pytest.mark.parametrize(
    ("text", "expected_text"),
    [
        ("mongodb://:some-secret@db", "the password needs a user"),
        ("mongodb://a,b/?directConnection=true", "?directConnection=true checks one server only"),
        ("mongodb://a/?directConnection=true#min-members=2", "checks one server only"),
        ("mongodb://a,b/#unix-socket=/run/m.sock", "#unix-socket= checks one server only"),
        ("mongodb://a/?directConnection=yes", "the value of ?directConnection= is unknown"),
        ("mongodb://a/?w=1;replicaSet=other", "write & between parameters"),
        ("mongodb://a/?replicaSet=", "?replicaSet= is empty"),
        ("mongodb+srv://u:pw@a.example.org/?authsource=&w=1", "?authSource= is empty"),
        ("mongodb://u:pw@a/?readPreference=any", "the value of ?readPreference= is unknown"),
        ("mongodb://a/?replicaSet=rs0#replica-set=rs1", "name different sets"),
        (
            f"mongodb://{','.join(f'h{number}' for number in range(51))}/",
            "the target has 51 hosts; use at most 50",
        ),
        ("mongodb://a/#role=arbiter", "use primary or secondary"),
    ],
)
def test_errors(text: str, expected_text: str) -> None:
    """The parser rejects a target that cannot work, and shows what to write instead."""
    with pytest.raises(UsageError) as caught:
        reading.parse(text)
    assert reports(caught.value, expected_text)


def test_only_known_parameters_are_shown() -> None:
    """Verdicts and errors show the name of the replica set.

    They never show the value of a parameter that the gate ignores.
    """
    shown = parsed("mongodb://app:hunter22@db/?replicaSet=production&appName=hunter333")
    assert str(shown) == "mongodb://app:***@db:27017/?replicaSet=production"
    with pytest.raises(UsageError) as caught:
        reading.parse("all(mongodb://db/?replicaSet=rs0, http://db/?token=hunter444#stat=1)")
    assert "hunter444" not in str(caught.value)
    with pytest.raises(UsageError) as caught:
        reading.parse(
            "any(http://db/?token=hunter444, mongodb://db/?x=hunter555&replicaSet=rs0#rol=1)"
        )
    assert "hunter" not in str(caught.value)

"""Tests of `grpc:` with a scripted server: requests, statuses, proxies, invalid replies, and
errors.

The folder `real` has the tests with a real server.
"""

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from harness.attempts import Ask
from harness.errors import reports
from harness.sockets import Server
from harness.tls import TLS, Authority
from service_precheck import reading
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.net import protobuf
from service_precheck.net.protobuf import Message
from tests.protocols.grpc.scripted import Reply, Scripted, only, reply, status

SERVING = reply(protobuf.number(1, 1))


def test_request(ask: Ask) -> None:
    """The probe sends one POST request to the health service.

    The request contains the service's name and the remaining time.
    """
    scripted = Scripted(SERVING)
    with Server(scripted) as server:
        assert ask(f"grpc://{server.address}#service=shop.Cart", 2).ready
    (request,) = scripted.requests
    headers = dict(request.headers)
    timeout = headers.pop("grpc-timeout")
    assert headers == {
        ":method": "POST",
        ":scheme": "http",
        ":path": "/grpc.health.v1.Health/Check",
        ":authority": server.address,
        "te": "trailers",
        "content-type": "application/grpc",
        "user-agent": "service-precheck",
    }
    assert timeout[-1] == "m"
    assert 1000 < int(timeout[:-1]) <= 2000
    assert request.body == b"\0\0\0\0\x0b\n\tshop.Cart"


def test_metadata_and_authority(ask: Ask) -> None:
    """The probe sends `metadata` as written.

    `authority` replaces the server's name in the request.
    """
    scripted = Scripted(SERVING)
    with Server(scripted) as server:
        given = "#authority=cart.internal:443#metadata=x-one: two three#metadata=x-bin:AAE="
        assert ask(f"grpc://{server.address}{given}").ready
    request = scripted.requests[0]
    assert request.header(":authority") == "cart.internal:443"
    assert request.header("x-one") == "two three"
    assert request.header("x-bin") == "AAE="


@pytest.mark.parametrize(
    ("code", "cause", "name"),
    [
        (1, "not-ready", "CANCELLED"),
        (2, "not-ready", "UNKNOWN"),
        (3, "unsupported", "INVALID_ARGUMENT"),
        (4, "no-reply", "DEADLINE_EXCEEDED"),
        (5, "missing-object", "NOT_FOUND"),
        (7, "forbidden", "PERMISSION_DENIED"),
        (8, "overloaded", "RESOURCE_EXHAUSTED"),
        (9, "not-ready", "FAILED_PRECONDITION"),
        (12, "unsupported", "UNIMPLEMENTED"),
        (13, "not-ready", "INTERNAL"),
        (14, "not-ready", "UNAVAILABLE"),
        (15, "not-ready", "DATA_LOSS"),
        (16, "auth-required", "UNAUTHENTICATED"),
        (17, "protocol", "status 17"),
        (999, "protocol", "status 999"),
    ],
)
def test_statuses(code: int, cause: str, name: str, ask: Ask) -> None:
    """Each gRPC status leads to the right cause.

    The verdict shows its name and the server's message.
    """
    message = "no healthy upstream, 100%25 gr%C3%BCndlich"
    with Server(Scripted(status(code, message))) as server:
        verdict = ask(f"grpc://{server.address}")
    assert verdict.cause == cause
    expected = f"{server.address} returned {name} (no healthy upstream, 100% gründlich)"
    assert verdict.seen.startswith(expected)


def test_status_after_a_message(ask: Ask) -> None:
    """If a reply ends with an error status, the target is not ready, even if the reply also
    contains a good message."""
    trailers = (("grpc-status", "14"), ("grpc-message", "gone"))
    with Server(Scripted(reply(protobuf.number(1, 1), trailers=trailers))) as server:
        verdict = ask(f"grpc://{server.address}")
    assert verdict.cause == "not-ready"
    assert "UNAVAILABLE (gone)" in verdict.seen


def test_refused_login(ask: Ask) -> None:
    """If the server refuses the login, the cause depends on the target.

    It is `auth-refused` if the target has metadata, and `auth-required` if it has none. The server
    may refuse with the gRPC status UNAUTHENTICATED, and a proxy with the HTTP status 401.
    """
    for refusal in (status(16), only((":status", "401"))):
        with Server(Scripted(refusal)) as server:
            required = ask(f"grpc://{server.address}")
            refused = ask(f"grpc://{server.address}#metadata=authorization:Bearer abcdef")
        assert required.cause == "auth-required"
        assert "#token-file=" in required.hint
        assert refused.cause == "auth-refused"


@pytest.mark.parametrize(
    ("http", "cause"),
    [
        ("400", "protocol"),
        ("403", "forbidden"),
        ("404", "unsupported"),
        ("429", "overloaded"),
        ("500", "protocol"),
        ("502", "not-ready"),
        ("503", "not-ready"),
        ("504", "not-ready"),
    ],
)
def test_proxies(http: str, cause: str, ask: Ask) -> None:
    """If a proxy sends a reply that is not gRPC, the HTTP status determines the cause."""
    with Server(Scripted(only((":status", http), ("content-type", "text/html")))) as server:
        verdict = ask(f"grpc://{server.address}")
    assert verdict.cause == cause
    assert f"returned HTTP status {http} instead of a gRPC reply" in verdict.seen
    assert "grpc.health.v1" not in verdict.seen
    assert ("a proxy" in verdict.hint) is (http in ("502", "503", "504"))


def test_proxy_with_grpc_status(ask: Ask) -> None:
    """If a reply has a gRPC status and an HTTP status, the gRPC status determines the cause."""
    with Server(Scripted(status(14, "upstream", http="503"))) as server:
        assert "UNAVAILABLE (upstream)" in ask(f"grpc://{server.address}").seen


@pytest.mark.parametrize(
    ("sent", "cause", "words"),
    [
        (reply(b"", kind="text/plain"), "protocol", "type 'text/plain', expected application/grpc"),
        (only((":status", "200")), "protocol", "a reply without a content type"),
        (reply(b"", trailers=[("x", "y")]), "protocol", "without a gRPC status"),
        (reply(b"", trailers=[("grpc-status", "x")]), "protocol", "without a gRPC status"),
        (reply(b"", trailers=[("grpc-status", "9" * 99)]), "protocol", "without a gRPC status"),
        (status(0), "protocol", "not exactly one gRPC message"),
        (reply(body=b"\0\0\0\0\5abc"), "protocol", "not exactly one gRPC message"),
        (reply(body=b"\0\0\0\0\1aa"), "protocol", "not exactly one gRPC message"),
        (reply(body=b"\1\0\0\0\1a"), "unsupported", "sent a compressed reply"),
        (reply(b"\x08"), "protocol", "invalid protobuf message"),
        (reply(b"\x0b\x0b"), "protocol", "invalid protobuf message"),
        (reply(b""), "not-ready", "reports UNKNOWN"),
        (reply(protobuf.number(1, 77)), "not-ready", "reports status 77"),
        (reply(protobuf.number(1, 3)), "missing-object", "reports SERVICE_UNKNOWN"),
    ],
)
def test_replies(sent: Reply, cause: str, words: str, ask: Ask) -> None:
    """Each invalid reply leads to the right cause, and the verdict explains what is wrong."""
    with Server(Scripted(sent)) as server:
        verdict = ask(f"grpc://{server.address}")
    assert verdict.cause == cause, verdict
    assert words in verdict.seen


def test_secret_in_a_message(ask: Ask) -> None:
    """The verdict shows no secret, even if the server's message contains it."""
    with Server(Scripted(status(7, "key s3cret%2Dkey-1 is not allowed: s3cret-key-1"))) as server:
        verdict = ask(f"grpc://{server.address}#metadata=x-api-key: s3cret-key-1")
    assert verdict.cause == "forbidden"
    assert "s3cret" not in verdict.seen


def test_parts_of_metadata_are_masked(ask: Ask, tmp_path: Path) -> None:
    """A server may repeat only one parameter of a value."""
    value = 'Token token="Kettle99"'
    (tmp_path / "value").write_text(value)
    with Server(Scripted(status(16, "bad key Kettle99 here"))) as server:
        for option in (f"metadata=key: {value}", f"metadata-file=key={tmp_path}/value"):
            assert "bad key *** here" in ask(f"grpc://{server.address}#{option}").seen


@pytest.mark.parametrize("alpn", [(), ("http/1.1",)])
def test_tls_without_http2(alpn: tuple[str, ...], ask: Ask, authority: Authority) -> None:
    """If the server does not select HTTP/2 in the TLS handshake, the cause is `protocol`.

    All gRPC clients need HTTP/2.
    """
    with Server(Scripted(SERVING), tls=TLS(authority.issue(), alpn=alpn)) as server:
        verdict = ask(f"grpcs://{server.address}#ca={authority.file}")
    assert verdict.cause == "protocol"
    assert "expected h2" in verdict.seen


def test_tls_with_http2(ask: Ask, authority: Authority) -> None:
    """Over TLS, the probe sends its requests with the scheme https."""
    scripted = Scripted(SERVING)
    with Server(scripted, tls=TLS(authority.issue(), alpn=("h2",))) as server:
        assert ask(f"grpcs://{server.address}#ca={authority.file}").ready
    assert scripted.requests[0].header(":scheme") == "https"


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("grpc://cart.shop", "the port is missing"),
        ("grpc://user@cart.shop:1", "does not take credentials"),
        ("grpc://cart.shop:1/Health", "takes no path"),
        ("grpc://cart.shop:1#metadata=X-Key: a", "is not a valid metadata name"),
        ("grpc://cart.shop:1#metadata=: a", "is not a valid metadata name"),
        ("grpc://cart.shop:1#metadata=x-key", "the colon is missing"),
        ("grpc://cart.shop:1#metadata=grpc-timeout: 1S", "is reserved for the gRPC protocol"),
        ("grpc://cart.shop:1#metadata=te: gzip", "is reserved for the gRPC protocol"),
        ("grpc://cart.shop:1#metadata=x-key: a%0Ab", "other than printable ASCII"),
        ("grpc://cart.shop:1#metadata-file=x-key", "is not a metadata name and a path"),
        ("grpc://cart.shop:1#metadata-file=X=/a", "is not a metadata name and a path"),
        ("grpc://cart.shop:1#authority=a b", "is not a host name"),
        (
            "grpc://cart.shop:1#token-file=/t#metadata=authorization:x",
            "more than one kind of credentials",
        ),
        ("grpc://cart.shop:1#ca=/ca.pem", "has no option #ca"),
        ("grpcs://cart.shop:1#alpn=http/1.1", "uses only HTTP/2 (h2)"),
        ("grpcs://cart.shop:1#key=/k.pem", "#key= needs a certificate"),
    ],
)
def test_errors(text: str, words: str) -> None:
    """The parser reports an error in a target before the probe connects."""
    with pytest.raises(UsageError) as caught:
        reading.parse(text)
    assert reports(caught.value, words)


# -- protobuf

FIELDS = st.lists(
    st.tuples(
        st.integers(1, 1000),
        st.one_of(st.integers(0, 2**64 - 1), st.text(st.characters(codec="utf-8"), max_size=300)),
    ),
    max_size=8,
)


@pytest.mark.slow
@given(FIELDS)
def test_messages(fields: list[tuple[int, int | str]]) -> None:
    """Decoding a message returns the fields that were encoded.

    If a field appears twice, its last value counts.
    """
    raw = b"".join(
        protobuf.number(field, value) if isinstance(value, int) else protobuf.text(field, value)
        for field, value in fields
    )
    message = Message(raw, "peer")
    for field in {field for field, _ in fields}:
        numbers = [value for key, value in fields if key == field and isinstance(value, int)]
        texts = [value for key, value in fields if key == field and isinstance(value, str)]
        assert message.number(field) == (numbers or [0])[-1]
        assert message.texts(field) == texts
        assert message.text(field) == (texts or [""])[-1]
    assert message.number(1001) == 0
    assert message.text(1001) == ""


def test_messages_within_messages() -> None:
    """The protobuf decoder reads messages inside messages, and skips fields of fixed width."""
    inner = protobuf.number(2, 300)
    raw = b"\x0a" + bytes((len(inner),)) + inner + b"\x19" + bytes(8) + b"\x25" + bytes(4)
    message = Message(raw + raw, "peer")
    assert message.message(1).number(2) == 300
    assert [nested.number(2) for nested in message.messages(1)] == [300, 300]
    assert message.message(7).number(2) == 0


@given(st.binary(max_size=60))
def test_any_bytes(raw: bytes) -> None:
    """Whatever bytes the protobuf decoder gets, it returns fields or reports the cause
    `protocol`."""
    try:
        number, cause = Message(raw, "peer").number(1), "protocol"
    except NotReady as error:
        number, cause = 0, error.verdict.cause or ""
    assert number >= 0
    assert cause == "protocol"


@pytest.mark.parametrize(
    ("value", "repeated"),
    [("S2V0dGxlOTk=", "Kettle99"), ("S2V0dGxlOTk", "Kettle99"), ("/wFhYv4=", r"\xff\x01ab\xfe")],
)
def test_decoded_binary_metadata_is_masked(value: str, repeated: str, ask: Ask) -> None:
    """If a server repeats the decoded value of binary metadata, the verdict masks it."""
    with Server(Scripted(status(16, f"bad key {repeated} here"))) as server:
        verdict = ask(f"grpc://{server.address}#metadata=key-bin: {value}")
    assert "bad key *** here" in verdict.seen

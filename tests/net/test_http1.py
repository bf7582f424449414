"""Tests for reading and writing HTTP/1.1, with h11 on the other side, and for the URLs to which
redirects lead."""

import traceback
from collections.abc import Sequence
from email.utils import formatdate

import h11
import pytest
from hypothesis import given
from hypothesis import strategies as st

from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import Secrets
from service_precheck.net import http1, location
from service_precheck.net.http1 import Location
from tests.net.scripted_stream import HOST, Scripted, read

TOKENS = st.text(alphabet="abcXYZ019-_!", min_size=1, max_size=12)
VALUES = st.text(
    alphabet=st.characters(min_codepoint=0x21, max_codepoint=0x7E), min_size=1, max_size=20
)
FRAMING = frozenset(("content-length", "transfer-encoding", "connection", "upgrade"))
# h11 moves the header `Host` to the start.
HEADERS = st.lists(
    st.tuples(TOKENS.filter(lambda name: name.lower() not in {*FRAMING, "host"}), VALUES),
    max_size=6,
)


def cut(raw: bytes, sizes: Sequence[int]) -> list[bytes]:
    """Cut `raw` into pieces of these sizes. The last piece contains the rest."""
    pieces = []
    for size in sizes:
        pieces.append(raw[:size])
        raw = raw[size:]
    return [*pieces, raw]


def cause(raw: bytes, method: str = "GET") -> str | None:
    with pytest.raises(NotReady) as raised:
        read([raw], method)
    return raised.value.verdict.cause


@pytest.mark.slow
@given(
    method=st.sampled_from(("GET", "HEAD", "POST")),
    status=st.integers(200, 599),
    headers=HEADERS,
    body=st.lists(st.binary(min_size=1, max_size=200), max_size=5),
    framing=st.sampled_from(("length", "chunked", "close")),
    interim=st.integers(0, 2),
    sizes=st.lists(st.integers(1, 40), max_size=20),
)
def test_responses_of_a_server(
    method: str,
    status: int,
    headers: list[tuple[str, str]],
    body: list[bytes],
    framing: str,
    interim: int,
    sizes: list[int],
) -> None:
    """We read every response that h11 writes as a server, however the network splits it into
    packets."""
    server = h11.Connection(h11.SERVER)
    version = b"1.0" if framing == "close" else b"1.1"
    server.receive_data(b"%b / HTTP/%b\r\nHost: x\r\n\r\n" % (method.encode(), version))
    server.next_event()
    server.next_event()
    bodiless = method == "HEAD" or status in (204, 304)
    if bodiless:
        body = []
    if framing == "length" and not bodiless:
        headers = [*headers, ("Content-Length", str(sum(map(len, body))))]
    raw = b""
    if version == b"1.1":
        for _ in range(interim):
            raw += server.send(h11.InformationalResponse(status_code=103, headers=[("Link", "x")]))
    raw += server.send(h11.Response(status_code=status, headers=headers, reason="Fine"))
    for part in body:
        raw += server.send(h11.Data(data=part))
    raw += server.send(h11.EndOfMessage())
    head, got = read(cut(raw, sizes), method)
    assert head.status == status
    assert got == b"".join(body)
    expected = [(name.lower(), value) for name, value in headers]
    assert [pair for pair in head.headers if pair[0] not in FRAMING] == [
        pair for pair in expected if pair[0] not in FRAMING
    ]


@pytest.mark.slow
@given(
    raw=st.one_of(
        st.binary(max_size=300),
        st.builds(
            lambda at, noise: (
                b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nA: b\r\n\r\n3\r\nabc"[:at]
                + noise
            ),
            st.integers(0, 70),
            st.binary(max_size=60),
        ),
    ),
    sizes=st.lists(st.integers(1, 9), max_size=9),
)
def test_any_bytes(raw: bytes, sizes: list[int]) -> None:
    """Random bytes lead to a valid response, or to the cause `protocol` or `closed-early`.

    They never raise another exception.
    """
    try:
        read(cut(raw, sizes))
    except NotReady as error:
        found = error.verdict
        assert found.cause in ("protocol", "closed-early")
        assert found.seen.isprintable()


@pytest.mark.parametrize(
    "raw",
    [
        b"HTTP/1.1 200 OK\r\nContent-Length: 1, 2\r\n\r\nab",
        b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab",
        b"HTTP/1.1 200 OK\r\nContent-Length: \r\n\r\na",
        b"HTTP/1.1 200 OK\r\nContent-Length: +1\r\n\r\na",
        pytest.param(b"HTTP/1.1 200 OK\r\nContent-Length: %b\r\n\r\n" % (b"9" * 5000), id="digits"),
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip\r\n\r\n",
        b"HTTP/1.1 101 Switching Protocols\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nxyz\r\n",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n-3\r\nabc",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabcd\r\n0\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + b"0" * 300 + b"\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nA b: c\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nA : c\r\n\r\n",
        b"HTTP/1.1 200 OK\r\n: c\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nnonsense\r\n\r\n",
        b"HTTP/1.1 2000 OK\r\n\r\n",
        b"HTTP/1.1 099 OK\r\n\r\n",
        b"HTTP/1.1 abc\r\n\r\n",
        b"HTTP/3 200 OK\r\n\r\n",
        b"220 mail.example ESMTP\r\n",
        b"\x00\x00\x12\x04\x00\x00\x00\x00\x00",
        b"\x15\x03\x03\x00\x02\x02\x50",
    ],
)
def test_invalid_responses_are_protocol(raw: bytes) -> None:
    """If the length of a response is ambiguous, the cause is `protocol`.

    The same applies to data that is not HTTP.
    """
    assert cause(raw) == "protocol"


@pytest.mark.parametrize(
    "raw",
    [
        b"",
        b"HT",
        b"HTTP/1.1 200",
        b"HTTP/1.1 200 OK\r\nA: b\r\n",
        b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nab",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n",
        b"HTTP/1.1 100 Continue\r\n\r\n",
    ],
)
def test_incomplete_responses_are_closed_early(raw: bytes) -> None:
    """We never error an incomplete response for a complete one, wherever the connection ends."""
    assert cause(raw) == "closed-early"


def test_interim_responses_are_bounded() -> None:
    """We refuse an endless series of interim responses after 64 KiB."""
    assert cause(b"HTTP/1.1 100 Continue\r\n\r\n" * 10_000) == "protocol"


@pytest.mark.parametrize("start", [b"", b"Transfer-Encoding: chunked\r\n\r\n0\r\n"])
@pytest.mark.parametrize(
    ("lines", "limit"),
    [
        (b"a:" + b"b" * 70_000, "64 KiB"),
        (b"a:\r\n" * 5000, "2000 headers"),
        (b"a:" + b" " * 8000 + b"\0", "white space"),
    ],
    ids=["long", "many", "blank"],
)
def test_headers_and_trailers_are_bounded(start: bytes, lines: bytes, limit: str) -> None:
    """We refuse headers that would cost h11 much memory or time, before h11 parses them."""
    with pytest.raises(NotReady, match=limit):
        read([b"HTTP/1.1 200 OK\r\n" + start + lines + b"\r\n\r\n"])


def test_switching_protocols_is_final() -> None:
    """A response with status 101 has no body, because the bytes after it are not HTTP."""
    stream = Scripted([b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\n\r\nother bytes"])
    response = http1.request(stream, "GET", "/", [HOST, ("Upgrade", "x")])
    assert (response.status, list(response.body())) == (101, [])


@pytest.mark.parametrize(
    ("rest", "reusable"),
    [(b"\r\na", True), (b"\r\nab", False), (b"Connection: close\r\n\r\na", False)],
)
def test_reusable_connections(rest: bytes, reusable: bool) -> None:
    """A connection carries no further request if the server closes it, or has sent too much."""
    response, _ = read([b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n" + rest])
    assert response.reusable == reusable


def test_requests() -> None:
    """The target is percent-encoded, headers are in UTF-8, and a POST has a length."""
    stream = Scripted([b"HTTP/1.1 204\r\n\r\n"])
    http1.request(stream, "POST", "/ü %20", [HOST, ("A", " ü ")])
    assert stream.sent.decode() == (
        "POST /%C3%BC%20%20 HTTP/1.1\r\nHost: x\r\nA: ü\r\nContent-Length: 0\r\n\r\n"
    )


@pytest.mark.parametrize("secret", ["q7Zk9Xw", "q7Z'\"\\\tk9Xw", "q7Zü€k9Xw"])
def test_errors_of_h11_contain_no_secret(secret: str) -> None:
    """h11 quotes an invalid header with escapes. No verdict or traceback shows a secret in it."""
    for headers, expected in (([HOST], "protocol"), ([HOST, ("A", f"{secret}\0")], "local")):
        stream = Scripted([f"HTTP/1.1 200 OK\r\nyou sent {secret}\r\n\r\n".encode()])
        with Secrets((secret,)), pytest.raises(NotReady) as raised:
            http1.request(stream, "GET", "/", headers)
        assert raised.value.verdict.cause == expected
        text = "".join(traceback.format_exception(raised.value))
        assert "q7Z" not in text
        assert "k9Xw" not in text


def test_lines_may_end_in_a_bare_line_feed() -> None:
    """We accept lines that end without a carriage return, because some simple servers send them
    (RFC 9112 section 2.2)."""
    head, body = read([b"HTTP/1.0 200 OK\nA: b\n\nhello"])
    assert (head.status, head.headers, body) == (200, [("a", "b")], b"hello")


@given(name=st.text(max_size=5), value=st.text(max_size=10))
def test_check_header(name: str, value: str) -> None:
    """We refuse any header that could break the request.

    The error message does not show the header's value.
    """
    # None of our error messages contains these characters by chance.
    value = f"q7Z{value}"
    error = http1.check_header(name, value)
    if not error:
        assert name.isascii()
        assert not set(value) & set("\r\n\0")
    elif name and value not in name:
        assert "q7Z" not in error.replace(name, "")


def test_retry_after(now: float) -> None:
    """Retry-After may be a number of seconds or a date.

    Other values are ignored. Only for the status 429 can the pause be long.
    """

    def after(text: str, status: int = 429) -> float | None:
        return read([f"HTTP/1.1 {status}\r\nRetry-After: {text}\r\n\r\n".encode()])[0].retry_after()

    assert after("120") == 120
    assert after("120", 503) == 3
    assert after("0") == 0
    assert after(formatdate(now + 100, usegmt=True)) == 100
    assert after("Sun, 06 Nov 1994 08:49:37 GMT") == 0
    for invalid in (
        "",
        "-1",
        "soon",
        "Sun, 06 Nov 1994 08:49:37 CET",
        "Sun, 06 Nof 1994 8:4:3 GMT",
        f"Sun, 06 Nov {'9' * 400} 08:49:37 GMT",
        f"Sun, 06 Nov -{'9' * 400} 08:49:37 GMT",
        f"Sun, {'9' * 5000} Nov 1994 08:49:37 GMT",
        "Sun, 06 Nov 1994 -1:49:37 GMT",
        f"Sun, 06 Nov 1994 {'9' * 400}:49:37 GMT",
    ):
        assert after(invalid) is None


@pytest.mark.parametrize(
    ("reference", "url"),
    [
        ("c", "http://x/a/c"),
        ("../../c/.", "http://x/c/"),
        ("/c//d", "http://x/c//d"),
        ("?q", "http://x/a/b?..."),
        ("//y:81", "http://y:81/"),
    ],
)
def test_relative_references(reference: str, url: str) -> None:
    """A reference is relative to the URL of the request (RFC 3986 section 5.2)."""
    assert str(location.follow(Location("http", "x", 80, "/a/b"), reference)) == url


@pytest.mark.parametrize(
    "text",
    [
        "ftp://x/",
        "javascript:alert(1)",
        "h2c://x/",
        "http://",
        "http://a b/",
        "http://x:0/",
        "http://x:99999/",
        "http://[::1/",
        "http://[zz]/",
        "http:relative",
        "mailto:x",
        "http://x:8a/",
        "http://x:000000080808080/",
        "http://a..b/",
        "http://./",
        f"http://{'a' * 64}.example/",
        f"http://{'a.' * 127}b/",
        "//",
    ],
)
def test_invalid_references(text: str) -> None:
    """We follow a redirect only if it leads to a valid HTTP URL."""
    assert location.follow(Location("http", "x", 80, "/"), text) is None


def test_a_reference_cannot_break_the_next_request() -> None:
    """When we follow a redirect, we encode spaces, control characters and non-ASCII text in the new
    URL. We drop the user and the fragment."""
    found = location.follow(Location("http", "x", 80, "/"), "http://u:p@y/a b\tc\x01ü?q#frag")
    assert found is not None
    assert (found.host, found.path) == ("y", "/a%20b%09c%01%C3%BC?q")


def test_references_with_and_without_a_port() -> None:
    """A redirect may lead to an IPv6 address, or to a URL with its scheme's default port.

    It may also consist of only a fragment.
    """
    here = Location("http", "x", 80, "/a?b")
    assert location.follow(here, "http://[::1]/") == Location("http", "::1", 80, "/")
    assert location.follow(here, "HTTPS://[::1]:81?q") == Location("https", "::1", 81, "/?q")
    assert location.follow(here, "#top") == here
    assert location.follow(here, "http://[::1]x/") is None


def test_location_in_requests() -> None:
    """The Host header contains the port unless it is the default one.

    An IPv6 address is in brackets, without its zone.
    """
    assert Location("http", "x", 80, "/").authority == "x"
    assert Location("https", "x", 80, "/").authority == "x:80"
    assert Location("http", "fe80::1%eth0", 81, "/").authority == "[fe80::1]:81"
    assert Location("https", "x", 443, "/").tunnel == "x:443"
    assert Location("https", "::1", 443, "/").tunnel == "[::1]:443"

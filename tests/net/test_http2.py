"""Tests for HTTP/2. The server is h2, or a script that sends frames which h2 would never send."""

import logging
import traceback

import hpack
import pytest
from h2.events import (
    ConnectionTerminated,
    PingAckReceived,
    SettingsAcknowledged,
    WindowUpdated,
)
from h2.settings import SettingCodes
from hypothesis import given
from hypothesis import strategies as st

from harness.sockets import Behaviour, Server, close, hang, reset, say
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.connect import connect
from service_precheck.net.http2 import Connection, Response
from service_precheck.system import clock
from tests.net.scripted_stream import Scripted as ScriptedStream
from tests.protocols.grpc.scripted import Scripted, Session, frame, only, raw, reply, silence

HEADERS = ((":method", "POST"), (":scheme", "http"), (":path", "/"), (":authority", "a"))
HINT = "if the server requires TLS, use TLS"
DATA, HEAD, PRIORITY, RESET, SETTINGS, PUSH, PING, GOAWAY, WINDOW, CONTINUATION = range(10)
END_STREAM, END_HEADERS, PADDED, WITH_PRIORITY = 1, 4, 8, 0x20
GREETING = frame(SETTINGS, 0, 0, b"")
OK_HEADERS = hpack.Encoder().encode([(b":status", b"200"), (b"x", b"y")])


def ask(
    behaviour: Behaviour,
    *bodies: bytes,
    timeout: float = 5.0,
    secret: tuple[tuple[str, str], ...] = (),
) -> list[Response]:
    """Send requests with these bodies on one connection, and return the responses."""
    with Server(behaviour) as server:
        attempt = Attempt(clock.monotonic() + timeout, Shared())
        with connect("127.0.0.1", server.port, attempt) as connected:
            connection = Connection(connected, HINT)
            responses = [connection.request(HEADERS, secret, body) for body in bodies]
            connection.goodbye()
            return responses


def refused(behaviour: Behaviour, *bodies: bytes, timeout: float = 5.0) -> Verdict:
    """Send requests with these bodies until one fails, and return its verdict."""
    with pytest.raises(NotReady) as caught:
        ask(behaviour, *(bodies or (b"",)), timeout=timeout)
    return caught.value.verdict


def after(*frames: bytes) -> Behaviour:
    """Return a server that sends these frames after it has received the request."""
    return Scripted(raw(*frames))


# -- successful requests


def test_request_and_response() -> None:
    """h2 reads our request correctly, and we read its response."""
    scripted = Scripted(reply(b"hello"))
    (got,) = ask(scripted, b"body")
    assert (got.status, got.body) == (200, b"\0\0\0\0\5hello")
    assert got.fields["content-type"] == "application/grpc"
    assert got.fields["grpc-status"] == "0"
    (request,) = scripted.requests
    assert request.headers == list(HEADERS)
    assert request.body == b"body"


def test_goodbye() -> None:
    """We acknowledge the server's settings. At the end, we send GOAWAY without an error."""
    scripted = Scripted(reply())
    ask(scripted, b"")
    events = scripted.sessions[0].events
    ended = [event for event in events if isinstance(event, ConnectionTerminated)]
    assert [event.error_code for event in ended] == [0]
    assert any(isinstance(event, SettingsAcknowledged) for event in events)


@pytest.mark.parametrize("pieces", [1, 400])
@pytest.mark.parametrize("pad", [None, 255])
def test_pieces_and_padding(pieces: int, pad: int | None) -> None:
    """A body may arrive in many frames, with any padding."""
    message = bytes(range(256)) * 4
    (got,) = ask(Scripted(reply(message, pieces=pieces, pad=pad)), b"")
    assert got.body[5:] == message


def test_flow_control() -> None:
    """Six responses together are larger than the connection's initial window.

    We enlarge the window in time.
    """
    scripted = Scripted(reply(b"x" * 30_000, pieces=3, pad=100))
    responses = ask(scripted, *[b""] * 6)
    assert [len(response.body) for response in responses] == [30_005] * 6
    assert any(isinstance(event, WindowUpdated) for event in scripted.sessions[0].events)


@pytest.mark.slow
def test_long_headers() -> None:
    """If headers are too long for one frame, we can send and receive them in several."""
    value = "v" * 20_000
    scripted = Scripted(
        only((":status", "200"), ("x-long", value), ("x-more", value)),
        settings={SettingCodes.MAX_HEADER_LIST_SIZE: 200_000},
    )
    (got,) = ask(scripted, b"", secret=(("x-secret", "s" * 40_000),))
    assert got.fields["x-long"] == got.fields["x-more"] == value
    assert len(scripted.requests[0].header("x-secret")) == 40_000


def test_pings_are_answered() -> None:
    """A PING between two requests gets a reply with the same bytes."""

    def ping_first(session: Session) -> None:
        session.h2.ping(b"12345678")
        reply()(session)

    scripted = Scripted(ping_first, reply())
    ask(scripted, b"", b"")
    acks = [event for event in scripted.sessions[0].events if isinstance(event, PingAckReceived)]
    assert [event.ping_data for event in acks] == [b"12345678"]


def test_interim_responses() -> None:
    """We ignore interim responses (1xx) and unknown frames."""
    interim = frame(
        HEAD, END_HEADERS, 1, hpack.Encoder().encode([(b":status", b"103"), (b"x", b"early")])
    )
    unknown = frame(0x77, 0xFF, 1, b"whatever") + frame(PRIORITY, 0, 1, b"\0\0\0\0\1")
    whole = frame(HEAD, END_HEADERS | END_STREAM, 1, OK_HEADERS)
    (got,) = ask(after(interim, unknown, frame(WINDOW, 0, 1, b"\0\0\0\1"), whole), b"")
    assert (got.status, got.fields["x"]) == (200, "y")


@pytest.mark.slow
def test_request_after_a_canceled_one() -> None:
    """We ignore a late response to a request that we canceled. We still decode its headers, because
    later headers may refer to them."""
    late: list[Session] = []

    def both(session: Session) -> None:
        current, session.number = session.number, 1
        # h2 refuses to send frames for a request that the client canceled.
        table = session.h2.encoder
        block = table.encode([(":status", "200"), ("x-table", "kept")])
        session.raw(frame(HEAD, END_HEADERS, 1, block) + frame(DATA, END_STREAM, 1, b"late"))
        session.number = current
        late.append(session)
        block = table.encode([(":status", "200"), ("x-table", "kept")])
        session.raw(frame(HEAD, END_HEADERS | END_STREAM, current, block))

    with Server(Scripted(silence, both)) as server:
        attempt = Attempt(clock.monotonic() + 10, Shared())
        with connect("127.0.0.1", server.port, attempt) as connected:
            connection = Connection(connected, HINT)
            connected.deadline = clock.monotonic() + 0.05
            with pytest.raises(NotReady) as caught:
                connection.request(HEADERS, (), b"")
            assert caught.value.verdict.cause == "no-reply"
            connected.deadline = attempt.deadline
            connection.cancel()
            got = connection.request(HEADERS, (), b"")
    assert (got.fields["x-table"], got.body) == ("kept", b"")
    assert late


def test_headers_stay_out_of_the_log(caplog: pytest.LogCaptureFixture) -> None:
    """An application that logs everything gets the records of its own hpack, but not our
    headers."""
    stream = ScriptedStream([GREETING + frame(HEAD, END_HEADERS | END_STREAM, 1, OK_HEADERS)])
    with caplog.at_level(logging.DEBUG):
        Connection(stream, HINT).request(HEADERS, [("token", "s3cret")], b"")
        assert not caplog.records
        hpack.Encoder().encode(HEADERS)
        assert caplog.records


def test_an_invalid_request_is_not_quoted() -> None:
    """If h2 refuses our headers, neither the verdict nor a traceback contains them."""
    secret = [("host", "s3cret")]
    with pytest.raises(NotReady) as caught:
        Connection(ScriptedStream([GREETING]), HINT).request(HEADERS, secret, b"")
    assert "s3cret" not in "".join(traceback.format_exception(caught.value))


def test_a_server_that_allows_no_streams() -> None:
    """If the server allows no concurrent requests at all, the cause is `overloaded`."""
    scripted = Scripted(reply(), settings={SettingCodes.MAX_CONCURRENT_STREAMS: 0})
    assert refused(scripted).cause == "overloaded"


# -- errors that the server reports


@pytest.mark.parametrize(
    ("code", "cause"),
    [
        (0, "not-ready"),
        (1, "protocol"),
        (2, "not-ready"),
        (7, "overloaded"),
        (8, "not-ready"),
        (11, "overloaded"),
        (12, "forbidden"),
        (13, "protocol"),
        (99, "protocol"),
    ],
)
def test_aborted_requests(code: int, cause: str) -> None:
    """The cause depends on the error code in a RST_STREAM or GOAWAY frame.

    The verdict shows the code's name.
    """
    number = code.to_bytes(4, "big")
    name = {7: "REFUSED_STREAM", 99: "error 99"}.get(code, "")
    for refusal in (frame(RESET, 0, 1, number), frame(GOAWAY, 0, 0, bytes(4) + number)):
        verdict = refused(after(refusal))
        assert verdict.cause == cause
        assert name in verdict.seen


def test_message_in_goaway() -> None:
    """The verdict shows the server's message from the GOAWAY frame."""
    verdict = refused(after(frame(GOAWAY, 0, 0, bytes(4) + b"\0\0\0\x0btoo_many_pings")))
    assert verdict.cause == "overloaded"
    assert verdict.seen.endswith("aborted the request with ENHANCE_YOUR_CALM (too_many_pings)")


def test_graceful_shutdown() -> None:
    """A server that shuts down may still respond to our request, but we cannot send another one."""
    farewell = frame(GOAWAY, 0, 0, (2**31 - 1).to_bytes(4, "big") + bytes(4))
    whole = frame(HEAD, END_HEADERS | END_STREAM, 1, OK_HEADERS)
    (got,) = ask(after(farewell, whole), b"")
    assert got.status == 200
    assert refused(after(farewell, whole), b"", b"").cause == "not-ready"


def test_body_larger_than_the_window() -> None:
    """If the request's body is larger than the server's window, the cause is `unsupported`."""
    scripted = Scripted(reply(), settings={SettingCodes.INITIAL_WINDOW_SIZE: 10})
    assert refused(scripted, b"x" * 11).cause == "unsupported"
    assert ask(scripted, b"x" * 10)


# -- invalid replies


@pytest.mark.parametrize(
    ("said", "words"),
    [
        (b"HTTP/1.1 400 Bad Request\r\n\r\n", "HTTP/2; it sent 'HTTP/1.1 400 Bad Request'"),
        (b"HTTP/1.0 505 No\n", "does not speak HTTP/2; it sent 'HTTP/1.0 505 No'"),
        (b"SSH-2.0-OpenSSH_9.2p1\r\n", "sent 'SSH-2.0-OpenSSH_9.2p1'"),
        (b"\x15\x03\x01\0\2\2\x46", "replied in TLS to a plain-text request"),
        (b"220 mail ESMTP\r\n", "sent '220 mail ESMTP'"),
        (frame(PING, 0, 0, b"12345678"), "does not speak HTTP/2"),
        (frame(SETTINGS, 1, 0, b""), "does not speak HTTP/2"),
    ],
)
def test_another_protocol(said: bytes, words: str) -> None:
    """If the server does not speak HTTP/2, the verdict shows its reply or names its protocol."""
    verdict = refused(say(said, close))
    assert verdict.cause == "protocol"
    assert words in verdict.seen


@pytest.mark.parametrize("said", [b"", b"\0\0", b"\0\0\0\4\0\0\0\0"])
def test_closed_before_the_preface(said: bytes) -> None:
    """If the server closes the connection before its first frame is complete, a hint says that it
    may require TLS."""
    verdict = refused(say(said, close))
    assert verdict.cause == "closed-early"
    assert verdict.hint == HINT
    # We may notice the reset while we are still connecting.
    assert refused(say(said, reset())).cause == "closed-early"


@pytest.mark.slow
def test_silence() -> None:
    """If the server is silent, the cause is `no-reply`, whether or not the server has sent its
    first frame."""
    assert refused(hang, timeout=0.2).cause == "no-reply"
    verdict = refused(Scripted(silence), timeout=2)
    assert verdict.cause == "no-reply"
    assert "replied at first, but did not send" in verdict.seen


@pytest.mark.parametrize(
    ("frames", "words"),
    [
        ([frame(SETTINGS, 0, 0, b"12345")], "an invalid frame"),
        ([frame(RESET, 0, 1, b"\xff" * 2000)], "an invalid frame"),
        ([frame(PING, 0, 0, b"")], "an invalid frame"),
        ([frame(HEAD, END_HEADERS, 3, b"")], "an invalid frame"),
        ([frame(GOAWAY, 0, 0, b"")], "an invalid frame"),
        ([frame(PUSH, 4, 1, b"\0\0\0\2")], "an invalid frame"),
        ([frame(CONTINUATION, 4, 1, b"")], "an invalid frame"),
        (
            [frame(HEAD, 0, 1, OK_HEADERS), frame(PING, 0, 0, bytes(8))],
            "an invalid frame",
        ),
        (
            [frame(HEAD, 0, 1, OK_HEADERS), frame(CONTINUATION, 4, 3, b"")],
            "an invalid frame",
        ),
        ([frame(HEAD, END_HEADERS, 1, b"\xff\xff\xff\xff\xff\xff")], "an invalid frame"),
        ([frame(HEAD, END_HEADERS | PADDED, 1, b"\xffabc")], "an invalid frame"),
        ([frame(HEAD, END_HEADERS | PADDED, 1, b"")], "an invalid frame"),
        (
            [frame(HEAD, END_HEADERS | END_STREAM, 1, hpack.Encoder().encode([(b"x", b"y")]))],
            "status",
        ),
        ([frame(DATA, END_STREAM, 1, b"x")], "an invalid frame"),
        ([b"\x00\x40\x01\0\0\0\0\0\1"], "a frame of 16385 bytes"),
        ([b"\xff\xff\xff\0\0\0\0\0\1"], "a frame of 16777215 bytes"),
        (
            [frame(HEAD, END_HEADERS, 1, OK_HEADERS), frame(DATA, 0, 1, bytes(16_384)) * 3],
            "a body of more than",
        ),
        (
            [frame(HEAD, 0, 1, bytes(16_384)), *[frame(CONTINUATION, 0, 1, bytes(16_384))] * 4],
            "of headers",
        ),
    ],
)
def test_protocol_violations(frames: list[bytes], words: str) -> None:
    """If the server breaks a rule of HTTP/2, or exceeds one of our limits, the cause is
    `protocol`."""
    verdict = refused(after(*frames))
    assert verdict.cause == "protocol", verdict
    assert words in verdict.seen


@pytest.mark.slow
@pytest.mark.parametrize(
    "flood",
    [
        frame(PING, 0, 0, bytes(8)),
        frame(SETTINGS, 0, 0, b""),
        frame(DATA, 0, 1, b""),
        frame(WINDOW, 0, 0, b"\0\0\0\1"),
        frame(0x77, 0, 0, b""),
        frame(RESET, 0, 5, bytes(4)),
    ],
    ids=["ping", "settings", "data", "window", "unknown", "reset"],
)
def test_floods(flood: bytes) -> None:
    """We refuse an endless series of small frames long before the deadline, with the cause
    `protocol`."""

    def endless(session: Session) -> None:
        session.raw(frame(HEAD, END_HEADERS, 1, OK_HEADERS))
        while session.raw(flood * 100):
            pass

    verdict = refused(Scripted(endless), timeout=30)
    assert verdict.cause == "protocol"
    assert verdict.seen.endswith("more than 1000 frames (HTTP/2)")


def test_flood_of_continuations() -> None:
    """We refuse headers that continue endlessly in empty frames."""

    def endless(session: Session) -> None:
        session.raw(frame(HEAD, 0, 1, b""))
        while session.raw(frame(CONTINUATION, 0, 1, b"") * 100):
            pass

    assert "an invalid frame" in refused(Scripted(endless), timeout=30).seen


FRAMES = st.builds(
    frame,
    st.integers(0, 10),
    st.sampled_from([0, 1, 4, 5, 8, 0x20, 0x2D, 0xFF]),
    st.sampled_from([0, 1, 2, 3, 2**31 - 1]),
    st.one_of(st.binary(max_size=24), st.just(OK_HEADERS)),
)


@pytest.mark.slow
@given(st.lists(FRAMES, max_size=12), st.binary(max_size=8), st.booleans())
def test_any_frames(frames: list[bytes], rest: bytes, greets: bool) -> None:
    """Whatever frames and bytes arrive, we return a response or a verdict with a cause."""
    played = ScriptedStream([(GREETING if greets else b"") + b"".join(frames) + rest])
    try:
        status, cause = Connection(played, HINT).request(HEADERS, (), b"").status, ""
    except NotReady as error:
        status, cause = 200, error.verdict.cause or "none"
    assert 100 <= status <= 999
    assert cause in ("", *Cause)

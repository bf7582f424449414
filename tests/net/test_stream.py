"""Tests for `Stream`, a connection with a single deadline, against servers that misbehave."""

import os
import resource
import select
import socket
import subprocess
import sys
import threading
import time
import tracemalloc
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

from harness.fixtures import Enter
from harness.netns import NetworkNamespace
from harness.sockets import (
    Connection,
    Full,
    Server,
    answer,
    close,
    echo,
    flood,
    hang,
    reset,
    say,
    trickle,
)
from harness.tls import TLS, Authority
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.net import sockets, tls
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.connect import connect as connect_tcp
from service_precheck.net.connect import connect_any, connect_unix
from service_precheck.net.stream import CHUNK_BYTES, MAX_BUFFERED_BYTES, Stream
from service_precheck.net.tls_settings import TlsSettings
from service_precheck.system import clock

Connect = Callable[..., Stream]


def attempt(timeout: float = 10.0) -> Attempt:
    return Attempt(clock.monotonic() + timeout, Shared())


@pytest.fixture
def connect(enter: Enter) -> Connect:
    """Return a function that connects to a server. All reads and writes on the connection end after
    `timeout` seconds."""

    def open_stream(server: Server, timeout: float = 10.0) -> Stream:
        limits = attempt(timeout)
        if server.path is not None:
            return enter(connect_unix(server.path, limits))
        return enter(connect_tcp(server.host, server.port, limits))

    return open_stream


def verdict(call: Callable[[], object]) -> Verdict:
    with pytest.raises(NotReady) as raised:
        call()
    return raised.value.verdict


def wait_for_reset(client: Stream) -> None:
    poll = select.poll()
    poll.register(client._sock.fileno(), 0)
    assert poll.poll(10_000)


def test_reads_never_lose_data(enter: Enter, connect: Connect) -> None:
    """You can mix three kinds of reads without losing data: a number of bytes, everything up to a
    mark, or whatever has arrived."""
    client = connect(enter(Server(say(b"abcdef\r\nrest and more", then=close))))
    assert client.read_exactly(2) == b"ab"
    assert client.read_until(b"\r\n") == b"cdef\r\n"
    assert client.read_some(4) == b"rest"
    assert client.read_exactly(1) + client.read_some(100) == b" and more"
    assert not client.ended
    assert client.read_some() == b""
    assert client.ended


@pytest.mark.slow
def test_finds_a_mark_that_arrives_in_pieces(enter: Enter, connect: Connect) -> None:
    """`read_until` finds its mark even if the network splits the mark between two packets."""
    client = connect(enter(Server(trickle(b"line\r\n\r\nx", every=0.001))))
    assert client.read_until(b"\r\n\r\n") == b"line\r\n\r\n"


@pytest.mark.slow
def test_writes_more_than_fits_into_the_send_buffer(enter: Enter, connect: Connect) -> None:
    """We can send 4 MiB to a server that reads slowly."""
    got = bytearray()

    def slow(connection: Connection) -> None:
        connection.wait(0.05)
        while len(got) < 4 << 20 and (data := connection.read()):
            got.extend(data)
        connection.write(b"done")

    client = connect(enter(Server(slow)))
    client.write(b"x" * (4 << 20))
    assert client.read_exactly(4) == b"done"
    assert len(got) == 4 << 20


@pytest.mark.slow
def test_writing_ends_at_the_deadline(enter: Enter, connect: Connect) -> None:
    """If the server never reads the request, writing ends at the deadline."""

    def ignore(connection: Connection) -> None:
        connection.wait(30)

    client = connect(enter(Server(ignore)), timeout=0.3)
    seen = verdict(lambda: client.write(b"x" * (32 << 20)))
    assert (seen.cause, seen.seen) == (
        "no-reply",
        f"{client.peer} did not read the whole request within 0.3 s",
    )


@pytest.mark.slow
def test_fault_3_a_server_that_hangs(enter: Enter, connect: Connect) -> None:
    """If the server accepts the connection but sends nothing, the cause is `no-reply` for each kind
    of read."""
    server = enter(Server(hang))
    reads: tuple[Callable[[Stream], bytes], ...] = (
        Stream.read_some,
        lambda client: client.read_exactly(1),
        lambda client: client.read_until(b"\n"),
    )
    for read in reads:
        client = connect(server, timeout=0.2)
        seen = verdict(partial(read, client))
        assert seen.cause == "no-reply"
        assert seen.seen == f"{client.peer} accepted the connection, then sent nothing for 0.2 s"


@pytest.mark.slow
def test_fault_4_a_byte_now_and_then_does_not_extend_the_deadline(
    enter: Enter, connect: Connect
) -> None:
    """All reads on a connection share one deadline. A byte now and then does not extend it."""
    client = connect(enter(Server(trickle(b"x" * 1000, every=0.05))), timeout=0.5)
    began = time.monotonic()
    seen = verdict(lambda: client.read_exactly(1000))
    assert time.monotonic() - began < 10
    assert seen.cause == "no-reply"
    assert seen.seen == f"{client.peer} replied at first, but did not send 1000 bytes within 0.5 s"


def test_no_reply_names_the_missing_reply(enter: Enter, connect: Connect) -> None:
    """If a server falls silent after its first reply, the verdict names the reply that is
    missing."""
    client = connect(enter(Server(say(b"+OK\n"))))
    client.read_until(b"\n")
    client.deadline = 0.0
    for read, what in (
        (partial(client.read_exactly, 1, "its reply to INFO"), "its reply to INFO"),
        (partial(client.read_until, b"\n", what="a header"), "a header"),
        (client.read_some, "a complete reply"),
    ):
        assert f"replied at first, but did not send {what} within" in verdict(read).seen


def test_fault_5_an_endless_greeting_is_bounded(enter: Enter, connect: Connect) -> None:
    """If a line never ends, the cause is `protocol`, and the buffer stays small."""
    client = connect(enter(Server(flood())))
    seen = verdict(lambda: client.read_until(b"\n", what="its greeting"))
    assert seen.cause == "protocol"
    assert (
        seen.seen
        == f"{client.peer} sent {MAX_BUFFERED_BYTES} bytes without the end of its greeting"
    )
    assert len(client._buffer) <= MAX_BUFFERED_BYTES + CHUNK_BYTES


@pytest.mark.slow
def test_reading_endless_data_stops_at_the_deadline(enter: Enter, connect: Connect) -> None:
    """If the server never stops sending, reading ends at the deadline."""
    client = connect(enter(Server(flood())), timeout=0.3)

    def drain() -> None:
        while client.read_some():
            pass

    assert verdict(drain).cause == "no-reply"


def test_a_mark_after_the_limit_is_not_found(enter: Enter, connect: Connect) -> None:
    """A line that is too long is refused, even if its end arrives in the same packet."""
    client = connect(enter(Server(say(b"x" * 100 + b"\n"))))
    assert verdict(lambda: client.read_until(b"\n", 50)).cause == "protocol"


def test_skipped_data_is_not_kept(enter: Enter, connect: Connect) -> None:
    """Skipping 4 MiB needs little memory, and the next read returns the data that follows."""
    size = 4 << 20
    client = connect(enter(Server(say(b"x" * size + b"rest", then=close))))
    tracemalloc.start()
    try:
        client.skip(size, "a row")
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < size // 4
    client.skip(0, "nothing")
    assert client.read_exactly(4) == b"rest"
    assert verdict(lambda: client.skip(9, "a row")).seen.endswith("before it sent a row")


def test_a_connection_that_ends_early_is_explained(enter: Enter, connect: Connect) -> None:
    """If a connection ends early, the message contains the number of bytes that arrived.

    It also says whether the server closed or reset the connection.
    """
    client = connect(enter(Server(say(b"abc", then=close))))
    seen = verdict(lambda: client.read_exactly(9, "its greeting"))
    assert (seen.cause, seen.seen) == (
        "closed-early",
        f"{client.peer} closed the connection after 3 bytes, before it sent its greeting",
    )
    client = connect(enter(Server(answer(b"!", b"", then=reset()))))
    client.write(b"!")
    assert verdict(lambda: client.read_until(b"\n")).seen == f"{client.peer} reset the connection"
    client = connect(enter(Server(close)))
    assert verdict(lambda: client.read_until(b"\n")).cause == "closed-early"


@pytest.mark.slow
def test_reads_a_refusal_that_arrived_while_writing(enter: Enter, connect: Connect) -> None:
    """A server may refuse and close the connection while we still send our request.

    We must not lose its reply.
    """
    server = enter(Server(say(b"too busy\n", then=close)))
    client = connect(server)
    server.wait_connections(1)
    assert server.connections[0].ended.wait(10)
    # The first write reaches a closed socket, which resets the connection. So the second write
    # fails.
    client._send(b"request")
    wait_for_reset(client)
    client.write(b"request")
    assert client.read_until(b"\n") == b"too busy\n"


@pytest.mark.slow
def test_writing_to_a_closed_connection_is_closed_early(enter: Enter, connect: Connect) -> None:
    """If the server closed the connection before our request, the cause is `closed-early`."""
    server = enter(Server(close))
    client = connect(server)
    server.wait_connections(1)
    assert server.connections[0].ended.wait(10)
    client.write(b"request")
    wait_for_reset(client)
    assert verdict(lambda: client.write(b"request")).cause == "closed-early"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("behaviour", "how"), [(close, "closed"), (reset(), "reset"), (reset(after=0.02), "reset")]
)
def test_settle_reports_a_connection_that_closes_at_once(
    behaviour: Callable[[Connection], None], how: str, enter: Enter, connect: Connect
) -> None:
    """`settle` notices a server that accepts the connection, then closes or resets it."""
    server = enter(Server(behaviour))
    seen = verdict(lambda: connect(server).settle(5.0))
    assert seen.cause == "closed-early"
    assert seen.seen == f"{server.address} accepted the connection, then {how} it"


@pytest.mark.slow
def test_settle_keeps_a_greeting_and_accepts_silence(enter: Enter, connect: Connect) -> None:
    """`settle` keeps early data for the next read. It accepts a server that sends nothing."""
    client = connect(enter(Server(say(b"hello"))))
    client.settle(5.0)
    client.settle(5.0)
    assert client.read_exactly(5) == b"hello"
    connect(enter(Server(hang))).settle(0.01)


def test_a_refused_address_does_not_delay_the_next(enter: Enter) -> None:
    """If an address refuses the connection, we try the next one at once (RFC 8305)."""
    good = enter(Server(echo, host="127.0.0.3"))
    with connect_any("host", ("127.0.0.2", "127.0.0.3"), good.port, attempt()) as client:
        assert client.peer == f"127.0.0.3:{good.port}"


@pytest.mark.system
def test_a_silent_address_does_not_delay_the_next(enter: Enter) -> None:
    """If one address drops all packets, we try the next one after 250 ms."""
    netns = enter(NetworkNamespace("10.53.0.2", "10.53.0.3"))
    server = enter(Server(echo, host="10.53.0.2", place=netns))
    netns.drop("10.53.0.3", server.port)

    def reach() -> float:
        limits = attempt(30)
        with connect_any("host", ("10.53.0.3", "10.53.0.2"), server.port, limits) as client:
            assert client.peer == f"10.53.0.2:{server.port}"
        return clock.monotonic() - limits.started

    assert 0.25 <= netns.inside(reach) < 15


@pytest.mark.slow
def test_the_message_names_every_address_that_failed(enter: Enter) -> None:
    """If all addresses fail, the message has a reason for each one. A refused connection takes
    precedence as the cause, because that address did reply."""
    full = enter(Full())
    limits = attempt(0.5)
    seen = verdict(lambda: connect_any("host", ("127.0.0.2", "127.0.0.1"), full.port, limits))
    assert seen.cause == "refused"
    assert f"127.0.0.2:{full.port} refused the connection" in seen.seen
    assert f"127.0.0.1:{full.port} did not answer within 0.5 s" in seen.seen


@pytest.mark.slow
def test_with_several_hosts_messages_name_the_host(enter: Enter) -> None:
    """If the target has several hosts, each address in a message follows the name of its host."""
    full = enter(Full())
    limits = attempt(0.5)
    limits.several_hosts = True
    share = limits.share(1)
    seen = verdict(lambda: connect_any("db", ("127.0.0.2", "127.0.0.1"), full.port, share))
    assert seen.seen == (
        f"db (127.0.0.2:{full.port}) refused the connection; "
        f"db (127.0.0.1:{full.port}) did not answer within 0.5 s"
    )
    limits.restart()
    assert limits.describe("db", "fd00::1", 80) == "db ([fd00::1]:80)"
    assert limits.describe("fd00::1", "fd00::1", 80) == "[fd00::1]:80"


def test_a_look_up_that_takes_all_the_time_is_reported() -> None:
    """If looking up the name takes all the time, the verdict says so and does not blame an
    address."""
    seen = verdict(lambda: connect_any("host", ("127.0.0.1",), 1, attempt(-1)))
    assert seen.cause == "connect-timeout"
    assert seen.seen.endswith("left no time to connect")


def test_a_connection_at_the_deadline(enter: Enter, monkeypatch: pytest.MonkeyPatch) -> None:
    """An accepted connection counts, even if the gate gets no CPU time until after the deadline.

    MySQL would count a dropped connection against the gate's address.
    """
    server, limits, start = enter(Server(hang)), attempt(), sockets.start_connecting

    def start_slowly(address: str, port: int) -> socket.socket:
        sock = start(address, port)
        server.wait_connections(1)
        limits.deadline = clock.monotonic()
        return sock

    monkeypatch.setattr(sockets, "start_connecting", start_slowly)
    with connect_tcp(server.host, server.port, limits) as connection:
        assert connection.peer == server.address


def test_a_deadline_in_a_month_works(enter: Enter, connect: Connect) -> None:
    """A deadline may be a month away, although poll(2) waits for at most 24 days."""
    server = enter(Server(say(b"hello")))
    with connect(server, timeout=3e6) as stream:
        assert stream.read_exactly(5) == b"hello"


def test_fault_10_no_file_descriptor_left_is_local(enter: Enter) -> None:
    """If the process has no free file descriptor, the cause is `local`, because the server is not
    to blame. If one address fails for a local reason, we still try the next one."""
    server = enter(Server(echo))
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    descriptors = []
    resource.setrlimit(resource.RLIMIT_NOFILE, (256, limits[1]))
    try:
        while True:
            try:
                descriptors.append(os.open("/dev/null", os.O_RDONLY))
            except OSError:
                break
        seen = verdict(lambda: connect_any("host", ("127.0.0.1",), server.port, attempt()))
        unix = verdict(lambda: connect_unix("/nowhere", attempt()))
    finally:
        for descriptor in descriptors:
            os.close(descriptor)
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)
    assert (seen.cause, unix.cause) == ("local", "local")
    assert "Too many open files" in seen.seen
    with connect_any("host", ("fe80::1%nowhere", "127.0.0.1"), server.port, attempt()) as client:
        assert client.peer == server.address


@pytest.mark.slow
def test_every_descriptor_is_closed(enter: Enter) -> None:
    """No descriptor stays open after a connection, whether it succeeds, is refused or times out."""
    good, bad = enter(Server(close)), enter(Server(opened=False))
    full = enter(Full())
    before = len(os.listdir("/proc/self/fd"))
    for _ in range(3):
        with pytest.raises(NotReady):
            connect_any("host", ("127.0.0.1", "127.0.0.2"), bad.port, attempt())
        with pytest.raises(NotReady):
            connect_any("host", ("127.0.0.1",), full.port, attempt(0.1))
        connect_any("host", ("127.0.0.2", "127.0.0.1"), good.port, attempt()).close()
    # The test's servers close their own descriptors a little later.
    end = time.monotonic() + 10
    while len(os.listdir("/proc/self/fd")) > before:
        assert time.monotonic() < end
        time.sleep(0.001)


def test_a_socket_that_connects_to_itself_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    """When a port is closed, the kernel may choose the same port as our source port.

    The socket then connects to itself. We must not error this for an open port.
    """
    holder = socket.create_server(("127.0.0.1", 0))
    port = holder.getsockname()[1]
    holder.close()

    def from_that_port(address: str, number: int) -> socket.socket:
        client = socket.socket(socket.AF_INET, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        client.bind((address, number))
        client.connect_ex((address, number))
        return client

    monkeypatch.setattr(sockets, "start_connecting", from_that_port)
    assert verdict(lambda: connect_any("host", ("127.0.0.1",), port, attempt())).cause == "refused"


def test_unix_sockets_work_like_tcp(enter: Enter, connect: Connect, folder: Path) -> None:
    """Reading and writing work over a Unix socket as they do over TCP."""
    client = connect(enter(Server(echo, path=folder / "s")))
    client.write(b"ping\n")
    assert client.read_until(b"\n") == b"ping\n"
    assert client.peer == str(folder / "s")


def test_tls_works_like_tcp(enter: Enter, connect: Connect, authority: Authority) -> None:
    """After `upgrade` has started TLS, reading and writing work as before, even if the data takes
    several TLS records."""
    server = enter(Server(answer(b"!", b"y" * 100_000, then=close), tls=TLS(authority.issue())))
    client = connect(server)
    session = client.upgrade(TlsSettings(ca=str(authority.file)), "localhost")
    assert (session.version, session.name) == ("TLSv1.3", "localhost")
    client.write(b"x" * 70_000 + b"!")
    assert client.read_exactly(100_000) == b"y" * 100_000
    assert client.read_some() == b""
    assert bytes(server.connections[0].received) == b"x" * 70_000 + b"!"


@pytest.mark.slow
def test_closing_ends_the_tls_session_properly(
    enter: Enter, connect: Connect, authority: Authority
) -> None:
    """`close` ends the TLS session before the connection.

    Otherwise the server could not rule out an attack or a crash.
    """
    ends: list[bytes | OSError] = []

    def wait_for_end(connection: Connection) -> None:
        try:
            ends.append(connection.socket.recv(1))
        except OSError as error:
            ends.append(error)

    server = enter(Server(wait_for_end, tls=TLS(authority.issue())))
    client = connect(server)
    client.upgrade(TlsSettings(ca=str(authority.file)), "localhost")
    client.close()
    assert server.connections[0].ended.wait(10)
    assert ends == [b""]


@pytest.mark.slow
def test_reading_certificates_for_too_long_is_local(
    enter: Enter, connect: Connect, authority: Authority, tmp_path: Path
) -> None:
    """Reading all public root certificates may take seconds if the gate has little CPU time.

    That is not the server's fault.
    """
    slow = tmp_path / "ca.pem"
    os.mkfifo(slow)
    client = connect(enter(Server(echo, tls=TLS(authority.issue()))))
    client.deadline = clock.monotonic() + 1

    def write_late() -> None:
        time.sleep(client.deadline + 0.01 - clock.monotonic())
        slow.write_bytes(authority.file.read_bytes())

    threading.Thread(target=write_late).start()
    seen = verdict(lambda: client.upgrade(TlsSettings(ca=str(slow)), "localhost"))
    assert seen.cause == "local"
    assert seen.seen.startswith("reading the root certificates took longer than ")


def test_data_before_the_tls_handshake_is_refused(enter: Enter, connect: Connect) -> None:
    """We refuse data that arrives between the reply to STARTTLS and the handshake, because an
    attacker could have inserted it."""
    client = connect(enter(Server(say(b"+OK go ahead\r\nINJECTED"))))
    client.read_until(b"\n")
    seen = verdict(lambda: client.upgrade(TlsSettings(insecure=True), "localhost"))
    assert (seen.cause, seen.seen) == (
        "protocol",
        f"{client.peer} sent 8 bytes before the TLS handshake",
    )


@pytest.mark.slow
def test_the_server_learns_why_the_handshake_failed(
    enter: Enter, connect: Connect, authority: Authority
) -> None:
    """If we do not trust the certificate, we send an alert that appears in the server's log."""
    secured = TLS(authority.issue())
    server = enter(Server(echo, tls=secured))
    client = connect(server)
    with pytest.raises(NotReady):
        client.upgrade(TlsSettings(), "localhost")
    assert server.connections[0].ended.wait(10)
    assert [str(getattr(error, "reason", error)) for error in secured.failures] == [
        "TLSV1_ALERT_UNKNOWN_CA"
    ]


@pytest.mark.slow
def test_tls_connections_do_not_leak_memory(authority: Authority) -> None:
    """Each attempt must free its TLS context and keys, because a gate may retry for days."""

    def attempts(count: int) -> int:
        for _ in range(count):
            settings = TlsSettings(ca=str(authority.file))
            context = tls.Contexts().get(settings)
            channel = tls.TlsClient(settings, "localhost", "peer", context)
            assert not channel.shake_hands()
        with open("/proc/self/statm", encoding="ascii") as statm:
            return int(statm.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")

    before = attempts(200)
    assert attempts(400) - before < 4 << 20


@pytest.mark.slow
def test_sending_never_raises_sigpipe() -> None:
    """Some programs restore the default action of SIGPIPE. A peer that has gone must not end
    them."""
    program = (
        "import signal, socket; from service_precheck.net import sockets\n"
        "signal.signal(signal.SIGPIPE, signal.SIG_DFL)\n"
        "ours, theirs = socket.socketpair(); theirs.close(); sockets.send(ours, b'x')"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True)
    assert (done.returncode, "BrokenPipeError" in done.stderr) == (1, True)

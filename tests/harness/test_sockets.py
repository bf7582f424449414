"""Tests for the scripted servers: each one behaves as its name says."""

import socket
import time
from pathlib import Path

import pytest

from harness.ports import free_port, loopback_address
from harness.sockets import Full, Server, answer, close, echo, flood, reset, say, trickle

pytestmark = pytest.mark.slow


def connect(server: Server | Full) -> socket.socket:
    """Connect to a server, and return the socket."""
    return socket.create_connection((server.host, server.port), timeout=30)


def test_close() -> None:
    """The server closes the connection, so the client receives no data."""
    with Server(close) as server, connect(server) as client:
        assert client.recv(1) == b""


def test_reset() -> None:
    """The client gets ECONNRESET, but not before the chosen time."""
    with Server(reset(after=0.05)) as server:
        before = time.monotonic()
        # A late client notices the reset while it is still connecting.
        with pytest.raises(ConnectionResetError), connect(server) as client:
            client.recv(1)
        assert time.monotonic() - before >= 0.04


def test_hang() -> None:
    """The server sends nothing to its client, but it stops at once when the test ends."""
    with Server() as server, connect(server) as client:
        server.wait_connections(1)
        client.settimeout(0.05)
        with pytest.raises(TimeoutError):
            client.recv(1)
    assert server.connections[0].ended.wait(30)


def test_trickle() -> None:
    """The greeting arrives byte by byte, so it takes some time until it is complete."""
    before = time.monotonic()
    with Server(trickle(b"hello", every=0.02, then=close)) as server, connect(server) as client:
        got = b""
        while data := client.recv(64):
            got += data
        assert got == b"hello"
        assert time.monotonic() - before >= 0.08


def test_babble() -> None:
    """The server never stops sending data."""
    with Server(flood()) as server, connect(server) as client:
        got = 0
        while got < 4_000_000:
            got += len(client.recv(1 << 20))


def test_say_answer_and_echo() -> None:
    """`say` sends its data at once, `answer` after the client's request, and `echo` returns the
    client's data."""
    with Server(say(b"220 hello\r\n")) as server:
        with connect(server) as client:
            assert client.recv(64) == b"220 hello\r\n"
        server.behaviour = answer(b"PING\r\n", b"+PONG\r\n")
        with connect(server) as client:
            client.sendall(b"PING\r\n")
            assert client.recv(64) == b"+PONG\r\n"
        assert server.connections[1].received == b"PING\r\n"
        server.behaviour = echo
        with connect(server) as client:
            client.sendall(b"abc")
            assert client.recv(64) == b"abc"


def test_open_and_shut() -> None:
    """The port refuses connections before `open` and after `shut`."""
    with Server(opened=False) as server:
        with pytest.raises(ConnectionRefusedError):
            connect(server)
        before = time.monotonic()
        server.open()
        connect(server).close()
        assert server.opened_at is not None
        assert before <= server.opened_at <= time.monotonic()
        server.wait_connections(1)
        server.shut()
        with pytest.raises(ConnectionRefusedError):
            connect(server)
        server.open()
        connect(server).close()
        server.wait_connections(2)


def test_open_after() -> None:
    """The port opens after the delay, while the test continues."""
    with Server(opened=False) as server:
        begun = time.monotonic()
        server.open_after(0.2)
        with pytest.raises(ConnectionRefusedError):
            connect(server)
        while server.opened_at is None:
            time.sleep(0.005)
        connect(server).close()
        assert server.opened_at - begun >= 0.2


def test_ipv6() -> None:
    """An IPv6 server's address has brackets, as in a target."""
    with Server(say(b"6"), host="::1") as server, connect(server) as client:
        assert client.recv(1) == b"6"
        assert server.address == f"[::1]:{server.port}"


def test_unix_socket(tmp_path: Path) -> None:
    """The file of a Unix socket does not exist before `open`.

    The server deletes it when it stops.
    """
    path = tmp_path / "s"
    with Server(say(b"u"), path=path, opened=False) as server:
        assert not path.exists()
        server.open()
        with socket.socket(socket.AF_UNIX) as client:
            client.connect(str(path))
            assert client.recv(1) == b"u"
    assert not path.exists()


def test_full() -> None:
    """The kernel neither accepts nor refuses a connection to a full port."""
    with Full() as server, pytest.raises(TimeoutError):
        socket.create_connection((server.host, server.port), timeout=0.3)


def test_free_port() -> None:
    """`free_port` returns a port that is free, and never the same one twice."""
    ports = {free_port() for _ in range(20)}
    assert len(ports) == 20
    for port in ports:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", port))


@pytest.mark.system
def test_loopback_address() -> None:
    """Two servers that both need port 53 can have different addresses."""
    first, second = loopback_address(), loopback_address()
    assert first != second
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.bind((first, 53))

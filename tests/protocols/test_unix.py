"""Tests of `unix:` targets, with sockets that accept, refuse or close connections, and with other
files."""

import os
import socket
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.fixtures import Enter
from harness.process import need_root
from harness.sockets import Connection, Server, close, hang, reset, say
from harness.webservers import Nginx


@pytest.mark.slow
def test_a_listening_socket_is_ready(enter: Enter, folder: Path, ask: Ask) -> None:
    """A socket that accepts connections is ready, whether the server sends a greeting or
    nothing."""
    for behaviour in (hang, say(b"hello")):
        server = enter(Server(behaviour, path=folder / "s"))
        verdict = ask(f"unix://{folder}/s")
        assert verdict.ready
        assert verdict.seen == f"{folder}/s accepts connections"
        server.__exit__(None, None, None)


@pytest.mark.system
def test_nginx(enter: Enter, ask: Ask) -> None:
    """The Unix socket of a real nginx is ready."""
    assert ask(f"unix://{enter(Nginx('location / { return 200; }')).socket}").ready


@pytest.mark.slow
@pytest.mark.parametrize("behaviour", [close, reset(after=0.02)])
def test_a_connection_that_closes_is_not_ready(
    behaviour: Callable[[Connection], None], enter: Enter, folder: Path, ask: Ask
) -> None:
    """The server must keep the connection open for the time in `settle`.

    Otherwise, the target is not ready.
    """
    enter(Server(behaviour, path=folder / "s"))
    assert ask(f"unix://{folder}/s#settle=5s").cause == "closed-early"


def test_a_path_without_a_listening_stream_socket(folder: Path, ask: Ask) -> None:
    """If the gate cannot connect to a path, the cause shows what is wrong.

    The path may be missing, or it may be a file or a datagram socket. It may also be a socket on
    which no server listens, or whose queue of connections is full.
    """
    path = folder / "s"
    assert ask(f"unix://{path}").cause == "missing-object"
    assert ask(f"unix://{path}/deeper").seen == f"{path}/deeper does not exist"
    with socket.socket(socket.AF_UNIX) as unused:
        unused.bind(str(path))
        verdict = ask(f"unix://{path}")
        assert (verdict.cause, verdict.seen) == ("refused", f"nothing listens on {path}")
        unused.listen(0)
        verdicts = []
        clients = []
        for _ in range(4):
            clients.append(socket.socket(socket.AF_UNIX))
            clients[-1].setblocking(False)
            clients[-1].connect_ex(str(path))
            verdicts.append(ask(f"unix://{path}").cause)
        assert verdicts[-1] == "overloaded"
        for client in clients:
            client.close()
    path.unlink()
    for make, remove in ((Path.touch, os.unlink), (os.mkfifo, os.unlink), (os.mkdir, os.rmdir)):
        make(path)
        verdict = ask(f"unix://{path}")
        assert (verdict.cause, verdict.seen) == ("protocol", f"{path} is not a stream socket")
        remove(path)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as datagrams:
        datagrams.bind(str(path))
        verdict = ask(f"unix://{path}")
        assert verdict.cause == "protocol"
        assert verdict.hint.startswith(f"file://{path} waits only")
        assert ask(f"file://{path}").ready


@pytest.mark.system
def test_an_unusable_path_is_local(folder: Path, ask: Ask) -> None:
    """If the path is too long, or this user may not open its folder, the cause is `local`."""
    assert ask(f"unix:///{'x' * 200}").cause == "local"
    need_root("another user")
    inner = folder / "inner"
    inner.mkdir(mode=0o700)
    (inner / "s").touch()
    os.seteuid(65534)
    try:
        verdict = ask(f"unix://{inner}/s")
    finally:
        os.seteuid(0)
    assert verdict.cause == "local"
    assert verdict.hint

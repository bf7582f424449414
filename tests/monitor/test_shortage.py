"""A lack of descriptors, memory or processes makes a dependency unknown, whatever its scheme is."""

import errno
import socket
from collections.abc import Callable
from pathlib import Path
from unittest.mock import Mock

import pytest

from harness.http_servers import ScriptedHTTP
from service_precheck.monitor.checks import Checks
from service_precheck.monitor.health import Condition
from service_precheck.net import sockets
from service_precheck.system import threads
from tests.monitor.running import Running, until

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("no_expiry")]

CONNECT_UNIX = "service_precheck.net.sockets.start_connecting_unix"


def outcome(running: Running) -> str:
    """Return the condition of a failing dependency, once it is no longer doubtful."""
    until(lambda: running.dependencies[0].condition in (Condition.DOWN, Condition.UNKNOWN))
    return running.dependencies[0].condition


@pytest.mark.parametrize(
    ("target", "call", "code", "condition"),
    [
        ("exec:///usr/bin/true", "os.pipe", errno.EMFILE, Condition.UNKNOWN),
        ("exec:///usr/bin/true", "subprocess.Popen", errno.EAGAIN, Condition.UNKNOWN),
        ("exec:///usr/bin/true", "subprocess.Popen", errno.ENOMEM, Condition.UNKNOWN),
        ("exec:///usr/bin/true", "subprocess.Popen", errno.EACCES, Condition.DOWN),
        ("file://FOLDER/file#contains=a", "os.open", errno.EMFILE, Condition.UNKNOWN),
        ("file://FOLDER/file#contains=a", "os.open", errno.EACCES, Condition.DOWN),
        ("file://FOLDER/file#contains=a", "os.open", errno.EIO, Condition.DOWN),
        ("unix://FOLDER/s", CONNECT_UNIX, errno.ENFILE, Condition.UNKNOWN),
        ("unix://FOLDER/s", CONNECT_UNIX, errno.EACCES, Condition.DOWN),
    ],
)
def test_on_this_machine(
    tmp_path: Path, target: str, call: str, code: int, condition: Condition
) -> None:
    """Only a shortage makes a program, a file or a socket unknown. Other errors make it down."""
    (tmp_path / "file").write_text("a")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"{tmp_path}/s")
        listener.listen()
        with (
            Running(target.replace("FOLDER", str(tmp_path))) as running,
            pytest.MonkeyPatch.context() as patch,
        ):
            running.wait_for(Condition.UP)
            patch.setattr(call, Mock(side_effect=OSError(code, "")))
            assert outcome(running) == condition


def test_behind_a_proxy(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without a descriptor for the connection to the proxy, the URL's state is unknown."""
    with ScriptedHTTP() as proxy:
        proxy.on("http://web.invalid/", lambda _: b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
        with Running(f"http://web.invalid/#proxy=http://{proxy.host}:{proxy.port}") as running:
            running.wait_for(Condition.UP)
            monkeypatch.setattr(
                sockets, "start_connecting", Mock(side_effect=OSError(errno.EMFILE, ""))
            )
            assert outcome(running) == Condition.UNKNOWN


def wrapped() -> Exception:
    """Return the exception of a driver that found no free descriptor."""
    error = ValueError("cannot connect")
    error.__context__ = OSError(errno.EMFILE, "")
    return error


@pytest.mark.parametrize(
    ("error", "has_threads", "condition"),
    [
        (wrapped, True, Condition.UNKNOWN),
        (MemoryError, True, Condition.UNKNOWN),
        (BlockingIOError, False, Condition.UNKNOWN),
        (RuntimeError, False, Condition.UNKNOWN),
        (BlockingIOError, True, Condition.DOWN),
        (RuntimeError, True, Condition.DOWN),
        (PermissionError, False, Condition.DOWN),
    ],
)
def test_own_check(
    monkeypatch: pytest.MonkeyPatch,
    error: Callable[[], Exception],
    has_threads: bool,
    condition: Condition,
) -> None:
    """An exception makes a check unknown only if it comes from a shortage."""
    errors: list[Exception] = []

    def check() -> None:
        if errors:
            raise errors[0]

    checks = Checks()
    checks.add(check, "mine", ())
    with Running(root=checks.root()) as running:
        running.wait_for(Condition.UP)
        if not has_threads:
            monkeypatch.setattr(threads, "spawn", Mock(side_effect=RuntimeError))
        errors.append(error())
        assert outcome(running) == condition

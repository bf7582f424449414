"""`precheck demo`: what it shows, how it ends, and that no file or process remains."""

from __future__ import annotations

import re
import signal
import socket
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.helpers.process import CLI, Finished, Gate
from tests.report.screen import Screen

pytestmark = pytest.mark.slow


def port_of(text: str, name: str) -> int:
    """Return the port of one of the demo's services. The output contains it in a command line."""
    match = re.search(rf"127\.0\.0\.1:(\d+)[^ ]*#name={name}'", text)
    assert match, text
    return int(match[1])


def shown(done: Finished, tmp_path: Path) -> None:
    """Check what must be true after every demo that was not interrupted."""
    assert done.status == 0
    assert re.search(
        r"opened with exit status 0,\s+\d+ ms after the last service became ready\.", done.stdout
    )
    assert not list(tmp_path.glob("demo-*"))
    with pytest.raises(ConnectionRefusedError), socket.socket() as probe:
        probe.connect(("127.0.0.1", port_of(done.stdout, "shop")))


def test_demo_shows_causes_and_opens(gate: Callable[..., Gate], tmp_path: Path) -> None:
    """At first, none of the demo's four services is ready, each for a different reason.

    They become ready one after the other, and the gate opens.
    """
    env = {"TMPDIR": str(tmp_path), "PRECHECK_TIMEOUT": "1ms", "PRECHECK_OUTPUT": "json"}
    env["DATABASE_URL"] = "postgres://127.0.0.1:1/the-users-own"
    done = gate("demo", "--duration", "4s", command=CLI, env=env).wait()
    cache = re.findall(r"CACHE_HOST=(\S+)", done.stdout)[0]
    shown(done, tmp_path)
    lines = [line.split(" ", 1)[1].replace(cache, "cache:") for line in done.stderr.splitlines()]
    blocked = sorted(line for line in lines if line.startswith("waiting: "))
    assert [re.findall(r"waiting: ([^:]+): .*\[(.+)\]", line)[0] for line in blocked] == [
        ("cache", "refused"),
        ("db.demo.test", "name-not-found"),
        ("shop", "not-ready"),
        ("vault", "tls-name"),
    ]
    came = [line.split(": ")[1] for line in lines if line.startswith("ready: ")]
    assert came == ["db.demo.test", "cache", "vault", "shop"]
    assert re.fullmatch(r"open after .*: all 4 dependencies are ready", lines[-1])


def test_demo_on_a_terminal_is_a_table(gate: Callable[..., Gate], tmp_path: Path) -> None:
    """On a terminal, the demo shows the live table, and leaves a summary."""
    env = {"TMPDIR": str(tmp_path)}
    done = gate("demo", "--duration=4s", command=CLI, env=env, tty=(100, 30)).wait()
    shown(done, tmp_path)
    screen = Screen(100, 30)
    screen.feed(done.stdout)
    assert screen.cursor
    assert screen.scrolled == 0
    held = [sum("✓ ready" in line for line in frame) for frame in screen.frames]
    assert held == sorted(held)
    assert {0, 1, 2, 3} <= set(held)
    first = "\n".join(
        line for frame, n in zip(screen.frames, held, strict=True) if not n for line in frame
    )
    for reason in ("no such name: ", " refused the connection ", " is not for vault.demo.test"):
        assert reason in " ".join(first.split())
    assert sum("✓ ready" in line for line in screen.lines) == 4


@pytest.mark.parametrize(
    ("number", "status"), [(signal.SIGINT, 130), (signal.SIGTERM, 143)], ids=["SIGINT", "SIGTERM"]
)
def test_a_signal_ends_the_demo_and_its_gate(
    gate: Callable[..., Gate], tmp_path: Path, number: int, status: int
) -> None:
    """A signal also ends the demo's gate.

    No file remains, and the exit status is that of the signal.
    """
    running = gate("demo", command=CLI, env={"TMPDIR": str(tmp_path)})
    running.wait_output("[refused]")
    children = Path(f"/proc/{running.pid}/task/{running.pid}/children").read_text().split()
    assert len(children) == 1
    running.signal(number)
    done = running.wait()
    assert done.status == status
    assert "Traceback" not in done.stderr
    assert f"ended by {signal.Signals(number).name}" in done.stderr
    assert not Path(f"/proc/{children[0]}").exists()
    assert not list(tmp_path.glob("demo-*"))


@pytest.mark.parametrize("arguments", [["--duration", "soon"], ["x"]])
def test_errors_in_the_options_of_the_demo(gate: Callable[..., Gate], arguments: list[str]) -> None:
    """A wrong option ends the demo with status 2. The message shows the right option."""
    done = gate("demo", *arguments, command=CLI).wait()
    assert done.status == 2
    assert done.stderr.startswith("precheck demo: ")
    assert "--duration" in done.stderr

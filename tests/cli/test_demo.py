"""`precheck demo`: what it shows, how it ends, and that no file or process remains."""

import re
import signal
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.process import CLI, Gate
from harness.screen import Screen

pytestmark = pytest.mark.slow


STORY = ["refused", "starting", "auth-refused"]


def test_the_story(gate: Callable[..., Gate], tmp_path: Path) -> None:
    """The database is down, starts, and lacks its user. The user's own variables have no effect."""
    env = {"TMPDIR": str(tmp_path), "PRECHECK_TIMEOUT": "1ms", "PRECHECK_OUTPUT": "json"}
    env["REDIS_URL"] = "redis://127.0.0.1:1"
    done = gate("demo", command=CLI, env=env).wait()
    assert done.status == 0
    assert re.findall(r"waiting: .*\[(.+)\]", done.stderr) == STORY
    assert "answers queries" in done.stderr.splitlines()[-1]
    assert "script" in done.stdout
    assert done.stdout.endswith("my-app: started, and my database works\n")
    assert "container" not in done.stderr
    assert not list(tmp_path.glob("demo-*"))


def test_on_a_terminal(gate: Callable[..., Gate], tmp_path: Path) -> None:
    """The live table shows each cause, and everything fits into 80 columns and 24 rows."""
    done = gate("demo", command=CLI, env={"TMPDIR": str(tmp_path)}, tty=(80, 24)).wait()
    screen = Screen(80, 24)
    screen.feed(done.stdout)
    assert (done.status, screen.cursor, screen.scrolled) == (0, True, 0)
    causes = re.findall(r"\[([a-z-]+)\]", " ".join(map(" ".join, screen.frames)))
    assert list(dict.fromkeys(causes)) == STORY
    assert not any("starts anyway" in " ".join(frame) for frame in screen.frames)
    assert sum("✓ ready" in line for line in screen.lines) == 1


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


def test_the_demo_takes_no_targets(gate: Callable[..., Gate]) -> None:
    """The error shows the right command."""
    done = gate("demo", "db:5432", command=CLI).wait()
    assert done.status == 2
    assert done.stderr == "precheck demo: the demo takes no targets; write precheck demo\n"

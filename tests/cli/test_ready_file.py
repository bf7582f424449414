"""`--ready-file` exists only while the gate is open. tests/docker tries it with Compose."""

import select
import signal
import socket
import time
from pathlib import Path

import pytest

from harness.process import Gate
from service_precheck.cli.ready_file import INTERVAL_SECONDS

pytestmark = pytest.mark.slow


def test_the_file_follows_the_gate(tmp_path: Path) -> None:
    """The file of an earlier run goes at the start, and the new one at the end."""
    ready, target = tmp_path / "ready", tmp_path / "target"
    ready.touch()
    with Gate(f"--ready-file={ready}", f"file://{target}") as gate:
        gate.wait_output("waiting")
        assert not ready.exists()
        target.touch()
        wait_for(ready, gate)
        gate.signal(signal.SIGTERM)
        assert gate.wait().status == 143
    assert not ready.exists()


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        ("redis://:canary@cache localhost", "not absolute"),
        ("{}/missing/ready localhost", "folder is missing"),
        ("{}/notes localhost", "not an empty file"),
        ("{} localhost", "not an empty file"),
        ("{}/ready localhost -- true", "never starts the command"),
    ],
)
def test_errors(tmp_path: Path, words: str, problem: str) -> None:
    """An error gives status 2, shows no secret, and deletes nothing."""
    (tmp_path / "notes").write_text("mine")
    with Gate("--ready-file", *words.format(tmp_path).split()) as gate:
        done = gate.wait()
    assert (done.status, problem in done.stderr, "canary" in done.stderr) == (2, True, False)
    assert (tmp_path / "notes").read_text() == "mine"


def test_a_stopped_server(tmp_path: Path) -> None:
    """The gate ends when a required server stops. The watching stays hidden from the server."""
    ready = tmp_path / "ready"
    with (
        socket.create_server(("127.0.0.1", 0)) as db,
        socket.create_server(("127.0.0.1", 0)) as cache,
    ):
        targets = f"localhost:{db.getsockname()[1]}", f"localhost:{cache.getsockname()[1]}#optional"
        with Gate(f"--ready-file={ready}", *targets) as gate:
            wait_for(ready, gate)
            cache.close()
            assert accept_all(db) > 0
            time.sleep(20 * INTERVAL_SECONDS)
            # The kernel sends the last ACK itself if the gate gets no CPU for 200 ms.
            assert accept_all(db) < 10
            assert gate.running()
            db.close()
            done = gate.wait()
    assert (done.status, "localhost has stopped" in done.stderr, ready.exists()) == (1, True, False)


def wait_for(file: Path, gate: Gate) -> None:
    while not file.exists():
        assert gate.running()
        time.sleep(0.01)


def accept_all(listener: socket.socket) -> int:
    count = 0
    while select.select([listener], [], [], 0)[0]:
        listener.accept()[0].close()
        count += 1
    return count

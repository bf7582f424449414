"""`--ready-file` exists only while the gate is open. tests/docker tries it with Compose."""

from __future__ import annotations

import signal
import socket
import threading
import time
from pathlib import Path

import pytest

from service_precheck.cli import ready_file
from service_precheck.core.runtime import Runtime
from service_precheck.engine.state import ExitStatus, State
from tests.bed.process import Gate


def test_the_file_follows_the_gate(tmp_path: Path) -> None:
    """The file of an earlier run goes at the start, and the new one at the end."""
    ready, target = tmp_path / "ready", tmp_path / "target"
    ready.touch()
    with Gate(f"--ready-file={ready}", f"file://{target}") as gate:
        gate.wait_output("waiting")
        assert not ready.exists()
        target.touch()
        while not ready.exists():
            assert gate.running()
            time.sleep(0.01)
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
def test_mistakes(tmp_path: Path, words: str, problem: str) -> None:
    """A mistake gives status 2, shows no secret, and deletes nothing."""
    (tmp_path / "notes").write_text("mine")
    with Gate("--ready-file", *words.format(tmp_path).split()) as gate:
        done = gate.wait()
    assert (done.status, problem in done.stderr, "canary" in done.stderr) == (2, True, False)
    assert (tmp_path / "notes").read_text() == "mine"


@pytest.mark.parametrize("is_silent", [False, True], ids=["denied", "silent"])
def test_a_stopped_container(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, *, is_silent: bool
) -> None:
    """The gate ends even if no denial arrives. It ignores optional and external servers."""
    ready, ended, asked = tmp_path / "ready", threading.Event(), set()

    def getaddrinfo(name: str, _port: None) -> list[tuple[str]]:
        asked.add(name)
        if name != "db." or not ready.exists():
            return [("172.18.0.2",)]
        if is_silent:
            ended.wait()
        raise socket.gaierror

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    monkeypatch.setattr(ready_file, "detect_runtime", lambda: Runtime.CONTAINER)
    states = (
        State("", "", ready=True, optional=True, host="cache"),
        State("", "", ready=True, host="db.example:5432,[::1]:5432,db:5432"),
    )
    assert ready_file.stay(str(ready), states) == ExitStatus.FAILED
    ended.set()
    assert asked - {f"{socket.gethostname()}."} == {"db."}

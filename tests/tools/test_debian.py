"""The installation of packages from Debian."""

import fcntl
import os
import subprocess
import sys
from pathlib import Path
from threading import Event, Thread

import pytest

from tools.servers import debian

pytestmark = pytest.mark.slow


def test_two_installations_at_the_same_time(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """Debian can start services again after two checkouts have installed packages at the same
    time."""
    monkeypatch.setattr(debian, "POLICY", tmp_path / "policy-rc.d")
    second_began, first_ended = Event(), Event()

    def second() -> None:
        with debian._no_service_starts():
            second_began.set()
            first_ended.wait(30)

    thread = Thread(target=second)
    with debian._no_service_starts():
        thread.start()
        second_began.wait(0.2)
    first_ended.set()
    thread.join(30)
    assert list(tmp_path.iterdir()) == []


def test_it_waits_for_the_lists(tmp_path: Path) -> None:
    """`apt-get update` would fail at once while another one runs."""
    path = tmp_path / "lock"
    script = f"from tools.servers import debian as d; d.LISTS_LOCK = d.Path('{path}'); print()"
    command = [sys.executable, "-u", "-c", f"{script}; d._wait_for_lists()"]
    with path.open("w") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        with subprocess.Popen(command, stdout=subprocess.PIPE) as waiting:
            waiting.stdout.readline()
            with pytest.raises(subprocess.TimeoutExpired):
                waiting.wait(0.5)
            fcntl.lockf(lock, fcntl.LOCK_UN)
            assert waiting.wait(30) == 0


def test_a_failed_installation(tmp_path: Path) -> None:
    """The status shows the failure, also outside CI."""
    (tmp_path / "micromamba").symlink_to("/bin/false")
    variables = {"PATH": f"{tmp_path}:{os.defpath}", "HOME": str(tmp_path)}
    command = [sys.executable, "-m", "tools.install", "python"]
    done = subprocess.run(command, env=variables, capture_output=True, text=True)
    assert done.returncode == 1
    assert "could not install all servers" in done.stderr

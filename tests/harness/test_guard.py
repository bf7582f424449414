"""The guard fails a fast test whose result could depend on the machine's load."""

import socket
import subprocess
import threading
import time
from collections.abc import Callable

import pytest

from harness import guard
from harness.attempts import Ask
from harness.sockets import Server, hang
from service_precheck.system import clock


def set_timeout(seconds: float) -> None:
    with socket.socket() as sock:
        sock.settimeout(seconds)


@pytest.mark.parametrize(
    ("action", "violation"),
    [
        (lambda: time.sleep(0.1), "sleeps for 0.1 s"),
        (lambda: threading.Timer(0.1, print).start(), "sleeps for 0.1 s"),
        (lambda: threading.Event().wait(5), "waits for only 5 s"),
        (lambda: set_timeout(5), "waits for only 5 s"),
        (lambda: time.monotonic(), "measures time"),  # noqa: PLW0108 the guard comes later
        (lambda: subprocess.run(["true"]), "starts a process"),
    ],
)
def test_rules(action: Callable[[], object], violation: str) -> None:
    """Each rule applies to this test, because it is fast."""
    with pytest.raises(pytest.fail.Exception, match=violation):
        action()
    assert len(guard.violations) == 1
    guard.violations.clear()


def test_sleep_advances_the_clock() -> None:
    """The package can sleep for an hour, and no real time passes."""
    before = clock.monotonic()
    clock.sleep(3600)
    assert clock.monotonic() - before == pytest.approx(3600)


@pytest.mark.slow
def test_no_deadline_passes(ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """A test that needs a timeout fails, instead of racing against it."""
    monkeypatch.setattr(guard, "PATIENCE_SECONDS", 1.0)
    with Server(hang) as server, guard.enforced(allows_processes=False):
        with pytest.raises(pytest.fail.Exception, match="waits for a deadline"):
            ask(f"redis://{server.address}", timeout=0.1)
    guard.violations.clear()

"""The installation of packages from Debian."""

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

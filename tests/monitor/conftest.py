"""Keeps the monitors of different tests apart."""

from pathlib import Path

import pytest

from service_precheck.monitor import folder, watcher


@pytest.fixture(autouse=True)
def shm(monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the folder that replaces /dev/shm for the monitors in this process."""
    path = tmp_path_factory.mktemp("shm")
    monkeypatch.setattr(folder, "PARENT", path)
    return path


@pytest.fixture
def no_expiry(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep results valid. With `every=0.1`, they would expire if a thread is 0.2 s late."""
    monkeypatch.setattr(watcher, "EXPIRY_INTERVALS", 600)

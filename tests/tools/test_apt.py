"""The tools find Debian's mirror in both of apt's formats."""

from __future__ import annotations

from pathlib import Path

import pytest

from tools.servers import apt

MIRROR = "http://mirror.test/debian"
FILES = {
    "sources.list": f"deb {MIRROR}-security bookworm-security main\ndeb {MIRROR} bookworm main\n",
    "sources.list.d/debian.sources": (
        f"Types: deb\nURIs: {MIRROR}\nSuites: bookworm\nComponents: main\n"
    ),
}


@pytest.mark.parametrize("name", FILES)
def test_mirror(monkeypatch: pytest.MonkeyPatch, tmp_path: Path, name: str) -> None:
    """Either file is enough, but only on Debian."""
    release = {"ID": "debian", "VERSION_CODENAME": "bookworm"}
    monkeypatch.setattr("platform.freedesktop_os_release", lambda: release)
    monkeypatch.setattr(apt, "ETC", tmp_path)
    (tmp_path / "sources.list.d").mkdir()
    (tmp_path / name).write_text(FILES[name])
    assert apt.sources_file() == tmp_path / name
    assert apt.source("sid") == f"Types: deb\nSuites: sid\nComponents: main\nURIs: {MIRROR}\n"
    release["ID"] = "ubuntu"
    assert (apt.sources_file(), apt.source("sid")) == (None, None)

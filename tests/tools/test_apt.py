"""The tools find Debian's mirror in both of apt's formats."""

from pathlib import Path

import pytest

from image import packages

FORMATS = {
    "sources.list": "deb http://mirror.test {} {}\n",
    "sources.list.d/a.sources": "Types: deb\nURIs: http://a.test\nSuites: {}\nComponents: {}\n",
}


@pytest.mark.parametrize("name", FORMATS)
@pytest.mark.parametrize(
    ("machine", "component", "suite", "expected"),
    [
        ("bookworm", "main", "sid", ["sid"]),
        ("bookworm-security", "main", "trixie", ["trixie-security"]),
        ("bookworm-security", "main", "sid", []),
        ("bookworm", "stable", "sid", []),
        ("noble", "main", "sid", []),
    ],
)
def test_mirror(
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    name: str,
    machine: str,
    component: str,
    suite: str,
    expected: list[str],
) -> None:
    """Either file is enough. Ubuntu's and Docker's sources do not count, and sid has no updates."""
    monkeypatch.setattr(packages, "ETC_APT", tmp_path)
    (tmp_path / "sources.list.d").mkdir()
    (tmp_path / name).write_text(FORMATS[name].format(machine, component))
    found = list(packages.sources(suite).values())
    assert found == [FORMATS[name].format(wanted, "main") for wanted in expected]

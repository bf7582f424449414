"""Each system test has Helm and kustomize, and an empty cache."""

from pathlib import Path

import pytest

from tests.helpers.process import need_cached


@pytest.fixture(autouse=True)
def _programs(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if request.node.get_closest_marker("system"):
        for name in ("helm", "kustomize"):
            (tmp_path / name).symlink_to(need_cached(name))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))

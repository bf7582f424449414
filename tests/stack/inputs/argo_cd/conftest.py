"""The system tests get the real programs."""

from pathlib import Path

import pytest

from tests.helpers.process import need_cached


@pytest.fixture(autouse=True)
def _programs(tmp_path: Path, request: pytest.FixtureRequest) -> None:
    if request.node.get_closest_marker("system"):
        for name in ("helm", "kustomize"):
            (tmp_path / name).symlink_to(need_cached(name))

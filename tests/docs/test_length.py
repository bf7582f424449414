"""The documentation stays short enough for people to finish. Words count as in `wc -w`."""

from __future__ import annotations

import pytest

from tests.bed.guides import DOCS, ROOT, guide
from tools.docs_tables import MARKS

FILES = [path for path in DOCS.rglob("*") if path.is_file()]


def words(text: str) -> int:
    return len(text.split())


def test_words_by_hand() -> None:
    """Without pictures and generated parts, the documentation has at most 40,000 words."""
    texts = (path.read_text() for path in FILES if path.parent.name != "pictures")
    assert sum(words(MARKS.sub("", text)) for text in texts) <= 40_000


def test_all_words() -> None:
    """All files in `docs/` together have fewer than 50,000 words."""
    assert sum(len(path.read_bytes().split()) for path in FILES) < 50_000


@pytest.mark.parametrize(
    "name",
    [
        *("kubernetes", "flux", "helm", "argo-cd", "compose", "own-image"),
        *("ci", "pytest", "django", "fastapi"),
    ],
)
def test_guide(name: str) -> None:
    """Each of the first guides has at most 400 words, including the files that it shows."""
    assert words(guide(name)) <= 400


def test_guide_to_migrations() -> None:
    """The recipes for Helm and for Flux end within the guide's first 400 words."""
    recipes, _ = guide("migrations").split("## If a migration fails")
    assert words(recipes) <= 400


def test_readme() -> None:
    """The README has at most 600 words."""
    assert words((ROOT / "README.md").read_text()) <= 600

"""The documentation stays short enough for people to finish. Words count as in `wc -w`."""

from __future__ import annotations

import pytest

from tests.bed.guides import DOCS, ROOT, guide


def words(text: str) -> int:
    return len(text.split())


def test_all_words() -> None:
    """All pages together have fewer than 40,000 words, with their code and generated parts."""
    assert sum(words(page.read_text()) for page in DOCS.rglob("*.md")) < 40_000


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

"""Read the examples on the pages of the documentation, so that tests can run them."""

from __future__ import annotations

import re
import shlex
from pathlib import Path

ROOT = Path(__file__).parents[2]
DOCS = ROOT / "docs"


def guide(name: str) -> str:
    """Return the text of a guide."""
    return (DOCS / "guides" / f"{name}.md").read_text()


def blocks(page: str, language: str) -> list[str]:
    """Return the page's blocks of code in one language."""
    return re.findall(rf"^```{language}\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)


def commands(page: str) -> list[list[str]]:
    """Return the words of each line in the page's blocks of shell."""
    return [shlex.split(line) for block in blocks(page, "sh") for line in block.splitlines()]

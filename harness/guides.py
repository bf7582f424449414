"""Read the examples on the pages of the documentation, so that tests can run them."""

import re
import shlex
from pathlib import Path

ROOT = Path(__file__).parents[1]
DOCS = ROOT / "docs"


def guide(name: str) -> str:
    """Return the text of a guide."""
    return (DOCS / "guides" / f"{name}.md").read_text()


def section(page: str, heading: str) -> str:
    """Return the text from a heading to the next one of the same level or a higher one."""
    found = re.search(rf"^(##+) {re.escape(heading)}\n", page, re.MULTILINE)
    assert found, heading
    return re.split(rf"\n#{{2,{len(found[1])}}} ", page[found.end() :])[0]


def blocks(page: str, language: str) -> list[str]:
    """Return the page's blocks of code in one language."""
    return re.findall(rf"^```{language}\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)


def commands(page: str) -> list[list[str]]:
    """Return the words of each line in the page's blocks of shell."""
    return [shlex.split(line) for block in blocks(page, "sh") for line in block.splitlines()]

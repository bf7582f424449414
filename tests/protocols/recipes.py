"""The targets on the pages about services."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]
PAGES = [ROOT / "docs" / "services" / name for name in ("general.md", "others.md")]


def example(*swaps: tuple[str, str]) -> str:
    """Find the example in the documentation that contains the text `swaps[0][0]`.

    Each pair in `swaps` consists of a documented text and its replacement. Return the example with
    all replacements.
    """
    pages = "".join(page.read_text() for page in PAGES)
    (text,) = re.findall(rf"['`]([^'`\n]*{swaps[0][0]}[^'`\n]*)['`]", pages)
    assert isinstance(text, str)
    for documented, replacement in swaps:
        text = text.replace(documented, replacement)
    return text

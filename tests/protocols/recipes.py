"""The targets on the page about other services."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]
PAGE = ROOT / "docs" / "schemes" / "others.md"


def example(*swaps: tuple[str, str]) -> str:
    """Find the example in the documentation that contains the text `swaps[0][0]`.

    Each pair in `swaps` consists of a documented text and its replacement. Return the example with
    all replacements.
    """
    (text,) = re.findall(rf"['`]([^'`\n]*{swaps[0][0]}[^'`\n]*)['`]", PAGE.read_text())
    assert isinstance(text, str)
    for documented, replacement in swaps:
        text = text.replace(documented, replacement)
    return text

"""The commands of kubectl in `docs/schemes/kube.md`, each with the target next to it."""

import re
from pathlib import Path

_PAGE = Path(__file__).parents[3] / "docs" / "schemes" / "kube.md"
TRANSLATIONS = re.findall(
    r"^\| `(kubectl .+?)` \| `(kube://.+?)` \|", _PAGE.read_text(), re.MULTILINE
)
assert len(TRANSLATIONS) > 10

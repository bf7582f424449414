"""Build the documentation's site in `build/site`: `make site`.

The build fails if a link or an anchor is broken, or if the navigation lacks a page. `zensical.toml`
contains the settings, and `docs/.nav.yml` the navigation.
"""

import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
ZENSICAL = ROOT / ".venv/docs/bin/zensical"


def main(root: Path = ROOT) -> int:
    """Build the site of the project in `root`, and return the exit status."""
    status = subprocess.run([ZENSICAL, "build", "--strict", "--clean"], cwd=root).returncode
    if status != 0:
        return status
    missing = pages_without_entry(root)
    for page in missing:
        print(f"{page} is not in the navigation; add it to docs/.nav.yml", file=sys.stderr)
    return 1 if missing else 0


def pages_without_entry(root: Path) -> list[Path]:
    """Return the pages to which the navigation of the built site has no link."""
    site = root / "build/site"
    start = site / "index.html"
    links = re.findall(r'<a href="([^"#]*)" class="md-nav__link', start.read_text())
    reached = {start, *(site / link / "index.html" for link in links)}
    missing = []
    for page in sorted((root / "docs").rglob("*.md")):
        path = page.relative_to(root / "docs")
        folder = path.parent if path.stem in ("README", "index") else path.with_suffix("")
        if site / folder / "index.html" not in reached:
            missing.append(page.relative_to(root))
    return missing


if __name__ == "__main__":
    sys.exit(main())

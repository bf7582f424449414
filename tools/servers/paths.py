"""The folder that contains the downloaded servers and programs."""

import os
from pathlib import Path


def cache() -> Path:
    """Return the folder for files that take a long time to download or build.

    This is `$XDG_CACHE_HOME/service-precheck` or `~/.cache/service-precheck`.
    """
    base = os.environ.get("XDG_CACHE_HOME") or Path("~/.cache").expanduser()
    return Path(base) / "service-precheck"


def link(name: str, program: Path) -> None:
    """Make `cache()/bin/NAME` a link to this program."""
    path = cache() / "bin" / name
    if path.resolve() != program.resolve():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.unlink(missing_ok=True)
        path.symlink_to(os.path.relpath(program, path.parent))

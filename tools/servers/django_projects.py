"""Install `requirements/django-projects.txt` into `cache()`, unless it is already there."""

import hashlib
import subprocess
import sys
import tempfile
from pathlib import Path

from .paths import cache

REQUIREMENTS = Path(__file__).parents[2] / "requirements" / "django-projects.txt"


def folder() -> Path:
    """Return the folder for PYTHONPATH. Its name depends on the lock file and the interpreter."""
    digest = hashlib.sha256(REQUIREMENTS.read_bytes()).hexdigest()
    return cache() / f"django-projects-{sys.implementation.cache_tag}-{digest[:16]}"


def install() -> None:
    """Install the packages with pip. Raise CalledProcessError if this fails."""
    if folder().exists():
        return
    print("installing Wagtail and django CMS (takes some seconds)", flush=True)
    with tempfile.TemporaryDirectory(dir=cache()) as work:
        made = Path(work, "made")
        words = ["--quiet", "--no-deps", "--require-hashes", f"--requirement={REQUIREMENTS}"]
        pip = [sys.executable, "-m", "pip", "install"]
        subprocess.run([*pip, *words, f"--target={made}"], stdin=subprocess.DEVNULL, check=True)
        made.rename(folder())

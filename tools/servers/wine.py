"""Install Debian's Wine, and conda-forge's Python for Windows with the packages for the tests."""

import hashlib
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from packaging.markers import Marker

from . import debian
from .paths import cache

VERSION = "3.14.6"
PACKAGE = f"python={VERSION}=h53f6dd8_102_cp314"
# Newer wheels of cryptography need a library of Windows that Wine 8 lacks.
REQUIREMENTS = Path(__file__).parents[2] / "requirements/lowest.txt"
# Wine 8 aborts in these parts of Python. `shutil` and `platform` also work without them.
STARTUP = "import _winapi, sys; del _winapi.CopyFile2; sys.modules['_wmi'] = None\n"
_DIGEST = hashlib.sha256(REQUIREMENTS.read_bytes()).hexdigest()[:12]
FOLDER = cache() / f"windows-python-{VERSION}-{_DIGEST}"


def install() -> None:
    """Install what is missing. Raise CalledProcessError or OSError if that fails."""
    debian.install(("mariadb-server", "postgresql", "redis-server", "wine", "wine64"))
    if FOLDER.exists():
        return
    cache().mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=cache()) as work:
        made, requirements = Path(work, "made"), Path(work, "requirements.txt")
        words = ["create", "--quiet", "--yes", "--override-channels", "--channel=conda-forge"]
        words += ["--platform=win-64", f"--prefix={made}", PACKAGE]
        subprocess.run(["micromamba", *words], stdin=subprocess.DEVNULL, check=True)
        requirements.write_text(_for_windows(REQUIREMENTS.read_text()))
        words = ["install", "--quiet", "--no-deps", "--no-compile", f"--requirement={requirements}"]
        words += ["--platform=win_amd64", f"--python-version={VERSION}"]
        words += [f"--target={made}/Lib/site-packages", "--upgrade"]
        subprocess.run([sys.executable, "-m", "pip", *words], check=True)
        (made / "Lib/site-packages/sitecustomize.py").write_text(STARTUP)
        made.rename(FOLDER)


def _for_windows(requirements: str) -> str:
    """Decide each marker, because pip would evaluate it for this machine."""

    def decided(marker: re.Match[str]) -> str:
        windows = {"sys_platform": "win32", "python_full_version": VERSION}
        return "" if Marker(marker[1]).evaluate(windows) else " ; os_name == 'none'"

    return re.sub(r" ; (.*)(?= \\)", decided, requirements)

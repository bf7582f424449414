"""The measured programs: the gate in its image, and wait4x."""

import os
import subprocess
import sys
from functools import cached_property
from pathlib import Path

from packaging.version import Version

from tools.servers.paths import cache

from .launch import Failed

ROOT = Path(__file__).resolve().parents[1]

# The samples in bench/results have these names.
GATE, WAIT4X = "service-precheck", "wait4x"
# The gate without any target or option, and with its strictest target.
DEFAULT_GATE, STRICT_GATE = "default", "strict"
STRICT_WAIT4X, USUAL = f"{WAIT4X}, strict", "usual command"
RELEASES = "https://github.com/wait4x/wait4x/releases"
# Release 3.6 fails on a healthy PostgreSQL if the URL has the strict options.
OLDEST_WAIT4X = Version("3.7.3")


class Programs:
    """The paths of the programs. `versions` has the competitors that a measure has asked for.

    The files of the gate's image go to `folder`, where later measures find them.
    """

    def __init__(self, folder: Path) -> None:
        self.versions: dict[str, str] = {}
        self._root = folder / "image"

    @cached_property
    def gate(self) -> str:
        """The gate's path in the files of the default image, in the form that `Launcher` needs."""
        if not self._root.exists():
            _output(sys.executable, "-m", "image.root", str(self._root))
        return f"{self._root}/./precheck/bin/{GATE}"

    @cached_property
    def wait4x(self) -> str:
        """The path of wait4x. Raise `Failed` unless it is recent, and has all checkers."""
        program = os.path.abspath(os.environ.get("WAIT4X") or cache() / "wait4x-full")
        # A smaller build, such as Debian's, would report "not ready" for some services.
        if not os.access(program, os.X_OK) or "disabled" in _output(program, "--help"):
            raise Failed(f"{program} is not the full build of wait4x; get it from {RELEASES}")
        version = _output(program, "version").split()[1]
        if Version(version) < OLDEST_WAIT4X:
            raise Failed(f"{program} is wait4x {version}; get the newest one from {RELEASES}")
        self.versions[WAIT4X] = version
        return program


def _output(*words: str) -> str:
    return subprocess.check_output(words, cwd=ROOT, text=True, timeout=600)

"""Build our wheel, and download the locked wheels of its dependencies."""

import hashlib
import importlib.metadata
import io
import subprocess
import sys
import tempfile
import zipfile
from dataclasses import dataclass, field
from pathlib import Path

from .conda import PYTHON_VERSION
from .packages import CACHE, MACHINES, Failed
from .variants import Variant

PROJECT = Path(__file__).resolve().parent.parent
# Debian 13 has glibc 2.41. pip prefers the platforms that come first.
PLATFORMS = (*(f"manylinux_2_{minor}" for minor in range(41, 16, -1)), "manylinux2014")


@dataclass(frozen=True)
class Wheel:
    """The name and the content of a wheel file."""

    filename: str
    data: bytes = field(repr=False)

    @property
    def distribution(self) -> importlib.metadata.Distribution:
        """The wheel's metadata and entry points."""
        top = zipfile.Path(io.BytesIO(self.data))
        (folder,) = (path for path in top.iterdir() if path.name.endswith(".dist-info"))
        return importlib.metadata.PathDistribution(folder)

    def files(self) -> dict[str, bytes]:
        """Return the content of each file, by its path in the wheel."""
        with zipfile.ZipFile(io.BytesIO(self.data)) as archive:
            return {name: archive.read(name) for name in archive.namelist() if name[-1] != "/"}


def build() -> Wheel:
    """Return the wheel of this project."""
    with tempfile.TemporaryDirectory() as folder:
        _pip("wheel", "--no-build-isolation", f"--wheel-dir={folder}", str(PROJECT))
        (path,) = Path(folder).glob("*.whl")
        return Wheel(path.name, path.read_bytes())


def download(variant: Variant, architecture: str, *, offline: bool = False) -> list[Wheel]:
    """Return the wheels in the lock file. pip checks their hashes, even if they are cached."""
    lock_file = PROJECT / variant.lock_file
    lock_digest = hashlib.sha256(lock_file.read_bytes()).hexdigest()[:16]
    folder = CACHE / "wheels" / f"{architecture}-{PYTHON_VERSION}-{lock_digest}"
    _pip(
        "download",
        "--require-hashes",
        "--only-binary=:all:",
        f"--python-version={PYTHON_VERSION}",
        f"--requirement={lock_file}",
        f"--dest={folder}",
        *(f"--platform={platform}_{MACHINES[architecture]}" for platform in PLATFORMS),
        *(["--no-index", f"--find-links={folder}"] if offline else []),
    )
    return [Wheel(path.name, path.read_bytes()) for path in sorted(folder.glob("*.whl"))]


def _pip(subcommand: str, *arguments: str) -> None:
    command = [sys.executable, "-m", "pip", subcommand, "--quiet", "--no-deps", *arguments]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if result.returncode != 0:
        raise Failed(f"pip {subcommand}: {result.stderr.strip()}")

"""Download and unpack conda-forge's Python, and the one library that Debian 13 lacks for it.

    python -m image.conda    # lock the newest builds

Each line of the lock file has the SHA-256 of a package, and its path in the channel.
"""

# The fast tests and the job that publishes a release import this module without py-rattler.
# ruff: noqa: PLC0415

import asyncio
import contextlib
import hashlib
import json
import tempfile
from pathlib import Path

from .packages import CACHE, Failed

PYTHON_VERSION = "3.15"
LOCK_FILE = Path(__file__).parent.parent / "requirements/image-python.txt"
CHANNEL = "conda-forge"
# conda-forge's name for each of Debian's architectures.
PLATFORMS = {"amd64": "linux-64", "arm64": "linux-aarch64"}
# The suffix of the build excludes the Python without a global interpreter lock.
WANTED = (f"python {PYTHON_VERSION}.* *_cp{PYTHON_VERSION.replace('.', '')}", "libmpdec 4.*")


class Package:
    """An unpacked package. `path` is its path in the channel, and `folder` contains its files."""

    def __init__(self, path: str, sha256: str, folder: Path) -> None:
        self.path, self.sha256, self.folder = path, sha256, folder
        self.index = (folder / "info/index.json").read_bytes()
        fields: dict[str, str] = json.loads(self.index)
        self.name, self.version, self.build = fields["name"], fields["version"], fields["build"]
        self.platform, self.licence = fields["subdir"], fields["license"]


def locked(architecture: str) -> dict[str, Package]:
    """Return the locked packages for an architecture by name. Download them if necessary."""
    lines = (line.split() for line in LOCK_FILE.read_text().splitlines() if line[0] != "#")
    packages = (
        Package(path, sha256, _unpacked(path, sha256))
        for sha256, path in lines
        if path.startswith(f"{PLATFORMS[architecture]}/")
    )
    return {package.name: package for package in packages}


def _unpacked(path: str, sha256: str) -> Path:
    folder = CACHE / "conda" / sha256
    if folder.exists():
        return folder
    from rattler import Channel, Client
    from rattler.package_streaming import download_to_path, extract

    folder.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
        archive, files = Path(scratch, "package.conda"), Path(scratch, "files")
        try:
            asyncio.run(download_to_path(Client(), f"{Channel(CHANNEL).base_url}{path}", archive))
        except OSError as error:
            raise Failed(f"cannot download {path} from {CHANNEL}: {error}") from None
        if hashlib.sha256(archive.read_bytes()).hexdigest() != sha256:
            raise Failed(f"{path} has another hash than in {LOCK_FILE}")
        extract(archive, files)
        with contextlib.suppress(OSError):  # another build has created the folder in the meantime
            files.rename(folder)
    return folder


async def _newest(platform: str, wanted: str) -> str:
    """Return the lock file's line for the newest build of a package."""
    from rattler import Gateway, Subdir

    (builds,) = await Gateway().query([CHANNEL], [Subdir(platform)], [wanted], recursive=False)
    build = max(builds, key=lambda build: (build.version, build.build_number))
    assert build.sha256
    return f"{build.sha256.hex()}  {platform}/{build.file_name}\n"


def main() -> None:
    """Write the lock file."""
    lines = [asyncio.run(_newest(p, wanted)) for p in PLATFORMS.values() for wanted in WANTED]
    LOCK_FILE.write_text("".join(["# `python -m image.conda` writes this file.\n", *lines]))


if __name__ == "__main__":
    main()

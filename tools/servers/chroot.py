"""Install programs from other releases of Debian into separate root folders."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

from image.packages import sources, write_sources

from .paths import cache


class Root(NamedTuple):
    """A root folder. mmdebstrap's variant `extract` is quick, but runs no scripts of packages.

    Change the name when you change the rest, or machines keep their old folder.
    """

    name: str
    suite: str
    variant: str
    packages: tuple[str, ...]

    @property
    def folder(self) -> Path:
        """The folder. Run its programs with `chroot FOLDER PROGRAM`."""
        return cache() / self.name


SID = Root("sid", "sid", "apt", ("mysql-server", "valkey-server"))
MARIADB_11 = Root(
    "mariadb-11",
    "trixie",
    "extract",
    ("base-files", "coreutils", "dash", "grep", "mariadb-server", "sed"),
)
DOCKER = Root(
    "docker-engine",
    "trixie",
    "extract",
    (
        *("base-files", "coreutils", "dash", "iproute2", "mount"),
        *("docker-buildx", "docker-cli", "docker-compose", "docker.io"),
    ),
)
# Docker's tests import these as images.
OLDER = Root(
    "docker-older",
    "bookworm",
    "extract",
    ("busybox-static", "libjemalloc2", "musl", "postgresql-15", "python3", "redis-server"),
)
NEWER = Root("docker-newer", "sid", "extract", ("base-files", "busybox-static", "libssl3t64"))
# The tests have no registry with the Dockerfile's base. Debian 14 has the same version of Python.
BUILDER = Root("docker-python", "forky", "apt", ("ca-certificates", "python3-venv"))


def install(*roots: Root) -> None:
    """Create the root folders that are missing. Raise CalledProcessError if that fails."""
    for root in roots:
        if not root.folder.exists():
            _create(root)


def _create(root: Root) -> None:
    if os.geteuid() != 0 or not sources(root.suite) or not shutil.which("mmdebstrap"):
        print("not installed, because this needs root, Debian and mmdebstrap:", *root.packages)
        return
    print(f"installing from Debian {root.suite} (takes a minute):", *root.packages, flush=True)
    cache().mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=cache()) as work:
        partial = Path(work, "root")
        subprocess.run(
            [
                *("mmdebstrap", "--quiet", f"--variant={root.variant}"),
                f"--include={','.join(root.packages)}",
                # A local mirror may be out of date. Without this option, apt would refuse its
                # expired package list.
                '--aptopt=Acquire::Check-Valid-Until "false"',
                *(root.suite, str(partial)),
                *write_sources(Path(work), root.suite),
            ],
            stdin=subprocess.DEVNULL,
            check=True,
        )
        partial.rename(root.folder)

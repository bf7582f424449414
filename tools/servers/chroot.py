"""Install MySQL and Valkey, which only Debian's unstable suite has, into a separate root folder."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from . import apt
from .paths import cache

PACKAGES = ("mysql-server", "valkey-server")


def folder() -> Path:
    """Return the root folder. Run its programs with `chroot FOLDER PROGRAM`."""
    return cache() / "sid"


def install() -> None:
    """Create the root folder if it is missing. This takes a minute and 0.7 GB.

    Raise CalledProcessError if an installation fails.
    """
    if folder().exists():
        return
    source = apt.unstable_source()
    if os.geteuid() != 0 or source is None or not shutil.which("mmdebstrap"):
        print("not installed, because this needs root, Debian and mmdebstrap:", *PACKAGES)
        return
    print("installing from Debian's unstable suite (takes a minute):", *PACKAGES, flush=True)
    cache().mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=cache()) as work:
        sources = Path(work, "sid.sources")
        sources.write_text(source)
        root = Path(work, "root")
        subprocess.run(
            [
                *("mmdebstrap", "--quiet", "--variant=apt", f"--include={','.join(PACKAGES)}"),
                # A local mirror may be out of date. Without this option, apt would refuse its
                # expired package list.
                '--aptopt=Acquire::Check-Valid-Until "false"',
                *("sid", str(root), str(sources)),
            ],
            stdin=subprocess.DEVNULL,
            check=True,
        )
        root.rename(folder())

"""Download Debian's build of wait4x for the benchmark, and print the path of its program.

Only Debian's unstable suite has a package of it. We unpack the package into our cache and do not
install it. apt runs with its own folders, so it does not change the machine's configuration or
package lists.
"""

from __future__ import annotations

import subprocess
import sys
import tempfile
from pathlib import Path

from tools.servers import apt
from tools.servers.paths import cache


def fetch(folder: Path) -> Path:
    source = apt.source("sid")
    if source is None:
        sys.exit("this machine has no apt source for Debian, so it cannot download wait4x")
    with tempfile.TemporaryDirectory() as scratch:
        Path(scratch, "lists/partial").mkdir(parents=True)
        Path(scratch, "archives/partial").mkdir(parents=True)
        Path(scratch, "status").touch()
        Path(scratch, "sid.sources").write_text(source)
        options = {
            "Dir::State": scratch,
            "Dir::State::lists": f"{scratch}/lists",
            "Dir::State::status": f"{scratch}/status",
            "Dir::Cache": scratch,
            "Dir::Cache::archives": f"{scratch}/archives",
            "Dir::Etc::sourcelist": f"{scratch}/sid.sources",
            "Dir::Etc::sourceparts": "-",
            "Acquire::Check-Valid-Until": "false",
            "Acquire::Languages": "none",
            "APT::Sandbox::User": "",
        }
        command = ["apt-get", "-qq", *(f"-o{name}={value}" for name, value in options.items())]
        subprocess.run([*command, "update"], check=True)
        subprocess.run([*command, "download", "wait4x"], cwd=scratch, check=True)
        (package,) = Path(scratch).glob("wait4x_*.deb")
        version = package.name.split("_")[1]
        target = folder / version.replace("%3a", ":")
        subprocess.run(["dpkg", "-x", package, target], check=True)
    return target / "usr/bin/wait4x"


def program() -> Path:
    """Return the path of wait4x. If it is missing, download it."""
    folder = cache() / "wait4x"
    kept = sorted(folder.glob("*/usr/bin/wait4x"), key=lambda path: path.stat().st_mtime)
    folder.mkdir(parents=True, exist_ok=True)
    return kept[-1] if kept else fetch(folder)


if __name__ == "__main__":
    print(program())

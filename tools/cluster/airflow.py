"""The image of Airflow, which replaces `apache/airflow`, `postgres` and `redis` in the benchmark.

It adds the packages in `requirements/airflow.txt` to a Debian with Python, PostgreSQL and Redis.
The tests do not use it, so only `make bench SUITE=cluster` builds it.
"""

import hashlib
import io
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from tools.servers import debian

from . import images
from .settings import ROOT

NAME = "airflow:3.3.2"
PACKAGES = ("python-is-python3", "postgresql", "redis-server", "dumb-init")
# The users have the same IDs as in the public images.
COMMANDS = (
    "usermod --non-unique --uid 999 postgres",
    "useradd --uid 50000 --gid 0 --create-home airflow",
    "install --directory --owner airflow /opt/airflow",
    "rm -rf /var/lib/postgresql/* /var/cache/apt /var/lib/apt/lists",
)
REQUIREMENTS = ROOT / "requirements" / "airflow.txt"
LIBRARIES = "usr/local/lib/python3.11/dist-packages"
PATH = f"/{LIBRARIES}/bin:/usr/lib/postgresql/15/bin:{images.PATH}"
# Like the entry point of the public image, this script tries the database 20 times before it runs
# the command.
ENTRYPOINT = """#!/bin/sh
export AIRFLOW_HOME=/opt/airflow
left=${CONNECTION_CHECK_MAX_COUNT:-20}
while [ "$left" -gt 0 ] && ! output=$(airflow db check 2>&1); do
    printf .
    left=$((left - 1))
    [ "$left" -gt 0 ] || { echo "$output" && exit 1; }
    sleep 3
done
echo
exec "$@"
"""


def image() -> Path:
    """Return the image. If it is missing, build it.

    Raise CalledProcessError if an installation fails.
    """
    made = _path("airflow", NAME, _base().name, REQUIREMENTS.read_text(), PATH, ENTRYPOINT)
    if made.exists():
        return made
    print("building the image of Airflow (once, takes two minutes)", flush=True)
    # This Python has the same version and path as the image's. It chooses the wheels and compiles
    # them.
    debian.install(["python3"])
    layer = io.BytesIO()
    with tempfile.TemporaryDirectory() as work, tarfile.open(fileobj=layer, mode="w") as tar:
        subprocess.run(
            [
                *(sys.executable, "-m", "pip", "--python=/usr/bin/python3", "install", "--quiet"),
                *("--no-deps", "--require-hashes", "--only-binary=:all:"),
                *("--root-user-action=ignore", f"--target={work}/libraries"),
                f"--requirement={REQUIREMENTS}",
            ],
            check=True,
            umask=0o022,
        )
        tar.add(f"{work}/libraries", LIBRARIES)
        entry = tarfile.TarInfo("entrypoint")
        entry.size, entry.mode = len(ENTRYPOINT), 0o755
        tar.addfile(entry, io.BytesIO(ENTRYPOINT.encode()))
    command = ["/usr/bin/dumb-init", "--", "/entrypoint"]
    images.write(made, NAME, layer.getvalue(), command, search=PATH, base=_base())
    return made


def _base() -> Path:
    """Return the image with Debian's packages. If it is missing, build it."""
    made = _path("airflow-base", PACKAGES, COMMANDS, images.SUITE, images.EXCLUDED_PATHS)
    if not made.exists():
        print("building the base of Airflow's image (once, takes two minutes)", flush=True)
        images.write(made, "airflow-base:1", images.bootstrap(PACKAGES, COMMANDS), ["/bin/sh"])
    return made


def _path(name: str, *made_of: object) -> Path:
    stamp = hashlib.sha256(repr(made_of).encode()).hexdigest()[:16]
    return images.FOLDER / f"{name}-{stamp}.tar"

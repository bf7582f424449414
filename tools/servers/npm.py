"""Install the packages in `npm-packages` into `cache()`, unless they are already there.

After you change `package.json`, run this command in its folder:

    npm install --package-lock-only --omit-lockfile-registry-resolved
"""

import hashlib
import shutil
import subprocess
import tempfile
from pathlib import Path

from .paths import cache

REQUIREMENTS = Path(__file__).with_name("npm-packages")


def folder() -> Path:
    """Return the folder that contains `node_modules`. Its name depends on the lock file."""
    digest = hashlib.sha256((REQUIREMENTS / "package-lock.json").read_bytes()).hexdigest()
    return cache() / f"npm-{digest[:16]}"


def install() -> None:
    """Install the packages with conda-forge's Node.js. Raise CalledProcessError if this fails."""
    if folder().exists():
        return
    node, npm = cache() / "bin/node", cache() / "bin/npm"
    if not node.exists():
        print("not installed, because this needs Node.js from conda-forge: migration tools")
        return
    print("installing the migration tools for Node.js (takes half a minute)", flush=True)
    with tempfile.TemporaryDirectory(dir=cache()) as work:
        made = Path(work, "made")
        shutil.copytree(REQUIREMENTS, made)
        # Prisma's scripts would download its native engines from outside the registry.
        words = ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"]
        subprocess.run([node, npm, *words], cwd=made, stdin=subprocess.DEVNULL, check=True)
        made.rename(folder())

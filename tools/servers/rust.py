"""Build programs from their crates into `cache()/bin`, unless that version is already there."""

import shutil
import subprocess
import tempfile
from pathlib import Path

from .paths import cache, link

SQLX = "0.9.1"


def sqlx() -> None:
    """Build sqlx for PostgreSQL and MySQL. Raise CalledProcessError if this fails."""
    binary = cache() / "bin" / f"sqlx-{SQLX}"
    if not binary.exists():
        cargo = shutil.which("cargo")
        if not cargo:
            print("not installed, because this needs Rust: sqlx")
            return
        binary.parent.mkdir(parents=True, exist_ok=True)
        print(f"building sqlx {SQLX} (takes a few minutes)", flush=True)
        with tempfile.TemporaryDirectory(dir=cache()) as work:
            words = ["install", "--quiet", "--locked", "--debug", f"--root={work}"]
            words += ["--no-default-features", "--features=postgres,mysql", f"sqlx-cli@{SQLX}"]
            subprocess.run([cargo, *words], stdin=subprocess.DEVNULL, check=True)
            Path(work, "bin/sqlx").rename(binary)
    link("sqlx", binary)

"""The images of the other programs: the nslookup loop on Debian, and wait4x with its libraries."""

import hashlib
from pathlib import Path

from bench.competitors import DEBIAN, PORT, InstalledPrograms
from bench.launch import Failed
from tools.cluster import images

LOOP, WAIT4X, APPLICATION = "nslookup-loop:1", "wait4x:1", "application:1"
PACKAGES = ("bind9-dnsutils",)
# The arguments are the names to wait for.
SCRIPT = 'for name in "$@"; do until nslookup "$name"; do sleep 2; done; done'
NO_LISTS = "rm -rf /var/cache/apt /var/lib/apt/lists"


def loop() -> Path:
    """Return the image of the nslookup loop. If it is missing, build it, which takes a minute."""
    made_of = repr((PACKAGES, SCRIPT, NO_LISTS, images.SUITE, images.EXCLUDED_PATHS))
    stamp = hashlib.sha256(made_of.encode()).hexdigest()[:16]
    made = images.FOLDER / f"nslookup-loop-{stamp}.tar"
    if not made.exists():
        if not images.can_bootstrap():
            raise Failed(
                "building the image of the nslookup loop needs root, Debian and mmdebstrap"
            )
        print("building the image of the nslookup loop (once, takes a minute)", flush=True)
        root = images.bootstrap(PACKAGES, (NO_LISTS,))
        images.write(made, LOOP, root, ["/bin/sh", "-c", SCRIPT, "sh"])
    return made


def wait4x(installed: InstalledPrograms) -> Path:
    """Return an image that contains only Debian's wait4x and its shared libraries."""
    return images.archive(WAIT4X, _wait4x_files(installed), ["/wait4x"])


def application(installed: InstalledPrograms) -> Path:
    """Return an image with `echo`, wait4x and the folder `/precheck`."""
    files = _wait4x_files(installed) | {"bin/echo": (images.BUSYBOX.read_bytes(), 0o755)}
    root = Path(installed.image())
    for path in sorted(filter(Path.is_file, root.glob("precheck/**/*"))):
        files[str(path.relative_to(root))] = (path.read_bytes(), path.stat().st_mode)
    return images.archive(APPLICATION, files, ["/bin/echo"])


def _wait4x_files(installed: InstalledPrograms) -> dict[str, tuple[bytes, int]]:
    if DEBIAN not in installed.competitors:
        raise Failed(f"wait4x is missing: {installed.missing.get(DEBIAN)}")
    return wait4x_files(Path(installed.of(PORT)[DEBIAN]("x:1")[0]))


def wait4x_files(program: Path) -> dict[str, tuple[bytes, int]]:
    """Return wait4x and its shared libraries, as files for an image."""
    files = images.shared_libraries(program)
    files["wait4x"] = (program.read_bytes(), 0o755)
    return files

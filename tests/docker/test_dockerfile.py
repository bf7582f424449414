"""`docker build .` builds the same image as `make image`.

Instead of Docker, we use buildah, which needs no running service. mmdebstrap creates the base image
`debian:12` from the machine's package sources, so we need no registry.
"""

from __future__ import annotations

import hashlib
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from image import packages, wheels
from image.variants import Variant
from tests.bed.process import need, need_root
from tests.image.containers import Container, Image
from tools.servers.paths import cache

pytestmark = pytest.mark.timeout(600)

ROOT = Path(__file__).parents[2]
BASE = "docker.io/library/debian:12"


def run(*command: str | Path) -> None:
    done = subprocess.run(
        command, cwd=ROOT, stdin=subprocess.DEVNULL, capture_output=True, text=True
    )
    assert done.returncode == 0, f"{command}: {done.stdout[-3000:]}{done.stderr[-3000:]}"


def debian() -> Path:
    """Return the root folder of a small Debian 12 as a tar file.

    The tar file stays in the cache until the machine's apt configuration changes.
    """
    settings = packages.settings()
    sources = packages.sources()
    stamp = hashlib.sha256(repr((settings, sources)).encode()).hexdigest()[:16]
    made = cache() / f"debian-12-{stamp}.tar"
    if not made.exists():
        mmdebstrap = need("mmdebstrap", "mmdebstrap")
        cache().mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=cache()) as work:
            files = [Path(work, f"debian.{suffix}") for suffix in sources]
            for file, text in zip(files, sources.values(), strict=True):
                file.write_text(text)
            root = Path(work, "root.tar")
            config = Path(work, "apt.conf")
            config.write_text("\n".join(settings))
            options = ["--variant=apt", "--include=ca-certificates", f"--aptopt={config}"]
            run(mmdebstrap, *options, packages.SUITE, root, *files)
            # Only the owner may read this file. It contains the address of a proxy, which can
            # include a password.
            root.chmod(0o600)
            root.rename(made)
    return made


def pip_mounts(folder: Path, architecture: str) -> list[str]:
    """Return buildah's options that give pip its wheels, whatever index this machine uses."""
    download = [sys.executable, "-m", "pip", "download", f"--dest={folder}"]
    run(*download, "--requirement=requirements/build.txt")
    for wheel in wheels.download(Variant.FULL, architecture, offline=True):
        (folder / wheel.filename).write_bytes(wheel.data)
    (folder / "pip.conf").write_text("[global]\nno-index = true\nfind-links = /wheels\n")
    return [f"--volume={folder}:/wheels:ro", f"--volume={folder}/pip.conf:/etc/pip.conf:ro"]


@pytest.fixture(scope="module")
def expected(variant: Variant, own_image: Image, dist: Path) -> Image:
    """Return the image that `make image` has built."""
    return Image(dist / variant.folder, own_image.architecture)


@pytest.fixture(scope="module")
def built(variant: Variant, own_image: Image, tmp_path_factory: pytest.TempPathFactory) -> Image:
    """Return the image that the Dockerfile builds."""
    need_root("buildah's storage")
    folder = tmp_path_factory.mktemp("dockerfile")
    # podman does not accept long paths.
    with tempfile.TemporaryDirectory(prefix="buildah-") as short:
        storage = ["--root", str(folder / "root"), "--runroot", short, "--storage-driver", "vfs"]
        buildah = [need("buildah", "buildah"), *storage]
        run(need("podman", "podman"), *storage, "import", debian(), BASE)
        options = ["--isolation", "chroot", "--pull-never", "--manifest", "service-precheck"]
        options += pip_mounts(folder / "wheels", own_image.architecture)
        if variant is not Variant.DEFAULT:
            options += ["--build-arg", f"VARIANT={variant}"]
        run(*buildah, "build", *options, ROOT)
        run(*buildah, "manifest", "push", "--all", "service-precheck", f"oci:{folder / 'image'}")
        run(*buildah, "rmi", "--all", "--force")
    return Image(folder / "image", own_image.architecture)


def test_has_the_same_files(
    built: Image, expected: Image, variant: Variant, tmp_path: Path
) -> None:
    """The paths, contents, links and modes of all files are the same as with `make image`."""

    def debian_packages(image: Image) -> dict[str, bytes]:
        files = image.files().items()
        return {name: data for name, data in files if name.startswith("var/lib/dpkg/status.d/")}

    if debian_packages(built) != debian_packages(expected):
        # Debian has released new packages since `make image` ran, so build the image again.
        run(sys.executable, "-m", "image.build", "--output", tmp_path)
        expected = Image(tmp_path / variant.folder, expected.architecture)
    theirs, ours = built.files(), expected.files()
    assert theirs.keys() == ours.keys()
    assert [name for name, data in ours.items() if theirs[name] != data] == []

    def about(image: Image) -> dict[str, tuple[int, int, int, str]]:
        return {
            name.rstrip("/"): (entry.uid, entry.gid, entry.mode & 0o7777, entry.linkname)
            for name, entry in image.entries().items()
        }

    assert about(built) == about(expected)


def test_has_the_same_settings(built: Image, expected: Image) -> None:
    """The entry point, user, environment and labels are the same as with `make image`."""
    theirs, ours = built.config["config"], expected.config["config"]
    assert theirs["Labels"].pop("io.buildah.version")
    assert theirs == ours


def test_runs_the_gate(built: Image, tmp_path: Path) -> None:
    """The gate runs in a container of this image, and opens if its target is ready."""
    (tmp_path / "root").mkdir()
    root = built.unpack(tmp_path / "root")
    with Container(built, root, tmp_path, "file:///usr/bin/precheck") as container:
        finished = container.wait()
    assert finished.status == 0, finished

"""Docker builds, loads and pulls the images of `make image`. This engine has containerd's store."""

import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.docker.engine import HERE, Engine, running_engine
from harness.guides import ROOT
from harness.netns import inside
from harness.process import need
from harness.registry import oci_registry
from image import conda, packages, release, wheels
from image.variants import Variant
from tests.image.containers import Image
from tools.servers import chroot

pytestmark = pytest.mark.timeout(600)

BASE = f"""
FROM {chroot.BUILDER.name}
RUN rm /etc/apt/sources.list.d/* && echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/quick
COPY debian.* /etc/apt/sources.list.d/
COPY apt.conf /etc/apt/
COPY *.whl /wheels/
COPY conda /root/.cache/service-precheck/conda/
ENV PIP_NO_INDEX=1 PIP_FIND_LINKS=/wheels
"""


@pytest.fixture(scope="module")
def engine(own_image: Image) -> Iterator[Engine]:
    """Return an engine with a base for the builder, which gets its packages like this machine."""
    with running_engine("--config-file", HERE / "containerd-store.json") as engine:
        folder = engine.folder()
        (folder / "Dockerfile").write_text(BASE)
        (folder / "apt.conf").write_text("\n".join(packages.settings()))
        packages.write_sources(folder)
        python("pip", "download", f"--dest={folder}", "--requirement=requirements/build.txt")
        for wheel in wheels.download(Variant.FULL, own_image.architecture, offline=True):
            (folder / wheel.filename).write_bytes(wheel.data)
        for package in conda.locked(own_image.architecture).values():
            shutil.copytree(package.folder, folder / "conda" / package.sha256, symlinks=True)
        engine.import_root(chroot.BUILDER)
        engine.docker("build", "--network=none", "--tag=python:3.14-slim-trixie", folder)
        yield engine


def python(*words: str | Path) -> None:
    subprocess.run([sys.executable, "-m", *words], cwd=ROOT, check=True)


@pytest.mark.parametrize("variant", Variant)
def test_builds_the_same_image(
    engine: Engine, variant: Variant, own_image: Image, dist: Path, tmp_path: Path
) -> None:
    """The files with their links and modes, and all settings, are the same as with `make image`."""
    layout = engine.folder()
    options = ["--network=host", "--provenance=true", f"--output=type=oci,tar=false,dest={layout}"]
    if variant is not Variant.DEFAULT:
        options.append(f"--build-arg=VARIANT={variant}")
    with engine.online():
        engine.docker("build", *options, ROOT)
    built = Image(layout, own_image.architecture)
    expected = Image(dist / variant.folder, own_image.architecture)
    if debian_packages(built) != debian_packages(expected):
        # Debian has released new packages since `make image` ran.
        python("image.build", "--output", tmp_path)
        expected = Image(tmp_path / variant.folder, own_image.architecture)
    assert attributes(built) == attributes(expected)
    theirs = built.files()
    assert [name for name, data in expected.files().items() if theirs[name] != data] == []
    assert built.config["config"] == expected.config["config"]


def test_loads_the_archive(engine: Engine, dist: Path) -> None:
    """containerd's store accepts the archive. The other modules use the classic store."""
    assert "io.containerd.snapshotter" in engine.docker("info")
    engine.load(dist / Variant.DEFAULT.archive, "service-precheck")
    assert "ready" in engine.docker("run", "--network=none", "service-precheck", "localhost")


def test_pulls_each_tag_of_a_release(engine: Engine, dist: Path, tmp_path: Path) -> None:
    """After a release to a real registry, each of the six tags has the tested digest, and runs."""
    need("skopeo", "skopeo")
    tags = {
        Variant.DEFAULT: ("1.2.3", "1.2", "latest"),
        Variant.FULL: ("1.2.3-full", "1.2-full", "full"),
    }

    def push_and_pull() -> None:
        with oci_registry(tmp_path) as address:
            image = f"{address}/owner/service-precheck"
            release.publish(image, "1.2.3", sign=print)
            for variant in Variant:
                index = json.loads((dist / variant.folder / "index.json").read_text())
                for tag in tags[variant]:
                    name = f"{image}:{tag}"
                    assert index["manifests"][0]["digest"] in engine.docker("pull", name)
                    assert "ready" in engine.docker("run", "--network=none", name, "localhost")

    inside(f"/proc/{engine.init}/ns/net", push_and_pull)


def debian_packages(image: Image) -> dict[str, bytes]:
    files = image.files().items()
    return {name: data for name, data in files if name.startswith("var/lib/dpkg/status.d/")}


def attributes(image: Image) -> dict[str, tuple[int, int, int, str]]:
    return {
        name.rstrip("/"): (entry.uid, entry.gid, entry.mode & 0o7777, entry.linkname)
        for name, entry in image.entries().items()
    }

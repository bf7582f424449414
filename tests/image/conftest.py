"""Fixtures for the tests of the image, which `make image` builds."""

import os
import platform
from pathlib import Path

import pytest

from image.variants import Variant
from tests.image.containers import Image

ROOT = Path(__file__).parents[2]
# Set PRECHECK_TEST_DIST to test an image in another folder.
DIST = Path(os.environ.get("PRECHECK_TEST_DIST", ROOT / "dist"))
MACHINES = {"x86_64": "amd64", "aarch64": "arm64"}


@pytest.fixture(scope="session")
def dist() -> Path:
    if not (DIST / "image/index.json").exists():
        pytest.fail(f"{DIST} does not contain an image; build it with `make image`")
    return DIST


@pytest.fixture(scope="session", params=Variant)
def variant(request: pytest.FixtureRequest) -> Variant:
    return Variant(request.param)


@pytest.fixture(scope="session", params=["amd64", "arm64"])
def image(request: pytest.FixtureRequest, dist: Path, variant: Variant) -> Image:
    return Image(dist / variant.folder, request.param)


@pytest.fixture(scope="session")
def own_image(dist: Path) -> Image:
    machine = platform.machine()
    if machine not in MACHINES:
        pytest.skip(f"needs amd64 or arm64, and this machine is {machine}")
    return Image(dist / "image", MACHINES[machine])


@pytest.fixture(scope="session")
def full_image(dist: Path, own_image: Image) -> Image:
    return Image(dist / Variant.FULL.folder, own_image.architecture)


@pytest.fixture(scope="session")
def root(own_image: Image, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return unpack_for_all_users(own_image, tmp_path_factory.mktemp("root"))


@pytest.fixture(scope="session")
def full_root(full_image: Image, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return unpack_for_all_users(full_image, tmp_path_factory.mktemp("root"))


def unpack_for_all_users(image: Image, folder: Path) -> Path:
    for path in (image.unpack(folder), *folder.parents):
        if path != Path("/tmp") and path.stat().st_uid == os.geteuid():
            path.chmod(path.stat().st_mode | 0o555)
    return folder

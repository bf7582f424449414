"""The gate rejects a path in the application's image that it cannot use, before it waits.

A folder replaces the image here. The suite `cluster` uses real images, and other users.
"""

import sys
from pathlib import Path

import pytest

from service_precheck.core.errors import InvalidInput, UsageError
from service_precheck.reading import parse, parse_all, with_files
from service_precheck.targets import app_image
from tests.migrations.folders import ids

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="pods do not run on Windows")

DIR = "postgresql://app@db/shop#migration-dir="
FORMS = [
    f"{DIR}PATH",
    "auto#file=PATH",
    "https://api#ca=PATH",
    "https://api#header-file=X-Key=PATH",
    "any(db, redis://cache#password-file=PATH)",
]
FILE_TARGETS = ["file://PATH", "file://PATH#absent"]


@pytest.fixture
def image(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The mount, with one migration in `/app/sql`."""
    folder = tmp_path / "app-image"
    (folder / "app/sql").mkdir(parents=True)
    (folder / "app/sql/V1__products.sql").touch()
    monkeypatch.setattr(app_image, "APP_IMAGE", str(folder))
    return folder


def check_paths(form: str, path: Path | str) -> None:
    """Check the paths in a target, but read no settings."""
    with_files(parse(form.replace("PATH", str(path))))


def error_in(form: str, path: Path | str) -> InvalidInput:
    with pytest.raises(UsageError) as raised:
        parse_all([(form.replace("PATH", str(path)), "")])
    (error,) = raised.value.errors
    return error


@pytest.mark.parametrize("form", FORMS + FILE_TARGETS)
def test_no_mount(image: Path, form: str) -> None:
    """Otherwise, `auto` would skip its file, and `#absent` would be ready without evidence."""
    image.rename(image.with_name("gone"))
    error = error_in(form, image / "app/sql")
    assert "is not mounted" in error.problem
    assert "image volumes" in error.correction


@pytest.mark.parametrize("form", FORMS)
def test_a_missing_file(image: Path, form: str) -> None:
    """It will never arrive."""
    assert "No such file" in error_in(form, image / "app/typo").problem


@pytest.mark.parametrize("form", FORMS[1:] + FILE_TARGETS)
def test_other_files_may_arrive(image: Path, form: str) -> None:
    """A path that only starts like the mount is not in it."""
    check_paths(form, f"{image}s/key")


@pytest.mark.parametrize("form", FORMS + FILE_TARGETS)
def test_links(image: Path, tmp_path: Path, form: str) -> None:
    """A relative link works. An absolute one would lead to the gate's own file."""
    (image / "relative").symlink_to("app")
    check_paths(form, image / "relative/sql")
    (tmp_path / "sql").mkdir()
    (image / "absolute").symlink_to(tmp_path)
    error = error_in(form, image / "absolute/sql")
    assert "absolute symbolic link" in error.problem
    assert error.correction.endswith(f"name {image}{tmp_path}/sql")


@pytest.mark.parametrize("pattern", ["app/sql", "app/sql/*"])
def test_a_link_below_the_folder(image: Path, pattern: str) -> None:
    """The gate follows it within the image, and waits for the migrations there."""
    (image / "store").mkdir()
    (image / "store/V7__notes.sql").touch()
    (image / "current").symlink_to("/store")
    (image / "app/sql/more").symlink_to("/current")
    assert "7" in ids(image / pattern)


def test_links_that_hide_nothing(image: Path) -> None:
    """The name of a file is enough, and a link to a volume has nothing in the image."""
    (image / "V2.sql").touch()
    (image / "app/sql/V2__notes.sql").symlink_to("/V2.sql")
    (image / "app/uploads").symlink_to("/volume/uploads")
    check_paths(f"{DIR}PATH", image / "app/*")


def test_a_link_beside_the_matching_folders(image: Path) -> None:
    """It matters only if the rest of the pattern matches below its destination."""
    (image / "data").mkdir()
    (image / "media").symlink_to("/data")
    (image / "loop").symlink_to("loop")
    check_paths(f"{DIR}PATH", image / "*/sql")
    (image / "data/sql").mkdir()
    (image / "data/sql/V7__notes.sql").touch()
    assert "7" in ids(image / "*/sql")


@pytest.mark.parametrize(
    ("folder", "advice"),
    [
        ("/no/sql", "write #migration-dir=/app-image/no/sql"),
        ("/no/*/sql", "=/app-image/no/*/sql"),
        ("/no*/sql", "=/app-image/no*/sql"),
        ("no/sql", "absolute path"),
    ],
)
def test_a_folder_without_the_prefix(
    monkeypatch: pytest.MonkeyPatch, folder: str, advice: str
) -> None:
    """Only a pod can have the mount."""
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    assert "/app-image" not in error_in(f"{DIR}PATH", folder).correction
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
    assert advice in error_in(f"{DIR}PATH", folder).correction

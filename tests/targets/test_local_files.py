"""The advice for a path without a scheme, if the path is on this machine."""

import socket
from pathlib import Path

import pytest

from harness.process import call
from service_precheck.core.errors import UsageError
from service_precheck.reading import parse


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Work in a folder with some files."""
    monkeypatch.chdir(tmp_path)
    for name in ("dist/main.js", "dist/80", "job/done"):
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).touch()


def advice_for(target: str) -> str:
    done = call("check", target)
    assert done.status == 2
    return done.stderr.partition("; write ")[2].strip()


@pytest.mark.parametrize("path", ["dist/main.js", "./dist/main.js", "dist/80", "job/done"])
def test_an_existing_file(path: str) -> None:
    """The advice is a target that finds the file, even if the path resembles another target."""
    target = advice_for(path)
    assert target.startswith("file:///")
    assert call("check", target).status == 0


def test_a_file_in_a_group() -> None:
    """The advice is for the member."""
    assert advice_for("any(dist/main.js, db:5432)") == f"file://{Path.cwd()}/dist/main.js"


def test_an_existing_socket() -> None:
    """A socket needs another scheme, whatever its name is."""
    with socket.socket(socket.AF_UNIX) as server:
        server.bind("dist/control")
        assert advice_for("dist/control") == f"unix://{Path.cwd()}/dist/control"


def test_a_missing_file() -> None:
    """If its folder exists, the advice shows both readings."""
    assert advice_for("api/health") == "http://api/health"
    assert advice_for("dist/health").startswith("http://dist/health; for a file, write file://")


def test_a_target_for_another_machine() -> None:
    """Local files do not count if the parser must not read any, as for the gates in manifests."""
    with pytest.raises(UsageError, match="write http://dist/main"):
        parse("dist/main.js")

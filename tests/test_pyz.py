"""The single file that `make pyz` builds, and the files for krew."""

from __future__ import annotations

import ast
import hashlib
import os
import re
import sys
import tarfile
import zipfile
from pathlib import Path

import pytest
import yaml

from image import krew, pyz
from service_precheck.cli import precheck
from service_precheck.cli.gate import VERSION
from tests.bed.process import Finished, run
from tests.bed.sockets import Server, hang
from tests.test_imports import interpreters

CYCLE = pyz.ROOT / "tests/stack/stacks/33-two-wait-for-each-other"


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return pyz.build(tmp_path_factory.mktemp("dist"))


def bare(file: Path, *arguments: str, python: str = sys.executable, first: str = "") -> Finished:
    """Run the file without any installed package. `first` is Python code that runs before it."""
    if not first:
        return run(*arguments, command=[python, "-IS", str(file)])
    script = f"import runpy, sys\n{first}\nrunpy.run_path({str(file)!r}, run_name='__main__')"
    return run(*arguments, command=[python, "-IS", "-c", script])


@pytest.mark.parametrize("version", sorted(interpreters()))
def test_it_runs_with_every_python(file: Path, version: str) -> None:
    """The file contains all that the gate and `lint` need, even PyYAML."""
    python = interpreters()[version]
    done = bare(file, "lint", str(CYCLE), python=python)
    assert (done.status, done.stderr) == (1, "")
    assert "wait for each other" in done.stdout
    with Server(hang) as server:
        assert bare(file, server.address, python=python).status == 0


@pytest.mark.parametrize("verb", precheck.VERBS)
def test_it_has_every_verb(file: Path, verb: str) -> None:
    """Each verb loads from the archive."""
    done = bare(file, verb, "--help")
    assert (done.status, done.stderr) == (0, "")


def test_the_demo_finds_the_gate(file: Path) -> None:
    """The demo starts a second process, which also loads the gate from the archive."""
    done = bare(file, "demo", "--duration", "1s")
    assert done.status == 0, done.stderr


def test_it_compiles_each_module_once(file: Path) -> None:
    """Compiling takes most of the start time, and Python's own importer does it twice."""
    log = (
        "sys.addaudithook(lambda name, more: name == 'compile' and print(more[1], file=sys.stderr))"
    )
    done = bare(file, "lint", str(CYCLE), first=log)
    compiled = [line for line in done.stderr.splitlines() if "/service_precheck/" in line]
    assert len(compiled) == len(set(compiled)) > 10


def test_an_old_python_gets_a_clear_error(file: Path) -> None:
    """The start has only syntax that old versions know, and checks the version first."""
    ast.parse(pyz.contents()["__main__.py"], feature_version=(3, 7))
    done = bare(file, "--version", first="sys.hexversion = 0x030906F0")
    assert done.status == 2
    assert done.stderr.startswith("precheck: this needs Python 3.11 or later, but ")


def test_it_is_reproducible(file: Path, tmp_path: Path) -> None:
    """The file depends neither on the time, nor on the Python or the zlib that builds it."""
    assert pyz.build(tmp_path).read_bytes() == file.read_bytes()
    with zipfile.ZipFile(file) as archive:
        entries = archive.infolist()
    assert {(one.date_time[0], one.compress_type) for one in entries} == {
        (1980, zipfile.ZIP_STORED)
    }
    others = [one.filename for one in entries if not one.filename.endswith(".py")]
    assert others == ["LICENSE", "yaml/LICENSE"]


def test_the_manifest_follows_the_rules_of_krew(file: Path) -> None:
    """krew validates these fields (`internal/index/validation` in its repository)."""
    archive, path = krew.write(file.parent, VERSION, "https://git.example/project")
    manifest = yaml.safe_load(path.read_text())
    assert manifest["apiVersion"] == "krew.googlecontainertools.github.com/v1alpha2"
    assert manifest["kind"] == "Plugin"
    assert path.name == f"{manifest['metadata']['name']}.yaml" == "precheck.yaml"
    spec = manifest["spec"]
    assert re.fullmatch(r"v\d+\.\d+\.\d+(-[\w.]+)?", spec["version"])
    assert re.fullmatch(r".{1,50}", spec["shortDescription"])
    (platform,) = spec["platforms"]
    (selector,) = platform["selector"]["matchExpressions"]
    assert selector == {"key": "os", "operator": "In", "values": ["darwin", "linux"]}
    assert platform["uri"].endswith(f"/{spec['version']}/{archive.name}")
    assert platform["sha256"] == hashlib.sha256(archive.read_bytes()).hexdigest()


def test_the_archive_works_as_krew_installs_it(file: Path, tmp_path: Path) -> None:
    """krew requires a licence, and accepts only plain files. It creates a link to the program."""
    archive, path = krew.write(file.parent, VERSION, "https://git.example/project")
    program = yaml.safe_load(path.read_text())["spec"]["platforms"][0]["bin"]
    with tarfile.open(archive) as tar:
        assert [(one.name, one.isfile(), one.mtime) for one in tar] == [
            (program, True, 0),
            ("LICENSE", True, 0),
        ]
    assert run("-xf", str(archive), "-C", str(tmp_path), command=["tar"]).status == 0
    (tmp_path / "link").symlink_to(program)
    env = {"PATH": f"{Path(sys.executable).parent}:{os.defpath}"}
    done = run("--version", command=[str(tmp_path / "link")], env=env)
    assert done.stdout == f"precheck {VERSION}\n"

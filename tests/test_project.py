"""The project's own files: pinned dependencies, make targets, licence, built package and the CI
script."""

import ast
import importlib
import inspect
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tomllib
import zipfile
from email.parser import Parser
from itertools import chain
from pathlib import Path

import pytest
from packaging.version import Version

from harness.suites import Suite

ROOT = Path(__file__).resolve().parent.parent
SETTINGS = tomllib.loads((ROOT / "pyproject.toml").read_text())
PROJECT, GROUPS = SETTINGS["project"], SETTINGS["dependency-groups"]
EXTRAS = PROJECT["optional-dependencies"]


def canonical(requirement: str) -> str:
    name = re.split(r"[ =<>!;\[]", requirement, maxsplit=1)[0]
    return re.sub(r"[-_.]+", "-", name).lower()


def locked(name: str = "dev") -> dict[str, str]:
    """Return the entries of a lock file, with their hashes. The keys are the packages' names."""
    text = (ROOT / f"requirements/{name}.txt").read_text().replace("\\\n", " ")
    lines = [
        line for line in text.splitlines() if line.strip() and not line.lstrip().startswith("#")
    ]
    return {canonical(line): line for line in lines}


def test_lock_pins_every_entry_with_hashes() -> None:
    """Each entry in `dev.txt` has an exact version and at least one SHA-256 hash, and nothing
    else."""
    entries = locked()
    assert entries
    for name, line in entries.items():
        pinned = re.fullmatch(
            r"[\w.-]+==[\w.!+-]+( ; [^\\]+?)?((\s+--hash=sha256:[0-9a-f]{64})+)\s*", line
        )
        assert pinned, f"{name}: {line[:120]}"


@pytest.mark.parametrize("group", ["test", "dev", "build", "docs", "fuzz"])
def test_lock_contains_all_requirements(group: str) -> None:
    """The lock file of a dependency group has an entry for each package in the group.

    If this test fails, run `make lock`.
    """
    required = {canonical(entry) for entry in GROUPS[group] if isinstance(entry, str)}
    assert required - {PROJECT["name"]} <= locked(group).keys()


def test_images_have_the_extra_cli() -> None:
    """Both images and the action install these lock files, so they have all subcommands."""
    for name in ("image", "image-full"):
        assert set(map(canonical, EXTRAS["cli"])) <= locked(name).keys()


def test_requirements_name_no_registry() -> None:
    """The requirements do not say where packages come from, because that is up to pip's own
    settings."""
    for file in (ROOT / "requirements").iterdir():
        text = file.read_text()
        for option in ("://", "index-url", "find-links", "trusted-host", "--index", "git+", " @ "):
            assert option not in text, f"{file.name} contains {option}"


def test_npm_lock_names_no_registry() -> None:
    """npm's lock file has hashes, but no addresses, so it works with any mirror."""
    text = (ROOT / "tools/servers/npm-packages/package-lock.json").read_text()
    assert '"integrity"' in text
    assert '"resolved"' not in text


def make(*arguments: str) -> subprocess.CompletedProcess[str]:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("MAKE")}
    return subprocess.run(
        ["make", *arguments], cwd=ROOT, env=environment, capture_output=True, text=True, timeout=50
    )


def listed_targets() -> list[str]:
    listing = make()
    assert listing.returncode == 0, listing.stderr
    return [line.split()[0] for line in listing.stdout.splitlines() if line.startswith(" ")]


@pytest.mark.slow
def test_help_starts_with_the_targets_for_contributors() -> None:
    """`make` without arguments first lists the targets in the table of CONTRIBUTING.md."""
    in_table = re.findall(r"^\| `make (\S+)`", (ROOT / "CONTRIBUTING.md").read_text(), re.MULTILINE)
    assert listed_targets()[:5] == in_table


@pytest.mark.slow
def test_all_runs_each_suite() -> None:
    """`make test-all` runs the checks, and the commands of each suite."""
    everything = make("--dry-run", "test-all").stdout
    assert "mypy" in everything
    for suite in (*Suite, "lowest", "newest"):
        command = make("--dry-run", "test", f"SUITE={suite}").stdout.partition("-m pytest")[2]
        assert command
        assert command in everything


@pytest.mark.slow
def test_an_unknown_suite_is_an_error() -> None:
    """A misspelled suite does not pass without running a test."""
    done = make("test", "SUITE=clutser")
    assert done.returncode == 2
    assert "use one of: fast slow" in done.stderr


@pytest.mark.slow
def test_listed_targets_exist() -> None:
    """Each target that `make` lists exists."""
    targets = listed_targets()
    # Even a dry run executes recipes that call make again. Our Makefile has no such recipe.
    dry = make("--dry-run", f"PYTHON={sys.executable}", *targets)
    assert dry.returncode == 0, dry.stderr


def test_licence_file_matches_the_metadata() -> None:
    """pyproject.toml declares the MIT licence, and the licence file contains its text."""
    assert PROJECT["license"] == "MIT"
    assert PROJECT["license-files"] == ["LICENSE"]
    text = (ROOT / "LICENSE").read_text()
    assert text.startswith("MIT License\n")
    assert "The service-precheck authors" in text
    assert "Permission is hereby granted, free of charge" in text


def test_dependencies_have_tested_lower_bounds() -> None:
    """Each dependency has only a lower bound, and the suite `lowest` uses exactly that version."""
    lowest = locked("lowest")
    for requirement in chain(PROJECT["dependencies"], *EXTRAS.values()):
        name, bound = requirement.split(" >=")
        pinned = lowest[canonical(name)].split()[0].partition("==")[2]
        assert Version(pinned) == Version(bound), name


@pytest.mark.slow
def test_every_test_has_a_docstring() -> None:
    """Each test function starts with a docstring."""
    functions = [
        (file, node)
        for file in sorted((ROOT / "tests").rglob("test_*.py"))
        for node in ast.parse(file.read_text()).body
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
        if node.name.startswith("test_")
    ]
    assert functions
    silent = [
        f"{file.relative_to(ROOT)}:{node.lineno} {node.name}"
        for file, node in functions
        if not ast.get_docstring(node)
    ]
    assert silent == [], "start each of these tests with a docstring that states its claim"


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Build the wheel and the source archive from a copy of the project.

    Return the folder with both.
    """
    built = tmp_path_factory.mktemp("built")
    copy = built / "source"
    copy.mkdir()
    for name in ("pyproject.toml", "LICENSE", "README.md"):
        if (ROOT / name).exists():
            shutil.copy(ROOT / name, copy)
    shutil.copytree(
        ROOT / "src", copy / "src", ignore=shutil.ignore_patterns("__pycache__", "*.egg-info")
    )
    build = subprocess.run(
        [sys.executable, "-m", "build", "--no-isolation", "--outdir", built, copy],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    assert build.returncode == 0, build.stdout
    return built


@pytest.mark.slow
def test_wheel_contains_only_the_package(built: Path) -> None:
    """The wheel contains all files of the package and its metadata, and nothing else."""
    (wheel,) = built.glob("*.whl")
    assert wheel.name == f"service_precheck-{PROJECT['version']}-py3-none-any.whl"
    metadata = f"service_precheck-{PROJECT['version']}.dist-info"
    names = set(zipfile.ZipFile(wheel).namelist())
    package = built / "source/src/service_precheck"
    assert {name for name in names if not name.startswith(f"{metadata}/")} == {
        f"service_precheck/{file.relative_to(package)}"
        for file in package.rglob("*")
        if file.is_file() and "__pycache__" not in file.parts
    }
    assert "service_precheck/py.typed" in names
    assert f"{metadata}/licenses/LICENSE" in names


@pytest.mark.slow
def test_wheel_metadata_matches_the_project(built: Path) -> None:
    """The metadata has the right name, licence, Python version, dependencies and commands."""
    (wheel,) = built.glob("*.whl")
    metadata = f"service_precheck-{PROJECT['version']}.dist-info"
    with zipfile.ZipFile(wheel) as archive:
        fields = Parser().parsestr(archive.read(f"{metadata}/METADATA").decode())
        entry_points = archive.read(f"{metadata}/entry_points.txt").decode()
    assert fields["Name"] == "service-precheck"
    assert fields["License-Expression"] == "MIT"
    assert fields["Requires-Python"] == ">=3.14"
    optional = [f'{line} ; extra == "{extra}"' for extra in EXTRAS for line in EXTRAS[extra]]
    assert fields.get_all("Requires-Dist") == PROJECT["dependencies"] + optional
    assert "service-precheck=service_precheck.cli.start:main" in entry_points.replace(" ", "")
    for name in ("precheck", "kubectl-precheck"):
        assert f"\n{name}=service_precheck.cli.precheck:main" in entry_points.replace(" ", "")


@pytest.mark.slow
def test_package_has_a_description(built: Path) -> None:
    """Both files pass twine's strict check, which fails without a description."""
    files = built.glob("service_precheck-*")
    subprocess.run([sys.executable, "-m", "twine", "check", "--strict", *files], check=True)


@pytest.mark.slow
def test_source_archive_is_complete(built: Path) -> None:
    """The source archive contains the package, its metadata and its licence."""
    (archive,) = built.glob("*.tar.gz")
    stem = f"service_precheck-{PROJECT['version']}"
    with tarfile.open(archive) as opened:
        names = set(opened.getnames())
    for name in ("pyproject.toml", "LICENSE", "PKG-INFO", "src/service_precheck/py.typed"):
        assert f"{stem}/{name}" in names


# Replaces make. In the target or suite $TARGET, one of two real tests fails $FAILURES times.
MAKE = """#!/bin/sh
[ "$1 $2" = "test SUITE=$TARGET" ] || [ "$1" = "$TARGET" -a "$2" = "${2#SUITE=}" ] || exit 0
[ "$FAILURES" ] || exit 2
"$PYTHON" -m pytest -p xdist ${3#ARGS=} || { echo "make: Error $?"; exit 2; }
"""
SUITE = """
import os, pathlib, pytest

@pytest.mark.smoke
@pytest.mark.parametrize("name", ["steady", "flaky"])
def test(name):
    with open("runs", "a") as runs:
        print(name, file=runs)
    tries = pathlib.Path("runs").read_text().count("flaky")
    assert name == "steady" or tries > int(os.environ["FAILURES"])
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("target", "failures", "runs", "passes"),
    [
        ("none", "", "", True),
        ("check", "", "", False),
        ("slow", "", "", False),
        ("test", "1", "steady flaky", False),
        ("slow", "1", "steady flaky flaky", True),
        ("slow", "2", "steady flaky flaky", False),
        ("image", "2", "steady flaky flaky", False),
        ("cluster", "1", "steady flaky flaky", True),
        ("cluster", "2", "steady flaky flaky", False),
    ],
)
def test_ci_repeats_failed_tests_alone(
    tmp_path: Path, target: str, failures: str, runs: str, passes: bool
) -> None:
    """`.ci/run` repeats and names a failed test of a slower suite. Other failures end the run."""
    shutil.copytree(ROOT / ".ci", tmp_path / ".ci")
    (tmp_path / "make").write_text(MAKE)
    (tmp_path / "make").chmod(0o755)
    (tmp_path / "test_it.py").write_text(SUITE)
    (tmp_path / "runs").touch()
    env = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    env |= {"TARGET": target, "FAILURES": failures, "PYTHON": sys.executable}
    command = [tmp_path / ".ci/run"]
    if target == "cluster":
        # This suite runs only if it is named.
        command += ["cluster", "image"]
    ran = subprocess.run(command, env=env, capture_output=True, text=True)
    assert (ran.returncode == 0) is passes, ran
    assert ("make test SUITE=image ARGS=-m smoke: status 0" in ran.stdout) is passes
    assert (tmp_path / "runs").read_text().split() == runs.split()
    is_named = "needed a second try: test_it.py::test[flaky]" in ran.stdout
    assert is_named is (runs.count("flaky") == 2)


def test_the_packages() -> None:
    """The root has at most six modules, and a package's `__init__.py` has only a docstring."""
    package = ROOT / "src/service_precheck"
    assert len(list(package.glob("*.py"))) <= 6
    for file in package.glob("*/**/__init__.py"):
        module = ast.parse(file.read_text())
        assert ast.get_docstring(module), file
        assert len(module.body) == 1, file


def test_no_test_file_imports_another() -> None:
    """Shared code belongs in a helper module, so that anybody can change or delete a test file."""
    pattern = re.compile(r"^ *from tests\S*\.test_\w+ import", re.MULTILINE)
    assert [
        path for path in (ROOT / "tests").rglob("*.py") if pattern.search(path.read_text())
    ] == []


@pytest.mark.parametrize("module", ["service_precheck", "service_precheck.plugin"])
def test_public_signatures_can_be_inspected(module):
    """Frameworks and mocks read signatures, which evaluates their annotations."""
    for _, public in inspect.getmembers(importlib.import_module(module), callable):
        for _, function in [("", public), *inspect.getmembers(public)]:
            if inspect.isfunction(function):
                assert inspect.signature(function) is not None

"""Tests of the documentation: its links and commands work, and so do the steps in
CONTRIBUTING.md."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
import sys
import textwrap
import tomllib
from pathlib import Path

import pytest
import yaml

from service_precheck import check
from service_precheck.cli.gate import understand
from service_precheck.core.project import REPOSITORY
from tests.bed.daemon import Daemon
from tests.bed.ports import free_port
from tests.bed.process import need

ROOT = Path(__file__).parents[2]
PAGES = [*ROOT.glob("*.md"), *(ROOT / "docs").rglob("*.md"), *(ROOT / "examples").rglob("*.md")]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_links_work(page: Path) -> None:
    """Each relative link in the documentation leads to an existing file, folder or heading."""
    # `make names` makes the README's links absolute.
    text = re.sub(rf"https://[\w.]+/{REPOSITORY}/(blob/)?HEAD/", "", page.read_text())
    for link in re.findall(r"\]\(([^)\s]+)\)", text):
        if "://" in link or link.startswith("mailto:"):
            continue
        path, _, anchor = link.partition("#")
        target = (page.parent / path).resolve() if path else page
        assert target.exists(), f"{page.name}: {link}"
        if page.is_relative_to(ROOT / "docs"):
            is_on_site = target.is_file() and target.is_relative_to(ROOT / "docs")
            assert is_on_site, f"{page.name}: the site does not contain {link}"
        if anchor:
            headings = re.findall(r"^#+ (.+)$", target.read_text(), re.MULTILINE)
            slugs = {re.sub(r"[^\w\- ]", "", h.lower()).replace(" ", "-") for h in headings}
            assert anchor in slugs, f"{page.name}: {link}"


def test_paths_of_examples_on_pages_exist() -> None:
    """The site cannot link to the examples, so its pages name their paths."""
    for page in (ROOT / "docs").rglob("*.md"):
        for path in re.findall(r"`(examples/[\w/.-]+)`", page.read_text()):
            assert (ROOT / path).exists(), f"{page.name}: {path}"


def test_make_targets_on_pages_exist() -> None:
    """If a page mentions `make TARGET`, the Makefile has this target."""
    targets = set(re.findall(r"^([a-z-]+):", (ROOT / "Makefile").read_text(), re.MULTILINE))
    for page in PAGES:
        for promised in re.findall(
            r"`make ([a-z -]+)`|^\$ make ([a-z-]+)", page.read_text(), re.MULTILINE
        ):
            for name in (promised[0] or promised[1]).split():
                assert name in targets, f"{page.name}: make {name}"


def test_readme_manifest_is_valid() -> None:
    """The manifest in the README is valid, and so are its gate's targets."""
    (block,) = re.findall(r"```yaml\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)
    (container,) = yaml.safe_load(block)["initContainers"]
    assert len(understand(container["args"], {}).root.members) == len(container["args"])


def test_readme_starts_with_a_demo() -> None:
    """`make demo` is on the first screen of the README."""
    assert any("make demo" in line for line in (ROOT / "README.md").read_text().splitlines()[:24])


def test_toolbox_verbs_on_pages_exist() -> None:
    """If a page mentions `precheck VERB`, then `precheck --help` lists this verb."""
    start = (
        "import sys; sys.path.insert(0, 'src'); from service_precheck.cli.precheck import main; "
        "sys.exit(main())"
    )
    done = subprocess.run(
        [sys.executable, "-c", start, "--help"],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=True,
    )
    for page in PAGES:
        for verb in re.findall(r"`precheck ([a-z]+)[ `]", page.read_text()):
            assert re.search(rf"^\s+{verb}\b", done.stdout, re.MULTILINE), f"{page.name}: {verb}"


STEP = re.compile(
    r"^ *<!-- (file|add to): (\S+)(?: before: (.+?))? -->\n *(`{3,})\w+\n(.*?)\n *\4$",
    re.MULTILINE | re.DOTALL,
)


@pytest.fixture(scope="module")
def contribution(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a copy of the project that includes the new scheme from CONTRIBUTING.md."""
    copy = tmp_path_factory.mktemp("contribution")
    for name in ("bench", "docs", "examples", "src", "tests", "tools"):
        shutil.copytree(ROOT / name, copy / name, ignore=shutil.ignore_patterns("__pycache__"))
    for file in (
        *ROOT.glob("*.md"),
        ROOT / "Makefile",
        ROOT / "action.yml",
        ROOT / "pyproject.toml",
    ):
        shutil.copy(file, copy)
    page = (ROOT / "CONTRIBUTING.md").read_text()
    steps = STEP.findall(page)
    assert [kind for kind, *_ in steps] == ["file", "file", "file", "add to", "file"]
    for kind, name, mark, _, block in steps:
        path = copy / name
        text = textwrap.dedent(f"{block}\n")
        if kind == "file":
            path.parent.mkdir(exist_ok=True)
            path.write_text(text)
        else:
            start, line, end = path.read_text().partition(f"    {mark}\n")
            assert line
            path.write_text(start + textwrap.indent(text, "    ") + line + end)
    (recording,) = re.findall(r"\$ \.venv/bin/python (-m tests\.bed\.recording .*):11300", page)
    port = free_port()
    words = ("-l", "127.0.0.1", "-p", str(port))
    with Daemon(need("beanstalkd", "beanstalkd"), *words) as server:
        server.wait_until(lambda: check(f"127.0.0.1:{port}").ready)
        in_contribution(copy, *shlex.split(f"{recording}:{port}"))
    return copy


def in_contribution(copy: Path, *words: str) -> str:
    """Run Python in the copy of the project, and return its output.

    Fail if the exit status is not 0.
    """
    # The coverage report is about the project, not about its copy.
    inherited = {name: value for name, value in os.environ.items() if "COVERAGE" not in name}
    done = subprocess.run(
        [sys.executable, *words],
        cwd=copy,
        env={**inherited, "PYTHONPATH": f"{copy / 'src'}:{copy}", "PYTHONDONTWRITEBYTECODE": "1"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    assert done.returncode == 0, done.stdout[-3000:]
    return done.stdout


@pytest.mark.system
def test_the_contributed_protocol_works(contribution: Path) -> None:
    """If you follow CONTRIBUTING.md, the new scheme passes its own tests and the shared tests."""
    in_contribution(contribution, "-m", "bench.docs_tables")
    tests = (
        *("tests/protocols/beanstalk", "tests/protocols/test_hostile.py", "tests/docs"),
        *("tests/process/test_signals.py", "tests/fuzz", "tests/catalogue"),
    )
    options = ("-q", "-rfEp", "-p", "no:cacheprovider", "-k", "beanstalk", "--no-header")
    output = in_contribution(contribution, "-m", "pytest", *options, *tests)
    assert " skipped" not in output
    passed = re.search(r"(\d+) passed", output)
    assert passed
    assert int(passed[1]) > 20
    for command in ("graph", "suggest"):
        assert f"PASSED tests/catalogue/test_rows.py::test_{command}[beanstalk]" in output
    assert "beanstalk" in (contribution / "docs/schemes/index.md").read_text()


@pytest.mark.system
def test_the_contributed_protocol_is_good_style(contribution: Path) -> None:
    """The files that CONTRIBUTING.md shows pass the linter, the formatter and the type checker."""
    files = ("src/service_precheck/protocols/beanstalk.py", "tests/protocols/beanstalk")
    in_contribution(contribution, "-m", "ruff", "check", "--no-cache", *files)
    in_contribution(contribution, "-m", "ruff", "format", "--no-cache", "--check", *files)
    in_contribution(contribution, "-m", "mypy", "--cache-dir=/dev/null", *files)


def test_architecture_lists_every_room() -> None:
    """The architecture page lists each room in the layer that the import rules give it."""
    page = (ROOT / "docs/explanations/architecture.md").read_text()
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())
    layers = project["tool"]["importlinter"]["contracts"][0]["layers"]
    assert set(re.findall(r"^\| (\d+) \| `(\w+)", page, re.MULTILINE)) == {
        (str(number), room)
        for number, layer in enumerate(reversed(layers), 1)
        for room in layer.split(" | ")
    }


def test_architecture_names_files_that_exist() -> None:
    """Each path on the architecture page exists in the package or in the repository."""
    page = (ROOT / "docs/explanations/architecture.md").read_text()
    for path in re.findall(r"`(\w+/[\w/.]*)`", page):
        assert (ROOT / "src/service_precheck" / path).exists() or (ROOT / path).exists(), path


def test_architecture_names_every_import_rule() -> None:
    """The architecture page has a rule for each contract of the import linter."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())
    page = (ROOT / "docs/explanations/architecture.md").read_text()
    for contract in project["tool"]["importlinter"]["contracts"]:
        assert f"**{contract['name']}**" in page

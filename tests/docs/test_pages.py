"""Tests of the documentation: its links and commands work."""

import re
import tomllib
from pathlib import Path

import pytest
import yaml

from harness.command_line import understand
from service_precheck.arguments import WAIT_FOR
from service_precheck.cli.subcommands import overview
from service_precheck.core.project import REPOSITORY

ROOT = Path(__file__).parents[2]
PAGES = [
    *ROOT.glob("*.md"),
    *(
        page
        for name in ("contributing", "docs", "examples", "harness")
        for page in ROOT.glob(f"{name}/**/*.md")
    ),
]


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


def test_the_manual_is_short() -> None:
    """The manual has at most 30,000 words, with its tables and examples."""
    assert sum(len(page.read_text().split()) for page in (ROOT / "docs").rglob("*.md")) <= 30_000


def test_the_guides_teach_by_example() -> None:
    """They have at most 75 words of prose for each example, and none has more than 110."""
    counts = {}
    for page in (ROOT / "docs/guides").glob("*.md"):
        text = re.sub(r"<!--.*?-->|\]\([^)]*\)", " ", page.read_text())
        prose, examples = re.subn(r"(?ms)^ *```.*?^ *```", " ", text)
        counts[page.name] = len(re.findall(r"\S*\w\S*", prose)), examples
    assert [name for name, (words, examples) in counts.items() if words > 110 * examples] == []
    words, examples = map(sum, zip(*counts.values(), strict=True))
    assert words <= 75 * examples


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


def test_readme_annotation_is_valid() -> None:
    """The gate accepts the target in the README's annotation."""
    (block,) = re.findall(r"```yaml\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)
    assert understand([yaml.safe_load(block)["annotations"][WAIT_FOR]], {}).root.members


def test_cli_subcommands_on_pages_exist() -> None:
    """If a page mentions `precheck SUBCOMMAND`, then `precheck --help` lists this subcommand."""
    for page in PAGES:
        for subcommand in re.findall(r"`precheck (?!auto )([a-z]+)[ `]", page.read_text()):
            assert re.search(rf"^\s+{subcommand}\b", overview(), re.MULTILINE), (
                f"{page.name}: {subcommand}"
            )


def test_architecture_lists_every_package() -> None:
    """The architecture page lists each package in the layer that the import rules give it."""
    page = (ROOT / "contributing/architecture.md").read_text()
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())
    layers = project["tool"]["importlinter"]["contracts"][0]["layers"]
    assert set(re.findall(r"^\| (\d+) \| `(\w+)", page, re.MULTILINE)) == {
        (str(number), package)
        for number, layer in enumerate(reversed(layers), 1)
        for package in layer.split(" | ")
    }


def test_architecture_names_files_that_exist() -> None:
    """Each path on the architecture page exists in the package or in the repository."""
    page = (ROOT / "contributing/architecture.md").read_text()
    for path in re.findall(r"`(\w+/[\w/.]*)`", page):
        assert (ROOT / "src/service_precheck" / path).exists() or (ROOT / path).exists(), path


def test_architecture_names_every_import_rule() -> None:
    """The architecture page has a rule for each contract of the import linter."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())
    page = (ROOT / "contributing/architecture.md").read_text()
    for contract in project["tool"]["importlinter"]["contracts"]:
        assert f"**{contract['name']}**" in page

"""`make names` gives a copy of the project an owner."""

import os
import re
import shutil
import subprocess
import sys
import tomllib
from functools import partial
from pathlib import Path

import pytest

from harness.guides import ROOT
from harness.process import need_cached
from service_precheck.core import project
from service_precheck.core.project import VERSION
from tools import names
from tools.deploy import generated, policy_file

pytestmark = pytest.mark.slow

REPOSITORY = "Example-Owner/Gate"
IMAGE = "images.example/example-owner/service-precheck"
SITE = "https://example-owner.github.io/Gate/"
OUTDATED = re.compile(
    r"(published|PyPI|registry) yet|OWNER/|PATH-TO-CLONE|(pipx|tool) install '\."
    r"|(image\W+|--from=|FROM |docker .* )service-precheck"
)


@pytest.fixture(scope="module")
def copy(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a copy of the project that first got other names, and then those above."""
    root = tmp_path_factory.mktemp("names")
    for folder in ("deploy", "docs", "examples", "src"):
        shutil.copytree(ROOT / folder, root / folder, ignore=shutil.ignore_patterns("__pycache__"))
    for file in ("Dockerfile", "README.md", "pyproject.toml", "zensical.toml"):
        shutil.copy(ROOT / file, root)
    names.main("first-owner/service-precheck", "first-owner.example:5000/service-precheck", root)
    names.main(REPOSITORY, IMAGE, root)
    return root


def lines_with(pattern: re.Pattern[str], *folders: Path) -> list[str]:
    files = [path for folder in folders for path in (folder, *folder.rglob("*")) if path.is_file()]
    return [
        f"{path}: {line}"
        for path in files
        for line in path.read_text(errors="replace").splitlines()
        if pattern.search(line)
    ]


def precheck(copy: Path, *words: str | Path) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "service_precheck", *words]
    return subprocess.run(command, cwd=copy / "src", capture_output=True, text=True)


def test_no_old_name_remains(copy: Path) -> None:
    """No page or example keeps a placeholder, an earlier name, or a notice about publishing."""
    assert lines_with(OUTDATED, copy / "README.md", copy / "docs", copy / "examples") == []
    assert lines_with(re.compile("first-owner"), copy) == []
    assert f"image: {IMAGE}:{VERSION}\n" in (copy / "examples/kubernetes/first.yaml").read_text()
    assert f"uses: {REPOSITORY}@" in (copy / "examples/ci/github.yml").read_text()
    assert f"(https://github.com/{REPOSITORY})" in (copy / "docs/guides/gitops.md").read_text()


def test_the_generated_files_stay_current(copy: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The files in `deploy` get the image in each place where their generator writes it."""
    monkeypatch.setattr("tools.deploy.DEFAULT_IMAGE", f"{IMAGE}:{VERSION}")
    for path, text in generated().items():
        assert (copy / path.relative_to(ROOT)).read_text() == text


def test_the_generated_pages_stay_current(tmp_path: Path) -> None:
    """After the first step of a release, `make docs` has no table to change."""
    generated_files = shutil.ignore_patterns(".*", "__pycache__", "build", "dist")
    root = shutil.copytree(ROOT, tmp_path / "project", ignore=generated_files)
    run = partial(subprocess.run, cwd=root, env={**os.environ, "PYTHONPATH": "src"}, check=True)
    own_environment = f"BIN={Path(sys.executable).parent}", "--assume-old=.venv/dev.stamp"
    run(["make", "names", f"REPOSITORY={REPOSITORY}", f"IMAGE={IMAGE}", *own_environment])
    assert IMAGE in (root / "docs/guides/kubernetes.md").read_text()
    run([sys.executable, "-m", "bench.docs_tables", "--check"])


def tags(root: Path) -> set[str]:
    """Return the tags of the image in the pages and examples. A missing tag is an empty text."""
    places = (root / name for name in ("Dockerfile", "README.md", "docs", "examples"))
    pattern = re.compile(rf"(?<!- name: ){re.escape(IMAGE)}:?([\w.-]*)")
    return set(pattern.findall("\n".join(lines_with(pattern, *places))))


def test_the_image_is_pinned(copy: Path) -> None:
    """Each page and example names the current version. Only cosign's command has a placeholder."""
    assert tags(copy) == {VERSION, f"{VERSION}-full", "VERSION"}


def test_the_next_release_moves_the_tag(copy: Path, tmp_path: Path) -> None:
    """After each change of the version, `make names` without names changes only the tag."""
    root = shutil.copytree(copy, tmp_path / "next")
    module = (copy / names.MODULE).read_text()
    for version in ("10.0.0rc1", "10.0.0", VERSION):
        (root / names.MODULE).write_text(module.replace(f'"{VERSION}"', f'"{version}"'))
        names.main("", "", root)
        assert tags(root) == {version, f"{version}-full", "VERSION"}
    assert subprocess.run(["diff", "--recursive", copy, root]).returncode == 0


def test_the_dockerfile_names_its_source(copy: Path) -> None:
    """The label that links the image to its repository follows the name."""
    label = f'org.opencontainers.image.source="https://github.com/{REPOSITORY}"'
    assert label in (copy / "Dockerfile").read_text()


def test_links_work_on_the_package_index(copy: Path) -> None:
    """The package links to the repository and the site. Its description has no relative link."""
    urls = tomllib.loads((copy / "pyproject.toml").read_text())["project"]["urls"]
    assert (urls["Source"], urls["Documentation"]) == (f"https://github.com/{REPOSITORY}", SITE)
    links = re.findall(r"\]\((.+?)\)", (copy / "README.md").read_text())
    assert [link for link in links if not link.startswith("https://")] == []
    assert f"https://raw.githubusercontent.com/{REPOSITORY}/HEAD/docs/pictures/live.svg" in links


@pytest.mark.system
def test_the_policy_stays_current(copy: Path) -> None:
    """The chart and `policy.yaml` get the same image."""
    text = (copy / "deploy/policy.yaml").read_text()
    assert f'image: "{IMAGE}:{VERSION}"' in text
    assert text == policy_file(need_cached("helm"), copy / "deploy/chart")


@pytest.mark.parametrize(
    ("target", "hint"),
    [
        ("cockroachdb://db", f"{IMAGE}:full"),
        ("until ./check; do sleep 1; done", f"{SITE}guides/charts/"),
    ],
)
def test_hints_follow(copy: Path, target: str, hint: str) -> None:
    """Hints name the owner's image and site."""
    assert hint in precheck(copy, "check", target).stderr


@pytest.mark.parametrize(
    ("repository", "image"),
    [
        ("", IMAGE),
        ("https://github.com/a/b", ""),
        ("a/b.git", ""),
        ("a/b", ""),
        ("a/b", "a/service-precheck"),
        ("a/b", "registry.example/A/service-precheck"),
        ("a/b", "registry.example/service-precheck:1"),
        ("a/b", "registry.example/gate"),
    ],
)
def test_invalid_name(copy: Path, repository: str, image: str) -> None:
    """An invalid name changes nothing, and the error shows the right form."""
    with pytest.raises(SystemExit, match=r"write (REPOSITORY|IMAGE)="):
        names.main(repository, image, copy)
    assert names.changes(copy, names.Names(REPOSITORY, IMAGE)) == {}


def test_names_are_up_to_date() -> None:
    """Once the project has an owner, the command has nothing to change. Otherwise, run it again."""
    changed = names.changes(ROOT, names.Names(project.REPOSITORY, project.IMAGE))
    assert (not changed) is project.IS_PUBLISHED, list(changed)

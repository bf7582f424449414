"""The examples in the guides work. Those that need servers are in `tests/examples/real`, and
those that need Kubernetes are in `tests/cluster`."""

import re
import shlex
from pathlib import Path

import pytest
import yaml

from harness.command_line import understand
from harness.guides import DOCS, ROOT, blocks, guide
from harness.process import CLI, run

RUN = re.compile(r"<!-- run -->\n```console\n\$ precheck (.*?)\n(.*?)```", re.DOTALL)
PAGES = [ROOT / "README.md", *sorted(DOCS.rglob("*.md"))]
RUNS = [found for page in PAGES for found in RUN.findall(page.read_text())]


def assert_shown(printed: str, shown: str) -> None:
    pattern = ".*".join(map(re.escape, shown.split("...\n")))
    assert re.fullmatch(pattern, printed, re.DOTALL), printed


@pytest.mark.slow
@pytest.mark.parametrize(("command", "shown"), RUNS, ids=[command for command, _ in RUNS])
def test_shown_output(command: str, shown: str) -> None:
    """A command after the mark `run` prints what its page shows. `...` stands for any lines."""
    printed = run(*shlex.split(command), command=CLI, cwd=ROOT).stdout
    assert_shown(printed, shown)


def test_every_sample_of_manifests_is_in_use() -> None:
    """The guides run `graph` and `lint` on the samples."""
    folder = str(Path("examples", "manifests"))
    subcommands = {command.split()[0] for command, _ in RUNS if folder in command}
    assert subcommands == {"graph", "lint"}


def test_the_annotation_for_charts_is_valid() -> None:
    """The gate accepts the annotation that the guide to Kubernetes gives to a chart."""
    values = yaml.safe_load(blocks(guide("kubernetes"), "yaml")[0])
    targets = values["podAnnotations"]["service-precheck/wait-for"].splitlines()
    assert understand(targets, {"DATABASE_URL": "postgresql://db"}).root.members


def test_the_page_for_charts_is_the_example() -> None:
    """Each block on the page is a part of the chart that a cluster test installs."""
    files = (ROOT / "examples/helm/shop").rglob("*.yaml")
    chart = "".join(file.read_text() for file in files)
    shown = blocks(guide("charts"), "yaml")
    assert shown
    assert [block for block in shown if block not in chart] == []
    # Without this policy, a kind cluster would pull an image that has no tag.
    assert chart.count("precheck.image }}") == chart.count("imagePullPolicy: IfNotPresent")


def test_recipe_for_migrations_is_the_example() -> None:
    """The guide shows parts of the manifests that the cluster tests release."""
    example = ROOT / "examples/kubernetes/migrations"
    annotation, job_annotations, *_ = blocks(guide("migrations"), "yaml")
    for_flux = (example / "flux/shop.yaml").read_text()
    for_helm = (example / "chart/templates/shop.yaml").read_text()
    assert for_helm.replace("{{ .Values.image | quote }}", "shop") == for_flux
    deployment = yaml.safe_load(for_flux)
    assert yaml.safe_load(annotation) == deployment["spec"]["template"]["metadata"]["annotations"]
    assert blocks((example / "README.md").read_text(), "yaml") == [annotation]
    (job_name,) = re.findall(r"(?m)^\+(.*)", *blocks(guide("migrations"), "diff"))
    assert job_name in (example / "chart/templates/migrate.yaml").read_text()
    job = yaml.safe_load((example / "flux/migrate.yaml").read_text())
    assert yaml.safe_load(job_annotations).items() <= job["metadata"].items()

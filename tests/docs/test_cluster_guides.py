"""The examples in the guides about Kubernetes that need no cluster.

`PRECHECK_SNAPSHOTS=write` renews their output. `tests/stack/rollout/test_examples.py` has those of
`rollout`, and `tests/stack/why/answer/test_wording.py` those of `why`.
"""

import subprocess

import pytest
import yaml

from harness.command_line import understand
from harness.guides import ROOT, blocks, guide, section
from harness.process import call, need_cached
from harness.transcripts import check_transcript
from service_precheck.arguments import WAIT_FOR


@pytest.mark.parametrize("stack", ["two-wait-for-each-other", "job-still-running"])
def test_a_finding(stack: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The guide shows what `lint` reports about a broken stack."""
    monkeypatch.chdir(ROOT / "tests/stack/stacks" / stack)
    output = call("lint", "manifests.yaml").stdout
    check_transcript("docs/guides/lint.md", f"lint:{stack}", "precheck lint manifests.yaml", output)


@pytest.mark.system
def test_the_graph_of_the_chart(tmp_path) -> None:
    """The guide leaves out the workloads after the first two."""
    words = ("template", "shop", "examples/helm/shop")
    rendered = tmp_path / "release.yaml"
    rendered.write_bytes(subprocess.check_output([need_cached("helm"), *words], cwd=ROOT))
    start, _, _ = call("graph", str(rendered)).stdout.partition("\nshop\n")
    command = f"helm {' '.join(words)} | precheck graph -"
    check_transcript("docs/guides/charts.md", "chart:graph", command, f"{start}\n...\n")


def shown_yaml(page: str, heading: str):
    """Return the first block of YAML in a section of a guide."""
    return yaml.safe_load(blocks(section(guide(page), heading), "yaml")[0])


def test_several_targets_in_an_annotation() -> None:
    """The gate accepts each line."""
    targets = shown_yaml("kubernetes", "Wait for other targets")["annotations"][
        WAIT_FOR
    ].splitlines()
    assert len(understand(targets, {"DATABASE_URL": "postgresql://db"}).root.members) == 2


def test_the_annotation_for_istio() -> None:
    """The guide and the help give the same advice."""
    ((name, value),) = shown_yaml("kubernetes", "Service meshes")["annotations"].items()
    assert f'{name}: "{value}"' in " ".join(call("help", "mesh").stdout.split())


def test_the_values_for_the_alerts() -> None:
    """The chart has these values."""
    shown = shown_yaml("runbook", "Get alerts")["prometheusRule"]
    defaults = yaml.safe_load((ROOT / "deploy/chart/values.yaml").read_text())["prometheusRule"]
    assert shown.keys() <= defaults.keys()

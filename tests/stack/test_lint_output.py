"""The reports of lint: several stacks, JSON, SARIF and the hook for pre-commit."""

import json
from pathlib import Path

import pytest
import yaml

from harness.builders import service, workload
from harness.process import call
from service_precheck.cli import lint
from service_precheck.stack.inputs.manifests import Inputs
from service_precheck.stack.inputs.skipped_inputs import BrokenFile, SkipReason
from service_precheck.stack.lint.findings import Rule
from service_precheck.stack.lint.output import show
from service_precheck.stack.lint.output.report import LintReport
from service_precheck.stack.lint.output.sarif import sarif
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.parsing import parse_object
from service_precheck.stack.model.objects.stack import Stack

ROOT = Path(__file__).parents[2]


@pytest.fixture
def report() -> LintReport:
    """Return the report on two overlays. Both lack a Service, and one has a wrong port."""
    stacks = []
    for name, port in (("test", 80), ("live", 81)):
        client = parse_object(
            Document(workload("a", "gone:80", "b:80"), name, f"{Path.cwd()}/my app/a.yaml:7")
        )
        server = parse_object(
            Document(service("b", selector={}, ports=[{"port": port}]), name, "b.yaml:1")
        )
        stacks.append(Stack([client, server], name))
    broken = [BrokenFile("c.yaml", 3, "this is not valid YAML")]
    return LintReport.of(Inputs(stacks, broken, {SkipReason.TEMPLATE: ["d.yaml", "e.yaml"]}), "1.0")


def test_text_names_a_stack_only_if_others_differ(report: LintReport) -> None:
    """An error in a base appears once."""
    error, warning, summary = show.text(report)
    assert ": error: deployment/a in live: " in error
    assert ": warning: deployment/a: " in warning
    assert summary.endswith("in 2 stacks: 2 errors, 1 warning, 2 skipped inputs")


def test_json(report: LintReport) -> None:
    """A program can tell that the check was incomplete."""
    fields = json.loads(*show.as_json(report))
    assert [finding["stacks"] for finding in fields["findings"]] == [["live"], ["test", "live"]]
    assert [file["source"] for file in fields["broken"]] == ["c.yaml:3"]
    assert fields["unseen"] == {"template": 2}


def test_sarif(report: LintReport) -> None:
    """GitHub needs a known rule, a relative URI and a line for each result."""
    (run,) = json.loads(*sarif(report))["runs"]
    assert [rule["id"] for rule in run["tool"]["driver"]["rules"]] == list(Rule)
    assert [result["ruleId"] for result in run["results"]] == ["manifest", "port", "missing"]
    assert run["results"][1]["locations"][0]["physicalLocation"] == {
        "artifactLocation": {"uri": "my%20app/a.yaml"},
        "region": {"startLine": 7},
    }
    (note,) = run["invocations"][0]["toolExecutionNotifications"]
    assert "2" in note["message"]["text"]


@pytest.mark.parametrize(("targets", "status"), [((), 0), (("gone:80",), 1)])
def test_strict(targets: tuple[str, ...], status: int, tmp_path: Path) -> None:
    """A warning makes lint fail only with --strict."""
    (tmp_path / "a.yaml").write_text(yaml.safe_dump(workload("a", *targets)))
    assert lint.run([str(tmp_path)], {}) == 0
    assert lint.run(["--strict", str(tmp_path)], {}) == status


@pytest.mark.parametrize("output", ["--output=sarif", "--sarif-file=report.sarif"])
@pytest.mark.parametrize("cluster", ["--cluster", "-A", "--context=a", "--kubeconfig=a"])
def test_no_sarif_for_a_cluster(
    output: str, cluster: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """GitHub rejects results without a file. So lint refuses before it looks for kubectl."""
    monkeypatch.chdir(tmp_path)
    done = call("lint", cluster, output, env={"PATH": str(tmp_path)})
    assert done.status == 2
    assert "SARIF needs a file for each finding" in done.stderr


def test_the_hook_checks_the_whole_folder(monkeypatch: pytest.MonkeyPatch) -> None:
    """The changed files alone are not a stack."""
    (hook,) = yaml.safe_load((ROOT / ".pre-commit-hooks.yaml").read_text())
    assert (hook["entry"], hook["pass_filenames"]) == (lint.SYNTAX.program, False)
    monkeypatch.chdir(ROOT / "tests/stack/stacks/two-wait-for-each-other")
    assert lint.run(hook["args"], {}) == 1


def test_each_rule_is_documented() -> None:
    """Users look up the name at the end of a finding."""
    page = (ROOT / "docs/reference/commands.md").read_text()
    assert [rule for rule in Rule if f"\n| `{rule}` |" not in page] == []

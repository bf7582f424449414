"""For Helm's output, lint names each object's template, and never shows a false file or line."""

import json
from pathlib import Path

import pytest

from harness.builders import workload
from harness.process import call

SOURCE = "# Source: shop/templates/a.yaml"


@pytest.fixture(autouse=True)
def chart(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Enter a folder whose subfolder `deploy` contains the chart `shop`."""
    monkeypatch.chdir(tmp_path)
    Path("deploy/templates").mkdir(parents=True)
    Path("deploy/templates/a.yaml").touch()
    Path("deploy/Chart.yaml").write_text("name: shop")


def render(comment: str, **spec: str) -> None:
    """Write a document with a comment, and one without. Each has a finding."""
    first, second = workload("a", "gone:80"), workload("b", "gone:80")
    first["spec"] |= spec
    Path("out.yaml").write_text(f"---\n{comment}\n{json.dumps(first)}\n---\n{json.dumps(second)}")


@pytest.mark.parametrize(
    ("comment", "options", "start"),
    [
        (SOURCE, [], "out.yaml:3: warning: shop/templates/a.yaml"),
        (SOURCE, ["--chart=deploy"], "deploy/templates/a.yaml: warning"),
        (
            "# Source: other/templates/a.yaml",
            ["--chart=deploy"],
            "out.yaml:3: warning: other/templates/a.yaml",
        ),
        (
            "# Source: shop/charts/packed/templates/a.yaml",
            ["--chart=deploy"],
            "out.yaml:3: warning: shop/charts/packed/templates/a.yaml",
        ),
        ("# Source: https://example.com/templates/a.yaml", [], "out.yaml:3: warning"),
    ],
)
def test_findings(comment: str, options: list[str], start: str) -> None:
    """A comment applies only to its own document. Only a file of the chart becomes the source."""
    render(comment)
    first, second, _ = call("lint", *options, "out.yaml").stdout.splitlines()
    assert first.startswith(f"{start}: deployment/a: ")
    assert second.startswith("out.yaml:5: warning: deployment/b: ")


def test_json() -> None:
    """Programs get the template in a field of its own."""
    render(SOURCE)
    findings = json.loads(call("lint", "--output=json", "out.yaml").stdout)["findings"]
    assert [finding["template"] for finding in findings] == ["shop/templates/a.yaml", ""]


def test_an_invalid_field() -> None:
    """The error for a broken manifest names the template in the same two ways."""
    render(SOURCE, template="text")
    assert call("lint", "out.yaml").stderr.startswith("out.yaml:3: error: shop/templates/a.yaml: ")
    stderr = call("lint", "--chart=deploy", "out.yaml").stderr
    assert stderr.startswith("deploy/templates/a.yaml: error: deployment/a: ")


def test_a_folder_without_a_chart() -> None:
    """A wrong --chart is an error. Otherwise, the annotations would silently lose their files."""
    render(SOURCE)
    done = call("lint", "--chart=.", "out.yaml")
    assert done.status == 2
    assert "Chart.yaml" in done.stderr

"""The gates of charts: the annotation for Argo CD, and `lint` after a chart's upgrade."""

from __future__ import annotations

import io
import json
from contextlib import redirect_stdout
from pathlib import Path

import pytest
import yaml

from service_precheck.cli import lint
from tests.helpers.process import need_cached
from tests.stack.builders import release
from tests.stack.charts import application, chart_with, client
from tests.stack.inputs.trees import write
from tests.stack.test_suggest import new, run

pytestmark = pytest.mark.system

TEMPLATE = Path("charts/web/templates/all.yaml")


@pytest.fixture(autouse=True)
def _repository(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / ".git").mkdir()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(Path(need_cached("helm")).parent))


def findings() -> list[str]:
    """Return the level and the problem of each finding of `lint`."""
    with redirect_stdout(io.StringIO()) as output:
        lint.run(["--output=json", "."], {})
    found = json.loads(output.getvalue())["findings"]
    return [f"{finding['level']}: {finding['wrong']}" for finding in found]


def upgrade(old: str) -> None:
    """Rename something in the whole chart."""
    TEMPLATE.write_text(TEMPLATE.read_text().replace(f": {old}\n", ": renamed\n"))


def test_annotations_are_for_pods_that_no_patch_reaches() -> None:
    """The Component patches the plain manifest, and shows the chart's annotation in a comment."""
    write(chart_with(client()))
    write({"apps/all.yaml": [application("web"), client(name="plain")]})
    output = run(".")
    (patch,) = yaml.safe_load(output)["patches"]
    assert patch["target"]["name"] == "plain"
    assert output.count("# podAnnotations:") == 1
    assert "# default/deployment/web\n# podAnnotations:" in output


def write_releases(gate: dict[str, object]) -> None:
    """Write a HelmRelease whose post-renderer adds a gate, and one whose chart is not available."""
    container = {"name": "precheck", "image": "service-precheck", "args": ["db:5432"], **gate}
    pod = {"initContainers": [{"name": "proxy"}, container]}
    patch = {"patch": json.dumps(client() | {"spec": {"template": {"spec": pod}}})}
    local = {"chart": "charts/web", "sourceRef": {"kind": "GitRepository", "name": "flux-system"}}
    remote = {"chart": "other", "sourceRef": {"kind": "HelmRepository", "name": "other"}}
    web = release("web", kind="HelmRelease", chart={"spec": local})
    web["spec"]["postRenderers"] = [{"kustomize": {"patches": [patch]}}]
    write({"apps/all.yaml": [web, release("other", kind="HelmRelease", chart={"spec": remote})]})


def password(variable: str = "DB_PASSWORD", **fields: object) -> dict[str, object]:
    """Return the `env` of a gate that shares the application's password."""
    reference = {"name": "login", "key": "password", **fields}
    return {"env": [{"name": variable, "valueFrom": {"secretKeyRef": reference}}]}


@pytest.mark.parametrize(
    ("gate", "old", "level", "lost"),
    [
        (password(), "login", "error", "Secret login"),
        (password(), "password", "error", "key password of the Secret login"),
        ({}, "proxy", "error", "init container proxy"),
        (password(optional=True), "login", "warning", "Secret login"),
        (password("OWN_PASSWORD"), "login", "warning", "Secret login"),
        (
            {"volumeMounts": [{"name": "files", "mountPath": "/k"}]},
            "files",
            "error",
            "volume files",
        ),
    ],
)
def test_lint_reports_what_an_upgrade_removes(
    gate: dict[str, object], old: str, level: str, lost: str
) -> None:
    """Another chart that was not read does not hide the loss. Only a certain block is an error."""
    write(chart_with(client()))
    write_releases(gate)
    assert findings() == []
    upgrade(old)
    assert findings() == [
        f"{level}: the gate precheck uses the {lost}, which the chart web 1.0.0 does not have"
    ]


def test_lint_reports_a_key_that_only_the_gate_needs() -> None:
    """A key in the chart's own Secret is enough, until an upgrade removes it."""
    write_releases(password("OWN_PASSWORD", name="own"))
    write(chart_with(client(), new("Secret", "own", stringData={"password": "hunter2"})))
    assert findings() == []
    write(chart_with(client(), new("Secret", "own", stringData={"renamed": "hunter2"})))
    (finding,) = findings()
    assert finding.startswith("error: the gate precheck uses the key password of the Secret own")

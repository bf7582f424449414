"""Argo's Rollouts in `lint` and `graph`."""

import json
from pathlib import Path

import pytest

from harness.builders import Json, graph_of, service, workload
from service_precheck.cli import dispatch
from service_precheck.stack.lint.rules import findings
from tests.stack.snapshot import Snapshot


def rollout(name: str, *targets: str) -> Json:
    return workload(name, *targets, kind="Rollout") | {"apiVersion": "argoproj.io/v1alpha1"}


def borrowing(name: str, lender: str, scale_down: str = "never") -> Json:
    """Return a Rollout that runs the template of a Deployment."""
    wanted = {"apiVersion": "apps/v1", "kind": "Deployment", "name": lender}
    return rollout(name) | {"spec": {"workloadRef": wanted | {"scaleDown": scale_down}}}


def verdicts(*manifests: Json) -> list[str]:
    found = findings(graph_of(*manifests))
    return [f"{item.level} {item.rule} {item.subject}" for item in found if item.rule != "role"]


@pytest.mark.parametrize(
    ("target", "warnings"),
    [("api:80", []), ("kube://rollout.argoproj.io/api", ["warning rollout rollout/web"])],
)
@pytest.mark.parametrize(
    "api",
    [
        [rollout("api", "web:80")],
        [borrowing("api", "api"), workload("api", "web:80", replicas=0)],
        [borrowing("api", "api", "onsuccess"), workload("api", "web:80")],
    ],
)
def test_cycle(target: str, warnings: list[str], api: list[Json]) -> None:
    """A Deployment that only provides a template is neither off nor a second workload."""
    found = verdicts(rollout("web", target), *api, service("web"), service("api"))
    assert found == ["error cycle rollout/web", *warnings]


def test_misspelt_target() -> None:
    """Rollouts come with the manifests, like Deployments."""
    client = workload("web", "kube://rollout.argoproj.io/order")
    assert verdicts(client, rollout("orders")) == ["error missing deployment/web"]


def test_missing_template() -> None:
    """The selector is not to blame, because the labels are unknown."""
    found = verdicts(workload("web", "api:80"), borrowing("api", "api"), service("api"))
    assert found == ["warning missing rollout/api"]


@pytest.mark.parametrize("output", ["text", "json", "sarif"])
def test_the_file_to_edit(output: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """A finding names the Rollout, and the file with its template."""
    (tmp_path / "rollout.json").write_text(json.dumps(borrowing("web", "web")))
    (tmp_path / "template.json").write_text(json.dumps(workload("web", "db:80", replicas=0)))
    dispatch.run(["lint", "-o", output, str(tmp_path)], {})
    printed = capsys.readouterr().out
    assert "rollout/web" in printed
    assert "template.json" in printed


def test_graph_of_a_cluster(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """graph requests Rollouts, and notes a template that it cannot see."""
    items = [borrowing("web", "web"), rollout("api"), borrowing("old", "gone")]
    items += workload("web", "api:80", replicas=0), service("api")
    for item in items:
        item["metadata"]["namespace"] = "shop"
    Snapshot(0, items, {}).replace_cluster(monkeypatch)
    assert dispatch.run(["graph", "--cluster", "-o", "json"], {}) == 0
    output, errors = capsys.readouterr()
    (stack,) = json.loads(output)["stacks"]
    assert stack["order"] == [["shop/rollout/api", "shop/rollout/old"], ["shop/rollout/web"]]
    assert "deployment/gone" in errors

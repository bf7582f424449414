"""The CPU and the memory of the gates of `precheck suggest`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import yaml

from tests.helpers.process import need_cached
from tests.stack.inputs.trees import flux, manifest, write
from tests.stack.sizes import CASES, COPY, SMALL, Case, cpu, gate, limit_range, quota, shop
from tests.stack.test_suggest import Object, gates, run, suggested

WRITE = ("--write", "--image=service-precheck", ".")


def resources(folder: Path, *objects: Object) -> object:
    return gates(suggested(folder, list(objects)))["shop"]["resources"]


@pytest.mark.parametrize(
    ("sizes", "expected"),
    [
        ([{}], gate()),
        ([cpu(2)], gate()),
        ([cpu("100m", "499m")], gate()),
        ([cpu("100m", "500m")], gate("100m", "500m")),
        ([cpu(0, 0.5)], gate("0", "0.5")),
        ([cpu(limit=2)], gate("2", "2")),
        ([cpu("900m", "900m"), cpu("50m", "1e0"), {}], gate("50m", "1e0")),
        ([cpu("${CPU}", 1)], gate()),
        ([cpu(1, "1e999999999")], gate()),
    ],
)
def test_only_a_fast_limit_is_copied(tmp_path: Path, sizes: list[Object], expected: Object) -> None:
    """Without rules, the gate copies the container with the highest limit, from 500m on."""
    assert resources(tmp_path, shop(*sizes)) == expected


@pytest.mark.parametrize("case", CASES.values(), ids=list(CASES))
def test_rules_of_the_namespace(tmp_path: Path, case: Case) -> None:
    """The gate follows the rules of its own namespace, and of no other."""
    assert resources(tmp_path, case.rule, case.pod) == case.expected
    elsewhere = case.rule | {"metadata": {"name": "rule", "namespace": "other"}}
    assert resources(tmp_path, elsewhere, case.pod) == gate()


def test_defaults_that_only_the_cluster_has(tmp_path: Path) -> None:
    """An application without values needs defaults to pass a quota. The gate gets these, too."""
    assert resources(tmp_path, quota("limits.cpu", "4"), shop({})) == gate(None)


def test_placeholders_are_not_copied(tmp_path: Path) -> None:
    """The gate still gets a limit that the namespace accepts."""
    rule = limit_range(min="150m", max="${MAX}")
    assert resources(tmp_path, rule, shop(cpu(limit="${CPU}"))) == gate("150m", "150m")


def test_no_gate_without_enough_memory(tmp_path: Path) -> None:
    """A gate that the kernel kills would block its pod for ever."""
    output = suggested(tmp_path, [limit_range("memory", max="16Mi"), SMALL], "--output=json")
    assert json.loads(output)["gates"] == []
    assert json.loads(output)["left_out"][0]["reason"] == "too-little-memory"


def test_values_for_helm(tmp_path: Path) -> None:
    """`--output helm` follows the same rule."""
    output = suggested(tmp_path, [quota("limits.cpu", "4"), SMALL], "--output=helm")
    assert yaml.safe_load(output)["initContainers"][0]["resources"] == COPY


@pytest.fixture
def _repository(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / ".git").mkdir()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(Path(need_cached("helm")).parent))


def deployment(limit: object) -> Object:
    template = {"spec": shop(cpu(limit=limit))["spec"]}
    return manifest("Deployment", "shop", "apps/v1", spec={"template": template})


@pytest.mark.system
@pytest.mark.usefixtures("_repository")
def test_overlays_of_different_sizes() -> None:
    """One printed Component has the smaller CPU. `--write` gives each overlay its own."""
    limits = {"production": 4, "staging": 1}
    for name, limit in limits.items():
        write({f"{name}/": {"resources": ["shop.yaml"]}, f"{name}/shop.yaml": deployment(limit)})
    assert "limits: {cpu: '1'," in run(".")
    run(*WRITE)
    for name, limit in limits.items():
        component = Path(name, "precheck/kustomization.yaml").read_text()
        assert f"limits: {{cpu: '{limit}'," in component


@pytest.mark.system
@pytest.mark.usefixtures("_repository")
def test_clusters_that_share_a_folder() -> None:
    """Different sizes do not cost two clusters their common gate."""
    write({"app/": {"resources": ["shop.yaml"]}, "app/shop.yaml": deployment("${CPU}")})
    for name, limit in (("production", "4000m"), ("staging", "600m")):
        variables = {"substitute": {"CPU": limit}}
        write({f"clusters/{name}/app.yaml": flux("app", "./app", postBuild=variables)})
    run(*WRITE)
    assert "limits: {cpu: 600m," in Path("app/precheck/kustomization.yaml").read_text()

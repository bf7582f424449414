"""`precheck suggest` for the kinds whose lists kustomize cannot merge, and for shared templates."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
import yaml

from tests.helpers.process import need_cached
from tests.stack.test_suggest import (
    ANONYMOUS,
    DB,
    LOGIN,
    Object,
    checks,
    new,
    pod,
    run,
    server,
    suggested,
)

ARGO = "argoproj.io/v1alpha1"
PROXY = {"name": "proxy", "image": "proxy", "restartPolicy": "Always"}
MIGRATE = {"name": "migrate", "image": "shop"}


def rollout(name: str, env: Object, **pod_fields: object) -> Object:
    """Return a Rollout with a volume."""
    spec = pod(name, env, name)["spec"] | {"volumes": [{"name": "data", "emptyDir": {}}]}
    template = {"metadata": {"labels": {"app": name}}, "spec": spec | pod_fields}
    return new("Rollout", name, apiVersion=ARGO, spec={"template": template})


def with_workload_ref(name: str, env: Object, replicas: int = 0) -> list[Object]:
    """Return a Deployment, and the Rollout that runs its template."""
    deployment = rollout(name, env) | {"apiVersion": "apps/v1", "kind": "Deployment"}
    deployment["spec"]["replicas"] = replicas
    reference = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
    return [deployment, new("Rollout", name, apiVersion=ARGO, spec={"workloadRef": reference})]


def patched(component: str) -> list[Object]:
    """Return the selector of each patch."""
    return [item["target"] for item in yaml.safe_load(component)["patches"]]


@pytest.fixture
def kustomize(monkeypatch: pytest.MonkeyPatch) -> str:
    program = need_cached("kustomize")
    monkeypatch.setenv("PATH", str(Path(program).parent))
    return program


def add_component(folder: Path, objects: list[Object]) -> None:
    """Write a kustomization with some objects and their gates."""
    component = suggested(folder, objects)
    (folder / "precheck").mkdir()
    (folder / "precheck/kustomization.yaml").write_text(component)
    (folder / "kustomization.yaml").write_text("resources: [stack.yaml]\ncomponents: [precheck]")


@pytest.mark.system
def test_patches_add_only_the_gate(tmp_path: Path, kustomize: str) -> None:
    """Each template gets one gate after its sidecars, and a second run prints the same."""
    old_kind = {"apiVersion": "apps/v1beta2", "kind": "Deployment"}
    objects = [
        *DB,
        rollout("absent", LOGIN),
        rollout("empty", LOGIN, initContainers=[]),
        rollout("busy", LOGIN, initContainers=[PROXY, MIGRATE]),
        rollout("old", LOGIN, initContainers=[MIGRATE]) | old_kind,
        *with_workload_ref("lent", LOGIN),
        new("Rollout", "busy", apiVersion="rollouts.kruise.io/v1beta1", spec={}),
    ]
    add_component(tmp_path, objects)
    positions = {"absent": 0, "empty": 0, "busy": 1, "old": 0, "lent": 0}
    for built in yaml.safe_load_all(subprocess.check_output([kustomize, "build", tmp_path])):
        if "template" in built["spec"]:
            name, spec = built["metadata"]["name"], built["spec"]["template"]["spec"]
            gate = spec["initContainers"].pop(positions.pop(name))
            assert checks(gate) == [ANONYMOUS]
            if name in ("absent", "lent"):
                assert spec.pop("initContainers") == []
        assert built in objects
    assert positions == {}
    assert run(tmp_path) == (tmp_path / "precheck/kustomization.yaml").read_text()


@pytest.mark.system
def test_later_init_container(tmp_path: Path, kustomize: str) -> None:
    """An outdated patch fails instead of removing a new init container."""
    add_component(tmp_path, [*DB, rollout("shop", LOGIN)])
    changed = rollout("shop", LOGIN, initContainers=[MIGRATE])
    (tmp_path / "stack.yaml").write_text(yaml.safe_dump(changed))
    build = subprocess.run([kustomize, "build", tmp_path], capture_output=True, text=True)
    assert "test failed" in build.stderr


@pytest.mark.system
def test_own_schema(tmp_path: Path, kustomize: str) -> None:
    """A Deployment keeps its init containers if a schema for Rollouts replaces the built-in one."""
    shop = rollout("shop", {"A_URL": "redis://a.example.org"}, initContainers=[MIGRATE])
    suggested(tmp_path, [shop | {"apiVersion": "apps/v1", "kind": "Deployment"}])
    (tmp_path / "schema.json").write_text('{"definitions": {}}')
    fields = "resources: [stack.yaml]\nopenapi: {path: schema.json}\n"
    (tmp_path / "kustomization.yaml").write_text(fields)
    (tmp_path / "precheck").mkdir()
    (tmp_path / "precheck/kustomization.yaml").write_text(run(tmp_path))
    (tmp_path / "kustomization.yaml").write_text(fields + "components: [precheck]")
    built = yaml.safe_load(subprocess.check_output([kustomize, "build", tmp_path]))
    assert built["spec"]["template"]["spec"]["initContainers"][1:] == [MIGRATE]


@pytest.mark.parametrize("replicas", [0, 2])
def test_shared_template(tmp_path: Path, replicas: int) -> None:
    """The Deployment gets the target once, however many workloads run its template."""
    deployment, first = with_workload_ref("shop", LOGIN, replicas)
    objects = [*DB, deployment, first, first | {"metadata": {"name": "second"}}]
    output = suggested(tmp_path, objects)
    assert patched(output) == [{"kind": "Deployment", "name": "shop"}]
    assert output.count(ANONYMOUS) == 1
    assert "default/deployment/shop" in suggested(tmp_path, objects, "--output=helm")


@pytest.mark.parametrize(
    ("annotations", "reason"),
    [
        ({"helm.sh/hook": "pre-install"}, "hook"),
        ({"argocd.argoproj.io/sync-wave": "-1"}, "deadlock"),
    ],
)
def test_risk_for_one_user(tmp_path: Path, annotations: Object, reason: str) -> None:
    """A gate must be safe for each workload that runs the template."""
    deployment, early = with_workload_ref("shop", LOGIN, replicas=2)
    early["metadata"]["annotations"] = annotations
    output = suggested(tmp_path, [*DB, deployment, early])
    assert patched(output) == []
    assert reason in output


def test_rollouts_that_call_each_other(tmp_path: Path) -> None:
    """Only the client outside the cycle gets a gate."""
    objects = [server(name, name, 80)[0] for name in ("a", "b")]
    objects += [rollout(name, {"B_URL": "http://b"}) for name in ("a", "web")]
    objects += with_workload_ref("b", {"A_URL": "http://a"})
    output = suggested(tmp_path, objects, "--services")
    assert patched(output) == [{"kind": "Rollout", "name": "web", "group": "argoproj.io"}]

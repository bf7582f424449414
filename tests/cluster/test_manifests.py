"""Tests of the documented ways to add a gate to a pod.

These are the init containers in `docs/guides/pods.md`, and the Helm library chart. The tests
replace only the images and the namespace.
"""

from __future__ import annotations

import json
import re
import shutil
from pathlib import Path

import pytest
import yaml

from service_precheck.core.project import DEFAULT_IMAGE
from tests.cluster.helpers import (
    EXAMPLES,
    ROOT,
    Namespace,
    Object,
    gate_result,
    new,
    until,
)
from tests.cluster.workloads import BUSYBOX, OURS, RESTRICTED, program

pytestmark = [pytest.mark.timeout(600)]

# A service account that may read one ConfigMap.
ACCOUNT = """
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: shop-precheck
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [settings]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: shop-precheck
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: shop-precheck}
subjects: [{kind: ServiceAccount, name: shop}]
"""


def blocks(marker: str) -> list[str]:
    """Return the YAML blocks in `docs/guides/pods.md` that follow this marker."""
    page = (ROOT / "docs/guides/pods.md").read_text()
    return re.findall(rf"<!-- {marker} -->\n```yaml\n(.*?)```", page, re.DOTALL)


def pod_of(block: str, namespace: Namespace) -> Object:
    """Return the pod spec in a YAML block of the documentation.

    Replace the image and the namespace, and add a container for the app, which the block omits.
    """
    spec: Object = yaml.safe_load(
        block.replace(f"image: {DEFAULT_IMAGE}\n", f"image: {OURS}\n").replace(
            ".namespace", f".{namespace.name}"
        )
    )
    return spec | running("shop", "/bin/sleep", "infinity")


def running(name: str, *command: str) -> Object:
    """Return the spec of a pod that runs this command, and that Pod Security `restricted`
    allows."""
    context = {
        "runAsNonRoot": True,
        "runAsUser": 65532,
        "allowPrivilegeEscalation": False,
        "capabilities": {"drop": ["ALL"]},
        "seccompProfile": {"type": "RuntimeDefault"},
    }
    container = {"name": name, "image": BUSYBOX, "command": command, "securityContext": context}
    return {"containers": [container], "terminationGracePeriodSeconds": 0}


def cache() -> tuple[Object, Object]:
    """Return the Service that the documented gates wait for, and its pod."""
    metadata = {"name": "cache", "labels": {"app": "cache"}}
    server = running("cache", "/bin/sh", "-c", "exec httpd -f -p 6379")
    service = {"selector": {"app": "cache"}, "ports": [{"port": 6379}]}
    return new("Service", "cache", spec=service), new(
        "Pod", "cache", metadata=metadata, spec=server
    )


@pytest.fixture
def restricted(namespace: Namespace) -> Namespace:
    """Return a namespace that enforces Pod Security `restricted`."""
    namespace.cluster.kubectl("label", "namespace", namespace.name, RESTRICTED)
    return namespace


@pytest.mark.parametrize("posture", ["restricted", "kube"])
def test_hardened_gates(posture: str, restricted: Namespace) -> None:
    """The documented pods can run in a namespace that enforces Pod Security `restricted`.

    Their gates have a memory limit, but no CPU limit.
    """
    (block,) = blocks("posture:restricted")
    before: list[Object] = []
    if posture == "kube":
        # The changes that the page describes for a `kube:` target.
        block = block.replace("cache.namespace.svc:6379", "kube://configmap/settings")
        block = "serviceAccountName: shop\n" + block.partition("\n")[2].replace("32Mi", "48Mi")
        before += yaml.safe_load_all(ACCOUNT)
    spec = pod_of(block, restricted)
    (gate,) = spec["initContainers"]
    assert gate["resources"]["limits"] == {"memory": "48Mi" if posture == "kube" else "32Mi"}
    assert gate["imagePullPolicy"] == "IfNotPresent"
    needs_the_api = any(target.startswith("kube:") for target in gate["args"])
    assert spec.get("automountServiceAccountToken", True) is needs_the_api
    restricted.apply(*cache(), *before, new("Pod", "shop", spec=spec))
    if needs_the_api:
        until(lambda: "[missing-object]" in log(restricted), restricted.problems)
        restricted.apply(new("ConfigMap", "settings"))
    until(
        lambda: restricted.get("pod", "shop")["status"]["phase"] == "Running", restricted.problems
    )
    pod = restricted.get("pod", "shop")
    assert gate_result(pod)["exitCode"] == 0
    mounted = [volume["name"] for volume in pod["spec"].get("volumes", ())]
    assert any(name.startswith("kube-api-access") for name in mounted) is needs_the_api


def log(namespace: Namespace) -> str:
    """Return the log of the gate in the pod `shop`."""
    return namespace.kubectl("logs", "shop", "-c", "precheck", check=False)


def test_each_security_field_is_needed(restricted: Namespace) -> None:
    """The API server refuses a pod whose gate lacks any one of the fields that `restricted`
    requires."""
    (block,) = blocks("posture:restricted")
    spec = pod_of(block, restricted)
    pod = new("Pod", "shop", spec=spec)
    context = spec["initContainers"][0]["securityContext"]
    required = {"runAsNonRoot", "allowPrivilegeEscalation", "capabilities", "seccompProfile"}
    assert required <= set(context)
    dry = ("apply", "--dry-run=server", "-f", "-")
    for field in sorted(required):
        value = context.pop(field)
        error = restricted.kubectl(*dry, stdin=json.dumps(pod), check=False)
        assert "violates PodSecurity" in error, field
        context[field] = value
    assert "created" in restricted.kubectl(*dry, stdin=json.dumps(pod))


@pytest.fixture
def charts(tmp_path: Path) -> Path:
    """Return the path of a copy of the app's chart. The copy includes the library chart."""
    shutil.copytree(EXAMPLES / "helm", tmp_path / "helm")
    app = tmp_path / "helm" / "shop"
    program("helm", "dependency", "update", str(app))
    return app


def test_chart_renders(charts: Path) -> None:
    """The library chart creates the gate from the values of the app's chart.

    If the list of targets is empty, helm reports an error.
    """
    words = ("template", "shop", str(charts), "--namespace=there")

    def gate(*values: str) -> Object:
        settings = [word for value in values for word in ("--set-json", value)]
        objects = list(yaml.safe_load_all(program("helm", *words, *settings)))
        (shop,) = [resource for resource in objects if resource["metadata"]["name"] == "shop"]
        (found,) = shop["spec"]["template"]["spec"]["initContainers"]
        rendered: Object = found
        return rendered

    plain = gate()
    assert plain["name"] == "precheck"
    assert plain["image"] == DEFAULT_IMAGE
    assert plain["args"] == ["http://cache.there.svc/ready"]
    (block,) = blocks("posture:restricted")
    (documented,) = yaml.safe_load(block)["initContainers"]
    assert plain["securityContext"] == documented["securityContext"]
    assert plain["imagePullPolicy"] == documented["imagePullPolicy"]
    other = gate(
        'gate.targets=["a:1", "http://b#json=x: \\"y\\""]',
        'gate.args=["--output=json"]',
        'gate.name="{{ .Release.Name }}-first"',
        'gate.image="mirror.example/{{ .Release.Name }}:1"',
        'gate.imagePullPolicy="Always"',
        'gate.env=[{"name": "A", "value": "{{ .Release.Name }}-db"}]',
        'gate.envFrom=[{"secretRef": {"name": "{{ .Release.Name }}-env"}}]',
        'gate.volumeMounts=[{"name": "{{ .Release.Name }}", "mountPath": "/v"}]',
        'gate.resources={"limits": {"memory": "32Mi"}}',
        'gate.securityContext={"runAsUser": 1}',
    )
    assert other == {
        "name": "shop-first",
        "image": "mirror.example/shop:1",
        "imagePullPolicy": "Always",
        "args": ["--output=json", "a:1", 'http://b#json=x: "y"'],
        "env": [{"name": "A", "value": "shop-db"}],
        "envFrom": [{"secretRef": {"name": "shop-env"}}],
        "volumeMounts": [{"name": "shop", "mountPath": "/v"}],
        "resources": {"limits": {"memory": "32Mi"}},
        "securityContext": {"runAsUser": 1},
    }
    error = program("helm", *words, "--set-json", "gate.targets=[]", fails=True)
    assert "targets is empty" in error
    for empty in (
        "{{ .Values.no }}",
        "{{ if .Values.image }}{{ .Values.no }}{{ end }}",
        "{{ if .Values.no }}b:1{{ else }}{{ .Values.no }}{{ end }}",
    ):
        unset = f'gate.targets=["a:1", "{empty}"]'
        assert "set its value" in program("helm", *words, "--set-json", unset, fails=True)
    assert "REPOSITORY:TAG" in program("helm", *words, "--set=gate.image.tag=1", fails=True)
    secret = {"name": "B", "valueFrom": {"secretKeyRef": {"name": "s", "optional": True}}}
    long = '{{ required "' + "set this value, " * 9 + '" .Values.word }}'
    env = json.dumps([{"name": "A", "value": long}, secret])
    word = "it's '' \"#: 1"
    found = gate(f"gate.env={env}", f"word={json.dumps(word)}")["env"]
    assert found == [{"name": "A", "value": word}, secret]
    assert "Error" not in program("helm", "lint", str(charts))


@pytest.mark.parametrize(
    ("value", "message"),
    [
        ('targets="cache:80"', "targets is not a list"),
        ('targets=["a:1", {"cache": 80}]', "item 2 of targets is not a text"),
        ('args="--output=json"', "args is not a list"),
        ('env={"A": "b"}', "env is not a list"),
        ('envFrom={"secretRef": {"name": "s"}}', "envFrom is not a list"),
        ('volumeMounts={"name": "v"}', "volumeMounts is not a list"),
        ('name="{{ .Values.no }}"', "name is empty"),
    ],
)
def test_chart_with_a_wrong_value(charts: Path, value: str, message: str) -> None:
    """The error names the value."""
    error = program("helm", "template", str(charts), "--set-json", f"gate.{value}", fails=True)
    assert f"precheck: {message}" in error


def test_chart_with_a_conditional_target(charts: Path) -> None:
    """The README's template adds a target if its condition is true.

    The target must then have a value.
    """
    page = (EXAMPLES / "helm" / "README.md").read_text()
    (block,) = re.findall(r"```yaml\n( +initContainers:.*?)```", page, re.DOTALL)
    (charts / "templates" / "shop.yaml").write_text(f"spec:\n{block}")
    words = ("template", "shop", str(charts), "--show-only=templates/shop.yaml", "--set")
    for values, added in (
        ("redis.enabled=false", []),
        ("redis.enabled=true,redis.url=r:1", ["r:1"]),
    ):
        (gate,) = yaml.safe_load(program("helm", *words, values))["spec"]["initContainers"]
        assert gate["args"][1:] == added
    assert "set its value" in program("helm", *words, "redis.enabled=true", fails=True)


def test_chart_installs(charts: Path, namespace: Namespace) -> None:
    """`helm upgrade --wait` returns after the app behind the gate is ready.

    No container restarts.
    """
    cluster = namespace.cluster
    values = (f"--set=image={BUSYBOX}", f"--set=gate.image={OURS}")
    where = (f"--namespace={namespace.name}", "--wait", "--timeout=100s")
    upgrade = ("upgrade", "--install", "shop", str(charts))
    program("helm", *upgrade, *where, *values, inside=cluster)
    assert namespace.unready() == []
    assert set(namespace.restarts().values()) == {0}
    gate = gate_result(namespace.pod("shop"))
    assert gate["exitCode"] == 0
    assert "ready: http://cache." in namespace.kubectl("logs", "deployment/shop", "-c", "precheck")
    program("helm", "uninstall", "shop", where[0], inside=cluster)

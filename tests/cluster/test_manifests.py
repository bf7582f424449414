"""Tests of the init containers in `docs/guides/kubernetes.md`.

The tests replace only the images and the namespace.
"""

import json
import re

import pytest
import yaml

from harness.cluster.helpers import (
    ROOT,
    Namespace,
    Object,
    gate_result,
    new,
    until,
)
from harness.cluster.workloads import BUSYBOX, OURS
from service_precheck.core.project import DEFAULT_IMAGE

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
    """Return the YAML blocks in `docs/guides/kubernetes.md` that follow this marker."""
    page = (ROOT / "docs/guides/kubernetes.md").read_text()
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


@pytest.mark.parametrize("posture", ["restricted", "kube"])
def test_hardened_gates(posture: str, restricted: Namespace) -> None:
    """The documented pods can run in a namespace that enforces Pod Security `restricted`.

    Their gates have a memory limit, but no CPU limit.
    """
    (block,) = blocks("posture:restricted")
    url = {"REDIS_URL": "redis://cache"}
    before = [new("Secret", "database", stringData=url)]
    if posture == "kube":
        block = "serviceAccountName: shop\n" + block.replace("auto", "kube://configmap/settings")
        before += yaml.safe_load_all(ACCOUNT)
    else:
        block = "automountServiceAccountToken: false\n" + block
    spec = pod_of(block, restricted)
    (gate,) = spec["initContainers"]
    assert gate["resources"]["limits"] == {"memory": "48Mi"}
    assert gate["imagePullPolicy"] == "IfNotPresent"
    needs_the_api = any(target.startswith("kube:") for target in gate["args"])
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

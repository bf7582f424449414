"""The admission policy that adds the gate to pods with an annotation."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Iterator

import pytest
import yaml

from service_precheck.core.project import IMAGE
from tests.cluster.bed import EXAMPLES, Cluster, Namespace, Object, gate_result, until
from tests.cluster.test_basics import BUSYBOX, OURS
from tests.cluster.test_manifests import RESTRICTED, blocks, named, pod_of

pytestmark = [pytest.mark.timeout(300), pytest.mark.usefixtures("policy")]

FOLDER = EXAMPLES / "injection"
PAGE = (FOLDER / "README.md").read_text()
ANNOTATIONS = yaml.safe_load(PAGE.split("```yaml")[1].split("```")[0])["metadata"]["annotations"]


def pod(annotations: Object | None, *init: Object) -> Object:
    """Return a pod with these annotations and init containers."""
    spec = {
        "initContainers": [{"image": BUSYBOX, **container} for container in init],
        "containers": [{"name": "shop", "image": BUSYBOX}],
    }
    return named("Pod", "shop", metadata={"name": "shop", "annotations": annotations}, spec=spec)


def admitted(cluster: Cluster, resource: Object) -> Object:
    """Return a pod as the API server would store it."""
    words = ("create", "--dry-run=server", "--output=json", "--filename=-")
    stored: Object = json.loads(cluster.kubectl(*words, stdin=json.dumps(resource)))
    return stored


def order(resource: Object) -> list[str]:
    """Return the names of a pod's init containers."""
    return [container["name"] for container in resource["spec"].get("initContainers", ())]


@pytest.fixture(scope="module")
def policy(cluster: Cluster) -> Iterator[None]:
    """Apply the policy with the documented command for Kubernetes 1.34, and wait until it has an
    effect."""
    (command,) = re.findall(r"^(sed .*) \| kubectl", PAGE, re.MULTILINE)
    text = subprocess.check_output(command, shell=True, cwd=FOLDER, text=True)
    text = text.replace(f'image: "{IMAGE}"', f'image: "{OURS}"')
    cluster.kubectl("apply", "--filename=-", stdin=text)
    try:
        until(lambda: bool(order(admitted(cluster, pod(ANNOTATIONS)))), "the policy")
        yield
    finally:
        cluster.kubectl("delete", "--filename=-", stdin=text)


def test_the_pod_waits_for_all_targets(namespace: Namespace) -> None:
    """A pod with the annotation starts after its targets are ready, even under Pod Security
    `restricted`."""
    spec = pod_of(blocks("posture:restricted")[0], namespace)
    del spec["initContainers"]
    namespace.cluster.kubectl("label", "namespace", namespace.name, RESTRICTED)
    metadata = {"name": "shop", "annotations": ANNOTATIONS, "labels": {"app": "shop"}}
    namespace.apply(named("Pod", "shop", metadata=metadata, spec=spec))

    def log() -> str:
        return namespace.kubectl("logs", "shop", "-c", "precheck", check=False)

    until(lambda: "[name-not-found]" in log(), namespace.problems)
    # The example of a cache runs as root.
    namespace.cluster.kubectl("label", "namespace", namespace.name, RESTRICTED.split("=")[0] + "-")
    namespace.apply(EXAMPLES / "component/shop/cache.yaml")
    until(lambda: namespace.pod("shop")["status"]["phase"] == "Running", namespace.problems)
    assert gate_result(namespace.pod("shop"))["exitCode"] == 0
    assert "both dependencies are ready" in log()


@pytest.mark.parametrize("annotations", [None, {"other": "cache:80"}])
def test_other_pods_get_no_gate(cluster: Cluster, annotations: Object | None) -> None:
    """The policy ignores a pod without the annotation."""
    assert order(admitted(cluster, pod(annotations))) == []


@pytest.mark.parametrize(
    "expected",
    [
        ["precheck", "migrate"],
        ["proxy", "precheck"],
        ["proxy", "precheck", "migrate"],
        ["precheck", "migrate", "proxy"],
    ],
    ids="-".join,
)
def test_the_gate_follows_only_sidecars(cluster: Cluster, expected: list[str]) -> None:
    """The gate comes before the first init container that is not a sidecar."""
    known = {"migrate": {"name": "migrate"}, "proxy": {"name": "proxy", "restartPolicy": "Always"}}
    own = [known[name] for name in expected if name in known]
    assert order(admitted(cluster, pod(ANNOTATIONS, *own))) == expected


def test_a_pod_gets_only_one_gate(cluster: Cluster) -> None:
    """If a pod passes the policy again, for example as a copy, it does not change."""
    once = admitted(cluster, pod(ANNOTATIONS))
    assert admitted(cluster, once)["spec"] == once["spec"]


def test_the_gate_gets_the_token(cluster: Cluster) -> None:
    """`kube:` targets work, because Kubernetes also mounts the pod's token into the added
    container."""
    (gate,) = admitted(cluster, pod(ANNOTATIONS))["spec"]["initContainers"]
    (mount,) = gate["volumeMounts"]
    assert mount["mountPath"] == "/var/run/secrets/kubernetes.io/serviceaccount"

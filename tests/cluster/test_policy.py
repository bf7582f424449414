"""The policies of `precheck suggest --output policy`, for the Helm sources of Argo CD.

Argo CD does not run here. Helm installs the charts of its Applications.
"""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from copy import deepcopy
from pathlib import Path

import pytest
import yaml

from tests.cluster.bed import Namespace, Object, new, until
from tests.cluster.charts import story
from tests.cluster.test_injection import admitted, order
from tests.stack.charts import HOSTILE, POD, application, chart_with, client
from tools.cluster.flux import tar_gz
from tools.cluster.settings import BIN, kubeconfig

pytestmark = pytest.mark.timeout(900)

OWNERS = [("ReplicaSet", "web-abc"), ("StatefulSet", "web"), ("Job", "web-29000000")]


def pod(namespace: Namespace, kind: str = "StatefulSet", owner: str = "web") -> Object:
    """Return a pod of the chart `web`, as its owner creates it."""
    metadata = {
        "generateName": f"{owner}-",
        "namespace": namespace.name,
        "labels": {"app": "web", "pod-template-hash": "abc"},
        "ownerReferences": [{"apiVersion": "apps/v1", "kind": kind, "name": owner, "uid": "1"}],
    }
    return new("Pod", "", metadata=metadata, spec=deepcopy(POD))


def gets_gate(namespace: Namespace, resource: Object) -> bool:
    """Return True if the API server adds a gate to a pod. Fail if it rejects the pod."""
    return "precheck" in order(admitted(namespace.cluster, resource))


@pytest.fixture(scope="module")
def policies(module_namespace: Namespace, tmp_path_factory: pytest.TempPathFactory) -> str:
    """The output for three Applications, changed for Kubernetes 1.34 as its comment describes."""
    folder = tmp_path_factory.mktemp("repository")
    names = ("shop", "database", "web")
    manifests = chart_with(*map(client, ("Deployment", "StatefulSet", "CronJob")))
    manifests["apps.yaml"] = [application(name, module_namespace.name) for name in names]
    story.create_repository(folder, manifests)
    return story.suggest(folder, "--output=policy").replace("k8s.io/v1\n", "k8s.io/v1beta1\n")


@pytest.fixture(scope="module")
def home(module_namespace: Namespace, policies: str) -> Iterator[Namespace]:
    """The namespace of the Applications, after all policies have come into effect."""
    namespace = module_namespace
    samples = [pod(namespace, *owner) for owner in (*OWNERS, ("ReplicaSet", "shop-abc"))]
    try:
        namespace.kubectl("apply", "--filename=-", stdin=policies)
        until(lambda: all(gets_gate(namespace, sample) for sample in samples), policies)
        yield namespace
    finally:
        namespace.kubectl("delete", "--filename=-", stdin=policies, check=False)


@pytest.mark.usefixtures("services")
def test_charts_start_without_a_restart(home: Namespace, tmp_path: Path) -> None:
    """The pod gets the gate. The Deployment, which Argo CD compares with the chart, does not."""

    def install(release: str, chart: str) -> None:
        archive = tmp_path / f"{chart}.tgz"
        archive.write_bytes(tar_gz(story.chart_files(chart)))
        helm = home.cluster.inside(str(BIN / "helm"), f"--kubeconfig={kubeconfig('admin')}")
        subprocess.run([*helm, f"--namespace={home.name}", "install", release, archive], check=True)

    home.apply(story.LOGIN)
    story.assert_cold_start(home, install)
    assert order(home.get("deployment", "shop")["spec"]["template"]) == []


def test_the_policies_do_not_drift(home: Namespace, policies: str) -> None:
    """The API server adds no defaults, which Argo CD could report as a difference."""
    stored = json.loads(home.kubectl("get", "--filename=-", "-o=json", stdin=policies))["items"]
    printed = yaml.safe_load_all(policies)
    assert [item["spec"] for item in stored] == [item["spec"] for item in printed]


@pytest.mark.parametrize(
    "owner", [("Job", "web"), ("Job", "web-2"), ("ReplicaSet", "web-worker-abc")], ids="/".join
)
def test_equal_labels_are_not_enough(home: Namespace, owner: tuple[str, str]) -> None:
    """The pods of hooks and of other workloads get no gate."""
    assert not gets_gate(home, pod(home, *owner))


def test_other_namespaces_get_no_gate(home: Namespace) -> None:
    """A release with the same name may use another database."""
    namesake = pod(home)
    namesake["metadata"]["namespace"] = "default"
    assert not gets_gate(home, namesake)


def test_one_gate_follows_the_sidecar(home: Namespace) -> None:
    """The gate keeps its place after an upgrade adds a container. A pod's copy gets no second."""
    upgraded = pod(home)
    upgraded["spec"]["initContainers"].insert(0, {"name": "new", "image": "new"})
    once = admitted(home.cluster, upgraded)
    assert order(once) == ["new", "proxy", "precheck"]
    assert admitted(home.cluster, once)["spec"] == once["spec"]


@pytest.mark.parametrize("name", ["login", "password", "files", "proxy"])
def test_an_upgrade_never_blocks_a_pod(home: Namespace, name: str) -> None:
    """If the chart renames a Secret, key, volume or sidecar, the pod starts without the gate."""
    upgraded = json.dumps(pod(home)).replace(f'"{name}"', '"renamed"')
    assert not gets_gate(home, json.loads(upgraded))


def test_a_whole_secret_provides_the_key(home: Namespace) -> None:
    """The gate also fits a pod that uses the Secret through `envFrom`."""
    whole = pod(home)
    whole["spec"]["containers"][0] |= {"env": [], "envFrom": [{"secretRef": {"name": "login"}}]}
    assert gets_gate(home, whole)


def test_the_gate_has_the_cpu_of_the_application(home: Namespace) -> None:
    """The chart's limit is a number, and its request is a text."""
    resources = admitted(home.cluster, pod(home))["spec"]["initContainers"][-1]["resources"]
    assert (resources["requests"]["cpu"], resources["limits"]["cpu"]) == ("50m", "1")


def test_hostile_text_stays_text(home: Namespace) -> None:
    """Quotes, line breaks and other characters from a chart arrive unchanged."""
    gate = admitted(home.cluster, pod(home))["spec"]["initContainers"][-1]
    assert gate["volumeMounts"][0]["subPath"] == HOSTILE

"""Tests of pods whose gate waits for a name, and of the test cluster itself."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from harness.cluster.helpers import Cluster, Namespace, until
from harness.cluster.workloads import BUSYBOX, OURS, follow_guide
from harness.guides import ROOT

pytestmark = [pytest.mark.timeout(300)]


def waiting_pod(*targets: str) -> dict[str, object]:
    """Return a pod whose gate waits for these targets. The pod meets the Pod Security level
    `restricted`."""
    harden = {
        "allowPrivilegeEscalation": False,
        "capabilities": {"drop": ["ALL"]},
        "readOnlyRootFilesystem": True,
    }
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "shop"},
        "spec": {
            "automountServiceAccountToken": False,
            "terminationGracePeriodSeconds": 0,
            "securityContext": {
                "runAsNonRoot": True,
                "runAsUser": 65532,
                "seccompProfile": {"type": "RuntimeDefault"},
            },
            "initContainers": [
                {
                    "name": "precheck",
                    "image": OURS,
                    "imagePullPolicy": "IfNotPresent",
                    "args": list(targets),
                    "resources": {"limits": {"memory": "32Mi"}},
                    "securityContext": harden,
                }
            ],
            "containers": [
                {
                    "name": "shop",
                    "image": BUSYBOX,
                    "command": ["/bin/sleep", "infinity"],
                    "securityContext": harden,
                }
            ],
        },
    }


def test_pod_waits_for_a_name(namespace: Namespace) -> None:
    """A gate that waits for a Service's name opens when the Service exists.

    No container restarts.
    """
    namespace.apply(waiting_pod(f"mysql.{namespace.name}"))
    until(
        lambda: (
            "[name-not-found]" in namespace.kubectl("logs", "shop", "-c", "precheck", check=False)
        ),
        namespace.problems,
    )
    assert namespace.get("pod", "shop")["status"]["phase"] == "Pending"
    service = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "mysql"},
        "spec": {"selector": {"app": "mysql"}, "ports": [{"port": 3306}]},
    }
    namespace.apply(service)
    until(lambda: namespace.get("pod", "shop")["status"]["phase"] == "Running", namespace.problems)
    assert set(namespace.restarts().values()) == {0}
    assert "resolves to" in namespace.kubectl("logs", "shop", "-c", "precheck")


def test_pod_waits_until_dns_has_its_own_name(namespace: Namespace) -> None:
    """The kubelet's line for the pod in /etc/hosts does not open the gate, but `hostAliases` do."""
    pod: Any = waiting_pod(f"shop-0.shop.{namespace.name}.svc.cluster.local", "legacy.example")
    pod["metadata"]["labels"] = {"app": "shop"}
    aliases = [{"ip": "192.0.2.1", "hostnames": ["legacy.example"]}]
    pod["spec"] |= {"hostname": "shop-0", "subdomain": "shop", "hostAliases": aliases}
    namespace.apply(pod)

    def log() -> str:
        return namespace.kubectl("logs", "shop", "-c", "precheck", check=False)

    until(lambda: "publishNotReadyAddresses" in log(), namespace.problems)
    assert "ready: legacy.example: resolves to 192.0.2.1 in /etc/hosts" in log()
    spec = {"clusterIP": "None", "selector": {"app": "shop"}, "publishNotReadyAddresses": True}
    namespace.apply(
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "shop"}, "spec": spec}
    )
    until(lambda: namespace.get("pod", "shop")["status"]["phase"] == "Running", namespace.problems)


def test_dns_denies_only_missing_namespaces(namespace: Namespace) -> None:
    """The cluster's DNS server denies a namespace only if it does not exist.

    This is how the gate tells the name of a missing Service from a name on the Internet.
    """
    missing = f"no-{namespace.name}"
    namespace.apply(
        waiting_pod(*(f"{name}.svc.cluster.local" for name in (namespace.name, missing)))
    )

    def log() -> str:
        return namespace.kubectl("logs", "shop", "-c", "precheck", check=False)

    until(lambda: log().count("waiting: ") == 2, namespace.problems)
    causes = {line.split()[2].split(".")[0]: line.split()[-1] for line in log().splitlines()[:2]}
    assert causes == {namespace.name: "[no-addresses]", missing: "[name-not-found]"}


@pytest.mark.smoke
@pytest.mark.usefixtures("services")
def test_the_first_example(namespace: Namespace) -> None:
    """The commands of the Kubernetes guide start a pod, show its wait, and open its gate."""
    follow_guide(namespace, "first")


@pytest.mark.smoke
def test_pod_security_restricted(cluster: Cluster, namespace: Namespace) -> None:
    """A pod with a gate can run in a namespace that enforces the Pod Security level `restricted`.

    The test also creates a pod without a `securityContext`. The API server refuses it, which proves
    that the namespace enforces the level.
    """
    cluster.kubectl(
        "label", "namespace", namespace.name, "pod-security.kubernetes.io/enforce=restricted"
    )
    namespace.apply(waiting_pod("localhost"))
    plain = waiting_pod("localhost")
    plain["metadata"] = {"name": "plain"}
    spec = plain["spec"]
    assert isinstance(spec, dict)
    del spec["securityContext"]
    error = namespace.kubectl("apply", "-f", "-", stdin=json.dumps(plain), check=False)
    assert "violates PodSecurity" in error
    until(lambda: namespace.get("pod", "shop")["status"]["phase"] == "Running", namespace.problems)


def test_two_nodes_are_ready(cluster: Cluster) -> None:
    """The test cluster has two nodes.

    Its audit log contains requests from the kubelet, kubectl, the scheduler and CoreDNS.
    """
    nodes = json.loads(cluster.kubectl("get", "nodes", "-o=json"))["items"]
    assert [node["metadata"]["name"] for node in nodes] == ["node-1", "node-2"]
    agents = {event.get("userAgent", "").partition("/")[0] for event in cluster.audit()}
    assert {"kubelet", "kubectl", "kube-scheduler", "CoreDNS"} <= agents


def test_evidence_of_a_failure(namespace: Namespace, tmp_path: Path) -> None:
    """The report of a failed test contains the states, events and logs of its pods."""
    namespace.apply(waiting_pod(f"absent.{namespace.name}.svc"))
    log = ("logs", "shop", "-c", "precheck")
    until(lambda: "[name-not-found]" in namespace.kubectl(*log, check=False), namespace.problems)
    (tmp_path / "test_failure.py").write_text(f"""
from harness.cluster.helpers import Cluster, Namespace

def test():
    namespace = Namespace(Cluster(), "")
    namespace.name = "{namespace.name}"
    assert bool(namespace.pods()) is False
""")
    words = [sys.executable, "-m", "pytest", "-p", "tests.cluster.conftest"]
    words += [f"--rootdir={tmp_path}", str(tmp_path)]
    report = subprocess.run(words, cwd=ROOT, capture_output=True, text=True).stdout
    evidence = report.partition(f" namespace {namespace.name} ")[2]
    for part in ('"restartCount":0', "Scheduled", "log of shop/precheck", "[name-not-found]"):
        assert part in evidence, report

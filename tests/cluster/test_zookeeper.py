"""The ZooKeeper example. One app waits for the servers' names, and another app waits for a quorum.

The tests apply all objects at once.
"""

from typing import Any

import pytest

from harness.cluster.helpers import (
    EXAMPLES,
    Namespace,
    addresses_since,
    expected_log,
    gate_result,
    ready_since,
    until,
)
from tools.cluster.images import REGISTRY

pytestmark = [pytest.mark.timeout(600), pytest.mark.usefixtures("services")]

STORY = EXAMPLES / "zookeeper"


@pytest.fixture(scope="module")
def story(module_namespace: Namespace, services: None) -> Namespace:
    """Apply the ZooKeeper example, and wait until all its pods are ready."""
    module_namespace.apply(STORY)
    module_namespace.wait_ready()
    return module_namespace


@pytest.mark.smoke
def test_nothing_restarts(story: Namespace) -> None:
    """All servers and apps start together and become ready, and no container restarts."""
    restarts = story.restarts()
    assert set(restarts.values()) == {0}, restarts
    assert len(restarts) == 10


@pytest.mark.smoke
def test_names_do_not_prove_a_quorum(story: Namespace) -> None:
    """A gate that waits for the servers' names opens before any server is ready.

    The names resolve early because the Service sets `publishNotReadyAddresses`. A gate that waits
    for a quorum opens only after two servers are ready.
    """
    servers = story.get("pods", "--selector=app=zookeeper")["items"]
    # Each server has a gate that waits for all three names. These gates open before any server is
    # ready.
    first, second, _ = sorted(ready_since(server) for server in servers)
    assert all(gate_result(server)["finishedAt"] <= first for server in servers)
    # The app `daemon` waits for the names, and the app `locks` waits for a quorum.
    assert addresses_since(servers) <= gate_result(story.pod("daemon"))["finishedAt"] <= first
    assert gate_result(story.pod("locks"))["finishedAt"] >= second


def test_servers_log_to_standard_error(story: Namespace) -> None:
    """`kubectl logs` shows the servers' logs.

    This needs our changes to Debian's settings of ZooKeeper.
    """
    assert "binding to port" in story.kubectl("logs", "zookeeper-0")


def test_logs(story: Namespace) -> None:
    """The gates' logs contain the expected lines.

    A gate that has opened leaves its result in the pod's status.
    """
    daemon, locks = story.pod("daemon"), story.pod("locks")
    assert set(expected_log("zookeeper-names")) <= set(story.gate_log(daemon)), story.gate_log(
        daemon
    )
    log = story.gate_log(locks)
    ready = [line for line in log if line.startswith("ready: zookeeper:")]
    assert len(ready) == 1, log
    assert ready[0].endswith("are 2 voters of one ensemble and share a session")
    for pod in (daemon, locks):
        assert gate_result(pod)["message"].startswith("open ")


def test_pods_that_wait_for_their_own_names(namespace: Namespace) -> None:
    """Without `publishNotReadyAddresses`, a gate waits in vain for its own server's name."""
    objects = [
        resource for resource in namespace.rendered(STORY) if resource["kind"] != "Deployment"
    ]
    (headless,) = [e for e in objects if e["metadata"]["name"] == "zookeeper-headless"]
    headless["spec"]["publishNotReadyAddresses"] = False
    namespace.apply(*objects)
    until(lambda: len(unready_addresses(namespace)) == 3, namespace.problems)
    # The pods have addresses, but their names do not resolve. So a gate with `not(NAME)` opens.
    name = f"zookeeper-0.zookeeper-headless.{namespace.name}.svc"
    namespace.apply(pod_with_gate(f"not({name})"))
    until(
        lambda: namespace.get("pod", "gate")["status"]["phase"] == "Succeeded", namespace.problems
    )
    log = namespace.kubectl("logs", "zookeeper-0", "-c", "precheck")
    assert f"ready: {name}" not in log
    assert "[name-not-found]" in log

    headless["spec"]["publishNotReadyAddresses"] = True
    namespace.apply(headless)
    namespace.wait_ready()
    assert set(namespace.restarts().values()) == {0}


def test_server_needs_its_own_name(namespace: Namespace) -> None:
    """Without a gate, ZooKeeper exits with status 14 if its own name does not resolve yet."""
    objects = [
        resource for resource in namespace.rendered(STORY) if resource["kind"] != "Deployment"
    ]
    for resource in objects:
        if resource["kind"] == "Service":
            resource["spec"]["publishNotReadyAddresses"] = False
        if resource["kind"] == "StatefulSet":
            resource["spec"]["replicas"] = 1
            del resource["spec"]["template"]["spec"]["initContainers"]
    namespace.apply(*objects)
    until(lambda: sum(namespace.restarts().values()) > 0, namespace.problems)
    ends: set[int] = set()

    def ended() -> bool:
        # While the new container runs, the kubelet may already have removed the one before it.
        (status,) = namespace.pod("zookeeper")["status"]["containerStatuses"]
        for state in (status["state"], status["lastState"]):
            if "terminated" in state:
                ends.add(state["terminated"]["exitCode"])
        return bool(ends)

    until(ended, namespace.problems)
    assert ends == {14}


def unready_addresses(namespace: Namespace) -> list[str]:
    """Return the addresses of the ZooKeeper servers that are not ready."""
    slices = namespace.get("endpointslices", "-l=kubernetes.io/service-name=zookeeper-headless")
    return [
        endpoint["addresses"][0]
        for endpoint_slice in slices["items"]
        for endpoint in endpoint_slice["endpoints"] or ()
        if not endpoint["conditions"]["ready"]
    ]


def pod_with_gate(target: str) -> dict[str, Any]:
    """Return a pod that contains only a gate. The pod succeeds when the target is ready."""
    gate = {
        "name": "gate",
        "image": f"{REGISTRY}/service-precheck:1",
        "imagePullPolicy": "IfNotPresent",
        "args": [target],
    }
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "gate"},
        "spec": {"restartPolicy": "Never", "containers": [gate]},
    }

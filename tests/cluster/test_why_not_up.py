"""`precheck why` finds faults that ready pods hide. Each test asks at a chosen moment."""

import json
import re
import subprocess
from collections.abc import Callable

import pytest

from harness.cluster.asking import why, why_as_viewer
from harness.cluster.helpers import Namespace, Object, new, until
from harness.cluster.policy import annotated, through_component
from harness.cluster.workloads import OURS, PROBE, job, server, template, workload
from tools.cluster.daemons import nodes
from tools.cluster.settings import BIN

pytestmark = [pytest.mark.timeout(400)]


def cause_kinds(answer: Object) -> list[str]:
    return [cause["kind"] for cause in answer["causes"]]


def test_a_pod_that_is_ready_between_restarts(namespace: Namespace) -> None:
    """A workload that keeps restarting is not up, although its readiness probe passes."""
    liveness = {**PROBE, "tcpSocket": {"port": 9000}, "initialDelaySeconds": 10}
    namespace.apply(workload("Deployment", "kiosk", server("echo open", livenessProbe=liveness)))
    until(lambda: max(namespace.restarts().values(), default=0) >= 2, namespace.problems)
    namespace.wait_ready()
    (cause,) = why(namespace)["causes"]
    assert (cause["kind"], cause["objects"]) == ("probe", ["deployment/kiosk"])
    assert re.findall(r"\d{4}", cause["text"]) == ["9000", "8000"]
    assert cause["steps"][-1]["quotes"][-1].endswith("open")


def test_a_liveness_probe_that_gets_404(namespace: Namespace) -> None:
    """The server answers, so more time would not help. The question is a label selector."""
    liveness = {"httpGet": {"port": 8000, "path": "/helth"}, "periodSeconds": 1}
    container = server(livenessProbe=liveness, readinessProbe=None)
    namespace.apply(workload("Deployment", "kiosk", container))
    until(lambda: max(namespace.restarts().values(), default=0) >= 2, namespace.problems)
    (cause,) = why(namespace, "-l", "app in (kiosk)")["causes"]
    assert "/helth" in cause["text"]
    assert "time" not in cause["advice"]


def test_a_gate_that_waits_again(namespace: Namespace) -> None:
    """As after a node's restart, a pod loses its sandbox. The application has not crashed."""
    # Without a grace period, the pod would be gone while its server still accepts connections.
    graceful = template("db", server(), terminationGracePeriodSeconds=1)
    namespace.apply(
        workload("Deployment", "db", template=graceful),
        new("Service", "db", spec={"selector": {"app": "db"}, "ports": [{"port": 8000}]}),
        through_component(annotated("db:8000", terminationGracePeriodSeconds=1)),
    )
    namespace.wait_ready()
    namespace.kubectl("scale", "deployment/db", "--replicas=0")
    until(lambda: len(namespace.pods()) == 1, namespace.problems)
    pod = namespace.get("pod", "shop")
    (node,) = (node for node in nodes() if node.name == pod["spec"]["nodeName"])
    ctr = (str(BIN / "ctr"), f"--address={node.socket}", "--namespace=k8s.io")
    labels = (
        f'labels."io.kubernetes.pod.uid"=={pod["metadata"]["uid"]},'
        'labels."io.cri-containerd.kind"==sandbox'
    )
    sandbox = subprocess.check_output([*ctr, "containers", "list", "--quiet", labels], text=True)
    subprocess.run([*ctr, "tasks", "kill", "--signal=KILL", sandbox.strip()], check=True)
    running = "--for=jsonpath={.status.initContainerStatuses[0].state.running.startedAt}"
    namespace.kubectl("wait", "pod/shop", running, "--timeout=2m")
    (cause,) = why(namespace)["causes"]
    assert (cause["kind"], cause["objects"]) == ("off", ["deployment/db"])


@pytest.mark.parametrize("policy", ["Never", "OnFailure"])
def test_the_second_attempt_of_a_job(namespace: Namespace, policy: str) -> None:
    """The answer quotes the attempt that has failed."""
    tally = job("tally", "until [ -e /fail ]; do sleep 1; done; echo error: bad row; exit 3")
    tally["spec"]["backoffLimit"] = 6
    tally["spec"]["template"]["spec"]["restartPolicy"] = policy
    namespace.apply(tally)

    def is_in_attempt(number: int) -> bool:
        pods = (pod["status"] for pod in namespace.pods())
        statuses = [status for pod in pods for status in pod.get("containerStatuses", ())]
        attempts = sum(1 + status["restartCount"] for status in statuses)
        return attempts == number and any(status["ready"] for status in statuses)

    until(lambda: is_in_attempt(1), namespace.problems)
    assert cause_kinds(why(namespace)) == ["starting"]
    namespace.kubectl("exec", "job/tally", "--", "touch", "/fail", check=False)
    until(lambda: is_in_attempt(2), namespace.problems)
    answer = why(namespace)
    assert cause_kinds(answer) == ["job"]
    assert "error: bad row" in str(answer["causes"])


def test_the_class_of_an_ingress(namespace: Namespace) -> None:
    """A missing class is a fault. The role `view` may not list classes, and the answer says so."""
    version = "networking.k8s.io/v1"
    backend = {"service": {"name": "web", "port": {"number": 8000}}}
    spec = {"ingressClassName": namespace.name, "defaultBackend": backend}
    namespace.apply(
        workload("Deployment", "web", server()),
        new("Service", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 8000}]}),
        new("Ingress", "front", version, spec=spec),
    )
    namespace.wait_ready()
    (cause,) = why(namespace)["causes"]
    assert cause["kind"] == "missing"
    assert namespace.name in cause["text"]
    assert "ingressclass" in cause["command"]
    assert "ingressclasses" in str(why_as_viewer(namespace, "ingress/front")["notes"])
    namespace.apply(new("IngressClass", namespace.name, version, spec={"controller": "a.test/b"}))
    assert "ingress" in str(why(namespace, status=0)["checked"])
    namespace.kubectl("delete", "ingressclass", namespace.name)


def test_a_wait_for_an_operator(namespace: Namespace, custom: Callable[[str, str], Object]) -> None:
    """The search goes on at the pods of the object, even for a user who may not read its kind."""
    (broker,) = namespace.apply(custom("broker", "v1"))
    kind = f"broker.{broker['apiVersion'].partition('/')[0]}"

    def report(status: str) -> None:
        members = {"type": "MembersReady", "status": status, "message": "counted by the test"}
        patch = {"status": {"conditions": [members, {"type": "BrokerAvailable", "status": "True"}]}}
        options = "--subresource=status", "--type=merge", f"-p={json.dumps(patch)}"
        namespace.kubectl("patch", kind, "one", *options)

    report("False")
    owner = {"apiVersion": broker["apiVersion"], "kind": "Broker", "name": "one"}
    owner |= {"uid": namespace.get(kind, "one")["metadata"]["uid"], "controller": True}
    members = workload("StatefulSet", "members", server(image="absent", imagePullPolicy="Never"))
    members["metadata"]["ownerReferences"] = [owner]
    shop = workload("Deployment", "shop", server())
    gate: Object = {"name": "precheck", "image": OURS, "args": [f"kube://{kind}/one"]}
    gate |= {"resources": {"limits": {"memory": "48Mi"}}}
    shop["spec"]["template"]["spec"]["initContainers"] = [gate]
    account = f"--serviceaccount={namespace.name}:default"
    namespace.kubectl("create", "rolebinding", "gate", "--clusterrole=cluster-admin", account)
    namespace.apply(members, shop)

    namespace.wait_for_status("containerStatuses[0].state", "ErrImageNeverPull")
    log = "logs", "deployment/shop", "--container=precheck"
    until(lambda: "waiting" in namespace.kubectl(*log, check=False), namespace.problems)
    namespace.wait_for_running_gate()
    for answer in (why_as_viewer(namespace, "shop"), why(namespace, "broker/one")):
        (cause,) = (cause for cause in answer["causes"] if cause["kind"] == "image")
        assert "absent" in cause["text"]
        assert "broker/one" in cause["advice"]

    namespace.kubectl("delete", "statefulset", "members", "--cascade=foreground")
    assert re.search("MembersReady.*counted by the test", str(why(namespace, "shop", "--no-logs")))
    report("True")
    namespace.wait_ready()
    assert why(namespace, "broker/one", status=0)["verdict"] == "up"

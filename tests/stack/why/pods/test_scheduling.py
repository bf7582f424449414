"""Pods that fit on no node."""

import copy

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import Fault, expect
from tests.stack.why.situations import ago, condition


def test_a_daemonset_that_fits_no_node() -> None:
    """Such a DaemonSet is a cause if the question names it.

    In a whole namespace, it may be unused.
    """
    snapshot = Snapshot.of("daemonset-lacks-a-host-path")
    agent = snapshot.manifest("DaemonSet", "log-agent")
    agent["spec"]["template"]["spec"]["nodeSelector"] = {"pool": "gpu"}
    agent["status"] = {"desiredNumberScheduled": 0, "observedGeneration": 1}
    snapshot.objects = [agent]
    fault = Fault(
        CauseKind.SCHEDULING, "daemonset/log-agent", command="daemonset/log-agent -o yaml"
    )
    assert "nodeSelector" in expect(snapshot, "log-agent", fault).advice
    assert snapshot.answer().verdict == "up"


def test_a_node_selector_and_a_taint() -> None:
    """The tainted node may have the label, so the answer does not blame only the selector."""
    snapshot = Snapshot.of("no-node-has-the-label")
    fault = Fault(
        CauseKind.SCHEDULING, "deployment/ranker", "pool=gpu-large", command="--show-labels"
    )
    advice = expect(snapshot, "", fault).advice
    assert "nodeSelector" in advice
    assert "tolerations" not in advice
    condition(snapshot.manifest("Pod", "ranker"), "PodScheduled")["message"] = (
        "0/2 nodes are available: 1 node(s) didn't match Pod's node affinity/selector, "
        "1 node(s) had untolerated taint(s)."
    )
    advice = expect(snapshot, "", fault).advice
    assert "nodeSelector" in advice
    assert "tolerations" in advice


@pytest.mark.parametrize(
    "other",
    [
        "were unschedulable",
        "didn't have free ports for the requested pod ports",
        "didn't match pod anti-affinity rules",
        "didn't match pod topology spread constraints",
    ],
)
def test_a_node_selector_and_another_reason(other: str) -> None:
    """A cordoned node may have the label. A node that fails a later check has it."""
    snapshot = Snapshot.of("no-node-has-the-label")
    condition(snapshot.manifest("Pod", "ranker"), "PodScheduled")["message"] = (
        "0/2 nodes are available: 1 node(s) didn't match Pod's node affinity/selector, "
        f"1 node(s) {other}."
    )
    found = expect(snapshot, "", Fault(CauseKind.SCHEDULING, "deployment/ranker"))
    assert other in found.text
    assert "pool=gpu-large" not in found.sentence
    assert "nodeSelector" not in found.advice
    assert ("podAntiAffinity" in found.advice) == ("anti-affinity" in other)


def test_anti_affinity() -> None:
    """If each node already has a pod that this one avoids, the advice lists the ways out."""
    snapshot = Snapshot.of("no-node-has-the-label")
    scheduled = condition(snapshot.manifest("Pod", "ranker"), "PodScheduled")
    scheduled["message"] = (
        "0/2 nodes are available: 2 node(s) didn't match pod anti-affinity rules."
    )
    fault = Fault(
        CauseKind.SCHEDULING, "deployment/ranker", "anti-affinity", command="get pods -o wide"
    )
    found = expect(snapshot, "", fault)
    assert "podAntiAffinity" in found.advice
    # If a node is unfit for another reason, the answer must not make the same claim about all.
    scheduled["message"] += " 1 node(s) were unschedulable."
    assert expect(snapshot, "", fault).sentence != found.sentence


def test_a_rollout_without_a_spare_node() -> None:
    """If the old pods fill all nodes, one of them has to go first."""
    snapshot = Snapshot.of("endpoint-reports-down")
    new = copy.deepcopy(snapshot.manifest("Pod", "api"))
    new["metadata"] |= {"name": "api-new", "uid": "new"}
    new["metadata"]["labels"]["pod-template-hash"] = "new"
    new["metadata"]["ownerReferences"][0]["name"] = "api-new"
    new["metadata"]["creationTimestamp"] = ago(snapshot, 20)
    del new["spec"]["nodeName"]
    message = "0/1 nodes are available: 1 node(s) didn't match pod anti-affinity rules."
    scheduled = {"type": "PodScheduled", "status": "False", "message": message}
    new["status"] = {"phase": "Pending", "conditions": [scheduled]}
    snapshot.objects.append(new)
    snapshot.manifest("Deployment", "api")["status"]["replicas"] = 2
    assert (
        "maxUnavailable"
        in expect(snapshot, "api", Fault(CauseKind.SCHEDULING, "deployment/api")).advice
    )


def test_the_anti_affinity_of_old_pods() -> None:
    """A StatefulSet does not replace the pods whose old rule keeps its new pod out."""
    snapshot = Snapshot.of("peers-are-not-published")
    old, new = snapshot.manifest("Pod", "etcd-0"), snapshot.manifest("Pod", "etcd-1")
    del new["spec"]["nodeName"]
    scheduled = condition(new, "PodScheduled")
    scheduled["message"] = "1 node(s) didn't match pod anti-affinity rules."
    fault = Fault(CauseKind.SCHEDULING, "statefulset/etcd", "anti-affinity")
    advice = expect(snapshot, "etcd-1", fault).advice
    assert "podAntiAffinity" in advice
    assert "delete" in advice
    scheduled["message"] = "1 node(s) didn't satisfy existing pods anti-affinity rules."
    assert not expect(
        snapshot, "etcd-1", Fault(CauseKind.SCHEDULING, "statefulset/etcd")
    ).cause.advice
    rule = {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "zone"}]}
    old["spec"]["affinity"] = {"podAntiAffinity": rule}
    assert "etcd-0" in expect(snapshot, "etcd-1", fault).advice

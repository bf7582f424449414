"""The rules that decide when an object of each kind is ready."""

import pytest
from hypothesis import given, settings

from service_precheck.core.verdict import Verdict
from service_precheck.kubernetes import rules
from service_precheck.kubernetes.kinds import Kind, built_in, names
from tests.kubernetes.objects import (
    ANY_OBJECT,
    READY_OBJECTS,
    Changes,
    Object,
    changed,
    condition,
)

CUSTOM = Kind("gadget", "gadgets", "example.org", "v1")

NEWER: Changes = {"metadata.generation": 3}

UNSEEN: Changes = {"status.observedGeneration": None}

ON_DELETE: Changes = {
    "spec.updateStrategy": {"type": "OnDelete"},
    "status.updatedReplicas": 0,
    "status.updatedNumberScheduled": 0,
    "status.currentRevision": "a",
}

PARTITION: Changes = {
    "spec.updateStrategy.rollingUpdate.partition": 2,
    "status.currentRevision": "a",
}

LATE: Changes = {
    "status.conditions": [condition("Progressing", "False", reason="ProgressDeadlineExceeded")],
}

PAUSED: Changes = {
    "spec.paused": True,
    "status.conditions": [condition("Progressing", "Unknown", reason="DeploymentPaused")],
}

REPLICAS: list[tuple[Changes, str]] = [
    ({"status.availableReplicas": 1}, "1 of 2 replicas available"),
    ({"status.fullyLabeledReplicas": 1}, "1 of 2 replicas with the labels of its template"),
    ({"status.replicas": 3}, "has 3 replicas instead of 2"),
    ({"spec.replicas": 1}, "has 2 replicas instead of 1"),
    ({"spec.replicas": None}, "has 2 replicas instead of 1"),
    (
        {"status.conditions": [condition("ReplicaFailure", reason="FailedCreate")]},
        "cannot create or delete replicas (FailedCreate)",
    ),
]

CASES: list[tuple[str, Changes, str | None, str]] = [
    *((kind, {}, None, "") for kind in READY_OBJECTS),
    *(
        (kind, change, "not-ready", "has changes that its controller has not processed yet")
        for kind in ("deployment", "statefulset", "daemonset", "replicaset", "rc")
        for change in (NEWER, UNSEEN)
    ),
    ("pod", {"status.phase": "Succeeded", "status.conditions": []}, None, "has succeeded"),
    ("pod", {"status.phase": "Failed"}, "not-ready", "has failed"),
    ("pod", {"status.conditions.0.status": "False"}, "not-ready", "is Running, but not ready"),
    ("pod", {"status.conditions": []}, "not-ready", "is Running, but not ready"),
    ("pod", NEWER, "not-ready", "not ready (the condition describes an older version"),
    # Older kubelets do not set the generation of a condition. Such a condition always counts.
    ("pod", NEWER | UNSEEN, None, "is ready"),
    (
        "pod",
        {
            "status.conditions": [],
            "status.containerStatuses": [
                {"name": "a", "state": {"waiting": {"reason": "ErrImagePull"}}}
            ],
        },
        "not-ready",
        "container a is waiting: ErrImagePull",
    ),
    ("deployment", {"status.updatedReplicas": 1}, "not-ready", "1 of 2 replicas updated"),
    ("deployment", {"status.availableReplicas": 1}, "not-ready", "1 of 2 replicas available"),
    ("deployment", {"status.replicas": 3}, "not-ready", "3 replicas instead of 2"),
    ("deployment", {"spec.replicas": 1}, "not-ready", "2 replicas instead of 1"),
    ("deployment", {"spec.replicas": None}, "not-ready", "2 replicas instead of 1"),
    (
        "deployment",
        LATE,
        "not-ready",
        "has all its replicas, but reports no progress (ProgressDeadlineExceeded)",
    ),
    (
        "deployment",
        LATE | {"status.updatedReplicas": 1},
        "not-ready",
        "1 of 2 replicas updated (ProgressDeadlineExceeded)",
    ),
    ("deployment", PAUSED, None, "is rolled out"),
    (
        "deployment",
        {"spec.replicas": 0, "status": {"observedGeneration": 2}},
        None,
        "0 of 0 replicas available",
    ),
    ("statefulset", {"status.readyReplicas": 2}, "not-ready", "2 of 3 replicas ready"),
    *(
        ("statefulset", strategy | {"spec.minReadySeconds": 60} | change, cause, seen)
        for strategy in ({}, ON_DELETE)
        for change, cause, seen in (
            ({"status.availableReplicas": 1}, "not-ready", "1 of 3 replicas available"),
            ({"status.availableReplicas": 3}, None, "3 of 3 replicas ready"),
        )
    ),
    ("statefulset", {"status.updatedReplicas": 2}, "not-ready", "2 of 3 replicas updated"),
    ("statefulset", {"status.replicas": 4}, "not-ready", "4 replicas instead of 3"),
    ("statefulset", {"spec.replicas": 2}, "not-ready", "3 replicas instead of 2"),
    ("statefulset", {"spec.replicas": None}, "not-ready", "3 replicas instead of 1"),
    (
        "statefulset",
        {"status.currentRevision": "a"},
        "not-ready",
        "rolling out from revision a to b",
    ),
    ("statefulset", PARTITION | {"status.updatedReplicas": 1}, None, "is rolled out"),
    (
        "statefulset",
        PARTITION | {"status.updatedReplicas": 0},
        "not-ready",
        "0 of 1 replicas updated",
    ),
    ("statefulset", ON_DELETE, None, "has 3 of 3 replicas ready"),
    ("statefulset", ON_DELETE | {"status.readyReplicas": 2}, "not-ready", "2 of 3 replicas"),
    ("statefulset", ON_DELETE | {"status.replicas": 4}, "not-ready", "4 replicas instead of 3"),
    ("daemonset", {"status.updatedNumberScheduled": 1}, "not-ready", "1 of 2 pods updated"),
    ("daemonset", {"status.numberAvailable": 1}, "not-ready", "1 of 2 pods available"),
    ("daemonset", ON_DELETE, None, "2 of 2 pods available"),
    ("daemonset", ON_DELETE | {"status.numberAvailable": 1}, "not-ready", "1 of 2 pods"),
    *(
        (kind, change, "not-ready", seen)
        for kind in ("replicaset", "rc")
        for change, seen in REPLICAS
    ),
    ("job", {"status.conditions.0.type": "Failed"}, "failed", "has failed"),
    ("job", {"status.conditions.0.type": "FailureTarget"}, "failed", "has failed"),
    ("job", {"status.conditions.0.status": "False"}, "not-ready", "has no pods yet"),
    ("job", {"status": {"active": 2, "failed": 1}}, "not-ready", "with 2 active and 1 failed pods"),
    (
        "job",
        {"status": {"succeeded": 1}},
        "not-ready",
        "is not complete yet, and has no active pods",
    ),
    (
        "job",
        {"status": {"uncountedTerminatedPods": {"succeeded": ["u"]}}},
        "not-ready",
        "has no active pods",
    ),
    ("job", {"status": {}, "spec.suspend": True}, "not-ready", "is suspended"),
    ("pvc", {"status.phase": "Pending"}, "not-ready", "is Pending, not bound"),
    ("pvc", {"status": None}, "not-ready", "is new, not bound"),
    ("pvc", {"status.phase": "Available"}, "not-ready", "is Available, not bound"),
    ("pv", {"status.phase": "Available"}, None, "is available"),
    ("pv", {"status.phase": "Released"}, "not-ready", "is Released, not bound"),
    ("ingress", {"status.loadBalancer.ingress.0": {"ip": "10.0.0.1"}}, None, "10.0.0.1"),
    ("ingress", {"status.loadBalancer.ingress.0": {}}, "not-ready", "has no address yet"),
    ("ingress", {"status": {}}, "not-ready", "has no address yet"),
    ("gateway", {"status.addresses": []}, "not-ready", "has no address yet"),
    ("gateway", {"status.conditions": []}, None, "has the address 10.0.0.1"),
    ("gateway", {"status.conditions.0.status": "False"}, "not-ready", "is not programmed"),
    ("gateway", {"status.conditions.0.status": "Unknown"}, "not-ready", "is not programmed"),
    ("gateway", NEWER, "not-ready", "not programmed (the condition describes an older version"),
    (
        "crd",
        {"status.conditions.0.status": "False"},
        "not-ready",
        "names that the API server does not accept",
    ),
    ("crd", {"status.conditions.1.status": "False"}, "not-ready", "is not established"),
    ("crd", {"status": {}}, "not-ready", "is not established"),
    ("namespace", {"status.phase": "Terminating"}, "not-ready", "is Terminating"),
    ("node", {"status.conditions.0.status": "Unknown"}, "not-ready", "is not ready"),
]


def test_table_covers_each_rule() -> None:
    """For each rule, `CASES` contains an object that is ready and one that is not."""
    judged = {kind.name for word in READY_OBJECTS if (kind := built_in(word)) is not None}
    assert set(rules._RULES) <= judged
    kinds_with_failures = {kind for kind, _, cause, _ in CASES if cause is not None}
    assert {kind for kind, resource in READY_OBJECTS.items() if resource} <= kinds_with_failures


@pytest.mark.parametrize(("word", "changes", "cause", "seen"), CASES)
def test_object_is_judged(word: str, changes: Changes, cause: str | None, seen: str) -> None:
    """An object is ready when kubectl, Argo CD and Flux also consider it ready."""
    kind = built_in(word)
    assert kind is not None
    verdict = rules.judge(kind, changed(READY_OBJECTS[word], changes))
    assert verdict.cause == cause, verdict
    assert seen in verdict.seen


@pytest.mark.parametrize(
    ("seen", "whole", "newest", "counts"),
    [
        (None, None, 2, True),
        (None, None, None, True),
        (None, 2, 2, True),
        (None, 1, 2, False),
        (None, 0, 2, False),
        (None, 2, None, True),
        (1, None, 2, False),
        (2, None, 2, True),
        # If both the condition and the status state a generation, use the condition's.
        (2, 1, 2, True),
        (1, 2, 2, False),
        (3, None, 2, True),
    ],
)
def test_outdated_condition_does_not_count(
    seen: int | None, whole: int | None, newest: int | None, counts: bool
) -> None:
    """If a condition describes an older generation of the object, ignore it, as `kubectl wait`
    does.

    If the condition does not state its generation, use the generation of the whole status. Nodes
    and jobs state neither of them, so their conditions always count.
    """

    def known(**numbers: int | None) -> Object:
        return {name: number for name, number in numbers.items() if number is not None}

    resource: Object = {
        "metadata": known(generation=newest),
        "status": {
            **known(observedGeneration=whole),
            "conditions": [condition("Available", **known(observedGeneration=seen))],
        },
    }
    status, _ = rules.condition(resource, "Available")
    assert status == ("True" if counts else rules.OUTDATED)


@pytest.mark.slow
@settings(max_examples=300, deadline=None)
@given(ANY_OBJECT)
def test_any_object_gets_a_verdict(resource: Object) -> None:
    """Whatever an object contains, its rule returns a verdict and raises nothing."""
    for name in names():
        kind = built_in(name)
        assert kind is not None
        assert isinstance(rules.judge(kind, resource), Verdict)
    assert isinstance(rules.judge(CUSTOM, resource), Verdict)

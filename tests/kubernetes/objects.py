"""A ready object of each kind, and a function that changes its fields."""

import json
from typing import Any

from hypothesis import strategies as st

Object = dict[str, Any]

READY = {"type": "Ready", "status": "True"}


def condition(kind: str, status: str = "True", **more: object) -> Object:
    """Return a condition of an object."""
    return {"type": kind, "status": status, **more}


READY_OBJECTS: dict[str, Object] = {
    "pod": {
        "metadata": {"generation": 2},
        "status": {"observedGeneration": 2, "phase": "Running", "conditions": [READY]},
    },
    "deployment": {
        "metadata": {"generation": 2},
        "spec": {"replicas": 2},
        "status": {
            "observedGeneration": 2,
            **dict.fromkeys(("replicas", "updatedReplicas", "availableReplicas"), 2),
            "conditions": [condition("Progressing", reason="NewReplicaSetAvailable")],
        },
    },
    "statefulset": {
        "metadata": {"generation": 2},
        "spec": {
            "replicas": 3,
            "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}},
        },
        "status": {
            "observedGeneration": 2,
            **dict.fromkeys(("replicas", "readyReplicas", "updatedReplicas"), 3),
            **dict.fromkeys(("currentRevision", "updateRevision"), "b"),
        },
    },
    "daemonset": {
        "metadata": {"generation": 2},
        "spec": {"updateStrategy": {"type": "RollingUpdate"}},
        "status": {
            "observedGeneration": 2,
            "desiredNumberScheduled": 2,
            "updatedNumberScheduled": 2,
            "numberAvailable": 2,
        },
    },
    **{
        kind: {
            "metadata": {"generation": 2},
            "spec": {"replicas": 2},
            "status": {
                "observedGeneration": 2,
                **dict.fromkeys(("replicas", "fullyLabeledReplicas", "availableReplicas"), 2),
            },
        }
        for kind in ("replicaset", "rc")
    },
    "job": {"metadata": {"generation": 2}, "status": {"conditions": [condition("Complete")]}},
    "pvc": {"status": {"phase": "Bound"}},
    "pv": {"status": {"phase": "Bound"}},
    "ingress": {"status": {"loadBalancer": {"ingress": [{"hostname": "lb.example"}]}}},
    "gateway": {
        "metadata": {"generation": 2},
        "status": {
            "addresses": [{"value": "10.0.0.1"}],
            "conditions": [condition("Programmed", observedGeneration=2)],
        },
    },
    "crd": {"status": {"conditions": [condition("NamesAccepted"), condition("Established")]}},
    "namespace": {"status": {"phase": "Active"}},
    "node": {"status": {"conditions": [READY]}},
    **{kind: {} for kind in ("cronjob", "limitrange", "quota", "endpoints", "secret")},
}

# Maps the path of a field, such as "status.phase", to its new value. None removes the field.
Changes = dict[str, object]


def changed(resource: Object, changes: Changes) -> Object:
    """Return a copy of an object with some fields changed."""
    copy: Object = json.loads(json.dumps(resource))
    for path, value in changes.items():
        *before, last = path.split(".")
        parent: Any = copy
        for step in before:
            parent = parent[int(step)] if isinstance(parent, list) else parent.setdefault(step, {})
        if isinstance(parent, list):
            parent[int(last)] = value
        elif value is None:
            del parent[last]
        else:
            parent[last] = value
    return copy


_FIELDS = (
    "status",
    "spec",
    "metadata",
    "conditions",
    "type",
    "replicas",
    "phase",
    "addresses",
    "generation",
    "observedGeneration",
    "loadBalancer",
    "ingress",
    "reason",
    "message",
    "data",
)
_ANY = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(max_size=5) | st.just("True"),
    lambda inner: (
        st.lists(inner, max_size=3) | st.dictionaries(st.sampled_from(_FIELDS), inner, max_size=4)
    ),
    max_leaves=12,
)
# Random objects, whose fields may have a wrong type.
ANY_OBJECT = st.dictionaries(st.sampled_from(["status", "spec", "metadata", "data"]), _ANY)

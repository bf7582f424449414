"""Namespaces with a LimitRange or a ResourceQuota accept the gates of `precheck suggest`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.cluster.helpers import Namespace, Object, gate_result, until
from tests.cluster.test_basics import BUSYBOX, OURS
from tests.stack import sizes
from tests.stack.test_suggest import gates, suggested

pytestmark = pytest.mark.timeout(300)


def with_gate(pod: Object, gate: Object) -> Object:
    return pod | {"spec": pod["spec"] | {"initContainers": [gate]}}


def trial(namespace: Namespace, pod: Object) -> str:
    """Return a pod as the API server would store it, or the reason for its rejection."""
    words = ("create", "--dry-run=server", "--output=json", "--filename=-")
    return namespace.kubectl(*words, stdin=json.dumps(pod), check=False)


@pytest.mark.parametrize("case", sizes.CASES.values(), ids=list(sizes.CASES))
def test_the_gate_is_admitted(namespace: Namespace, tmp_path: Path, case: sizes.Case) -> None:
    """The API server neither rejects nor changes the resources of the gate."""
    namespace.apply(case.rule)
    # Each rule rejects this pod, or gives it defaults.
    unsized = sizes.shop({})
    until(lambda: "BestEffort" not in trial(namespace, unsized), "the rule")
    until(lambda: "status unknown" not in trial(namespace, case.pod), "the quota's status")
    gate = gates(suggested(tmp_path, [case.rule, case.pod]))["shop"]
    reply = trial(namespace, with_gate(case.pod, gate))
    assert reply.startswith("{"), reply
    assert json.loads(reply)["spec"]["initContainers"][0]["resources"] == case.expected


def test_the_gate_runs_within_a_full_quota(namespace: Namespace, tmp_path: Path) -> None:
    """The pod starts and stays Guaranteed. With a gate that has no CPU limit, it is rejected."""
    rules = [sizes.quota("limits.cpu", "300m"), sizes.limit_range(min="10m")]
    namespace.apply(*rules)
    pod = sizes.shop(sizes.cpu("300m", "300m", memory="64Mi"))
    pod["spec"]["containers"][0] |= {"image": BUSYBOX, "command": ["sleep", "600"]}
    gate = gates(suggested(tmp_path, [*rules, pod], f"--image={OURS}", "--timeout=1s"))["shop"]
    unlimited = with_gate(pod, gate | {"resources": sizes.gate()})
    until(lambda: "must specify limits.cpu" in trial(namespace, unlimited), "the quota")
    until(lambda: "status unknown" not in trial(namespace, pod), "the quota's status")

    namespace.apply(with_gate(pod, gate))
    namespace.kubectl("wait", "pod/shop", "--for=condition=Ready", "--timeout=200s")
    started = namespace.pod("shop")
    assert gate_result(started)["exitCode"] == 0
    assert started["status"]["qosClass"] == "Guaranteed"

"""`kubectl describe pod` shows the state of a gate.

The tests check this for gates that wait, that have given up, or that have an invalid target.
"""

import pytest

from harness.cluster.helpers import Namespace
from harness.cluster.workloads import BUSYBOX, OURS
from tests.cluster.outputs import wait_for_output

pytestmark = [pytest.mark.timeout(300)]

DESCRIBE = ("describe", "pod", "shop")


def shop(*targets: str) -> dict[str, object]:
    """Return the pod `shop`, whose gate has these arguments."""
    gate = {"name": "precheck", "image": OURS, "args": list(targets)}
    app = {"name": "shop", "image": BUSYBOX, "command": ["/bin/sleep", "infinity"]}
    spec = {"initContainers": [gate], "containers": [app], "terminationGracePeriodSeconds": 0}
    spec["automountServiceAccountToken"] = False
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "shop"}, "spec": spec}


def test_waiting_gate(namespace: Namespace) -> None:
    """While a gate waits, `kubectl describe` shows no restarts, and the log names the missing
    service."""
    namespace.apply(shop(f"cache.{namespace.name}.svc:6379"))
    wait_for_output(namespace, "pod-describe-waits", *DESCRIBE)
    wait_for_output(namespace, "pod-log-waits", "logs", "shop", "-c", "precheck")


def test_gate_that_gave_up(namespace: Namespace) -> None:
    """After a gate has given up, `kubectl describe` shows which target was not ready.

    It also shows that the kubelet restarts the gate.
    """
    namespace.apply(shop("--timeout=3s", f"cache.{namespace.name}.svc:6379"))
    wait_for_output(namespace, "pod-describe-gave-up", *DESCRIBE)


def test_gate_with_an_invalid_target(namespace: Namespace) -> None:
    """If a gate has an invalid target, `kubectl describe` shows the error and the corrected
    target."""
    namespace.apply(shop(f"mysq://mysql.{namespace.name}.svc"))
    wait_for_output(namespace, "pod-describe-error", *DESCRIBE)

"""Apply the objects of the MySQL example in a random order."""

import random

from harness.cluster.helpers import EXAMPLES, Namespace, Object

TIMEOUT_SECONDS = 300


def shuffled(namespace: Namespace) -> list[Object]:
    """Return the example's objects. The namespace's name is the seed, so you can repeat an order.

    MySQL has one replica instead of two, to save CPU time.
    """
    objects = namespace.rendered(EXAMPLES / "mysql")
    for resource in objects:
        if resource["kind"] == "StatefulSet":
            resource["spec"]["replicas"] = 2
    random.Random(namespace.name).shuffle(objects)
    return objects


def apply_one_by_one(namespace: Namespace, objects: list[Object]) -> int:
    """Apply objects, wait until the whole example is ready, and return the number of restarts."""
    for resource in objects:
        namespace.apply(resource)
    for workload in ("statefulset/mysql", "deployment/shop", "deployment/orders"):
        namespace.kubectl("rollout", "status", workload, f"--timeout={TIMEOUT_SECONDS}s")
    restarts = namespace.restarts()
    # Two servers, and two apps with their gates.
    assert len(restarts) == 6, restarts
    return sum(restarts.values())

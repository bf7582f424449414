"""You can apply the objects of the MySQL example one by one, in any order.

The tests shuffle the objects with a random seed, and use a namespace for each order. The
namespace's name contains the seed, so that you can repeat an order that failed.
"""

from __future__ import annotations

import random
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from tests.cluster.bed import EXAMPLES, Cluster, Namespace, Object, until

pytestmark = [pytest.mark.timeout(600), pytest.mark.usefixtures("services")]

STORY = EXAMPLES / "mysql"
ORDERS = 10
# Ten copies of the example start at once. This takes a long time on a machine with two cores.
TIMEOUT_SECONDS = 300


@contextmanager
def order(cluster: Cluster, seed: int) -> Iterator[tuple[Namespace, list[Object]]]:
    """Yield a new namespace, and the example's objects in a random order.

    MySQL has one replica instead of two, to save CPU time.
    """
    namespace = Namespace(cluster, f"order-{seed}")
    namespace.create()
    try:
        objects = namespace.rendered(STORY)
        for resource in objects:
            if resource["kind"] == "StatefulSet":
                resource["spec"]["replicas"] = 2
        random.Random(seed).shuffle(objects)
        yield namespace, objects
    finally:
        namespace.delete()


def wait_and_count_restarts(namespace: Namespace) -> dict[str, int]:
    """Wait until everything is ready, and return the number of restarts of each container."""
    # `rollout status` uses a watch. Ten polling loops would take CPU time from the pods.
    for workload in ("statefulset/mysql", "deployment/shop", "deployment/orders"):
        namespace.kubectl("rollout", "status", workload, f"--timeout={TIMEOUT_SECONDS}s")
    assert namespace.unready() == []
    found = {}
    for pod in namespace.pods():
        status = pod["status"]
        for container in (*status.get("initContainerStatuses", ()), *status["containerStatuses"]):
            name = pod["metadata"]["labels"].get("apps.kubernetes.io/pod-index", "")
            found[f"{pod['metadata']['labels']['app']}{name}/{container['name']}"] = container[
                "restartCount"
            ]
    return found


# The expected result of `wait_and_count_restarts`: no container has restarted.
NO_RESTARTS = {
    **dict.fromkeys(("mysql0/mysql", "mysql1/mysql"), 0),
    **dict.fromkeys(("shop/precheck", "shop/shop", "orders/precheck", "orders/orders"), 0),
}


def test_random_orders(cluster: Cluster) -> None:
    """If you apply the objects in a random order, everything becomes ready without restarts.

    The test tries ten orders at the same time.
    """

    def apply_in_order(seed: int) -> dict[str, int]:
        with order(cluster, seed) as (namespace, objects):
            for resource in objects:
                namespace.apply(resource)
            return wait_and_count_restarts(namespace)

    with ThreadPoolExecutor(ORDERS) as pool:
        seeds = random.sample(range(10_000), ORDERS)
        restarts = dict(zip(seeds, pool.map(apply_in_order, seeds), strict=True))
    assert restarts == dict.fromkeys(seeds, NO_RESTARTS)


def test_apps_long_before_their_database(cluster: Cluster) -> None:
    """If you apply the apps first, they wait without restarts until you apply the other objects."""
    with order(cluster, 0) as (namespace, objects):
        apps = [resource for resource in objects if resource["kind"] == "Deployment"]
        namespace.apply(*apps)
        log = ("logs", "--selector=app=shop", "--container=precheck")
        until(
            lambda: namespace.kubectl(*log, check=False).count("[name-not-found]") == 2,
            namespace.problems,
        )
        # The gate of `orders` has not even started, because its pod mounts a Secret that does not
        # exist.
        assert {pod["status"]["phase"] for pod in namespace.pods()} == {"Pending"}
        namespace.apply(*(resource for resource in objects if resource not in apps))
        assert wait_and_count_restarts(namespace) == NO_RESTARTS

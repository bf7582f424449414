"""Counts the restarts of the MySQL example in many random orders, on an overloaded cluster."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from bench.competitors import GATE, InstalledPrograms
from bench.launch import Failed
from bench.results import Goal, Row
from harness.cluster.helpers import Namespace
from harness.cluster.orders import apply_one_by_one, shuffled
from tools.cluster import services

from .environment import running_cluster

ORDERS_AT_ONCE = 10


def measure(_installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Start copies of the example. Raises Failed, with its logs, if one does not come up."""
    count = ORDERS_AT_ONCE if quick else 3 * ORDERS_AT_ONCE
    with running_cluster() as cluster, ThreadPoolExecutor(ORDERS_AT_ONCE) as pool:
        cluster.load(services.archive())
        namespaces = [Namespace(cluster, f"order-{number}") for number in range(count)]
        restarts = list(pool.map(_count_restarts, namespaces))
    title = f"restarts in each of {count} random orders"
    yield Row("orders/restarts", title, "restarts", {GATE: restarts}, Goal(0, figure="max"))


def _count_restarts(namespace: Namespace) -> float:
    with namespace:
        try:
            return apply_one_by_one(namespace, shuffled(namespace))
        except AssertionError as error:
            raise Failed(f"{error}\n{namespace.evidence()}") from None

"""The MySQL example. One app waits for names, and another app waits until it can log in.

The tests apply all objects at once.
"""

from __future__ import annotations

import pytest

from tests.cluster.helpers import (
    EXAMPLES,
    Namespace,
    expected_log,
    gate_result,
    ready_since,
    started_at,
    until,
)

pytestmark = [pytest.mark.timeout(600), pytest.mark.usefixtures("services")]

STORY = EXAMPLES / "mysql"


@pytest.fixture(scope="module")
def story(module_namespace: Namespace, services: None) -> Namespace:
    """Apply the MySQL example, and wait until all its pods are ready."""
    module_namespace.apply(STORY)
    module_namespace.wait_ready()
    return module_namespace


@pytest.mark.smoke
def test_apps_start_after_their_dependencies(story: Namespace) -> None:
    """No container restarts, and each app starts only after its dependencies are ready."""
    restarts = story.restarts()
    assert set(restarts.values()) == {0}, restarts
    assert len(restarts) == 7
    pods = {pod["metadata"]["name"]: pod for pod in story.pods()}
    shop, orders = story.pod("shop"), story.pod("orders")
    assert started_at(shop) >= gate_result(shop)["finishedAt"] >= ready_since(pods["mysql-0"])
    assert started_at(orders) >= gate_result(orders)["finishedAt"] >= ready_since(pods["mysql-1"])


def test_logs(story: Namespace) -> None:
    """The gates' logs contain the expected lines.

    A gate that has opened leaves no termination message.
    """
    shop, orders = story.pod("shop"), story.pod("orders")
    log = story.gate_log(shop)
    assert set(expected_log("mysql-names")) <= set(log), log
    log = story.gate_log(orders)
    assert set(expected_log("mysql-roles")) <= set(log), log
    for pod in (shop, orders):
        assert gate_result(pod)["exitCode"] == 0
        assert "message" not in gate_result(pod)


@pytest.mark.smoke
def test_write_reaches_the_replica(story: Namespace) -> None:
    """The app `orders` writes a row to the primary when it starts.

    The last replica receives this row.
    """
    read = ["mariadb", "--no-defaults", "--socket=/tmp/mysql.sock", "--user=root", "shop"]
    query = ["-BNe", "SELECT COUNT(*) FROM orders"]
    until(
        lambda: story.kubectl("exec", "mysql-2", "--", *read, *query, check=False) == "1\n",
        "the order on the second replica",
    )


def test_app_needs_its_gate(namespace: Namespace) -> None:
    """Without its gate, the app `shop` exits and restarts while the database is missing.

    This proves that the gate prevents these restarts in the other tests.
    """
    objects = namespace.rendered(STORY)
    (secret,) = [resource for resource in objects if resource["kind"] == "Secret"]
    (shop,) = [resource for resource in objects if resource["metadata"]["name"] == "shop"]
    del shop["spec"]["template"]["spec"]["initContainers"]
    namespace.apply(secret, shop)
    until(lambda: sum(namespace.restarts().values()) > 0, namespace.problems)

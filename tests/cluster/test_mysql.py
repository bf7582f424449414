"""The MySQL example. One app waits for names, and another app waits until it can log in.

The tests apply all objects at once.
"""

import re

import pytest

from harness.cluster.helpers import (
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
CLIENT = ("mariadb", "--no-defaults", "--socket=/tmp/mysql.sock", "--user=root")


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

    A gate that has opened leaves its result in the pod's status.
    """
    shop, orders = story.pod("shop"), story.pod("orders")
    log = story.gate_log(shop)
    assert set(expected_log("mysql-names")) <= set(log), log
    log = story.gate_log(orders)
    assert set(expected_log("mysql-roles")) <= set(log), log
    for pod in (shop, orders):
        assert gate_result(pod)["exitCode"] == 0
        assert gate_result(pod)["message"].startswith("open ")


@pytest.mark.smoke
def test_write_reaches_the_replica(story: Namespace) -> None:
    """The app `orders` writes a row to the primary when it starts.

    The last replica receives this row.
    """
    query = ["shop", "-BNe", "SELECT COUNT(*) FROM orders"]
    until(
        lambda: story.kubectl("exec", "mysql-2", "--", *CLIENT, *query, check=False) == "1\n",
        "the order on the second replica",
    )


def test_gate_waits_until_the_replica_has_the_database(namespace: Namespace) -> None:
    """The gate of `orders` stays closed while the replica replicates but lacks the database.

    It opens after the replica has copied the database, and the app does not restart.
    """
    objects = namespace.rendered(STORY / "mysql.yaml")
    by_kind = {resource["kind"]: resource for resource in objects}
    by_kind["StatefulSet"]["spec"]["replicas"] = 2
    scripts = by_kind["ConfigMap"]["data"]
    delayed = "CHANGE MASTER TO MASTER_DELAY=3600,"
    scripts["start.sh"] = scripts["start.sh"].replace("CHANGE MASTER TO", delayed)
    # Let the replica be Ready without the database. Otherwise, its name would not even resolve.
    scripts["ready.sh"] = scripts["ready.sh"].replace("--user=root shop", "--user=root")
    namespace.apply(*objects, STORY / "orders.yaml")

    def wait_for_line(pattern: str) -> None:
        logs = ("logs", "deployment/orders", "--container=precheck")
        until(lambda: bool(re.search(pattern, namespace.kubectl(*logs, check=False))), pattern)

    wait_for_line(r"ready: \S+@mysql-0\.")
    wait_for_line(r"@mysql-1\..*\[no-such-database\]")
    assert namespace.pod("orders")["status"]["phase"] == "Pending"

    release = "STOP SLAVE; CHANGE MASTER TO MASTER_DELAY=0; START SLAVE"
    namespace.kubectl("exec", "mysql-1", "--", *CLIENT, "-e", release)
    wait_for_line(r"ready: \S+@mysql-1\..* has the database shop")
    namespace.wait_ready()
    assert set(namespace.restarts().values()) == {0}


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

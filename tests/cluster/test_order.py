"""You can apply the objects of the MySQL example one by one, in any order."""

import pytest

from harness.cluster.helpers import Namespace, until
from harness.cluster.orders import apply_one_by_one, shuffled

pytestmark = [pytest.mark.timeout(600), pytest.mark.usefixtures("services")]


def test_random_order(namespace: Namespace) -> None:
    """Everything becomes ready without restarts."""
    assert apply_one_by_one(namespace, shuffled(namespace)) == 0


def test_apps_long_before_their_database(namespace: Namespace) -> None:
    """If you apply the apps first, they wait without restarts until you apply the other objects."""
    objects = shuffled(namespace)
    apps = [resource for resource in objects if resource["kind"] == "Deployment"]
    namespace.apply(*apps)
    log = ("logs", "--selector=app=shop", "--container=precheck")
    until(
        lambda: namespace.kubectl(*log, check=False).count("[name-not-found]") >= 2,
        namespace.problems,
    )
    # The gate of `orders` has not even started, because its pod mounts a Secret that does not
    # exist.
    assert {pod["status"]["phase"] for pod in namespace.pods()} == {"Pending"}
    others = [resource for resource in objects if resource not in apps]
    assert apply_one_by_one(namespace, others) == 0

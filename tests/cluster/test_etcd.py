"""The etcd example.

One app waits for the names of three members, and another app waits for a quorum.

The tests apply all objects at once.
"""

import pytest

from harness.cluster.helpers import (
    EXAMPLES,
    Namespace,
    addresses_since,
    expected_log,
    gate_result,
    ready_since,
    until,
)

pytestmark = [pytest.mark.timeout(600), pytest.mark.usefixtures("services")]

STORY = EXAMPLES / "etcd"


@pytest.fixture(scope="module")
def story(module_namespace: Namespace, services: None) -> Namespace:
    """Apply the etcd example, and wait until all its pods are ready."""
    module_namespace.apply(STORY)
    module_namespace.wait_ready()
    return module_namespace


def test_apps_start_after_their_dependencies(story: Namespace) -> None:
    """No container restarts, and each app starts only after its dependencies are ready."""
    restarts = story.restarts()
    assert set(restarts.values()) == {0}, restarts
    assert len(restarts) == 7
    members = story.get("pods", "--selector=app=etcd")["items"]
    first_ready = min(ready_since(member) for member in members)
    agent, config = story.pod("agent"), story.pod("config")
    # The app `agent` needs only the members' addresses. The app `config` also needs a ready member.
    assert gate_result(agent)["finishedAt"] >= addresses_since(members)
    assert gate_result(config)["finishedAt"] >= first_ready


def test_logs(story: Namespace) -> None:
    """The gates' logs contain the expected lines.

    A gate that has opened leaves its result in the pod's status.
    """
    agent, config = story.pod("agent"), story.pod("config")
    assert set(expected_log("etcd-names")) <= set(story.gate_log(agent)), story.gate_log(agent)
    assert set(expected_log("etcd-quorum")) <= set(story.gate_log(config)), story.gate_log(config)
    for pod in (agent, config):
        assert gate_result(pod)["message"].startswith("open ")


def test_app_can_write(story: Namespace) -> None:
    """The app `config` wins its election in etcd. This proves that the app can write to etcd."""
    name = story.pod("config")["metadata"]["name"]
    until(
        lambda: name in story.kubectl("logs", name, "-c", "config"), "the app to win its election"
    )

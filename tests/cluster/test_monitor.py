"""The monitor example: which replicas of an app get requests while a dependency is down."""

import json
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest

from harness.cluster.asking import why
from harness.cluster.helpers import EXAMPLES, Namespace, until
from harness.daemon import Daemon
from tools.cluster.addons import KUBECTL

pytestmark = [pytest.mark.timeout(600)]

STORY = EXAMPLES / "monitor"
# After this many seconds, a replica whose monitor reports `fail` has left the Service: three
# readiness probes, one every two seconds, and some time for the control plane.
MAX_LEAVE_SECONDS = 12


@contextmanager
def endpoints(namespace: Namespace) -> Iterator[Callable[[], list[set[str]]]]:
    """Watch the endpoints of the Service `shop`.

    Yield a function that returns the names of the ready pods, after each change so far.
    """
    slices = f"/apis/discovery.k8s.io/v1/namespaces/{namespace.name}/endpointslices"
    query = "watch=true&labelSelector=kubernetes.io/service-name=shop"
    kubectl = namespace.cluster.inside(*KUBECTL, "get", "--raw", f"{slices}?{query}")
    with Daemon(*kubectl) as watch:

        def history() -> list[set[str]]:
            # The last line may not be complete yet.
            events = [json.loads(line) for line in watch.log.split("\n")[:-1]]
            return [
                {
                    endpoint["targetRef"]["name"]
                    for endpoint in event["object"]["endpoints"] or ()
                    if endpoint["conditions"]["ready"]
                }
                for event in events
            ]

        watch.wait_until(lambda: bool(history()))
        yield history


@pytest.fixture(scope="module")
def story(module_namespace: Namespace) -> Namespace:
    """Apply the monitor example, and wait until all its workloads are ready.

    Each sidecar also watches its replica's own volume, as the reference suggests.
    """
    objects = module_namespace.rendered(STORY)
    deployments = {o["metadata"]["name"]: o for o in objects if o["kind"] == "Deployment"}
    _, sidecar = deployments["shop"]["spec"]["template"]["spec"]["initContainers"]
    sidecar["args"].append("file:///served/index.html#name=volume#interval=2s#on-lost=leave")
    sidecar["volumeMounts"] = [{"name": "served", "mountPath": "/served"}]
    module_namespace.apply(*objects)
    module_namespace.wait_ready()
    return module_namespace


@pytest.fixture
def replicas(story: Namespace) -> set[str]:
    """Return the names of the app's three replicas, once all of them get requests."""
    names = {pod["metadata"]["name"] for pod in story.get("pods", "--selector=app=shop")["items"]}
    assert len(names) == 3
    with endpoints(story) as history:
        until(lambda: history()[-1] == names, story.problems)
    return names


@pytest.fixture
def outage(story: Namespace) -> Iterator[None]:
    """Take the shared cache away until the end of the test."""
    story.kubectl("scale", "deployment", "cache", "--replicas=0")
    yield
    story.kubectl("scale", "deployment", "cache", "--replicas=1")


def log(story: Namespace, pod: str) -> str:
    return story.kubectl("logs", pod, "--container=monitor")


def wait_for_loss(story: Namespace, pod: str) -> None:
    """Wait until the monitor in this pod has noticed that the cache is down."""

    def is_lost() -> bool:
        changes = [line for line in log(story, pod).splitlines() if " cache: " in line]
        return bool(changes) and " down: " in changes[-1]

    until(is_lost, story.problems)


def test_shared_outage_takes_no_replica_out_of_service(
    story: Namespace, replicas: set[str], request: pytest.FixtureRequest
) -> None:
    """While the shared cache is down, all replicas get requests. Their monitors report the cause.

    The monitor on its own stays reachable, too. `precheck why` reads the monitor of a ready pod.
    """
    with endpoints(story) as history:
        request.getfixturevalue("outage")
        for pod in replicas:
            wait_for_loss(story, pod)
        # If a monitor reported `fail` now, its replica would leave within this time.
        time.sleep(MAX_LEAVE_SECONDS)
        assert history()[-1] == replicas
        assert all(ready == replicas for ready in history())
    alone = story.pod("monitor")
    assert all(status["ready"] for status in alone["status"]["containerStatuses"])
    page = f"/api/v1/namespaces/{story.name}/pods/{alone['metadata']['name']}:8081/proxy/healthz"
    health = json.loads(story.cluster.kubectl("get", "--raw", page))
    assert health["checks"]["cache"][0]["cause"] == "refused"
    assert set(story.restarts().values()) == {0}
    answer = why(story, "shop")
    assert "is ready, but its monitor reports that cache" in json.dumps(answer)
    assert [cause["objects"] for cause in answer["causes"]] == [["deployment/cache"]], answer


@pytest.mark.usefixtures("outage")
def test_restart_during_an_outage(story: Namespace, replicas: set[str]) -> None:
    """If a monitor restarts during an outage, only its replica is unready, and only until the
    monitor is back.

    The new monitor knows that everything was ready before.
    """
    pod = min(replicas)
    wait_for_loss(story, pod)
    end_it = "import posix; posix.kill(1, 15)"
    with endpoints(story) as history:
        story.kubectl(
            "exec",
            pod,
            "-c=monitor",
            "--",
            "/precheck/libexec/python3",
            "-ISc",
            end_it,
            check=False,
        )
        until(lambda: story.restarts()[f"{pod}/monitor"] == 1, story.problems)
        until(lambda: history()[-1] == replicas, story.problems)
        time.sleep(MAX_LEAVE_SECONDS)
        assert history()[-1] == replicas
        assert all(ready >= replicas - {pod} for ready in history())
    assert "down: cache: " in log(story, pod)


def test_fault_in_one_replica_takes_out_only_that_one(story: Namespace, replicas: set[str]) -> None:
    """If one replica loses its own files, only this replica leaves.

    It returns when they are back.
    """
    pod = max(replicas)
    page = "/served/index.html"
    with endpoints(story) as history:
        story.kubectl("exec", pod, "--container=shop", "--", "sh", "-c", f"rm {page}")
        until(lambda: history()[-1] == replicas - {pod}, story.problems)
        until(lambda: "down: shop: GET / returned 404" in log(story, pod), story.problems)
        story.kubectl("exec", pod, "--container=shop", "--", "sh", "-c", f"echo hello >{page}")
        until(lambda: history()[-1] == replicas, story.problems)
        assert all(ready >= replicas - {pod} for ready in history())
    assert "down: volume: " in log(story, pod)

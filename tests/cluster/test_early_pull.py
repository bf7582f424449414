"""An image volume that no container mounts makes a node pull the application's image early."""

from collections.abc import Iterator

import pytest
import yaml

from bench.cluster.registry import slow_registry
from harness.cluster.helpers import EXAMPLES, Namespace, Object, exclusively, until
from harness.cluster.policy import GATE_IMAGE, admitted, annotated, installed, wait_for_policy, why
from harness.guides import blocks, guide, section
from service_precheck.arguments import OPEN
from service_precheck.stack.model.api.injection import APP_VOLUME, CONTAINER
from tools.cluster import images
from tools.cluster.settings import LOCAL_REGISTRY, NODES

pytestmark = pytest.mark.timeout(600)

HEADING = "Pull the application's image early"
VOLUME = "precheck-early-pull"
TARGET = "http://cache/ready"


@pytest.fixture(scope="module")
def home(module_namespace: Namespace) -> Iterator[Namespace]:
    """A namespace whose policy has `pullEarly`, for pods that are only admitted."""
    with installed(module_namespace, "pullEarly=true"):
        yield module_namespace


def shop(targets: str = "db", **app: object) -> Object:
    """Return an annotated pod. `app` has further fields of its container."""
    pod = annotated(targets)
    pod["spec"]["containers"][0] |= {"image": "shop:1", **app}
    return pod


def image_volumes(pod: Object) -> Object:
    """Return the `image` of each such volume, by the volume's name."""
    return {each["name"]: each["image"] for each in pod["spec"]["volumes"] if "image" in each}


@pytest.mark.parametrize("chosen", ["second", "migrate"])
def test_the_volume_has_the_chosen_image(home: Namespace, chosen: str) -> None:
    """No container mounts it. It does not copy `Always`, with which the kubelet keeps asking."""
    first, second, migrate = (
        {"name": name, "image": f"{name}:1", "imagePullPolicy": "Always"}
        for name in ("first", "second", "migrate")
    )
    pod = annotated("db", containers=[first, second], initContainers=[migrate])
    pod["metadata"]["annotations"][CONTAINER] = chosen
    stored = admitted(home, pod)
    image = {"reference": f"{chosen}:1", "pullPolicy": "IfNotPresent"}
    assert image_volumes(stored) == {VOLUME: image}
    containers = stored["spec"]["initContainers"] + stored["spec"]["containers"]
    assert VOLUME not in {mount["name"] for each in containers for mount in each["volumeMounts"]}


def test_another_volume_pulls_the_image(home: Namespace) -> None:
    """The volume of `/app-image` is enough, and so is one of the pod's own with the same image."""
    assert [*image_volumes(admitted(home, shop("file:///app-image/ready")))] == [APP_VOLUME]
    for reference, expected in ("shop:1", ["own"]), ("models:1", ["own", VOLUME]):
        pod = shop()
        pod["spec"]["volumes"] = [{"name": "own", "image": {"reference": reference}}]
        assert [*image_volumes(admitted(home, pod))] == expected


def test_pods_without_the_volume(home: Namespace) -> None:
    """An open gate must not wait for a registry, and `Never` forbids the pull."""
    opened = admitted(home, shop())
    opened["metadata"]["annotations"][OPEN] = "incident 42"
    assert image_volumes(admitted(home, opened)) == {}
    assert image_volumes(admitted(home, shop(imagePullPolicy="Never"))) == {}
    assert image_volumes(admitted(home, shop("off"))) == {}


def test_the_name_is_taken(home: Namespace) -> None:
    """The pod keeps its own volume."""
    pod = shop()
    own = {"name": VOLUME, "emptyDir": {}}
    pod["spec"]["volumes"] = [own]
    volumes = admitted(home, pod)["spec"]["volumes"]
    assert [volume for volume in volumes if volume["name"] == VOLUME] == [own]


def test_the_policy_runs_again(home: Namespace) -> None:
    """The volume follows a new image, and keeps the pull policy that AlwaysPullImages demands."""
    pod = admitted(home, shop())
    assert admitted(home, pod)["spec"] == pod["spec"]
    pod["spec"]["containers"][0]["image"] = "mirror.example/shop:1"
    image_volumes(pod)[VOLUME]["pullPolicy"] = "Always"
    image = {"reference": "mirror.example/shop:1", "pullPolicy": "Always"}
    assert image_volumes(admitted(home, pod)) == {VOLUME: image}


def test_the_node_pulls_while_the_server_is_missing(namespace: Namespace) -> None:
    """The value and a hand-written volume both have this effect. By default, the pull comes last.

    All three pods start when the server is ready.
    """

    def image(name: str) -> str:
        return f"{LOCAL_REGISTRY}/{namespace.name}:{name}"

    def start(name: str, targets: str, **spec: object) -> None:
        pod = shop(targets, image=image(name))
        pod["metadata"]["name"] = name
        # Only the first node reaches the registry.
        pod["spec"] |= {"nodeName": NODES[0], **spec}
        namespace.apply(pod)
        log = ("logs", name, "--container=precheck")
        until(
            lambda: "[name-not-found]" in namespace.kubectl(*log, check=False), namespace.problems
        )

    def pulled() -> set[str]:
        events = namespace.get("events")["items"]
        return {
            event["involvedObject"]["name"]
            for event in events
            if event["message"].startswith(f'Successfully pulled image "{LOCAL_REGISTRY}/')
        }

    with exclusively():
        _, busybox, _ = images.basic()
    with slow_registry(namespace.cluster, {namespace.name: busybox}, seconds=0):
        with installed(namespace):
            start("default", TARGET)
        # The API server keeps a deleted policy for a moment, which would pass for the next one.
        wait_for_policy(namespace, is_active=False)
        with installed(namespace, "pullEarly=true"):
            start("injected", TARGET)
        gate = {"name": "precheck", "image": GATE_IMAGE, "args": [TARGET]}
        (snippet,) = blocks(section(guide("kubernetes"), HEADING), "yaml")
        volumes = yaml.safe_load(snippet.replace("shop:1", image("written")))
        start("written", "", initContainers=[gate], **volumes)
        until(lambda: pulled() >= {"injected", "written"}, namespace.problems)
        assert "default" not in pulled()
        assert "for cache:80" in why(namespace)

        namespace.apply(EXAMPLES / "monitor/cache.yaml")
        pods = ("pod/default", "pod/injected", "pod/written")
        namespace.kubectl("wait", *pods, "--for=condition=Ready", "--timeout=2m")
        until(lambda: "default" in pulled(), namespace.problems)
    assert set(namespace.restarts().values()) == {0}

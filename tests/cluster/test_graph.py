"""`precheck graph --cluster` and `precheck lint --cluster` need only the role `view`."""

import json

import pytest

from harness.builders import service, with_pod, workload
from harness.cluster.asking import User
from harness.cluster.helpers import Namespace, new, until
from service_precheck.stack.inputs.api import PAGE_SIZE

pytestmark = [pytest.mark.timeout(300)]


def test_graph_of_a_namespace(namespace: Namespace) -> None:
    """A Deployment stands for its pods. A ConfigMap is evidence, but a Secret stays unread."""
    sources = [{"configMapRef": {"name": "web"}}, {"secretRef": {"name": "web"}}]
    main = {"name": "main", "image": "x", "envFrom": sources}
    for name, pod in {"web": {"containers": [main]}, "api": {}}.items():
        deployment = workload(name, selector={"matchLabels": {"app": name}})
        # No node has this label, so nothing pulls an image.
        namespace.apply(with_pod(deployment, nodeSelector={"no": "node"}, **pod), service(name))
    namespace.apply(
        new("ConfigMap", "web", data={"API_URL": "http://api:80"}),
        new("Secret", "web", stringData={"CACHE_URL": "redis://cache"}),
    )
    until(lambda: bool(namespace.pods()), namespace.problems)
    user = User.viewer(namespace, everywhere=False)

    graph = json.loads(user.precheck("graph", "--cluster", "-o", "json").stdout)
    web, api = (f"{namespace.name}/deployment/{name}" for name in ("web", "api"))
    assert [(edge["from"], edge["to"]) for edge in graph["edges"]] == [(web, [api])]
    assert graph["stacks"][0]["order"] == [[api], [web]]

    everywhere = user.precheck("graph", "-A")
    assert everywhere.status == 2
    assert "forbidden" in everywhere.stderr


def test_lint_of_a_namespace(namespace: Namespace) -> None:
    """It finds a deadlock. It neither requests the gate's Secret, nor misses it."""
    for name, other in (("web", "api"), ("api", "web")):
        deployment = workload(name, f"{other}:80", selector={"matchLabels": {"app": name}})
        source = {"secretKeyRef": {"name": "more", "key": "targets"}}
        (gate,) = deployment["spec"]["template"]["spec"]["initContainers"]
        gate["env"] = [{"name": "PRECHECK_TARGETS", "valueFrom": source}]
        namespace.apply(with_pod(deployment, nodeSelector={"no": "node"}), service(name))
    user = User.viewer(namespace, everywhere=False)

    done = user.precheck("lint", "--cluster")
    assert done.status == 1
    assert done.stdout.startswith(f"{namespace.name}: error: deployment/")
    assert done.stdout.endswith("[cycle]\nchecked 2 workloads: 1 error, 0 warnings\n")
    report = json.loads(user.precheck("lint", "--cluster", "-o", "json").stdout)
    assert [finding["rule"] for finding in report["findings"]] == ["cycle"]
    assert not list(namespace.cluster.audit(f"/{namespace.name}/secrets"))


def test_a_list_of_two_pages(namespace: Namespace) -> None:
    """The API server accepts its token, and the objects of both pages count."""
    # The server sorts by name. So `a` is on the first page, and `z` on the second.
    sources = [{"configMapRef": {"name": name}} for name in "az"]
    pods = {"web": {"containers": [{"name": "main", "image": "x", "envFrom": sources}]}}
    for name in ("web", "api", "shop"):
        deployment = workload(name, selector={"matchLabels": {"app": name}})
        deployment = with_pod(deployment, nodeSelector={"no": "node"}, **pods.get(name, {}))
        namespace.apply(deployment, service(name))
    namespace.apply(
        new("ConfigMap", "a", data={"API_URL": "http://api:80"}),
        *(new("ConfigMap", f"filler-{number}") for number in range(PAGE_SIZE)),
        new("ConfigMap", "z", data={"SHOP_URL": "http://shop:80"}),
    )
    user = User.viewer(namespace, everywhere=False)

    graph = json.loads(user.precheck("graph", "--cluster", "-o", "json").stdout)
    servers = sorted(server for edge in graph["edges"] for server in edge["to"])
    assert servers == [f"{namespace.name}/deployment/{name}" for name in ("api", "shop")]
    assert list(namespace.cluster.audit(f"/{namespace.name}/configmaps?limit={PAGE_SIZE}"))

"""`precheck graph --cluster` and `precheck suggest --cluster` need only the role `view`."""

from __future__ import annotations

import json

import pytest
import yaml

from tests.cluster.helpers import Namespace, new, until
from tests.cluster.test_why import User
from tests.stack.builders import service, with_pod, workload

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


def test_gates_for_a_namespace(namespace: Namespace) -> None:
    """A server counts even if only an operator knows its pods. The gate follows the LimitRange."""
    secret = {"secretKeyRef": {"name": "web", "key": "url"}}
    env = [{"name": "PGHOST", "value": "db"}, {"name": "REDIS_URL", "valueFrom": secret}]
    main = {"name": "main", "image": "x", "env": env}
    deployment = workload("web", selector={"matchLabels": {"app": "web"}})
    limits = [{"type": "Container", "min": {"memory": "100Mi"}, "default": {"memory": "200Mi"}}]
    namespace.apply(
        with_pod(deployment, nodeSelector={"no": "node"}, containers=[main]),
        service("db", ports=[{"port": 5432}]),
        new("LimitRange", "limits", spec={"limits": limits}),
    )
    until(lambda: "db-" in namespace.kubectl("get", "endpointslices"), namespace.problems)
    user = User.viewer(namespace, everywhere=False)

    output = user.precheck("suggest", "--cluster", "-o", "helm").stdout
    (gate,) = yaml.safe_load(output)["initContainers"]
    targets = [target.partition("#")[0] for target in gate["args"]]
    assert targets == ["postgresql://db:5432", "env(REDIS_URL)"]
    assert gate["resources"]["requests"]["memory"] == "100Mi"

    assert "omits the gates" not in user.precheck("suggest", "--cluster").stderr
    namespace.apply(
        with_pod(deployment, initContainers=[gate], containers=[main], nodeSelector={"no": "node"})
    )
    assert "omits the gates" in user.precheck("suggest", "--cluster").stderr

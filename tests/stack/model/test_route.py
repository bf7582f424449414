"""Where a connection goes, for all commands."""

import pytest

from harness.builders import Json, graph_of, headless, service, three, with_pod, workload
from service_precheck.stack.model.routing.faults import (
    LacksSvc,
    NoPods,
    NoPort,
    NoService,
    NoSuchPod,
    OtherServiceName,
    UnknownPortName,
)
from service_precheck.stack.model.routing.route import Destination, Outside, Route, route


def from_shop(host: str, port: int | str | None, *manifests: Json) -> Destination:
    server = {"name": "main", "ports": [{"name": "sql", "containerPort": 5432}]}
    db = with_pod(workload("db"), containers=[server])
    stack = graph_of(workload("shop"), db, db_service("sql"), three(), *manifests).stack
    return route(stack.workloads[0], host, port, stack)


def db_service(target: int | str) -> Json:
    return service("db", ports=[{"name": "main", "port": 80, "targetPort": target}])


def alias(host: str) -> Json:
    return service("alias", type="ExternalName", externalName=host)


def policy(name: str, **spec: object) -> Json:
    head = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy"}
    return {**head, "metadata": {"name": name}, "spec": spec}


@pytest.mark.parametrize("host", ["db", "db.default", "db.default.svc.cluster.local.", "alias"])
def test_backends(host: str) -> None:
    """Each name of a Service leads to the container's port."""
    found = from_shop(host, 80, alias("db.default.svc.cluster.local"))
    assert isinstance(found, Route)
    assert [(end.workload.name, end.port) for end in found.backends] == [("db", 5432)]


@pytest.mark.parametrize(
    ("host", "port", "manifests", "expected"),
    [
        ("example.org", 80, [], Outside),
        ("alias", 80, [alias("example.org")], Outside),
        ("dbb", 80, [], NoService),
        ("alias", 80, [alias("dbb.default.svc.cluster.local")], NoService),
        ("db.default.cluster.local", 80, [], LacksSvc),
        ("db", 5432, [], NoPort),
        ("db", "sql", [], NoPort),
        ("db", "main", [], Route),
        ("db", 80, [db_service("postgres")], UnknownPortName),
        ("cache", None, [service("cache")], NoPods),
        ("zk-2.zk", 2181, [headless("zk")], Route),
        ("zk-3.zk", 2181, [headless("zk")], NoSuchPod),
        ("zk-0.peers", 2181, [service("peers", "zk", clusterIP="None")], OtherServiceName),
    ],
)
def test_faults(host: str, port: int | str | None, manifests: list[Json], expected: type) -> None:
    """The first fault on the way has a type of its own."""
    assert type(from_shop(host, port, *manifests)) is expected


def test_undeclared_port() -> None:
    """A server need not declare its ports, so this is only a suspicion."""
    found = from_shop("db", 80, db_service(5433))
    assert isinstance(found, Route)
    assert found.undeclared_port
    assert (found.undeclared_port.target, found.undeclared_port.unused) == (5433, (5432,))


NOT_SHOP = {"matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["shop"]}]}


@pytest.mark.parametrize(
    ("rule", "is_allowed"),
    [
        ({}, True),
        ({"ports": [{"port": 5432}]}, True),
        ({"ports": [{"port": "sql"}]}, True),
        ({"ports": [{"port": 5000, "endPort": 6000}]}, True),
        ({"ports": [{"port": 5000, "endPort": 5432}]}, True),
        ({"ports": [{"port": 5000, "endPort": 5431}]}, False),
        ({"ports": [{"port": 80}]}, False),
        ({"ports": [{"port": 5432, "protocol": "UDP"}]}, False),
        ({"from": [{"podSelector": {"matchLabels": {"app": "shop"}}}]}, True),
        ({"from": [{"podSelector": NOT_SHOP}]}, False),
        ({"from": [{"namespaceSelector": {}}]}, True),
        ({"from": [{"namespaceSelector": {"matchLabels": {"team": "a"}}}]}, False),
        ({"from": [{"ipBlock": {"cidr": "10.0.0.0/8"}}]}, False),
    ],
)
def test_policies(rule: Json, *, is_allowed: bool) -> None:
    """One rule that allows the pod's port outweighs a policy that denies everything."""
    found = from_shop("db", 80, policy("deny"), policy("some", ingress=[rule]))
    assert isinstance(found, Route)
    names = [blocking.name for blocking in found.blocking_policies]
    assert names == ([] if is_allowed else ["deny", "some"])


def test_egress() -> None:
    """Both ends must allow the connection."""
    closed = policy("closed", policyTypes=["Egress"])
    found = from_shop("db", 80, closed, policy("open", ingress=[{}]))
    assert isinstance(found, Route)
    assert [blocking.name for blocking in found.blocking_policies] == ["closed"]

"""The Services, Secrets and pods that CloudNativePG will create, and those of other operators."""

import pytest
import yaml

from harness.builders import Json, graph_of, pod, service, verdicts, workload
from service_precheck.stack.model.needs.edges import needs
from service_precheck.stack.model.needs.servers import server_of
from service_precheck.stack.model.objects.configs import Secret
from service_precheck.stack.model.producers.producer import PRODUCER_KINDS, kinds_for, producer
from service_precheck.stack.model.routing.route import Route, route
from service_precheck.stack.model.routing.selectors import servers
from tests.stack.inputs.trees import manifest

EXTRA = """managed: {services: {additional: [
    {selectorType: %s, serviceTemplate: {metadata: {name: lb}}}]}}"""


def cluster(spec: str = "") -> Json:
    return manifest("Cluster", "pg", "postgresql.cnpg.io/v1", spec=yaml.safe_load(f"{{{spec}}}"))


def pooler(spec: str = "") -> Json:
    fields = yaml.safe_load(f"{{cluster: {{name: pg}}, {spec}}}")
    return manifest("Pooler", "pool", "postgresql.cnpg.io/v1", spec=fields)


def key(name: str) -> Json:
    return {"secretKeyRef": {"name": "pg-app", "key": name}}


@pytest.mark.parametrize("address", [key("uri"), key("fqdn-jdbc-uri"), key("host"), "lb", "pool"])
def test_address(address: object) -> None:
    """A Service or a Secret leads to the operator's pods."""
    stack = graph_of(pod("shop", {"STORE_URL": address}), cluster(EXTRA % "rw"), pooler()).stack
    (edge,) = needs(stack.workloads[0], stack)
    server = server_of(edge, stack)
    assert (server.scheme, server.port) == ("postgresql", 5432)
    found = route(edge.client, edge.address, server.port, stack)
    assert isinstance(found, Route)
    expected = "pooler/pool" if address == "pool" else "cluster/pg"
    assert str(producer(found.service.reference, stack)) == expected


@pytest.mark.parametrize(
    ("owner", "expected"),
    [
        (cluster(), "pg-rw pg-r pg-app"),
        (cluster(EXTRA % "ro"), "pg-rw pg-r pg-app"),
        (cluster("managed: {services: {disabledDefaultServices: [r]}}"), "pg-rw pg-app"),
        (cluster("bootstrap: {initdb: {secret: {name: own}}}"), "pg-rw pg-r"),
        (
            cluster("replica: {enabled: true}, enableSuperuserAccess: true"),
            "pg-rw pg-r pg-superuser",
        ),
        (cluster("superuserSecret: {name: own}, enableSuperuserAccess: true"), "pg-rw pg-r pg-app"),
        (pooler("type: ro"), ""),
    ],
)
def test_services_and_secrets(owner: Json, expected: str) -> None:
    """We expect neither a Service that may have no pods, nor a Secret that the user provides."""
    _owner, _pods, *others = graph_of(owner).stack.objects
    assert [resource.name for resource in others] == expected.split()


@pytest.mark.parametrize(
    ("bootstrap", "expected"),
    [
        ("null", ("app", "app")),
        ("{recovery: {database: a, owner: b}}", ("a", "b")),
        ("{pg_basebackup: {database: a}}", ("a", "a")),
    ],
)
def test_the_account(bootstrap: str, expected: tuple[str, str]) -> None:
    """The Secret names the database and its owner."""
    (secret,) = graph_of(cluster(f"bootstrap: {bootstrap}")).stack.all(Secret)
    assert (secret.reveal()["dbname"], secret.reveal()["user"]) == expected


def test_labels() -> None:
    """The pods get the user's labels, and that of their Cluster."""
    labels = "{labels: {team: a}}"
    owners = cluster(f"inheritedMetadata: {labels}"), pooler(f"template: {{metadata: {labels}}}")
    stack = graph_of(*owners, service("own", selector={"team": "a", "cnpg.io/cluster": "pg"})).stack
    assert len(servers(stack.services["default", "own"], stack)) == 2


@pytest.mark.parametrize("owner", [cluster(), pooler()])
def test_why_requests_the_kind(owner: Json) -> None:
    """The default name of each product leads `why` to the operator's kind."""
    resource = graph_of(owner).stack.objects[0]
    assert resource.products
    for product in resource.products:
        assert PRODUCER_KINDS[resource.reference.full_kind] in kinds_for(product)


@pytest.mark.parametrize(
    ("client", "expected"),
    [
        (pod("shop", {"A": key("url")}), ["warning missing"]),
        (workload("shop", "pg-rw:5433"), ["error port"]),
        (workload("shop", "pool:5432"), ["warning off"]),
        (workload("shop", "pg-ro:5432", "standby:80"), []),
    ],
)
def test_lint(client: Json, expected: list[str]) -> None:
    """We know all keys and ports, but not all labels and Services."""
    standby = service("standby", selector={"cnpg.io/cluster": "pg", "role": "replica"})
    assert verdicts(client, cluster(), pooler("instances: 0"), standby) == expected


@pytest.mark.parametrize("junk", [None, "${X}", -1, [[1]], {"a": [None]}])
def test_wrong_types(junk: object) -> None:
    """No field makes lint fail, or blame an object that nobody wrote."""
    spec = dict.fromkeys(("bootstrap", "managed", "cluster", "instances", "template"), junk)
    assert verdicts(cluster() | {"spec": spec}, pooler() | {"spec": spec}) == []


@pytest.mark.parametrize("host", ["log", "log-kafka-bootstrap", "rfs-log", "log-0.log-svc"])
def test_other_operators(host: str) -> None:
    """A Service that an operator may create is never an error, even if another has a close name."""
    close = service(f"{host.rpartition('.')[2]}s", "other")
    objects = manifest("Kafka", "log", "kafka.strimzi.io/v1"), workload("other"), close
    assert "error missing" not in verdicts(workload("shop", f"{host}:80"), *objects)

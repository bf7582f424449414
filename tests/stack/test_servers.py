"""What kind of server an edge leads to."""

import pytest

from harness.builders import graph_of, shell, with_pod, workload
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.needs.edges import Edge, needs
from service_precheck.stack.model.needs.evidence import Evidence, Origin
from service_precheck.stack.model.needs.servers import server_of
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload


@pytest.mark.parametrize(
    ("image", "ports", "used", "expected"),
    [
        ("own", {"a": 5432}, ("jdbc:postgresql", None), "database postgresql 5432"),
        ("own", {"a": 3306}, ("", None), "database mysql 3306"),
        ("own", {"tcp-redis": 7000}, ("", 7000), "cache redis 7000"),
        ("example.org:5000/valkey:8", {"a": 7000}, ("", None), "cache redis 7000"),
        ("redis", {"metrics": 9121, "a": 6379}, ("", None), "cache redis 6379"),
        ("redis", {"metrics": 9121, "a": 6379}, ("", 9121), "telemetry  9121"),
        ("rabbitmq", {"a": 5672, "b": 15672}, ("http", 15672), "service  15672"),
        ("mongo-express", {"a": 8081}, ("", 8081), "service  8081"),
        ("postgres-exporter", {"a": 9187}, ("", None), "telemetry  9187"),
        ("cp-kafka", {"a": 9092}, ("", 9092), "queue kafka 9092"),
        ("own", {"a": 9092}, ("", 9092), "service  9092"),
        ("nats", {"a": 8222, "b": 4222}, ("", None), "queue nats 4222"),
        ("emqx", {"a": 18083, "b": 1883}, ("", None), "queue mqtt 1883"),
        ("own", {"a": 8883}, ("mqtts", None), "queue mqtt 8883"),
        ("clickhouse-server", {"a": 8123}, ("http", 8123), "database clickhouse 8123"),
        ("own", {"a": 4317}, ("http", 4317), "telemetry  4317"),
        ("own", {"a": 80, "b": 81}, ("", None), "service  None"),
    ],
)
def test_server(
    image: str, ports: dict[str, int], used: tuple[str, int | None], expected: str
) -> None:
    """The URL's scheme, the port, its name and the image show what a server is."""
    metadata = {"name": "far", "labels": {"app": "far"}}
    pod = Workload(
        Document(
            {"kind": "Pod", "metadata": metadata, "spec": {"containers": [{"image": image}]}},
            "default",
        )
    )
    entries = [{"name": name, "port": port} for name, port in ports.items()]
    spec = {"selector": {"app": "far"}, "ports": entries}
    service = Service(Document({"kind": "Service", "metadata": metadata, "spec": spec}, "default"))
    edge = Edge(pod, "far", service, Evidence(Origin.VARIABLE), scheme=used[0], port=used[1])
    server = server_of(edge, Stack([pod, service]))
    assert f"{server.category} {server.scheme} {server.port}" == expected


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({"PGHOST": "a.example.net"}, "postgresql 5432"),
        ({"REDIS_HOSTNAME": "a.example.net"}, "redis 6379"),
        ({"SHOP__POSTGRESDB__SERVER": "a.example.net"}, "postgresql 5432"),
        ({"MARIADB_HOST": "a.example.net", "MARIADB_PORT": "25060"}, "mysql 25060"),
        ({"SHOP_DBHOST": "a.example.net", "SHOP_DBENGINE": "mariadb"}, "mysql 3306"),
        ({"DB_HOSTNAME": "postgres16-rw.data.svc"}, "postgresql 5432"),
        ({"DSN": "mysql://a.data.svc.${DOMAIN}:3307/shop"}, "mysql 3307"),
        ({"DB_HOST": "a.example.net", "OTHER_TYPE": "mysql"}, " None"),
        ({"KAFKA_UI_HOST": "a.example.net"}, " None"),
        ({"MINIO_HOST": "a.example.net"}, " None"),
        ({"RABBITMQ_URL": "http://a.example.net:15672"}, " 15672"),
    ],
)
def test_server_outside_the_input(variables: dict[str, str], expected: str) -> None:
    """The names in a client's settings show the backing service and its default port."""
    shop = with_pod(workload("web"), containers=[shell("serve", **variables)])
    stack = graph_of(shop).stack
    (edge,) = needs(stack.workloads[0], stack)
    server = server_of(edge, stack)
    assert f"{server.scheme} {server.port}" == expected


@pytest.mark.parametrize(
    "variables", [{"DB_HOST": "a.example.net:15432"}, {"SEARCH_URL": "http://meilisearch:7700"}]
)
def test_database_without_a_probe(variables: dict[str, str]) -> None:
    """A server counts as a database even if the gate can check only its port."""
    stack = graph_of(with_pod(workload("web"), containers=[shell("serve", **variables)])).stack
    (edge,) = needs(stack.workloads[0], stack)
    assert server_of(edge, stack).category == "database"

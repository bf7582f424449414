"""Tell what kind of server an edge leads to."""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import StrEnum

from service_precheck.kubernetes.objects import Json, number, parts, text
from service_precheck.targets.schemes import BUILT_IN, canonical

from .edges import Edge
from .objects import Service, Stack


class Category(StrEnum):
    """What a server is for."""

    DATABASE = "database"
    QUEUE = "queue"
    CACHE = "cache"
    COORDINATION = "coordination"
    TELEMETRY = "telemetry"
    SERVICE = "service"

    @property
    def is_store(self) -> bool:
        """True for databases, queues, caches and coordination services."""
        return self not in (Category.TELEMETRY, Category.SERVICE)


@dataclass(frozen=True)
class Server:
    """What an edge leads to.

    scheme: our scheme for its protocol, without TLS, or "".
    port: that of the edge, or else the one that the client most likely uses.
    """

    category: Category
    scheme: str = ""
    port: int | None = None


@dataclass(frozen=True)
class _Protocol:
    """The words for a protocol in URLs, names and images, and its ports.

    The first word is our scheme, if we have one. Unrelated servers also use the `common_ports`.
    """

    category: Category
    words: str
    ports: tuple[int, ...] = ()
    common_ports: tuple[int, ...] = ()

    def is_in(self, name: str) -> bool:
        words = map(canonical, re.findall("[a-z][a-z0-9]*", name.lower()))
        return not set(self.words.split()).isdisjoint(words)

    def at(self, port: int | None) -> Server:
        scheme = self.words.split()[0]
        return Server(self.category, scheme if scheme in BUILT_IN else "", port)


_TELEMETRY = _Protocol(
    Category.TELEMETRY,
    "alertmanager alloy apm datadog exporter fluent fluentd grafana graphite jaeger logstash loki "
    "metrics mimir opentelemetry otel otelcol otlp prometheus pushgateway pyroscope statsd "
    "syslog telegraf tempo thanos zipkin",
    (4317, 4318, 6831, 6832, 8125, 8126, 9125, 9411, 14250, 14268, 24224),
)
_STORES = (
    _Protocol(Category.DATABASE, "postgresql pg pgbouncer pgvector timescaledb", (5432, 6432)),
    _Protocol(Category.DATABASE, "mysql", (3306,)),
    _Protocol(Category.DATABASE, "mongodb mongo", (27017,)),
    _Protocol(Category.DATABASE, "cassandra cql scylla", (9042,)),
    _Protocol(Category.DATABASE, "elasticsearch", (), (9200,)),
    _Protocol(Category.DATABASE, "influxdb", (), (8086,)),
    _Protocol(Category.DATABASE, "s3 minio", (), (9000,)),
    _Protocol(Category.DATABASE, "clickhouse", (), (8123, 9000, 8443, 9440)),
    _Protocol(Category.DATABASE, "cockroach cockroachdb", (26257,)),
    _Protocol(Category.DATABASE, "couchdb", (5984,)),
    _Protocol(Category.DATABASE, "mssql sqlserver", (1433,)),
    _Protocol(Category.DATABASE, "neo4j bolt", (7687,)),
    _Protocol(Category.DATABASE, "oracle", (1521,)),
    _Protocol(Category.DATABASE, "solr", (8983,)),
    _Protocol(Category.COORDINATION, "sentinel", (26379,)),
    _Protocol(Category.COORDINATION, "zookeeper", (2181,)),
    _Protocol(Category.COORDINATION, "etcd", (2379,)),
    _Protocol(Category.COORDINATION, "consul", (), (8500,)),
    _Protocol(Category.CACHE, "redis rediss keydb", (6379,)),
    _Protocol(Category.CACHE, "memcached memcache", (11211,)),
    _Protocol(Category.QUEUE, "amqp amqps rabbitmq", (5672, 5671)),
    _Protocol(Category.QUEUE, "kafka redpanda", (), (9092, 29092)),
    _Protocol(Category.QUEUE, "activemq artemis", (61616,)),
    _Protocol(Category.QUEUE, "mqtt mqtts emqx mosquitto vernemq", (1883, 8883)),
    _Protocol(Category.QUEUE, "nats", (4222,)),
    _Protocol(Category.QUEUE, "pulsar", (6650,)),
)
_WEB_PORTS = {"http": 80, "https": 443, "ws": 80, "wss": 443}
_DEFAULT_PORTS = _WEB_PORTS | {"amqps": 5671, "mqtts": 8883}
# For `clickhouse://`, `mqtt+ssl://` or `nats-leaf://`, the default port depends on the client.
_NO_DEFAULT_PORT = re.compile(r"ch$|clickhouse|(?:mqtt|nats)\W")


def server_of(edge: Edge, stack: Stack) -> Server:
    """Return what an edge leads to. The exporter or the web page of a store is not the store."""
    port = edge.port or _DEFAULT_PORTS.get(edge.scheme)
    # An application may send its traces to a queue. For a collector, this queue is a store.
    if _TELEMETRY.is_in(edge.evidence.name) and not _TELEMETRY.is_in(edge.client.name):
        return _TELEMETRY.at(port)
    for store in _STORES:
        if store.is_in(edge.scheme):
            usual = [*store.ports, *store.common_ports]
            if _NO_DEFAULT_PORT.match(edge.scheme):
                usual = [p for p in store.common_ports if edge.service and p in edge.service.ports]
            return store.at(port or next(iter(usual), None))
    ports = (port,) if port or not edge.service else edge.service.ports
    found = [_at_port(edge, candidate, stack) for candidate in ports or (None,)]
    stores = [server for server in found if server.category.is_store]
    services = [server for server in found if server.category is Category.SERVICE]
    named = [s for s in stores if s.scheme and names_scheme(edge.evidence.name, s.scheme)]
    likely = named or stores or services or found
    return likely[0] if stores or len(likely) == 1 else Server(likely[0].category)


def names_scheme(name: str, scheme: str) -> bool:
    """Return True if a name has a word for a scheme, as `MARIADB_USER` has for `mysql`."""
    return any(store.words.startswith(scheme) and store.is_in(name) for store in _STORES)


def service_port(service: Service, port: int | None) -> Json:
    """Return the entry for a port in a Service, or an empty object. TCP comes before UDP."""
    found = [item for item in parts(service.manifest, "spec", "ports") if item.get("port") == port]
    return min(found, key=lambda item: text(item, "protocol"), default={})


def target_port(service: Service, port: int) -> int | str:
    """Return the number or the name of the pods' port to which a Service's port leads."""
    entry = service_port(service, port)
    return text(entry, "targetPort") or number(entry, "targetPort") or port


def listener(service: Service, port: int | None, stack: Stack) -> tuple[Json, int | None]:
    """Return the container and the port to which a Service's port leads.

    If no container declares the port, return the first one.
    """
    target = target_port(service, port) if port else None
    containers = [
        container
        for workload in stack.servers(service)[:1]
        for container in parts(workload.pod, "containers")
    ]
    for container in containers:
        for declared in parts(container, "ports"):
            if target in (text(declared, "name"), number(declared, "containerPort")):
                return container, number(declared, "containerPort")
    return next(iter(containers), {}), target if isinstance(target, int) else None


def _at_port(edge: Edge, port: int | None, stack: Stack) -> Server:
    service = edge.service
    entry = service_port(service, port) if service else {}
    container, target = listener(service, port, stack) if service else ({}, port)
    image = re.split("[:@]", text(container, "image").rpartition("/")[2])[0]
    label = text(entry, "appProtocol") or text(entry, "name")
    names = f"{label} {image} {service.name if service else edge.address.partition('.')[0]}"
    if _TELEMETRY.is_in(f"{label} {image}") or port in _TELEMETRY.ports:
        return _TELEMETRY.at(port)
    for store in _STORES:
        is_named = store.is_in(f"{names} {edge.evidence.name}")
        if {port, target} & {*store.ports, *(store.common_ports if is_named else ())}:
            return store.at(port)
    # On an unusual port, only a whole name counts: `mongo-express` is not a database.
    is_only_port = service and service.ports == (port,) and edge.scheme not in _WEB_PORTS
    for name in (label.removeprefix("tcp-"), image if is_only_port else ""):
        for store in _STORES:
            if canonical(name) in store.words.split():
                return store.at(port)
    return _TELEMETRY.at(port) if _TELEMETRY.is_in(names) else Server(Category.SERVICE, port=port)

"""The Services, Secrets and pods that operators will create."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.api.unknown import MARK
from service_precheck.stack.model.needs.edges import needs
from service_precheck.stack.model.needs.servers import server_of
from service_precheck.stack.model.objects.configs import Secret
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.operators.table import OPERATOR_KINDS
from service_precheck.stack.model.producers.kinds import PRODUCER_KINDS, kinds_for
from service_precheck.stack.model.producers.producer import producer
from service_precheck.stack.model.producers.servers import operated_server
from service_precheck.stack.model.routing.route import Route, route
from tests.stack.builders import Json, graph_of, service, workload
from tests.stack.test_suggest import DATABASE_TIMEOUT, gates, new, pod, suggested

OPERATORS = list(yaml.safe_load_all(Path(__file__).with_name("operators.yaml").read_text()))


def key(secret: str, name: str) -> Json:
    """Return the `valueFrom` for a key."""
    return {"secretKeyRef": {"name": secret, "key": name}}


def problems(*manifests: Json) -> str:
    """Return what lint finds in some objects, next to those of all operators."""
    found = findings(graph_of(*manifests, *OPERATORS))
    return "\n".join(f"{finding.problem}: {finding.remedy}" for finding in found)


def example(name: str, spec: str = "") -> Json:
    """Return an example, with some fields of its spec replaced by those in a line of YAML."""
    found: Json = next(item for item in OPERATORS if item["metadata"]["name"] == name)
    return found | {"spec": found["spec"] | yaml.safe_load(f"{{{spec}}}")}


def stack_of(name: str, spec: str = "") -> Stack:
    """Return an example, followed by the objects that its operator will create."""
    return graph_of(example(name, spec)).stack


def products(stack: Stack, kind: str) -> list[str]:
    """Return the names of the example's Services or Secrets."""
    return [product.name for product in stack.objects[0].products if product.kind == kind]


def test_each_kind_has_an_example() -> None:
    """The examples cover the table, and lint finds no fault in their products."""
    kinds = {resource.reference.full_kind for resource in graph_of(*OPERATORS).stack.objects}
    assert kinds >= OPERATOR_KINDS.keys()
    assert not problems()


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        (key("pg-app", "uri"), "cluster/pg postgresql 5432"),
        (key("pg-app", "fqdn-jdbc-uri"), "cluster/pg postgresql 5432"),
        (key("pg-app", "host"), "cluster/pg postgresql 5432"),
        ("pg-lb", "cluster/pg postgresql 5432"),
        ("pool", "pooler/pool postgresql 5432"),
        (key("hippo-pguser-zoo", "pgbouncer-uri"), "postgrescluster/hippo postgresql 6432"),
        (key("fork-pguser-fork", "uri"), "perconapgcluster/fork postgresql 5433"),
        ("acid", "postgresql/acid postgresql 5432"),
        ("maria-primary", "mariadb/maria mysql 3306"),
        ("xtra-haproxy", "perconaxtradbcluster/xtra mysql 3306"),
        ("moco-sql-primary", "mysqlcluster/sql mysql 3306"),
        ("fly", "dragonfly/fly redis 6379"),
        ("single", "redis/single redis 6379"),
        ("pair-master", "redisreplication/pair redis 6379"),
        ("shards-leader", "rediscluster/shards redis 6379"),
        ("rfs-watch", "redisfailover/watch  26379"),
        ("keys", "valkey/keys redis 6379"),
        (key("mq-default-user", "connection_string"), "rabbitmqcluster/mq amqp 5672"),
        ("log-kafka-bootstrap", "kafka/log kafka 9092"),
        ("things-listeners", "emqx/things mqtt 1883"),
        (
            key("docs-admin-editor", "connectionString.standard"),
            "mongodbcommunity/docs mongodb 27017",
        ),
        ("files-rs0-2.files-rs0", "perconaservermongodb/files mongodb 27017"),
        ("search-es-http", "elasticsearch/search elasticsearch 9200"),
        ("clickhouse-facts", "clickhouseinstallation/facts clickhouse 8123"),
    ],
)
def test_address(address: object, expected: str) -> None:
    """An operator's Service or Secret leads to its pods."""
    stack = graph_of(pod("shop", {"STORE_URL": address}), *OPERATORS).stack
    (edge,) = needs(stack.workloads[0], stack)
    server = server_of(edge, stack)
    found = route(edge.client, edge.address, server.port, stack)
    assert isinstance(found, Route)
    assert found.backends
    assert f"{producer(found.service.reference, stack)} {server.scheme} {server.port}" == expected


READERS = "{selectorType: ro, serviceTemplate: {metadata: {name: pg-readers}}}"


@pytest.mark.parametrize(
    ("name", "spec", "expected"),
    [
        ("pg", "", "pg-rw:5432 pg-ro pg-lb:5432"),
        ("pg", "managed: {services: {disabledDefaultServices: [ro]}}", "pg-rw:5432 pg-r:5432"),
        (
            "pg",
            f"managed: {{services: {{additional: [{READERS}]}}}}",
            "pg-rw:5432 pg-r:5432 pg-ro pg-readers",
        ),
        ("pool", "type: ro", "pool"),
        ("hippo", "", "hippo-primary:5432 hippo-ha:5432 hippo-replicas hippo-pgbouncer:6432"),
        (
            "fork",
            "proxy: {pgBouncer: {replicas: 0}}",
            "fork-primary:5433 fork-ha:5433 fork-replicas fork-pgbouncer",
        ),
        ("acid", "enableConnectionPooler: true", "acid:5432 acid-repl acid-pooler:5432"),
        ("maria", "galera: null, port: 3307", "maria:3307"),
        (
            "maria",
            "galera: {enabled: false}, replication: {enabled: true}",
            "maria:3306 maria-primary:3306 maria-secondary",
        ),
        ("xtra", "haproxy: {enabled: false}, proxysql: {enabled: true}", "xtra-proxysql:3306"),
        ("fly", "serviceSpec: {type: ClusterIP, name: cache}", "cache:6379"),
        ("single", "", "single:6379 single-additional:6379"),
        (
            "shards",
            "port: 6380",
            "shards-leader:6380 shards-leader-additional:6380 shards-master:6380",
        ),
        ("mq", "tls: {secretName: tls}", "mq:5672:15672:5671"),
        ("mq", "tls: {secretName: tls, disableNonTLSListeners: true}", "mq:5671"),
        (
            "log",
            (
                "kafka: {listeners: [{name: a, port: 9092, type: internal},"
                " {name: b, port: 9093, type: internal}, {name: c, port: 9094, type: nodeport}]}"
            ),
            "log-kafka-bootstrap:9092:9093",
        ),
        ("log", "kafka: {listeners: [{name: c, port: 9094, type: route}]}", "log-kafka-bootstrap"),
        ("things", "listenersServiceTemplate: {enabled: false}", ""),
        ("docs", "statefulSet: {spec: {serviceName: members}}", "members:27017"),
        ("docs", "additionalMongodConfig: {net: {port: 40333}}", "docs-svc:40333"),
        ("docs", "additionalMongodConfig: {net.port: 40333}", "docs-svc:40333"),
        ("files", "sharding: {enabled: true}", "files-rs0:27017 files-mongos:27017"),
        (
            "files",
            "sharding: {enabled: true, mongos: {expose: {servicePerPod: true}}}",
            "files-rs0:27017",
        ),
        ("facts", "templates: {serviceTemplates: [{name: a}]}", "clickhouse-facts:8123:9000"),
        ("facts", "templates: {serviceTemplates: [{name: a, generateName: 'chi-{chi}'}]}", ""),
    ],
)
def test_services(name: str, spec: str, expected: str) -> None:
    """The spec decides on Services and ports. One that may have no pods has only a name."""
    stack = stack_of(name, spec)
    ports = {item.name: item.spec.ports for item in stack.services.values()}
    found = [
        service + "".join(f":{port.port}" for port in ports.get(service, ()))
        for service in products(stack, "service")
    ]
    assert found == expected.split()


CERTIFICATES = "pg-ca pg-server pg-replication"


@pytest.mark.parametrize(
    ("name", "spec", "expected"),
    [
        ("pg", "", f"pg-app pg-superuser {CERTIFICATES}"),
        ("pg", "bootstrap: {initdb: {secret: {name: own}}}", f"pg-superuser {CERTIFICATES}"),
        ("pg", "replica: {enabled: true}, superuserSecret: {name: own}", CERTIFICATES),
        ("hippo", "users: []", ""),
        ("fork", "users: [{name: a}, {name: b, secretName: own}]", "fork-pguser-a own"),
        (
            "acid",
            "users: {Shop_user: [createdb]}",
            (
                "postgres.acid.credentials.postgresql.acid.zalan.do"
                " shop-user.acid.credentials.postgresql.acid.zalan.do"
            ),
        ),
        ("wiki", "secretName: null", ""),
        ("maria", "", "maria-root"),
        ("maria", "rootEmptyPassword: true", ""),
        ("maria", "rootPasswordSecretKeyRef: {name: own, key: root}", ""),
        ("xtra", "secretsName: own", "own"),
        ("keys", "", "keys"),
        ("keys", "anonymousAuth: true", ""),
        ("keys", "servicePassword: {name: own, key: password}", ""),
        ("mq", "secretBackend: {vault: {role: rabbitmq}}", ""),
        ("writer", "", "writer"),
        ("writer", "authentication: null", ""),
        ("docs", "users: [{name: my_user, db: shop}]", "docs-shop-my-user"),
        ("docs", "users: [{name: a, connectionStringSecretName: own}]", "own"),
        ("docs", "users: [{name: a, connectionStringSecretNamespace: other}]", ""),
    ],
)
def test_secrets(name: str, spec: str, expected: str) -> None:
    """An operator does not create the Secrets that the user provides."""
    assert products(stack_of(name, spec), "secret") == expected.split()


@pytest.mark.parametrize(
    ("name", "spec", "source", "expected"),
    [
        ("pg", "", "pg-app/uri", "postgresql://shop:?@pg-rw.default:5432/shop"),
        ("pg", "bootstrap: null", "pg-app/dbname", "app"),
        ("pg", "bootstrap: {recovery: {database: a, owner: b}}", "pg-app/user", "b"),
        ("pg", "bootstrap: {pg_basebackup: {database: a}}", "pg-app/dbname", "a"),
        ("pg", "enableSuperuserAccess: true", "pg-superuser/user", "postgres"),
        (
            "hippo",
            "",
            "hippo-pguser-zoo/jdbc-uri",
            "jdbc:postgresql://hippo-primary.default.svc:5432/cages?password=?&user=zoo",
        ),
        ("fork", "port: '${PORT}'", "fork-pguser-fork/port", "${PORT}"),
        ("wiki", "secretTemplate: {URL: 'pg://{{.Host}}/a'}", "login-wiki/URL", "pg://?/a"),
        ("maria", "rootPasswordSecretKeyRef: {name: a, key: b, generate: true}", "a/b", "?"),
        ("maria", "passwordSecretKeyRef: {name: a, key: b, generate: true}", "a/b", "?"),
        (
            "mq",
            "tls: {secretName: tls}",
            "mq-default-user/connection_string",
            "amqps://?:?@mq.default.svc:5671/",
        ),
        (
            "docs",
            "security: {tls: {enabled: true}}",
            "docs-admin-editor/connectionString.standardSrv",
            (
                "mongodb+srv://editor:?@docs-svc.default.svc.cluster.local/admin"
                "?replicaSet=docs&ssl=true"
            ),
        ),
    ],
)
def test_secret_value(name: str, spec: str, source: str, expected: str) -> None:
    """A value is known, except for the parts that the operator generates."""
    secret_name, secret_key = source.split("/")
    secret = stack_of(name, spec).named("secret", "default", secret_name)
    assert isinstance(secret, Secret)
    assert (secret.reveal()[secret_key] or "").replace(MARK, "?") == expected


@pytest.mark.parametrize(
    ("name", "spec"),
    [
        ("pg", "inheritedMetadata: {labels: {team: a}}"),
        ("pool", "template: {metadata: {labels: {team: a}}}"),
        ("hippo", "metadata: {labels: {team: a}}"),
        ("maria", "podMetadata: {labels: {team: a}}"),
        ("sql", "podTemplate: {metadata: {labels: {team: a}}}"),
        ("fly", "labels: {team: a}"),
        (
            "log",
            (
                "kafka: {listeners: [{name: plain, port: 9092, type: internal}],"
                " template: {pod: {metadata: {labels: {team: a}}}}}"
            ),
        ),
        ("things", "coreTemplate: {metadata: {labels: {team: a}}}"),
        ("single", ""),
        ("keys", ""),
        ("facts", ""),
    ],
)
def test_labels(name: str, spec: str) -> None:
    """The pods get the user's labels from the spec. Some operators copy those of their object."""
    database = example(name, spec)
    if not spec:
        database["metadata"] = {"name": name, "labels": {"team": "a"}}
    stack = graph_of(database, service("own", selector={"team": "a"})).stack
    assert operated_server(stack.services["default", "own"], stack)


def test_labels_of_a_pooler() -> None:
    """A policy for a cluster's label also applies to its pooler."""
    stack = graph_of(example("pool"), service("own", selector={"cnpg.io/cluster": "pg"})).stack
    assert operated_server(stack.services["default", "own"], stack)


@pytest.mark.parametrize(
    ("name", "spec", "replicas"),
    [
        ("pool", "instances: 0", 0),
        ("hippo", "shutdown: true", 0),
        ("fork", "pause: true", 0),
        ("acid", "numberOfInstances: 0", 0),
        ("xtra", "pause: true", 0),
        ("sql", "offline: true", 0),
        ("fly", "replicas: 0", 0),
        ("mq", "replicas: 0", 0),
        ("docs", "", 3),
        ("files", "", 3),
        ("files", "pause: true", 0),
        ("facts", "", 1),
        ("facts", "stop: 'yes'", 0),
    ],
)
def test_replicas(name: str, spec: str, replicas: int) -> None:
    """A stopped server has no pods. The members of a MongoDB replica set are counted."""
    assert {pods.replicas for pods in stack_of(name, spec).workloads} == {replicas}


@pytest.mark.parametrize(
    ("name", "spec", "expected"),
    [
        ("fly", "", True),
        ("fly", "authentication: {passwordFromSecret: {name: a, key: b}}", False),
        ("fly", "aclFromSecret: {name: a, key: b}", False),
        ("fly", "args: [--requirepass=hunter2]", False),
        ("fly", "env: [{name: DFLY_requirepass, value: hunter2}]", False),
        ("single", "", False),
        ("pair", "", True),
        ("pair", "acl: {secret: {secretName: a}}", False),
        ("pair", "env: [{name: REDIS_PASSWORD, value: hunter2}]", False),
        ("pair", "redisConfig: {additionalRedisConfig: a}", False),
        ("shards", "redisLeader: {redisConfig: {additionalRedisConfig: a}}", False),
        ("shards", "redisFollower: {redisConfig: {additionalRedisConfig: a}}", False),
        ("keys", "", False),
        ("keys", "anonymousAuth: true", True),
        ("log", "", True),
        (
            "log",
            "kafka: {listeners: [{name: a, port: 9093, type: internal, authentication: {}}]}",
            False,
        ),
    ],
)
def test_anonymous_clients(name: str, spec: str, expected: bool) -> None:
    """A server counts as open only if nothing in its spec may require credentials."""
    stack = stack_of(name, spec)
    server = operated_server(next(iter(stack.services.values())), stack)
    assert server
    assert server.is_open == expected


@pytest.mark.parametrize(
    ("name", "spec", "expected"),
    [
        ("pg", "", False),
        ("hippo", "", True),
        ("acid", "", True),
        ("maria", "tls: {enabled: true}", False),
        ("maria", "tls: {enabled: true, required: true}", True),
        ("fly", "tlsSecretRef: {name: a}", True),
        ("single", "TLS: {secret: {secretName: a}}", True),
        ("keys", "", True),
        ("mq", "tls: {secretName: a}", False),
        ("mq", "tls: {secretName: a, disableNonTLSListeners: true}", True),
        ("log", "", False),
        ("log", "kafka: {listeners: [{name: a, port: 9093, type: internal, tls: true}]}", True),
        ("docs", "security: {tls: {enabled: true}}", True),
        ("docs", "security: {tls: {enabled: true, optional: true}}", False),
        ("files", "tls: {mode: preferTLS}", False),
        ("files", "tls: {mode: requireTLS}", True),
        ("files", "replsets: [{name: a, configuration: 'net: {ssl: {mode: requireSSL}}'}]", True),
        ("files", "sharding: {mongos: {configuration: 'net: {tls: {mode: requireTLS}}'}}", True),
        ("search", "", True),
        ("search", "http: {tls: {selfSignedCertificate: {disabled: true}}}", False),
    ],
)
def test_tls(name: str, spec: str, expected: bool) -> None:
    """The spec shows whether a server may refuse clients without TLS."""
    stack = stack_of(name, spec)
    server = operated_server(next(iter(stack.services.values())), stack)
    assert server
    assert server.demands_tls == expected


@pytest.mark.parametrize("name", [item["metadata"]["name"] for item in OPERATORS])
def test_why_requests_the_kind(name: str) -> None:
    """The default name of each product leads `why` to the operator's kind."""
    database = stack_of(name, "managed: null").objects[0]
    assert database.products
    for product in database.products:
        assert PRODUCER_KINDS[database.reference.full_kind] in kinds_for(product)


@pytest.mark.parametrize(("allowed", "gated"), [("shop", ["shop"]), ("other", [])])
def test_gate_and_policy(tmp_path: Path, allowed: str, gated: list[str]) -> None:
    """An operator's URL gets a gate, unless a policy isolates the operator's pods."""
    spec = {
        "podSelector": {"matchLabels": {"cnpg.io/cluster": "pg"}},
        "ingress": [{"from": [{"podSelector": {"matchLabels": {"app": allowed}}}]}],
    }
    shop = pod("shop", {"DATABASE_URL": key("pg-app", "uri")})
    found = gates(suggested(tmp_path, [shop, new("NetworkPolicy", "pg", spec=spec), *OPERATORS]))
    assert list(found) == gated
    assert all(gate["args"] == ["env(DATABASE_URL)" + DATABASE_TIMEOUT] for gate in found.values())


def test_wrong_key() -> None:
    """Lint reports a key only if the table has all keys of the Secret."""
    assert "without the key url: use one of dbname" in problems(
        pod("shop", {"A": key("pg-app", "url")})
    )
    assert not problems(pod("shop", {"A": key("mq-default-user", "mqtt-port")}))


def test_wrong_port() -> None:
    """Lint reports a port only if the table has all ports of the Service."""
    assert "5432" in problems(workload("shop", "pg-rw:5433"))
    ports = [{"port": 80, "targetPort": "metrics"}]
    own = service("own", selector={"cnpg.io/cluster": "pg"}, ports=ports)
    assert not problems(workload("shop", "mq:1883", "own:80", "pg-ro:5432"), own)


@pytest.mark.parametrize("junk", [None, "{name}", "${X}", -1, [[1]], {"a": [None]}])
def test_wrong_types(junk: object) -> None:
    """No field of an operator's object makes lint fail, or blame an object that nobody wrote."""
    broken = [item | {"spec": dict.fromkeys(item["spec"], junk)} for item in OPERATORS]
    assert not list(findings(graph_of(*broken)))


@pytest.mark.parametrize(
    "host",
    [
        "docs-arb-0.docs-svc:27017",
        "files-rs0-arbiter-0.files-rs0:27017",
        "files-rs0-0:27017",
        "xtra-haproxy-replicas:3306",
        "search-es-internal-http:9200",
        "standby:80",
    ],
)
def test_products_beyond_the_table(host: str) -> None:
    """Operators create more pods, labels and Services than the table lists."""
    standby = service("standby", selector={"cnpg.io/cluster": "pg", "role": "replica"})
    assert not problems(workload("shop", host), standby)


def test_misspelt_product() -> None:
    """Lint still reports a typo in the name of an operator's Service."""
    assert "did you mean xtra-haproxy" in problems(workload("shop", "xtra-haprxy:3306"))

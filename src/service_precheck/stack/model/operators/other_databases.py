"""The operators for MongoDB, Elasticsearch and ClickHouse."""

from __future__ import annotations

import msgspec

from service_precheck.stack.model.api.conversion import Fields
from service_precheck.stack.model.api.meta import ObjectMeta
from service_precheck.stack.model.api.unknown import MARK

from .products import (
    Number,
    OperatorKind,
    OperatorKinds,
    Pods,
    Products,
    Secret,
    Service,
    app_labels,
    valid_name,
)

# MongoDB Community. See api/v1 in github.com/mongodb/mongodb-kubernetes-operator.


class _MongoDbUser(Fields, frozen=True):
    name: str = ""
    db: str = "admin"
    connection_string_secret_name: str = ""
    connection_string_secret_namespace: str = ""


class _MongoDbTls(Fields, frozen=True):
    enabled: bool = False
    optional: bool = False


class _MongoDbSecurity(Fields, frozen=True):
    tls: _MongoDbTls = _MongoDbTls()


class _MongodNet(Fields, frozen=True):
    port: Number = 27017


class _MongodConfig(Fields, frozen=True):
    net: _MongodNet = _MongodNet()
    dotted_port: Number = msgspec.field(default=0, name="net.port")


class _StatefulSetSpec(Fields, frozen=True):
    service_name: str = ""


class _StatefulSet(Fields, frozen=True):
    spec: _StatefulSetSpec = _StatefulSetSpec()


class _MongoDbSpec(Fields, frozen=True):
    members: Number = 0
    users: tuple[_MongoDbUser, ...] = ()
    security: _MongoDbSecurity = _MongoDbSecurity()
    additional_mongod_config: _MongodConfig = _MongodConfig()
    stateful_set: _StatefulSet = _StatefulSet()


def _mongodb(meta: ObjectMeta, spec: _MongoDbSpec) -> Products:
    service = spec.stateful_set.spec.service_name or f"{meta.name}-svc"
    port = spec.additional_mongod_config.dotted_port or spec.additional_mongod_config.net.port
    pods = Pods(meta.name, {"app": service}, {"mongodb": port}, service, spec.members)
    # The real connection string lists the members. The Service leads to the same pods.
    host = f"{service}.{meta.namespace}.svc.cluster.local"
    tls = spec.security.tls
    secrets = []
    for user in spec.users:
        if user.connection_string_secret_namespace:
            continue
        path = f"{user.db}?replicaSet={meta.name}&ssl={'true' if tls.enabled else 'false'}"
        values = {
            "username": user.name,
            "password": MARK,
            "connectionString.standard": f"mongodb://{user.name}:{MARK}@{host}:{port}/{path}",
            "connectionString.standardSrv": f"mongodb+srv://{user.name}:{MARK}@{host}/{path}",
        }
        name = user.connection_string_secret_name or f"{meta.name}-{user.db}-{user.name}"
        secrets.append(Secret(valid_name(name), values, is_complete=True))
    demands_tls = tls.enabled and not tls.optional
    return Products([pods], [Service(service, pods)], secrets, demands_tls=demands_tls)


# See "Exposing the cluster" in the documentation of Percona's operator for MongoDB.


class _ReplicaSet(Fields, frozen=True):
    name: str = ""
    size: Number = 0
    configuration: str = ""


class _Expose(Fields, frozen=True):
    service_per_pod: bool = False


class _Mongos(Fields, frozen=True):
    expose: _Expose = _Expose()
    configuration: str = ""


class _Sharding(Fields, frozen=True):
    enabled: bool = False
    mongos: _Mongos = _Mongos()


class _PerconaTls(Fields, frozen=True):
    mode: str = ""


class _PerconaSpec(Fields, frozen=True):
    replsets: tuple[_ReplicaSet, ...] = ()
    sharding: _Sharding = _Sharding()
    tls: _PerconaTls = _PerconaTls()
    pause: bool = False


def _percona(meta: ObjectMeta, spec: _PerconaSpec) -> Products:
    labels = app_labels(name="percona-server-mongodb", instance=meta.name)
    pods, services = [], []
    for replset in spec.replsets:
        name = f"{meta.name}-{replset.name}"
        member_labels = labels | app_labels(replset=replset.name)
        members = Pods(name, member_labels, {"mongodb": 27017}, name, replset.size)
        pods.append(members)
        services.append(Service(name, members))
    mongos = spec.sharding.mongos
    if spec.sharding.enabled:
        name = f"{meta.name}-mongos"
        routers = Pods(name, labels | app_labels(component="mongos"), {"mongos": 27017})
        pods.append(routers)
        if not mongos.expose.service_per_pod:
            services.append(Service(name, routers))
    settings = [spec.tls.mode, mongos.configuration]
    settings += [replset.configuration for replset in spec.replsets]
    demands_tls = any("requireTLS" in text or "requireSSL" in text for text in settings)
    return Products(pods, services, demands_tls=demands_tls, is_stopped=spec.pause)


# See "Accessing services" in the documentation of Elastic Cloud on Kubernetes.


class _SelfSignedCertificate(Fields, frozen=True):
    disabled: bool = False


class _ElasticTls(Fields, frozen=True):
    self_signed_certificate: _SelfSignedCertificate = _SelfSignedCertificate()


class _ElasticHttp(Fields, frozen=True):
    tls: _ElasticTls = _ElasticTls()


class _ElasticsearchSpec(Fields, frozen=True):
    http: _ElasticHttp = _ElasticHttp()


def _elasticsearch(meta: ObjectMeta, spec: _ElasticsearchSpec) -> Products:
    labels = {
        "common.k8s.elastic.co/type": "elasticsearch",
        "elasticsearch.k8s.elastic.co/cluster-name": meta.name,
    }
    pods = Pods(meta.name, labels, {"https": 9200})
    secrets = [
        Secret(f"{meta.name}-es-elastic-user", {"elastic": MARK}),
        Secret(f"{meta.name}-es-http-certs-public"),
    ]
    services = [Service(f"{meta.name}-es-http", pods)]
    demands_tls = not spec.http.tls.self_signed_certificate.disabled
    return Products([pods], services, secrets, demands_tls=demands_tls)


# See github.com/Altinity/clickhouse-operator.


class _ServiceTemplate(Fields, frozen=True):
    generate_name: str = ""


class _ClickHouseTemplates(Fields, frozen=True):
    service_templates: tuple[_ServiceTemplate, ...] = ()


class _ClickHouseSpec(Fields, frozen=True):
    templates: _ClickHouseTemplates = _ClickHouseTemplates()
    stop: bool = False


def _clickhouse(meta: ObjectMeta, spec: _ClickHouseSpec) -> Products:
    labels = {
        **meta.labels,
        "clickhouse.altinity.com/app": "chop",
        "clickhouse.altinity.com/chi": meta.name,
    }
    pods = Pods(meta.name, labels, {"http": 8123, "tcp": 9000})
    may_be_renamed = any(template.generate_name for template in spec.templates.service_templates)
    services = [] if may_be_renamed else [Service(f"clickhouse-{meta.name}", pods)]
    return Products([pods], services, is_stopped=spec.stop)


KINDS: OperatorKinds = (
    OperatorKind(
        operator="MongoDB Community",
        kind="MongoDBCommunity",
        plural="mongodbcommunity",
        group="mongodbcommunity.mongodb.com",
        scheme="mongodb",
        spec=_MongoDbSpec,
        products=_mongodb,
        service_names=("*-svc",),
        secret_names=("*-*-*",),
    ),
    OperatorKind(
        operator="Percona",
        kind="PerconaServerMongoDB",
        plural="perconaservermongodbs",
        group="psmdb.percona.com",
        scheme="mongodb",
        spec=_PerconaSpec,
        products=_percona,
        service_names=("*-*",),
    ),
    OperatorKind(
        operator="ECK",
        kind="Elasticsearch",
        plural="elasticsearches",
        group="elasticsearch.k8s.elastic.co",
        scheme="elasticsearch",
        spec=_ElasticsearchSpec,
        products=_elasticsearch,
        service_names=("*-es-http",),
        secret_names=("*-es-elastic-user", "*-es-http-certs-public"),
    ),
    OperatorKind(
        operator="Altinity",
        kind="ClickHouseInstallation",
        plural="clickhouseinstallations",
        group="clickhouse.altinity.com",
        scheme="clickhouse",
        spec=_ClickHouseSpec,
        products=_clickhouse,
        service_names=("clickhouse-*",),
    ),
)

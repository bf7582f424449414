"""The operators for PostgreSQL."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import msgspec

from service_precheck.stack.model.api.conversion import Fields
from service_precheck.stack.model.api.meta import ObjectMeta
from service_precheck.stack.model.api.templates import rendered
from service_precheck.stack.model.api.unknown import MARK

from .products import (
    Named,
    Number,
    OperatorKind,
    OperatorKinds,
    Pods,
    Products,
    Secret,
    Service,
    Switch,
    Template,
    app_labels,
    valid_name,
)


def _urls(prefix: str, user: str, address: str, database: str) -> dict[str, str]:
    return {
        f"{prefix}uri": f"postgresql://{user}:{MARK}@{address}/{database}",
        f"{prefix}jdbc-uri": (
            f"jdbc:postgresql://{address}/{database}?password={MARK}&user={user}"
        ),
    }


# CloudNativePG. See pkg/specs in github.com/cloudnative-pg/cloudnative-pg.


class _BootstrapMethod(Fields, frozen=True):
    database: str = ""
    owner: str = ""
    secret: Named = Named()


class _Bootstrap(Fields, frozen=True):
    initdb: _BootstrapMethod | None = None
    recovery: _BootstrapMethod | None = None
    pg_basebackup: _BootstrapMethod | None = msgspec.field(default=None, name="pg_basebackup")

    @property
    def method(self) -> _BootstrapMethod:
        return self.initdb or self.recovery or self.pg_basebackup or _BootstrapMethod()


class _AdditionalService(Fields, frozen=True):
    selector_type: str = ""
    service_template: Template = Template()


class _ManagedServices(Fields, frozen=True):
    disabled_default_services: tuple[str, ...] = ()
    additional: tuple[_AdditionalService, ...] = ()


class _Managed(Fields, frozen=True):
    services: _ManagedServices = _ManagedServices()


class _CnpgSpec(Fields, frozen=True):
    instances: Number = 1
    bootstrap: _Bootstrap = _Bootstrap()
    replica: Switch = Switch()
    enable_superuser_access: bool = False
    superuser_secret: Fields | None = None
    managed: _Managed = _Managed()
    inherited_metadata: ObjectMeta = ObjectMeta()


def _cnpg(meta: ObjectMeta, spec: _CnpgSpec) -> Products:
    labels = {
        **spec.inherited_metadata.labels,
        "cnpg.io/cluster": meta.name,
        "cnpg.io/podRole": "instance",
        "cnpg.io/instanceRole": "primary",
        "role": "primary",
        **app_labels(
            name="postgresql", instance=meta.name, component="database", managed_by="cloudnative-pg"
        ),
    }
    pods = Pods(meta.name, labels, {"postgresql": 5432})
    return Products(
        [pods],
        _cnpg_services(pods, spec.managed.services),
        _cnpg_secrets(meta, spec),
        is_stopped=meta.annotations.get("cnpg.io/hibernation") == "on",
        primary_service="" if spec.instances == 1 else f"{meta.name}-rw",
    )


def _cnpg_services(pods: Pods, managed: _ManagedServices) -> list[Service]:
    services = [Service(f"{pods.name}-rw", pods, is_complete=True)]
    if "r" not in managed.disabled_default_services:
        services.append(Service(f"{pods.name}-r", pods, is_complete=True))
    if "ro" not in managed.disabled_default_services:
        services.append(Service(f"{pods.name}-ro", None))
    for additional in managed.additional:
        if name := additional.service_template.metadata.name:
            services.append(Service(name, None if additional.selector_type == "ro" else pods))
    return services


def _cnpg_secrets(meta: ObjectMeta, spec: _CnpgSpec) -> list[Secret]:
    secrets = []
    bootstrap = spec.bootstrap.method
    if not bootstrap.secret.name and not spec.replica.enabled:
        database = bootstrap.database or "app"
        secrets.append(_cnpg_credentials(meta, "app", bootstrap.owner or database, database))
    if not spec.superuser_secret:
        if spec.enable_superuser_access:
            secrets.append(_cnpg_credentials(meta, "superuser", "postgres", "*"))
        else:
            # Older versions create it by default.
            secrets.append(Secret(f"{meta.name}-superuser"))
    secrets += [Secret(f"{meta.name}-{suffix}") for suffix in ("ca", "server", "replication")]
    return secrets


def _cnpg_credentials(meta: ObjectMeta, suffix: str, user: str, database: str) -> Secret:
    host = f"{meta.name}-rw"
    values = {
        "username": user,
        "user": user,
        "password": MARK,
        "dbname": database,
        "host": host,
        "port": "5432",
        "pgpass": MARK,
        **_urls("", user, f"{host}.{meta.namespace}:5432", database),
        **_urls("fqdn-", user, f"{host}.{meta.namespace}.svc.cluster.local:5432", database),
    }
    return Secret(f"{meta.name}-{suffix}", values, is_complete=True)


class _PoolerSpec(Fields, frozen=True):
    cluster: Named = Named()
    type: str = "rw"
    instances: int = 1
    template: Template = Template()


def _cnpg_pooler(meta: ObjectMeta, spec: _PoolerSpec) -> Products:
    labels = {
        **spec.template.metadata.labels,
        "cnpg.io/cluster": spec.cluster.name,
        "cnpg.io/poolerName": meta.name,
        "cnpg.io/podRole": "pooler",
    }
    pods = Pods(meta.name, labels, {"pgbouncer": 5432})
    service = Service(meta.name, None if spec.type == "ro" else pods)
    return Products([pods], [service], is_stopped=spec.instances == 0)


# Crunchy PGO, and Percona's fork of it. See internal/naming and internal/controller in
# github.com/CrunchyData/postgres-operator.

_PGO = "postgres-operator.crunchydata.com"


class _PgBouncer(Fields, frozen=True):
    port: Number = 5432
    replicas: int = 1


class _PgoProxy(Fields, frozen=True):
    pg_bouncer: _PgBouncer | None = None


class _PgoUser(Fields, frozen=True):
    name: str = ""
    databases: tuple[str, ...] = ()
    secret_name: str = ""


class _PgoSpec(Fields, frozen=True):
    """Only a spec without `users` gets the default user. Percona calls `shutdown` `pause`."""

    port: Number = 5432
    users: tuple[_PgoUser, ...] | None = None
    proxy: _PgoProxy = _PgoProxy()
    metadata: ObjectMeta = ObjectMeta()
    shutdown: bool = False
    pause: bool = False


def _pgo(meta: ObjectMeta, spec: _PgoSpec) -> Products:
    labels = {**spec.metadata.labels, f"{_PGO}/cluster": meta.name}
    primary_labels = labels | {f"{_PGO}/role": "master", f"{_PGO}/data": "postgres"}
    primary = Pods(meta.name, primary_labels, {"postgres": spec.port})
    pods = [primary]
    services = [
        Service(f"{meta.name}-primary", primary),
        Service(f"{meta.name}-ha", primary),
        Service(f"{meta.name}-replicas", None),
    ]
    if bouncer := spec.proxy.pg_bouncer:
        name = f"{meta.name}-pgbouncer"
        pooler = None
        if bouncer.replicas:
            pooler = Pods(name, labels | {f"{_PGO}/role": "pgbouncer"}, {"pgbouncer": bouncer.port})
            pods.append(pooler)
        services.append(Service(name, pooler))
    users = [_PgoUser(meta.name, (meta.name,))] if spec.users is None else spec.users
    secrets = [_pgo_credentials(meta, spec, user) for user in users]
    is_stopped = spec.shutdown or spec.pause
    return Products(pods, services, secrets, demands_tls=True, is_stopped=is_stopped)


def _pgo_credentials(meta: ObjectMeta, spec: _PgoSpec, user: _PgoUser) -> Secret:
    values = {
        "user": user.name,
        "password": MARK,
        "verifier": MARK,
    }
    servers = [("", f"{meta.name}-primary.{meta.namespace}.svc", spec.port)]
    if bouncer := spec.proxy.pg_bouncer:
        servers.append(("pgbouncer-", f"{meta.name}-pgbouncer.{meta.namespace}.svc", bouncer.port))
    for prefix, host, port in servers:
        values |= {f"{prefix}host": host, f"{prefix}port": str(port)}
        if user.databases:
            values["dbname"] = user.databases[0]
            values |= _urls(prefix, user.name, f"{host}:{port}", user.databases[0])
    return Secret(user.secret_name or valid_name(f"{meta.name}-pguser-{user.name}"), values)


# Zalando. See pkg/cluster and pkg/util/config in github.com/zalando/postgres-operator.


class _ZalandoSpec(Fields, frozen=True):
    number_of_instances: int = 1
    enable_connection_pooler: bool = False
    users: Mapping[str, Any] = {}


def _zalando(meta: ObjectMeta, spec: _ZalandoSpec) -> Products:
    labels = {"application": "spilo", "cluster-name": meta.name, "spilo-role": "master"}
    primary = Pods(meta.name, labels, {"postgresql": 5432})
    pods = [primary]
    services = [Service(meta.name, primary), Service(f"{meta.name}-repl", None)]
    if spec.enable_connection_pooler:
        name = f"{meta.name}-pooler"
        pooler_labels = {
            "application": "db-connection-pooler",
            "cluster-name": meta.name,
            "connection-pooler": name,
        }
        pooler = Pods(name, pooler_labels, {"postgresql": 5432})
        pods.append(pooler)
        services.append(Service(name, pooler))
    secrets = [
        Secret(
            valid_name(f"{user}.{meta.name}.credentials.postgresql.acid.zalan.do"),
            {"username": user, "password": MARK},
        )
        for user in ("postgres", *spec.users)
    ]
    is_stopped = spec.number_of_instances == 0
    return Products(pods, services, secrets, demands_tls=True, is_stopped=is_stopped)


# See github.com/movetokube/postgres-operator. Only the operator's own settings name the server.


class _PostgresUserSpec(Fields, frozen=True):
    secret_name: str = ""
    secret_template: Mapping[str, str] = {}


def _postgres_user(meta: ObjectMeta, spec: _PostgresUserSpec) -> Products:
    if not spec.secret_name:
        return Products()
    name = f"{spec.secret_name}-{meta.name}"
    values = {
        "POSTGRES_URL": f"postgresql://{MARK}:{MARK}@{MARK}/{MARK}",
        "POSTGRES_JDBC_URL": f"jdbc:postgresql://{MARK}/{MARK}",
        **dict.fromkeys(("HOST", "DATABASE_NAME", "ROLE", "LOGIN", "PASSWORD"), MARK),
    }
    for key, template in spec.secret_template.items():
        values[key] = rendered(template, {})
    return Products(secrets=[Secret(name, values)])


_CRUNCHY = OperatorKind(
    operator="Crunchy PGO",
    kind="PostgresCluster",
    plural="postgresclusters",
    group=_PGO,
    scheme="postgresql",
    spec=_PgoSpec,
    products=_pgo,
    service_names=("*-primary", "*-ha", "*-replicas", "*-pgbouncer"),
    secret_names=("*-pguser-*",),
)
KINDS: OperatorKinds = (
    OperatorKind(
        operator="CloudNativePG",
        kind="Cluster",
        plural="clusters",
        group="postgresql.cnpg.io",
        scheme="postgresql",
        spec=_CnpgSpec,
        products=_cnpg,
        service_names=("*-rw", "*-r", "*-ro"),
        secret_names=("*-app", "*-superuser", "*-ca", "*-server", "*-replication"),
    ),
    OperatorKind(
        operator="CloudNativePG",
        kind="Pooler",
        plural="poolers",
        group="postgresql.cnpg.io",
        scheme="postgresql",
        spec=_PoolerSpec,
        products=_cnpg_pooler,
        service_names=("*",),
    ),
    _CRUNCHY,
    replace(
        _CRUNCHY,
        operator="Percona",
        kind="PerconaPGCluster",
        plural="perconapgclusters",
        group="pgv2.percona.com",
    ),
    OperatorKind(
        operator="Zalando",
        kind="postgresql",
        plural="postgresqls",
        group="acid.zalan.do",
        scheme="postgresql",
        spec=_ZalandoSpec,
        products=_zalando,
        service_names=("*",),
        secret_names=("*.*.credentials.postgresql.acid.zalan.do",),
    ),
    OperatorKind(
        operator="movetokube",
        kind="PostgresUser",
        plural="postgresusers",
        group="db.movetokube.com",
        scheme="postgresql",
        spec=_PostgresUserSpec,
        products=_postgres_user,
        secret_names=("*-*",),
    ),
)

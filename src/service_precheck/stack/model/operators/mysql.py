"""The operators for MySQL and MariaDB."""

from __future__ import annotations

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
    Switch,
    Template,
    app_labels,
)

# See api/v1alpha1 in github.com/mariadb-operator/mariadb-operator.


class _PasswordRef(Fields, frozen=True):
    name: str = ""
    key: str = ""
    generate: bool = False


class _MariaDbTls(Fields, frozen=True):
    required: bool = False


class _MariaDbSpec(Fields, frozen=True):
    port: Number = 3306
    galera: Switch = Switch()
    replication: Switch = Switch()
    root_empty_password: bool = False
    root_password_secret_key_ref: _PasswordRef | None = None
    password_secret_key_ref: _PasswordRef | None = None
    tls: _MariaDbTls = _MariaDbTls()
    pod_metadata: ObjectMeta = ObjectMeta()


def _mariadb(meta: ObjectMeta, spec: _MariaDbSpec) -> Products:
    labels = {**spec.pod_metadata.labels, **app_labels(name="mariadb", instance=meta.name)}
    pods = Pods(meta.name, labels, {"mariadb": spec.port})
    services = [Service(meta.name, pods)]
    if spec.galera.enabled or spec.replication.enabled:
        services += [Service(f"{meta.name}-primary", pods), Service(f"{meta.name}-secondary", None)]
    root = spec.root_password_secret_key_ref
    if not root and not spec.root_empty_password:
        root = _PasswordRef(f"{meta.name}-root", "password", generate=True)
    secrets = [
        Secret(password.name, {password.key: MARK})
        for password in (root, spec.password_secret_key_ref)
        if password and password.generate
    ]
    return Products([pods], services, secrets, demands_tls=spec.tls.required)


# See "Services and ports" in the documentation of Percona's operator for XtraDB Cluster.


class _XtraDbSpec(Fields, frozen=True):
    haproxy: Switch = Switch()
    proxysql: Switch = Switch()
    secrets_name: str = ""
    pause: bool = False


def _xtradb(meta: ObjectMeta, spec: _XtraDbSpec) -> Products:
    labels = app_labels(name="percona-xtradb-cluster", instance=meta.name)
    pods = Pods(meta.name, labels, {"mysql": 3306})
    services = []
    if spec.haproxy.enabled:
        services.append(Service(f"{meta.name}-haproxy", pods))
    if spec.proxysql.enabled:
        services.append(Service(f"{meta.name}-proxysql", pods))
    secret = Secret(spec.secrets_name or f"{meta.name}-secrets", {"root": MARK})
    return Products([pods], services, [secret], is_stopped=spec.pause)


# See docs/usage.md in github.com/cybozu-go/moco.


class _MocoSpec(Fields, frozen=True):
    pod_template: Template = Template()
    offline: bool = False


def _moco(meta: ObjectMeta, spec: _MocoSpec) -> Products:
    labels = {
        **spec.pod_template.metadata.labels,
        **app_labels(name="mysql", instance=meta.name, created_by="moco"),
    }
    pods = Pods(meta.name, labels, {"mysql": 3306})
    prefix = f"moco-{meta.name}"
    services = [Service(f"{prefix}-primary", pods), Service(f"{prefix}-replica", None)]
    return Products([pods], services, [Secret(prefix)], is_stopped=spec.offline)


KINDS: OperatorKinds = (
    OperatorKind(
        operator="mariadb-operator",
        kind="MariaDB",
        plural="mariadbs",
        group="k8s.mariadb.com",
        scheme="mysql",
        spec=_MariaDbSpec,
        products=_mariadb,
        service_names=("*",),
        secret_names=("*-root", "*-password"),
    ),
    OperatorKind(
        operator="Percona",
        kind="PerconaXtraDBCluster",
        plural="perconaxtradbclusters",
        group="pxc.percona.com",
        scheme="mysql",
        spec=_XtraDbSpec,
        products=_xtradb,
        service_names=("*-haproxy", "*-proxysql"),
        secret_names=("*-secrets",),
    ),
    OperatorKind(
        operator="MOCO",
        kind="MySQLCluster",
        plural="mysqlclusters",
        group="moco.cybozu.com",
        scheme="mysql",
        spec=_MocoSpec,
        products=_moco,
        service_names=("moco-*-primary", "moco-*-replica"),
        secret_names=("moco-*",),
    ),
)

"""The operators for Redis, and for servers with its protocol."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace

import msgspec

from service_precheck.stack.model.api.conversion import Fields
from service_precheck.stack.model.api.meta import Labels, ObjectMeta
from service_precheck.stack.model.api.sources import EnvVar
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
    app_labels,
)

# An option or a variable with one of these words may make a server refuse anonymous clients.
_RESTRICTION = re.compile(r"pass|acl|flagfile|tls", re.IGNORECASE)


def _may_restrict(env: Sequence[EnvVar], args: Sequence[str] = ()) -> bool:
    settings = [*args, *(f"{variable.name}={variable.value or ''}" for variable in env)]
    return any(_RESTRICTION.search(setting) for setting in settings)


# See internal/resources in github.com/dragonflydb/dragonfly-operator.


class _DragonflySpec(Fields, frozen=True):
    replicas: int = 1
    labels: Labels = {}
    service_spec: Named = Named()
    args: tuple[str, ...] = ()
    env: tuple[EnvVar, ...] = ()
    authentication: Fields | None = None
    acl_from_secret: Fields | None = None
    tls_secret_ref: Fields | None = None


def _dragonfly(meta: ObjectMeta, spec: _DragonflySpec) -> Products:
    labels = {
        **spec.labels,
        "app": meta.name,
        "role": "master",
        **app_labels(name="dragonfly", part_of="dragonfly"),
    }
    pods = Pods(meta.name, labels, {"redis": 6379})
    has_credentials = spec.authentication or spec.acl_from_secret
    return Products(
        [pods],
        [Service(spec.service_spec.name or meta.name, pods)],
        demands_tls=spec.tls_secret_ref is not None,
        is_open=not has_credentials and not _may_restrict(spec.env, spec.args),
        is_stopped=spec.replicas == 0,
    )


# OpsTree. See k8sutils in github.com/OT-CONTAINER-KIT/redis-operator.


class _KubernetesConfig(Fields, frozen=True):
    redis_secret: Fields | None = None


class _RedisRole(Fields, frozen=True):
    redis_config: Fields | None = None


class _OpsTreeSpec(Fields, frozen=True):
    port: Number = 6379
    kubernetes_config: _KubernetesConfig = _KubernetesConfig()
    acl: Fields | None = None
    env: tuple[EnvVar, ...] = ()
    redis_config: Fields | None = None
    redis_leader: _RedisRole = _RedisRole()
    redis_follower: _RedisRole = _RedisRole()
    tls: Fields | None = msgspec.field(default=None, name="TLS")


def _opstree(meta: ObjectMeta, spec: _OpsTreeSpec, setup: str, app: str) -> Products:
    labels = {**meta.labels, "app": app, "redis_setup_type": setup}
    pods = Pods(meta.name, labels, {"redis-client": spec.port})
    services = [Service(app, pods), Service(f"{app}-additional", pods)]
    if setup != "standalone":
        services.append(Service(f"{meta.name}-master", pods))
    has_credentials = spec.kubernetes_config.redis_secret or spec.acl
    # The user's own configuration may set a password.
    has_config = (
        spec.redis_config or spec.redis_leader.redis_config or spec.redis_follower.redis_config
    )
    is_open = not has_credentials and not has_config and not _may_restrict(spec.env)
    return Products([pods], services, demands_tls=spec.tls is not None, is_open=is_open)


# See the README of github.com/spotahome/redis-operator. Clients ask the sentinels.


def _failover(meta: ObjectMeta, _: Fields) -> Products:
    labels = app_labels(name=meta.name, component="sentinel", part_of="redis-failover")
    pods = Pods(meta.name, labels, {"sentinel": 26379})
    return Products([pods], [Service(f"rfs-{meta.name}", pods)])


# See internal/controller in github.com/hyperspike/valkey-operator.


class _ValkeySpec(Fields, frozen=True):
    anonymous_auth: bool = False
    service_password: Fields | None = None
    tls: bool = False


def _valkey(meta: ObjectMeta, spec: _ValkeySpec) -> Products:
    labels = {**meta.labels, **app_labels(name="valkey", instance=meta.name, component="valkey")}
    pods = Pods(meta.name, labels, {"tcp-valkey": 6379})
    secrets = []
    if not spec.anonymous_auth and not spec.service_password:
        secrets.append(Secret(meta.name, {"password": MARK}))
    services = [Service(meta.name, pods)]
    return Products([pods], services, secrets, demands_tls=spec.tls, is_open=spec.anonymous_auth)


_OPSTREE = OperatorKind(
    operator="OpsTree",
    kind="Redis",
    plural="redis",
    group="redis.redis.opstreelabs.in",
    scheme="redis",
    spec=_OpsTreeSpec,
    products=lambda meta, spec: _opstree(meta, spec, "standalone", meta.name),
    service_names=("*",),
)
KINDS: OperatorKinds = (
    OperatorKind(
        operator="Dragonfly",
        kind="Dragonfly",
        plural="dragonflies",
        group="dragonflydb.io",
        scheme="redis",
        spec=_DragonflySpec,
        products=_dragonfly,
        service_names=("*",),
    ),
    _OPSTREE,
    replace(
        _OPSTREE,
        kind="RedisReplication",
        plural="redisreplications",
        products=lambda meta, spec: _opstree(meta, spec, "replication", meta.name),
    ),
    replace(
        _OPSTREE,
        kind="RedisCluster",
        plural="redisclusters",
        products=lambda meta, spec: _opstree(meta, spec, "cluster", f"{meta.name}-leader"),
        service_names=("*-leader", "*-leader-additional", "*-master"),
    ),
    OperatorKind(
        operator="Spotahome",
        kind="RedisFailover",
        plural="redisfailovers",
        group="databases.spotahome.com",
        scheme="sentinel",
        spec=Fields,
        products=_failover,
        service_names=("rfs-*",),
    ),
    OperatorKind(
        operator="Hyperspike",
        kind="Valkey",
        plural="valkeys",
        group="hyperspike.io",
        scheme="redis",
        spec=_ValkeySpec,
        products=_valkey,
        service_names=("*",),
        secret_names=("*",),
    ),
)

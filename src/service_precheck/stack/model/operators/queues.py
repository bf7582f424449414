"""The operators for message brokers."""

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
    Template,
    app_labels,
)

# See internal/resource in github.com/rabbitmq/cluster-operator.


class _RabbitMqTls(Fields, frozen=True):
    secret_name: str = ""
    is_required: bool = msgspec.field(default=False, name="disableNonTLSListeners")


class _RabbitMqSpec(Fields, frozen=True):
    replicas: int = 1
    tls: _RabbitMqTls = _RabbitMqTls()
    secret_backend: Fields | None = None


def _rabbitmq(meta: ObjectMeta, spec: _RabbitMqSpec) -> Products:
    ports = {} if spec.tls.is_required else {"amqp": 5672, "management": 15672}
    if spec.tls.secret_name:
        ports["amqps"] = 5671
    labels = app_labels(name=meta.name, component="rabbitmq", part_of="rabbitmq")
    pods = Pods(meta.name, labels, ports)
    return Products(
        [pods],
        [Service(meta.name, pods)],
        [] if spec.secret_backend else [_rabbitmq_credentials(meta, spec.tls)],
        demands_tls=spec.tls.is_required,
        is_stopped=spec.replicas == 0,
    )


def _rabbitmq_credentials(meta: ObjectMeta, tls: _RabbitMqTls) -> Secret:
    scheme, port = ("amqps", "5671") if tls.secret_name else ("amqp", "5672")
    host = f"{meta.name}.{meta.namespace}.svc"
    values = {
        "username": MARK,
        "password": MARK,
        "host": host,
        "port": port,
        "connection_string": f"{scheme}://{MARK}:{MARK}@{host}:{port}/",
    }
    return Secret(f"{meta.name}-default-user", values)


# See "List of Kafka cluster resources" in the documentation of Strimzi.


class _Listener(Fields, frozen=True):
    name: str = ""
    port: Number = 0
    type: str = ""
    tls: bool = False
    authentication: Fields | None = None


class _BrokerTemplates(Fields, frozen=True):
    pod: Template = Template()


class _Brokers(Fields, frozen=True):
    listeners: tuple[_Listener, ...] = ()
    template: _BrokerTemplates = _BrokerTemplates()


class _KafkaSpec(Fields, frozen=True):
    kafka: _Brokers = _Brokers()


def _kafka(meta: ObjectMeta, spec: _KafkaSpec) -> Products:
    labels = {
        **spec.kafka.template.pod.metadata.labels,
        "strimzi.io/cluster": meta.name,
        "strimzi.io/kind": "Kafka",
        "strimzi.io/name": f"{meta.name}-kafka",
    }
    listeners = spec.kafka.listeners
    ports = {f"tcp-{item.name}": item.port for item in listeners if item.type == "internal"}
    pods = Pods(meta.name, labels, ports) if ports else None
    return Products(
        [pods] if pods else [],
        [Service(f"{meta.name}-kafka-bootstrap", pods)],
        [Secret(f"{meta.name}-cluster-ca-cert")],
        demands_tls=any(listener.tls for listener in listeners),
        is_open=not any(listener.authentication for listener in listeners),
    )


class _KafkaUserSpec(Fields, frozen=True):
    authentication: Fields | None = None


def _kafka_user(meta: ObjectMeta, spec: _KafkaUserSpec) -> Products:
    return Products(secrets=[Secret(meta.name)] if spec.authentication else [])


# See the API types in github.com/emqx/emqx-operator.


class _EmqxService(Fields, frozen=True):
    enabled: bool = True


class _EmqxSpec(Fields, frozen=True):
    core_template: Template = Template()
    listeners_service_template: _EmqxService = _EmqxService()


def _emqx(meta: ObjectMeta, spec: _EmqxSpec) -> Products:
    labels = {
        **spec.core_template.metadata.labels,
        "apps.emqx.io/instance": meta.name,
        "apps.emqx.io/managed-by": "emqx-operator",
        "apps.emqx.io/db-role": "core",
    }
    pods = Pods(meta.name, labels, {"tcp-default": 1883, "ssl-default": 8883})
    if not spec.listeners_service_template.enabled:
        return Products([pods])
    return Products([pods], [Service(f"{meta.name}-listeners", pods)])


KINDS: OperatorKinds = (
    OperatorKind(
        operator="RabbitMQ",
        kind="RabbitmqCluster",
        plural="rabbitmqclusters",
        group="rabbitmq.com",
        scheme="amqp",
        spec=_RabbitMqSpec,
        products=_rabbitmq,
        service_names=("*",),
        secret_names=("*-default-user",),
    ),
    OperatorKind(
        operator="Strimzi",
        kind="Kafka",
        plural="kafkas",
        group="kafka.strimzi.io",
        scheme="kafka",
        spec=_KafkaSpec,
        products=_kafka,
        service_names=("*-kafka-bootstrap",),
        secret_names=("*-cluster-ca-cert",),
    ),
    OperatorKind(
        operator="Strimzi",
        kind="KafkaUser",
        plural="kafkausers",
        group="kafka.strimzi.io",
        scheme="kafka",
        spec=_KafkaUserSpec,
        products=_kafka_user,
        secret_names=("*",),
    ),
    OperatorKind(
        operator="EMQX",
        kind="EMQX",
        plural="emqxes",
        group="apps.emqx.io",
        scheme="mqtt",
        spec=_EmqxSpec,
        products=_emqx,
        service_names=("*-listeners",),
    ),
)

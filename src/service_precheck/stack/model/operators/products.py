"""The types for an operator's kind and its products, and the fields that many specs share."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from service_precheck.stack.model.api.conversion import Fields
from service_precheck.stack.model.api.meta import Labels, ObjectMeta

Spec = TypeVar("Spec", bound=Fields)
# A variable such as `${PORT}` stays as text, so that we do not assume the default in its place.
Number = int | str


@dataclass(frozen=True)
class Pods:
    """The pods of a server. If they have roles, `labels` has those of the primary.

    ports: the numbers by the names that the containers declare.
    headless_service: the Service that publishes the names NAME-0, NAME-1 and so on, or "".
    replicas: the number of these names.
    """

    name: str
    labels: Labels
    ports: Mapping[str, Number]
    headless_service: str = ""
    replicas: Number = 0


@dataclass(frozen=True)
class Service:
    """A Service with the ports of some `pods`. It `is_complete` if it never has further ports.

    `pods` is None if it may have none, like the Service for the replicas of a single server.
    """

    name: str
    pods: Pods | None
    is_complete: bool = False


@dataclass(frozen=True)
class Secret:
    """A Secret. It `is_complete` if it never has further keys. Two with the same name add up."""

    name: str
    values: Mapping[str, str] = field(default_factory=dict, repr=False)
    is_complete: bool = False


@dataclass(frozen=True)
class Products:
    """Everything that an operator with its default configuration creates for one object.

    demands_tls: True if the server may refuse clients without TLS.
    is_open: True if the server certainly accepts clients without credentials.
    is_stopped: True if the operator runs no pods.
    primary_service: the Service that serves even if the object is not ready for lack of a replica.
    """

    pods: Sequence[Pods] = ()
    services: Sequence[Service] = ()
    secrets: Sequence[Secret] = ()
    demands_tls: bool = False
    is_open: bool = False
    is_stopped: bool = False
    primary_service: str = ""


@dataclass(frozen=True, kw_only=True)
class OperatorKind(Generic[Spec]):
    """A kind of object from which an operator creates a server or a Secret.

    service_names, secret_names: shell patterns for the default names of its products. To find the
        producer of a missing object, `why` requests only the kinds with a matching pattern.
    """

    operator: str
    kind: str
    plural: str
    group: str
    scheme: str
    spec: type[Spec]
    products: Callable[[ObjectMeta, Spec], Products]
    service_names: tuple[str, ...] = ()
    secret_names: tuple[str, ...] = ()


OperatorKinds = tuple[OperatorKind[Any], ...]


class Named(Fields, frozen=True):
    """A mapping of which only the name matters, such as a reference to a Secret."""

    name: str = ""


class Switch(Fields, frozen=True):
    """A feature that is off by default."""

    enabled: bool = False


class Template(Fields, frozen=True):
    """The user's template for pods or a Service."""

    metadata: ObjectMeta = ObjectMeta()


def app_labels(**values: str) -> dict[str, str]:
    """Return Kubernetes's recommended labels, such as `app.kubernetes.io/part-of` for `part_of`."""
    return {f"app.kubernetes.io/{key.replace('_', '-')}": value for key, value in values.items()}


def valid_name(name: str) -> str:
    """Return the name of a user's Secret as operators spell it. A variable stays as it is."""
    return name if "$" in name else name.replace("_", "-").lower()

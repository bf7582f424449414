"""The fields that all kinds share. See "Common Definitions" in Kubernetes's API reference."""

from collections.abc import Mapping
from typing import NamedTuple

from .conversion import Fields, Timestamp

Labels = Mapping[str, str]


class Reference(NamedTuple):
    """The name of an object. `kind` is in lower case. `group` is "" for the core API group."""

    group: str
    kind: str
    namespace: str
    name: str

    @classmethod
    def of(cls, api_version: str, kind: str, namespace: str, name: str) -> Reference:
        """Return the reference for the fields of a manifest."""
        group = api_version.rpartition("/")[0]
        return cls(group, kind.lower(), namespace, name)

    def __str__(self) -> str:
        """Return the kind and the name, as kubectl accepts them: `deployment/shop`."""
        return f"{self.kind}/{self.name}"

    @property
    def full_kind(self) -> str:
        """The kind as kubectl accepts it: `cluster.postgresql.cnpg.io`."""
        return f"{self.kind}.{self.group}".removesuffix(".")

    def means(self, other: Reference) -> bool:
        """Return True if both name the same object. This one may be plural, or lack a group."""
        if (self.namespace, self.name) != (other.namespace, other.name):
            return False
        spellings = (other.kind, f"{other.kind}s", f"{other.kind}es", f"{other.kind[:-1]}ies")
        return self.kind in spellings and self.group in ("", other.group)


class Named(Fields, frozen=True):
    """A mapping of which we read only the name."""

    name: str = ""


class ObjectReference(Fields, frozen=True):
    """A field that names another object. Most such fields omit some of these parts."""

    api_version: str = ""
    kind: str = ""
    namespace: str = ""
    name: str = ""

    def seen_from(self, default_namespace: str) -> Reference:
        """Return the complete name, for a field in an object of this namespace."""
        namespace = self.namespace or default_namespace
        return Reference.of(self.api_version, self.kind, namespace, self.name)


class OwnerReference(ObjectReference, frozen=True):
    """An owner of an object. At most one owner is its `controller`."""

    controller: bool = False


class ManagedFields(Fields, frozen=True):
    """The last change by one client. It has a `subresource` for a change of the status or scale."""

    time: Timestamp = Timestamp()
    subresource: str = ""


class ObjectMeta(Fields, frozen=True):
    """The field `metadata`. Only an object in a cluster has a `uid`."""

    name: str = ""
    namespace: str = ""
    uid: str = ""
    generation: int = 0
    labels: Labels = {}
    annotations: Mapping[str, str] = {}
    owner_references: tuple[OwnerReference, ...] = ()
    finalizers: tuple[str, ...] = ()
    managed_fields: tuple[ManagedFields, ...] = ()
    creation_timestamp: Timestamp = Timestamp()
    deletion_timestamp: Timestamp = Timestamp()


class Condition(Fields, frozen=True):
    """An item of `status.conditions`. The empty condition stands for an absent one."""

    type: str = ""
    status: str = ""
    reason: str = ""
    message: str = ""
    observed_generation: int = 0
    last_transition_time: Timestamp = Timestamp()
    last_update_time: Timestamp = Timestamp()

    @property
    def is_present(self) -> bool:
        """True if the object reports this condition, with any status."""
        return bool(self.type)

    @property
    def is_true(self) -> bool:
        """True if the condition holds."""
        return self.status == "True"

    @property
    def is_false(self) -> bool:
        """True if the condition is known not to hold."""
        return self.status == "False"


class Requirement(Fields, frozen=True):
    """An item of `matchExpressions`."""

    key: str = ""
    operator: str = ""
    values: tuple[str, ...] = ()


class LabelSelector(Fields, frozen=True):
    """A selector with requirements. An empty one selects everything."""

    match_labels: Labels = {}
    match_expressions: tuple[Requirement, ...] = ()


def plural(full_kind: str) -> str:
    """Return the usual argument of `kubectl get` for KIND.GROUP in lower case."""
    kind, _, group = full_kind.partition(".")
    if kind.endswith("y"):
        return f"{kind.removesuffix('y')}ies.{group}"
    return f"{kind}s.{group}"


def matches(selector: LabelSelector, labels: Labels) -> bool:
    """Return True if labels meet all requirements of a selector."""
    if not selector.match_labels.items() <= labels.items():
        return False
    return all(_meets(requirement, labels) for requirement in selector.match_expressions)


def _meets(requirement: Requirement, labels: Labels) -> bool:
    value = labels.get(requirement.key)
    match requirement.operator:
        case "In":
            return value in requirement.values
        case "NotIn":
            return value not in requirement.values
        case "Exists":
            return value is not None
        case _:
            return value is None

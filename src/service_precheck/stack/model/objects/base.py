"""What all objects of Kubernetes have in common."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cached_property, reduce
from typing import Self

from service_precheck.core.verdict import Verdict
from service_precheck.kubernetes import custom_resources
from service_precheck.kubernetes.kinds import Kind, built_in
from service_precheck.kubernetes.objects import Json, part
from service_precheck.kubernetes.rules import judge
from service_precheck.protocols.kube.fields import compare_fields
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model.api.conversion import SchemaError
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Condition, ObjectMeta, Reference

HOOK = "helm.sh/hook"
# This annotation lists the rules of lint that do not apply to an object.
IGNORE = "service-precheck/ignore"
# The kinds with which Flux applies objects, and their API groups.
RELEASES = {"HelmRelease": "helm.toolkit.fluxcd.io", "Kustomization": "kustomize.toolkit.fluxcd.io"}


class Object:
    """An object of Kubernetes. Objects with the same reference are equal.

    source, helm_template, expected_from, is_complete: see `Document`.
    schema_errors: its fields of the wrong type. The object has defaults in their place.
    """

    def __init__(self, document: Document) -> None:
        self._document = document
        self.reference = document.reference
        self._hash = hash(self.reference)
        self.api_version = document.api_version
        self.kind = document.kind
        self.name = document.name
        self.namespace = document.namespace
        self.source = document.source
        self.helm_template = document.helm_template
        self.expected_from = document.expected_from
        self.is_complete = document.is_complete
        self.schema_errors: list[SchemaError] = []
        self.metadata = self._read(ObjectMeta, "metadata")

    def _read[Value](self, wanted: type[Value], *path: str) -> Value:
        """Return a field whose type the kind's API defines."""
        if self.expected_from:
            return self._try_to_read(wanted, *path)
        return self._document.read(wanted, path, self.schema_errors)

    def _try_to_read[Value](self, wanted: type[Value], *path: str) -> Value:
        """Return a field that most kinds share. A custom kind may give it another type."""
        return self._document.read(wanted, path, [])

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Object) and other.reference == self.reference

    def __hash__(self) -> int:
        return self._hash

    def __str__(self) -> str:
        """Return the kind and the name, as kubectl accepts them: `deployment/shop`."""
        return str(self.reference)

    def __repr__(self) -> str:
        return f"<{self} in {self.namespace}>"

    def with_default_namespace(self, namespace: str) -> Self:
        """Return the object as `kubectl apply --namespace` would create it."""
        return type(self)(replace(self._document, default_namespace=namespace))

    def expects(self, manifest: Json, name: str, *, is_complete: bool) -> Document:
        """Return the document for a product. It shares this object's source, release and wave."""
        metadata = {"name": name, "labels": self.metadata.labels, "annotations": self.annotations}
        if self.metadata.namespace:
            metadata["namespace"] = self.namespace
        return replace(
            self._document,
            manifest=manifest | {"metadata": metadata},
            expected_from=self.reference,
            is_complete=is_complete,
        )

    @property
    def has_chosen_namespace(self) -> bool:
        """False if neither the manifest nor the user gives the object's namespace."""
        return self.namespace != "default" or bool(self.metadata.namespace)

    @property
    def annotations(self) -> Mapping[str, str]:
        """The annotations of the object."""
        return self.metadata.annotations

    def listed_in(self, annotation: str) -> list[str]:
        """Return the names in an annotation, such as those of hooks."""
        return self.annotations.get(annotation, "").replace(",", " ").split()

    @property
    def created(self) -> float:
        """The time of the object's creation in seconds since 1970, or 0 outside a cluster."""
        return self.metadata.creation_timestamp

    @property
    def last_applied(self) -> float:
        """The time of the last change, except to the status or the scale."""
        changes = self.metadata.managed_fields
        return max((item.time for item in changes if not item.subresource), default=self.created)

    @property
    def last_reported(self) -> float:
        """The time of the last change to the status, or 0."""
        changes = self.metadata.managed_fields
        return max((item.time for item in changes if item.subresource == "status"), default=0)

    @property
    def is_live(self) -> bool:
        """True if the object comes straight from a cluster, not from a file."""
        return bool(self.created) and not self.source

    @property
    def place(self) -> str:
        """The source, or the namespace of a live object. Messages start with it."""
        return self.namespace if self.is_live else self.source

    @property
    def owners(self) -> list[Reference]:
        """The objects in `ownerReferences`."""
        return [owner.seen_from(self.namespace) for owner in self.metadata.owner_references]

    @cached_property
    def controller(self) -> Reference | None:
        """The owner that manages the object, or None."""
        for owner in self.metadata.owner_references:
            if owner.controller:
                return owner.seen_from(self.namespace)
        return None

    @cached_property
    def applied_by(self) -> Reference | None:
        """The release in the labels that Flux adds, or None."""
        labels = self.metadata.labels
        for kind, group in RELEASES.items():
            if name := labels.get(f"{group}/name"):
                return Reference(group, kind.lower(), labels.get(f"{group}/namespace", ""), name)
        return None

    @property
    def products(self) -> list[Reference]:
        """The objects that this one should create, as far as it names them."""
        return []

    @cached_property
    def conditions(self) -> tuple[Condition, ...]:
        """The conditions in the object's status."""
        return self._try_to_read(tuple[Condition, ...], "status", "conditions")

    def condition(self, name: str) -> Condition:
        """Return the condition of a type, or an empty one."""
        for condition in self.conditions:
            if condition.type == name:
                return condition
        return Condition()

    @cached_property
    def verdict(self) -> Verdict:
        """The verdict of a `kube:` target on the object. Only one in a cluster can be ready."""
        return judge(self._kind, self._document.manifest)

    @property
    def _kind(self) -> Kind:
        reference = self.reference
        return built_in(reference.full_kind) or Kind(reference.kind, "", reference.group, "")

    @property
    def has_status(self) -> bool:
        """True if its controller has reported anything."""
        return bool(self._document.manifest.get("status"))

    @property
    def objections(self) -> list[custom_resources.Signal]:
        """The parts of a custom kind's status that are against it. Silence is not among them."""
        return custom_resources.objections(self._kind, self._document.manifest)

    @property
    def is_paused(self) -> bool:
        """True if somebody has stopped an object of a custom kind on purpose."""
        return custom_resources.is_paused(self._document.manifest)

    @cached_property
    def scalars(self) -> Mapping[tuple[str, ...], str]:
        """The text of each value in `spec` and `data` by its path, to compare two versions."""
        manifest = self._document.manifest
        return dict(_scalars({name: manifest.get(name) for name in ("spec", "data")}))

    def _scalars_at(self, *path: str) -> Mapping[tuple[str, ...], str]:
        return dict(_scalars(reduce(part, path, self._document.manifest)))

    def verdict_for(self, spec: Spec) -> Verdict:
        """Return the verdict of a `kube:` target that may name conditions or fields."""
        if not spec.conditions and not spec.paths:
            return self.verdict
        return compare_fields(self._document.manifest, spec.conditions, spec.paths, hidden=False)


def _scalars(value: object, *path: str) -> Iterator[tuple[tuple[str, ...], str]]:
    if isinstance(value, dict):
        for key, item in value.items():
            yield from _scalars(item, *path, str(key))
    elif isinstance(value, list):
        # The API server may insert further containers or variables.
        for index, item in enumerate(value):
            name = item.get("name", index) if isinstance(item, dict) else index
            yield from _scalars(item, *path, str(name))
    elif value:
        # The API server drops most values that are zero, false or empty.
        yield path, str(value)

"""A manifest as the inputs deliver it: plain JSON, with its origin."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cached_property

from service_precheck.kubernetes.objects import Json, part, text

from .conversion import Fields, SchemaError, convert
from .meta import Reference


@dataclass(frozen=True, eq=False)
class Document:
    """One manifest.

    default_namespace: the namespace of an object that does not name one.
    source: the file that contains it, with a line number if that is known, or "".
    helm_template: Helm's name for its template, unless `source` is the template's file, or "".
    expected_from: the object from which an operator will create this one, which no file contains.
    is_complete: False if an expected object may get further keys, ports, labels or pods.
    """

    manifest: Json = field(repr=False)
    default_namespace: str = ""
    source: str = ""
    helm_template: str = ""
    expected_from: Reference | None = None
    is_complete: bool = True

    @cached_property
    def kind(self) -> str:
        """The kind as written, such as `Deployment`."""
        return text(self.manifest, "kind")

    @property
    def api_version(self) -> str:
        """The API group and its version, such as `apps/v1`."""
        return text(self.manifest, "apiVersion")

    @cached_property
    def name(self) -> str:
        """The name, or the start of the name that Kubernetes will generate."""
        metadata = part(self.manifest, "metadata")
        return text(metadata, "name") or text(metadata, "generateName")

    @cached_property
    def namespace(self) -> str:
        """The namespace to which the object goes."""
        return text(self.manifest, "metadata", "namespace") or self.default_namespace

    @cached_property
    def reference(self) -> Reference:
        """The reference to the object."""
        return Reference.of(self.api_version, self.kind, self.namespace, self.name)

    def read[Value](
        self, wanted: type[Value], path: Sequence[str], schema_errors: list[SchemaError]
    ) -> Value:
        """Return the field at a path as a type, or an empty value. Record its schema errors."""
        value: object = self.manifest
        for depth, name in enumerate(path):
            if not isinstance(value, dict):
                convert(value, Fields, ".".join(path[:depth]), schema_errors)
                return wanted()
            value = value.get(name)
        converted = convert(value, wanted, ".".join(path), schema_errors)
        return wanted() if converted is None else converted

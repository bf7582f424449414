"""A manifest as the inputs deliver it: plain JSON, with its origin."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

from service_precheck.kubernetes.objects import Json, part, text

from .charts import ChartOrigin
from .conversion import Fields, SchemaError, Value, convert
from .meta import Reference

# A cluster, and an object in it.
Identity = tuple[str, Reference]


@dataclass(frozen=True, eq=False)
class Document:
    """One manifest.

    default_namespace: the namespace of an object that does not name one.
    source: the file that contains it, with a line number, or "".
    substituted: the paths of the texts with Flux's variables. Flux parses them again, so that they
        may have any type.
    chart: the chart that has rendered it, or None. `source` then names what installs the chart.
    overlay: the outermost folder whose kustomization file includes it, or None.
    overlay_paths: the files and folders that this kustomization includes.
    expected_from: the object from which an operator will create this one, which no file contains.
    is_complete: False if an expected object may get further keys, ports, labels or pods.
    application: the Application of Argo CD that applies it. For a generated Application, this is
        its ApplicationSet.
    cluster: the destination of this Application, or "" for the cluster of Argo CD itself.
    """

    manifest: Json = field(repr=False)
    default_namespace: str = ""
    source: str = ""
    substituted: frozenset[str] = frozenset()
    chart: ChartOrigin | None = None
    expected_from: Reference | None = None
    is_complete: bool = True
    application: Reference | None = None
    cluster: str = ""
    overlay: Path | None = None
    overlay_paths: Collection[Path] = field(default=(), repr=False)

    def __str__(self) -> str:
        return str(self.reference)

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

    @property
    def identity(self) -> Identity:
        """The same value for all versions of one object."""
        return self.cluster, self.reference

    def read(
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

    def content(self, except_at: Sequence[str] = ()) -> object:
        """Return the manifest for a comparison, without the value at a path.

        In a list, a step of the path is an item's name. Empty fields do not count, because
        kustomize adds and removes them.
        """
        return _pruned(self.manifest, tuple(except_at))


def _pruned(value: object, path: tuple[str, ...]) -> object:
    if isinstance(value, list):
        return [_pruned(item, ()) for item in value if (text(part(item), "name"),) != path]
    if not isinstance(value, dict):
        return value
    fields = {}
    for name, item in value.items():
        item = _pruned(item, path[1:] if path[:1] == (name,) else ())
        if (name,) != path and item not in (None, "", [], {}):
            fields[name] = item
    return fields

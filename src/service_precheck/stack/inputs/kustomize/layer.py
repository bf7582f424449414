"""A kustomization together with all that it refers to."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path

from service_precheck.kubernetes.objects import Json, text
from service_precheck.stack.inputs.helm.requests import ChartRequest
from service_precheck.stack.inputs.manifests import Content
from service_precheck.stack.inputs.skipped_inputs import BrokenFile, SkippedInput, SkipReason

# kustomize ignores the case of field names, so we use lower case.
GENERATORS = ("configmapgenerator", "secretgenerator")


@dataclass(eq=False)
class Layer:
    """A kustomization. `fields` refers only to the names in `files`, and lacks the `children`.

    A child is a folder, a file, or a URL that the user lets kustomize download. `raw` is the
    content of all children before rendering. `depth` counts the levels of folders. A layer
    `is_plain` if it only lists files, so that kustomize would neither change nor reject anything.
    """

    folder: Path
    source: str
    fields: Json = field(default_factory=dict)
    files: dict[str, bytes] = field(default_factory=dict)
    children: dict[str, list[Child]] = field(default_factory=dict)
    raw: Content = field(default_factory=Content)
    charts: list[ChartRequest] = field(default_factory=list)
    # The charts whose objects `raw` still lacks, here and in the children, in a stable order.
    pending_charts: dict[ChartRequest, None] = field(default_factory=dict)
    depth: int = 1
    is_plain: bool = False
    # False if the folder has no kustomization file, so that we have listed its content.
    has_file: bool = False
    # True if a replacement or a var needs `MASK_PATCH`.
    needs_mask: bool = False
    # True if we have left out a patch, a component or a plugin, here or in a child.
    lacks_changes: bool = False
    # True if Flux would list the folder's files by the rules of a `.sourceignore`, unlike us.
    may_list_too_much: bool = False

    @property
    def is_component(self) -> bool:
        """True if the layer changes the objects of the layer that includes it."""
        return self.fields.get("kind") == "Component"

    @property
    def has_chart_objects(self) -> bool:
        """True if Helm has rendered some of its objects, without tests and CRDs."""
        return any(document.chart for document in self.raw.documents)

    def include(self, child: Child) -> None:
        """Add the content of a child."""
        if isinstance(child, Layer):
            self.raw.add(child.raw)
            self.pending_charts |= child.pending_charts
            if child.lacks_changes:
                self.lacks_changes = True
        elif isinstance(child, Content):
            self.raw.add(child)

    def attach(self, data: bytes) -> str:
        """Add a file, and return its name."""
        name = f"file{len(self.files)}"
        self.files[name] = data
        return name

    def leave_out(self, kind: SkipReason, entry: object) -> LeftOut:
        """Record a skipped input, and return the exception that drops its entry."""
        self.raw.skipped_inputs.add(SkippedInput(kind, self.source, str(entry)))
        return LeftOut()

    def reject(self, problem: str, remedy: str) -> LeftOut:
        """Record an error, and return the exception that drops its entry."""
        self.raw.skipped_inputs.add(BrokenFile(self.source, 1, problem, remedy))
        return LeftOut()


Child = Layer | Content | str


class LeftOut(Exception):
    """Raised for an entry of a kustomization that kustomize must not get."""


def only_lists_files(layer: Layer) -> bool:
    """Return True if kustomize would neither change nor reject anything in a layer."""
    if layer.charts or not _has_only_header(layer):
        return False
    for name, children in layer.children.items():
        if not all(_is_plain_child(child, name) for child in children):
            return False
    documents = layer.raw.documents
    named = {item.reference for item in documents if text(item.manifest, "metadata", "name")}
    has_unique_names = len(named) == len(documents)
    return has_unique_names or layer.may_list_too_much


def _has_only_header(layer: Layer) -> bool:
    if not layer.fields.keys() <= {"apiversion", "kind", "metadata"}:
        return False
    if layer.fields.get("kind") not in (None, "Kustomization", "Component"):
        return False
    version = "v1alpha1" if layer.is_component else "v1beta1"
    return layer.fields.get("apiversion") in (None, f"kustomize.config.k8s.io/{version}")


def _is_plain_child(child: Child, listed_in: str) -> bool:
    match child:
        case Layer(is_plain=True, is_component=True):
            return listed_in == "components"
        case Layer(is_plain=True) | Content():
            return listed_in == "resources"
        case _:
            return False

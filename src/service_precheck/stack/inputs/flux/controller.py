"""Follow the paths of Flux's Kustomizations."""

from __future__ import annotations

from collections import ChainMap
from pathlib import Path

from service_precheck.kubernetes.objects import part, text
from service_precheck.stack.inputs.documents import listed
from service_precheck.stack.inputs.follow import Turn
from service_precheck.stack.inputs.kustomize.build import Kustomize
from service_precheck.stack.inputs.kustomize.layer import Layer
from service_precheck.stack.inputs.kustomize.loading import Layers
from service_precheck.stack.inputs.kustomize.paths import has_placeholder
from service_precheck.stack.inputs.manifests import Content
from service_precheck.stack.inputs.skipped_inputs import (
    BrokenFile,
    SkippedInput,
    SkipReason,
    shown_path,
)
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.base import RELEASES

from .folders import path_of
from .metadata import with_release_metadata
from .sources import FluxSources, kustomizations
from .variables import MAX_INSERTED, Variables

# The fields that Flux copies to the kustomization file, and their names in a layer.
_SETTINGS = {
    "targetNamespace": "namespace",
    "components": "components",
    "images": "images",
    "namePrefix": "nameprefix",
    "nameSuffix": "namesuffix",
    "patches": "patches",
}


class Flux:
    """The `Controller` for the Kustomizations that start at the file or folder `entry`."""

    def __init__(self, entry: Path, layers: Layers, kustomize: Kustomize) -> None:
        self._layers = layers
        self._kustomize = kustomize
        self._boundary = layers.files.boundary
        self._sources = FluxSources(entry, self._boundary)

    def learn(self, documents: list[Document]) -> list[Document]:
        """Take note of sources and variables, and return the Kustomizations."""
        local = [document for document in documents if not document.cluster]
        self._sources.learn(local)
        return kustomizations(local)

    def turn(self, release: Document) -> Turn:
        """Return FIRST for a root that applies itself, because it may change its neighbours."""
        if has_placeholder(str(path_of(release))):
            return Turn.LAST
        is_applied = text(release.manifest, "metadata", "labels", f"{RELEASES[release.kind]}/name")
        own_folders = self._layers.files.path_of(release).parents
        if not is_applied and self._sources.folder_of(release) in own_folders:
            return Turn.FIRST
        return Turn.NORMAL if Variables(release, self._sources.documents).is_complete else Turn.LATE

    def apply(self, releases: list[Document]) -> list[Content]:
        """Return the objects of each Kustomization."""
        layers, contents = {}, {}
        for release in releases:
            found = self._layer(release)
            if isinstance(found, Layer):
                layers[release] = found
            else:
                contents[release] = Content(skipped_inputs={found})
        rendered = self._kustomize.render(list(layers.values()))
        for release, content in zip(layers, rendered, strict=True):
            contents[release] = self._applied(release, content)
        return [contents[release] for release in releases]

    def _layer(self, release: Document) -> Layer | SkippedInput | BrokenFile:
        """Return the layer of a Kustomization, or else a skipped input."""
        spec = part(release.manifest, "spec")
        folder = self._sources.folder_of(release)
        if folder is None and self._sources.is_mistyped(release):
            path = shown_path(str(path_of(release)))
            problem = f"{release}: {path} is not a folder of its source"
            return BrokenFile.at(release.source, problem, "correct spec.path")
        if folder is None or "kubeConfig" in spec:
            return SkippedInput(SkipReason.SOURCE, release.source)
        settings = {ours: spec[name] for name, ours in _SETTINGS.items() if spec.get(name)}
        if spec.get("ignoreMissingComponents"):
            names = map(str, listed(spec.get("components")))
            present = [name for name in names if self._boundary.is_folder(folder / name)]
            settings["components"] = present
        return self._layers.load(folder, settings)

    def _applied(self, release: Document, content: Content) -> Content:
        """Return rendered content with the variables and labels of its Kustomization."""
        # After a bootstrap, a Kustomization may apply the ConfigMap with its own variables.
        own = {document.reference: document for document in content.documents}
        variables = Variables(release, ChainMap(self._sources.documents, own))
        substituted = map(variables.substitute, content.documents)
        documents = [with_release_metadata(document, release) for document in substituted]
        if variables.inserted > MAX_INSERTED:
            problem = f"the variables of {release} expand to too much text"
            broken = BrokenFile.at(release.source, problem, "shorten their values")
            return Content([], content.paths, content.skipped_inputs | {broken})
        return Content(documents, content.paths, content.skipped_inputs)

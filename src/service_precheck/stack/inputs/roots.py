"""Find the files and folders at which Flux and Argo CD start."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path

from service_precheck.stack.inputs.argo_cd.controller import ArgoCd
from service_precheck.stack.inputs.argo_cd.spec import applications
from service_precheck.stack.inputs.flux.controller import Flux
from service_precheck.stack.inputs.flux.folders import find_folder, path_of
from service_precheck.stack.inputs.flux.sources import is_source, kustomizations
from service_precheck.stack.inputs.helm.render import Helm
from service_precheck.stack.inputs.kustomize.build import Kustomize
from service_precheck.stack.inputs.kustomize.loading import Layers
from service_precheck.stack.model.api.documents import Document

from .boundary import Boundary
from .follow import Follower
from .manifests import Content, ManifestFiles

_GITOPS_OBJECT = re.compile(
    rb"apiVersion\W+kustomize\.toolkit\.fluxcd\.io|kind\W+Application(Set)?\b"
)


class GitOps:
    """Flux and Argo CD together. Each may apply the objects of the other."""

    def __init__(self, layers: Layers, kustomize: Kustomize, helm: Helm) -> None:
        self._layers = layers
        self._kustomize = kustomize
        self._argo_cd = ArgoCd(layers, kustomize, helm)

    def follow(self, entry: Path, start: Content, sources: Iterable[Document] = ()) -> Content:
        """Return an entry's rendered content with all that it applies, given further sources."""
        if not _has_gitops_objects(start):
            return start
        flux = Flux(entry, self._layers, self._kustomize)
        flux.learn(list(sources))
        return Follower([flux, self._argo_cd]).follow(start)

    def roots(
        self, entries: Mapping[Path, Content], render: Callable[[list[Path]], list[Content]]
    ) -> dict[Path, Content]:
        """Return the entries that apply others, and that no other applies, with all they apply.

        `entries` has their contents before rendering.
        """
        # The files next to an entry may define its sources.
        sources = defaultdict[Path, list[Document]](list)
        for path, raw in entries.items():
            sources[path.parent] += filter(is_source, raw.documents)
        self._prepare_applications(entries)

        found: dict[Path, Content] = {}
        applied: set[Path] = set()
        for path in self._candidates(entries):
            if path in applied:
                continue
            (start,) = render([path])
            content = self.follow(path, start, sources[path.parent])
            for other in content.paths:
                found.pop(other, None)
            found[path] = content
            applied |= content.paths
        return found

    def _prepare_applications(self, entries: Mapping[Path, Content]) -> None:
        """Collect all evidence about repositories. Render the Applications of files in parallel."""
        in_files = []
        for path, raw in entries.items():
            found = self._argo_cd.learn(raw.documents)
            if found and self._layers.files.boundary.is_file(path):
                in_files += found
        self._argo_cd.apply(in_files)

    def _candidates(self, entries: Mapping[Path, Content]) -> list[Path]:
        found = [path for path, raw in entries.items() if _has_gitops_objects(raw)]
        targets = set()
        for path in found:
            for release in kustomizations(entries[path].documents):
                targets.add(find_folder(path_of(release), path, self._layers.files.boundary))
        # This order only saves work: an entry below a target is probably applied by another.
        return sorted(found, key=lambda path: len(targets.intersection((path, *path.parents))))


def _has_gitops_objects(content: Content) -> bool:
    return bool(kustomizations(content.documents) or applications(content.documents))


def mentions_gitops_object(file: Path, boundary: Boundary) -> bool:
    """Return True if a template or a broken file seems to have a Kustomization or Application."""
    try:
        return bool(_GITOPS_OBJECT.search(boundary.read(file)))
    except OSError:
        return False


def may_render_gitops_objects(chart: Path, files: ManifestFiles) -> bool:
    """Return True if a chart's own templates mention a GitOps object."""
    templates = files.walk(chart / "templates", set(), enters_kustomizations=True)
    return any(mentions_gitops_object(file, files.boundary) for file in templates)


def by_cluster(documents: list[Document]) -> dict[str, list[Document]]:
    """Return the documents for each destination. "" is the cluster of Flux or Argo CD itself.

    Another cluster also gets the Applications above its objects, because they define its order.
    """
    gitops_objects = {document.reference: document for document in applications(documents)}
    clusters: dict[str, dict[Document, None]] = {"": {}}
    for document in documents:
        members = clusters.setdefault(document.cluster, {})
        current: Document | None = document
        while current and current not in members:
            members[current] = None
            current = gitops_objects.get(current.application) if current.application else None
    return {cluster: list(members) for cluster, members in clusters.items()}

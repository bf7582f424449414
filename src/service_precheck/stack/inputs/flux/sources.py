"""Tell whether the source of a Kustomization is this repository, and where its path leads."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from pathlib import Path, PurePosixPath

from service_precheck.kubernetes.objects import part, parts, text
from service_precheck.stack.inputs.boundary import STDIN, Boundary, git_root
from service_precheck.stack.inputs.kustomize.paths import has_placeholder, repository_name
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Reference

from .artifacts import GeneratedArtifact
from .folders import BOOTSTRAP, cluster_folder, find_folder, has_lookalike, path_of

_KUSTOMIZATION = "kustomization.kustomize.toolkit.fluxcd.io"


def kustomizations(documents: Iterable[Document]) -> list[Document]:
    """Return Flux's Kustomizations among some documents."""
    return [item for item in documents if item.reference.full_kind == _KUSTOMIZATION]


def is_source(document: Document) -> bool:
    """Return True if an object helps to find the path of a Kustomization."""
    return document.kind in ("ArtifactGenerator", "GitRepository")


class FluxSources:
    """The sources of the Kustomizations that start at the file or folder `entry`.

    `documents` contains all that it has learned so far.
    """

    def __init__(self, entry: Path, boundary: Boundary) -> None:
        self._entry = entry
        self._boundary = boundary
        self._artifacts: dict[str, GeneratedArtifact] = {}
        # The source that stands for this repository.
        self._home: Reference | None = None
        self.documents: dict[Reference, Document] = {}

    def learn(self, documents: list[Document]) -> None:
        """Add documents."""
        for document in documents:
            self.documents[document.reference] = document
            if document.kind == "ArtifactGenerator":
                for fields in parts(document.manifest, "spec", "artifacts"):
                    self._artifacts[text(fields, "name")] = GeneratedArtifact(fields)
        if self._home is None:
            self._home = self._likely_home(kustomizations(documents))

    def folder_of(self, release: Document) -> Path | None:
        """Return the folder that a Kustomization applies, if it is in this repository."""
        path = self._own_path(release)
        if path is None:
            return None
        return find_folder(path, self._entry, self._boundary)

    def is_mistyped(self, release: Document) -> bool:
        """Return True if we see all of the source in which we have not found a release's path."""
        source, path = _source(release), path_of(release)
        if self._entry == STDIN or not path.parts or has_placeholder(str(path)):
            return False
        top = git_root(self._entry) or self._top_without_git()
        if top is None or not self._boundary.contains(top / path):
            return False
        if source.kind == "externalartifact":
            return self._artifact(source).lacks(path, top, self._boundary)
        # A build can give an OCI artifact any layout, and `include` adds other repositories.
        if not self._home or {source.kind, self._home.kind} != {"gitrepository"}:
            return False
        if source in self.documents and parts(self.documents[source].manifest, "spec", "include"):
            return False
        if self._own_path(release) is None:
            return False
        if source.name != BOOTSTRAP or source in self.documents:
            return True
        # In a tenant's repository, this source is that of the platform.
        paths_here = self._paths_here(kustomizations(self.documents.values()))
        return source in paths_here or has_lookalike(path, top, self._boundary)

    def _likely_home(self, releases: list[Document]) -> Reference | None:
        """Return the source for this repository: that with the most paths here, or Flux's own.

        Flux's own wins if the files define it. Otherwise, it may be the source of a platform.
        """
        own = [source for source in map(_source, releases) if source.name == BOOTSTRAP]
        if own and own[0] in self.documents:
            return own[0]
        counts = self._paths_here(releases)
        return max((*own, *counts), key=counts.__getitem__, default=None)

    def _paths_here(self, releases: list[Document]) -> Counter[Reference]:
        """Count the paths of each source that exist in this repository."""
        counts = Counter[Reference]()
        for release in releases:
            path = path_of(release)
            if path.parts and find_folder(path, self._entry, self._boundary):
                counts[_source(release)] += 1
        return counts

    def _top_without_git(self) -> Path | None:
        """Return the folder in which the paths start, by a path that exists or by convention."""
        paths = map(self._own_path, kustomizations(self.documents.values()))
        starts = {path.parts[0] for path in paths if path and path.parts} - {".."}
        for top in self._entry.parents:
            if any(self._boundary.is_folder(top / start) for start in starts):
                return top
        cluster = cluster_folder(self._entry, self._boundary)
        return cluster.parent.parent if cluster else None

    def _own_path(self, release: Document) -> PurePosixPath | None:
        """Return the path of a Kustomization, unless its source seems to be another repository."""
        source, path = _source(release), path_of(release)
        if source.kind == "externalartifact":
            return self._artifact(source).origin_of(path)
        if self._home is None:
            return None
        if source.kind != self._home.kind:
            # An artifact may be built from this repository. Only a long path is evidence of that.
            return path if len(path.parts) > 1 else None
        is_home = source.name == BOOTSTRAP or self._address(source) == self._address(self._home)
        return path if is_home else None

    def _address(self, source: Reference) -> object:
        """Return the owner, name and revision of a repository, which SSH and HTTPS share."""
        if source not in self.documents:
            return source
        spec = part(self.documents[source].manifest, "spec")
        return repository_name(text(spec, "url")), spec.get("ref")

    def _artifact(self, source: Reference) -> GeneratedArtifact:
        return self._artifacts.get(source.name, GeneratedArtifact({}))


def _source(release: Document) -> Reference:
    source = part(release.manifest, "spec", "sourceRef")
    namespace = text(source, "namespace") or release.namespace
    kind = text(source, "kind").lower()
    return Reference("source.toolkit.fluxcd.io", kind, namespace, text(source, "name"))

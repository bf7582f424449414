"""Follow the paths of Flux's Kustomizations, and replace variables such as `${DB_HOST:=db}`.

See https://fluxcd.io/flux/components/kustomize/kustomizations/.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path, PurePosixPath

from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import RELEASES

from .boundary import STDIN, Boundary, git_root
from .documents import listed
from .gaps import BrokenFile, Gap, Unseen
from .kustomize import Kustomize, with_metadata
from .layers import Layer, Layers, has_placeholder, shown_path
from .manifests import Content, without_ciphertext

# `flux bootstrap` gives this name to its folder, and to the source for the repository itself.
BOOTSTRAP = "flux-system"
# The fields that Flux copies to the kustomization file, and their names in a layer.
_SETTINGS = {"targetNamespace": "namespace"} | {
    name: name.lower() for name in ("components", "images", "namePrefix", "nameSuffix", "patches")
}
_VARIABLE = re.compile(r"\$(\$)|\$\{(\w+)(?::?[-=]([^${}]*))?\}")
_KUSTOMIZATION = "kustomization.kustomize.toolkit.fluxcd.io"
_SWITCH = "kustomize.toolkit.fluxcd.io/substitute"
# The variables of one Kustomization may insert this many characters.
MAX_INSERTED = 5_000_000
_NUMBERS = ("containerPort", "number", "port", "replicas", "targetPort")


def kustomizations(objects: Iterable[Document]) -> list[Document]:
    """Return Flux's Kustomizations among some objects."""
    return [item for item in objects if item.reference.full_kind == _KUSTOMIZATION]


def is_source(resource: Document) -> bool:
    """Return True if an object helps to find the path of a Kustomization."""
    return resource.kind in ("ArtifactGenerator", "GitRepository")


def cluster_folder(path: Path, boundary: Boundary) -> Path | None:
    """Return the folder of the cluster that a path belongs to, by Flux's conventions."""
    root = git_root(path)
    for folder in (path, *path.parents):
        if boundary.is_file(folder / BOOTSTRAP / "gotk-sync.yaml"):
            return folder
        if folder == root:
            break
        if folder.parent.name == "clusters" and boundary.is_folder(folder):
            return folder
    return None


def find_folder(path: PurePosixPath, entry: Path, boundary: Boundary) -> Path | None:
    """Return the folder that a path means for the Kustomizations that start at `entry`.

    Paths start at the top of the repository. But an artifact may contain only a subfolder, and a
    copy may lack `.git`, so we also try the other folders above the entry.
    """
    if entry == STDIN:
        return None
    root, cluster = git_root(entry), cluster_folder(entry, boundary)
    likely = [root, cluster and cluster.parent.parent] if root or path.parts else [cluster]
    for top in filter(None, (*likely, *entry.parents[:-1])):
        if boundary.is_folder(top / path):
            folder = boundary.resolve(top / path)
            if folder.is_relative_to(root or top):
                return folder
    return None


def path_of(release: Document) -> PurePosixPath:
    """Return the path of a Kustomization within its source."""
    return PurePosixPath(text(release.manifest, "spec", "path").lstrip("/"))


class Cluster:
    """Collects all that Flux applies, starting with the file or folder `entry`."""

    def __init__(self, entry: Path, layers: Layers, kustomize: Kustomize) -> None:
        self._entry, self._layers, self._kustomize = entry, layers, kustomize
        self._boundary = layers.files.boundary
        self._content = Content()
        self._objects: dict[Reference, Document] = {}
        self._artifacts: dict[str, Json] = {}
        self._home: Reference | None = None

    def learn(self, objects: list[Document]) -> None:
        """Add objects without following them."""
        for resource in objects:
            self._objects[resource.reference] = resource
            if resource.kind == "ArtifactGenerator":
                artifacts = parts(resource.manifest, "spec", "artifacts")
                self._artifacts |= {text(artifact, "name"): artifact for artifact in artifacts}

    def follow(self, start: Content) -> Content:
        """Return some content together with all that its Kustomizations apply."""
        pending = self._add(start)
        chains: dict[Document, set[str]] = {}
        while pending:
            # One Kustomization may apply the variables of another.
            ready = [item for item in pending if Variables(item, self._objects).is_complete]
            batch = {release: self._layer(release) for release in ready or pending}
            pending = [release for release in pending if release not in batch]
            layers = {release: layer for release, layer in batch.items() if layer}
            rendered = self._kustomize.render(list(layers.values()))
            for release, content in zip(layers, rendered, strict=True):
                # With a prefix, a Kustomization that applies itself gets a new name each time.
                chain = {release.source, *chains.get(release, ())}
                for child in self._add(self._applied(release, content)):
                    if child.source not in chain:
                        chains[child] = chain
                        pending.append(child)
        return Content(list(self._objects.values()), self._content.paths, self._content.gaps)

    def _add(self, content: Content) -> list[Document]:
        """Add some content, and return its new Kustomizations."""
        new = [r for r in kustomizations(content.objects) if r.reference not in self._objects]
        self._content.add(content)
        self.learn(content.objects)
        self._home = self._home or self._likely_home(new)
        return new

    def _likely_home(self, releases: list[Document]) -> Reference | None:
        """Return the source for this repository: Flux's own, or that with the most paths here."""
        counts = Counter[Reference]()
        for release in releases:
            source, path = _source(release), path_of(release)
            if source.name == BOOTSTRAP:
                return source
            if path.parts and find_folder(path, self._entry, self._boundary):
                counts[source] += 1
        return max(counts, key=counts.__getitem__, default=None)

    def _layer(self, release: Document) -> Layer | None:
        spec = part(release.manifest, "spec")
        path = self._own_path(release)
        folder = path and find_folder(path, self._entry, self._boundary)
        if not folder and self._is_mistyped(release):
            problem = (
                f"{release}: {shown_path(str(path_of(release)))} is not a folder of its source"
            )
            self._content.gaps.add(BrokenFile.at(release.source, problem, "correct spec.path"))
            return None
        if not folder or "kubeConfig" in spec:
            self._content.gaps.add(Gap(Unseen.SOURCE, release.source))
            return None
        settings = {ours: spec[name] for name, ours in _SETTINGS.items() if spec.get(name)}
        if spec.get("ignoreMissingComponents"):
            names = map(str, listed(spec.get("components")))
            settings["components"] = [n for n in names if self._boundary.is_folder(folder / n)]
        return self._layers.load(folder, settings)

    def _is_mistyped(self, release: Document) -> bool:
        """Return True if we see all of the source in which we have not found a release's path."""
        source, path = _source(release), path_of(release)
        if self._entry == STDIN or not path.parts or has_placeholder(str(path)):
            return False
        top = git_root(self._entry) or self._top_without_git()
        if top is None or not self._boundary.contains(top / path):
            return False
        if source.kind == "externalartifact":
            return self._artifact_lacks(path, self._artifacts.get(source.name, {}), top)
        # A build can give an OCI artifact any layout, and `include` adds other repositories.
        if not self._home or {source.kind, self._home.kind} != {"gitrepository"}:
            return False
        if source in self._objects and parts(self._objects[source].manifest, "spec", "include"):
            return False
        return self._own_path(release) is not None

    def _artifact_lacks(self, path: PurePosixPath, artifact: Json, top: Path) -> bool:
        """Return True if an artifact copies only whole folders from `top`, and none has a path."""
        copies = list(_copies(artifact))
        for origin, target in copies:
            if not self._boundary.is_folder(top / origin) or target.is_relative_to(path):
                return False
            if path.is_relative_to(target):
                inner = top / origin / path.relative_to(target)
                if not origin.parts or self._boundary.is_folder(inner):
                    return False
        origins = (text(copy, "from") for copy in parts(artifact, "copy"))
        return bool(copies) and all(origin.endswith("/**") for origin in origins)

    def _top_without_git(self) -> Path | None:
        """Return the folder in which the paths start, by a path that exists or by convention."""
        paths = map(self._own_path, kustomizations(self._objects.values()))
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
            return _before_copy(path, self._artifacts.get(source.name, {}))
        if self._home is None:
            return None
        if source.kind != self._home.kind:
            # An artifact may be built from this repository. Only a long path is evidence of that.
            return path if len(path.parts) > 1 else None
        is_home = source.name == BOOTSTRAP or self._address(source) == self._address(self._home)
        return path if is_home else None

    def _address(self, source: Reference) -> object:
        """Return the owner, name and revision of a repository, which SSH and HTTPS share."""
        if source not in self._objects:
            return source
        spec = part(self._objects[source].manifest, "spec")
        return re.split("[:/]", text(spec, "url").removesuffix(".git"))[-2:], spec.get("ref")

    def _applied(self, release: Document, content: Content) -> Content:
        variables = Variables(release, self._objects)
        group = RELEASES[release.kind]
        labels: Json = {f"{group}/name": release.name, f"{group}/namespace": release.namespace}
        common = part(release.manifest, "spec", "commonMetadata")
        objects = []
        for resource in content.objects:
            manifest = variables.substitute(resource.manifest)
            manifest = with_metadata(manifest, "labels", part(common, "labels") | labels)
            manifest = with_metadata(manifest, "annotations", part(common, "annotations"))
            objects.append(Document(manifest, resource.namespace, resource.source))
        if variables.inserted > MAX_INSERTED:
            problem = f"the variables of {release} repeat too much text"
            broken = BrokenFile.at(release.source, problem, "shorten their values")
            return Content([], content.paths, content.gaps | {broken})
        return Content(objects, content.paths, content.gaps)


class Variables:
    """The variables of a Kustomization. `is_complete` is False if one of their objects is absent.

    An unknown variable stays as it is. Values from Secrets count as unknown, because a message may
    quote the field that gets them. `inserted` counts the characters that `substitute` has added.
    """

    def __init__(self, release: Document, objects: Mapping[Reference, Document]) -> None:
        self._settings = part(release.manifest, "spec", "postBuild")
        self._values: Json = {}
        self.is_complete = True
        self.inserted = 0
        for item in parts(self._settings, "substituteFrom"):
            found = objects.get(
                Reference.of("v1", text(item, "kind"), release.namespace, text(item, "name"))
            )
            if found is None:
                self.is_complete = False
                continue
            manifest = without_ciphertext(found).manifest
            values = part(manifest, "data") | part(manifest, "stringData")
            self._values |= dict.fromkeys(values) if found.kind == "Secret" else values
        self._values |= part(self._settings, "substitute")

    def substitute(self, manifest: Json) -> Json:
        """Return a manifest with the values of the variables."""
        switches = (text(manifest, "metadata", name, _SWITCH) for name in ("annotations", "labels"))
        is_on = self._settings and "disabled" not in switches
        return part(self._in(manifest)) if is_on else manifest

    def _in(self, value: object, field: str = "") -> object:
        if isinstance(value, dict):
            return {name: self._in(item, name) for name, item in value.items()}
        if isinstance(value, list):
            return [self._in(item) for item in value]
        if not isinstance(value, str) or "$" not in value:
            return value
        value = _VARIABLE.sub(self._value, value)
        return int(value) if field in _NUMBERS and re.fullmatch(r"\d{1,9}", value) else value

    def _value(self, match: re.Match[str]) -> str:
        dollar, name, default = match.groups()
        value = dollar or self._values.get(name, default if self.is_complete else None)
        if value is None or self.inserted > MAX_INSERTED:
            return match[0]
        self.inserted += len(str(value))
        return str(value) or default or ""


def _source(release: Document) -> Reference:
    source = part(release.manifest, "spec", "sourceRef")
    namespace = text(source, "namespace") or release.namespace
    kind = text(source, "kind").lower()
    return Reference("source.toolkit.fluxcd.io", kind, namespace, text(source, "name"))


def _before_copy(path: PurePosixPath, artifact: Json) -> PurePosixPath | None:
    """Return the folder that an ArtifactGenerator copies to a path, as in `@repo/apps/**`."""
    for origin, target in _copies(artifact):
        if path.is_relative_to(target):
            return origin / path.relative_to(target)
    return None


def _copies(artifact: Json) -> Iterator[tuple[PurePosixPath, PurePosixPath]]:
    """Yield the origin and the target of each copy, the last one first."""
    for copy in reversed(parts(artifact, "copy")):
        origin, target = (text(copy, end).partition("/")[2].rstrip("*") for end in ("from", "to"))
        yield PurePosixPath(origin), PurePosixPath(target)

"""Find the stacks in files and folders: Flux's clusters, overlays and plain manifests."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Hashable, Iterator
from dataclasses import dataclass
from pathlib import Path

from service_precheck.core.errors import Mistake, OperatorError
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.parsing import class_for, parse_object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload

from .boundary import STDIN, Boundary
from .environments import Environment, environments
from .flux import (
    Cluster,
    cluster_folder,
    find_folder,
    is_source,
    kustomizations,
    path_of,
)
from .gaps import BrokenFile, Gap, Gaps, Unseen
from .kustomize import Kustomize
from .layers import Layers
from .manifests import KUSTOMIZATIONS, Content, Files, opaque, oversized, without_ciphertext


@dataclass(frozen=True)
class Inputs:
    """The stacks in the input, its broken files, and the place of each part that is unseen."""

    stacks: list[Stack]
    broken: list[BrokenFile]
    unseen: dict[Unseen, list[str]]


def read_stacks(
    paths: list[str], namespace: str = "default", *, may_download: bool = False
) -> Inputs:
    """Read files and folders. `-` is standard input. Raises OperatorError."""
    boundary = Boundary(list(map(_operand, paths)))
    files = Files(boundary, namespace, has_relative_names=not any(map(os.path.isabs, paths)))
    repository = _Repository(files, may_download=may_download)
    stacks = sorted(repository.stacks(), key=lambda stack: stack.name)
    unseen = defaultdict(list)
    for gap in repository.gaps:
        if isinstance(gap, Gap):
            unseen[gap.kind].append(gap.place)
    return Inputs(
        [stack for stack in stacks if stack.workloads or stack.releases or stack.services]
        or [stack for stack in stacks if stack.objects],
        sorted(gap for gap in repository.gaps if isinstance(gap, BrokenFile)),
        {kind: sorted(unseen[kind]) for kind in Unseen if kind in unseen},
    )


def _operand(given: str) -> str:
    """Return the folder for a kustomization file, and any other path as it is."""
    folder, name = os.path.split(given)
    if name not in KUSTOMIZATIONS:
        return given
    Boundary([given])  # The file itself must exist, too.
    return folder or os.curdir


def _neighbourhood(folder: Path, content: Content) -> Hashable:
    """Return one key for sibling folders with the same namespaces. An overlay gets its own."""
    if content.gaps or not all(path.is_relative_to(folder) for path in content.paths):
        return folder
    members = (
        item
        for item in content.objects
        if issubclass(class_for(item.reference), (Service, Workload))
    )
    return folder.parent, frozenset(member.namespace for member in members)


class _Repository:
    """The input. An entry is a file or a kustomize folder that nothing else includes."""

    def __init__(self, files: Files, *, may_download: bool) -> None:
        self._files = files
        self._boundary = boundary = files.boundary
        self._layers = Layers(files, may_download=may_download)
        self._kustomize = Kustomize(files.namespace, may_download=may_download)
        self._named = {path for path in boundary.operands if not boundary.is_folder(path)}
        self._raw = {path: files.read(path, is_manifest=True) for path in sorted(self._named)}
        piped = self._raw.get(STDIN)
        if piped and len(boundary.operands) > 1 and not piped.objects and not piped.gaps:
            problem = "there are no Kubernetes objects in standard input"
            raise OperatorError((Mistake("", problem, "check the command that renders them"),))
        self._overlays = {}
        self.gaps: Gaps = set()
        for top in filter(boundary.is_folder, boundary.operands):
            for path in files.walk(top, self.gaps, enters_kustomizations=True):
                if boundary.is_folder(path):
                    self._overlays[path] = self._layers.load(path)
                    self._raw[path] = self._overlays[path].raw
                else:
                    self._raw.setdefault(path, files.read(path))
        self.gaps.update(*(content.gaps for content in self._raw.values()))
        # The kustomize folders, and the subfolders from which they take files.
        self._managed = self._overlays.keys() | {
            path.parent
            for top in self._overlays
            for path in self._raw[top].paths
            if path not in self._overlays and top in path.parents
        }

    def stacks(self) -> Iterator[Stack]:
        """Yield the stacks, and add their gaps to `gaps`."""
        entries = self._entries()
        flux = self._flux_entries(entries)
        applied = {path for content in flux.values() for path in content.paths}
        clusters = {cluster_folder(path, self._boundary) for path in flux}
        flux_folders = {path.parent for path in flux}
        groups = defaultdict[Hashable, dict[Path, Content]](dict)
        entries = [path for path in entries if path in flux or path not in applied]
        for path, content in zip(entries, self._render(entries), strict=True):
            cluster = next((top for top in (path, *path.parents) if top in clusters), None)
            if path in self._overlays and path not in flux:
                groups[cluster or _neighbourhood(path, content)][path] = content
            elif self._is_unlisted(path, flux.get(path), applied):
                self.gaps.add(Gap(Unseen.UNLISTED, self._files.name(path)))
            else:
                loose = "flux" if path.parent in flux_folders else "plain"
                groups[cluster or loose][path] = flux.get(path, content)
        for group, contents in groups.items():
            found = list(environments(contents))
            for environment in found:
                top = group if isinstance(group, Path) and len(found) == 1 else environment.top
                yield self._stack(environment, self._files.name(top))

    def _is_unlisted(self, path: Path, followed: Content | None, applied: set[Path]) -> bool:
        """Return True for a file that its kustomization leaves out, such as an unused patch."""
        if path in self._named or path in self._overlays:
            return False
        if followed:
            return not applied.intersection(path.parents) <= followed.paths
        return path.parent in self._managed or not applied.isdisjoint(path.parents)

    def _entries(self) -> list[Path]:
        included = {path for top in self._overlays for path in self._raw[top].paths - {top}}
        entries = []
        for path, content in self._raw.items():
            if path in included:
                continue
            if path in self._overlays:
                if not self._overlays[path].is_component:
                    entries.append(path)
            elif content.objects or any(isinstance(gap, BrokenFile) for gap in content.gaps):
                entries.append(path)
        return entries

    def _flux_entries(self, entries: list[Path]) -> dict[Path, Content]:
        """Return the entries with Kustomizations that no other applies, and all that they apply."""
        releases = {path: kustomizations(self._raw[path].objects) for path in entries}
        targets = {
            find_folder(path_of(r), path, self._boundary)
            for path in entries
            for r in releases[path]
        }
        # These files may define the sources of an entry.
        neighbours = defaultdict[Path, list[Document]](list)
        for path in entries:
            neighbours[path.parent] += filter(is_source, self._raw[path].objects)
        found: dict[Path, Content] = {}
        applied: set[Path] = set()
        # This order only saves work: an entry below a target is probably applied by another.
        for path in sorted(entries, key=lambda p: len(targets.intersection((p, *p.parents)))):
            if releases[path] and path not in applied:
                cluster = Cluster(path, self._layers, self._kustomize)
                cluster.learn(neighbours[path.parent])
                content = cluster.follow(*self._render([path]))
                for other in content.paths:
                    found.pop(other, None)
                found[path] = content
                applied |= content.paths
        return found

    def _render(self, entries: list[Path]) -> list[Content]:
        layers = {path: self._overlays[path] for path in entries if path in self._overlays}
        rendered = dict(zip(layers, self._kustomize.render(list(layers.values())), strict=True))
        return [rendered.get(path, self._raw[path]) for path in entries]

    def _stack(self, environment: Environment, name: str) -> Stack:
        content = Content().add(*self._render(environment.paths))
        if kustomizations(content.objects):
            content = Cluster(environment.paths[-1], self._layers, self._kustomize).follow(content)
        objects = []
        for document in content.objects:
            resource = parse_object(without_ciphertext(document))
            if broken := oversized(resource):
                content.gaps.add(broken)
            else:
                objects.append(resource)
        self.gaps.update(content.gaps, opaque(content.objects))
        return Stack(
            objects,
            name,
            has_unseen_parts=environment.is_partial or bool(content.gaps),
        )

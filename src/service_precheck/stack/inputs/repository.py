"""Find the stacks in files and folders: clusters, overlays and plain manifests."""

from __future__ import annotations

import dataclasses
import os
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from functools import cached_property
from pathlib import Path

from service_precheck.core.errors import invalid
from service_precheck.stack.inputs.argo_cd.spec import applications
from service_precheck.stack.inputs.flux.folders import cluster_folder
from service_precheck.stack.inputs.flux.helm_releases import HelmController
from service_precheck.stack.inputs.helm.downloads import Downloads
from service_precheck.stack.inputs.helm.finder import ChartFinder
from service_precheck.stack.inputs.helm.library import Library
from service_precheck.stack.inputs.helm.plain import render_plain
from service_precheck.stack.inputs.helm.render import Helm
from service_precheck.stack.inputs.kustomize.build import Kustomize
from service_precheck.stack.inputs.kustomize.layer import Layer
from service_precheck.stack.inputs.kustomize.loading import Layers
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.expected.products import with_expected
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.parsing import class_for, parse_object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload

from .boundary import STDIN, Boundary
from .environments import Environment, environments
from .manifests import (
    CHART_FILE,
    COMPOSE_FILES,
    KUSTOMIZATIONS,
    Content,
    ManifestFiles,
    opaque,
    oversized,
    without_ciphertext,
)
from .renderer import Renderer
from .roots import GitOps, by_cluster, may_render_gitops_objects
from .schema_errors import WrongField, wrong_fields, wrong_lists
from .settings import Settings
from .skipped_inputs import BrokenFile, SkippedInput, SkippedInputs, SkipReason
from .usage import Usage


@dataclass(frozen=True)
class Inputs:
    """The stacks in the input, its broken files, and the place of each part that is unseen.

    unused: the broken files that nothing applies. They are not among `broken`.
    entries: the files and folders at which each stack starts, with the paths that they apply.
    warnings: a line for each entry of the settings that matches nothing.
    """

    stacks: list[Stack]
    broken: list[BrokenFile]
    unseen: dict[SkipReason, list[str]]
    unused: Sequence[BrokenFile] = ()
    entries: dict[Stack, dict[Path, set[Path]]] = dataclasses.field(default_factory=dict)
    warnings: Sequence[str] = ()


def read_stacks(
    paths: list[str],
    namespace: str = "default",
    *,
    settings: Settings | None = None,
    charts: str | None = None,
    renderer: Renderer | None = None,
    downloads: Downloads | None = None,
    pending: Mapping[Path, bytes] | None = None,
) -> Inputs:
    """Read files and folders. `-` is standard input. Raises UsageError.

    `charts` is a folder with the charts that the input lacks. Several readings can share their
    `renderer` and their `downloads`.
    """
    boundary = boundary_for(paths, pending)
    has_absolute_path = any(map(os.path.isabs, paths))
    files = ManifestFiles(boundary, namespace, has_relative_names=not has_absolute_path)
    library = Library(charts) if charts else None
    downloads = downloads or Downloads(may_download=False)
    finder = ChartFinder(boundary, library, downloads)
    renderer = renderer or Renderer()
    settings = settings or Settings()
    repository = _Repository(files, settings, finder, renderer, may_download=downloads.may_download)
    stacks = sorted(repository.stacks(), key=lambda stack: stack.name)
    wrong = repository.wrong_fields()
    broken = [field.as_broken_file() for field in wrong if field.is_error]
    places = defaultdict(list)
    for skipped_input in repository.skipped_inputs:
        if isinstance(skipped_input, BrokenFile):
            broken.append(skipped_input)
        else:
            places[skipped_input.kind].append(skipped_input.place)
    unseen = {kind: sorted(places[kind]) for kind in SkipReason if kind in places}
    unused = set(filter(repository.usage.is_unused, broken))
    errors = sorted(set(broken) - unused)
    workloads = [workload for stack in stacks for workload in stack.workloads]
    warnings = list(settings.unmatched(workloads, {file.parent for file in repository.charts}))
    return Inputs(_relevant(stacks), errors, unseen, sorted(unused), repository.entries, warnings)


def boundary_for(paths: list[str], pending: Mapping[Path, bytes] | None = None) -> Boundary:
    """Return the boundary for the paths on a command line. Raises UsageError."""
    return Boundary(list(map(_operand, paths)), pending)


def _relevant(stacks: list[Stack]) -> list[Stack]:
    """Leave out the stacks that only configure something, unless all of them do."""
    running = list(filter(_runs_something, stacks))
    if running:
        return running
    return [stack for stack in stacks if stack.objects]


def _runs_something(stack: Stack) -> bool:
    parts = (*stack.workloads, *stack.releases, *stack.services.values())
    return any(not resource.expected_from for resource in parts)


def _operand(given: str) -> str:
    """Return the folder for a kustomization file or a Chart.yaml, and any other path as it is."""
    folder, name = os.path.split(given)
    if name not in (*KUSTOMIZATIONS, CHART_FILE):
        return given
    Boundary([given])  # The file itself must exist, too.
    return folder or os.curdir


def _neighbourhood(folder: Path, content: Content) -> Hashable:
    """Return one key for sibling folders with the same namespaces. An overlay gets its own."""
    if content.skipped_inputs or not all(path.is_relative_to(folder) for path in content.paths):
        return folder
    namespaces = set()
    for document in content.documents:
        if issubclass(class_for(document.reference), (Service, Workload)):
            namespaces.add(document.namespace)
    return folder.parent, frozenset(namespaces)


def _nearest(path: Path, folders: set[Path | None]) -> Path | None:
    """Return the innermost of some folders that contains a path."""
    for folder in (path, *path.parents):
        if folder in folders:
            return folder
    return None


class _Loose(Enum):
    """The groups for files outside the folder of any cluster."""

    NEXT_TO_ROOT = auto()
    PLAIN = auto()


class _Repository:
    """The input. An entry is a file or a kustomize folder that nothing else includes."""

    def __init__(
        self,
        files: ManifestFiles,
        settings: Settings,
        finder: ChartFinder,
        renderer: Renderer,
        *,
        may_download: bool,
    ) -> None:
        self._files = files
        self._settings = settings
        self._boundary = files.boundary
        self._layers = Layers(files, may_download=may_download)
        self._finder = finder
        self._helm = Helm(files, finder, renderer)
        self._kustomize = Kustomize(
            files.namespace, renderer, self._helm, may_download=may_download
        )
        self._helm_controller = HelmController(self._layers, self._kustomize, self._helm)
        self._gitops = GitOps(self._layers, self._kustomize, self._helm)
        # The Chart.yaml of each chart in the input.
        self.charts: list[Path] = []
        # The content of each file and each kustomize folder, before rendering.
        self._raw: dict[Path, Content] = {}
        self._overlays: dict[Path, Layer] = {}
        self._in_stacks: set[Document] = set()
        self._wrong: list[WrongField] = []
        self.skipped_inputs: SkippedInputs = set()
        self.usage = Usage(files)
        self.entries: dict[Stack, dict[Path, set[Path]]] = {}

        folders = list(filter(self._boundary.is_folder, self._boundary.operands))
        self._named = set(self._boundary.operands).difference(folders)
        for file in sorted(self._named):
            self._add_named_file(file)
        for folder in folders:
            self._add_folder(folder)
        installed = {*folders, *settings.charts}
        named_charts = [file for file in self.charts if file.parent in installed]
        self._raw |= render_plain(named_charts, self._settings.charts, files, self._helm)
        for content in self._raw.values():
            self.skipped_inputs |= content.skipped_inputs

    def _add_named_file(self, file: Path) -> None:
        content = self._raw[file] = self._files.read(file, is_manifest=True)
        if content.documents or content.skipped_inputs:
            return
        # The other operands would hide that the first command of a pipeline has failed.
        if file == STDIN and len(self._boundary.operands) > 1:
            problem = "there are no Kubernetes objects in standard input"
            raise invalid(problem, "check the command that renders them")

    def _add_folder(self, top: Path) -> None:
        for path in self._files.walk(top, self.skipped_inputs, enters_kustomizations=True):
            if path.name in COMPOSE_FILES:
                self.skipped_inputs.add(SkippedInput(SkipReason.COMPOSE, self._files.name(path)))
            if self._boundary.is_folder(path):
                self._overlays[path] = self._layers.load(path)
                self._raw[path] = self._overlays[path].raw
            elif path.name != CHART_FILE:
                self._raw.setdefault(path, self._files.read(path))
            elif path.parent == top or not self._finder.is_library(path.parent.parent):
                self.charts.append(path)

    @cached_property
    def _managed(self) -> set[Path]:
        """The kustomize folders, and the subfolders from which they take files."""
        folders = set(self._overlays)
        for top, layer in self._overlays.items():
            for file in layer.raw.paths.difference(self._overlays):
                if top in file.parents:
                    folders.add(file.parent)
        return folders

    @cached_property
    def _lists_of_applications(self) -> set[Path]:
        """The folders from which a kustomization takes Applications."""
        listed = Content().add(*(layer.raw for layer in self._overlays.values()))
        return {self._files.path_of(item).parent for item in applications(listed.documents)}

    def stacks(self) -> Iterator[Stack]:
        """Yield the stacks, and add their skipped inputs to `skipped_inputs`."""
        for group, contents in self._groups().items():
            found = list(environments(contents))
            if isinstance(group, Path) and len(found) == 1:
                yield from self._stacks(found[0], contents, self._files.name(group))
                continue
            for environment in found:
                yield from self._stacks(environment, contents, self._files.name(environment.top))
        yield from self._unused_charts()

    def _unused_charts(self) -> Iterator[Stack]:
        """Yield a stack for each chart that neither a stack nor another chart has used."""
        unused = [file for file in self.charts if file not in self._helm.used]
        contents = render_plain(unused, self._settings.charts, self._files, self._helm)
        self._raw |= contents
        uses = Counter(path for content in contents.values() for path in content.paths)
        for file in contents:
            if uses[file] == 1:
                self.usage.add_unused_chart(file)
                environment = Environment([file], file.parent, is_partial=True)
                yield from self._stacks(environment, contents, self._files.name(file.parent))

    def wrong_fields(self) -> list[WrongField]:
        """Return the worst field at each place, even if several stacks share it. Call this last."""
        others = (item for item in self._files.documents() if item not in self._in_stacks)
        found = [*self._wrong, *wrong_lists(others)]
        found.sort(key=lambda field: field.is_error)
        return list({field.owner.source: field for field in found}.values())

    def _groups(self) -> dict[Hashable, dict[Path, Content]]:
        """Return the entries that may run together, each with all that it applies."""
        roots = self._roots()
        if charts := self._charts_of_applications():
            self._raw |= charts
            roots = self._roots()
        roots = self.usage.add_roots(roots)
        applied = Content().add(*roots.values()).paths
        entries = [path for path in self._entries() if path in roots or path not in applied]
        clusters = {cluster_folder(path, self._boundary) for path in roots}
        root_folders = {path.parent for path in roots}

        groups = defaultdict[Hashable, dict[Path, Content]](dict)
        for path, content in zip(entries, self._render(entries), strict=True):
            if self._is_unlisted(path, roots.get(path), applied):
                self.skipped_inputs.add(SkippedInput(SkipReason.UNLISTED, self._files.name(path)))
                self.usage.add_unlisted(path)
                continue
            group: Hashable = _Loose.PLAIN
            if cluster := _nearest(path, clusters):
                group = cluster
            elif path in self._overlays and path not in roots:
                group = _neighbourhood(path, content)
            elif path.parent in root_folders:
                group = _Loose.NEXT_TO_ROOT
            groups[group][path] = roots.get(path, content)
        return groups

    def _roots(self) -> dict[Path, Content]:
        return self._gitops.roots({path: self._raw[path] for path in self._entries()}, self._render)

    def _charts_of_applications(self) -> dict[Path, Content]:
        """Return the unused charts that may be an app of apps, which people install by hand."""
        unused = [file for file in self.charts if file not in self._helm.used]
        likely = [file for file in unused if may_render_gitops_objects(file.parent, self._files)]
        contents = render_plain(likely, self._settings.charts, self._files, self._helm)
        self.skipped_inputs.update(*(content.skipped_inputs for content in contents.values()))
        return contents

    def _is_unlisted(self, path: Path, followed: Content | None, applied: set[Path]) -> bool:
        """Return True for a file that its kustomization leaves out, such as an unused patch."""
        if self.usage.is_set_aside(path):
            return True
        if path in self._named or path in self._overlays or path.name == CHART_FILE:
            return False
        if applications(self._raw[path].documents):
            # People apply a root by hand, even from the folder that installs Argo CD.
            is_left_out = path.parent in self._lists_of_applications
            return is_left_out and (followed is None or path.parent not in followed.paths)
        if followed:
            return not applied.intersection(path.parents) <= followed.paths
        return path.parent in self._managed or not applied.isdisjoint(path.parents)

    def _entries(self) -> list[Path]:
        included: set[Path] = set()
        for folder, layer in self._overlays.items():
            included |= layer.raw.paths - {folder}
        return [path for path in self._raw if path not in included and self._can_stand_alone(path)]

    def _can_stand_alone(self, path: Path) -> bool:
        if path in self._overlays:
            return not self._overlays[path].is_component
        content = self._raw[path]
        if content.documents:
            return True
        return any(
            isinstance(skipped_input, BrokenFile) for skipped_input in content.skipped_inputs
        )

    def _render(self, entries: list[Path]) -> list[Content]:
        layers = {path: self._overlays[path] for path in entries if path in self._overlays}
        rendered = dict(zip(layers, self._kustomize.render(list(layers.values())), strict=True))
        return [rendered.get(path, self._raw[path]) for path in entries]

    def _stacks(
        self, environment: Environment, contents: Mapping[Path, Content], name: str
    ) -> Iterator[Stack]:
        """Yield a stack for each cluster to which an environment applies objects."""
        start = Content().add(*self._render(environment.paths))
        whole = self._gitops.follow(environment.paths[-1], start)
        for cluster, documents in by_cluster(whole.documents).items():
            content = Content(documents, whole.paths, set(whole.skipped_inputs))
            stack = self._stack(content, environment, f"{name} ({cluster})" if cluster else name)
            self.entries[stack] = {path: contents[path].paths for path in environment.paths}
            yield stack

    def _stack(self, content: Content, environment: Environment, name: str) -> Stack:
        installed = self._helm_controller.install(content.documents, environment.paths[-1])
        content.documents += installed.documents
        # These skipped inputs do not concern the whole stack: a HelmRelease suggests what it may
        # create.
        self.skipped_inputs |= installed.skipped_inputs
        objects = []
        for document in content.documents:
            resource = parse_object(without_ciphertext(document))
            if broken := oversized(resource):
                content.skipped_inputs.add(broken)
            else:
                objects.append(resource)
        self.skipped_inputs.update(content.skipped_inputs, opaque(content.documents))
        self.usage.add_stack(environment.paths, Content().add(content, installed))
        wrong = list(wrong_fields(objects))
        self._wrong += wrong
        self._in_stacks.update(content.documents)
        has_skipped_inputs = bool(content.skipped_inputs) or any(field.is_error for field in wrong)
        return Stack(
            with_expected(objects),
            name,
            has_unseen_parts=environment.is_partial or has_skipped_inputs,
        )

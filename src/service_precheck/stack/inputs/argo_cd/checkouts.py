"""Tell whether a `repoURL` is this repository.

The boundary hides Git's remotes, and those of a fork or a copy would not help. So the evidence is
which of the paths that go with a URL exist here.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from itertools import takewhile
from pathlib import Path, PurePosixPath

from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.inputs.boundary import git_root
from service_precheck.stack.inputs.kustomize.paths import repository_name
from service_precheck.stack.inputs.manifests import CHART_FILE, ManifestFiles
from service_precheck.stack.model.api.documents import Document

from .spec import ApplicationSpec

_WILDCARD = re.compile(r"[*?[{$]")


class Checkouts:
    """The repositories that Applications name, and the folders that may be their tops."""

    def __init__(self, files: ManifestFiles) -> None:
        self._files = files
        self._boundary = files.boundary
        self._tops_above = cache(self._possible_tops)
        # For each possible top and each repository, its paths that exist there.
        self._found = defaultdict[Path, dict[str, set[PurePosixPath]]](dict)

    def learn(self, gitops_object: Document) -> None:
        """Look for the paths of an Application or an ApplicationSet."""
        for url, pattern in _paths_in(gitops_object):
            path = _fixed_start(pattern)
            for top in self._tops_above(self._files.path_of(gitops_object).parent):
                if self._exists(top / path) and self._may_be_here(pattern, top, gitops_object):
                    self._found[top].setdefault(repository_name(url), set()).add(path)

    def top(self, url: str, gitops_object: Document) -> Path | None:
        """Return the top folder of a repository that a GitOps object names, if it is this one."""
        repository = repository_name(url)
        tops = self._tops_above(self._files.path_of(gitops_object).parent)
        top = max(tops, key=lambda top: self._likelihood(repository, top), default=None)
        if top is None or repository not in self._found[top]:
            return None
        strongest = max(self._evidence(other, at) for at in tops for other in self._found[at])
        if self._evidence(repository, top) == strongest:
            return top
        # A mirror has another URL. But any repository may have a folder such as `deploy`.
        has_long_path = any(len(path.parts) > 1 for path in self._found[top][repository])
        return top if has_long_path else None

    def _likelihood(self, repository: str, top: Path) -> tuple[int, bool, bool]:
        is_git_root = self._boundary.has_entry(top, ".git")
        return self._evidence(repository, top), is_git_root, top in self._boundary.operands

    def _evidence(self, repository: str, top: Path) -> int:
        return sum(1 + len(path.parts) for path in self._found[top].get(repository, ()))

    def _may_be_here(self, pattern: str, top: Path, gitops_object: Document) -> bool:
        """Every repository has the path `.`. It counts only where there is something to apply."""
        if PurePosixPath(pattern).parts:
            return True
        if self._files.kustomization_in(top) or self._boundary.is_file(top / CHART_FILE):
            return True
        return self._files.path_of(gitops_object).parent == top and top in self._boundary.operands

    def _exists(self, path: Path) -> bool:
        return self._boundary.is_folder(path) or self._boundary.is_file(path)

    def _possible_tops(self, folder: Path) -> list[Path]:
        """Return a folder and those above it, the outermost first. A copy may lack `.git`."""
        root = git_root(folder)
        tops = filter(self._boundary.contains, (*reversed(folder.parents), folder))
        return [top for top in tops if root is None or top.is_relative_to(root)]


def _fixed_start(pattern: str) -> PurePosixPath:
    """Return `apps` for `apps/*/prod`."""
    return PurePosixPath(*takewhile(lambda name: not _WILDCARD.search(name), pattern.split("/")))


def _paths_in(gitops_object: Document) -> Iterator[tuple[str, str]]:
    """Yield each URL of a Git repository with a path or a pattern in it."""
    yield from _of_generators(part(gitops_object.manifest, "spec"))
    spec = gitops_object.read(ApplicationSpec, ["spec"], [])
    for source in spec.all_sources:
        if source.path and not source.chart:
            yield source.url, source.path
        yield from filter(None, map(spec.referenced, source.helm.value_files))


def _of_generators(owner: Json) -> Iterator[tuple[str, str]]:
    for generator in parts(owner, "generators"):
        git = part(generator, "git")
        for item in (*parts(git, "directories"), *parts(git, "files")):
            yield text(git, "repoURL"), text(item, "path")
        yield from _of_generators(part(generator, "matrix"))
        yield from _of_generators(part(generator, "merge"))

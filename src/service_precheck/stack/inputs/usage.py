"""Tell which files nothing applies. If one of these is broken, that is only a warning."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

from service_precheck.stack.inputs.flux.folders import cluster_folder

from .manifests import Content, ManifestFiles
from .roots import mentions_gitops_object
from .skipped_inputs import BrokenFile

# The names of folders for other tools, or for retired applications.
_ASIDE = re.compile(r"\..+|_?archived?")


class Usage:
    """The use of the files. Without Flux and Argo CD, somebody may apply any entry by hand."""

    def __init__(self, files: ManifestFiles) -> None:
        self._files = files
        self._boundary = files.boundary
        self._roots: set[Path] = set()
        self._shows_what_is_applied = False
        # These contain the names of files, as in messages.
        self._used = set(map(files.name, files.boundary.operands))
        self._unlisted: set[str] = set()
        self._unused_charts: set[str] = set()

    def add_roots(self, roots: Mapping[Path, Content]) -> dict[Path, Content]:
        """Record the entries at which Flux and Argo CD may start, and return those in use."""
        active = {root: content for root, content in roots.items() if not self._is_aside(root)}
        if not _apply_other_paths(active):
            active = dict(roots)
        self._roots.update(active)
        self._shows_what_is_applied = _apply_other_paths(active)
        return active

    def add_unlisted(self, file: Path) -> None:
        """Record a file that its kustomization or its Application leaves out."""
        self._unlisted.add(self._files.name(file))

    def add_unused_chart(self, file: Path) -> None:
        """Record a Chart.yaml that nothing installs. People would install it with more values."""
        self._unused_charts.add(self._files.name(file))

    def add_stack(self, entries: list[Path], content: Content) -> None:
        """Record the content of a stack, if something may apply its entries."""
        if self._shows_what_is_applied and not any(map(self._may_be_root, entries)):
            return
        self._used.update(map(self._files.name, content.paths))
        self._used.update(
            skipped_input.file
            for skipped_input in content.skipped_inputs
            if isinstance(skipped_input, BrokenFile)
        )

    def is_unused(self, broken: BrokenFile) -> bool:
        """Return True if nothing applies a file. Call this after adding all stacks."""
        if broken.file in self._unused_charts:
            return True
        if broken.file in self._used:
            return False
        return self._shows_what_is_applied or broken.file in self._unlisted

    def is_set_aside(self, entry: Path) -> bool:
        """Return True for an entry in a folder like `.github` or `archive`, next to clusters."""
        return self._shows_what_is_applied and entry not in self._roots and self._is_aside(entry)

    def _is_aside(self, entry: Path) -> bool:
        cluster = cluster_folder(entry, self._boundary)
        for top in filter(entry.is_relative_to, self._boundary.operands):
            # A cluster, or one of its applications, may have such a name, too.
            path = cluster.parent if cluster and top in cluster.parents else entry
            if top == cluster or not any(map(_ASIDE.fullmatch, path.relative_to(top).parts)):
                return False
        return True

    def _may_be_root(self, entry: Path) -> bool:
        if entry in self._roots or entry in self._boundary.operands:
            return True
        if cluster_folder(entry, self._boundary):
            return True
        # A syntax error may hide a root.
        return mentions_gitops_object(entry, self._boundary)


def _apply_other_paths(roots: Mapping[Path, Content]) -> bool:
    return any(not path.is_relative_to(root) for root in roots for path in roots[root].paths)

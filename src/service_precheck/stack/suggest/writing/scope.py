"""Tell the objects that the user has named from the others that share their files."""

from __future__ import annotations

import os
from pathlib import Path

from service_precheck.stack.inputs.boundary import Boundary, git_root
from service_precheck.stack.inputs.repository import Inputs
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.start.membership import owner_chain


def file_of(resource: Object) -> Path:
    """Return the absolute path of the file that defines an object."""
    return Path(os.path.abspath(resource.source.rpartition(":")[0]))


def home_of(patch_target: Object) -> Path:
    """Return the place for an object's gates: its outermost kustomize folder, or else its file."""
    return patch_target.overlay or file_of(patch_target)


def used_paths(inputs: Inputs) -> set[Path]:
    """Return the files and folders that any stack applies."""
    paths: set[Path] = set()
    for entries in inputs.entries.values():
        paths.update(*entries.values())
    return paths


class Scope:
    """The paths on the command line."""

    def __init__(self, boundary: Boundary) -> None:
        self._boundary = boundary
        self._operands = boundary.operands

    def covers(self, path: Path) -> bool:
        """Return True if the user has named a path, or a folder above it."""
        return any(map(path.is_relative_to, self._operands))

    def is_operand(self, path: Path) -> bool:
        """Return True if the user has named exactly this path."""
        return path in self._operands

    def surroundings(self, named: Inputs) -> list[Path]:
        """Return the further folders in which other clusters may use the same files."""
        tops = set(filter(None, map(git_root, self._operands)))
        if not tops:
            tops = {Path(os.path.commonpath([*self._operands, *used_paths(named)]))}
        return [
            top for top in sorted(tops) if self._boundary.contains(top) and not self.covers(top)
        ]

    def is_used_elsewhere(self, named: Inputs, whole: Inputs) -> bool:
        """Return True if something that the user has not named applies a file that may change."""
        homes = {home_of(resource) for stack in named.stacks for resource in stack.objects}
        for entries in whole.entries.values():
            for entry, paths in entries.items():
                if not self.covers(entry) and not homes.isdisjoint(paths):
                    return True
        return False

    def includes(self, resource: Object, stack: Stack, inputs: Inputs) -> bool:
        """Return True if the user has named an object's files, or something that applies them."""
        if all(map(self.covers, inputs.entries[stack])):
            return True
        for owner in owner_chain(resource, stack):
            if owner.chart and owner.chart.release:
                continue
            home, file = home_of(owner), file_of(owner)
            if self.covers(home) or (self.covers(file) and file.is_relative_to(home)):
                return True
        return False

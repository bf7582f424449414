"""Read the same input several times: as it is, and as it would be after some edits."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path

from service_precheck.stack.inputs.helm.downloads import Downloads

from .boundary import Boundary
from .renderer import Renderer
from .repository import Inputs, boundary_for, read_stacks
from .settings import Settings


@dataclass(frozen=True)
class Reader:
    """The arguments of `read_stacks` for one run. All methods raise UsageError."""

    paths: list[str]
    namespace: str
    settings: Settings
    charts: str | None
    renderer: Renderer
    downloads: Downloads
    _readings: dict[frozenset[tuple[Path, bytes]], Inputs] = field(default_factory=dict, repr=False)

    @cached_property
    def boundary(self) -> Boundary:
        """The files on the disk."""
        return boundary_for(self.paths)

    def read(self, pending: Mapping[Path, bytes] | None = None) -> Inputs:
        """Return the stacks, as if the `pending` files had been written."""
        pending = pending or {}
        key = frozenset(pending.items())
        if key not in self._readings:
            self._readings[key] = read_stacks(
                self.paths,
                self.namespace,
                settings=self.settings,
                charts=self.charts,
                renderer=self.renderer,
                downloads=self.downloads,
                pending=pending,
            )
        return self._readings[key]

    def with_folders(self, folders: list[Path]) -> Reader:
        """Return a reader for further folders as well."""
        return replace(self, paths=[*self.paths, *map(os.path.relpath, folders)], _readings={})

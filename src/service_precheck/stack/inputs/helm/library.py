"""The charts in the folder that `--charts` names."""

from __future__ import annotations

import re
from contextlib import suppress
from pathlib import Path

from service_precheck.core.errors import invalid
from service_precheck.stack.inputs.boundary import Boundary
from service_precheck.stack.inputs.manifests import CHART_FILE
from service_precheck.targets.masking import mask

from .chart import ChartReader, fields_in, version_in
from .versions import best_match, newest

_SUFFIX = re.compile(r"(-v?\d+(\.\d.*)?)?(\.tgz)?")


class Library:
    """Has folders and .tgz files, called NAME or NAME-VERSION. Raises UsageError."""

    def __init__(self, given: str) -> None:
        self.boundary = Boundary([given])
        (self.folder,) = self.boundary.operands
        try:
            folders, others = self.boundary.entries(self.folder)
        except OSError as error:
            problem = f"cannot read the folder: {error.strerror}"
            remedy = "give --charts the folder that contains the charts"
            raise invalid(problem, remedy, given=mask(given)) from None
        self._entries = folders + others

    def closest(self, name: str, wanted: str) -> Path | None:
        """Return the chart with a name whose version is most like the wanted one."""
        paths = {}
        for entry in self._entries:
            if entry.startswith(name) and _SUFFIX.fullmatch(entry, len(name)):
                with suppress(OSError):
                    paths[self._version(self.folder / entry)] = self.folder / entry
        numbers = re.findall(r"\d+", wanted)
        for choice in (wanted, ".".join(numbers[:2]), ".".join(numbers[:1])):
            if version := best_match(choice, paths):
                return paths[version]
        return paths.get(newest(paths) or "")

    def _version(self, path: Path) -> str:
        if self.boundary.is_folder(path):
            return version_in(fields_in(CHART_FILE, self.boundary.read(path / CHART_FILE)))
        return ChartReader().from_archive(self.boundary.read(path)).version

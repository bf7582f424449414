"""Find a chart and its dependencies."""

from __future__ import annotations

import threading
import traceback
from collections.abc import Callable, Mapping
from dataclasses import replace
from itertools import islice
from pathlib import Path

from service_precheck.kubernetes.objects import Json, parts, text
from service_precheck.stack.inputs.boundary import MAX_SCRATCH_BYTES, Boundary
from service_precheck.stack.inputs.documents import dump
from service_precheck.stack.inputs.manifests import CHART_FILE
from service_precheck.stack.inputs.once import Once

from .chart import MAX_DEPTH, Chart, ChartReader, InvalidChart, version_in
from .downloads import Downloads
from .library import Library
from .pull import DownloadFailure, NotDownloaded
from .requests import RemoteChart
from .versions import allows

MAX_SUBCHARTS = 500
# All charts of a run stay in memory. A typical one needs less than 1 MiB.
MAX_TOTAL_BYTES = 256 << 20
# The stand-in for a missing dependency renders this kind, unless the values turn it off.
MISSING_KIND = "PrecheckMissingChart"


class ChartFinder:
    """Reads each chart once. Any thread may use it."""

    def __init__(self, boundary: Boundary, library: Library | None, downloads: Downloads) -> None:
        self._downloads = downloads
        self._boundary = boundary
        self._library = library
        self._bytes_left = MAX_TOTAL_BYTES
        self._lock = threading.Lock()
        # The keys include the depth, so that a chart that needs itself never waits for itself.
        self._locals = Once[tuple[Path, Boundary, int], Chart]()
        self._remotes = Once[tuple[RemoteChart, int], Chart]()

    def find(self, wanted: Path | RemoteChart | Mapping[str, bytes]) -> Chart:
        """Return a chart with all its dependencies. Any of them may be missing. Raises OSError."""
        if isinstance(wanted, RemoteChart):
            return self._remote(wanted, 0)
        if isinstance(wanted, Path):
            return self._local(self._boundary.resolve(wanted), self._boundary, 0)
        return ChartReader().from_files(wanted)

    def is_library(self, folder: Path) -> bool:
        """Return True for the folder that `--charts` names."""
        return self._library is not None and folder == self._library.folder

    def _local(self, path: Path, boundary: Boundary, depth: int) -> Chart:
        return self._locals.get((path, boundary, depth), lambda: self._read(path, boundary, depth))

    def _remote(self, wanted: RemoteChart, depth: int) -> Chart:
        return self._remotes.get((wanted, depth), lambda: self._find_remote(wanted, depth))

    def _read(self, path: Path, boundary: Boundary, depth: int) -> Chart:
        if boundary.is_file(path):
            chart = self._within_budget(lambda reader: reader.from_archive(boundary.read(path)))
        elif boundary.is_file(path / CHART_FILE):
            chart = self._within_budget(lambda reader: reader.from_folder(path, boundary))
        else:
            raise InvalidChart(f"there is no {CHART_FILE} at its path")
        return self._with_dependencies(chart, boundary, depth)

    def _find_remote(self, wanted: RemoteChart, depth: int) -> Chart:
        """Prefer the right version: from the library, or else from the cache or a download."""
        at_hand = self._from_library(wanted, depth)
        if at_hand and not at_hand.is_other_version:
            return at_hand
        if not wanted.repository:
            return at_hand or _stand_in(wanted, DownloadFailure.NO_SOURCE)
        try:
            archive = self._downloads.archive(wanted)
        except NotDownloaded as error:
            return at_hand or _stand_in(wanted, error.reason)
        chart = self._within_budget(lambda reader: reader.from_archive(archive))
        return self._with_dependencies(chart, self._boundary, depth)

    def _within_budget(self, read: Callable[[ChartReader], Chart]) -> Chart:
        """Read one chart at a time, with the memory that the others have left."""
        with self._lock:
            reader = ChartReader(min(self._bytes_left, MAX_SCRATCH_BYTES))
            try:
                chart = read(reader)
            except OSError as error:
                # We keep the error for later requests, but not the data in its traceback.
                traceback.clear_frames(error.__traceback__)
                if reader.bytes_read > self._bytes_left:
                    problem = f"all charts together exceed {MAX_TOTAL_BYTES >> 20} MiB"
                    raise InvalidChart(problem) from None
                raise
            self._bytes_left -= chart.size
            return chart

    def _from_library(self, wanted: RemoteChart, depth: int) -> Chart | None:
        if self._library is None:
            return None
        path = self._library.closest(wanted.name, wanted.version)
        if path is None:
            return None
        chart = self._local(path, self._library.boundary, depth)
        pinned = wanted.version or wanted.digest
        return chart if allows(pinned, chart.version) else replace(chart, replaces=pinned)

    def _with_dependencies(self, chart: Chart, boundary: Boundary, depth: int) -> Chart:
        """Return a chart as `helm dependency build` would complete it."""
        if depth > MAX_DEPTH:
            raise InvalidChart("its dependencies form a cycle")
        vendored = [self._with_dependencies(item, boundary, depth + 1) for item in chart.subcharts]
        subcharts = {(item.name, item.version): item for item in vendored}
        dependencies = []
        for wanted in parts(chart.metadata, "dependencies"):
            found = _among(vendored, wanted) or self._dependency(wanted, chart, boundary, depth + 1)
            subcharts[found.name, found.version] = found
            # Helm ignores the alias and the condition of a dependency with another version.
            dependencies.append(wanted | {"version": found.version})
        metadata = chart.metadata | {"dependencies": dependencies}
        complete = replace(chart, metadata=metadata, subcharts=tuple(subcharts.values()))
        if any(islice(complete.family(), MAX_SUBCHARTS + 1, None)):
            raise InvalidChart(f"it has more than {MAX_SUBCHARTS} subcharts")
        return complete

    def _dependency(self, wanted: Json, parent: Chart, boundary: Boundary, depth: int) -> Chart:
        repository = text(wanted, "repository")
        if repository.startswith("file://") and parent.folder:
            folder = parent.folder / repository.removeprefix("file://")
            if boundary.is_folder(folder):
                return self._local(boundary.resolve(folder), boundary, depth)
        if not repository.startswith(("http://", "https://", "oci://")):
            repository = ""
        remote = RemoteChart(repository, text(wanted, "name"), version_in(wanted))
        return self._remote(remote, depth)


def _among(vendored: list[Chart], wanted: Json) -> Chart | None:
    named = [chart for chart in vendored if chart.name == text(wanted, "name")]
    return max(named, key=lambda chart: allows(version_in(wanted), chart.version), default=None)


def _stand_in(wanted: RemoteChart, failure: DownloadFailure) -> Chart:
    metadata: Json = {"apiVersion": "v2", "name": wanted.name, "version": "0.0.0"}
    marker = {"apiVersion": "v1", "kind": MISSING_KIND, "metadata": {"name": wanted.name}}
    files = {"templates/marker.yaml": dump([marker])}
    return Chart(metadata, files, replaces=wanted.version, download_failure=failure)

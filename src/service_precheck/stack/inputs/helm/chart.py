"""Read a chart into memory, from a folder or an archive. No link or path leads out of it."""

from __future__ import annotations

import errno
import gzip
import io
import tarfile
import zlib
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path, PurePath

from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.inputs.boundary import (
    MAX_SCRATCH_BYTES,
    MAX_SCRATCH_FILES,
    Boundary,
    TooLarge,
)
from service_precheck.stack.inputs.documents import InvalidYaml, load_first
from service_precheck.stack.inputs.manifests import CHART_FILE, decoded

from .cleaning import cleaned
from .ignore import IGNORE_FILE, IgnoreRules
from .pull import DownloadFailure
from .versions import allows

# The longest chain of charts that contain or need each other.
MAX_DEPTH = 10


class InvalidChart(OSError):
    """Raised with a problem that quotes no value."""

    def __init__(self, problem: str) -> None:
        super().__init__(errno.EINVAL, problem)


@dataclass(frozen=True, eq=False)
class Chart:
    """A chart. Its `files` are cleaned, and include neither its `metadata` nor its `subcharts`.

    folder: where its `file://` dependencies start, or None for an archive.
    outside: the links that we have left out.
    replaces: the version that the user has asked for, if this is another one.
    download_failure: why we do not have the chart, or None.
    """

    metadata: Json
    files: Mapping[str, bytes] = field(repr=False)
    subcharts: tuple[Chart, ...] = ()
    folder: Path | None = None
    outside: tuple[Path, ...] = ()
    replaces: str = ""
    download_failure: DownloadFailure | None = None

    @property
    def is_missing(self) -> bool:
        """True if it is only a substitute for a chart that we do not have."""
        return self.download_failure is not None

    @property
    def name(self) -> str:
        """The name in Chart.yaml."""
        return text(self.metadata, "name")

    @property
    def version(self) -> str:
        """The version in Chart.yaml."""
        return version_in(self.metadata)

    @property
    def is_other_version(self) -> bool:
        """True if the cluster gets another version."""
        return bool(self.replaces) and not self.is_missing

    @property
    def size(self) -> int:
        """The bytes in the files of this chart and its subcharts."""
        return sum(len(data) for chart in self.family() for data in chart.files.values())

    def family(self) -> Iterator[Chart]:
        """Yield this chart, and its subcharts at all levels."""
        yield self
        for subchart in self.subcharts:
            yield from subchart.family()


class ChartReader:
    """Reads one chart, whose subcharts share its limits. The methods raise OSError."""

    def __init__(self, max_bytes: int = MAX_SCRATCH_BYTES) -> None:
        self._entries_left = MAX_SCRATCH_FILES
        self._max_bytes = max_bytes
        self.bytes_read = 0
        self._outside: list[Path] = []

    def from_folder(self, folder: Path, boundary: Boundary) -> Chart:
        """Return the chart in a folder. Like Helm, follow links, but only inside the boundary."""
        return self.from_files(dict(self._walk(folder, boundary)), folder)

    def from_archive(self, archive: bytes, depth: int = 0) -> Chart:
        """Return the chart in a .tgz file."""
        try:
            files = dict(self._unpack(archive))
        except (tarfile.TarError, zlib.error, gzip.BadGzipFile, EOFError, ValueError):
            raise InvalidChart("an archive is damaged") from None
        except (RecursionError, OverflowError):
            raise TooLarge from None
        return self.from_files(files, None, depth)

    def from_files(
        self, files: Mapping[str, bytes], folder: Path | None = None, depth: int = 0
    ) -> Chart:
        """Return the chart with these paths and contents."""
        if depth > MAX_DEPTH:
            raise InvalidChart(f"it has more than {MAX_DEPTH} levels of subcharts")
        own = {name: data for name, data in files.items() if not name.startswith("charts/")}
        metadata = _pop_metadata(own)
        subcharts = tuple(self._subcharts(files, folder, depth + 1))
        return Chart(metadata, cleaned(own), subcharts, folder, tuple(self._outside))

    def _subcharts(
        self, files: Mapping[str, bytes], folder: Path | None, depth: int
    ) -> Iterator[Chart]:
        unpacked = defaultdict[str, dict[str, bytes]](dict)
        for path, data in files.items():
            match path.split("/", 2):
                case ["charts", name, *_] if name.startswith(("_", ".")):
                    continue
                case ["charts", name] if name.endswith(".tgz"):
                    yield self.from_archive(data, depth)
                case ["charts", name, rest]:
                    unpacked[name][rest] = data
        for name, inner in unpacked.items():
            if CHART_FILE in inner:
                yield self.from_files(inner, folder / "charts" / name if folder else None, depth)

    def _walk(self, top: Path, boundary: Boundary) -> Iterator[tuple[str, bytes]]:
        has_rules = boundary.is_file(top / IGNORE_FILE)
        rules = IgnoreRules(decoded(boundary.read(top / IGNORE_FILE)) if has_rules else "")
        pending = [(top, "")]
        while pending:
            folder, prefix = pending.pop()
            folders, others = boundary.entries(folder)
            for name in folders + others:
                if rules.excludes(prefix + name, is_folder=name in folders):
                    continue
                path, data = folder / name, b""
                if not boundary.contains(path):
                    self._outside.append(path)
                elif boundary.is_file(path):
                    data = boundary.read(path)
                    yield prefix + name, data
                elif boundary.is_folder(path) and not folder.is_relative_to(boundary.resolve(path)):
                    pending.append((path, f"{prefix}{name}/"))
                self._count(len(data))

    def _unpack(self, archive: bytes) -> Iterator[tuple[str, bytes]]:
        # tarfile would inflate a header of any size.
        with gzip.GzipFile(fileobj=io.BytesIO(archive)) as stream:
            inflated = stream.read(self._max_bytes - self.bytes_read + 1)
        self._count(len(inflated))
        with tarfile.TarFile(fileobj=io.BytesIO(inflated)) as members:
            for member in members:
                self._count(0)
                path = PurePath(member.name)
                if path.anchor or ".." in path.parts or "\0" in member.name:
                    raise InvalidChart("a path in an archive leads out of the chart")
                if member.isreg() and not member.issparse() and len(path.parts) > 1:
                    start = member.offset_data
                    yield "/".join(path.parts[1:]), inflated[start : start + member.size]

    def _count(self, size: int) -> None:
        self._entries_left -= 1
        self.bytes_read += size
        if self._entries_left < 0 or self.bytes_read > self._max_bytes:
            raise TooLarge


def version_in(fields: Json) -> str:
    """Return the field `version`, which may look like a number."""
    return str(fields.get("version") or "")


def fields_in(name: str, data: bytes) -> Json:
    """Return the fields of a file such as Chart.yaml. Raises InvalidChart."""
    try:
        return part(load_first(decoded(data)))
    except InvalidYaml as error:
        raise InvalidChart(f"line {error.line} of its {name} is not valid YAML") from None


def _pop_metadata(files: dict[str, bytes]) -> Json:
    """Remove the files that describe a chart. Return their fields, with the locked versions."""
    if CHART_FILE not in files:
        raise InvalidChart(f"it has no {CHART_FILE}")
    metadata: Json = {}
    for name in (CHART_FILE, "requirements.yaml"):
        metadata |= fields_in(name, files.pop(name, b""))
    locked = {}
    for name in ("Chart.lock", "requirements.lock"):
        for item in parts(fields_in(name, files.pop(name, b"")), "dependencies"):
            locked[text(item, "name")] = version_in(item)
    for dependency in parts(metadata, "dependencies"):
        version = locked.get(text(dependency, "name"))
        if version and allows(version_in(dependency), version):
            dependency["version"] = version
    return metadata

"""Get remote charts from the user's cache, and download the others if the user allows it."""

from __future__ import annotations

import hashlib
import re
from dataclasses import astuple, replace
from pathlib import PurePath

from service_precheck.stack.inputs.boundary import TooLarge, read_cached, write_cached
from service_precheck.stack.inputs.once import Once

from . import pull
from .chart import ChartReader, InvalidChart
from .pull import DownloadFailure, NotDownloaded, Repository
from .requests import RemoteChart
from .versions import is_exact

_REPOSITORY = re.compile(r"https?://[!-~]+|oci://[\w.:/\[\]-]+", re.ASCII)
_NAME = re.compile(r"\w[\w./-]*", re.ASCII)
_DIGEST = re.compile(r"(\w+:[a-f\d]+)?", re.ASCII)


class Downloads:
    """Downloads each chart and each index at most once. Any thread may use it."""

    def __init__(self, *, may_download: bool) -> None:
        self.may_download = may_download
        self._archives = Once[RemoteChart, bytes]()
        self._indexes = Once[str, tuple[Repository, bytes]]()

    def archive(self, chart: RemoteChart) -> bytes:
        """Return the .tgz file of a chart. Raises NotDownloaded.

        For a range, the cache has the last download, which serves only the runs without downloads.
        """
        chart = replace(chart, repository=chart.repository.rstrip("/"))
        if not _is_valid(chart):
            raise NotDownloaded(DownloadFailure.ADDRESS)
        try:
            return self._archives.get(chart, lambda: self._cached_or_new(chart))
        except TooLarge:
            raise NotDownloaded(DownloadFailure.LIMIT) from None
        except OSError:
            raise NotDownloaded(DownloadFailure.DISK) from None

    def _cached_or_new(self, chart: RemoteChart) -> bytes:
        file = _cache_file(chart)
        cached = read_cached(file)
        is_pinned = chart.digest or is_exact(chart.version)
        if cached and (is_pinned or not self.may_download) and _is_chart(cached):
            return cached
        if not self.may_download:
            raise NotDownloaded(DownloadFailure.NOT_ALLOWED)
        archive = self._download(chart)
        if not _is_chart(archive):
            # Helm saves any reply, such as a proxy's login page or the first half of a file.
            raise NotDownloaded(DownloadFailure.NOT_A_CHART)
        write_cached(file, archive)
        return archive

    def _download(self, chart: RemoteChart) -> bytes:
        url = chart.repository
        if url.startswith("oci://"):
            return pull.pull_from_registry(chart)
        repository, index = self._indexes.get(url, lambda: _repository_with_index(url))
        return pull.pull_from_repository(chart, repository, index)


def _repository_with_index(url: str) -> tuple[Repository, bytes]:
    repository = pull.find_repository(url)
    return repository, pull.pull_index(repository)


def _is_chart(archive: bytes) -> bool:
    """Return True for a complete archive of a chart. Raises TooLarge."""
    try:
        ChartReader().from_archive(archive)
    except InvalidChart:
        return False
    return True


def _is_valid(chart: RemoteChart) -> bool:
    """Return False if Helm could take a part for an option, a file or a plugin's URL."""
    if not _REPOSITORY.fullmatch(chart.repository) or not _NAME.fullmatch(chart.name):
        return False
    return chart.version.isprintable() and bool(_DIGEST.fullmatch(chart.digest))


def _cache_file(chart: RemoteChart) -> PurePath:
    """Return a name that depends on all fields, so that no server can replace another's chart."""
    key = hashlib.sha256(ascii(astuple(chart)).encode()).hexdigest()
    return PurePath("charts", f"{key}.tgz")

"""Let Helm download an index or a chart. All functions raise NotDownloaded and OSError.

Helm runs no template here, so it gets all of the user's variables, for proxies and credential
helpers. It uses the user's own credentials, and never a Secret from the input.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from pathlib import Path, PurePath

import msgspec

from service_precheck.stack.inputs.boundary import read_output, scratch
from service_precheck.stack.inputs.renderer import first_match
from service_precheck.system import programs
from service_precheck.system.environment import child_environment

from .requests import RemoteChart

# Helm needs about 30 times the size of an index to parse it.
LIMITS = programs.Limits(300, memory_bytes=2048 * programs.MIB, output_bytes=16 * programs.MIB)
# Our name for a repository that the user has not added to Helm.
_OWN_ALIAS = "precheck"
# Without any entry, Helm would ask the system's keychain.
_NO_CREDENTIALS = b'{"auths": {"nowhere.invalid": {}}}'


class DownloadFailure(Enum):
    """Why we lack a chart. We never show Helm's errors, because they quote URLs and replies."""

    NOT_ALLOWED = "it needs --download"
    NO_SOURCE = "the manifests name no Helm or OCI repository for it"
    ADDRESS = "its address is not a valid HTTP or OCI URL"
    NO_HELM = "helm is not on the PATH"
    LOGIN = "access is denied; use helm registry login or helm repo add"
    TLS = "the server has no trusted certificate"
    UNREACHABLE = "the server is unreachable"
    RATE_LIMIT = "the server's rate limit is exceeded; try again later"
    TAG = "Helm needs a version, a range or a digest, not another tag"
    ABSENT = "the server does not have this chart or version"
    NOT_A_CHART = "the reply is not a complete chart"
    LIMIT = "the download is too slow or too large"
    DISK = "the cache or the temporary folder is not writable"
    OTHER = "the download fails; helm pull shows the details"


_PHRASES = {
    DownloadFailure.TLS: "x509:|tls:|HTTP response to HTTPS",
    DownloadFailure.UNREACHABLE: "dial tcp|deadline exceeded|connection reset",
    DownloadFailure.RATE_LIMIT: r" 429\b",
    DownloadFailure.LOGIN: r" 40[13]\b|credential not found|authorization failed",
    DownloadFailure.TAG: "improper constraint",
    DownloadFailure.ABSENT: r" 404\b|not found|locate (a version|any tags)",
}


class NotDownloaded(Exception):
    """Raised for a chart that we cannot get."""

    def __init__(self, reason: DownloadFailure) -> None:
        super().__init__(reason.value)
        self.reason = reason


@dataclass(frozen=True)
class Repository:
    """An HTTP repository. `name` is the one from the user's `helm repo add`, or ""."""

    url: str = field(repr=False)
    name: str = ""

    @property
    def alias(self) -> str:
        """The name in Helm's arguments."""
        return self.name or _OWN_ALIAS

    @property
    def index_file(self) -> PurePath:
        """The place of the index in Helm's cache."""
        return PurePath(f"{self.alias}-index.yaml")


def find_repository(url: str) -> Repository:
    """Return the user's repository with exactly this URL, and perhaps credentials, or a new one."""
    with scratch([]) as folder:
        listing = _run(["repo", "list", "--output=json"], folder, {}).output
    try:
        added = msgspec.json.decode(listing, type=list[Repository])
    except msgspec.DecodeError:
        # Some versions print only an error if there is no repository.
        added = []
    for repository in added:
        if repository.url.rstrip("/") == url:
            return repository
    return Repository(url)


def pull_index(repository: Repository) -> bytes:
    """Return the index of a repository."""
    with scratch([_configuration(repository)]) as folder:
        words = ["repo", "update", "--", repository.alias]
        done = _run(words, folder, _settings(repository, folder))
        # Helm 3 exits with 0 even if the update fails.
        index = read_output(folder, "*-index.yaml")
    if index is None:
        raise NotDownloaded(_failure_in(done))
    return index


def pull_from_repository(chart: RemoteChart, repository: Repository, index: bytes) -> bytes:
    """Return the archive of a chart in an HTTP repository."""
    words = [f"--version={chart.version}", "--", f"{repository.alias}/{chart.name}"]
    with scratch([_configuration(repository), (repository.index_file, index)]) as folder:
        return _pull(words, folder, _settings(repository, folder))


def pull_from_registry(chart: RemoteChart) -> bytes:
    """Return the archive of a chart in an OCI registry."""
    url = f"{chart.repository}/{chart.name}"
    if chart.digest:
        words = [f"{url}@{chart.digest}"]
    else:
        # In a tag, `_` takes the place of a version's `+`.
        words = [url, f"--version={chart.version.replace('_', '+')}"]
    with scratch([(PurePath("config.json"), _NO_CREDENTIALS)]) as folder:
        settings = {}
        if chart.is_insecure:
            # The input can call any registry insecure, so such a registry gets no credentials.
            words.append("--plain-http")
            settings = {"HELM_REGISTRY_CONFIG": folder / "config.json", "DOCKER_CONFIG": folder}
        return _pull(words, folder, settings)


def _configuration(repository: Repository) -> tuple[PurePath, bytes]:
    """Return a file for a URL. As an argument, its password would be in the list of processes."""
    content = {"repositories": [{"name": repository.alias, "url": repository.url}]}
    return PurePath("repositories.yaml"), json.dumps(content).encode()


def _settings(repository: Repository, folder: Path) -> dict[str, Path]:
    if repository.name:
        return {}
    return {"HELM_REPOSITORY_CONFIG": folder / "repositories.yaml"}


def _pull(words: list[str], folder: Path, settings: Mapping[str, Path]) -> bytes:
    with scratch([]) as destination:
        done = _run(["pull", f"--destination={destination}", *words], folder, settings)
        archive = read_output(destination, "*")
    if done.status or archive is None:
        raise NotDownloaded(_failure_in(done))
    return archive


def _run(words: list[str], folder: Path, settings: Mapping[str, Path]) -> programs.Completed:
    helm = programs.find("helm")
    if helm is None:
        raise NotDownloaded(DownloadFailure.NO_HELM)
    paths = {
        "HELM_PLUGINS": folder / "no-plugins",
        "HELM_CACHE_HOME": folder,
        "HELM_REPOSITORY_CACHE": folder,
        "TMPDIR": folder,
        **settings,
    }
    environment = child_environment() | {name: str(path) for name, path in paths.items()}
    try:
        return programs.run([helm, *words], environment, LIMITS)
    except programs.LimitExceeded:
        raise NotDownloaded(DownloadFailure.LIMIT) from None


def _failure_in(done: programs.Completed) -> DownloadFailure:
    return first_match(_PHRASES, done.output + done.errors, DownloadFailure.OTHER)

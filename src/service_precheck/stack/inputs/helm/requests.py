"""What an installer passes to Helm."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path, PurePath

from service_precheck.kubernetes.objects import Json
from service_precheck.stack.inputs.manifests import CHART_FILE
from service_precheck.stack.model.api.charts import ChartOrigin

MAX_RELEASE_NAME = 53


@dataclass(frozen=True)
class RemoteChart:
    """A chart outside the input.

    repository: an `https://` or `oci://` URL without the chart's name, or "" if we cannot
        download the chart. It may contain a password.
    version: a version, a range, a tag, or "" for the newest version.
    digest: that of the OCI manifest, such as `sha256:...`, or "".
    is_insecure: True if the OCI registry has no TLS.
    """

    repository: str = field(repr=False)
    name: str
    version: str = ""
    digest: str = ""
    is_insecure: bool = False


@dataclass(frozen=True)
class ValuesFile:
    """A file of values. A relative path starts in the chart's folder."""

    path: PurePath
    is_optional: bool = False


@dataclass(frozen=True)
class SecretValues:
    """A YAML text from a Secret."""

    text: str = field(repr=False)


Values = Json | str | SecretValues | ValuesFile


@dataclass(frozen=True)
class ChartSettings:
    """How to render a chart folder that no Application or HelmRelease installs."""

    values: tuple[Values, ...] = field(default=(), repr=False)
    release: str = ""
    source: str = ""


@dataclass(frozen=True)
class Parameter:
    """An argument of `--set`, or of `--set-string`. Both parts have Helm's escapes."""

    name: str
    value: str = field(repr=False)
    is_string: bool = False
    is_secret: bool = False


@dataclass(frozen=True, eq=False)
class ChartRequest:
    """A chart with its settings.

    chart: a folder or an archive in the input, a remote chart, or the files of a chart.
    origin: gives the name of the release. `Helm.render` adds the facts about the chart.
    source: the file and the line of the object that asks for the chart.
    values: mappings, YAML texts and files. Later ones win, and `parameters` win over all.
    replaces_defaults: True if the chart's own values.yaml does not count.
    is_applied: False if nothing asks for the chart, so that a failure is only a warning.
    """

    chart: Path | RemoteChart | Mapping[str, bytes]
    origin: ChartOrigin
    namespace: str
    source: str
    values: tuple[Values, ...] = field(default=(), repr=False)
    parameters: tuple[Parameter, ...] = ()
    replaces_defaults: bool = False
    kube_version: str = ""
    api_versions: tuple[str, ...] = ()
    skips_hooks: bool = False
    is_applied: bool = True

    def path_of(self, file: ValuesFile) -> Path | None:
        """Return the path of a file in the input, or None if it is part of a packaged chart."""
        if file.path.is_absolute():
            return Path(file.path)
        if isinstance(self.chart, Path) and self.chart.suffix != ".tgz":
            return self.chart / file.path
        return None

    @property
    def paths(self) -> set[Path]:
        """The files and folders of the input that it names."""
        paths = [self.path_of(item) for item in self.values if isinstance(item, ValuesFile)]
        if isinstance(self.chart, Path):
            paths += [self.chart, self.chart / CHART_FILE]
        return {Path(os.path.normpath(path)) for path in paths if path}

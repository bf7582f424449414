"""Build the command line and the files that Helm gets for a request."""

from __future__ import annotations

import gzip
import io
import os
import re
import tarfile
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from pathlib import PurePath

from service_precheck.stack.inputs.boundary import Boundary, within_limits
from service_precheck.stack.inputs.documents import dump
from service_precheck.stack.inputs.manifests import CHART_FILE, decoded
from service_precheck.stack.inputs.renderer import Word
from service_precheck.stack.inputs.skipped_inputs import shown_path
from service_precheck.stack.model.api.unknown import HELM_MARK

from .chart import Chart, InvalidChart, fields_in
from .cleaning import repeatable
from .masks import CIPHERTEXT, masked
from .requests import ChartRequest, Parameter, SecretValues, Values, ValuesFile

# Without a cluster, some builds of Helm assume Kubernetes 1.20.
KUBE_VERSION = "1.34.0"
# Charts ask for these kinds. Without a cluster, Helm knows only the built-in groups.
_KINDS = {
    "apps/v1": "DaemonSet Deployment StatefulSet",
    "autoscaling/v2": "HorizontalPodAutoscaler",
    "batch/v1": "CronJob Job",
    "cert-manager.io/v1": "Certificate ClusterIssuer Issuer",
    "gateway.networking.k8s.io/v1": "Gateway GRPCRoute HTTPRoute",
    "monitoring.coreos.com/v1": "PodMonitor PrometheusRule ServiceMonitor",
    "networking.k8s.io/v1": "Ingress IngressClass NetworkPolicy",
    "policy/v1": "PodDisruptionBudget",
}
# With empty folders, Helm finds no plugin, repository or credentials of the user.
VARIABLES: dict[str, Word] = dict.fromkeys(
    ("HELM_CACHE_HOME", "HELM_CONFIG_HOME", "HELM_DATA_HOME", "HELM_PLUGINS"), PurePath("home")
)
_ARCHIVE = PurePath("chart.tgz")
_UNKNOWN = re.compile(rf"\$\{{\w|\$ARGOCD_|{HELM_MARK}")


@dataclass(frozen=True)
class Command:
    """One run of `helm template`. Nothing may use the output of one that `reveals_secrets`.

    The methods raise OSError.
    """

    program: str
    request: ChartRequest
    chart: Chart
    boundary: Boundary
    reveals_secrets: bool = False

    def words(self) -> Iterator[Word]:
        """Yield the command line. No text from the input can become an option."""
        request = self.request
        yield from (self.program, "template", "--skip-tests", f"--namespace={request.namespace}")
        yield f"--kube-version={request.kube_version or KUBE_VERSION}"
        yield f"--api-versions={','.join((*_api_versions(), *request.api_versions))}"
        if request.skips_hooks:
            yield "--no-hooks"
        for index in range(len(request.values)):
            yield from ("--values", _values_path(index))
        yield from map(self._option, request.parameters)
        yield from ("--", request.origin.release_name, _ARCHIVE)

    def files(self) -> Iterator[tuple[PurePath, bytes]]:
        """Yield the paths and contents of the chart and of the values."""
        yield _ARCHIVE, _archive(self.chart, has_defaults=not self.request.replaces_defaults)
        for index, values in enumerate(self.request.values):
            yield _values_path(index), repeatable(self._text(values)).encode()

    def has_unknown_values(self) -> bool:
        """Return True if Helm gets a variable or a mask where the cluster has a value."""
        texts = [*map(str, self.words()), *map(self._text, self.request.values)]
        return any(map(_UNKNOWN.search, texts))

    def _option(self, parameter: Parameter) -> str:
        option = "--set-string" if parameter.is_string else "--set"
        value: object = parameter.value
        if parameter.is_secret:
            # Other users can see a command line, so this ignores `reveals_secrets`.
            value = str(masked(value, parameter.name.rpartition(".")[2])).replace(",", r"\,")
        return f"{option}={parameter.name}={value}"

    def _text(self, values: Values) -> str:
        match values:
            case ValuesFile():
                source = decoded(self._read(values))
            case SecretValues() if self.reveals_secrets:
                source = values.text
            case SecretValues():
                source = dump([masked(fields_in("secret values", values.text.encode()))]).decode()
            case str():
                source = values
            case _:
                source = dump([values]).decode()
        return CIPHERTEXT.sub(HELM_MARK, source)

    def _read(self, file: ValuesFile) -> bytes:
        path = self.request.path_of(file)
        if path is None and file.path.as_posix() in self.chart.files:
            return self.chart.files[file.path.as_posix()]
        if path and self.boundary.is_file(self.boundary.resolve(path)):
            return self.boundary.read(path)
        if file.is_optional:
            return b""
        name = os.path.relpath(path) if path else file.path.as_posix()
        raise InvalidChart(f"{shown_path(name)} does not exist")


def _values_path(index: int) -> PurePath:
    return PurePath(f"values{index}.yaml")


def _api_versions() -> Iterator[str]:
    for version, kinds in _KINDS.items():
        yield version
        yield from (f"{version}/{kind}" for kind in kinds.split())


@lru_cache(maxsize=8)
def _archive(chart: Chart, *, has_defaults: bool) -> bytes:
    """Return a chart as one file, which is much quicker to write for each release than hundreds."""
    buffer, top = io.BytesIO(), PurePath("chart")
    with tarfile.TarFile(fileobj=buffer, mode="w") as members:
        for path, data in within_limits(_chart_files(chart, top)):
            if has_defaults or path != top / "values.yaml":
                member = tarfile.TarInfo(path.as_posix())
                member.size = len(data)
                members.addfile(member, io.BytesIO(data))
    return gzip.compress(buffer.getvalue(), compresslevel=0, mtime=0)


def _chart_files(chart: Chart, folder: PurePath) -> Iterator[tuple[PurePath, bytes]]:
    # We only guess the version of Kubernetes, so a chart must not reject it.
    yield folder / CHART_FILE, dump([chart.metadata | {"kubeVersion": ""}])
    for name, data in chart.files.items():
        yield folder / name, data
    for index, subchart in enumerate(chart.subcharts):
        yield from _chart_files(subchart, folder / "charts" / f"subchart{index}")

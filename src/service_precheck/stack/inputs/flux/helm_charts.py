"""Find out which chart a HelmRelease installs.

See https://fluxcd.io/flux/components/source/helmcharts/.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path, PurePosixPath

from service_precheck.kubernetes.objects import Json, part, text
from service_precheck.stack.inputs.boundary import STDIN, Boundary, git_root
from service_precheck.stack.inputs.documents import listed
from service_precheck.stack.inputs.helm.chart import version_in
from service_precheck.stack.inputs.helm.requests import RemoteChart, ValuesFile
from service_precheck.stack.inputs.kustomize.paths import has_placeholder
from service_precheck.stack.inputs.manifests import CHART_FILE
from service_precheck.stack.model.api.documents import Document

from .folders import BOOTSTRAP, find_folder, has_lookalike


class ChartSources:
    """The sources among the documents that start at the file or folder `entry`."""

    def __init__(self, documents: Iterable[Document], entry: Path, boundary: Boundary) -> None:
        self._entry = entry
        self._boundary = boundary
        self._sources: dict[tuple[str, str], dict[str, Document]] = {}
        for source in documents:
            if source.reference.group == "source.toolkit.fluxcd.io":
                self._sources.setdefault((source.kind, source.name), {})[source.namespace] = source

    def chart_of(self, release: Document) -> tuple[Path | RemoteChart, list[ValuesFile]]:
        """Return a release's chart, and the files that take the place of its values.yaml."""
        reference = part(release.manifest, "spec", "chartRef")
        if not reference:
            return self._helm_chart(part(release.manifest, "spec", "chart", "spec"), release)
        source = self._source(reference, release)
        spec = part(source.manifest, "spec")
        match source.kind:
            case "HelmChart":
                return self._helm_chart(spec, source)
            case "OCIRepository":
                return _oci_chart(spec), []
            case _:
                return RemoteChart("", text(reference, "name")), []

    def _source(self, reference: Json, user: Document) -> Document:
        """Return a source, or an empty document."""
        found = self._sources.get((text(reference, "kind"), text(reference, "name")), {})
        if len(found) == 1:
            # In a part of a repository, it may lack the namespace that a parent would give it.
            return next(iter(found.values()))
        return found.get(text(reference, "namespace") or user.namespace, Document({}))

    def _helm_chart(
        self, spec: Json, user: Document
    ) -> tuple[Path | RemoteChart, list[ValuesFile]]:
        reference = part(spec, "sourceRef")
        source = part(self._source(reference, user).manifest, "spec")
        path = PurePosixPath(text(spec, "chart").lstrip("/"))
        if text(reference, "kind") in ("GitRepository", "Bucket"):
            name = text(reference, "name")
            elsewhere = RemoteChart("", path.name or name, text(source, "ref", "tag"))
            return self._own_chart(path, name) or elsewhere, _values_files(spec, path)
        url = text(source, "url")
        if url:
            url = "/".join((url.rstrip("/"), *path.parent.parts))
        is_insecure = source.get("insecure") is True
        chart = RemoteChart(url, path.name, version_in(spec), is_insecure=is_insecure)
        return chart, _values_files(spec, PurePosixPath())

    def _own_chart(self, path: PurePosixPath, source_name: str) -> Path | None:
        """Return the place of a chart in this repository, even if it only should be there."""
        if self._entry == STDIN or has_placeholder(str(path)):
            return None
        file = path if path.suffix == ".tgz" else path / CHART_FILE
        folder = find_folder(file.parent, self._entry, self._boundary)
        if folder and self._boundary.is_file(folder / file.name):
            return folder / file.name if file == path else folder
        root = git_root(self._entry)
        if root is None or source_name != BOOTSTRAP:
            return None
        # In a tenant's repository, this source is that of the platform, and is not defined.
        is_defined = ("GitRepository", BOOTSTRAP) in self._sources
        return root / path if is_defined or has_lookalike(path, root, self._boundary) else None


def _oci_chart(spec: Json) -> RemoteChart:
    repository, _, name = text(spec, "url").rstrip("/").rpartition("/")
    ref = part(spec, "ref")
    # Renovate appends the digest to the tag.
    version, _, digest = str(ref.get("semver") or ref.get("tag") or "").partition("@")
    digest = text(ref, "digest") or digest
    return RemoteChart(repository, name, version, digest, is_insecure=spec.get("insecure") is True)


def _values_files(spec: Json, chart: PurePosixPath) -> list[ValuesFile]:
    """Return the `valuesFiles`. Like the path of the chart, theirs start in the source."""
    files = []
    for name in [*listed(spec.get("valuesFile")), *listed(spec.get("valuesFiles"))]:
        path = PurePosixPath(str(name).lstrip("/"))
        if path.is_relative_to(chart):
            path = path.relative_to(chart)
        else:
            path = PurePosixPath("../" * len(chart.parts), path)
        files.append(ValuesFile(path, bool(spec.get("ignoreMissingValuesFiles"))))
    return files

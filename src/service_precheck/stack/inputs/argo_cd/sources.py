"""Prepare the sources of an Application for kustomize or Helm, or read their plain files.

See "Tool Detection" and "Multiple Sources" in the user guide of Argo CD.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path, PurePath, PurePosixPath

from service_precheck.kubernetes.objects import Json, part
from service_precheck.stack.inputs.helm.requests import (
    ChartRequest,
    Parameter,
    RemoteChart,
    ValuesFile,
)
from service_precheck.stack.inputs.kustomize.layer import Layer
from service_precheck.stack.inputs.kustomize.loading import Layers
from service_precheck.stack.inputs.manifests import CHART_FILE, KUSTOMIZATIONS, SUFFIXES, Content
from service_precheck.stack.inputs.skipped_inputs import (
    BrokenFile,
    SkippedInput,
    SkippedInputs,
    SkipReason,
)
from service_precheck.stack.model.api.charts import ChartOrigin, Installer
from service_precheck.stack.model.api.conversion import SchemaError
from service_precheck.stack.model.api.documents import Document

from .checkouts import Checkouts
from .patterns import matches_file, tree
from .spec import (
    GUESSED,
    ApplicationSpec,
    DirectoryOptions,
    HelmOptions,
    HelmParameter,
    KustomizeOptions,
    Source,
)

Prepared = Layer | ChartRequest | Content


class ApplicationSources:
    """The sources of one Application: those that are `prepared`, and those that we skip."""

    def __init__(self, application: Document, checkouts: Checkouts, layers: Layers) -> None:
        self._checkouts = checkouts
        self._layers = layers
        self._files = layers.files
        self._boundary = layers.files.boundary
        self.application = application
        self.skipped_inputs: SkippedInputs = set()
        self.spec = self._read_spec()
        self.namespace = self.spec.destination.namespace or self._files.namespace
        # True if Argo CD may render something else than we do.
        self.is_guess = GUESSED in part(application.manifest, "metadata", "annotations")
        if any(source.plugin is not None for source in self.spec.all_sources):
            # Most plugins only add secrets to the result of kustomize or Helm.
            self.is_guess = True
            self._leave_out(SkipReason.TOOL)
        found = [self._prepare(source) for source in self.spec.all_sources]
        self.prepared: list[Prepared] = [item for item in found if item]

    def _read_spec(self) -> ApplicationSpec:
        schema_errors: list[SchemaError] = []
        spec = self.application.read(ApplicationSpec, ["spec"], schema_errors)
        for schema_error in schema_errors:
            if schema_error.is_lost and schema_error.path.startswith("spec.source"):
                path, expected = schema_error.path, schema_error.expected
                problem = f"{self.application}: the field {path} is not {expected}"
                self.skipped_inputs.add(
                    BrokenFile.at(self.application.source, problem, "correct it")
                )
                return ApplicationSpec()
        return spec

    def _prepare(self, source: Source) -> Prepared | None:
        if source.chart or source.url.startswith("oci://"):
            return self._request(_remote_chart(source), source)
        if source.ref and not source.path:
            return None
        folder = self._find(source.url, source.path)
        if folder and self._boundary.is_folder(folder):
            return self._prepare_folder(folder, source)
        if source.helm != HelmOptions():
            # A folder of charts may have this chart of another Git repository.
            name = PurePosixPath(source.url.removesuffix(".git"), source.path).name
            return self._request(RemoteChart("", name, source.target_revision), source)
        self._leave_out(SkipReason.APPLICATION)
        return None

    def _prepare_folder(self, folder: Path, source: Source) -> Prepared:
        if source.directory != DirectoryOptions():
            return self._directory(folder, source.directory)
        is_chart = self._boundary.is_file(folder / CHART_FILE)
        if is_chart and source.helm != HelmOptions():
            return self._request(folder, source)
        if self._files.kustomization_in(folder):
            return self._layers.load(folder, self._settings(folder, source.kustomize))
        if is_chart:
            return self._request(folder, source)
        return self._directory(folder, source.directory)

    def _find(self, url: str, path: str) -> Path | None:
        """Return the place of a path, if it is in this repository. It need not exist."""
        top = self._checkouts.top(url, self.application)
        if top is None or not self._boundary.contains(top / path.lstrip("/")):
            return None
        return self._boundary.resolve(top / path.lstrip("/"))

    def _leave_out(self, kind: SkipReason) -> None:
        self.skipped_inputs.add(SkippedInput(kind, self.application.source, self.application.name))

    def _directory(self, folder: Path, options: DirectoryOptions) -> Content:
        content = Content(paths={folder})
        for file in self._chosen_files(folder, options):
            if file.suffix == ".jsonnet":
                self._leave_out(SkipReason.TOOL)
            elif file.suffix not in SUFFIXES or file.name in KUSTOMIZATIONS:
                continue
            elif self._boundary.is_file(file):
                content.add(self._files.read(self._boundary.resolve(file)))
            else:
                self.skipped_inputs.add(SkippedInput(SkipReason.OUTSIDE, self._files.name(file)))
        return content

    def _chosen_files(self, top: Path, options: DirectoryOptions) -> Iterator[Path]:
        for folder, names in tree(top, self._files, self.skipped_inputs):
            for name in names:
                is_included = matches_file(folder / name, options.include or "*")
                if is_included and not matches_file(folder / name, options.exclude):
                    yield top / folder / name
            if not options.recurse:
                return

    def _settings(self, folder: Path, options: KustomizeOptions) -> Json:
        components = list(options.components)
        if options.ignore_missing_components:
            components = [name for name in components if self._boundary.is_folder(folder / name)]
        settings: Json = {
            "namespace": options.namespace,
            "nameprefix": options.name_prefix,
            "namesuffix": options.name_suffix,
            "images": list(map(_image, options.images)),
            "replicas": [{"name": item.name, "count": item.count} for item in options.replicas],
            "commonannotations": options.common_annotations,
            "patches": list(options.patches),
            "components": components,
        }
        if options.common_labels:
            labels = {
                "pairs": options.common_labels,
                "includeSelectors": not options.label_without_selector,
                "includeTemplates": options.label_include_templates,
            }
            settings["labels"] = [labels]
        return {name: value for name, value in settings.items() if value}

    def _request(self, chart: Path | RemoteChart, source: Source) -> ChartRequest:
        options = source.helm
        paths = [self._value_file(name, source) for name in options.value_files]
        lacks_values = None in paths or bool(options.file_parameters)
        if lacks_values:
            self._leave_out(SkipReason.APPLICATION)
        origin = ChartOrigin(
            Installer.ARGO_CD,
            self.application.reference,
            options.release_name or self.application.name,
            lacks_values=lacks_values or self.is_guess,
        )
        is_optional = options.ignore_missing_value_files or self.is_guess
        files = [ValuesFile(path, is_optional) for path in paths if path]
        return ChartRequest(
            chart,
            origin,
            options.namespace or self.namespace,
            self.application.source,
            values=(*files, dict(options.values_object) or options.values),
            parameters=tuple(map(self._parameter, options.parameters)),
            kube_version=options.kube_version,
            api_versions=options.api_versions,
            is_applied=not self.is_guess,
        )

    def _value_file(self, name: str, source: Source) -> PurePath | None:
        """Return the path for an item of `valueFiles`, or None if it is not in the input."""
        name = self._with_variables(name)
        if referenced := self.spec.referenced(name):
            return self._find(*referenced)
        if "://" in name or "$" in name or "*" in name:
            return None
        if name.startswith("/"):
            return self._find(source.url, name)
        return PurePath(name)

    def _parameter(self, given: HelmParameter) -> Parameter:
        value = self._with_variables(given.value)
        is_list = value.startswith("{") and value.endswith("}")
        if not is_list:
            value = re.sub(r"(?<!\\),", r"\\,", value)
        return Parameter(given.name, value, given.force_string)

    def _with_variables(self, written: str) -> str:
        """Replace those variables of Argo CD's build environment that we know."""
        values = {"NAME": self.application.name, "NAMESPACE": self.namespace}
        pattern = r"\$(\{)?ARGOCD_APP_(NAME|NAMESPACE)\b(?(1)\})"
        return re.sub(pattern, lambda match: values[match[2]], written)


def _remote_chart(source: Source) -> RemoteChart:
    repository, name = source.url.rstrip("/"), source.chart
    if "://" not in repository:
        repository, _, name = f"oci://{repository}/{name}".rpartition("/")
    elif repository.startswith("oci://") and (not name or repository.endswith(f"/{name}")):
        repository, _, name = repository.rpartition("/")
    if source.target_revision.startswith("sha256:"):
        return RemoteChart(repository, name, digest=source.target_revision)
    return RemoteChart(repository, name, source.target_revision)


def _image(written: str) -> Json:
    """Return the item of a kustomization for `[OLD=]NAME[:TAG][@DIGEST]`."""
    old, _, new = written.rpartition("=")
    name, _, digest = new.partition("@")
    tag = ""
    if ":" in name.rpartition("/")[2]:
        name, _, tag = name.rpartition(":")
    return {"name": old or name, "newName": name, "newTag": tag, "digest": digest}

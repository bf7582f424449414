"""Render HelmReleases as helm-controller does.

See https://fluxcd.io/flux/components/helm/helmreleases/.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Mapping
from dataclasses import replace
from enum import StrEnum
from pathlib import Path

from service_precheck.kubernetes.objects import part, text
from service_precheck.stack.inputs.helm.render import Helm
from service_precheck.stack.inputs.helm.requests import MAX_RELEASE_NAME, ChartRequest
from service_precheck.stack.inputs.kustomize.build import Kustomize
from service_precheck.stack.inputs.kustomize.layer import Layer
from service_precheck.stack.inputs.kustomize.loading import Layers
from service_precheck.stack.inputs.manifests import Content, without_ciphertext
from service_precheck.stack.inputs.skipped_inputs import BrokenFile, SkippedInput, SkipReason
from service_precheck.stack.model.api.charts import ChartOrigin, Installer
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import HOOK
from service_precheck.stack.model.objects.configs import Config
from service_precheck.stack.model.objects.expected.products import with_expected
from service_precheck.stack.model.objects.parsing import parse_object

from .helm_charts import ChartSources
from .helm_values import ReleaseValues
from .metadata import with_release_metadata
from .post_renderers import post_renderers

_HELM_RELEASE = "helmrelease.helm.toolkit.fluxcd.io"
# A chart can contain further HelmReleases, even for itself.
MAX_LEVELS = 3
MAX_INNER_RELEASES = 300


class _HookStrategy(StrEnum):
    """The values of `postRenderStrategy`. For `separate`, we try both, as if it were absent."""

    COMBINED = "combined"
    NO_HOOKS = "nohooks"


class HelmController:
    """Renders the HelmReleases of a stack."""

    def __init__(self, layers: Layers, kustomize: Kustomize, helm: Helm) -> None:
        self._layers = layers
        self._kustomize = kustomize
        self._helm = helm

    def install(self, documents: list[Document], entry: Path) -> Content:
        """Return all that the HelmReleases install. The documents start at the path `entry`."""
        installed = Content()
        pending = _helm_releases(documents)
        for _ in range(MAX_LEVELS):
            if not pending:
                break
            level = self._install_level(pending, documents + installed.documents, entry)
            installed.add(level)
            pending = _helm_releases(level.documents)
            if len(pending) > MAX_INNER_RELEASES:
                break
        installed.skipped_inputs.update(
            SkippedInput(SkipReason.UNRENDERED, release.source) for release in pending
        )
        return installed

    def _install_level(
        self, releases: list[Document], documents: list[Document], entry: Path
    ) -> Content:
        installed = Content()
        sources = ChartSources(documents, entry, self._layers.files.boundary)
        configs = _configs(documents)
        requests = {}
        for release in releases:
            if part(release.manifest, "spec", "kubeConfig"):
                installed.skipped_inputs.add(SkippedInput(SkipReason.SOURCE, release.source))
            else:
                requests[release] = _request(release, sources, configs)
        contents = dict(zip(requests, self._helm.render(list(requests.values())), strict=True))
        self._post_render(contents)
        for release, content in contents.items():
            labelled = [with_release_metadata(item, release) for item in content.documents]
            installed.add(replace(content, documents=labelled))
        return installed

    def _post_render(self, contents: Mapping[Document, Content]) -> None:
        """Apply the `postRenderers` of each release to its content."""
        failed = self._patch(contents, _HookStrategy.COMBINED)
        # The cluster may have an older helm-controller, or use the defaults of Helm 3.
        for release, content in self._patch(failed, _HookStrategy.NO_HOOKS).items():
            content.skipped_inputs.add(_failed_post_renderer(release, content))
            content.documents = []

    def _patch(
        self, contents: Mapping[Document, Content], default: _HookStrategy
    ) -> dict[Document, Content]:
        """Change the contents whose post-renderers work, and return the others."""
        layers: dict[Document, Layer] = {}
        skipped: dict[Document, list[Document]] = {}
        for release, content in contents.items():
            steps = list(post_renderers(release))
            skipped[release] = _skipped_hooks(release, content, default)
            regular = [item for item in content.documents if item not in skipped[release]]
            if steps and regular:
                layers[release] = self._layers.around(Content(regular), steps, release.source)
        results = self._kustomize.render(list(layers.values()))
        failed = {}
        for release, result in zip(layers, results, strict=True):
            content = contents[release]
            if result.skipped_inputs:
                failed[release] = content
                continue
            # These share their origin and their default namespace.
            first = content.documents[0]
            patched = [replace(first, manifest=item.manifest) for item in result.documents]
            content.documents = [*patched, *skipped[release]]
        return failed


def _helm_releases(documents: Iterable[Document]) -> list[Document]:
    latest = {document.reference: document for document in documents}
    return [item for item in latest.values() if item.reference.full_kind == _HELM_RELEASE]


def _configs(documents: list[Document]) -> dict[Reference, Config]:
    wanted = [item for item in documents if item.kind.endswith(("ConfigMap", "Secret"))]
    objects = with_expected(map(parse_object, map(without_ciphertext, wanted)))
    return {item.reference: item for item in objects if isinstance(item, Config)}


def _request(
    release: Document, sources: ChartSources, configs: Mapping[Reference, Config]
) -> ChartRequest:
    chart, files = sources.chart_of(release)
    found = ReleaseValues(release, configs)
    name = _release_name(release)
    return ChartRequest(
        chart,
        ChartOrigin(Installer.FLUX, release.reference, name, lacks_values=found.lacks_values),
        text(release.manifest, "spec", "targetNamespace") or release.namespace,
        release.source,
        (*files, *found.values),
        tuple(found.parameters),
        replaces_defaults=bool(files),
    )


def _release_name(release: Document) -> str:
    spec = part(release.manifest, "spec")
    default = f"{text(spec, 'targetNamespace')}-{release.name}".removeprefix("-")
    name = text(spec, "releaseName") or default
    if len(name) <= MAX_RELEASE_NAME:
        return name
    suffix = "-" + hashlib.sha256(name.encode()).hexdigest()[:12]
    return name[: MAX_RELEASE_NAME - len(suffix)] + suffix


def _skipped_hooks(release: Document, content: Content, default: _HookStrategy) -> list[Document]:
    strategy = text(release.manifest, "spec", "postRenderStrategy")
    if strategy not in list(_HookStrategy):
        strategy = default
    return list(filter(_is_hook, content.documents)) if strategy == _HookStrategy.NO_HOOKS else []


def _is_hook(document: Document) -> bool:
    return HOOK in part(document.manifest, "metadata", "annotations")


def _failed_post_renderer(release: Document, content: Content) -> SkippedInput | BrokenFile:
    origin = content.documents[0].chart
    if origin and origin.is_exact and "${" not in str(release.manifest):
        problem = f"kustomize rejects the postRenderers of {release}"
        return BrokenFile.at(release.source, problem, "compare them with the chart's objects")
    return SkippedInput(SkipReason.UNRENDERED, release.source)

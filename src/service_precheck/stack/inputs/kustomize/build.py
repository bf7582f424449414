"""Render layers with kustomize, in a temporary folder."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from dataclasses import replace
from enum import Enum
from itertools import chain
from pathlib import PurePath

from service_precheck.core.errors import invalid
from service_precheck.kubernetes.objects import Json, part, text
from service_precheck.stack.inputs.documents import InvalidYaml, load, with_metadata
from service_precheck.stack.inputs.helm.render import Helm
from service_precheck.stack.inputs.manifests import Content
from service_precheck.stack.inputs.renderer import LIMITS, Renderer, first_match
from service_precheck.stack.inputs.skipped_inputs import (
    BrokenFile,
    SkippedInput,
    SkippedInputs,
    SkipReason,
)
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.base import OWN_SCHEMA, PATCH_NAME
from service_precheck.stack.model.objects.workload_kinds import workload_kind
from service_precheck.system import programs

from .charts import inflate
from .copies import SOURCE_ANNOTATION, Tolerance, files_of, origin_of, skipped_inputs_in_reach
from .layer import Layer

DOWNLOAD_SECONDS = 300
# The end of a generated name.
_HASH = re.compile(r"-[24-9bcdfghkmt]{10}$")
_FOR_DOWNLOADS = re.compile(r"(GIT|SSH|SSL_CERT)_\w+|\w+_(PROXY|proxy)|USERPROFILE")


class BuildFailure(Enum):
    """Why a build fails. We never show kustomize's errors, because they quote whole Secrets."""

    ABSENT = "it refers to an object that is not among its resources"
    DUPLICATE = "it contains an object twice"
    UNKNOWN_FIELD = "a kustomization has an unknown field"
    OUTDATED_GATE = (
        "a patch no longer fits postRenderers or initContainers"
        " (precheck suggest --write updates its own patches)"
    )
    OTHER = "kustomize rejects it"


_PHRASES = {
    BuildFailure.ABSENT: (
        "no matches for|no resource matches|nothing selected|cannot merge or replace"
    ),
    BuildFailure.DUPLICATE: "already registered id|ID conflict",
    BuildFailure.UNKNOWN_FIELD: "unknown field",
    BuildFailure.OUTDATED_GATE: r"(testing value|missing path:) \S*/(postRenderers|initContainers)",
}


class Kustomize:
    """Renders each layer once. `namespace` is for objects that do not name one."""

    def __init__(
        self, namespace: str, renderer: Renderer, helm: Helm, *, may_download: bool
    ) -> None:
        self._helm = helm
        self._renderer = renderer
        self._limits = replace(LIMITS, seconds=DOWNLOAD_SECONDS) if may_download else LIMITS
        self._environment = _variables_for_git() if may_download else {}
        self._namespace = namespace
        self._rendered: dict[Layer, Content] = {}

    def render(self, layers: list[Layer]) -> list[Content]:
        """Return the content of each layer. Raises UsageError without kustomize and kubectl."""
        self._rendered |= {layer: layer.raw for layer in layers if layer.is_plain}
        new = [layer for layer in dict.fromkeys(layers) if layer not in self._rendered]
        inflate(new, self._helm)
        self._rendered.update(zip(new, self._renderer.each(self._render, new), strict=True))
        return [_with_overlays(self._rendered[layer], layer) for layer in layers]

    def _render(self, layer: Layer) -> Content:
        content = Content([], layer.raw.paths, set(layer.raw.skipped_inputs))
        try:
            reason = self._fill(content, layer)
        except OSError as error:
            reason = str(error.strerror)
        except (programs.LimitExceeded, InvalidYaml) as error:
            reason = str(error)
        if reason:
            problem = f"the folder does not build: {reason}"
            remedy = "kustomize build or flux build shows the details"
            content.skipped_inputs.add(BrokenFile(layer.source, 1, problem, remedy))
        return content

    def _fill(self, content: Content, layer: Layer) -> str:
        """Add the documents. Return why the build fails, or "" if the user is not to blame."""
        lacks_objects = layer.raw.skipped_inputs or layer.has_chart_objects
        tolerances = list(Tolerance) if lacks_objects else [Tolerance.NONE]
        failure = BuildFailure.OTHER
        for tolerance in tolerances:
            done = self._build(layer, tolerance)
            if done.status == 0:
                content.documents = list(self._documents(done.output, layer))
                if tolerance is Tolerance.VALUES:
                    content.skipped_inputs.add(SkippedInput(SkipReason.UNBUILT, layer.source))
                return ""
            failure = first_match(_PHRASES, done.errors, BuildFailure.OTHER)
        if not _is_our_fault(failure, layer):
            return failure.value
        content.skipped_inputs.add(SkippedInput(SkipReason.UNBUILT, layer.source))
        return ""

    def _build(self, layer: Layer, tolerance: Tolerance) -> programs.Completed:
        top = PurePath("top")
        files = files_of(layer, top, tolerance, layer.raw.skipped_inputs)
        return self._renderer.run([*_command(layer), top], files, self._environment, self._limits)

    def _documents(self, output: str, layer: Layer) -> Iterator[Document]:
        originals = {origin_of(document): document for document in layer.raw.documents}
        generated = originals[""] = Document({}, source=f"{layer.source}:1")
        has_own_schema = _has_own_schema(layer)
        for manifest, line in load(output):
            origin = str(part(manifest, "metadata", "annotations").pop(SOURCE_ANNOTATION, ""))
            original = originals.get(origin)
            if original is None:
                raise InvalidYaml(f"it sets the reserved annotation {SOURCE_ANNOTATION}", line)
            if has_own_schema and workload_kind(Document(manifest).reference):
                manifest = with_metadata(manifest, "annotations", {OWN_SCHEMA: "true"})
            named = _with_patch_name(manifest, layer, is_generated=original is generated)
            yield Document(named, self._namespace, original.source, chart=original.chart)


def _with_overlays(content: Content, layer: Layer) -> Content:
    """Return rendered content in which each document names its outermost kustomization."""
    subfolders: dict[str, Layer] = {}
    for child in layer.children.get("resources", []):
        if isinstance(child, Layer):
            subfolders |= {document.source: child for document in child.raw.documents}
    documents = []
    for document in content.documents:
        overlay = layer if layer.has_file else subfolders.get(document.source)
        if overlay:
            document = replace(document, overlay=overlay.folder, overlay_paths=overlay.raw.paths)
        documents.append(document)
    return replace(content, documents=documents)


def _variables_for_git() -> dict[str, str]:
    names = filter(_FOR_DOWNLOADS.fullmatch, os.environ)
    return {name: os.environ[name] for name in names} | {"GIT_TERMINAL_PROMPT": "0"}


def _is_our_fault(failure: BuildFailure, layer: Layer) -> bool:
    """Return True if even the most tolerant build may fail only because our copy differs."""
    if layer.lacks_changes:
        # A later patch may need a field or a name from the one that we have left out.
        return failure is not BuildFailure.UNKNOWN_FIELD
    if failure is BuildFailure.DUPLICATE:
        return layer.may_list_too_much
    return failure is BuildFailure.ABSENT and _has_strict_plugins(layer, layer.raw.skipped_inputs)


def _has_strict_plugins(layer: Layer, outer: SkippedInputs) -> bool:
    """Return True if a built-in plugin may need an object that we have left out."""
    skipped_inputs = skipped_inputs_in_reach(layer, outer)
    if not skipped_inputs:
        return False
    if layer.fields.keys() & {"generators", "transformers"}:
        return True
    children = chain.from_iterable(layer.children.values())
    return any(
        isinstance(child, Layer) and _has_strict_plugins(child, skipped_inputs)
        for child in children
    )


def _has_own_schema(layer: Layer) -> bool:
    """Return True if a layer or one of its children replaces kustomize's built-in schema."""
    if "openapi" in layer.fields:
        return True
    children = chain(*layer.children.values())
    return any(isinstance(child, Layer) and _has_own_schema(child) for child in children)


def _with_patch_name(manifest: Json, layer: Layer, *, is_generated: bool) -> Json:
    """Record the name that patches must use, if kustomize changes it after them."""
    name = patch_name = text(manifest, "metadata", "name")
    if workload_kind(Document(manifest).reference) or manifest.get("kind") == "HelmRelease":
        patch_name = _without_affixes(name, layer)
    elif is_generated:
        patch_name = _HASH.sub("", name)
    if patch_name == name:
        return manifest
    return with_metadata(manifest, "annotations", {PATCH_NAME: patch_name})


def _without_affixes(name: str, layer: Layer) -> str:
    """Return a name without the prefix and the suffix of the outermost overlay."""
    prefix, suffix = text(layer.fields, "nameprefix"), text(layer.fields, "namesuffix")
    match layer.children.get("resources"):
        case [Layer() as inner] if not (prefix or suffix):
            return _without_affixes(name, inner)
    return name.removeprefix(prefix).removesuffix(suffix)


def _command(layer: Layer) -> tuple[str, str]:
    for program, subcommand in (("kustomize", "build"), ("kubectl", "kustomize")):
        if path := programs.find(program):
            return path, subcommand
    problem = "cannot render a kustomization without kustomize or kubectl"
    advice = "install one of them, and put it on the PATH"
    raise invalid(problem, advice, layer.source)

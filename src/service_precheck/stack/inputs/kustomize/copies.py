"""Build the files that kustomize gets in the place of the repository."""

from __future__ import annotations

import re
from collections.abc import Iterator
from enum import IntEnum
from pathlib import PurePath

from service_precheck.kubernetes.objects import Json, parts, text
from service_precheck.stack.inputs.documents import dump, listed, load, with_metadata
from service_precheck.stack.inputs.manifests import Content
from service_precheck.stack.inputs.skipped_inputs import SkippedInput, SkippedInputs, SkipReason
from service_precheck.stack.model.api.documents import Document

from .layer import GENERATORS, Layer

# Carries an object's file and line. With this prefix, it survives a patch of all annotations.
SOURCE_ANNOTATION = "internal.config.kubernetes.io/precheck-source"


class Tolerance(IntEnum):
    """How much a build gives up, because it refers to objects that we have left out."""

    NONE = 0
    PATCHES = 1  # the patches of these objects
    VALUES = 2  # also replacements, and generators that merge


def files_of(
    layer: Layer, folder: PurePath, tolerance: Tolerance, outer: SkippedInputs
) -> Iterator[tuple[PurePath, bytes]]:
    """Yield the paths and contents for a layer. `outer` is what the outer layer skipped."""
    skipped_inputs = skipped_inputs_in_reach(layer, outer)
    # kustomize rejects an empty kustomization, unless it has a name.
    fields = {"metadata": {"name": "layer"}} | _tolerant(layer, tolerance, skipped_inputs)
    for field, children in layer.children.items():
        names = []
        for index, child in enumerate(children):
            name = f"{field}{index}"
            match child:
                case Layer():
                    yield from files_of(child, folder / name, tolerance, skipped_inputs)
                case Content():
                    yield folder / name, dump(map(_with_source, child.documents))
                case url:
                    name = url
            names.append(name)
        fields[field] = names
    for name, data in layer.files.items():
        yield folder / name, data
    yield folder / "kustomization.yaml", dump([fields])


def skipped_inputs_in_reach(layer: Layer, outer: SkippedInputs) -> SkippedInputs:
    """Return the skipped inputs that a layer's patches may refer to, given the outer ones."""
    return outer if layer.is_component else layer.raw.skipped_inputs


def origin_of(document: Document) -> str:
    """Return the value of SOURCE_ANNOTATION. The charts of a kustomization share their source."""
    if document.chart is None:
        return document.source
    return f"{document.chart.name} {document.chart.release_name} {document.source}"


def _with_source(document: Document) -> Json:
    return with_metadata(document.manifest, "annotations", {SOURCE_ANNOTATION: origin_of(document)})


def _tolerant(layer: Layer, tolerance: Tolerance, skipped_inputs: SkippedInputs) -> Json:
    """Return a layer's fields, changed so that kustomize accepts the absence of objects."""
    fields = dict(layer.fields)
    if not skipped_inputs and not layer.has_chart_objects:
        return fields
    if tolerance >= Tolerance.PATCHES:
        patches: list[Json] = []
        for path in listed(fields.pop("patchesstrategicmerge", None)):
            patches += _targeted({"path": path}, layer, skipped_inputs)
        for patch in parts(fields, "patches"):
            patches += _targeted(patch, layer, skipped_inputs)
        fields["patches"] = patches
    if skipped_inputs and tolerance >= Tolerance.VALUES:
        fields |= {"replacements": [], "vars": []}
        for name in GENERATORS:
            fields[name] = list(filter(_creates_object, parts(fields, name)))
    return fields


def _creates_object(generator: Json) -> bool:
    return text(generator, "behavior") in ("", "create")


def _may_be_left_out(kind: str, layer: Layer, skipped_inputs: SkippedInputs) -> bool:
    if kind in ("CustomResourceDefinition", "Pod") and layer.has_chart_objects:
        return True
    if kind == "Secret":
        return bool(skipped_inputs)
    return not all(
        isinstance(skipped_input, SkippedInput) and skipped_input.kind is SkipReason.ABSENT
        for skipped_input in skipped_inputs
    )


def _targeted(patch: Json, layer: Layer, skipped_inputs: SkippedInputs) -> Iterator[Json]:
    """Yield the same patch with a `target`, which may match nothing."""
    source = text(patch, "patch")
    if not source:
        source = layer.files.get(text(patch, "path"), b"").decode(errors="replace")
    if "target" in patch or not source:
        yield patch
        return
    for manifest, _ in load(source):
        single: Json = {"patch": dump([manifest]).decode()}
        kind = text(manifest, "kind")
        if _may_be_left_out(kind, layer, skipped_inputs):
            single["target"] = {
                "kind": kind,
                "name": re.escape(text(manifest, "metadata", "name")),
                "namespace": re.escape(text(manifest, "metadata", "namespace")),
            }
        yield single

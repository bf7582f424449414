"""Render layers with kustomize, in a temporary folder."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from enum import IntEnum
from pathlib import Path

from service_precheck.core.errors import Mistake, OperatorError
from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.model.objects import PATCH_NAME, TEMPLATES, Object, classified

from .documents import InvalidYaml, dump, listed, load
from .gaps import Gap, Unseen
from .layers import GENERATORS, Layer
from .manifests import Content

TIMEOUT_SECONDS = 300
# Carries an object's file and line. With this prefix, it survives a patch of all annotations.
_SOURCE = "internal.config.kubernetes.io/precheck-source"
# The end of a generated name.
_HASH = re.compile(r"-[24-9bcdfghkmt]{10}$")
# Some builds of kubectl ask the current cluster for its version before any command.
_ENVIRONMENT = {"KUBECONFIG": os.devnull, "GIT_TERMINAL_PROMPT": "0", "GOGC": "400"}


class Tolerance(IntEnum):
    """How much a build gives up, because it refers to objects that we have left out."""

    NONE = 0
    PATCHES = 1  # the patches of these objects
    VALUES = 2  # also replacements, and generators that merge


class Kustomize:
    """Renders each layer once. `namespace` is for objects that do not name one."""

    def __init__(self, namespace: str) -> None:
        self._namespace = namespace
        self._rendered: dict[Layer, Content] = {}

    def render(self, layers: list[Layer]) -> list[Content]:
        """Return the content of each layer. Raises OperatorError without kustomize and kubectl."""
        self._rendered |= {layer: layer.raw for layer in layers if layer.is_plain}
        new = [layer for layer in dict.fromkeys(layers) if layer not in self._rendered]
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            self._rendered.update(zip(new, pool.map(self._render, new), strict=True))
        return [self._rendered[layer] for layer in layers]

    def _render(self, layer: Layer) -> Content:
        gaps = layer.raw.gaps
        unbuilt = gaps | {Gap(Unseen.UNBUILT, layer.source)}
        for tolerance in Tolerance:
            # We never show kustomize's errors, because they quote whole objects, also Secrets.
            with suppress(OSError, subprocess.SubprocessError, InvalidYaml):
                objects = list(self._build(layer, tolerance))
                is_expected = tolerance <= (Tolerance.PATCHES if gaps else Tolerance.NONE)
                return Content(objects, layer.raw.paths, gaps if is_expected else unbuilt)
        return Content([], layer.raw.paths, unbuilt)

    def _build(self, layer: Layer, tolerance: Tolerance) -> Iterator[Object]:
        with tempfile.TemporaryDirectory() as folder:
            _write(layer, Path(folder), tolerance)
            done = subprocess.run(
                [*_command(layer), folder],
                capture_output=True,
                check=True,
                env=os.environ | _ENVIRONMENT,
                stdin=subprocess.DEVNULL,
                timeout=TIMEOUT_SECONDS,
            )
        for manifest, _ in load(done.stdout.decode(errors="replace")):
            source = part(manifest, "metadata", "annotations").pop(_SOURCE, "")
            name = text(manifest, "metadata", "name")
            if text(manifest, "kind") in TEMPLATES:
                known = _without_affixes(name, layer)
            else:
                known = name if source else _HASH.sub("", name)
            if known != name:
                manifest = with_metadata(manifest, "annotations", {PATCH_NAME: known})
            yield classified(manifest, self._namespace, str(source or f"{layer.source}:1"))


def _without_affixes(name: str, layer: Layer) -> str:
    """Return a name without the prefix and the suffix of the outermost overlay."""
    prefix, suffix = text(layer.fields, "nameprefix"), text(layer.fields, "namesuffix")
    match layer.children.get("resources"):
        case [Layer() as inner] if not (prefix or suffix):
            return _without_affixes(name, inner)
    return name.removeprefix(prefix).removesuffix(suffix)


def with_metadata(manifest: Json, name: str, values: Json) -> Json:
    """Return a manifest with further `labels` or `annotations`."""
    metadata = part(manifest, "metadata")
    return manifest | {"metadata": metadata | {name: part(metadata, name) | values}}


def _command(layer: Layer) -> tuple[str, str]:
    for program, verb in (("kustomize", "build"), ("kubectl", "kustomize")):
        if path := shutil.which(program):
            return path, verb
    problem = "cannot render a kustomization without kustomize or kubectl"
    advice = "install one of them, and put it on the PATH"
    raise OperatorError((Mistake("", problem, advice, layer.source),))


def _write(layer: Layer, folder: Path, tolerance: Tolerance) -> None:
    folder.mkdir(exist_ok=True)
    # kustomize rejects an empty kustomization, unless it has a name.
    fields = {"metadata": {"name": "layer"}} | _tolerant(layer, tolerance)
    for field, children in layer.children.items():
        names = []
        for index, child in enumerate(children):
            name = child if isinstance(child, str) else f"{field}{index}"
            if isinstance(child, Layer):
                _write(child, folder / name, tolerance)
            elif isinstance(child, Content):
                manifests = (
                    with_metadata(resource.manifest, "annotations", {_SOURCE: resource.source})
                    for resource in child.objects
                    if not tolerance or text(resource.manifest, "metadata", "name")
                )
                (folder / name).write_bytes(dump(manifests))
            names.append(name)
        fields[field] = names
    for name, data in (layer.files | {"kustomization.yaml": dump([fields])}).items():
        (folder / name).write_bytes(data)


def _tolerant(layer: Layer, tolerance: Tolerance) -> Json:
    """Return a layer's fields, changed so that kustomize accepts the absence of objects."""
    fields = dict(layer.fields)
    if tolerance >= Tolerance.PATCHES:
        merges = listed(fields.pop("patchesstrategicmerge", None))
        patches: list[Json] = [*({"path": name} for name in merges), *parts(fields, "patches")]
        fields["patches"] = [new for patch in patches for new in _targeted(patch, layer)]
    if tolerance >= Tolerance.VALUES and (layer.raw.gaps or fields.get("kind") == "Component"):
        fields |= {"replacements": [], "vars": []}
        for name in GENERATORS:
            fields[name] = [g for g in parts(fields, name) if text(g, "behavior") in ("", "create")]
    return fields


def _targeted(patch: Json, layer: Layer) -> Iterator[Json]:
    """Yield the same patch with a `target`, which may match nothing."""
    file = layer.files.get(text(patch, "path"), b"")
    source = text(patch, "patch") or file.decode(errors="replace")
    if "target" in patch or not source:
        yield patch
        return
    for manifest, _ in load(source):
        names = {key: re.escape(text(manifest, "metadata", key)) for key in ("name", "namespace")}
        target = {"kind": text(manifest, "kind"), **names}
        yield {"patch": dump([manifest]).decode(), "target": target}

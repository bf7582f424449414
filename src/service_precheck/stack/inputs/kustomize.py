"""Render layers with kustomize, in a temporary folder."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from enum import Enum, IntEnum
from itertools import chain
from pathlib import PurePath

from service_precheck.core.errors import Mistake, OperatorError
from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.base import OWN_SCHEMA, PATCH_NAME
from service_precheck.stack.model.objects.workload_kinds import workload_kind
from service_precheck.system import programs

from .boundary import scratch
from .documents import InvalidYaml, dump, listed, load
from .gaps import BrokenFile, Gap, Gaps, Unseen
from .layers import GENERATORS, Layer
from .manifests import Content

LIMITS = programs.Limits(120, memory_bytes=1024 * programs.MIB, output_bytes=64 * programs.MIB)
DOWNLOAD_SECONDS = 300
# Carries an object's file and line. With this prefix, it survives a patch of all annotations.
_SOURCE = "internal.config.kubernetes.io/precheck-source"
# The end of a generated name.
_HASH = re.compile(r"-[24-9bcdfghkmt]{10}$")
# Some builds of kubectl ask the current cluster for its version before any command.
_ENVIRONMENT = {"KUBECONFIG": os.devnull, "GIT_TERMINAL_PROMPT": "0"}
# kustomize 4 copies variables into ConfigMaps. So it gets only those with which a version manager
# starts it, and for downloads those of git.
_INHERITED = re.compile(r"PATH|HOME|SYSTEMROOT|XDG_\w+|(AQUA|ASDF|MISE)_\w*(DIR|CONFIG|VERSION)")
_FOR_DOWNLOADS = re.compile(r"(GIT|SSH|SSL_CERT)_\w+|\w+_(PROXY|proxy)|USERPROFILE")


class Fault(Enum):
    """Why a build fails. We never show kustomize's errors, because they quote whole Secrets."""

    ABSENT = "it refers to an object that it lacks"
    DUPLICATE = "it contains an object twice"
    UNKNOWN_FIELD = "a kustomization has an unknown field"
    OTHER = "kustomize rejects it"


_PHRASES = {
    Fault.ABSENT: "no matches for|no resource matches|nothing selected|cannot merge or replace",
    Fault.DUPLICATE: "already registered id|ID conflict",
    Fault.UNKNOWN_FIELD: "unknown field",
}


class Tolerance(IntEnum):
    """How much a build gives up, because it refers to objects that we have left out."""

    NONE = 0
    PATCHES = 1  # the patches of these objects
    VALUES = 2  # also replacements, and generators that merge


class Kustomize:
    """Renders each layer once. `namespace` is for objects that do not name one."""

    def __init__(self, namespace: str, *, may_download: bool) -> None:
        self._limits = replace(LIMITS, seconds=DOWNLOAD_SECONDS) if may_download else LIMITS
        self._environment = {
            name: value
            for name, value in os.environ.items()
            if _INHERITED.fullmatch(name) or (may_download and _FOR_DOWNLOADS.fullmatch(name))
        }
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
        content = Content([], layer.raw.paths, set(layer.raw.gaps))
        try:
            reason = self._fill(content, layer)
        except OSError as error:
            reason = str(error.strerror)
        except (programs.LimitExceeded, InvalidYaml) as error:
            reason = str(error)
        if reason:
            problem = f"the folder does not build: {reason}"
            remedy = "kustomize build or flux build shows the details"
            content.gaps.add(BrokenFile(layer.source, 1, problem, remedy))
        return content

    def _fill(self, content: Content, layer: Layer) -> str:
        """Add a layer's objects. Return why the build fails, or "" if the user is not to blame."""
        gaps, fault = layer.raw.gaps, Fault.OTHER
        for tolerance in list(Tolerance) if gaps else [Tolerance.NONE]:
            done = self._build(layer, tolerance)
            if done.status == 0:
                content.objects = list(self._objects(done.output, layer))
                if tolerance is Tolerance.VALUES:
                    content.gaps.add(Gap(Unseen.UNBUILT, layer.source))
                return ""
            faults = (key for key, phrase in _PHRASES.items() if re.search(phrase, done.errors))
            fault = next(faults, Fault.OTHER)
        if not _is_our_fault(fault, layer):
            return fault.value
        content.gaps.add(Gap(Unseen.UNBUILT, layer.source))
        return ""

    def _build(self, layer: Layer, tolerance: Tolerance) -> programs.Completed:
        command = _command(layer)
        with scratch(_files(layer, PurePath("top"), tolerance, layer.raw.gaps)) as folder:
            # kustomize clones into TMPDIR, and cannot clean up if we kill it.
            environment = self._environment | _ENVIRONMENT | {"TMPDIR": str(folder)}
            return programs.run([*command, str(folder / "top")], environment, self._limits)

    def _objects(self, output: str, layer: Layer) -> Iterator[Document]:
        sources = {resource.source for resource in layer.raw.objects}
        has_own_schema = _has_own_schema(layer)
        for manifest, line in load(output):
            source = str(part(manifest, "metadata", "annotations").pop(_SOURCE, ""))
            if source and source not in sources:
                raise InvalidYaml(f"it sets the reserved annotation {_SOURCE}", line)
            name = text(manifest, "metadata", "name")
            if workload_kind(Document(manifest).reference):
                known = _without_affixes(name, layer)
                if has_own_schema:
                    manifest = with_metadata(manifest, "annotations", {OWN_SCHEMA: "true"})
            else:
                known = name if source else _HASH.sub("", name)
            if known != name:
                manifest = with_metadata(manifest, "annotations", {PATCH_NAME: known})
            yield Document(manifest, self._namespace, source or f"{layer.source}:1")


def _is_our_fault(fault: Fault, layer: Layer) -> bool:
    """Return True if even the most tolerant build may fail only because our copy differs."""
    if layer.lacks_changes:
        # A later patch may need a field or a name from the one that we have left out.
        return fault is not Fault.UNKNOWN_FIELD
    if fault is Fault.DUPLICATE:
        return layer.may_list_too_much
    return fault is Fault.ABSENT and _has_strict_plugins(layer, layer.raw.gaps)


def _has_strict_plugins(layer: Layer, outer: Gaps) -> bool:
    """Return True if a built-in plugin may need an object that we have left out."""
    gaps = _gaps_in_reach(layer, outer)
    if not gaps:
        return False
    if layer.fields.keys() & {"generators", "transformers"}:
        return True
    children = (child for children in layer.children.values() for child in children)
    return any(isinstance(child, Layer) and _has_strict_plugins(child, gaps) for child in children)


def _has_own_schema(layer: Layer) -> bool:
    """Return True if a layer or one of its children replaces kustomize's built-in schema."""
    if "openapi" in layer.fields:
        return True
    children = chain(*layer.children.values())
    return any(isinstance(child, Layer) and _has_own_schema(child) for child in children)


def _gaps_in_reach(layer: Layer, outer: Gaps) -> Gaps:
    """Return the gaps that a layer's patches may refer to, given those of the layer around it."""
    return outer if layer.is_component else layer.raw.gaps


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
        if path := programs.find(program):
            return path, verb
    problem = "cannot render a kustomization without kustomize or kubectl"
    advice = "install one of them, and put it on the PATH"
    raise OperatorError((Mistake("", problem, advice, layer.source),))


def _files(
    layer: Layer, folder: PurePath, tolerance: Tolerance, outer: Gaps
) -> Iterator[tuple[PurePath, bytes]]:
    gaps = _gaps_in_reach(layer, outer)
    # kustomize rejects an empty kustomization, unless it has a name.
    fields = {"metadata": {"name": "layer"}} | _tolerant(layer, tolerance, gaps)
    for field, children in layer.children.items():
        names = []
        for index, child in enumerate(children):
            name = child if isinstance(child, str) else f"{field}{index}"
            if isinstance(child, Layer):
                yield from _files(child, folder / name, tolerance, gaps)
            elif isinstance(child, Content):
                manifests = (
                    with_metadata(resource.manifest, "annotations", {_SOURCE: resource.source})
                    for resource in child.objects
                )
                yield folder / name, dump(manifests)
            names.append(name)
        fields[field] = names
    for name, data in (layer.files | {"kustomization.yaml": dump([fields])}).items():
        yield folder / name, data


def _tolerant(layer: Layer, tolerance: Tolerance, gaps: Gaps) -> Json:
    """Return a layer's fields, changed so that kustomize accepts the absence of objects."""
    fields = dict(layer.fields)
    if not gaps:
        return fields
    if tolerance >= Tolerance.PATCHES:
        merges = listed(fields.pop("patchesstrategicmerge", None))
        patches: list[Json] = [*({"path": name} for name in merges), *parts(fields, "patches")]
        fields["patches"] = [new for patch in patches for new in _targeted(patch, layer, gaps)]
    if tolerance >= Tolerance.VALUES:
        fields |= {"replacements": [], "vars": []}
        for name in GENERATORS:
            fields[name] = [g for g in parts(fields, name) if text(g, "behavior") in ("", "create")]
    return fields


def _targeted(patch: Json, layer: Layer, gaps: Gaps) -> Iterator[Json]:
    """Yield the same patch with a `target`, which may match nothing."""
    file = layer.files.get(text(patch, "path"), b"")
    source = text(patch, "patch") or file.decode(errors="replace")
    if "target" in patch or not source:
        yield patch
        return
    lacks_only_secrets = all(isinstance(gap, Gap) and gap.kind is Unseen.ABSENT for gap in gaps)
    for manifest, _ in load(source):
        if lacks_only_secrets and text(manifest, "kind") != "Secret":
            yield {"patch": dump([manifest]).decode()}
            continue
        names = {key: re.escape(text(manifest, "metadata", key)) for key in ("name", "namespace")}
        target = {"kind": text(manifest, "kind"), **names}
        yield {"patch": dump([manifest]).decode(), "target": target}

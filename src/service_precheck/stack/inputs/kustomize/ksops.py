"""Take the place of the plugin KSOPS, without decrypting anything.

It outputs the objects in its `files`, whose names and keys are readable anyway.
See https://github.com/viaduct-ai/kustomize-sops.
"""

from __future__ import annotations

from contextlib import suppress

from service_precheck.kubernetes.objects import Json, text
from service_precheck.stack.inputs.documents import listed
from service_precheck.stack.inputs.skipped_inputs import SkippedInput, SkipReason
from service_precheck.stack.model.api.documents import Document

from .layer import Layer, LeftOut
from .paths import PathFinder

_BEHAVIOR = "kustomize.config.k8s.io/behavior"


def is_ksops(plugin: Json) -> bool:
    """Return True for a configuration of KSOPS."""
    return (plugin.get("apiVersion"), plugin.get("kind")) == ("viaduct.ai/v1", "ksops")


def add_encrypted_files(plugin: Json, layer: Layer, paths: PathFinder) -> None:
    """Add the plugin's files to a layer's resources. Record its other output as skipped."""
    if plugin.get("secretFrom"):
        layer.raw.skipped_inputs.add(SkippedInput(SkipReason.PLUGIN, layer.source, "secretFrom"))
    for entry in listed(plugin.get("files")):
        with suppress(LeftOut):
            _add_file(str(entry), layer, paths)


def _add_file(entry: str, layer: Layer, paths: PathFinder) -> None:
    path = paths.find(layer, entry, is_secret=True)
    if isinstance(path, str):
        raise layer.leave_out(SkipReason.PLUGIN, entry)
    content = paths.files.read(path, is_manifest=True)
    if not all(map(_is_plain_resource, content.documents)):
        raise layer.leave_out(SkipReason.PLUGIN, entry)
    layer.children["resources"].append(content)
    layer.include(content)


def _is_plain_resource(document: Document) -> bool:
    """Return False for an object that changes another one, or may have an encrypted spec."""
    behavior = text(document.manifest, "metadata", "annotations", _BEHAVIOR)
    return document.kind in ("ConfigMap", "Secret") and behavior in ("", "create")

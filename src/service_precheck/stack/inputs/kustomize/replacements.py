"""Keep kustomize from copying the value of a Secret to a field that a message may quote.

A replacement or a var that reads such a value gets another source: an annotation of the same
object, which contains a variable that the model treats as unknown.
"""

from __future__ import annotations

import json
import re

from service_precheck.kubernetes.objects import Json, part, text
from service_precheck.stack.inputs.documents import lowered
from service_precheck.stack.model.api.unknown import MARK

_ANNOTATION = "precheck-mask"
_MASK_PATH = f"metadata.annotations.{_ANNOTATION}"
_VALUES = re.compile(r"\W*(data|stringData)\b")
_METADATA = {"name": "any", "annotations": {_ANNOTATION: MARK}}
# Adds the annotation. A source that names no kind may also be a ConfigMap.
MASK_PATCH: Json = {
    "target": {"kind": "Secret|ConfigMap"},
    "patch": json.dumps({"apiVersion": "v1", "kind": "Secret", "metadata": _METADATA}),
}


def masked(item: object) -> Json | None:
    """Return an item of `replacements` or `vars` with the mask, or None if it reads no Secret."""
    fields = lowered(part(item))
    source = lowered(part(fields, "source"))
    if _is_secret(source, source):
        # The options would select a part of the value.
        return fields | {"source": source | {"fieldpath": _MASK_PATH, "options": None}}
    if _is_secret(lowered(part(fields, "objref")), lowered(part(fields, "fieldref"))):
        return fields | {"fieldref": {"fieldpath": _MASK_PATH}}
    return None


def _is_secret(owner: Json, field: Json) -> bool:
    return text(owner, "kind") in ("Secret", "") and bool(_VALUES.match(text(field, "fieldpath")))

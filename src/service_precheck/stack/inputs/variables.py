"""Replace Flux's variables, such as `${DB_HOST:=db}`. An unknown one stays as it is.

See https://fluxcd.io/flux/components/kustomize/kustomizations/#post-build-variable-substitution.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.model.objects import Object, Reference

from .manifests import without_ciphertext

_VARIABLE = re.compile(r"\$(\$)|\$\{(\w+)(?::?[-=]([^${}]*))?\}")
_SWITCH = "kustomize.toolkit.fluxcd.io/substitute"
_NUMBERS = ("containerPort", "number", "port", "replicas", "targetPort")


class Variables:
    """The variables of a Kustomization. `is_complete` is False if one of their objects is absent.

    Values from Secrets count as unknown, because a message may quote the field that gets them.
    """

    def __init__(self, release: Object, objects: Mapping[Reference, Object]) -> None:
        self._settings = part(release.manifest, "spec", "postBuild")
        self._values: Json = {}
        self.is_complete = True
        for item in parts(self._settings, "substituteFrom"):
            found = objects.get(Reference.of(item, release.namespace, text(item, "name")))
            if found is None:
                self.is_complete = False
                continue
            manifest = without_ciphertext(found).manifest
            values = part(manifest, "data") | part(manifest, "stringData")
            self._values |= dict.fromkeys(values) if found.kind == "Secret" else values
        self._values |= part(self._settings, "substitute")

    def substitute(self, manifest: Json) -> Json:
        """Return a manifest with the values of the variables."""
        switches = (text(manifest, "metadata", name, _SWITCH) for name in ("annotations", "labels"))
        return (
            manifest if not self._settings or "disabled" in switches else part(self._in(manifest))
        )

    def _in(self, value: object, field: str = "") -> object:
        if isinstance(value, dict):
            return {name: self._in(item, name) for name, item in value.items()}
        if isinstance(value, list):
            return [self._in(item) for item in value]
        if not isinstance(value, str) or "$" not in value:
            return value
        value = _VARIABLE.sub(self._value, value)
        return int(value) if field in _NUMBERS and re.fullmatch(r"\d{1,9}", value) else value

    def _value(self, match: re.Match[str]) -> str:
        dollar, name, default = match.groups()
        value = dollar or self._values.get(name, default if self.is_complete else None)
        return match[0] if value is None else str(value) or default or ""

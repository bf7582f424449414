"""Collect the values of a HelmRelease.

See https://fluxcd.io/flux/components/helm/helmreleases/#values.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.inputs.helm.masks import CIPHERTEXT
from service_precheck.stack.inputs.helm.requests import Parameter, SecretValues, Values
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.api.unknown import HELM_MARK, to_helm
from service_precheck.stack.model.objects.configs import Config, ConfigMap, Secret

_SPECIAL = re.compile(r"[\\,]|^\{")
_QUOTED = re.compile(r"(['\"])(.*)\1", re.DOTALL)


class ReleaseValues:
    """The `values` and `parameters` of a release. It `lacks_values` if a whole file is unknown."""

    def __init__(self, release: Document, configs: Mapping[Reference, Config]) -> None:
        self.values: list[Values] = []
        self.parameters: list[Parameter] = []
        self.lacks_values = False
        for item in parts(release.manifest, "spec", "valuesFrom"):
            wanted = Reference.of("v1", text(item, "kind"), release.namespace, text(item, "name"))
            if wanted in configs or not item.get("optional"):
                self._add(item, configs.get(wanted))
        self.values.append(part(release.manifest, "spec", "values"))

    def _add(self, item: Json, config: Config | None) -> None:
        value = _value_in(config, text(item, "valuesKey") or "values.yaml")
        is_secret = isinstance(config, Secret)
        if path := text(item, "targetPath"):
            is_string = bool(item.get("literal"))
            if is_string:
                value = _SPECIAL.sub(r"\\\g<0>", value)
            elif quoted := _QUOTED.fullmatch(value):
                value, is_string = quoted[2], True
            self.parameters.append(Parameter(path, value, is_string, is_secret))
        elif value == HELM_MARK:
            self.lacks_values = True
        else:
            self.values.append(SecretValues(value) if is_secret else value)
            # An encrypted switch, such as `enabled`, may turn any part of the chart on or off.
            if any(found.endswith("type:bool]") for found in CIPHERTEXT.findall(value)):
                self.lacks_values = True


def _value_in(config: Config | None, key: str) -> str:
    """Return the text of a key, with a mask for all that is absent or unknown."""
    value = None
    if isinstance(config, Secret):
        value = config.reveal().get(key)
    elif isinstance(config, ConfigMap):
        value = config.values.get(key)
    if value is None or CIPHERTEXT.fullmatch(value):
        return HELM_MARK
    return to_helm(value)

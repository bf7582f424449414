"""Keep secret values away from charts, which can print them anywhere and in any encoding.

Helm gets a mark instead, which the model treats as unknown.
"""

from __future__ import annotations

import re

from service_precheck.kubernetes.objects import Json, part
from service_precheck.stack.model.api.unknown import HELM_MARK, from_helm
from service_precheck.stack.model.containers.secrets import SecretValue
from service_precheck.stack.model.objects.configs import decoded_value
from service_precheck.stack.model.objects.stack import Stack

_DOTTED_HOST = re.compile(r"(?<![\w-])[\w-]++\.[\w.-]+")
CIPHERTEXT = re.compile(r"ENC\[AES256_GCM,[^][]*+\]")


def masked(value: object, key: str = "") -> object:
    """Return the values from a Secret with only their keys, booleans and Services."""
    if isinstance(value, dict):
        return {name: masked(item, name) for name, item in value.items()}
    if isinstance(value, list):
        return [masked(item, key) for item in value]
    if isinstance(value, bool) or value in (None, "", "true", "false"):
        return value
    written = str(value)
    address = SecretValue(written, "").address(key, "", Stack([]))
    address = _DOTTED_HOST.sub(
        lambda host: host[0] if ".svc." in f"{host[0]}." else HELM_MARK, address
    )
    if address == written:
        return value
    if "://" in address:
        return _masked_url(written.strip(), address)
    return address or HELM_MARK


def _masked_url(url: str, address: str) -> str:
    scheme, _, servers = address.partition("://")
    credentials = f"{HELM_MARK}:{HELM_MARK}@" if "@" in url else ""
    path = "" if url.endswith(servers) else f"/{HELM_MARK}"
    # A parameter may demand TLS, so the planner must see that there are some.
    query = f"?{HELM_MARK}" if re.search("[?;]", url) else ""
    return f"{scheme}://{credentials}{servers}{path}{query}"


def with_unknown_values(manifest: Json) -> Json:
    """Return a rendered object with the model's marks in the place of Helm's."""
    if manifest.get("kind") == "Secret":
        manifest = _with_decoded_marks(manifest)
    text = str(manifest)
    return manifest if from_helm(text) == text else part(_with_marks(manifest))


def _with_decoded_marks(secret: Json) -> Json:
    data, string_data = dict(part(secret, "data")), dict(part(secret, "stringData"))
    values = {key: decoded_value(str(value)) or value for key, value in data.items()}
    for key, value in (values | string_data).items():
        if isinstance(value, str) and from_helm(value) != value:
            data.pop(key, None)
            string_data[key] = value
    return secret | {"data": data, "stringData": string_data}


def _with_marks(value: object) -> object:
    if isinstance(value, dict):
        return {name: _with_marks(item) for name, item in value.items()}
    if isinstance(value, list):
        return list(map(_with_marks, value))
    if isinstance(value, str):
        return from_helm(value)
    return value

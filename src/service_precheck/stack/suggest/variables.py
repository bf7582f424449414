"""The variables of a container, and how a gate can share them."""

from __future__ import annotations

from dataclasses import dataclass, field
from hashlib import sha256

from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.model.containers import environment, mounted
from service_precheck.stack.model.objects import Stack, Workload, once_per_stack
from service_precheck.stack.model.secrets import SecretValue


@dataclass(frozen=True)
class Variable:
    """A variable. For `NAME_FILE`, the `value` is the content of the file at `path`.

    value: for comparisons only. If it `is_hidden`, a hash of its source replaces it.
    source: the `valueFrom` that provides the same value. It is empty for a literal.
    """

    value: str = field(repr=False)
    source: Json
    path: str = ""
    is_hidden: bool = False


@once_per_stack
def variables_of(container: Json, workload: Workload, stack: Stack) -> dict[str, Variable]:
    """Return the variables of a container that are certain to have a value."""
    values, files = environment(container, workload, stack), mounted(container, workload, stack)
    found = {}
    for name, source in _sources(container, workload, stack).items():
        value, path = values.get(name), ""
        if name.endswith("_FILE") and isinstance(value, str):
            path = value
            value = files.get(path)
        key = part(source, "secretKeyRef")
        if is_hidden := _is_hidden(key, workload, stack):
            place = workload.namespace, text(key, "name"), text(key, "key")
            value = sha256(ascii(place).encode()).hexdigest()
        if value and revealed(value):
            found[name] = Variable(revealed(value), source, path, is_hidden)
    return found


def revealed(value: str | SecretValue) -> str:
    """Return the text of a variable or a file."""
    return value if isinstance(value, str) else value.reveal()


def _sources(container: Json, workload: Workload, stack: Stack) -> dict[str, Json]:
    found: dict[str, Json] = {}
    for source in parts(container, "envFrom"):
        kind = "secret" if "secretRef" in source else "configMap"
        name = text(source, f"{kind}Ref", "name")
        for key in map(str, _data(kind.lower(), name, workload, stack)):
            found[text(source, "prefix") + key] = {f"{kind}KeyRef": {"name": name, "key": key}}
    return found | {text(item, "name"): part(item, "valueFrom") for item in parts(container, "env")}


def _is_hidden(key: Json, workload: Workload, stack: Stack) -> bool:
    """Return True if a pod requires a key of a Secret that is encrypted, or not in the input."""
    data = _data("secret", text(key, "name"), workload, stack)
    return bool(key) and not key.get("optional") and data.get(text(key, "key")) is None


def _data(kind: str, name: str, workload: Workload, stack: Stack) -> Json:
    found = stack.named(kind, workload.namespace, name)
    return part(found.manifest, "data") | part(found.manifest, "stringData") if found else {}

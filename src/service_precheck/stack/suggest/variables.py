"""The variables and files of a container, and how a gate can share them."""

from __future__ import annotations

import stat
from collections.abc import Iterator
from dataclasses import dataclass, field
from hashlib import sha256

from service_precheck.kubernetes.objects import Json, part, parts, text, values_at
from service_precheck.stack.model.containers import (
    Source,
    containers,
    environment,
    mounted,
    sources,
)
from service_precheck.stack.model.objects import Stack, Workload, once_per_stack
from service_precheck.stack.model.secrets import SecretValue

_MODES = ("*.defaultMode", "*.items.*.mode", "*.sources.*.*.items.*.mode")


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
        if hidden := next(_hidden(source, workload, stack), None):
            value = sha256(
                ascii((workload.namespace, hidden.name, hidden.key)).encode()
            ).hexdigest()
        if value and revealed(value):
            found[name] = Variable(revealed(value), source, path, bool(hidden))
    return found


@once_per_stack
def settings_of(container: Json, workload: Workload, stack: Stack) -> dict[str, str | None]:
    """Return all variables whose names are known. A value is None if the input hides it."""
    found: dict[str, str | None] = {}
    for entry in parts(container, "envFrom"):
        for source in sources(entry):
            data = source.data(workload, stack)
            for key in keys_of(source, workload, stack) or ():
                found[text(entry, "prefix") + key] = _visible(data.get(key))
    values = environment(container, workload, stack)
    for item in parts(container, "env"):
        name = text(item, "name")
        found[name] = _visible(values.get(name, None if "valueFrom" in item else ""))
    return found


def _visible(value: str | SecretValue | None) -> str | None:
    if isinstance(value, SecretValue):
        return value.reveal() or None
    return value


def keys_of(source: Source, workload: Workload, stack: Stack) -> list[str] | None:
    """Return all keys that a Secret or a ConfigMap may have, or None if they are unknown."""
    if data := source.data(workload, stack):
        return list(data)
    if source.kind == "secret":
        return _generated_keys(stack).get((workload.namespace, source.name))
    return [] if source.resource(workload, stack) else None


@once_per_stack
def _generated_keys(stack: Stack) -> dict[tuple[str, str], list[str]]:
    """Return the keys of the Secrets that operators create, by namespace and name."""
    found = {}
    for resource in stack.objects:
        spec = part(resource.manifest, "spec")
        if resource.kind == "SealedSecret":
            keys = [*part(spec, "encryptedData"), *part(spec, "template", "data")]
            found[resource.namespace, resource.name] = list(map(str, keys))
        elif resource.kind == "ExternalSecret" and (keys := _external_keys(spec)):
            found[resource.namespace, text(spec, "target", "name") or resource.name] = keys
    return found


def _external_keys(spec: Json) -> list[str]:
    """Return the keys that an ExternalSecret writes, or none if its Secret may have others."""
    template = part(spec, "target", "template")
    keys = list(map(str, part(template, "data")))
    if template.get("templateFrom") or text(spec, "target", "creationPolicy") == "Merge":
        return []
    if keys and text(template, "mergePolicy") != "Merge":
        return keys
    if spec.get("dataFrom"):
        return []
    return keys + [text(item, "secretKey") for item in parts(spec, "data")]


def mount_for(path: str, container: Json, workload: Workload) -> Json:
    """Return the mount that gives a gate a container's file, or {} if there is none.

    The gate runs as its own user, and before any container that could fill a volume.
    """
    mount = _mount_at(path, container)
    # One gate serves all containers, so each path can have only one source.
    if any(_mount_at(path, other) not in ({}, mount) for other, _ in containers(workload)):
        return {}
    volumes = {text(volume, "name"): volume for volume in parts(workload.pod, "volumes")}
    volume = volumes.get(text(mount, "name"), {})
    modes = [mode for place in _MODES for mode in values_at(volume, place) if mode is not None]
    is_readable = all(isinstance(mode, int) and mode & stat.S_IROTH for mode in modes)
    return mount if any(sources(volume)) and is_readable and "subPathExpr" not in mount else {}


def _mount_at(path: str, container: Json) -> Json:
    """Return the innermost mount that contains a path, as a read-only one, or {}."""
    mounts = [
        mount | {"readOnly": True}
        for mount in parts(container, "volumeMounts")
        if f"{path}/".startswith(text(mount, "mountPath").rstrip("/") + "/")
    ]
    return max(mounts, key=lambda mount: len(text(mount, "mountPath")), default={})


def revealed(value: str | SecretValue) -> str:
    """Return the text of a variable or a file."""
    return value if isinstance(value, str) else value.reveal()


def _sources(container: Json, workload: Workload, stack: Stack) -> dict[str, Json]:
    found: dict[str, Json] = {}
    for entry in parts(container, "envFrom"):
        for source in sources(entry):
            for key in source.data(workload, stack):
                reference = {"name": source.name, "key": key}
                found[text(entry, "prefix") + key] = {f"{source.kind}KeyRef": reference}
    return found | {text(item, "name"): part(item, "valueFrom") for item in parts(container, "env")}


def _hidden(value_from: Json, workload: Workload, stack: Stack) -> Iterator[Source]:
    """Yield a required key of a Secret that is encrypted, or not in the input."""
    for source in sources(value_from):
        secret = source.resource(workload, stack)
        data = part(secret.manifest, "data") | part(secret.manifest, "stringData") if secret else {}
        if source.kind == "secret" and not source.is_optional and data.get(source.key) is None:
            yield source

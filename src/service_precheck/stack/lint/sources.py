"""Find the ConfigMaps, Secrets and keys that a waiting container needs, but the manifests lack."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import product

from service_precheck.core.errors import similar
from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.model.creators import has_creator
from service_precheck.stack.model.objects import Object, Stack, Workload
from service_precheck.stack.model.spelling import is_typo, lookalikes
from service_precheck.stack.model.waits import Gate, Where, containers, gate, is_gate
from service_precheck.targets.grammar import TARGETS_VARIABLE

from .findings import Finding, Level, Rule, missing

_KINDS = {"configMap": "ConfigMap", "secret": "Secret"}


@dataclass(frozen=True)
class Source:
    """A ConfigMap or a Secret that a container needs. `key` is "" for all of its keys."""

    kind: str
    name: str
    key: str
    has_targets: bool


def check_sources(workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield a finding for each source of a gate or an init container that seems to be absent."""
    for container, where in containers(workload):
        found = gate(container, workload, stack) if is_gate(container) else None
        if not found and where is not Where.INIT:
            continue
        sources = list(_of_variables(container, found))
        paths = found and found.options.get("from")
        for path in paths if isinstance(paths, tuple) else ():
            sources += _of_file(path, container, workload)
        for source in sources:
            action = f"needs a {source.kind} for the container {text(container, 'name')}"
            if resource := stack.named(source.kind.lower(), workload.namespace, source.name):
                yield from _no_key(source, resource, workload, action)
            else:
                yield from _no_object(source, workload, action, stack)


def _no_object(source: Source, workload: Workload, action: str, stack: Stack) -> Iterator[Finding]:
    kind, name = source.kind.lower(), source.name
    if "$" in name or has_creator(kind, workload.namespace, [name], stack):
        return
    others = [other.name for other in lookalikes(kind, workload.namespace, name, stack)]
    near = similar(name, others) or [other for other in others if f"-{name}-" in f"-{other}-"]
    # People often create Secrets by hand, so the absence of most sources is normal.
    if source.has_targets or any(is_typo(name, other) for other in near):
        yield missing(workload, action, f"{source.kind} {name}", near, is_sure=False)


def _no_key(source: Source, resource: Object, workload: Workload, action: str) -> Iterator[Finding]:
    fields = ("data", "stringData", "binaryData")
    keys = [str(key) for field in fields for key in part(resource.manifest, field)]
    # A controller or a job may fill an empty object, or add keys.
    if source.key and source.key not in keys and (keys or source.has_targets):
        near = similar(source.key, keys)
        problem = f"it {action}, but {resource} has no key {source.key}"
        remedy = f"did you mean {' or '.join(near)}?" if near else "add this key"
        level = Level.of(is_sure=source.has_targets and bool(keys))
        yield Finding(level, Rule.MISSING, workload, problem, remedy, f"{resource} {source.key}")


def _of_variables(container: Json, found: Gate | None) -> Iterator[Source]:
    unknown = found.unknown if found else ()
    is_empty = found is not None and not found.targets and not unknown
    for entry, field in product((*parts(container, "env"), *parts(container, "envFrom")), _KINDS):
        source = part(entry, "valueFrom", f"{field}KeyRef") or part(entry, f"{field}Ref")
        if source and not source.get("optional"):
            name = text(entry, "name")
            has_list = name == TARGETS_VARIABLE if name else is_empty
            has_part = field == "configMap" and (name in unknown if name else bool(unknown))
            yield Source(
                _KINDS[field], text(source, "name"), text(source, "key"), has_list or has_part
            )


def _of_file(path: str, container: Json, workload: Workload) -> Iterator[Source]:
    """Yield the source of the file after `--from`, if the innermost volume has one."""
    mounts = {
        path.removeprefix(folder).lstrip("/"): mount
        for mount in parts(container, "volumeMounts")
        if f"{path}/".startswith(f"{(folder := text(mount, 'mountPath').rstrip('/'))}/")
    }
    if not mounts or "$" in path:
        return
    inner = min(mounts, key=len)
    file = posixpath.join(text(mounts[inner], "subPath"), inner).rstrip("/")
    volumes = {text(volume, "name"): volume for volume in parts(workload.pod, "volumes")}
    for field, kind in _KINDS.items():
        if source := part(volumes.get(text(mounts[inner], "name")), field):
            keys = {text(item, "path"): text(item, "key") for item in parts(source, "items")}
            name = text(source, "name") or text(source, "secretName")
            yield Source(kind, name, keys.get(file, file), has_targets=True)

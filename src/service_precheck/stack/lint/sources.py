"""Find the ConfigMaps, Secrets and keys that a waiting container needs, but the manifests lack."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator
from dataclasses import replace

from service_precheck.core.errors import similar
from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.model.containers import Source, Where, containers, sources
from service_precheck.stack.model.creators import has_creator
from service_precheck.stack.model.gates import Gate, gate, is_gate
from service_precheck.stack.model.objects import Stack, Workload
from service_precheck.stack.model.spelling import is_typo, lookalikes
from service_precheck.targets.parsing.grammar import TARGETS_VARIABLE

from .findings import Finding, Level, Rule, missing

_KINDS = {"configMap": "ConfigMap", "secret": "Secret"}


def check_sources(workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield a finding for each source of a gate or an init container that seems to be absent."""
    for container, where in containers(workload):
        found = gate(container, workload, stack) if is_gate(container) else None
        if not found and where is not Where.INIT:
            continue
        needed = list(_of_variables(container, found))
        for path in found.paths if found else ():
            needed += ((source, True) for source in _of_file(path, container, workload))
        for source, has_targets in needed:
            action = f"needs a {_KINDS[source.kind]} for the container {text(container, 'name')}"
            yield from _absent(source, workload, action, stack, has_targets=has_targets)


def _absent(
    source: Source, workload: Workload, action: str, stack: Stack, *, has_targets: bool
) -> Iterator[Finding]:
    kind, name, key = source.kind.lower(), source.name, source.key
    if resource := source.resource(workload, stack):
        fields = ("data", "stringData", "binaryData")
        keys = [str(known) for field in fields for known in part(resource.manifest, field)]
        # A controller or a job may fill an empty object, or add keys.
        if key and key not in keys and (keys or has_targets):
            near = similar(key, keys)
            problem = f"it {action}, but {resource} has no key {key}"
            remedy = f"did you mean {' or '.join(near)}?" if near else "add this key"
            level = Level.of(is_sure=has_targets and bool(keys))
            yield Finding(level, Rule.MISSING, workload, problem, remedy, f"{resource} {key}")
    elif "$" not in name and not has_creator(kind, workload.namespace, [name], stack):
        others = [other.name for other in lookalikes(kind, workload.namespace, name, stack)]
        near = similar(name, others) or [other for other in others if f"-{name}-" in f"-{other}-"]
        # People often create Secrets by hand, so the absence of most sources is normal.
        if has_targets or any(is_typo(name, other) for other in near):
            yield missing(workload, action, f"{_KINDS[source.kind]} {name}", near, is_sure=False)


def _of_variables(container: Json, found: Gate | None) -> Iterator[tuple[Source, bool]]:
    """Yield each required source of variables, with True if it provides a part of the targets."""
    unknown = found.unknown if found else ()
    is_empty = found is not None and not found.targets and not unknown
    for entry in (*parts(container, "env"), *parts(container, "envFrom")):
        name = text(entry, "name")
        has_list = name == TARGETS_VARIABLE if name else is_empty
        has_part = name in unknown if name else bool(unknown)
        for source in sources(entry):
            if not source.is_optional:
                yield source, has_list or (has_part and source.kind != "secret")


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
    for volume in parts(workload.pod, "volumes"):
        if text(volume, "name") == text(mounts[inner], "name") and "projected" not in volume:
            for source in sources(volume):
                yield replace(source, key=source.paths.get(file, file))

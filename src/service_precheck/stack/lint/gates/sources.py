"""Find the ConfigMaps, Secrets and keys that a waiting container needs, but the manifests lack."""

import posixpath
from collections.abc import Iterator
from dataclasses import replace

from service_precheck.core.errors import is_typo, similar
from service_precheck.stack.lint.findings import Finding, Level, Rule, either, missing
from service_precheck.stack.model.api.sources import EnvFrom, EnvVar, Source, SourceKind
from service_precheck.stack.model.containers.gates import GateCall, gate, is_gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.names.spelling import lookalikes
from service_precheck.stack.model.objects.configs import Config
from service_precheck.stack.model.objects.workloads import Where
from service_precheck.stack.model.producers.creators import has_creator
from service_precheck.targets.lines import TARGETS_VARIABLE


def check_sources(container: ResolvedContainer) -> Iterator[Finding]:
    """Yield a finding for each source of a gate or an init container that seems to be absent.

    In other containers, check only the keys of the Secrets that CloudNativePG creates.
    """
    call = gate(container) if is_gate(container.spec) else None
    for source, has_targets in _required_sources(container, call):
        config = container.config(source)
        is_expected = config is not None and config.expected_from is not None
        if not (call or container.where is Where.INIT or is_expected):
            continue
        if config is None:
            yield from _missing_object(source, container, call, has_targets=has_targets)
        else:
            yield from _missing_key(source, config, container, has_targets=has_targets)


def _missing_key(
    source: Source, config: Config, container: ResolvedContainer, *, has_targets: bool
) -> Iterator[Finding]:
    key = source.key
    if not key or key in config.keys or not config.is_complete:
        return
    # A controller or a job may fill an empty object, or add keys.
    if not config.keys and not has_targets:
        return
    level = Level.of(is_sure=has_targets and bool(config.keys))

    lack, remedy = f"{config} has no key {key}", "add this key"
    if config.expected_from:
        lack = f"{config.expected_from} creates {config} without the key {key}"
        remedy = f"use one of {', '.join(sorted(config.keys))}"
    if near := similar(key, config.keys):
        remedy = f"did you mean {either(near)}?"
    problem = f"it {_action(source, container)}, but {lack}"
    yield Finding(level, Rule.MISSING, container.workload, problem, remedy, f"{config} {key}")


def _action(source: Source, container: ResolvedContainer) -> str:
    return f"needs a {source.kind} for the container {container.name}"


def _missing_object(
    source: Source, container: ResolvedContainer, call: GateCall | None, *, has_targets: bool
) -> Iterator[Finding]:
    workload, stack = container.workload, container.stack
    kind, name = source.kind, source.name
    if workload.is_live and kind is SourceKind.SECRET:
        # We never request the Secrets of a cluster.
        return
    if "$" in name or has_creator(kind.lower(), workload.namespace, [name], stack):
        return
    others = [other.name for other in lookalikes(kind.lower(), workload.namespace, name, stack)]
    near = similar(name, others)
    if not near:
        near = [other for other in others if f"-{name}-" in f"-{other}-"]
    # People often create Secrets by hand, so the absence of most sources is normal.
    has_only_auto = call is not None and call.auto is not None and not call.targets
    may_have_servers = has_only_auto and not source.key
    is_suspect = any(may_have_servers or is_typo(name, other) for other in near)
    if has_targets or is_suspect:
        yield missing(workload, _action(source, container), f"{kind} {name}", near, is_sure=False)


def _required_sources(
    container: ResolvedContainer, call: GateCall | None
) -> Iterator[tuple[Source, bool]]:
    """Yield each required source, with True if it provides a gate's targets, or a part of one."""
    entries: list[EnvVar | EnvFrom] = [*container.spec.env, *container.spec.env_from]
    for entry in entries:
        if entry.source and not entry.source.is_optional:
            yield entry.source, call is not None and _has_targets(entry, entry.source, call)
    for path in call.paths if call else ():
        for source in _sources_of_file(path, container):
            yield source, True


def _has_targets(entry: EnvVar | EnvFrom, source: Source, found: GateCall) -> bool:
    """Return True if an entry provides all targets, or a part of one that is not a secret."""
    is_public = source.kind is SourceKind.CONFIG_MAP
    if isinstance(entry, EnvFrom):
        return is_public if found.unknown else not (found.targets or found.auto)
    if entry.name == TARGETS_VARIABLE:
        return True
    return is_public and entry.name in found.unknown


def _sources_of_file(path: str, container: ResolvedContainer) -> Iterator[Source]:
    """Yield the source of the file after `--from`, if the innermost volume has only one."""
    mount = container.spec.mount_at(path)
    if mount is None or "$" in path:
        return
    rest = path.removeprefix(mount.folder).lstrip("/")
    volume = container.workload.pod.volume(mount.name)
    if volume.projected:
        return
    file = posixpath.join(mount.sub_path, rest).rstrip("/")
    for source in volume.sources:
        keys = {item.path: item.key for item in source.items}
        yield replace(source, key=keys.get(file, file))

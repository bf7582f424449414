"""Find the ConfigMaps, Secrets and keys that a waiting container needs, but the manifests lack."""

import posixpath
from collections.abc import Iterator
from dataclasses import dataclass, replace

from service_precheck.core.errors import is_typo, similar
from service_precheck.stack.lint.findings import Finding, Level, Rule, either, missing
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.sources import EnvFrom, EnvVar, Source, SourceKind
from service_precheck.stack.model.containers.gates import GateCall, gate, is_gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.names.spelling import lookalikes
from service_precheck.stack.model.objects.configs import Config
from service_precheck.stack.model.objects.workloads import Where
from service_precheck.stack.model.producers.creators import has_creator
from service_precheck.targets.lines import TARGETS_VARIABLE


@dataclass(frozen=True)
class _NeededSource:
    """A source of a container. It `has_targets` if it provides a gate's targets, or a part."""

    source: Source
    container: ResolvedContainer
    has_targets: bool

    @property
    def may_have_servers(self) -> bool:
        """True for the `envFrom` of a gate that has only `auto`."""
        if self.source.key or not is_gate(self.container.spec):
            return False
        call = gate(self.container)
        return call.auto is not None and not call.targets

    @property
    def action(self) -> str:
        return f"needs a {self.source.kind} for the container {self.container.name}"


def check_sources(container: ResolvedContainer) -> Iterator[Finding]:
    """Yield a finding for each source of a gate or an init container that seems to be absent.

    In other containers, check only the keys of the Secrets that CloudNativePG creates.
    """
    for needed in _needed_sources(container):
        config = container.config(needed.source)
        if config is None:
            yield from _missing_object(needed)
        else:
            yield from _missing_key(needed, config)


def _missing_key(needed: _NeededSource, config: Config) -> Iterator[Finding]:
    key = needed.source.key
    if not key or key in config.keys or not config.is_complete:
        return
    # A controller or a job may fill an empty object, or add keys.
    if config.keys:
        level = Level.of(is_sure=needed.has_targets)
    elif needed.has_targets:
        level = Level.WARNING
    else:
        return
    problem = f"it {needed.action}, but {config} has no key {key}"
    remedy = "add this key"
    if config.expected_from:
        problem = (
            f"it {needed.action}, but {config.expected_from} creates {config} without the key {key}"
        )
        remedy = f"use one of {', '.join(sorted(config.keys))}"
    if near := similar(key, config.keys):
        remedy = f"did you mean {either(near)}?"
    yield Finding(
        level, Rule.MISSING, needed.container.workload, problem, remedy, f"{config} {key}"
    )


def _missing_object(needed: _NeededSource) -> Iterator[Finding]:
    workload, stack = needed.container.workload, needed.container.stack
    kind, name = needed.source.kind, needed.source.name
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
    is_suspect = any(needed.may_have_servers or is_typo(name, other) for other in near)
    if needed.has_targets or is_suspect:
        yield missing(workload, needed.action, f"{kind} {name}", near, is_sure=False)


def _needed_sources(container: ResolvedContainer) -> Iterator[_NeededSource]:
    if is_gate(container.spec):
        found = gate(container)
        for entry, source in _required_variables(container.spec):
            yield _NeededSource(source, container, _has_targets(entry, source, found))
        for path in found.paths:
            for source in _sources_of_file(path, container):
                yield _NeededSource(source, container, has_targets=True)
    else:
        for _, source in _required_variables(container.spec):
            if container.where is Where.INIT or _is_expected(source, container):
                yield _NeededSource(source, container, has_targets=False)


def _is_expected(source: Source, container: ResolvedContainer) -> bool:
    config = container.config(source)
    return config is not None and config.expected_from is not None


def _required_variables(container: Container) -> Iterator[tuple[EnvVar | EnvFrom, Source]]:
    entries: list[EnvVar | EnvFrom] = [*container.env, *container.env_from]
    for entry in entries:
        if entry.source and not entry.source.is_optional:
            yield entry, entry.source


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

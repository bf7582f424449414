"""Find the targets of `auto`, as far as the manifests show a container's settings."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from service_precheck.discovery.formats import settings_in
from service_precheck.discovery.values import Skip
from service_precheck.stack.model.names.hosts import service_at
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.targets.auto import FILE
from service_precheck.targets.building.guessed import discover
from service_precheck.targets.groups import Group, GroupKind, Node, leaves
from service_precheck.targets.target import Target

from .resolved import ResolvedContainer

# Discovery cannot read this value, so it does not assume a default port in its place.
_UNKNOWN = "$(UNKNOWN)"


def guessed_targets(
    auto: Target, written: Sequence[Node], gate: ResolvedContainer, *, has_timeout: bool
) -> list[Node]:
    """Return the targets and groups that `auto` would add to the written ones."""
    settings: dict[str, str] = {}
    for path in auto[FILE]:
        with suppress(Skip):
            settings |= settings_in(gate.files.get(path, ""), path)
    # A variable overrides a file, even if the manifests do not show its value.
    settings |= dict.fromkeys(gate.environment, _UNKNOWN)
    settings |= gate.expanded()
    found = discover(settings, auto, written, gate.workload.pod_names, has_timeout=has_timeout)
    return [at_offered_port(node, gate.workload.namespace, gate.stack) for node in found.targets]


def at_offered_port(node: Node, namespace: str, stack: Stack) -> Node:
    """Reduce `any(db:5432, db:3306)` to the ports that the Service has, or else to the first."""
    if not isinstance(node, Group) or node.kind is not GroupKind.ANY:
        return node
    targets = list(leaves(node))
    is_one_host = len({target.host for target in targets}) == 1
    if not is_one_host or not all(target.port for target in targets):
        return node
    service = service_at(targets[0].host, namespace, stack)
    offered = [target for target in targets if service and target.port in service.ports]
    return node.replace(members=tuple(offered or targets[:1]))

"""Write the kustomize patch that adds gates to a patch target: a workload or a HelmRelease."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import dataclass, replace
from itertools import combinations
from textwrap import indent

from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.sources import EnvVar
from service_precheck.stack.model.objects.base import OWN_SCHEMA, Object
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.start.replacement import ends_with_revision
from service_precheck.stack.suggest.delivery import patch_target_of
from service_precheck.stack.suggest.position import gate_position
from service_precheck.stack.suggest.suggestion import Suggestion, gates_in

from .container import gate_container, gate_variables
from .text import as_yaml, comment, list_item, nested

# The versions in kustomize's built-in schema.
_KNOWN_VERSIONS = ("apps/v1", "batch/v1", "v1")

Gates = dict[Workload, list[Suggestion]]
# The kind and the name by which a patch finds its objects.
PatchKey = tuple[str, str]


@dataclass(frozen=True)
class Addition:
    """A new item for a patch target's `gate_list`, as YAML. Without a `position`, it comes last."""

    item: str
    position: int | None = None


def patch_key(patch_target: Object) -> PatchKey:
    """Return the kind and the name by which a patch finds an object."""
    return patch_target.kind, patch_target.patch_name


def gate_list(patch_target: Object) -> tuple[str, ...]:
    """Return the path of the list to which a gate adds an item."""
    if isinstance(patch_target, Workload):
        return (*patch_target.traits.template, "spec", "initContainers")
    return "spec", "postRenderers"


def gates_by_patch_target(suggestions: list[Suggestion], stack: Stack) -> dict[Object, Gates]:
    """Return all objects that one of our patches could match, each with the gates that it gets."""
    patch_targets: dict[Object, Gates] = {}
    releases = [release for release in stack.releases if release.kind == "HelmRelease"]
    for resource in (*stack.workloads, *stack.template_users, *releases):
        if patch_target_of(resource, stack) is resource and not resource.expected_from:
            patch_targets[resource] = {}
    for workload, gate in gates_in(suggestions).items():
        if patch_target := patch_target_of(workload, stack):
            patch_targets[patch_target][workload] = gate
    return patch_targets


def addition(patch_target: Object, gates: Gates, image: str, stack: Stack) -> Addition:
    """Return the init container for a workload, or the post-renderer for a HelmRelease."""
    if not isinstance(patch_target, Workload):
        return Addition(_post_renderer(patch_target, gates, image, stack))
    gate = gates[patch_target]
    variables = [_for_patch(variable, patch_target, stack) for variable in gate_variables(gate)]
    return Addition(gate_container(gate, image, variables), gate_position(gate))


def patch_item(
    patch_target: Object, gates: Gates, image: str, stack: Stack, *, is_unique: bool
) -> str:
    """Return an item of `patches`. A patch target `is_unique` if no other has its `patch_key`."""
    new = addition(patch_target, gates, image, stack)
    if isinstance(patch_target, Workload) and can_merge(patch_target):
        body = _strategic_merge(patch_target, new)
    else:
        body = _json_patch(patch_target, new)
    target = as_yaml(_target(patch_target, stack, is_unique=is_unique))
    return list_item(f"target: {target}patch: |\n{indent(body, '  ')}")


def _post_renderer(release: Object, gates: Gates, image: str, stack: Stack) -> str:
    members = (workload for workload in stack.workloads if workload.applied_by == release.reference)
    namesakes = Counter(map(patch_key, members))
    items = ""
    for workload in sorted(gates, key=lambda workload: workload.reference):
        is_unique = namesakes[patch_key(workload)] <= 1
        items += patch_item(workload, gates, image, stack, is_unique=is_unique)
    return nested("kustomize", nested("patches", items))


def _target(patch_target: Object, stack: Stack, *, is_unique: bool) -> dict[str, str]:
    """Return a patch's selector. An overlay sets its prefix and namespace after its patches."""
    names = dict.fromkeys((patch_target.patch_name, patch_target.name))
    pattern = re.sub(r"[.${}]", r"\\\g<0>", "|".join(names))
    if ends_with_revision(patch_target, stack):
        pattern = pattern.removesuffix("1") + "[0-9]+"
    target = {"kind": patch_target.kind, "name": pattern}
    if isinstance(patch_target, Workload) and patch_target.traits.is_custom:
        # Other operators may use the same name for a kind.
        target["group"] = patch_target.traits.group
    if not is_unique:
        target["namespace"] = patch_target.namespace
    return target


def can_merge(workload: Workload) -> bool:
    """Return False if a strategic merge may replace the init containers, or drop something."""
    if any(map(_repeats_merge_key, (*workload.pod.init_containers, *workload.pod.containers))):
        return False
    if OWN_SCHEMA in workload.annotations:
        # Argo's schema for Rollouts, for example, makes kustomize forget that of Deployments.
        return False
    return workload.api_version in _KNOWN_VERSIONS


def _repeats_merge_key(container: Container) -> bool:
    """Return True for a repeated variable or port. Kubernetes accepts it, but a merge keeps one."""
    names = {variable.name for variable in container.env}
    for first, second in combinations(container.ports, 2):
        protocols = {first.protocol, second.protocol}
        if first.container_port == second.container_port and protocols != {"TCP", "UDP"}:
            return True
    return len(names) < len(container.env)


def _for_patch(variable: EnvVar, workload: Workload, stack: Stack) -> EnvVar:
    """Return a variable without the hash in its source's name, which changes with the data."""
    source = variable.source
    if source is None:
        return variable
    config = stack.named(source.kind.lower(), workload.namespace, source.name)
    if config is None:
        return variable
    return EnvVar.from_key(variable.name, replace(source, name=config.patch_name), source.key)


def _strategic_merge(workload: Workload, new: Addition) -> str:
    # kustomize puts the containers of a patch first, in their order.
    body = ""
    for earlier in workload.pod.init_containers[: new.position]:
        body += list_item(as_yaml({"name": earlier.name}))
    body += list_item(new.item)
    for key in reversed(gate_list(workload)):
        body = nested(key, body)
    head = {
        "apiVersion": workload.api_version,
        "kind": workload.kind,
        "metadata": {"name": workload.patch_name},
    }
    return as_yaml(head) + body


def _json_patch(patch_target: Object, new: Addition) -> str:
    """Return the operations that insert an item. See RFC 6902."""
    path = "/" + "/".join(gate_list(patch_target))
    match patch_target:
        case Workload(lists_init_containers=True):
            return _add(f"{path}/{new.position}", new.item)
        case Release(lists_post_renderers=True):
            return _add(f"{path}/-", new.item)
    # The new list must not replace one that somebody adds later. For kustomize, absent is null.
    guard = comment("If this test fails, run precheck suggest again.")
    guard += list_item(as_yaml({"op": "test", "path": path, "value": None}))
    return guard + _add(path, list_item(new.item))


def _add(path: str, value: str) -> str:
    return list_item(f"op: add\npath: {path}\n" + nested("value", value))

"""Find out whether the manifests let a gate read the objects that its `kube:` targets need."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.kubernetes.discovery import split_kind
from service_precheck.kubernetes.kinds import Kind, built_in
from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.kubernetes.rights import VERBS, Rule, rule
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model.objects import Stack, Workload
from service_precheck.targets.target import Target


def lacks_token(workload: Workload, container: str) -> bool:
    """Return True if a pod turns its token off, and no volume can replace it."""
    containers = (*parts(workload.pod, "initContainers"), *parts(workload.pod, "containers"))
    return workload.pod.get("automountServiceAccountToken") is False and not any(
        text(candidate, "name") == container and parts(candidate, "volumeMounts")
        for candidate in containers
    )


def missing_right(workload: Workload, target: Target, stack: Stack) -> Rule | None:
    """Return the permission that a target needs and that no role in the manifests grants, or None.

    A role that is not in the manifests may grant everything. The plural of a custom kind is
    unknown, so its permission has no `resource`, and a rule for any resource of its API group is
    enough.
    """
    spec = Spec.from_target(target)
    kind = built_in(spec.kind)
    if kind is None:
        if target.text("kubeconfig") or target.text("context"):
            return None
        name, version, group = split_kind(spec.kind)
        # If the kind has no namespace, this accepts too many bindings, but never too few.
        kind = Kind(name, "", group, version)
    needed = rule(spec.query(kind, workload.namespace))
    for rules in _roles(workload, needed.namespace, stack):
        if rules is None or any(_grants(rule, needed) for rule in rules):
            return None
    return needed


def _roles(workload: Workload, namespace: str, stack: Stack) -> Iterator[list[Json] | None]:
    """Yield the rules of each role of a workload's pods, or None for an unknown role."""
    for binding in stack.objects:
        in_namespace = binding.kind == "RoleBinding" and binding.namespace == namespace
        if not in_namespace and binding.kind != "ClusterRoleBinding":
            continue
        for subject in parts(binding.manifest, "subjects"):
            where = text(subject, "namespace") or binding.namespace
            if (text(subject, "name"), where) != (workload.account, workload.namespace):
                continue
            kind, name = (text(binding.manifest, "roleRef", field) for field in ("kind", "name"))
            role = next(
                (
                    resource
                    for resource in stack.objects
                    if (resource.kind, resource.name) == (kind, name)
                ),
                None,
            )
            # Kubernetes fills an aggregated role with the rules of other roles.
            if role is None or part(role.manifest, "aggregationRule"):
                yield None
            else:
                yield parts(role.manifest, "rules")


def _grants(given: Json, needed: Rule) -> bool:
    """Return True if a rule of a role includes the permission."""
    groups, resources, names, verbs = (
        _strings(given, field) for field in ("apiGroups", "resources", "resourceNames", "verbs")
    )
    return (
        not {needed.group, "*"}.isdisjoint(groups)
        and (not needed.resource or not {needed.resource, "*"}.isdisjoint(resources))
        and (not names or needed.name in names)
        and ("*" in verbs or set(VERBS) <= verbs)
    )


def _strings(given: Json, field: str) -> set[str]:
    values = part(given).get(field)
    return {str(value) for value in values} if isinstance(values, list) else set()

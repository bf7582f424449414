"""Find out whether the manifests let a gate read the objects that its `kube:` targets need."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from itertools import product

from service_precheck.kubernetes.discovery import split_kind
from service_precheck.kubernetes.kinds import Kind, built_in
from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.kubernetes.rights import VERBS, Rule, rule
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model.containers import containers
from service_precheck.stack.model.objects import Object, Stack, Workload, once_per_stack
from service_precheck.stack.model.spelling import namesakes
from service_precheck.targets.target import Target


def lacks_token(workload: Workload, container: str) -> bool:
    """Return True if a pod turns its token off, and no volume can replace it."""
    own = (spec for spec, _ in containers(workload) if text(spec, "name") == container)
    has_volume = any(parts(spec, "volumeMounts") for spec in own)
    return workload.pod.get("automountServiceAccountToken") is False and not has_volume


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
    granted = _permissions(stack).get((workload.namespace, workload.account), set())
    fields = (needed.namespace, needed.group, needed.resource, needed.name)
    is_allowed = all(
        granted.intersection(product(*((field, "*") for field in (*fields, verb))))
        for verb in VERBS
    )
    return None if is_allowed else needed


@once_per_stack
def _permissions(stack: Stack) -> dict[tuple[str, str], set[tuple[str, ...]]]:
    """Return the permissions of each service account, by its namespace and name."""
    index = defaultdict[tuple[str, str], set[tuple[str, ...]]](set)
    for binding in stack.objects:
        if binding.kind in ("RoleBinding", "ClusterRoleBinding"):
            granted = set(_granted_by(binding, stack))
            for subject in parts(binding.manifest, "subjects"):
                namespace = text(subject, "namespace") or binding.namespace
                index[namespace, text(subject, "name")] |= granted
    return index


def _granted_by(binding: Object, stack: Stack) -> Iterator[tuple[str, ...]]:
    """Yield permissions as a namespace, an API group, a resource, a name and a verb, or `*`."""
    scope = binding.namespace if binding.kind == "RoleBinding" else "*"
    kind, name = (text(binding.manifest, "roleRef", field) for field in ("kind", "name"))
    if kind == "Role":
        role = stack.named("role", binding.namespace, name)
    else:
        role = next(iter(namesakes("clusterrole", name, stack)), None)
    # Kubernetes fills an aggregated role with the rules of other roles.
    if role is None or part(role.manifest, "aggregationRule"):
        yield scope, "*", "*", "*", "*"
        return
    for given in parts(role.manifest, "rules"):
        groups, resources, names, verbs = (
            _strings(given, field) for field in ("apiGroups", "resources", "resourceNames", "verbs")
        )
        yield from product([scope], groups, {"", *resources}, names or "*", verbs & {*VERBS, "*"})


def _strings(given: Json, field: str) -> set[str]:
    values = part(given).get(field)
    return {str(value) for value in values} if isinstance(values, list) else set()

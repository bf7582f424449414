"""Find out whether the manifests let a gate read the objects that its `kube:` targets need."""

from collections import defaultdict
from collections.abc import Iterator
from itertools import product

from service_precheck.kubernetes import rights
from service_precheck.kubernetes.kinds import Kind, built_in, split_kind
from service_precheck.protocols.kube.options import Spec, names_cluster
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.model.names.spelling import namesakes
from service_precheck.stack.model.needs.roles import rbac_command
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.rbac import AccessRole, RoleBinding
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.targets.target import Target

_ANY = "*"
# The permission to list: a namespace, an API group, a resource and a name. Each may be _ANY.
# The gate also works without the permission to watch.
_Permission = tuple[str, ...]


def check_rights(
    workload: Workload, container: str, target: Target, stack: Stack
) -> Iterator[Finding]:
    """Yield the warnings that a gate lacks a token or a role for a target."""
    # A volume may provide another token.
    has_volume = bool(workload.container(container).volume_mounts)
    if not workload.pod.automount_service_account_token and not has_volume:
        problem = f"it waits for {target}, but its pod has no service account token"
        remedy = "set automountServiceAccountToken: true"
        yield Finding(Level.WARNING, Rule.ROLE, workload, problem, remedy)

    needed = _needed_rule(target, workload.namespace)
    # The role `view` cannot read the roles of a cluster.
    if needed is None or workload.is_live or _is_granted(needed, workload, stack):
        return
    what = needed.resource or f"this kind of the API group {needed.group}"
    problem = f"it waits for {target}, but no role lets it list {what}"
    remedy = f"add the manifests that this command prints: {rbac_command(workload, target, stack)}"
    yield Finding(Level.WARNING, Rule.ROLE, workload, problem, remedy)


def _needed_rule(target: Target, namespace: str) -> rights.WatchRule | None:
    """Return the rule for a target. The plural of a custom kind is unknown, and so is ""."""
    spec = Spec(target)
    kind = built_in(spec.kind)
    if kind is None:
        if names_cluster(target):
            return None
        name, version, group = split_kind(spec.kind)
        # If the kind has no namespace, this accepts too many bindings, but never too few.
        kind = Kind(name, "", group, version)
    return rights.rule(spec.query(kind, namespace))


def _is_granted(needed: rights.WatchRule, workload: Workload, stack: Stack) -> bool:
    granted = _permissions(stack).get((workload.namespace, workload.account), set())
    exact = (needed.namespace, needed.group, needed.resource, needed.name)
    spellings = [(field, _ANY) for field in exact]
    return not granted.isdisjoint(product(*spellings))


@once_per_stack
def _permissions(stack: Stack) -> dict[tuple[str, str], set[_Permission]]:
    """Return the permissions of each service account, by its namespace and name."""
    index = defaultdict[tuple[str, str], set[_Permission]](set)
    for binding in stack.all(RoleBinding):
        granted = set(_granted_by(binding, stack))
        for subject in binding.subjects:
            index[subject.namespace, subject.name] |= granted
    return index


def _granted_by(binding: RoleBinding, stack: Stack) -> Iterator[_Permission]:
    namespace = _ANY if binding.is_cluster_wide else binding.namespace
    role = _role_of(binding, stack)
    if not isinstance(role, AccessRole) or role.is_aggregated:
        # Rules that are not in the manifests may grant everything.
        yield namespace, _ANY, _ANY, _ANY
        return
    for rule in role.rules:
        if {"list", _ANY}.isdisjoint(rule.verbs):
            continue
        # For a custom kind, any resource of its API group is enough.
        resources = {"", *rule.resources}
        names = set(rule.resource_names) or {_ANY}
        yield from product([namespace], set(rule.api_groups), resources, names)


def _role_of(binding: RoleBinding, stack: Stack) -> Object | None:
    if binding.role.kind == "Role":
        return stack.named("role", binding.namespace, binding.role.name)
    return next(iter(namesakes("clusterrole", binding.role.name, stack)), None)

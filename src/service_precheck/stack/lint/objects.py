"""Find errors in dependencies on objects: `kube:` targets, `workloadRef` and `dependsOn`."""

from collections.abc import Iterator

from service_precheck.core.errors import similar
from service_precheck.protocols.kube.options import Spec, names_cluster
from service_precheck.stack.lint.connections.pods import MAX_PODS, no_pods
from service_precheck.stack.lint.gates.rights import check_rights
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.names.hosts import Place
from service_precheck.stack.model.names.spelling import WORKLOAD, lookalikes, namesakes
from service_precheck.stack.model.names.targets import name_of
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workload_kinds import (
    Lifetime,
    workload_kind,
    workload_kind_named,
)
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.producers.creators import has_creator, may_appear, may_be_unseen
from service_precheck.stack.model.routing.faults import NoPods
from service_precheck.stack.model.routing.route import Route, route
from service_precheck.targets.target import Target

from .findings import Finding, Level, Rule, action_of, missing
from .replicas import has_fixed_replicas, inactive, inactive_servers


def check_object(workload: Workload, edge: Edge, stack: Stack) -> Iterator[Finding]:
    """Yield the findings about a `kube:` target's object and permissions."""
    wait, target = edge.wait, edge.target
    if wait is None or target is None or not edge.blocks:
        return
    if wait.is_gate:
        if _includes_own_pod(target, workload):
            problem = f"it waits for {target}, which includes its own pod"
            remedy = "choose the other pods with #selector="
            yield Finding(Level.ERROR, Rule.TARGET, workload, problem, remedy)
            return
        yield from check_rights(workload, wait.container, target, stack)
    wanted = name_of(target, workload)
    if wanted is None:
        return
    if edge.server:
        if finding := _never_ready(edge, wanted, stack):
            yield finding
    elif _comes_with_manifests(wanted):
        # Other programs often list the objects of other charts, and optional ones.
        yield from _absent(workload, action_of(edge), wanted, stack, is_expected=wait.is_gate)


def _includes_own_pod(target: Target, workload: Workload) -> bool:
    """Return True if a `kube:` target is about all pods in the gate's own namespace."""
    spec = Spec(target)
    if spec.name or spec.selector or names_cluster(target):
        return False
    if spec.namespace not in ("", workload.namespace):
        return False
    kind = workload_kind_named(spec.kind)
    return kind is not None and kind.lifetime is Lifetime.POD


def _comes_with_manifests(wanted: Reference) -> bool:
    """Return False for kinds such as Secrets and pods, which something often creates later."""
    kind = workload_kind(wanted)
    if kind is None:
        return wanted.kind == "service"
    return kind.lifetime in (Lifetime.ENDLESS, Lifetime.TASK) and not kind.is_part


def _never_ready(edge: Edge, wanted: Reference, stack: Stack) -> Finding | None:
    match edge.server:
        case Workload() as server if server.inactivity:
            return inactive(edge, server)
        case Workload() as server if wanted.kind == "pod":
            return _beyond_replicas(edge, wanted.name, server, stack)
        case Service():
            return _without_backends(edge, Place(wanted.name, wanted.namespace), stack)
        case _:
            return None


def _beyond_replicas(edge: Edge, pod: str, owner: Workload, stack: Stack) -> Finding | None:
    if not owner.pod_names or pod in owner.pod_names:
        return None
    may_exist = may_appear("pod", owner.namespace, [pod], stack)
    level = Level.of(is_sure=has_fixed_replicas(owner, stack) and not may_exist)
    problem = f"it {action_of(edge)}, but {owner} has no pod {pod}"
    remedy = f"use {', '.join(owner.pod_names[:MAX_PODS])}, or add replicas"
    return Finding(level, Rule.POD, edge.client, problem, remedy)


def _without_backends(edge: Edge, place: Place, stack: Stack) -> Finding | None:
    match route(edge.client, place.host, None, stack):
        case NoPods(service):
            return no_pods(edge, service, stack)
        case Route(service=service):
            return inactive_servers(edge, service, stack)
        case _:
            return None


def check_template(workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield the finding that `workloadRef` names no object."""
    wanted = workload.missing_template
    if wanted is None or "$" in wanted.name:
        return
    if not stack.named(wanted.kind, wanted.namespace, wanted.name):
        action = f"takes its pod template from {wanted}"
        yield from _absent(workload, action, wanted, stack, is_expected=True)


def check_release(release: Release, stack: Stack) -> Iterator[Finding]:
    """Yield a finding for each entry of `dependsOn` that names no release."""
    for needed in release.depends_on:
        if stack.release(needed) or "$" in needed.namespace + needed.name:
            continue
        action = f"depends on {needed.name}"
        is_expected = not stack.has_unseen_parts or _is_cluster(stack)
        yield from _absent(release, action, needed, stack, is_expected=is_expected)


@once_per_stack
def _is_cluster(stack: Stack) -> bool:
    """Return True if a stack has the sources of most Kustomizations, unlike leftover folders."""
    sources = [release.spec.source_ref for release in stack.releases if release.spec.source_ref]
    present = [source for source in sources if namesakes(source.kind.lower(), source.name, stack)]
    return len(present) > len(sources) / 2


def _absent(
    client: Object, action: str, wanted: Reference, stack: Stack, *, is_expected: bool
) -> Iterator[Finding]:
    """Yield the finding for an absent object, if it is expected or if another one fits."""
    what = f"{wanted.kind} {wanted.name}"
    near = similar_objects(client, wanted, stack)
    has_namespace = wanted.namespace in stack.namespaces
    # Charts and operators rarely create releases, and a cluster's files have all of them.
    if not isinstance(client, Release):
        if has_creator(wanted.kind, wanted.namespace, [wanted.name], stack):
            if near:
                yield missing(client, action, what, near, is_sure=False)
            return
        if not has_namespace:
            is_expected = False

    twins = list(_in_other_namespaces(client, wanted, stack))
    if twins:
        what += f" in the namespace {wanted.namespace}"
        is_sure = has_namespace and client.has_chosen_namespace and not stack.has_unseen_parts
        yield missing(client, action, what, twins, is_sure=is_sure)
    elif near or is_expected:
        is_sure = not may_be_unseen(wanted.name, near, stack)
        yield missing(client, action, what, near, is_sure=is_sure)


def _in_other_namespaces(client: Object, wanted: Reference, stack: Stack) -> Iterator[str]:
    for twin in namesakes(wanted.kind, wanted.name, stack):
        if twin != client and twin.has_chosen_namespace:
            yield f"the one in {twin.namespace}"


def similar_objects(client: Object, wanted: Reference, stack: Stack) -> list[str]:
    """Return the workloads with the right name, or else the similar names of the right kind."""
    family = WORKLOAD if workload_kind(wanted) else wanted.kind
    same_name, same_kind = [], []
    for other in lookalikes(family, wanted.namespace, wanted.name, stack):
        if other == client:
            continue
        if other.name == wanted.name:
            same_name.append(str(other))
        elif other.reference.kind == wanted.kind:
            same_kind.append(other.name)
    return same_name or similar(wanted.name, same_kind)

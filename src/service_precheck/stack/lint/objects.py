"""Find mistakes in dependencies on objects other than Services."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.core.errors import similar
from service_precheck.kubernetes.kinds import built_in
from service_precheck.kubernetes.objects import part, text
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model.creators import has_creator, may_appear, may_be_unseen
from service_precheck.stack.model.names import name_of, object_of
from service_precheck.stack.model.objects import (
    Object,
    Release,
    Service,
    Stack,
    Workload,
    once_per_stack,
)
from service_precheck.stack.model.roles import rbac_command
from service_precheck.stack.model.spelling import WORKLOAD, lookalikes, namesakes
from service_precheck.stack.model.waits import ContainerWait
from service_precheck.targets.target import Target

from .findings import Finding, Level, Rule, missing
from .hosts import is_placed
from .rights import lacks_token, missing_right
from .services import most_pods, no_pods, off
from .uses import Use

# The kinds that usually come with the manifests. Others, such as secrets and pods, are often
# created later.
_EXPECTED = ("daemonset", "deployment", "job", "service", "statefulset")


def check_object(
    workload: Workload, target: Target, wait: ContainerWait, stack: Stack
) -> Iterator[Finding]:
    """Yield the findings about a `kube:` target's object and permissions."""
    if wait.is_gate and _includes_own_pod(target, workload):
        problem = f"it waits for {target}, but its own pod is one of these"
        remedy = "choose the other pods with #selector="
        yield Finding(Level.ERROR, Rule.TARGET, workload, problem, remedy)
        return
    if wait.is_gate and lacks_token(workload, wait.container):
        problem = f"it waits for {target}, but its pod gets no token of a service account"
        remedy = "set automountServiceAccountToken: true"
        yield Finding(Level.WARNING, Rule.ROLE, workload, problem, remedy)
    if wait.is_gate and (needed := missing_right(workload, target, stack)):
        what = needed.resource or f"this kind of the API group {needed.group}"
        problem = f"it waits for {target}, but no role lets it list and watch {what}"
        remedy = f"create one with {rbac_command(workload, target, stack)}"
        yield Finding(Level.WARNING, Rule.ROLE, workload, problem, remedy)
    yield from filter(None, [_named_object(workload, target, wait, stack)])


def _named_object(
    workload: Workload, target: Target, wait: ContainerWait, stack: Stack
) -> Finding | None:
    """Return the finding that the object of a `kube:` target will never be ready."""
    named = name_of(target, workload)
    if named is None:
        return None
    kind, namespace, name = named
    found, action = object_of(target, workload, stack), f"waits for {target.address()}"
    if isinstance(found, Workload) and found.is_off:
        return off(found, workload, action)
    if isinstance(found, Workload) and kind == "pod" and name not in (found.pods or (name,)):
        is_sure = most_pods([found], stack) > 0 and not may_appear(kind, namespace, [name], stack)
        problem = f"it {action}, but {found} has no pod {name}"
        remedy = f"use {', '.join(found.pods[:5])}, or add replicas"
        return Finding(Level.of(is_sure=is_sure), Rule.POD, workload, problem, remedy)
    if isinstance(found, Service) and not found.is_external:
        return no_pods(Use(workload, name, None, action, blocks=True), found, stack)
    if found or kind not in _EXPECTED:
        return None
    # Other programs often list the objects of other charts, and optional ones.
    return _absent(workload, action, named, stack, is_expected=wait.is_gate)


def check_release(release: Release, stack: Stack) -> Iterator[Finding]:
    """Yield a finding for each entry of `dependsOn` that names no release."""
    for needed in release.depends_on:
        named = needed.kind, needed.namespace, needed.name
        if stack.named(*named) or "$" in needed.namespace + needed.name:
            continue
        action = f"depends on {needed.name}"
        is_expected = not stack.has_unseen_parts or _is_cluster(stack)
        if finding := _absent(release, action, named, stack, is_expected=is_expected):
            yield finding


@once_per_stack
def _is_cluster(stack: Stack) -> bool:
    """Return True if a stack has the sources of most Kustomizations, unlike leftover folders."""
    sources = (part(release.manifest, "spec", "sourceRef") for release in stack.releases)
    names = [(text(source, "kind").lower(), text(source, "name")) for source in sources if source]
    return sum(bool(namesakes(*name, stack)) for name in names) > len(names) / 2


def _absent(
    client: Object, action: str, named: tuple[str, str, str], stack: Stack, *, is_expected: bool
) -> Finding | None:
    """Return the finding for an absent object, if it is expected or if another one fits."""
    kind, namespace, name = named
    # Charts and operators rarely create releases.
    is_created = isinstance(client, Workload) and has_creator(kind, namespace, [name], stack)
    is_known = namespace in stack.namespaces
    twins = [twin for twin in namesakes(kind, name, stack) if twin != client and is_placed(twin)]
    if twins and not is_created:
        near = [f"the one in {twin.namespace}" for twin in twins]
        what = f"{kind} {name} in the namespace {namespace}"
        is_sure = is_known and is_placed(client) and not stack.has_unseen_parts
        return missing(client, action, what, near, is_sure=is_sure)
    family = WORKLOAD if isinstance(client, Workload) and kind != "service" else kind
    others = [other for other in lookalikes(family, namespace, name, stack) if other != client]
    near = [str(other) for other in others if other.name == name] or similar(
        name, (other.name for other in others if other.kind.lower() == kind)
    )
    if near or (is_expected and not is_created and (is_known or isinstance(client, Release))):
        is_sure = not is_created and not may_be_unseen(name, near, stack)
        return missing(client, action, f"{kind} {name}", near, is_sure=is_sure)
    return None


def _includes_own_pod(target: Target, workload: Workload) -> bool:
    """Return True if a `kube:` target is about all pods in the gate's own namespace."""
    spec = Spec.from_target(target)
    kind = built_in(spec.kind)
    if spec.name or spec.selector or target.text("kubeconfig") or target.text("context"):
        return False
    return kind is not None and kind.name == "pod" and spec.namespace in ("", workload.namespace)

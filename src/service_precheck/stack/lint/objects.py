"""Find mistakes in dependencies on objects other than Services."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.core.errors import similar
from service_precheck.kubernetes.kinds import built_in
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model.objects import Service, Workload
from service_precheck.stack.model.roles import rbac_command
from service_precheck.stack.model.startup import Startup, name_of, object_of
from service_precheck.stack.model.waits import (
    ContainerWait,
)
from service_precheck.targets.target import Target

from .findings import Finding, Level, Rule, missing
from .rights import lacks_token, missing_right
from .services import most_pods, no_pods, off

# The kinds that usually come with the manifests. Others, such as secrets and pods, are often
# created later.
_EXPECTED = ("daemonset", "deployment", "job", "service", "statefulset")


def check_object(
    workload: Workload, target: Target, wait: ContainerWait, startup: Startup
) -> Iterator[Finding]:
    """Yield the findings about a `kube:` target's object and permissions."""
    if wait.is_gate and _includes_own_pod(target, workload):
        problem = f"it waits for {target}, but its own pod is one of these"
        yield Finding(
            Level.ERROR, Rule.TARGET, workload, problem, "choose the other pods with #selector="
        )
        return
    if wait.is_gate and lacks_token(workload, wait.container):
        problem = f"it waits for {target}, but its pod gets no token of a service account"
        yield Finding(
            Level.WARNING, Rule.ROLE, workload, problem, "set automountServiceAccountToken: true"
        )
    if wait.is_gate and (needed := missing_right(workload, target, startup.stack)):
        what = needed.resource or f"this kind of the API group {needed.group}"
        problem = f"it waits for {target}, but no role lets it list and watch {what}"
        remedy = f"create one with {rbac_command(workload, target, startup.stack)}"
        yield Finding(Level.WARNING, Rule.ROLE, workload, problem, remedy)
    named = name_of(target, workload)
    if named is None:
        return
    kind, namespace, name = named
    stack, text = startup.stack, target.address()
    found = object_of(target, workload, stack)
    if isinstance(found, Workload) and found.is_off:
        yield off(found, workload, text)
    elif isinstance(found, Workload) and kind == "pod" and name not in (found.pods or (name,)):
        is_sure = stack.is_complete and most_pods([found], stack) > 0
        problem = f"it waits for {text}, but {found} has no pod {name}"
        remedy = f"use {', '.join(found.pods[:5])}, or add replicas"
        yield Finding(
            Level.ERROR if is_sure else Level.WARNING, Rule.POD, workload, problem, remedy
        )
    elif isinstance(found, Service) and not found.is_external:
        yield from filter(None, [no_pods(found, workload, text, stack)])
    elif found is None and kind in _EXPECTED and namespace in stack.namespaces:
        others = (
            resource
            for resource in stack.objects
            if (resource.kind.lower(), resource.namespace) == (kind, namespace)
        )
        near = similar(name, (other.name for other in others if other != workload))
        # Other programs often list the objects of other charts, and optional ones.
        if near or wait.is_gate:
            yield missing(workload, text, f"{kind} {name}", near, is_sure=stack.is_complete)


def _includes_own_pod(target: Target, workload: Workload) -> bool:
    """Return True if a `kube:` target is about all pods in the gate's own namespace."""
    spec = Spec.from_target(target)
    kind = built_in(spec.kind)
    if spec.name or spec.selector or target.text("kubeconfig") or target.text("context"):
        return False
    return kind is not None and kind.name == "pod" and spec.namespace in ("", workload.namespace)

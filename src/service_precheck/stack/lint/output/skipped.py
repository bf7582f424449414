"""List the waits that lint could not check."""

from collections import defaultdict
from collections.abc import Iterator
from itertools import chain

from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.lint.connections.check import check_connection
from service_precheck.stack.lint.findings import short_form
from service_precheck.stack.lint.gates.exits import is_undecided
from service_precheck.stack.model.containers.commands import commands_run
from service_precheck.stack.model.containers.gates import gate, is_gate
from service_precheck.stack.model.containers.resolved import resolved_containers
from service_precheck.stack.model.names.hosts import lacking_svc, place_of
from service_precheck.stack.model.needs.edges import wait_edges
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.shell.script import UNREAD
from service_precheck.targets.target import Target


def skip_notes(stacks: list[Stack]) -> Iterator[str]:
    """Yield a sentence for each reason why lint could not check some waits."""
    for namespace, names in sorted(skipped_targets(stacks).items()):
        yield f"skipped {_listing(names)}: {_why_outside(namespace)}"

    variables: set[str] = set()
    workloads, undecided = set(), set()
    pods = (resolved_containers(item, stack) for stack in stacks for item in stack.workloads)
    for container in chain.from_iterable(pods):
        if is_gate(container.spec):
            variables.update(f"env({name})" for name in gate(container).unknown)
            if container.workload.is_live and is_undecided(container):
                undecided.add(f"{container.workload.namespace}/{container.workload}")
        if any(command is UNREAD for command in commands_run(container)):
            workloads.add(str(container.workload))
    if variables:
        yield f"skipped parts of the targets with {_listing(variables)}: the values are unknown"
    if undecided:
        yield (
            f"skipped auto in {_listing(undecided)}: the gate exits with status 2 "
            "unless a Secret, a file or the image supplies its server"
        )
    if workloads:
        yield f"skipped parts of the scripts of {_listing(workloads)}: they are too complex"


def skipped_targets(stacks: list[Stack]) -> dict[str, set[str]]:
    """Return the awaited hosts and objects outside the files, by their namespace or ""."""
    by_namespace = defaultdict(set)
    for stack in stacks:
        for namespace, target in _outside(stack):
            by_namespace[namespace].add(short_form(target))
    return by_namespace


@once_per_stack
def _outside(stack: Stack) -> list[tuple[str, Target]]:
    found = []
    for workload in stack.workloads:
        for edge in wait_edges(workload, stack):
            if edge.target is None or not edge.blocks:
                continue
            namespace = _namespace_of(edge.target, workload, stack)
            if namespace in stack.namespaces:
                continue
            if edge.names_object or not any(check_connection(edge, stack)):
                found.append((namespace, edge.target))
    return found


def _namespace_of(target: Target, client: Workload, stack: Stack) -> str:
    if target.scheme.name == "kube":
        return Spec(target).namespace or client.namespace
    place = place_of(lacking_svc(target.host) or target.host, client.namespace, stack)
    return place.namespace if place else ""


def _why_outside(namespace: str) -> str:
    if not namespace:
        return "not found in the input; for a name like SERVICE.NAMESPACE, add -n NAMESPACE"
    advice = f"if you deploy the files to that namespace, add -n {namespace}"
    return f"the input has no objects in the namespace {namespace}; {advice}"


def _listing(names: set[str]) -> str:
    return ", ".join(sorted(names))

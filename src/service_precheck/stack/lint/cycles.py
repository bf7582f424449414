"""Find waits that block each other."""

from collections.abc import Iterator
from dataclasses import replace

from service_precheck.stack.lint.connections.lookups import is_connection
from service_precheck.stack.model.names.hosts import LOCAL
from service_precheck.stack.model.needs.edges import wait_edges
from service_precheck.stack.model.needs.migrations import waits_for_schema
from service_precheck.stack.model.needs.waits import ContainerWait, required_targets
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import PROBES, Where, Workload
from service_precheck.stack.model.routing.localhost import late_listener
from service_precheck.stack.model.start.membership import Operation, is_hook_of
from service_precheck.stack.model.start.startup import Link, Milestone, Startup, stages
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import skippable_leaves

from .findings import Finding, Level, Rule, about_guess, short_form


def check_cycles(startup: Startup) -> Iterator[Finding]:
    """Yield an error for each deadlock, and a warning for each that `auto` ends by skipping."""
    stack = startup.stack
    for cycle in map(_from_first_wait, _cycles(startup)):
        finding, wait = _deadlock(cycle, stack), cycle[0].reason
        if isinstance(wait, ContainerWait) and wait.guessed_from:
            finding = about_guess(finding, wait)
        yield finding
    if not startup.limited_guesses:
        return
    for cycle in Startup(stack, awaits_guesses=True).cycles():
        for start, link in enumerate(cycle):
            if isinstance(link.reason, ContainerWait) and _is_skipped(link, startup):
                finding = _deadlock(cycle[start:] + cycle[:start], stack)
                problem = f"until auto skips this server, {finding.problem}"
                finding = replace(finding, level=Level.WARNING, problem=problem)
                yield about_guess(finding, link.reason)
                break


def _cycles(installation: Startup) -> Iterator[list[Link]]:
    """Yield the cycles of an installation, and then those that only an upgrade with Helm has."""
    stack = installation.stack
    cycles = list(installation.cycles())
    yield from cycles
    if any(is_hook_of(workload, Operation.UPGRADE) for workload in stack.workloads):
        known = set(map(_subjects, cycles))
        for cycle in Startup(stack, Operation.UPGRADE).cycles():
            if _subjects(cycle) not in known:
                yield cycle


def _subjects(cycle: list[Link]) -> frozenset[Workload | Release]:
    return frozenset(link.subject for link in cycle)


def _is_skipped(link: Link, startup: Startup) -> bool:
    """Return True if a workload starts, because its gate skips this server of `auto`."""
    starts = stages(link.subject, Milestone.READY)[-1] in startup.reached
    return starts and (link.subject, link.reason) in startup.limited_guesses


def check_local(workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield the finding that an init container waits for a later container of its pod."""
    # In the node's network, another pod may have the port.
    if workload.pod.host_network:
        return
    for wait, target in required_targets(workload, stack):
        if target.host not in LOCAL or target[OPTIONAL]:
            continue
        if late := late_listener(workload, wait.container, target.port):
            is_deadlock = late.is_known and target not in skippable_leaves(wait.node)
            level = Level.ERROR if is_deadlock else Level.WARNING
            yield Finding(level, Rule.CYCLE, workload, late.problem, late.remedy)


def _from_first_wait(cycle: list[Link]) -> list[Link]:
    """Rotate a cycle so that it starts with a container's wait, if it has one."""
    for start, link in enumerate(cycle):
        if isinstance(link.reason, ContainerWait):
            return cycle[start:] + cycle[:start]
    return cycle


def _deadlock(cycle: list[Link], stack: Stack) -> Finding:
    """Return the finding that workloads or releases wait for each other."""
    subject = cycle[0].subject
    *others, last = dict.fromkeys(link.subject for link in cycle)
    remedies = (link.remedy for link in cycle if link.remedy)
    if others:
        names = ", ".join(other.name for other in others)
        problem = f"{names} and {last.name} wait for each other"
        remedy = next(remedies, "remove one of these waits")
    elif changes := list(_changes_for_peers(subject, stack)):
        problem = "it waits for its own pods"
        remedy = ", and ".join(changes)
    else:
        problem = "it waits for itself"
        remedy = next(remedies, "remove this wait")
    reasons = "; ".join(map(_reason, cycle))
    return Finding(Level.ERROR, Rule.CYCLE, subject, f"{problem}: {reasons}", remedy)


def _reason(link: Link) -> str:
    if isinstance(link.reason, str):
        return link.reason
    name, wait = link.subject.name, link.reason
    what = short_form(wait.node)
    if wait.where in PROBES:
        return f"the {wait.where} of {name} needs {what}"
    if waits_for_schema(wait.node):
        return f"{name} waits for a migration"
    if wait.is_gate:
        return f"{name} waits for {what}"
    return f"{name} waits for {what} (container {wait.container})"


def _changes_for_peers(subject: Workload | Release, stack: Stack) -> Iterator[str]:
    """Yield the changes that let the pods of a StatefulSet wait for each other."""
    if isinstance(subject, Release) or len(subject.pod_names) < 2:
        return
    service = stack.services.get((subject.namespace, subject.spec.service_name))
    if service is None or not service.is_headless:
        return
    hosts = (edge for edge in wait_edges(subject, stack) if not edge.names_object)
    edges = [edge for edge in hosts if edge.is_sure and edge.server == service]
    if not edges:
        return
    early = (edge for edge in edges if edge.wait and edge.wait.where is not Where.READINESS_PROBE)
    if any(map(is_connection, early)):
        yield "wait only for their DNS names, without a port"
    pods = {edge.address.partition(".")[0] for edge in edges}
    if subject.is_ordered and pods.intersection(subject.pod_names[1:]):
        yield "set podManagementPolicy: Parallel"
    if not service.publishes_early:
        yield f"set publishNotReadyAddresses: true in {service}"

"""Find waits that block each other."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.kubernetes.objects import text
from service_precheck.stack.model.containers import PROBES, Where
from service_precheck.stack.model.names import place_of
from service_precheck.stack.model.objects import Stack, Workload
from service_precheck.stack.model.startup import Startup, Step
from service_precheck.stack.model.waits import ContainerWait, late_listener, waits
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target

from .findings import Finding, Level, Rule


def check_cycles(startup: Startup) -> Iterator[Finding]:
    """Yield a finding for each deadlock."""
    return (_cycle(cycle, startup.stack) for cycle in startup.cycles())


def check_local(workload: Workload, target: Target, wait: ContainerWait) -> Iterator[Finding]:
    """Yield the finding that an init container waits for a later container of its pod."""
    # In the node's network, another pod may have the port.
    is_needed = not target.flag("optional") and not workload.pod.get("hostNetwork")
    if is_needed and (late := late_listener(workload, wait.container, target.port)):
        yield Finding(Level.ERROR, Rule.CYCLE, workload, *late)


def _cycle(cycle: list[Step], stack: Stack) -> Finding:
    """Return the finding that workloads or releases wait for each other."""
    # Start with a container's wait, if there is one.
    start = next((at for at, step in enumerate(cycle) if isinstance(step.reason, ContainerWait)), 0)
    cycle = cycle[start:] + cycle[:start]
    subject = cycle[0].subject
    *others, last = dict.fromkeys(step.subject for step in cycle)
    reasons = "; ".join(map(_reason, cycle))
    remedy = next((step.remedy for step in cycle if step.remedy), "")
    if others:
        names = f"{', '.join(other.name for other in others)} and {last.name}"
        problem, remedy = f"{names} wait for each other", remedy or "remove one of these waits"
    elif isinstance(subject, Workload) and (remedy := _for_peers(subject, stack)):
        problem = "it waits for its own pods"
    else:
        problem, remedy = "it waits for itself", remedy or "remove this wait"
    return Finding(Level.ERROR, Rule.CYCLE, subject, f"{problem}: {reasons}", remedy)


def _reason(step: Step) -> str:
    """Return one step of a cycle."""
    if isinstance(reason := step.reason, str):
        return reason
    name, node = step.subject.name, reason.node
    what = (isinstance(node, Target) and node.where()) or node
    if reason.where in PROBES:
        return f"the {reason.where} of {name} needs {what}"
    place = "" if reason.is_gate else f" (container {reason.container})"
    return f"{name} waits for {what}{place}"


def _for_peers(workload: Workload, stack: Stack) -> str:
    """Return the changes that let the pods of a StatefulSet wait for each other, or ""."""
    name = text(workload.manifest, "spec", "serviceName")
    service = stack.services.get((workload.namespace, name))
    if service is None or not service.is_headless or len(workload.pods) < 2:
        return ""
    pods, connects = set(), False
    for wait in waits(workload, stack):
        for target in leaves(wait.node):
            place = place_of(target.host, workload.namespace, stack)
            if wait.is_sure and place and place.service == name:
                pods.add(place.pod)
                connects |= wait.where != Where.READINESS_PROBE and (
                    wait.connects or target.scheme.name != "dns"
                )
    needs_later_pod = not pods.isdisjoint(workload.pods[1:])
    changes = {
        "wait only for their names, without a port": connects,
        "set podManagementPolicy: Parallel": workload.is_ordered and needs_later_pod,
        f"set publishNotReadyAddresses: true in {service}": not service.publishes_early,
    }
    return ", and ".join(change for change, is_needed in changes.items() if is_needed and pods)

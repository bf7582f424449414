"""Find out what the containers of a pod wait for.

A gate names its targets. Other people's containers wait in shell loops and programs, so this module
looks for hosts in their commands and variables, and judges whether they really wait for them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from operator import attrgetter

from service_precheck.core.errors import similar
from service_precheck.kubernetes.objects import Json, number, part, parts, text
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.shell.script import Command
from service_precheck.stack.shell.waits import (
    Address,
    Wait,
    is_waiting,
    waits_in_variables,
    waits_of,
)
from service_precheck.targets.groups import Node
from service_precheck.targets.target import Target

from .containers import PROBES, Where, command, commands_run, containers, files, variables
from .evidence import Evidence, Origin
from .gates import gate_targets, is_gate
from .mentions import Mentions, targets_at
from .names import LOCAL, named_by, place_of
from .objects import INJECTION, Service, Stack, Workload, once_per_stack
from .spelling import WORKLOAD, lookalikes

# An init container may run a database in the background to fill it.
_STARTS_SERVER = re.compile(r"start|--fork|daemon")
_PROBE_FIELDS = {"startupProbe": Where.STARTUP_PROBE, "readinessProbe": Where.READINESS_PROBE}


@dataclass(frozen=True)
class ContainerWait:
    """Something that must be ready before a pod can start, or before it is ready itself.

    node: the target or group.
    container: the name of the container that waits.
    is_gate: False if the target was found in the command of another program.
    is_sure: False if that program may not wait for the target, for example because only a variable
        names it.
    connects: True if that program connects to a host, although the target has no port.
    is_injected: True if the gate comes from the annotation.
    check: what a known client or waiter does with the target.
    """

    node: Node
    where: Where
    container: str
    is_gate: bool
    is_sure: bool = True
    connects: bool = False
    is_injected: bool = False
    check: Wait | None = None

    @property
    def evidence(self) -> Evidence:
        """The place that shows this wait."""
        if self.is_injected:
            return Evidence(Origin.ANNOTATION, self.container, INJECTION)
        if self.is_gate:
            return Evidence(Origin.GATE, self.container)
        return Evidence(Origin.PROBE if self.where in PROBES else Origin.LOOP, self.container)


@once_per_stack
def waits(workload: Workload, stack: Stack) -> list[ContainerWait]:
    """Return everything that a workload's pods wait for."""
    found: list[ContainerWait] = []
    for container, where in containers(workload):
        found += _of_container(container, where, stack, workload)
        for field, probe in _PROBE_FIELDS.items():
            if where != Where.INIT and (action := part(container, field)):
                found += _of_probe(container, action, probe, stack, workload)
    return found


def late_listener(workload: Workload, waiter: str, port: int | None) -> tuple[str, str] | None:
    """Return a problem and a remedy if an init container waits for a later container's port."""
    places = {text(container, "name"): where for container, where in containers(workload)}
    owners = (
        text(container, "name")
        for container, where in containers(workload)
        if where != Where.INIT
        and any(number(declared, "containerPort") == port for declared in parts(container, "ports"))
    )
    name, order = next(owners, ""), list(places)
    if not name or places[waiter] != Where.INIT or order.index(name) < order.index(waiter):
        return None
    problem = (
        f"the init container {waiter} waits for port {port} of the container {name}, "
        "which starts only after it"
    )
    if places[name] == Where.SIDECAR:
        return problem, f"move {name} before {waiter} in initContainers"
    if list(places.values()).count(Where.MAIN) == 1:
        return problem, "remove this wait"
    move = f"move it to initContainers, before {waiter}, and set restartPolicy: Always"
    return problem, f"make {name} a native sidecar: {move}"


def _of_container(
    container: Json, where: Where, stack: Stack, workload: Workload
) -> Iterator[ContainerWait]:
    if is_gate(container):
        name, is_injected = text(container, "name"), container is workload.injected_gate
        for node in gate_targets(container, workload, stack):
            yield ContainerWait(node, where, name, is_gate=True, is_injected=is_injected)
    elif where != Where.SIDECAR:
        yield from _of_program(container, where, stack, workload)


def _of_probe(
    container: Json, probe: Json, where: Where, stack: Stack, workload: Workload
) -> Iterator[ContainerWait]:
    """Yield what a probe of a container needs besides the container itself."""
    name = text(container, "name")
    for action in (part(probe, "httpGet"), part(probe, "tcpSocket")):
        if text(action, "host"):
            address = Address("tcp", text(action, "host"), str(number(action, "port") or ""))
            for target in Mentions(stack, workload).server(address):
                yield ContainerWait(target, where, name, is_gate=False, connects=True)
    if words := part(probe, "exec").get("command"):
        # The probe's command runs with the variables and files of its container.
        program = container | {"command": words, "args": [], "image": ""}
        yield from _of_container(program, where, stack, workload)


def _of_program(
    container: Json, where: Where, stack: Stack, workload: Workload
) -> Iterator[ContainerWait]:
    """Yield the waits of another program than the gate, each once."""
    name, commands = text(container, "name"), commands_run(container, workload, stack)
    checks = (check for step in commands for check in waits_of(step))
    if where == Where.MAIN:
        if any(path in " ".join(command(container)) for path in files(container, workload, stack)):
            # Workloads often share a script, and each takes its own branch.
            commands = [step for step in commands if not step.context.is_conditional]
        is_waiting_job = workload.kind == "Job" and any(check.is_retried for check in checks)
        if not is_waiting_job and not any(map(is_waiting, commands)):
            return
    elif where != Where.INIT and not any(checks):
        return
    found = list(_in_commands(commands, name, where, stack, workload))
    if where == Where.INIT:
        mentions, values = Mentions(stack, workload), variables(container, workload, stack)
        listed = [
            target for check in waits_in_variables(values) for target in mentions.of_wait(check)
        ]
        listed += mentions.in_variables(
            {key: value for key, value in values.items() if key.startswith(("WAIT", "DEPENDENC"))}
        )
        guesses = []
        if not found and not listed:
            guesses = mentions.in_variables(values) or mentions.services_in(commands)
            guesses = [target for target in guesses if not _is_own(target, stack, workload)]
        listed += _later_ports(commands, name, workload)
        found += (
            ContainerWait(
                target, where, name, is_gate=False, is_sure=target in listed, connects=True
            )
            for target in guesses + listed
        )
    yield from _strongest(found)


def _in_commands(
    commands: list[Command], name: str, where: Where, stack: Stack, workload: Workload
) -> Iterator[ContainerWait]:
    """Yield the waits in commands. Only the target of a known client or waiter is sure."""
    mentions = Mentions(stack, workload)
    for step in dict.fromkeys(commands):
        checks = {target: check for check in waits_of(step) for target in mentions.of_wait(check)}
        for target in (*checks, *mentions.in_command(step)):
            # The first pod of a cluster often skips the wait for its peers.
            may_skip = step.context.is_conditional and _is_own(target, stack, workload)
            if may_skip and where != Where.INIT:
                continue
            check = None if may_skip else checks.get(target)
            is_sure = check is not None and check.is_certain and not check.is_inverted
            connects = target not in checks or checks[target].scheme != "dns"
            yield ContainerWait(
                target, where, name, is_gate=False, is_sure=is_sure, connects=connects, check=check
            )


def _later_ports(commands: list[Command], name: str, workload: Workload) -> Iterator[Target]:
    """Yield the ports of later containers that an init container waits for."""
    for step in commands:
        words = "" if step.program == "echo" else " ".join((step.program, *step.arguments))
        if step.context.is_background or _STARTS_SERVER.search(words):
            return
        for check in waits_of(step):
            if isinstance(check.subject, Address) and check.is_certain and not check.is_inverted:
                for target in targets_at(check.subject):
                    if target.host in LOCAL and late_listener(workload, name, target.port):
                        yield target


def _strongest(found: list[ContainerWait]) -> Iterator[ContainerWait]:
    """Yield the surest wait for each target. A wait for a port replaces that for its host."""
    best: dict[Node, ContainerWait] = {}
    for wait in found:
        rival = best.get(wait.node, wait)
        best[wait.node] = max(rival, wait, key=attrgetter("is_sure", "connects"))
    targets = {node: wait for node, wait in best.items() if isinstance(node, Target)}
    with_port = {(target.host, wait.is_sure) for target, wait in targets.items() if target.port}
    for target, wait in targets.items():
        if target.port or with_port.isdisjoint({(target.host, True), (target.host, wait.is_sure)}):
            yield wait


def _is_own(target: Target, stack: Stack, workload: Workload) -> bool:
    """Return True if a target leads to the workload's own pods."""
    if target.scheme.name == "kube":
        spec = Spec.from_target(target)
        return spec.name in workload.pods and spec.namespace in ("", workload.namespace)
    place = place_of(target.host, workload.namespace, stack)
    service = place and stack.services.get((place.namespace, place.service))
    if not place or not service or service.is_external or not service.selects(workload):
        return False
    return not place.pod or place.pod in (workload.pods or (place.pod,))


def wanted_targets(node: Node, *, is_required: bool = True) -> Iterator[tuple[Target, bool]]:
    """Yield each target that should be ready, with False if it is optional."""
    is_required = is_required and not node.option("optional")
    if isinstance(node, Target):
        yield node, is_required
    elif node.kind != "not":
        for member in node.members:
            yield from wanted_targets(member, is_required=is_required)


def targets_of(node: Node) -> Iterator[Target]:
    """Yield the targets of a group that have no alternative, also the optional ones."""
    if isinstance(node, Target):
        yield node
    elif node.kind != "not" and node.need == len(node.members):
        for member in node.members:
            yield from targets_of(member)


def needs(workload: Workload, stack: Stack) -> list[tuple[ContainerWait, Target]]:
    """Return the targets without an alternative in a workload's sure waits, each with its wait."""
    sure = (wait for wait in waits(workload, stack) if wait.is_sure)
    return [(wait, target) for wait in sure for target in targets_of(wait.node)]


@once_per_stack
def meant_by(service: Service, stack: Stack) -> Workload | None:
    """Return the workload that a Service without pods is probably for. Clients do not count."""
    for name in (service.name, *map(str, service.selector.values())):
        others = {
            other.name: other
            for other in lookalikes(WORKLOAD, service.namespace, name, stack)
            if isinstance(other, Workload)
        }
        while near := similar(name, others):
            if not _is_client(found := others.pop(near[0]), service, stack):
                return found
    return None


def _is_client(workload: Workload, service: Service, stack: Stack) -> bool:
    """Return True if a workload would wait for itself if a Service selected its pods."""
    if service.publishes_early or text(workload.manifest, "spec", "serviceName") == service.name:
        # Peers may wait for each other.
        return False
    return any(named_by(target, workload, stack) == service for _, target in needs(workload, stack))

"""Find out what the containers of a pod wait for.

A gate names its targets. Other people's containers wait in shell loops and programs, so this module
looks for hosts in their commands and variables, and judges whether they really wait for them.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from operator import attrgetter

import msgspec

from service_precheck.arguments import WAIT_FOR
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model.api.containers import Probe
from service_precheck.stack.model.api.injection import is_injected
from service_precheck.stack.model.containers.commands import commands_run
from service_precheck.stack.model.containers.gates import gate_targets, is_gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_containers
from service_precheck.stack.model.containers.shown_settings import shown_settings
from service_precheck.stack.model.names.hosts import LOCAL, place_of, service_of
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.model.objects.workloads import PROBES, Where, Workload
from service_precheck.stack.model.routing.localhost import late_listener
from service_precheck.stack.model.routing.selectors import selects
from service_precheck.stack.shell.script import Command
from service_precheck.stack.shell.waits import (
    Address,
    Wait,
    is_waiting,
    waits_in_variables,
    waits_of,
)
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import GroupKind, Node, leaves
from service_precheck.targets.target import Target

from .evidence import Evidence, Origin
from .mentions import Mentions, targets_at

# An init container may run a database in the background to fill it.
_STARTS_SERVER = re.compile(r"start|--fork|daemon")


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
    other_servers: for a target of `auto`, the gate's other targets that have a host.
    may_hide_servers: for a target of `auto`, True if hidden settings may name further servers.
    """

    node: Node
    where: Where
    container: str
    is_gate: bool
    is_sure: bool = True
    connects: bool = False
    is_injected: bool = False
    check: Wait | None = None
    other_servers: tuple[Node, ...] = ()
    may_hide_servers: bool = False

    @property
    def guessed_from(self) -> tuple[str, ...]:
        """The settings in which `auto` finds the target; none for any other wait."""
        return next(leaves(self.node)).found_in

    @property
    def evidence(self) -> Evidence:
        """The place that shows this wait."""
        if self.is_injected:
            return Evidence(Origin.ANNOTATION, self.container, WAIT_FOR)
        if self.is_gate:
            return Evidence(Origin.GATE, self.container)
        return Evidence(Origin.PROBE if self.where in PROBES else Origin.LOOP, self.container)


@once_per_stack
def waits(workload: Workload, stack: Stack) -> list[ContainerWait]:
    """Return everything that a workload's pods wait for."""
    found: list[ContainerWait] = []
    for container in resolved_containers(workload, stack):
        found += _of_container(container)
        if container.where is Where.INIT:
            continue
        if probe := container.spec.startup_probe:
            found += _of_probe(probe, Where.STARTUP_PROBE, container)
        if probe := container.spec.readiness_probe:
            found += _of_probe(probe, Where.READINESS_PROBE, container)
    return found


def _of_container(container: ResolvedContainer) -> Iterator[ContainerWait]:
    if is_gate(container.spec):
        yield from _of_gate(container)
    elif container.where is not Where.SIDECAR:
        yield from _strongest(_Program(container).waits())


def _of_gate(gate: ResolvedContainer) -> Iterator[ContainerWait]:
    nodes = gate_targets(gate)
    servers = [node for node in nodes if any(target.hosts for target, _ in wanted_targets(node))]
    for node in nodes:
        wait = ContainerWait(
            node, gate.where, gate.name, is_gate=True, is_injected=is_injected(gate.spec)
        )
        if wait.guessed_from:
            settings = shown_settings(gate)
            wait = replace(
                wait,
                other_servers=tuple(other for other in servers if other is not node),
                may_hide_servers=settings is None or settings.may_hide_server,
            )
        yield wait


def _of_probe(probe: Probe, where: Where, container: ResolvedContainer) -> Iterator[ContainerWait]:
    """Yield what a probe of a container needs besides the container itself."""
    connection = probe.connection
    if connection and connection.host:
        address = Address("tcp", connection.host, str(connection.port))
        for target in Mentions(container.stack, container.workload).server(address):
            yield ContainerWait(target, where, container.name, is_gate=False, connects=True)
    if probe.exec.command:
        # The probe's command runs with the variables and files of its container.
        spec = msgspec.structs.replace(
            container.spec, command=probe.exec.command, args=(), image=""
        )
        yield from _of_container(replace(container, spec=spec, where=where))


class _Program:
    """A container or a probe that runs another program than the gate."""

    def __init__(self, container: ResolvedContainer) -> None:
        self._container = container
        self._workload = container.workload
        self._mentions = Mentions(container.stack, container.workload)
        self._commands = commands_run(container)

    def waits(self) -> list[ContainerWait]:
        if self._container.where is Where.INIT:
            return self._of_init_container()
        if self._container.where is Where.MAIN:
            return self._of_main_container()
        if any(map(waits_of, self._commands)):
            return self._in_commands(self._commands)
        return []

    def _wait(self, target: Target, *, is_sure: bool) -> ContainerWait:
        where, name = self._container.where, self._container.name
        return ContainerWait(target, where, name, is_gate=False, is_sure=is_sure, connects=True)

    def _of_main_container(self) -> list[ContainerWait]:
        commands = self._commands
        command_line = " ".join(self._container.spec.words)
        if any(path in command_line for path in self._container.files):
            # Workloads often share a script, and each takes its own branch.
            commands = [command for command in commands if not command.context.is_conditional]
        checks = (check for command in self._commands for check in waits_of(command))
        is_job = self._workload.lifetime is Lifetime.TASK
        is_waiting_job = is_job and any(check.is_retried for check in checks)
        if is_waiting_job or any(map(is_waiting, commands)):
            return self._in_commands(commands)
        return []

    def _of_init_container(self) -> list[ContainerWait]:
        found = self._in_commands(self._commands)
        found += (self._wait(target, is_sure=True) for target in self._listed_in_variables())
        if not found:
            found += (self._wait(target, is_sure=False) for target in self._guesses())
        found += (self._wait(target, is_sure=True) for target in self._later_ports())
        return found

    def _in_commands(self, commands: list[Command]) -> list[ContainerWait]:
        return [wait for command in dict.fromkeys(commands) for wait in self._in_command(command)]

    def _in_command(self, command: Command) -> Iterator[ContainerWait]:
        """Yield the waits in a command. Only the target of a known client or waiter is sure."""
        checks: dict[Target, Wait] = {}
        for known in waits_of(command):
            checks |= dict.fromkeys(self._mentions.of_wait(known), known)
        for target in dict.fromkeys((*checks, *self._mentions.in_command(command))):
            check = checks.get(target)
            wait = self._wait(target, is_sure=False)
            if check and check.scheme == "dns":
                wait = replace(wait, connects=False)
            if command.context.is_conditional and self._is_own(target):
                # The first pod of a cluster often skips the wait for its peers.
                if self._container.where is not Where.INIT:
                    continue
            elif check:
                wait = replace(wait, is_sure=_blocks(check), check=check)
            yield wait

    def _listed_in_variables(self) -> Iterator[Target]:
        """Yield the targets in the variables that waiters read."""
        variables = self._container.variables
        for check in waits_in_variables(variables):
            yield from self._mentions.of_wait(check)
        names = [name for name in variables if name.startswith(("WAIT", "DEPENDENC"))]
        yield from self._mentions.in_variables(
            {name: variables[name] for name in names}, self._container
        )

    def _guesses(self) -> list[Target]:
        targets = self._mentions.in_variables(self._container.variables, self._container)
        if not targets:
            targets = self._mentions.services_in(self._commands)
        return [target for target in targets if not self._is_own(target)]

    def _later_ports(self) -> Iterator[Target]:
        """Yield the ports of later containers that an init container waits for."""
        for command in self._commands:
            if _may_start_server(command):
                return
            for target in _local_targets(command):
                if late_listener(self._workload, self._container.name, target.port):
                    yield target

    def _is_own(self, target: Target) -> bool:
        """Return True if a target leads to the workload's own pods."""
        workload, stack = self._workload, self._container.stack
        if target.scheme.name == "kube":
            spec = Spec(target)
            return spec.name in workload.pod_names and spec.namespace in ("", workload.namespace)
        place = place_of(target.host, workload.namespace, stack)
        service = service_of(place, stack)
        if place is None or service is None or not selects(service, workload):
            return False
        return not workload.pod_names or place.pod in ("", *workload.pod_names)


def _blocks(check: Wait) -> bool:
    return check.is_certain and not check.is_inverted


def _may_start_server(command: Command) -> bool:
    if command.context.is_background:
        return True
    if command.program == "echo":
        return False
    return any(map(_STARTS_SERVER.search, (command.program, *command.arguments)))


def _local_targets(command: Command) -> Iterator[Target]:
    for check in filter(_blocks, waits_of(command)):
        if isinstance(check.subject, Address) and check.subject.host in LOCAL:
            yield from targets_at(check.subject)


def _strongest(found: list[ContainerWait]) -> Iterator[ContainerWait]:
    """Yield the surest wait for each target. A wait for a port replaces that for its host."""
    best: dict[Target, ContainerWait] = {}
    hosts_with_port, sure_hosts_with_port = set(), set()
    for wait in found:
        target = wait.node
        assert isinstance(target, Target)
        best[target] = max(best.get(target, wait), wait, key=attrgetter("is_sure", "connects"))
        if target.port:
            hosts_with_port.add(target.host)
            if wait.is_sure:
                sure_hosts_with_port.add(target.host)
    for target, wait in best.items():
        replaced = sure_hosts_with_port if wait.is_sure else hosts_with_port
        if target.port or target.host not in replaced:
            yield wait


def wanted_targets(node: Node, *, is_required: bool = True) -> Iterator[tuple[Target, bool]]:
    """Yield each target that should be ready, with False if it is optional."""
    is_required = is_required and not node[OPTIONAL]
    if isinstance(node, Target):
        yield node, is_required
    elif node.kind is not GroupKind.NOT:
        for member in node.members:
            yield from wanted_targets(member, is_required=is_required)


def targets_of(node: Node, unless: Callable[[Node], bool] = lambda _: False) -> Iterator[Target]:
    """Yield the targets of a group that have no alternative, also the optional ones.

    `unless` returns True for a target or a group to leave out.
    """
    if unless(node):
        return
    if isinstance(node, Target):
        yield node
    elif node.kind is not GroupKind.NOT and node.need == len(node.members):
        for member in node.members:
            yield from targets_of(member, unless)


def required_targets(workload: Workload, stack: Stack) -> list[tuple[ContainerWait, Target]]:
    """Return the targets without an alternative in a workload's sure waits, each with its wait."""
    sure = (wait for wait in waits(workload, stack) if wait.is_sure)
    return [(wait, target) for wait in sure for target in targets_of(wait.node)]

"""List the hosts that a workload uses, so that the same rules apply to all kinds of evidence."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from service_precheck.stack.model.containers import containers, variables
from service_precheck.stack.model.edges import Edge, address_edges
from service_precheck.stack.model.evidence import Origin
from service_precheck.stack.model.objects import Stack, Workload
from service_precheck.stack.model.waits import ContainerWait, targets_of, waits, wanted_targets
from service_precheck.stack.shell.waits import Address
from service_precheck.targets.schemes import built_in
from service_precheck.targets.target import Target

from .findings import Level


@dataclass(frozen=True)
class Use:
    """A workload's use of a host.

    action: the words after the workload in a message, such as `waits for db:5432`.
    blocks: True if the workload certainly does not come up without the host.
    default_port: the port that the client probably uses, if the manifests give none.
    lookup: the target, if the workload waits only until the name resolves.
    """

    client: Workload
    host: str
    port: int | None
    action: str
    blocks: bool = False
    default_port: int | None = None
    lookup: Target | None = None

    @property
    def level(self) -> Level:
        """The level of a finding that the use will certainly fail."""
        return Level.of(is_sure=self.blocks)


def uses(workload: Workload, stack: Stack) -> Iterator[Use]:
    """Yield the hosts in a workload's waits, and then those in its settings."""
    for wait in waits(workload, stack):
        yield from _in_wait(wait, workload)
    for edge in address_edges(workload, stack):
        # A doubtful name counts only if it nearly matches a Service.
        if edge.is_sure or not edge.service:
            # A password of digits may look like a port.
            has_port = edge.port and edge.evidence.origin is not Origin.SECRET
            address = f"{edge.address}:{edge.port}" if has_port else edge.address
            default = _default_port(edge.scheme) if _omits_port(edge, workload, stack) else None
            action = f"uses {address} ({edge.evidence})"
            yield Use(workload, edge.address, edge.port, action, default_port=default)


def _in_wait(wait: ContainerWait, workload: Workload) -> Iterator[Use]:
    check, default = wait.check, None
    if check and check.is_inverted:
        return
    if check and isinstance(check.subject, Address) and not check.subject.port:
        default = _default_port(check.scheme)
    is_retried = wait.is_gate or (check and check.is_retried and not wait.connects)
    required = set(targets_of(wait.node)) if wait.is_sure else set()
    for target, _ in wanted_targets(wait.node):
        if target.scheme.name == "kube" or not target.host:
            continue
        blocks = target in required
        lookup = target if blocks and is_retried and target.scheme.name == "dns" else None
        for host, port in ((target.host, target.port), *target.more):
            address = f"{host}:{port}" if port else host
            guess = f"uses {address} (container {wait.container})"
            action = f"waits for {address}" if wait.is_sure else guess
            yield Use(workload, host, port, action, blocks and host == target.host, default, lookup)


def _default_port(name: str) -> int | None:
    scheme = built_in(name)
    return scheme.port if scheme else None


def _omits_port(edge: Edge, workload: Workload, stack: Stack) -> bool:
    """Return True if a variable has no port, and nothing suggests that the program adds one."""
    ports = edge.service.ports if edge.service else ()
    if edge.port or edge.evidence.origin is not Origin.VARIABLE or len(ports) != 1:
        return False
    values = str([variables(container, workload, stack) for container, _ in containers(workload)])
    return f"{edge.address}:" not in values and str(ports[0]) not in values

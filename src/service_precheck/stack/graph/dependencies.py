"""Merge the edges of a stack into dependencies."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from service_precheck.catalogue.rows import Category
from service_precheck.stack.model.needs.edges import Edge, needs
from service_precheck.stack.model.needs.evidence import Evidence
from service_precheck.stack.model.needs.servers import server_of
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import servers


@dataclass(frozen=True)
class MergedEdge:
    """The strongest edge to a server's port, with the evidence of all edges to it.

    `backends` contains the workloads behind a Service, or the object that the edge names.
    """

    edge: Edge
    port: int | None
    category: Category
    backends: tuple[Object, ...]
    evidence: tuple[Evidence, ...]


def clients_of(stack: Stack) -> list[Workload | Release]:
    """Return all objects that can have dependencies."""
    return [*stack.releases, *stack.workloads]


def dependencies(stack: Stack) -> Iterator[MergedEdge]:
    """Yield all dependencies. A workload's own address counts only if it waits for it."""
    for client in clients_of(stack):
        for group in _grouped(list(needs(client, stack))):
            dependency = _merged(group, stack)
            if dependency.edge.waits or client not in dependency.backends:
                yield dependency


def _grouped(edges: list[Edge]) -> Iterable[list[Edge]]:
    """Group edges by server and port. One without a port joins another to the same server."""
    known_ports = {_destination(edge): edge.port for edge in edges if edge.port}
    groups = defaultdict(list)
    for edge in edges:
        destination = _destination(edge)
        port = edge.port or known_ports.get(destination)
        groups[destination, port].append(edge)
    return groups.values()


def _destination(edge: Edge) -> Object | str:
    return edge.server or edge.address


def _merged(group: list[Edge], stack: Stack) -> MergedEdge:
    strongest = max(group, key=lambda edge: (edge.waits, edge.is_sure))
    most_precise = max(group, key=lambda edge: (bool(edge.port), bool(edge.scheme)))
    server = server_of(most_precise, stack)
    evidence = tuple(dict.fromkeys(edge.evidence for edge in group))
    return MergedEdge(
        strongest, server.port, server.category, _backends(strongest, stack), evidence
    )


def _backends(edge: Edge, stack: Stack) -> tuple[Object, ...]:
    if edge.service:
        return tuple(servers(edge.service, stack))
    if edge.server:
        return (edge.server,)
    return ()

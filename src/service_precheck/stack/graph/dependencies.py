"""Merge the edges of a stack, so that each client has one dependency for each server and port."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass

from service_precheck.stack.model.edges import Edge, edges
from service_precheck.stack.model.evidence import Evidence
from service_precheck.stack.model.objects import Object, Release, Stack, Workload
from service_precheck.stack.model.servers import Category, server_of


@dataclass(frozen=True)
class Dependency:
    """The strongest edge to a server, with the evidence of all edges to it.

    `backends` contains the workloads behind a Service, or the object that the edge names.
    """

    edge: Edge
    port: int | None
    category: Category
    backends: tuple[Object, ...]
    evidence: tuple[Evidence, ...]


def dependencies(stack: Stack) -> list[Dependency]:
    """Return all dependencies. A workload's own address counts only if it waits for it."""
    clients: list[Workload | Release] = [*stack.releases, *stack.workloads]
    return [
        dependency
        for client in clients
        for dependency in _of_client(client, stack)
        if dependency.edge.waits or client not in dependency.backends
    ]


def _of_client(client: Workload | Release, stack: Stack) -> Iterator[Dependency]:
    found = list(edges(client, stack))
    ports = {edge.server or edge.address: edge.port for edge in found if edge.port}
    alike = defaultdict[tuple[Object | str, int | None], list[Edge]](list)
    for edge in found:
        server = edge.server or edge.address
        alike[server, edge.port or ports.get(server)].append(edge)
    for (_, port), group in alike.items():
        edge = max(group, key=lambda edge: (edge.waits, edge.is_sure))
        kind = server_of(max(group, key=lambda edge: (bool(edge.port), bool(edge.scheme))), stack)
        backends = stack.servers(edge.service) if edge.service else filter(None, [edge.server])
        evidence = tuple(dict.fromkeys(edge.evidence for edge in group))
        yield Dependency(edge, port or kind.port, kind.category, tuple(backends), evidence)

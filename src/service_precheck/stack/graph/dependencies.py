"""Merge the edges of a stack into dependencies, and sort the stack into waves."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from graphlib import TopologicalSorter
from itertools import product

from service_precheck.catalogue.rows import Category
from service_precheck.stack.model.graphs import components, with_edges
from service_precheck.stack.model.needs.edges import Edge, needs
from service_precheck.stack.model.needs.evidence import Evidence
from service_precheck.stack.model.needs.servers import server_of
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.releases import Release
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import servers
from service_precheck.stack.model.start.startup import Milestone, Need, Stage, Startup, stages

# The objects that can start once those of the earlier waves are ready.
Wave = list[Object]


@dataclass(frozen=True)
class Dependency:
    """The strongest edge to a server's port, with the evidence of all edges to it.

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
    found = list(needs(client, stack))
    ports = {edge.server or edge.address: edge.port for edge in found if edge.port}
    alike = defaultdict[tuple[Object | str, int | None], list[Edge]](list)
    for edge in found:
        server = edge.server or edge.address
        alike[server, edge.port or ports.get(server)].append(edge)
    for (_, port), group in alike.items():
        edge = max(group, key=lambda edge: (edge.waits, edge.is_sure))
        kind = server_of(max(group, key=lambda edge: (bool(edge.port), bool(edge.scheme))), stack)
        backends = servers(edge.service, stack) if edge.service else filter(None, [edge.server])
        evidence = tuple(dict.fromkeys(edge.evidence for edge in group))
        yield Dependency(edge, port or kind.port, kind.category, tuple(backends), evidence)


def start_order(stack: Stack, dependencies: list[Dependency]) -> tuple[list[Wave], Wave]:
    """Return the waves of a start, and the objects that are in a deadlock or wait for one.

    The order respects all waits, and all addresses that are not part of a cycle.
    """
    needs = Startup(stack).reached
    calls = [(start, end) for start, end in _calls(dependencies) if {start, end} <= needs.keys()]
    component = components(with_edges(needs, calls))
    needs = with_edges(needs, (call for call in calls if component[call[0]] != component[call[1]]))
    depth: dict[Need | Stage, int] = {}
    for node in TopologicalSorter(needs).static_order():
        depth[node] = max((depth[part] for part in needs[node]), default=0) + _takes_a_wave(node)
    waves = defaultdict[int, list[Object]](list)
    subjects: list[Workload | Release] = [*stack.releases, *stack.workloads]
    for subject in sorted(subjects, key=lambda subject: (subject.namespace, subject.name)):
        milestone = Milestone.STARTED if isinstance(subject, Release) else Milestone.READY
        waves[depth.get(stages(subject, milestone)[-1], 0)].append(subject)
    return [waves[number] for number in sorted(waves) if number], waves[0]


def _calls(dependencies: list[Dependency]) -> Iterator[tuple[Stage, Stage]]:
    """Yield the start of each client that does not wait, with the readiness of its server."""
    for dependency in dependencies:
        if not dependency.edge.waits and dependency.category is not Category.TELEMETRY:
            start = stages(dependency.edge.client, Milestone.STARTED)
            for backend in dependency.backends:
                if isinstance(backend, Workload):
                    yield from product(start, stages(backend, Milestone.READY)[-1:])


def _takes_a_wave(node: Need | Stage) -> bool:
    """Return True for a start. All pods of a StatefulSet share one wave."""
    if isinstance(node, Need) or node.milestone is not Milestone.STARTED:
        return False
    subject = node.subject
    return isinstance(subject, Release) or not (
        subject.is_ordered and node.pod in subject.pod_names[1:]
    )

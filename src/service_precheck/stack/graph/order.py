"""Sort a stack into waves. Each wave can start once the earlier ones are ready."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from graphlib import TopologicalSorter
from itertools import product

from service_precheck.stack.model.graphs import components, with_edges
from service_precheck.stack.model.objects import Object, Release, Stack, Workload
from service_precheck.stack.model.servers import Category
from service_precheck.stack.model.startup import Milestone, Need, Stage, Startup, stages

from .dependencies import Dependency


@dataclass(frozen=True)
class StartOrder:
    """The waves of a stack. The `blocked` objects are in a deadlock, or wait for one."""

    waves: list[list[Object]]
    blocked: list[Object]


def start_order(stack: Stack, dependencies: list[Dependency]) -> StartOrder:
    """Return an order that respects all waits, and all addresses that are not part of a cycle."""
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
    return StartOrder([waves[number] for number in sorted(waves) if number], waves[0])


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
    return isinstance(subject, Release) or not (subject.is_ordered and node.pod in subject.pods[1:])

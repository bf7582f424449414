"""The content that all formats share: the dependencies, and the waves of the start."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from graphlib import TopologicalSorter

from service_precheck.catalogue.rows import Category
from service_precheck.core.text import escaped
from service_precheck.stack.model.graphs import components, with_edges
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.start.startup import Milestone, Need, Stage, Startup, stages

from .dependencies import MergedEdge, clients_of, dependencies

# The objects that can start once those of the earlier waves are ready.
Wave = list[Object]
_Step = Need | Stage


class Graph:
    """The dependencies and the start order of one stack."""

    def __init__(self, stack: Stack) -> None:
        self.name = stack.name
        self.dependencies = list(dependencies(stack))
        self.waves, self.blocked = _start_order(stack, self.dependencies)
        self.clients = clients_of(stack)
        self._names = Counter(map(_short_name, self.clients))

    def label(self, resource: Object) -> str:
        """Return a short name for an object, or its full name if the short one is ambiguous."""
        name = _short_name(resource)
        return escaped(full_name(resource) if self._names[name] > 1 else name)


def _short_name(resource: Object) -> str:
    return resource.name if isinstance(resource, Workload) else str(resource)


def full_name(resource: Object) -> str:
    """Return a name that is unique in a stack, such as `shop/deployment/web`."""
    return f"{resource.namespace}/{resource}"


def _start_order(stack: Stack, dependencies: list[MergedEdge]) -> tuple[list[Wave], Wave]:
    """Return the waves of a start, and the objects that are in a deadlock or wait for one.

    The order respects all unlimited waits, and other waits and addresses outside of cycles.
    """
    prerequisites = _with_calls(Startup(stack).reached, dependencies)
    numbers = _wave_numbers(prerequisites)
    waves = defaultdict[int, Wave](list)
    blocked: Wave = []
    for client in sorted(clients_of(stack), key=lambda client: (client.namespace, client.name)):
        milestone = Milestone.STARTED if isinstance(client, Release) else Milestone.READY
        last = stages(client, milestone)[-1]
        if last in numbers:
            waves[numbers[last]].append(client)
        else:
            blocked.append(client)
    return [waves[number] for number in sorted(waves)], blocked


def _with_calls(
    reached: dict[_Step, list[_Step]], dependencies: list[MergedEdge]
) -> dict[_Step, list[_Step]]:
    """Return the prerequisites of each step, as if clients waited wherever they safely can."""
    calls = [call for call in _calls(dependencies) if reached.keys() >= set(call)]
    component = components(with_edges(reached, calls))
    outside_cycles = [(start, end) for start, end in calls if component[start] != component[end]]
    return with_edges(reached, outside_cycles)


def _calls(dependencies: list[MergedEdge]) -> Iterator[tuple[Stage, Stage]]:
    """Yield the start of each client that can do without its server, with that one's readiness."""
    for dependency in dependencies:
        edge = dependency.edge
        # `Startup` may have skipped a server of `auto`.
        is_guess = edge.wait and edge.wait.guessed_from
        if edge.waits and not (edge.is_limited or is_guess):
            continue
        if dependency.category is Category.TELEMETRY and not edge.waits:
            continue
        for backend in dependency.backends:
            if not isinstance(backend, Workload):
                continue
            ready = stages(backend, Milestone.READY)[-1]
            for start in stages(edge.client, Milestone.STARTED):
                yield start, ready


def _wave_numbers(prerequisites: dict[_Step, list[_Step]]) -> dict[_Step, int]:
    numbers: dict[_Step, int] = {}
    for step in TopologicalSorter(prerequisites).static_order():
        numbers[step] = max((numbers[earlier] for earlier in prerequisites[step]), default=0)
        if _takes_a_wave(step):
            numbers[step] += 1
    return numbers


def _takes_a_wave(step: _Step) -> bool:
    """Return True for a start. All pods of a StatefulSet share one wave."""
    if isinstance(step, Need) or step.milestone is not Milestone.STARTED:
        return False
    if isinstance(step.subject, Workload) and step.subject.is_ordered:
        return step.pod not in step.subject.pod_names[1:]
    return True

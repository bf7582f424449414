"""Show the dependencies of stacks as text, as JSON or as a diagram."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator
from itertools import groupby
from textwrap import TextWrapper

from service_precheck.catalogue.rows import Category
from service_precheck.core.text import escaped
from service_precheck.stack.diagram import Arrow, Box, Diagram, Line, Shape
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload

from .dependencies import Dependency, dependencies, start_order

VERSION = 1
COLUMNS = 80


class Graph:
    """The dependencies and the start order of one stack."""

    def __init__(self, stack: Stack) -> None:
        self.name = stack.name
        self.dependencies = dependencies(stack)
        self.waves, self.blocked = start_order(stack, self.dependencies)
        self.clients = [*stack.releases, *stack.workloads]
        self._names = Counter(map(_short_name, self.clients))

    def label(self, resource: Object) -> str:
        """Return a short name for an object, or its full name if the short one is ambiguous."""
        name = _short_name(resource)
        return escaped(_full_name(resource) if self._names[name] > 1 else name)


def text(graphs: list[Graph]) -> Iterator[str]:
    """Yield the dependencies of each client, and then the start order."""
    for number, graph in enumerate(graphs):
        if len(graphs) > 1:
            yield "\n" * bool(number) + f"# {escaped(graph.name)}\n"
        for client, group in groupby(graph.dependencies, lambda needed: needed.edge.client):
            yield graph.label(client)
            yield from (_wrapped(f"  {_verb(needed):10}", _phrase(needed)) for needed in group)
        yield "" if graph.dependencies else "No dependencies found.\n"
        yield "Start order:"
        for place, wave in enumerate(graph.waves, 1):
            yield _wrapped(f"{place:3}. ", ", ".join(map(graph.label, wave)))
        if graph.blocked:
            yield "Blocked by a deadlock (precheck lint and precheck why explain it):"
            yield _wrapped(" " * 5, ", ".join(map(graph.label, graph.blocked)))


def _wrapped(start: str, words: str) -> str:
    indent = " " * len(start)
    wrapper = TextWrapper(COLUMNS, start, indent, break_long_words=False, break_on_hyphens=False)
    return wrapper.fill(words)


def _verb(dependency: Dependency) -> str:
    edge = dependency.edge
    return "waits for" if edge.waits else "uses" if edge.is_sure else "may use"


def _phrase(dependency: Dependency) -> str:
    edge, (first, *more) = dependency.edge, dependency.evidence
    facts = [] if dependency.category is Category.SERVICE else [str(dependency.category)]
    facts += [] if edge.server else ["outside the stack"]
    facts.append(f"{first} and {len(more)} more" if more else str(first))
    port = f":{dependency.port}" if dependency.port else ""
    return escaped(f"{edge.address.removesuffix('.svc.cluster.local')}{port} ({'; '.join(facts)})")


def as_json(graphs: list[Graph]) -> Iterator[str]:
    """Yield one JSON object with the edges and the start orders of all stacks."""
    edges = [_fields(dependency, graph) for graph in graphs for dependency in graph.dependencies]
    stacks = [
        {
            "name": graph.name,
            "order": [list(map(_full_name, wave)) for wave in graph.waves],
            "blocked": list(map(_full_name, graph.blocked)),
        }
        for graph in graphs
    ]
    yield json.dumps({"v": VERSION, "edges": edges, "stacks": stacks}, indent=2)


def _fields(dependency: Dependency, graph: Graph) -> dict[str, object]:
    edge = dependency.edge
    return {
        "stack": graph.name,
        "from": _full_name(edge.client),
        "to": list(map(_full_name, dependency.backends)),
        "address": edge.address,
        "service": edge.service.name if edge.service else None,
        "port": dependency.port,
        "category": dependency.category,
        "waits": edge.waits,
        "certain": edge.is_sure,
        "evidence": [
            {"origin": evidence.origin, "container": evidence.container, "name": evidence.name}
            for evidence in dependency.evidence
        ],
    }


def mermaid(graphs: list[Graph]) -> Iterator[str]:
    """Yield the lines of a diagram for Mermaid."""
    return _diagram(graphs).mermaid()


def dot(graphs: list[Graph]) -> Iterator[str]:
    """Yield the lines of a diagram for Graphviz."""
    return _diagram(graphs).dot()


def _diagram(graphs: list[Graph]) -> Diagram:
    boxes: list[Box] = []
    arrows: list[Arrow] = []
    for graph in graphs:
        suffix = f" ({graph.name})" * (len(graphs) > 1)
        stores = (needed.backends for needed in graph.dependencies if needed.category.is_store)
        shapes = {backend: Shape.CYLINDER for backends in stores for backend in backends}
        blocked = set(graph.blocked)
        boxes += (
            Box(graph.label(client) + suffix, shapes.get(client, Shape.PLAIN), client in blocked)
            for client in graph.clients
        )
        arrows += (
            arrow for needed in graph.dependencies for arrow in _arrows(needed, graph, suffix)
        )
    return Diagram(boxes, arrows)


def _arrows(dependency: Dependency, graph: Graph, suffix: str) -> Iterator[Arrow]:
    edge = dependency.edge
    line = Line.DOTTED if dependency.category is Category.TELEMETRY else Line.PLAIN
    start, label = Box(graph.label(edge.client) + suffix), "" if edge.is_sure else "?"
    for end in list(map(graph.label, dependency.backends)) or [f"{edge.address} (outside)"]:
        yield Arrow(
            start, label, Box(end + suffix, Shape.ROUND), Line.THICK if edge.waits else line
        )


def _short_name(resource: Object) -> str:
    return resource.name if isinstance(resource, Workload) else str(resource)


def _full_name(resource: Object) -> str:
    return f"{resource.namespace}/{resource}"

"""Show the dependencies of stacks as text or as JSON."""

import json
from collections.abc import Iterator
from itertools import groupby, islice
from textwrap import TextWrapper

from service_precheck.catalogue.rows import Category
from service_precheck.core.text import escaped, listed
from service_precheck.stack.model.needs.edges import Edge

from .dependencies import MergedEdge
from .graph import Graph, full_name

VERSION = 1
COLUMNS = 80


def text(graphs: list[Graph]) -> Iterator[str]:
    """Yield the dependencies of each client, and then the start order."""
    for graph in graphs:
        if graph is not graphs[0]:
            yield ""
        if len(graphs) > 1:
            yield f"# {escaped(graph.name)}\n"
        yield from _dependency_lines(graph)
        yield ""
        yield from _order_lines(graph)


def _dependency_lines(graph: Graph) -> Iterator[str]:
    if not graph.dependencies:
        yield "No dependencies found."
    for client, group in groupby(graph.dependencies, lambda needed: needed.edge.client):
        yield graph.label(client)
        for dependency in group:
            yield _wrapped(f"  {_verb(dependency.edge):10}", _phrase(dependency))


def _order_lines(graph: Graph) -> Iterator[str]:
    yield "Start order:"
    for number, wave in enumerate(graph.waves, 1):
        yield _wrapped(f"{number:3}. ", ", ".join(map(graph.label, wave)))
    if graph.blocked:
        yield "Blocked by a deadlock (precheck lint and precheck why explain it):"
        yield _wrapped(" " * 5, ", ".join(map(graph.label, graph.blocked)))


def _wrapped(start: str, words: str) -> str:
    indent = " " * len(start)
    wrapper = TextWrapper(COLUMNS, start, indent, break_long_words=False, break_on_hyphens=False)
    return wrapper.fill(words)


def _verb(edge: Edge) -> str:
    if edge.waits:
        return "waits for"
    return "uses" if edge.is_sure else "may use"


def _phrase(dependency: MergedEdge) -> str:
    address = dependency.edge.address.removesuffix(".svc.cluster.local")
    if dependency.port:
        address += f":{dependency.port}"
    return escaped(f"{address} ({'; '.join(_facts(dependency))})")


def _facts(dependency: MergedEdge) -> Iterator[str]:
    if dependency.category is not Category.SERVICE:
        yield dependency.category
    if dependency.edge.server is None:
        yield "outside the stack"
    # The JSON has all places.
    yield listed(islice(dependency.evidence, 2))


def as_json(graphs: list[Graph]) -> Iterator[str]:
    """Yield one JSON object with the edges and the start orders of all stacks."""
    edges, stacks = [], []
    for graph in graphs:
        edges += [_fields(dependency, graph) for dependency in graph.dependencies]
        order = [list(map(full_name, wave)) for wave in graph.waves]
        blocked = list(map(full_name, graph.blocked))
        stacks.append({"name": graph.name, "order": order, "blocked": blocked})
    yield json.dumps({"v": VERSION, "edges": edges, "stacks": stacks}, indent=2)


def _fields(dependency: MergedEdge, graph: Graph) -> dict[str, object]:
    edge = dependency.edge
    return {
        "stack": graph.name,
        "from": full_name(edge.client),
        "to": list(map(full_name, dependency.backends)),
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

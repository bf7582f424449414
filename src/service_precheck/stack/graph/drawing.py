"""Show the dependencies of stacks as a diagram."""

from collections.abc import Iterator

from service_precheck.catalogue.rows import Category
from service_precheck.stack.diagram import Arrow, Box, Diagram, Line, Shape
from service_precheck.stack.model.objects.base import Object

from .dependencies import MergedEdge
from .graph import Graph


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
        suffix = f" ({graph.name})" if len(graphs) > 1 else ""
        boxes += _boxes(graph, suffix)
        for dependency in graph.dependencies:
            arrows += _arrows(dependency, graph, suffix)
    return Diagram(boxes, arrows, _legend(boxes, arrows))


def _legend(boxes: list[Box], arrows: list[Arrow]) -> str:
    """Return the meaning of each look that appears in the diagram."""
    lines = {arrow.line for arrow in arrows}
    meanings = {
        "thick arrow: waits for": Line.THICK in lines,
        "thin arrow: uses": Line.PLAIN in lines,
        "dotted arrow: sends telemetry to": Line.DOTTED in lines,
        "?: may use": any(arrow.label for arrow in arrows),
        "cylinder: database, cache or queue": any(box.shape is Shape.CYLINDER for box in boxes),
        "red: in a deadlock": any(box.is_marked for box in boxes),
    }
    return "; ".join(meaning for meaning, appears in meanings.items() if appears)


def _boxes(graph: Graph, suffix: str) -> Iterator[Box]:
    backing_services: set[Object] = set()
    for dependency in graph.dependencies:
        if dependency.category.is_backing_service:
            backing_services.update(dependency.backends)
    blocked = set(graph.blocked)
    for client in graph.clients:
        shape = Shape.CYLINDER if client in backing_services else Shape.PLAIN
        yield Box(graph.label(client) + suffix, shape, is_marked=client in blocked)


def _arrows(dependency: MergedEdge, graph: Graph, suffix: str) -> Iterator[Arrow]:
    edge = dependency.edge
    start = Box(graph.label(edge.client) + suffix)
    label = "" if edge.is_sure else "?"
    ends = list(map(graph.label, dependency.backends))
    if not ends:
        ends = [f"{edge.address} (outside)"]
    for end in ends:
        yield Arrow(start, label, Box(end + suffix, Shape.ROUND), _line(dependency))


def _line(dependency: MergedEdge) -> Line:
    if dependency.edge.waits:
        return Line.THICK
    if dependency.category is Category.TELEMETRY:
        return Line.DOTTED
    return Line.PLAIN

"""Searches in directed graphs that graphlib lacks. Each takes linear time, without recursion."""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping


def reachable[Vertex: Hashable](
    start: Vertex, successors: Callable[[Vertex], Iterable[Vertex | None]]
) -> set[Vertex]:
    """Return the vertices that one or more edges lead to. None is an edge that leads nowhere."""
    found, queue = set[Vertex](), [start]
    for vertex in queue:
        new = set(filter(None, successors(vertex))) - found
        found |= new
        queue += new
    return found


def with_edges[Vertex: Hashable](
    graph: Mapping[Vertex, Iterable[Vertex]], edges: Iterable[tuple[Vertex, Vertex]]
) -> dict[Vertex, list[Vertex]]:
    """Return a copy of a graph with further edges between its vertices."""
    extended = {vertex: list(ends) for vertex, ends in graph.items()}
    for start, end in edges:
        extended[start].append(end)
    return extended


def components[Vertex: Hashable](graph: dict[Vertex, list[Vertex]]) -> dict[Vertex, Vertex]:
    """Return one member of each vertex's strongly connected component (Kosaraju's algorithm)."""
    backwards = ((end, start) for start, ends in graph.items() for end in ends)
    transposed = with_edges(dict.fromkeys(graph, ()), backwards)
    finished = [vertex for vertex, _ in _postorder(graph, graph)]
    return dict(_postorder(transposed, reversed(finished)))


def _postorder[Vertex: Hashable](
    graph: dict[Vertex, list[Vertex]], roots: Iterable[Vertex]
) -> Iterator[tuple[Vertex, Vertex]]:
    """Yield each vertex when a depth-first search leaves it, with the root of that search."""
    unvisited = dict(graph)
    for root in roots:
        if root not in unvisited:
            continue
        path = [(root, iter(unvisited.pop(root)))]
        while path:
            current, successors = path[-1]
            vertex = next(successors, None)
            if vertex is None:
                path.pop()
                yield current, root
            elif vertex in unvisited:
                path.append((vertex, iter(unvisited.pop(vertex))))

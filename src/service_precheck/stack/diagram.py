"""Draw boxes and arrows in the languages of Mermaid and Graphviz."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from enum import Enum

from service_precheck.core.text import escaped


class _Look(Enum):
    def __init__(self, mermaid: str, dot: str) -> None:
        self.mermaid = mermaid
        self.dot = dot


class Shape(_Look):
    """The look of a box in Mermaid and in DOT."""

    PLAIN = "[{}]", "shape=box"
    CYLINDER = "[({})]", "shape=cylinder"
    ROUND = "([{}])", "shape=box, style=rounded"


class Line(_Look):
    """The look of an arrow in Mermaid and in DOT."""

    PLAIN = "-->", "penwidth=1"
    THICK = "==>", "penwidth=2.5"
    DOTTED = "-.->", "style=dashed, color=gray65, fontcolor=gray45, weight=0"


@dataclass(frozen=True)
class Box:
    """A box. Boxes with the same label are the same box."""

    label: str
    shape: Shape = field(default=Shape.PLAIN, compare=False)
    is_marked: bool = field(default=False, compare=False)


@dataclass(frozen=True)
class Arrow:
    """An arrow. Its label may be empty."""

    start: Box
    label: str
    end: Box
    line: Line = Line.PLAIN


class Diagram:
    """Arrows with their boxes, and further boxes. The first mention of a box sets its look.

    The `legend` is a line of text that explains the looks.
    """

    def __init__(self, boxes: Iterable[Box], arrows: Iterable[Arrow], legend: str = "") -> None:
        self._legend = legend
        self._arrows = list(dict.fromkeys(arrows))
        ends = (box for arrow in self._arrows for box in (arrow.start, arrow.end))
        self._ids = {box: f"n{at}" for at, box in enumerate(dict.fromkeys((*boxes, *ends)))}

    def mermaid(self) -> Iterator[str]:
        """Yield the lines of a Mermaid flowchart."""
        yield "flowchart LR"
        for box, name in self._ids.items():
            yield f"    {name}{box.shape.mermaid.format(_quoted(box.label, '#'))}"
            if box.is_marked:
                yield f"    style {name} stroke:red,stroke-width:4px"
        for arrow in self._arrows:
            line = arrow.line.mermaid
            if arrow.label:
                line += f"|{_quoted(arrow.label, '#')}|"
            yield f"    {self._ids[arrow.start]} {line} {self._ids[arrow.end]}"
        if self._legend:
            yield f"    legend[{_quoted(self._legend, '#')}]"
            yield "    style legend fill:none,stroke:none"

    def dot(self) -> Iterator[str]:
        """Yield the lines of a graph for Graphviz."""
        yield "digraph {"
        yield "    rankdir=LR; node [fontname=Helvetica]; edge [fontname=Helvetica, fontsize=10]"
        for box, name in self._ids.items():
            look = box.shape.dot
            if box.is_marked:
                look += ", color=red, penwidth=3"
            yield f"    {name} [label={_quoted(box.label, '&#')}, {look}]"
        for arrow in self._arrows:
            look = f"label={_quoted(arrow.label, '&#')}, {arrow.line.dot}"
            yield f"    {self._ids[arrow.start]} -> {self._ids[arrow.end]} [{look}]"
        if self._legend:
            yield f"    label={_quoted(self._legend, '&#')}; fontname=Helvetica; fontsize=10"
        yield "}"


def _quoted(text: str, entity: str) -> str:
    """Return a text in quotes. `entity` starts the number of a special character."""
    codes = (f"{entity}{ord(c)};" if c in '"#&<>`\\' else c for c in escaped(text))
    return f'"{"".join(codes)}"'

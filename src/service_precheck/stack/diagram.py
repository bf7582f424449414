"""Draw who waits for whom as a Mermaid diagram."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from service_precheck.core.text import escaped


def diagram(arrows: Iterable[tuple[str, str, str]], marked: Iterable[str] = ()) -> Iterator[str]:
    """Yield the lines of a diagram.

    Each arrow has a start, a text and an end. The `marked` boxes stand out.
    """
    numbers: dict[str, int] = {}

    def box(name: str) -> str:
        return f"n{numbers.setdefault(name, len(numbers))}[{_quoted(name)}]"

    yield "flowchart LR"
    for start, text, end in dict.fromkeys(arrows):
        yield f"    {box(start)} -->|{_quoted(text)}| {box(end)}"
    for name in marked:
        yield f"    {box(name)}"
        yield f"    style n{numbers[name]} stroke-width:4px"


def _quoted(text: str) -> str:
    codes = (f"#{ord(c)};" if c in '"#&<>`' else c for c in escaped(text))
    return f'"{"".join(codes)}"'

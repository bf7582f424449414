"""Reject YAML that is endless, huge or very deep once its aliases are replaced by their values.

This reads only the parser's events. libyaml crashes if it builds the nodes of a very deep document.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

import yaml

from service_precheck.core.errors import Mistake, OperatorError

MAX_DEPTH = 200
# Aliases may make a text this many times as long. A short text may grow to FREE_LENGTH characters.
MAX_GROWTH, FREE_LENGTH = 20, 1_000_000


@dataclass
class _Value:
    """A value of YAML, with its rough `size` in characters and its `depth` in levels."""

    size: int = 1
    depth: int = 0
    is_open: bool = False


def check_size(events: Iterable[yaml.Event], source: str, length: int) -> None:
    """Raise OperatorError if a text with `length` characters is too large or too deep."""
    anchors: dict[str | None, _Value] = {}
    path, total = [_Value()], 0
    for event in events:
        if isinstance(event, yaml.CollectionStartEvent):
            value = anchors[event.anchor] = _Value(is_open=True)
            path.append(value)
        elif isinstance(event, yaml.CollectionEndEvent):
            value = path.pop()
            value.is_open = False
        elif isinstance(event, yaml.ScalarEvent):
            value = anchors[event.anchor] = _Value(1 + len(event.value))
        elif isinstance(event, yaml.AliasEvent):
            value = anchors.get(event.anchor, _Value())
            total += value.size
            if value.is_open:
                raise _mistake("an alias is inside its own anchor", "remove it", source, event)
        else:
            continue
        if total > max(FREE_LENGTH, MAX_GROWTH * length):
            raise _mistake("the aliases repeat too much text", "use fewer", source, event)
        if len(path) + value.depth > MAX_DEPTH:
            problem = f"the YAML has more than {MAX_DEPTH} levels"
            raise _mistake(problem, "use fewer", source, event)
        if not value.is_open:
            path[-1].size += value.size
            path[-1].depth = max(path[-1].depth, value.depth + 1)


def _mistake(problem: str, remedy: str, source: str, event: yaml.Event) -> OperatorError:
    place = f"{source}:{event.start_mark.line + 1}" if event.start_mark else source
    return OperatorError((Mistake("", problem, remedy, place),))

"""Build the values of YAML documents from the parser's events.

PyYAML's own composer rejects an anchor that is defined twice, which YAML allows. It also crashes on
a very deep document, and does not limit aliases.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from functools import lru_cache

import yaml

from service_precheck.kubernetes.objects import Json, part

MAX_DEPTH = 200
# Aliases may make a text this many times as long. A short text may grow to FREE_LENGTH characters.
MAX_GROWTH, FREE_LENGTH = 20, 1_000_000
# libyaml is about ten times as fast, but not every PyYAML has it.
_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
# Only these can be numbers, booleans or null. Dates and `on` are text, as in kustomize.
_TYPED = re.compile(r"[-+]?\d[\w.+]{0,30}|true|false|null|~|", re.IGNORECASE)
# JSON writes an emoji as two escapes, which libyaml rejects.
_SURROGATE_PAIR = re.compile(r"\\u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2}", re.ASCII)


class InvalidYaml(Exception):
    """Raised with a problem that quotes no value, and with its line, from 1."""

    def __init__(self, problem: str, line: int) -> None:
        super().__init__(problem)
        self.line = line


def load(text: str) -> Iterator[tuple[Json, int]]:
    """Yield each mapping in a text, or the items of a List, with its line. Raises InvalidYaml."""
    try:
        yield from _Builder(_with_emojis(text)).documents()

    except yaml.MarkedYAMLError as error:
        line = _line_of_error(error, text)
        raise InvalidYaml(f"this is not valid YAML: {error.problem}", line) from None
    except yaml.reader.ReaderError as error:
        line = text.encode().count(b"\n", 0, error.position) + 1
        raise InvalidYaml("this is not valid YAML: it has a control character", line) from None


def _line_of_error(error: yaml.MarkedYAMLError, text: str) -> int:
    mark = error.problem_mark
    if error.context in ("while scanning a quoted scalar", "while scanning a simple key"):
        # The scanner notices a missing quote or colon only in a later line.
        mark = error.context_mark
    if mark is None:
        return 1
    last = text.rstrip().count("\n")
    return min(mark.line, last) + 1


class _Builder:
    def __init__(self, text: str) -> None:
        self._events = yaml.parse(text, _LOADER)
        self._max_size = max(FREE_LENGTH, MAX_GROWTH * len(text))
        # The rough number of characters so far, with aliases replaced by their values.
        self._size = 0
        self._deepest = 0
        # The value of each anchor, with its size and its number of levels.
        self._anchors: dict[str | None, tuple[object, int, int]] = {}
        self.lines: dict[int, int] = {}

    def documents(self) -> Iterator[tuple[Json, int]]:
        for event in self._events:
            if isinstance(event, yaml.NodeEvent):
                yield from self._items(self._value(event, 0))

    def _items(self, value: object) -> Iterator[tuple[Json, int]]:
        if not isinstance(value, dict):
            return
        if str(value.get("kind")).endswith("List") and "items" in value:
            for item in listed(value["items"]):
                yield from self._items(item)
        else:
            yield value, self.lines[id(value)]

    def _value(self, event: yaml.NodeEvent, depth: int) -> object:
        if event.anchor is None:
            return self._content(event, depth)
        if isinstance(event, yaml.AliasEvent):
            if event.anchor not in self._anchors:
                raise InvalidYaml("an alias has no complete anchor before it", _line(event))
            value, size, levels = self._anchors[event.anchor]
            self._grow(event, size, depth + levels)
            return value
        size, deepest = self._size, self._deepest
        self._deepest = depth
        value = self._content(event, depth)
        self._anchors[event.anchor] = value, self._size - size, self._deepest - depth
        self._deepest = max(deepest, self._deepest)
        return value

    def _content(self, event: yaml.NodeEvent, depth: int) -> object:
        if isinstance(event, yaml.ScalarEvent):
            self._size += 1 + len(event.value)
            is_plain = event.implicit[0] or str(event.tag).endswith((":int", ":bool"))
            return _scalar(event.value) if is_plain else event.value
        self._grow(event, 1, depth)
        if isinstance(event, yaml.SequenceStartEvent):
            return [self._value(child, depth + 1) for child in self._children()]
        return self._mapping(event, depth)

    def _children(self) -> Iterator[yaml.NodeEvent]:
        """Yield the first event of each node, until the current list or mapping ends."""
        for event in self._events:
            if not isinstance(event, yaml.NodeEvent):
                return
            yield event

    def _mapping(self, start: yaml.NodeEvent, depth: int) -> Json:
        mapping: Json = {}
        children = self._children()
        for child in children:
            key = self._value(child, depth + 1)
            value = self._value(next(children), depth + 1)
            if key == "<<":
                for merged in listed(value):
                    mapping = part(merged) | mapping
                continue
            if isinstance(key, (dict, list)):
                raise InvalidYaml("this is not valid YAML: a key is not text", _line(start))
            mapping[str(key)] = value
        self.lines[id(mapping)] = _line(start)
        return mapping

    def _grow(self, event: yaml.Event, size: int, depth: int) -> None:
        self._size += size
        self._deepest = max(self._deepest, depth)
        if self._size > self._max_size:
            raise InvalidYaml("the YAML aliases expand to too much text", _line(event))
        if depth > MAX_DEPTH:
            raise InvalidYaml(f"the YAML has more than {MAX_DEPTH} levels", _line(event))


def listed(value: object) -> list[object]:
    """Return a list as it is, nothing for null, and any other value as the only item."""
    if value is None:
        return []
    return value if isinstance(value, list) else [value]


@lru_cache(maxsize=4096)
def _scalar(text: str) -> object:
    try:
        return yaml.safe_load(text) if _TYPED.fullmatch(text) else text
    except ValueError:
        return text


def _line(event: yaml.Event) -> int:
    return event.start_mark.line + 1 if event.start_mark else 1


def _with_emojis(text: str) -> str:
    return _SURROGATE_PAIR.sub(lambda pair: json.loads(f'"{pair[0]}"'), text)

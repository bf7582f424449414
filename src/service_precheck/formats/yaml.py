"""Build the values of YAML documents from the events of PyYAML's parser.

PyYAML's own composer rejects an anchor that is defined twice, which YAML allows. It also crashes on
a very deep document, does not limit aliases, and turns some names into dates or numbers.
"""

import json
import re
from collections.abc import Callable, Iterator

import yaml

from .text import InvalidText

# The most levels of lists and mappings.
MAX_DEPTH = 200
# Aliases may make a text this many times as long. A short text may grow to FREE_LENGTH characters.
MAX_GROWTH, FREE_LENGTH = 20, 1_000_000
# libyaml is about ten times as fast, but not every PyYAML has it.
_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
# JSON writes an emoji as two escapes, which libyaml rejects.
_SURROGATE_PAIR = re.compile(r"\\u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2}", re.ASCII)


class Documents:
    """The values of the documents in a text. Iterate once; that raises InvalidText.

    `read_word` returns the value of a scalar without quotes, because programs differ in that.
    With `keeps_tags`, `!secret db` is that whole text, and not only `db`.
    `lines` has the line of each mapping that has been built, by its `id`.
    """

    def __init__(
        self, text: str, read_word: Callable[[str], object], *, keeps_tags: bool = False
    ) -> None:
        self._keeps_tags = keeps_tags
        self._text = text
        self._read_word = read_word
        self._events = yaml.parse(_with_emojis(text), _LOADER)
        self._max_size = max(FREE_LENGTH, MAX_GROWTH * len(text))
        # The rough number of characters so far, with aliases replaced by their values.
        self._size = 0
        self._deepest = 0
        # The value of each anchor, with its size and its number of levels.
        self._anchors: dict[str | None, tuple[object, int, int]] = {}
        self.lines: dict[int, int] = {}

    def __iter__(self) -> Iterator[object]:
        try:
            for event in self._events:
                if isinstance(event, yaml.NodeEvent):
                    yield self._value(event, 0)
        except yaml.MarkedYAMLError as error:
            line = _line_of_error(error, self._text)
            raise InvalidText(f"this is not valid YAML: {error.problem}", line) from None
        except yaml.reader.ReaderError as error:
            line = self._text.encode().count(b"\n", 0, error.position) + 1
            raise InvalidText("this is not valid YAML: it has a control character", line) from None

    def _value(self, event: yaml.NodeEvent, depth: int) -> object:
        if event.anchor is None:
            return self._content(event, depth)
        if isinstance(event, yaml.AliasEvent):
            if event.anchor not in self._anchors:
                raise InvalidText("an alias has no complete anchor before it", _line(event))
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
            if self._keeps_tags and re.match(r"!\w", event.tag or ""):
                return f"{event.tag} {event.value}"
            is_plain = event.implicit[0] or str(event.tag).endswith((":int", ":bool"))
            return self._read_word(event.value) if is_plain else event.value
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

    def _mapping(self, start: yaml.NodeEvent, depth: int) -> dict[str, object]:
        mapping: dict[str, object] = {}
        children = self._children()
        for child in children:
            key = self._value(child, depth + 1)
            value = self._value(next(children), depth + 1)
            if key == "<<":
                for merged in listed(value):
                    mapping = merged | mapping if isinstance(merged, dict) else mapping
                continue
            if isinstance(key, (dict, list)):
                raise InvalidText("this is not valid YAML: a key is not text", _line(start))
            mapping[str(key)] = value
        self.lines[id(mapping)] = _line(start)
        return mapping

    def _grow(self, event: yaml.Event, size: int, depth: int) -> None:
        self._size += size
        self._deepest = max(self._deepest, depth)
        if self._size > self._max_size:
            raise InvalidText("the YAML aliases expand to too much text", _line(event))
        if depth > MAX_DEPTH:
            raise InvalidText(f"the YAML has more than {MAX_DEPTH} levels", _line(event))


def listed(value: object) -> list[object]:
    """Return a list as it is, nothing for null, and any other value as the only item."""
    if value is None:
        return []
    return value if isinstance(value, list) else [value]


def _line_of_error(error: yaml.MarkedYAMLError, text: str) -> int:
    mark = error.problem_mark
    if error.context in ("while scanning a quoted scalar", "while scanning a simple key"):
        # The scanner notices a missing quote or colon only in a later line.
        mark = error.context_mark
    if mark is None:
        return 1
    last = text.rstrip().count("\n")
    return min(mark.line, last) + 1


def _line(event: yaml.Event) -> int:
    return event.start_mark.line + 1 if event.start_mark else 1


def _with_emojis(text: str) -> str:
    return _SURROGATE_PAIR.sub(lambda pair: json.loads(f'"{pair[0]}"'), text)

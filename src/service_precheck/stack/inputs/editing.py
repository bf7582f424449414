"""Add a folder to a kustomization, and keep every other character.

The parser's marks show where the new text goes. See decision 26.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from textwrap import indent

import yaml

from .documents import InvalidYaml, load_values

# The parser ends a line at these characters too, but our patterns do not.
_RARE_LINE_BREAK = re.compile(r"\r(?!\n)|[\x85\u2028\u2029]")


class NotEditable(Exception):
    """Raised if an insertion would have to rewrite the text around it."""


@dataclass
class _Node:
    """A YAML value. `end` is the index after its last character, without later comments."""

    event: yaml.NodeEvent
    start: int
    end: int
    column: int
    children: list[_Node] = field(default_factory=list)

    @property
    def text(self) -> str | None:
        return self.event.value if isinstance(self.event, yaml.ScalarEvent) else None

    @property
    def is_list(self) -> bool:
        return isinstance(self.event, yaml.SequenceStartEvent)

    @property
    def is_flow(self) -> bool:
        return isinstance(self.event, yaml.CollectionStartEvent) and bool(self.event.flow_style)

    @property
    def entries(self) -> dict[str | None, tuple[_Node, _Node]]:
        """The keys and values of a mapping, by their names."""
        if not isinstance(self.event, yaml.MappingStartEvent):
            return {}
        pairs = zip(self.children[::2], self.children[1::2], strict=True)
        return {key.text: (key, value) for key, value in pairs}


def _with_item(text: str, name: str, item: str, document: int) -> str:
    """Return a text with another line in a document's list. Raises NotEditable.

    This creates the list if it is absent. It must not be in brackets, or an alias.
    """
    if not text.endswith("\n"):
        ended = text + _line_break(text)
        new = _with_item(ended, name, item, document)
        # A needless line break would change the value of a block scalar at the end.
        return new if new.startswith(ended) else new.removesuffix(_line_break(text))
    if _RARE_LINE_BREAK.search(text):
        raise NotEditable
    mapping = _documents(text)[document]
    if mapping.is_flow or not mapping.entries:
        raise NotEditable
    column = mapping.children[0].column

    if name not in mapping.entries:
        entry = f"{name}:\n" + indent(item, _list_indentation(text))
        return _inserted(text, _after_comments(text, mapping.end, column), entry, column)
    key, value = mapping.entries[name]
    if value.start == value.end:
        item = indent(item, _list_indentation(text))
        return _inserted(text, _next_line(text, key.end), item, column)
    if not value.is_list or value.is_flow:
        raise NotEditable
    previous = [key, *value.children][-1]
    return _inserted(text, _next_line(text, previous.end), item, _dash_column(text, key))


def with_folder(text: str, name: str, folder: str) -> str:
    """Return a kustomization that has a subfolder in one of its lists. Raises NotEditable."""
    roots = _documents(text)
    index = next((index for index, root in enumerate(roots) if root.entries), None)
    if index is None:
        raise NotEditable
    root = roots[index]
    spelling = f"./{folder}" if "- ./" in text else folder
    if name in root.entries:
        value = root.entries[name][1]
        for item in value.children:
            if str(item.text).removeprefix("./").removesuffix("/") == folder:
                return text
        if value.is_flow:
            return _in_brackets(text, value, spelling)
    elif root.is_flow:
        return _in_brackets(text, root, f'"{name}": ["{spelling}"]')
    return _valid(_with_item(text, name, f"- {spelling}\n", index))


def _line_break(text: str) -> str:
    """Return the characters that end the lines of a file."""
    return "\r\n" if "\r\n" in text else "\n"


def _in_brackets(text: str, collection: _Node, item: str) -> str:
    index = collection.end - 1
    if collection.children:
        index, item = collection.children[-1].end, f", {item}"
    return _valid(text[:index] + item + text[index:])


def _valid(text: str) -> str:
    """Return an edited text. Raises NotEditable if the edit broke it, as after an empty key."""
    try:
        load_values(text)
    except InvalidYaml:
        raise NotEditable from None
    return text


def _inserted(text: str, index: int, lines: str, column: int) -> str:
    return (
        text[:index] + indent(lines, " " * column).replace("\n", _line_break(text)) + text[index:]
    )


def _next_line(text: str, end: int) -> int:
    """Return the start of the line after a value. A block scalar includes its line break."""
    return text.index("\n", end - 1) + 1


def _after_comments(text: str, end: int, column: int) -> int:
    """Like `_next_line`, but skip the items that somebody has commented out."""
    index = _next_line(text, end)
    comment = re.compile(rf"( {{{column},}}#| *# *- ).*\n")
    while found := comment.match(text, index):
        index = found.end()
    return index


def _dash_column(text: str, key: _Node) -> int:
    dash = re.compile(r"\n( *)-").search(text, key.end)
    if dash is None:
        raise NotEditable
    return len(dash[1])


def _list_indentation(text: str) -> str:
    """Return the spaces by which a file indents a list below its key."""
    first = re.search(r"^( *)\w+: *(?:#.*)?\r?\n\1( *)- ", text, re.MULTILINE)
    return first[2] if first else "  "


def _documents(text: str) -> list[_Node]:
    # Unlike those of libyaml, the marks of this loader are indexes into the text.
    events = yaml.parse(text, yaml.SafeLoader)
    try:
        return [_node(event, events) for event in events if isinstance(event, yaml.NodeEvent)]
    except (yaml.YAMLError, RecursionError):
        raise NotEditable from None


def _node(first: yaml.NodeEvent, events: Iterator[yaml.Event]) -> _Node:
    assert first.start_mark
    node = _Node(first, first.start_mark.index, _end(first), first.start_mark.column)
    if not isinstance(first, yaml.CollectionStartEvent):
        return node
    event = next(events)
    while isinstance(event, yaml.NodeEvent):
        node.children.append(_node(event, events))
        event = next(events)
    node.end = _end(event) if node.is_flow else node.children[-1].end
    return node


def _end(event: yaml.Event) -> int:
    assert event.end_mark
    return event.end_mark.index

"""Parse a configuration file, which is YAML or JSON.

This module uses only PyYAML's events. Its loaders would turn some names into dates or numbers, and
the fast one crashes on deep nesting. Here, a word without quotes becomes null, a boolean, an
integer or a string.
"""

import re
from collections.abc import Iterator
from contextlib import suppress

import yaml

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked

from . import json

_WORDS = {
    spelling: value
    for value, words in ((None, "~ null"), (True, "true yes on"), (False, "false no off"))
    for word in words.split()
    for spelling in (word, word.upper(), word.capitalize())
}
# Only integers that are valid in JSON. A word like 007 keeps its leading zeros.
_INTEGER = re.compile(r"0|-?[1-9][0-9]{0,17}")
# The loader written in C is twenty times as fast, but some installations lack it.
_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


def read(text: str, path: str) -> object:
    """Return the first document in the text of the file at `path`, or None if there is none.

    Raises NotReady (`local`) if any document is invalid.
    """
    with suppress(ValueError):
        return json.parse(text.encode())
    try:
        events = yaml.parse(text, _LOADER)
        starts = (event for event in events if isinstance(event, yaml.NodeEvent))
        documents = [_value(start, events, {}, 0) for start in starts]
    except (yaml.YAMLError, ValueError) as error:
        raise blocked(Cause.LOCAL, f"{path} is not valid YAML") from error
    return documents[0] if documents else None


def _value(
    start: yaml.NodeEvent, events: Iterator[yaml.Event], anchors: dict[str, object], depth: int
) -> object:
    """Return the value that begins with an event. Raises ValueError if it is nested too deeply."""
    if depth > json.MAX_DEPTH:
        raise ValueError("nested too deeply")
    if isinstance(start, yaml.AliasEvent):
        return anchors.get(str(start.anchor))
    value: object
    if isinstance(start, yaml.ScalarEvent):
        value = _plain(start.value) if start.implicit[0] else start.value
    else:
        items = []
        while isinstance(event := next(events), yaml.NodeEvent):
            items.append(_value(event, events, anchors, depth + 1))
        value = items if isinstance(start, yaml.SequenceStartEvent) else _mapping(items)
    if start.anchor:
        anchors[start.anchor] = value
    return value


def _mapping(items: list[object]) -> dict[str, object]:
    """Return the mapping whose keys and values alternate in a list."""
    mapping: dict[str, object] = {}
    for key, value in zip(items[::2], items[1::2], strict=True):
        if isinstance(key, list | dict):
            # With aliases, its text could fill the memory.
            continue
        if key == "<<":
            for merged in value if isinstance(value, list) else [value]:
                if isinstance(merged, dict):
                    mapping = merged | mapping
        else:
            mapping[str(key)] = value
    return mapping


def _plain(word: str) -> object:
    """Return the value of a word that has no quotes."""
    return int(word) if _INTEGER.fullmatch(word) else _WORDS.get(word, word or None)

"""Parse a kubeconfig file, which is YAML or JSON.

This module uses only PyYAML's events. Its loaders would turn some names into dates or numbers, and
the fast one crashes on deep nesting. Here, a word without quotes becomes null, a boolean, an
integer or a string.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress

import yaml

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.net import json

_NULLS = ("", "~", "null", "Null", "NULL")
_BOOLEANS = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}


def read(text: str, path: str) -> object:
    """Return the parsed text of a kubeconfig file, or None if the text is empty.

    Raises NotReady (`local`) if the text is invalid. Error messages show `path`.
    """
    with suppress(ValueError):
        return json.parse(text.encode())
    # The loader written in C is twenty times as fast as the other one, but some installations lack
    # it.
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    try:
        return _Document(yaml.parse(text, loader)).value()
    except (yaml.YAMLError, ValueError) as error:
        raise blocked(Cause.LOCAL, f"{path} is not valid YAML") from error


class _Document:
    """The first document in a stream of PyYAML's events."""

    def __init__(self, events: Iterator[yaml.Event]) -> None:
        self._events = events
        self._anchors: dict[str | None, object] = {}

    def value(self) -> object:
        """Return the value of the first document, or None if there is no document.

        Parse the other documents, too, to find errors in them.
        """
        values = [
            self._value(next(self._events), json.MAX_DEPTH)
            for event in self._events
            if isinstance(event, yaml.DocumentStartEvent)
        ]
        return values[0] if values else None

    def _value(self, event: yaml.Event, levels: int) -> object:
        """Return the value that starts with `event`.

        Raises ValueError if it has more than this many levels.
        """
        if levels < 0:
            raise ValueError("nested too deeply")
        if isinstance(event, yaml.AliasEvent):
            return self._anchors.get(event.anchor)
        value: object
        if isinstance(event, yaml.SequenceStartEvent):
            value = [self._value(item, levels - 1) for item in self._until(yaml.SequenceEndEvent)]
        elif isinstance(event, yaml.MappingStartEvent):
            value = self._mapping(levels - 1)
        else:
            assert isinstance(event, yaml.ScalarEvent)
            value = _plain(event.value) if event.implicit[0] else event.value
        if event.anchor is not None:
            self._anchors[event.anchor] = value
        return value

    def _mapping(self, levels: int) -> dict[str, object]:
        mapping: dict[str, object] = {}
        for event in self._until(yaml.MappingEndEvent):
            key, value = self._value(event, levels), self._value(next(self._events), levels)
            if key == "<<":
                for merged in value if isinstance(value, list) else [value]:
                    mapping = {**merged, **mapping} if isinstance(merged, dict) else mapping
            else:
                mapping[str(key)] = value
        return mapping

    def _until(self, end: type[yaml.Event]) -> Iterator[yaml.Event]:
        while not isinstance(event := next(self._events), end):
            yield event


def _plain(word: str) -> object:
    """Return the value of a YAML word that has no quotes."""
    if word in _NULLS:
        return None
    if word.lower() in _BOOLEANS and word in (word.lower(), word.upper(), word.capitalize()):
        return _BOOLEANS[word.lower()]
    # Convert only integers that are valid in JSON. A word like 007 keeps its leading zeros.
    if re.fullmatch(r"0|-?[1-9][0-9]{0,17}", word):
        return int(word)
    return word

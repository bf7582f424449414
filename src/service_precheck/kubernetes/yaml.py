"""Parse a kubeconfig file, which is YAML or JSON.

JSON needs no other package. YAML needs PyYAML, which `service-precheck[kubeconfig]` installs. This module
uses PyYAML only to split the text into events. PyYAML's own conversion of words would turn some names into
dates or numbers. Here, a word without quotes becomes null, a boolean, an integer or a string.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.net import json

_NOTHING = ("", "~", "null", "Null", "NULL")
_TRUTHS = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}


def read(text: str, path: str) -> object:
    """Return the parsed text of a kubeconfig file, or None if the text is empty.

    Raises NotReady (`local`) if the text is invalid. Error messages show `path`.
    """
    try:
        return json.parse(text.encode())
    except ValueError:
        pass
    try:
        import yaml
    except ImportError as error:
        hint = (
            "pip install 'service-precheck[kubeconfig]', or convert the file with "
            "kubectl config view --raw -o json"
        )
        raise blocked(Cause.LOCAL, f"{path} is YAML, but PyYAML is not installed", hint) from error
    # The loader written in C is twenty times as fast as the other one, but some installations lack it.
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    try:
        return _Document(yaml.parse(text, loader)).value()
    except (yaml.YAMLError, ValueError) as error:
        raise blocked(Cause.LOCAL, f"{path} is not valid YAML") from error


class _Document:
    """The first document in a stream of PyYAML's events."""

    def __init__(self, events: Iterator[Any]) -> None:
        self._events = events
        self._anchors: dict[str, object] = {}

    def value(self) -> object:
        """Return the value of the first document, or None if there is no document.

        Parse the other documents, too, to find errors in them.
        """
        values = [
            self._value(next(self._events), json.MAX_DEPTH)
            for event in self._events
            if _kind(event) == "DocumentStartEvent"
        ]
        return values[0] if values else None

    def _value(self, event: Any, levels: int) -> object:  # noqa: ANN401 a class of PyYAML, which may not be installed
        """Return the value that starts with `event`. Raises ValueError if it has more than this many levels."""
        if levels < 0:
            raise ValueError("nested too deeply")
        kind = _kind(event)
        if kind == "AliasEvent":
            return self._anchors.get(event.anchor)
        made: object
        if kind == "SequenceStartEvent":
            made = [self._value(one, levels - 1) for one in self._until("SequenceEndEvent")]
        elif kind == "MappingStartEvent":
            made = self._mapping(levels - 1)
        else:
            made = _plain(event.value) if event.implicit[0] else event.value
        if event.anchor is not None:
            self._anchors[event.anchor] = made
        return made

    def _mapping(self, levels: int) -> dict[str, object]:
        made: dict[str, object] = {}
        for event in self._until("MappingEndEvent"):
            key, value = self._value(event, levels), self._value(next(self._events), levels)
            if key == "<<":
                for one in value if isinstance(value, list) else [value]:
                    made = {**one, **made} if isinstance(one, dict) else made
            else:
                made[str(key)] = value
        return made

    def _until(self, end: str) -> Iterator[Any]:
        while _kind(event := next(self._events)) != end:
            yield event


def _kind(event: object) -> str:
    return type(event).__name__


def _plain(word: str) -> object:
    """Return the value of a YAML word that has no quotes."""
    if word in _NOTHING:
        return None
    if word.lower() in _TRUTHS and word in (word.lower(), word.upper(), word.capitalize()):
        return _TRUTHS[word.lower()]
    digits = word.removeprefix("-")
    # Convert only integers that are valid in JSON. A word like 007 keeps its leading zeros.
    if digits.isascii() and digits.isdecimal() and len(digits) < 19 and str(int(word)) == word:
        return int(word)
    return word

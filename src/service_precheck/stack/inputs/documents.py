"""Read the objects in the text of manifests, as kubectl does."""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache

import yaml

from service_precheck.formats.yaml import Documents, listed
from service_precheck.kubernetes.objects import Json

# Only these can be numbers, booleans or null. Dates and `on` are text, as in kustomize.
_TYPED = re.compile(r"[-+]?\d[\w.+]{0,30}|true|false|null|~|", re.IGNORECASE)
_OBJECT_START = re.compile(r"\s*(?=\{)")


def load(text: str) -> Iterator[tuple[Json, int]]:
    """Yield each mapping in a text, or the items of a List, with its line. Raises InvalidText."""
    documents = Documents(_with_separators(text), _scalar)
    for document in documents:
        for item in _items(document):
            yield item, documents.lines[id(item)]


def _with_separators(text: str) -> str:
    """Return JSON objects in a row, as `jq` prints them, as documents of YAML in the same lines."""
    objects: list[str] = []
    end = 0
    with suppress(ValueError, RecursionError):
        while start := _OBJECT_START.match(text, end):
            _, following = json.JSONDecoder().raw_decode(text, start.end())
            space = start[0].rpartition("\n")[0] + "\n--- " if objects else start[0]
            objects.append(space + text[start.end() : following])
            end = following
    return "".join(objects) + text[end:]


def _items(value: object) -> Iterator[Json]:
    if not isinstance(value, dict):
        return
    if str(value.get("kind")).endswith("List") and "items" in value:
        for item in listed(value["items"]):
            yield from _items(item)
    else:
        yield value


@lru_cache(maxsize=4096)
def _scalar(text: str) -> object:
    try:
        return yaml.safe_load(text) if _TYPED.fullmatch(text) else text
    except ValueError:
        return text

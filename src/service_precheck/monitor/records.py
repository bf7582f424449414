"""Converts dataclasses to JSON and back. Their annotations are the schema."""

from __future__ import annotations

import dataclasses
import functools
import json
from enum import Enum
from types import UnionType
from typing import Any, TypeVar, cast, get_args, get_origin, get_type_hints

Record = TypeVar("Record")


def encode(record: object) -> bytes:
    """Return a dataclass as JSON."""
    return json.dumps(record, default=_fields).encode()


def decode(kind: type[Record], data: bytes) -> Record | None:
    """Return the dataclass in a JSON text, or None if the text does not match its annotations."""
    try:
        return cast("Record", _convert(kind, json.loads(data)))
    except (KeyError, OverflowError, RecursionError, TypeError, ValueError):
        return None


def _fields(record: Any) -> dict[str, object]:  # noqa: ANN401 any dataclass
    # `dataclasses.asdict` would copy each value, after every probe.
    return {field.name: getattr(record, field.name) for field in dataclasses.fields(record)}


@functools.cache
def _field_types(kind: type[Any]) -> dict[str, object]:
    hints = get_type_hints(kind)
    return {field.name: hints[field.name] for field in dataclasses.fields(kind)}


def _convert(kind: Any, value: Any) -> object:  # noqa: ANN401 any annotation, and any JSON
    """Return a value as this type: a dataclass, a tuple, an enum, a scalar or `X | None`."""
    arguments = get_args(kind)
    if get_origin(kind) is UnionType:
        return None if value is None else _convert(arguments[0], value)
    if get_origin(kind) is tuple:
        kinds = [arguments[0]] * len(value) if ... in arguments else arguments
        return tuple(_convert(*pair) for pair in zip(kinds, value, strict=True))
    if kind is float or issubclass(kind, Enum):
        return kind(value)
    if kind in (bool, int, str):
        if not isinstance(value, kind):
            raise TypeError(kind)
        return value
    return kind(**{name: _convert(hint, value[name]) for name, hint in _field_types(kind).items()})

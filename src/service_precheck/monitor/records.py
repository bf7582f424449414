"""Converts records and tuples to JSON and back. Their annotations are the schema."""

import functools
import inspect
import json
import operator
from collections.abc import Callable
from enum import Enum
from types import UnionType
from typing import Any, cast, get_args, get_origin, get_type_hints


def encode(record: object) -> bytes:
    """Return a record as JSON."""
    return json.dumps(record, default=_fields).encode()


def decode[Record](kind: type[Record], data: bytes) -> Record | None:
    """Return the record in a JSON text, or None if the text does not match its annotations."""
    try:
        return cast("Record", _reader(cast("type", kind))(json.loads(data)))
    except KeyError, OverflowError, RecursionError, TypeError, ValueError:
        return None


def _fields(record: object) -> dict[str, object]:
    kind: type = type(record)
    return {name: getattr(record, name) for name in _field_types(kind)}


@functools.cache
def _field_types(kind: Any) -> dict[str, object]:  # noqa: ANN401 any class
    """Return the types of a record's fields, which are the parameters of its constructor."""
    hints = get_type_hints(kind) or get_type_hints(kind.__init__)
    return {name: hints[name] for name in inspect.signature(kind).parameters}


@functools.cache
def _reader(kind: Any) -> Callable[[Any], object]:  # noqa: ANN401 any annotation
    """Return a function that converts JSON to a record, an enum, a scalar or `X | None`."""
    arguments = get_args(kind)
    if get_origin(kind) is UnionType:
        read = _reader(arguments[0])
        return lambda value: None if value is None else read(value)
    if ... in arguments:
        read = _reader(arguments[0])
        return lambda values: tuple(map(read, values))
    if get_origin(kind) is tuple:
        return functools.partial(_read_items, [_reader(argument) for argument in arguments])
    if kind in (bool, int, str):
        return functools.partial(_require, kind)
    if kind is float:
        return float
    if issubclass(kind, Enum):
        return {member.value: member for member in kind}.__getitem__
    # A record may contain itself, so look up the readers of its fields only when they are used.
    types = _field_types(kind)
    if issubclass(kind, tuple):
        return lambda values: kind(*_read_items(list(map(_reader, types.values())), values))
    return lambda value: kind(**{name: _reader(hint)(value[name]) for name, hint in types.items()})


def _read_items(readers: list[Callable[[Any], object]], values: list[object]) -> tuple[Any, ...]:
    return tuple(map(operator.call, readers, values, strict=True))


def _require(kind: type, value: object) -> object:
    if not isinstance(value, kind):
        raise TypeError(kind)
    return value

"""Convert JSON to typed values. A wrong field never hides the fields next to it.

msgspec converts a valid value at once. Only if it refuses one, we go through its parts.
"""

import functools
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from enum import Enum
from types import NoneType, UnionType
from typing import cast, get_args, get_origin

import msgspec

from service_precheck.kubernetes.objects import Json

# A variable, a template, a directive such as `$patch`, or a value that SOPS has encrypted.
_PLACEHOLDER = re.compile(r"\W*(\$|\{\{|ENC\[)")
# kubectl follows YAML 1.1 here, but our reader leaves these words as text.
_OLD_BOOLEANS = {"yes": True, "on": True, "no": False, "off": False}
# Any other key may be a part of a secret value that lacks its quotes or its indentation.
_VALID_KEY = re.compile(r"[\w./-]+")
# The numbers of Kubernetes have at most 64 bits.
_MAX_DIGITS = 20


class Timestamp(float):
    """A time in seconds since 1970. It is 0 if the field is absent."""

    __slots__ = ()


class Fields(msgspec.Struct, frozen=True, rename="camel", omit_defaults=True):
    """The base of all API types. Used alone, it shows only that a mapping is present."""


class Expected(Enum):
    """What a field must contain, with the words for the error and for its remedy."""

    BOOLEAN = "is not a boolean", "write true or false"
    LIST = "is not a list", "start each item with a dash"
    MAPPING = "is not a mapping", "write keys with values, as in name: NAME"
    NUMBER = "is not a number", "write a whole number"
    TEXT = "is not a string", "write one value, in quotes if it contains a colon"
    TIME = "is not a timestamp", "remove it"
    # A number or a boolean stands for text. The model reads it as if it had quotes.
    QUOTES = "is not a string", "put its value in quotes"
    # The reverse. The model reads the text as if it had no quotes.
    NO_QUOTES = "must not be a string", "remove the quotes"


@dataclass(frozen=True)
class SchemaError:
    """A field of the wrong type, at a `path` such as `spec.ports[0].port`. It holds no value."""

    path: str
    expected: Expected

    @property
    def is_lost(self) -> bool:
        """True if the model lacks some text or structure. A wrong number is like a placeholder."""
        return self.expected in (Expected.LIST, Expected.MAPPING, Expected.TEXT)


_EXPECTED: dict[object, Expected] = {
    bool: Expected.BOOLEAN,
    int: Expected.NUMBER,
    str: Expected.TEXT,
    tuple: Expected.LIST,
    Timestamp: Expected.TIME,
}


def convert[Value](
    value: object, wanted: type[Value], path: str, schema_errors: list[SchemaError]
) -> Value | None:
    """Return a JSON value as the wanted type, or None if it is null, a placeholder or wrong.

    Inside the value, such fields get their defaults. `schema_errors` gets the wrong ones.
    """
    if value is None:
        return None
    try:
        return msgspec.convert(value, wanted, dec_hook=_timestamp)
    except msgspec.ValidationError, UnicodeError:
        return cast("Value | None", _by_parts(value, wanted, path, schema_errors))


def _timestamp(_: type, value: str) -> Timestamp:
    return Timestamp(datetime.fromisoformat(value).timestamp())


def _by_parts(value: object, wanted: type, path: str, schema_errors: list[SchemaError]) -> object:
    if get_origin(wanted) is UnionType:
        # For `int | None`, only `int` counts.
        wanted = get_args(wanted)[0]
    shape = get_origin(wanted) or wanted
    if isinstance(value, dict) and issubclass(shape, Fields):
        return _struct(value, shape, path, schema_errors)
    if isinstance(value, dict) and shape is Mapping:
        return _mapping(value, get_args(wanted)[1], path, schema_errors)
    if isinstance(value, list) and shape is tuple:
        return _tuple(value, get_args(wanted)[0], path, schema_errors)
    return _mismatched(value, shape, path, schema_errors)


def _mismatched(value: object, shape: type, path: str, schema_errors: list[SchemaError]) -> object:
    """Return what a value of another type clearly means, or None."""
    if isinstance(value, int | float) and shape is str:
        schema_errors.append(SchemaError(path, Expected.QUOTES))
        return str(value).lower()
    if shape is bool and str(value).lower() in _OLD_BOOLEANS:
        return _OLD_BOOLEANS[str(value).lower()]
    if shape in (bool, int) and len(str(value)) <= _MAX_DIGITS:
        with suppress(msgspec.ValidationError, UnicodeError):
            meant: object = msgspec.convert(value, shape, strict=False)
            if isinstance(value, str):
                schema_errors.append(SchemaError(path, Expected.NO_QUOTES))
            return meant
    # Charts often render `{}` for an empty list, or the reverse. That hides nothing.
    if value and not _PLACEHOLDER.match(str(value)):
        schema_errors.append(SchemaError(path, _EXPECTED.get(shape, Expected.MAPPING)))
    return None


@functools.cache
def _fields_of(struct: type[Fields]) -> tuple[msgspec.structs.FieldInfo, ...]:
    return msgspec.structs.fields(struct)


def _struct(
    given: Json, struct: type[Fields], path: str, schema_errors: list[SchemaError]
) -> Fields:
    values = {}
    for field in _fields_of(struct):
        key = field.encode_name
        value = convert(
            given.get(key), field.type, f"{path}.{key}".removeprefix("."), schema_errors
        )
        if value is not None:
            values[field.name] = value
    return struct(**values)


def _mapping(
    given: Json, wanted: type[object], path: str, schema_errors: list[SchemaError]
) -> Json:
    values = {}
    for key, item in given.items():
        shown = key if _VALID_KEY.fullmatch(key) else "***"
        value = convert(item, wanted, f"{path}.{shown}", schema_errors)
        if value is not None or NoneType in get_args(wanted):
            values[key] = value
    return values


def _tuple(
    given: list[object], wanted: type[object], path: str, schema_errors: list[SchemaError]
) -> tuple[object, ...]:
    values = []
    for index, item in enumerate(given):
        value = convert(item, wanted, f"{path}[{index}]", schema_errors)
        if value is not None:
            values.append(value)
    return tuple(values)

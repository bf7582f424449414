"""The options for columns and privileges, which PostgreSQL and MySQL share."""

import re
from collections.abc import Iterable

from service_precheck.core.errors import InvalidInput, invalid
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import LINE, ValueKind, choice


def split_column(text: str) -> tuple[str, str]:
    """Return the table and the column in TABLE.COLUMN, with their quotes. Raises UsageError."""
    found = re.fullmatch(r'(.*?[^.])\.((?:"[^"]*")+|[^.",]+)', text)
    if not found or "," in found[1]:
        raise invalid(
            f"{text!r} is not one column of a table", "write #column=TABLE.COLUMN for each"
        )
    return found[1], found[2]


def _read_column(text: str) -> object:
    split_column(text)
    return LINE.read(text)


def _check_privilege(target: Target) -> Iterable[InvalidInput]:
    if "insert" in target.texts("privilege") and not target.texts("table"):
        return (InvalidInput("#privilege=insert needs a table", "add #table=NAME"),)
    return ()


COLUMN = Option(
    "column",
    ValueKind("TABLE.COLUMN", _read_column),
    "a column that must exist and that the user may read",
    many=True,
)
PRIVILEGE = Option(
    "privilege",
    choice("create", "insert"),
    "create: the user may create tables; insert: the user may insert into each #table=",
    many=True,
    negatable=False,
    check=_check_privilege,
)

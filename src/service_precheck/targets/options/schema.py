"""The options for tables, columns and privileges, which PostgreSQL and MySQL share."""

import re
from collections.abc import Iterable

from service_precheck.core.errors import InvalidInput, invalid
from service_precheck.targets.option import Option
from service_precheck.targets.target import Target
from service_precheck.targets.values import LINE, PATH, TABLE_NAME, ValueKind, choice


def split_column(text: str) -> tuple[str, str]:
    """Return the table and the column in TABLE.COLUMN, with their quotes. Raises UsageError."""
    found = re.fullmatch(r'(.*?[^.])\.((?:"[^"]*")+|[^.",]+)', text)
    if not found or "," in found[1]:
        raise invalid(
            f"{text!r} is not one column of a table", "write #column=TABLE.COLUMN for each"
        )
    return found[1], found[2]


def _read_column(text: str) -> str:
    split_column(text)
    return LINE.read(text)


def _check_privilege(target: Target) -> Iterable[InvalidInput]:
    if "insert" in target[PRIVILEGE] and not target[TABLE]:
        return (InvalidInput("#privilege=insert needs a table", "add #table=NAME"),)
    return ()


TABLE = Option(
    "table",
    TABLE_NAME,
    "a table or view that must exist and that the user may read: NAME or SCHEMA.NAME",
    many=True,
)
MIGRATION = Option(
    "migration",
    ValueKind("ID", LINE.read),
    "a migration that must have succeeded; later migrations do not matter",
    many=True,
    negatable=False,
)
MIGRATION_DIR = Option(
    "migration-dir",
    PATH,
    "a folder with the application's migrations, which must all have succeeded; "
    "the path may contain *",
    many=True,
    negatable=False,
)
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

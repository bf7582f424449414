"""Read Flyway's migrations. See "Migrations" in its documentation, and its `ChecksumCalculator`."""

import re
import zlib

from service_precheck.migrations.histories import VERSION, version_of
from service_precheck.migrations.migration import Kind, Migration
from service_precheck.migrations.tools import FLYWAY

from .listing import Folder, read_file

_CLASSES = (".class", ".java", ".kt")
# A class may state its version in its code, so its name need not have two underscores.
_VERSIONED = re.compile(rf"(?P<prefix>[VB])(?P<version>{VERSION.pattern})(?P<rest>.*)")


def read_migrations(folder: Folder) -> list[Migration]:
    """Return the migrations in a folder, in the order in which they run. Raises UsageError."""
    versioned, baselines, repeatable = [], [], []
    for found in filter(None, map(re.compile(FLYWAY.files).fullmatch, folder.files)):
        name, is_class = found["id"], found[0].endswith(_CLASSES)
        if is_class and "$" in name:
            continue
        if name.startswith("R__"):
            is_sql = found[0].lower().endswith("sql")
            checksum = _checksum(folder.files[found[0]]) if is_sql else None
            repeatable.append(Migration(name, Kind.AFTER_EACH_CHANGE, checksum=checksum))
            continue
        parts = _VERSIONED.fullmatch(name)
        separator = "_" if is_class else "__"
        if not parts or (parts["rest"] and not parts["rest"].startswith(separator)):
            continue
        if parts["prefix"] == "B":
            baselines.append(Migration(parts["version"], Kind.IN_A_NEW_DATABASE))
        else:
            versioned.append(Migration(parts["version"], java_class=name if is_class else ""))
    # An older database never runs a baseline file, so it counts only if nothing else does.
    return (_in_order(versioned) or _in_order(baselines)[-1:]) + repeatable


def _in_order(migrations: list[Migration]) -> list[Migration]:
    return sorted(migrations, key=lambda migration: version_of(migration.id))


def _checksum(path: str) -> int | None:
    """Return the CRC-32 of the lines of a file, or None if it depends on Flyway's settings."""
    try:
        text = read_file(path).decode("utf-8-sig")
    except UnicodeDecodeError:
        return None
    # Flyway replaces the placeholders first.
    if "${" in text:
        return None
    unsigned = zlib.crc32(text.replace("\r", "").replace("\n", "").encode())
    return int.from_bytes(unsigned.to_bytes(4), signed=True)

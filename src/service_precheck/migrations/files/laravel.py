"""Read Laravel's migrations. See its `Migrator` and `DumpCommand`. Raises UsageError."""

import os
import re
from glob import glob

from service_precheck.migrations.migration import Kind, Migration
from service_precheck.migrations.tools import LARAVEL
from service_precheck.targets import app_image

from .listing import COMMENT, Folder, Ignored, list_folder, read_source

_SHOULD_RUN = re.compile(
    r"\bfunction\s+shouldRun\s*\(\)[\s:\w]*\{\s*(?:return\s+(?P<constant>true|false)\s*;)?",
    re.IGNORECASE,
)
# A row of the history, as pg_dump or mysqldump writes it. SQLite has no space after VALUES.
_DUMPED_ROW = re.compile(
    r"(?m)(?:^\d+\t| VALUES \(\d+, ?')(\d{4}_\d\d_\d\d_[^\t\n']+)(?:\t|', ?)\d"
)


def read_migrations(folder: Folder) -> list[Migration]:
    """Return the migrations in a folder, apart from those that can never run."""
    migrations = []
    for file in filter(None, map(re.compile(LARAVEL.files).fullmatch, folder.files)):
        method = _SHOULD_RUN.search(COMMENT.sub("", folder.read(file[0])))
        result = (method["constant"] or "").lower() if method else "true"
        if result != "false":
            migrations.append(Migration(file["id"], Kind.ONCE if result else Kind.ON_A_CONDITION))
    return migrations


def read_pruned(path: str, ignored: Ignored) -> list[Migration]:
    """Return the migrations if `schema:dump --prune` has replaced the folder's files, or else [].

    A dump has the rows of a developer's database, which production may lack. So only its newest
    one counts. Laravel loads that row after the schema, and before it runs any file.
    """
    app_image.require_reachable(path)
    parent, name = os.path.split(os.path.normpath(path))
    schema = os.path.join(parent, "schema")
    files = glob("*-schema.sql", root_dir=schema) + glob("*-schema.dump", root_dir=schema)
    dumps = [f"{schema}/{file}" for file in sorted(files)]
    if name not in ("migrations", "schema") or not dumps:
        return []
    added = read_migrations(list_folder(path, ignored)) if os.path.lexists(path) else []
    if any(each.kind is Kind.ONCE for each in added):
        return []
    rows = (_DUMPED_ROW.findall(read_source(dump)) for dump in dumps if dump not in ignored)
    newest = [Migration(max(names)) for names in rows if names]
    return newest and newest + added

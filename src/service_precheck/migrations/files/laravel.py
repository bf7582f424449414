"""Read Laravel's migrations. See its `Migrator`. The functions raise UsageError."""

import re

from service_precheck.migrations.migration import Kind, Migration
from service_precheck.migrations.tools import LARAVEL

from .listing import COMMENT, Folder

_SHOULD_RUN = re.compile(
    r"\bfunction\s+shouldRun\s*\(\)[\s:\w]*\{\s*(?:return\s+(?P<constant>true|false)\s*;)?",
    re.IGNORECASE,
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

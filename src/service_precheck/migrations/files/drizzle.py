"""Read the journal in which Drizzle lists its migrations before version 1.0."""

import json

from service_precheck.core.errors import invalid
from service_precheck.migrations.migration import Migration

from .listing import Folder, read_file

JOURNAL = "meta/_journal.json"


def read_migrations(folder: Folder) -> list[Migration]:
    """Return the migrations in the journal, if the folder has one. Raises UsageError."""
    if JOURNAL not in folder.files:
        return []
    try:
        entries = json.loads(folder.read(JOURNAL))["entries"]
        times = [(str(entry["tag"]), int(entry["when"])) for entry in entries]
    except ValueError, LookupError, TypeError, OverflowError, RecursionError:
        problem = f"{folder.files[JOURNAL]} is not a journal of Drizzle"
        raise invalid(problem, 'write JSON with "entries" that have "tag" and "when"') from None
    return [Migration(tag, timestamp=when, sha256=_hash(folder, tag)) for tag, when in times]


def _hash(folder: Folder, tag: str) -> str | None:
    import hashlib  # noqa: PLC0415 it loads OpenSSL, which no other tool needs

    path = folder.files.get(f"{tag}.sql")
    return hashlib.sha256(read_file(path)).hexdigest() if path else None

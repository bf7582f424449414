"""Read the journal in which Drizzle lists its migrations before version 1.0."""

import json

from service_precheck.core.errors import invalid
from service_precheck.migrations.migration import Migration

from .listing import Folder

JOURNAL = "meta/_journal.json"


def read_migrations(folder: Folder) -> list[Migration]:
    """Return the migrations in the journal, if the folder has one. Raises UsageError."""
    if JOURNAL not in folder.files:
        return []
    try:
        entries = json.loads(folder.read(JOURNAL))["entries"]
        return [Migration(str(entry["tag"]), timestamp=int(entry["when"])) for entry in entries]
    except ValueError, LookupError, TypeError, OverflowError, RecursionError:
        problem = f"{folder.files[JOURNAL]} is not a journal of Drizzle"
        raise invalid(problem, 'write JSON with "entries" that have "tag" and "when"') from None

"""The tools that fit an application's files, each with its migrations. `options` builds them."""

from typing import NamedTuple

from .migration import Migration
from .revision_graph import Revisions
from .tools import MigrationTool


class Candidate(NamedTuple):
    """What must have succeeded if the application uses this tool.

    migrations: the oldest comes first. Alembic has `revisions` instead.
    """

    tool: MigrationTool
    migrations: tuple[Migration, ...] = ()
    revisions: Revisions | None = None


class NeededMigrations(NamedTuple):
    """The migrations that must have succeeded.

    candidates: one for each tool whose files look like the application's, in the order of TOOLS.
    schema, table: where the history is, or "" for the default.
    trusts_unknown: True if a revision without a file counts as later.
    notes: sentences about the folders, for the start of the log.
    """

    candidates: tuple[Candidate, ...]
    schema: str
    table: str
    trusts_unknown: bool
    notes: tuple[str, ...]

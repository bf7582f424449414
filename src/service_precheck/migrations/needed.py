"""The result of `needs.read_needs`. Only a target that waits for migrations loads this module."""

from typing import NamedTuple

from .alembic import Revisions
from .tools import MigrationTool


class NeededMigrations(NamedTuple):
    """The migrations that must have succeeded.

    schema, table: where the history is, or "" for the default.
    ids, revisions: the migrations. Only Alembic has revisions, and it has no ids.
    baselines: those of the `ids` that an older database skips.
    replaced: the ids that a squashed migration replaces, by its own id.
    trusts_unknown: True if a revision without a file counts as later.
    """

    tool: MigrationTool
    schema: str
    table: str
    ids: tuple[str, ...]
    revisions: Revisions
    baselines: tuple[str, ...]
    replaced: dict[str, tuple[str, ...]]
    trusts_unknown: bool

"""Find the migrations in the folders of the application. The functions raise UsageError."""

import os
import re
from dataclasses import dataclass, field

from service_precheck.core.errors import invalid
from service_precheck.core.project import documentation

from . import django
from .alembic import Revision, read_revisions
from .histories import VERSION, version_of
from .listing import MOUNT, files_below, matching_folders, read_source
from .tools import ALEMBIC, DJANGO, TOOLS, MigrationTool


@dataclass(frozen=True)
class MigrationFiles:
    """A tool's migrations in a folder: their `ids`, oldest first, or Alembic's `revisions`.

    baselines: those of the `ids` whose files run only in a new database.
    replaced: the ids that each of Django's migrations replaces, which only a squashed one does.
    """

    tool: MigrationTool
    ids: tuple[str, ...] = ()
    revisions: tuple[Revision, ...] = ()
    baselines: tuple[str, ...] = ()
    replaced: dict[str, tuple[str, ...]] = field(default_factory=dict)


def read_folders(pattern: str, tool: MigrationTool | None) -> list[MigrationFiles]:
    """Return the migrations in the folders that match a pattern. At least one must have some.

    They all belong to one tool. Without a `tool`, the files show it.
    """
    listings = {folder: files_below(folder) for folder in matching_folders(pattern)}
    if not any(listings.values()):
        raise invalid(f"the folder {pattern} is empty", MOUNT)
    candidates = [tool] if tool else _possible_tools(listings)
    readings = [
        _read_as(candidate, folder, paths)
        for candidate in candidates
        for folder, paths in listings.items()
    ]
    found = [files for files in readings if files.ids or files.revisions]
    names = list(dict.fromkeys(files.tool.name for files in found))
    if not found:
        wanted = tool.name if tool else ", ".join(known.name for known in TOOLS if known.files)
        guide = documentation("guides/migrations")
        advice = f"name the folder that directly contains them; for other tools, see {guide}"
        raise invalid(f"the folder {pattern} contains no migrations of {wanted}", advice)
    if len(names) > 1:
        advice = f"choose one, as in #migration-tool={names[0].lower()}"
        raise invalid(f"the folder {pattern} contains migrations of {' and '.join(names)}", advice)
    return found


def _possible_tools(listings: dict[str, list[str]]) -> list[MigrationTool]:
    # The names of Python files cannot tell Django from Alembic.
    is_django = any(django.has_migration_class(*listing) for listing in listings.items())
    excluded = ALEMBIC if is_django else DJANGO
    return [tool for tool in TOOLS if tool.files and tool is not excluded]


def _read_as(tool: MigrationTool, folder: str, paths: list[str]) -> MigrationFiles:
    if tool is DJANGO:
        migrations = django.read_package(folder, paths)
        return MigrationFiles(tool, tuple(migrations), replaced=migrations)
    if tool.history is None:
        files = [os.path.join(folder, path) for path in paths if re.fullmatch(tool.files, path)]
        sources = {file: read_source(file) for file in files}
        return MigrationFiles(tool, revisions=read_revisions(sources))
    ids = _ids(tool.files, paths)
    if ids:
        return MigrationFiles(tool, ids)
    # An older database never runs a baseline file, so it counts only if nothing else does.
    newest = _ids(tool.baseline_files, paths)[-1:]
    return MigrationFiles(tool, newest, baselines=newest)


def _ids(pattern: str, paths: list[str]) -> tuple[str, ...]:
    matches = (re.fullmatch(pattern, path) for path in paths)
    ids = [match["id"] for match in matches if match]
    if all(map(VERSION.fullmatch, ids)):
        ids.sort(key=version_of)
    return tuple(ids)

"""Read the folders in `#migration-dir=` as each tool would. The functions raise UsageError."""

import re
from collections.abc import Callable, Iterator, Sequence
from itertools import chain
from typing import NamedTuple

from service_precheck.core.errors import UsageError, invalid
from service_precheck.core.project import documentation
from service_precheck.core.text import counted, listed
from service_precheck.migrations.migration import Kind, Migration
from service_precheck.migrations.revision_graph import Revision
from service_precheck.migrations.tools import (
    ALEMBIC,
    DJANGO,
    FLYWAY,
    LARAVEL,
    OLD_DRIZZLE,
    TYPEORM,
    MigrationTool,
)

from . import alembic, django, drizzle, flyway, laravel, typeorm
from .listing import MOUNT, Folder, Ignored, list_folder, matching_folders

# A note names at most this many subfolders.
MAX_NAMED = 5
# For Django, this end of a pattern means all apps of the project, also the nested ones.
_EACH_APP = re.compile(r"(?<![^/])\*/migrations/?\Z")
# The names of the files are not enough for these tools.
_READERS: dict[MigrationTool, Callable[[Folder], list[Migration]]] = {
    FLYWAY: flyway.read_migrations,
    LARAVEL: laravel.read_migrations,
    TYPEORM: typeorm.read_migrations,
    OLD_DRIZZLE: drizzle.read_migrations,
}


class MigrationFiles(NamedTuple):
    """What one tool would run: `migrations`, or Alembic's `revisions`.

    folders: the folders that the user has named.
    skipped: their subfolders with further migrations, which the tool does not run by default.
    """

    migrations: tuple[Migration, ...] = ()
    revisions: tuple[Revision, ...] = ()
    folders: tuple[str, ...] = ()
    skipped: tuple[str, ...] = ()

    def without(self, ignored: Ignored, tool: MigrationTool) -> MigrationFiles:
        """Return the files whose ids, or whose Django apps, no pattern matches."""
        kept = [each for each in self.migrations if each.id not in ignored]
        if tool is DJANGO:
            kept = [each for each in kept if django.label_in(each.id) not in ignored]
        revisions = (revision for revision in self.revisions if revision.name not in ignored)
        return self._replace(migrations=tuple(kept), revisions=tuple(revisions))

    def plus(self, other: MigrationFiles) -> MigrationFiles:
        """Return the files of two folders together."""
        return MigrationFiles(
            self.migrations + other.migrations,
            self.revisions + other.revisions,
            self.folders + other.folders,
            self.skipped + other.skipped,
        )

    def notes(self, tool: MigrationTool) -> Iterator[str]:
        """Yield the sentences that show in the log what the gate covers."""
        if tool is DJANGO and self.migrations:
            labels = {django.label_in(migration.id) for migration in self.migrations}
            yield f"the gate waits for {counted(len(labels), 'Django app')}"
        if skipped := sorted(set(self.skipped).difference(self.folders)):
            if len(skipped) > MAX_NAMED:
                skipped[MAX_NAMED:] = [f"{len(skipped) - MAX_NAMED} more"]
            unless = ", unless the database is at one of them" if tool is ALEMBIC else ""
            advice = f"if the tool runs them, add #migration-dir={skipped[0]}"
            yield f"the gate skips the migrations in {listed(skipped)}{unless}; {advice}"


def read_all(
    patterns: Sequence[str], tools: Sequence[MigrationTool], ignored_patterns: Sequence[str]
) -> dict[MigrationTool, MigrationFiles]:
    """Return the files of those `tools` that have some for each pattern. At least one must."""
    ignored = Ignored(ignored_patterns)
    found = dict.fromkeys(tools, MigrationFiles())
    for pattern in patterns:
        readable = [tool for tool in found if tool.files]
        further = _read_pattern(pattern, readable, ignored)
        found = {tool: found[tool].plus(files) for tool, files in further.items()}
    if ignored.is_used:
        found = _not_empty({tool: files.without(ignored, tool) for tool, files in found.items()})
    if not found:
        raise invalid("#migration-ignore= leaves no migration", "write a narrower pattern")
    return found


def _not_empty(found: dict[MigrationTool, MigrationFiles]) -> dict[MigrationTool, MigrationFiles]:
    return {tool: files for tool, files in found.items() if files.migrations or files.revisions}


def _read_pattern(
    pattern: str, tools: Sequence[MigrationTool], ignored: Ignored
) -> dict[MigrationTool, MigrationFiles]:
    if LARAVEL in tools and (pruned := laravel.read_pruned(pattern, ignored)):
        return {LARAVEL: MigrationFiles(tuple(pruned))}
    folders = _list(pattern, ignored)
    if not any(folder.files for folder in folders) and not ignored.is_used:
        raise invalid(f"the folder {pattern} is empty", MOUNT)
    # A Django project also contains many other files, which may look like migrations.
    if tools == [DJANGO] or (DJANGO in tools and any(app.shows_django for app in _apps(folders))):
        project, is_for_each_app = _EACH_APP.subn("", pattern)
        apps = _apps(_list(project or ".", ignored) if is_for_each_app else folders)
        found = {DJANGO: MigrationFiles(tuple(chain(*map(django.read_migrations, apps))))}
    else:
        found = {tool: _read_as(tool, folders) for tool in tools if tool is not DJANGO}
    if not (found := _not_empty(found)):
        raise _no_migrations(pattern, tools, ignored)
    return found


def _list(pattern: str, ignored: Ignored) -> list[Folder]:
    return [list_folder(path, ignored) for path in matching_folders(pattern, ignored)]


def _apps(folders: list[Folder]) -> Iterator[django.App]:
    return (app for folder in folders for app in django.find_apps(folder))


def _read_as(tool: MigrationTool, folders: list[Folder]) -> MigrationFiles:
    paths = tuple(folder.path for folder in folders)
    if tool is ALEMBIC:
        revisions = tuple(each for folder in folders for each in alembic.read_revisions(folder))
        nested = tuple(revision.folder for revision in revisions if revision.is_nested)
        return MigrationFiles((), revisions, paths, nested)
    if reader := _READERS.get(tool):
        found = [each for folder in folders for each in reader(folder)]
    else:
        found = sorted(chain(*(_by_name(tool, folder) for folder in folders)), key=_by_number)
    if not found:
        return MigrationFiles()
    skipped = tuple(path for folder in folders for path in _skipped_subfolders(tool, folder))
    return MigrationFiles(tuple(found), (), paths, skipped)


def _by_name(tool: MigrationTool, folder: Folder) -> Iterator[Migration]:
    for found in filter(None, map(re.compile(tool.files).fullmatch, folder.files)):
        is_certain = not tool.marker or found["id"][0].isdigit()
        if is_certain or re.search(tool.marker, folder.read(found[0])):
            kind = Kind.WITH_A_RESOLVER if found["id"].endswith(".sql") else Kind.ONCE
            yield Migration(found["id"], kind)


def _by_number(migration: Migration) -> tuple[int, str]:
    """Return a key that sorts 9 before 10."""
    name = migration.id.lstrip("0")
    return len(name) - len(name.lstrip("0123456789")), name


def _skipped_subfolders(tool: MigrationTool, folder: Folder) -> Iterator[str]:
    """Yield the subfolders with files that the tool would run if they were in the folder itself."""
    is_migration = re.compile(tool.files).fullmatch
    for name in folder.files:
        parent, _, file = name.rpartition("/")
        if parent and file[0].isdigit() and is_migration(file) and not is_migration(name):
            yield f"{folder.path}/{parent}"


def _no_migrations(pattern: str, tools: Sequence[MigrationTool], ignored: Ignored) -> UsageError:
    names = listed(dict.fromkeys(tool.name for tool in tools), "or")
    guide = documentation("guides/migrations")
    advice = f"name the folder that directly contains them; for other tools, see {guide}"
    if ignored.is_used:
        advice = f"check #migration-ignore=, and {advice}"
    return invalid(f"the folder {pattern} contains no migrations of {names}", advice)

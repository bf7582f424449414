"""Find the migrations in a folder of the application. The functions raise UsageError."""

import os
import re
from dataclasses import dataclass
from pathlib import PurePath

from service_precheck.core.errors import NotReady, invalid
from service_precheck.core.project import documentation
from service_precheck.system.files import read_bytes

from .alembic import Revision, read_revisions
from .histories import VERSION, version_of
from .tools import TOOLS, MigrationTool

MAX_ENTRIES = 100_000
MAX_FILE_BYTES = 1 << 25
_MOUNT = "mount or copy the application's migrations there, before the gate starts"


@dataclass(frozen=True)
class MigrationFiles:
    """A tool's migrations in a folder: their `ids`, oldest first, or Alembic's `revisions`.

    baselines: those of the `ids` whose files run only in a new database.
    """

    tool: MigrationTool
    ids: tuple[str, ...] = ()
    revisions: tuple[Revision, ...] = ()
    baselines: tuple[str, ...] = ()


def read_folder(folder: str, tool: MigrationTool | None) -> MigrationFiles:
    """Return the migrations in a folder, at least one. Without a `tool`, the files show it."""
    paths = _list(folder)
    if not paths:
        raise invalid(f"the folder {folder} is empty", _MOUNT)
    candidates = [tool] if tool else [candidate for candidate in TOOLS if candidate.files]
    readings = [_read_as(candidate, folder, paths) for candidate in candidates]
    found = [files for files in readings if files.ids or files.revisions]
    if not found:
        names = ", ".join(candidate.name for candidate in candidates)
        guide = documentation("guides/migrations")
        advice = f"name the folder that directly contains them; for other tools, see {guide}"
        raise invalid(f"the folder {folder} contains no migrations of {names}", advice)
    if len(found) > 1:
        names = " and ".join(files.tool.name for files in found)
        advice = f"choose one, as in #migration-tool={found[0].tool.name.lower()}"
        raise invalid(f"the folder {folder} contains migrations of {names}", advice)
    return found[0]


def _list(folder: str) -> list[str]:
    """Return the paths of all files below a folder, relative to it."""
    paths: list[str] = []
    entries = 0
    # The files of a ConfigMap are links into a hidden folder.
    for parent, folders, names in os.walk(folder, onerror=_reject, followlinks=True):
        entries += len(folders) + len(names)
        if entries > MAX_ENTRIES:
            advice = "name the folder with only the migrations"
            raise invalid(f"the folder {folder} contains more than {MAX_ENTRIES} files", advice)
        folders[:] = filter(_is_visible, folders)
        relative = PurePath(parent).relative_to(folder)
        paths += (str(relative / name) for name in filter(_is_visible, names))
    return sorted(paths)


def _is_visible(name: str) -> bool:
    return not name.startswith(".") and name != "lost+found"


def _reject(error: OSError) -> None:
    if isinstance(error, FileNotFoundError):
        raise invalid(f"the folder {error.filename} does not exist", _MOUNT)
    advice = "name a folder that the gate's user may read"
    raise invalid(f"the gate cannot list {error.filename}: {error.strerror}", advice)


def _read_as(tool: MigrationTool, folder: str, paths: list[str]) -> MigrationFiles:
    if tool.history is None:
        files = [os.path.join(folder, path) for path in paths if re.fullmatch(tool.files, path)]
        return MigrationFiles(tool, revisions=read_revisions({file: _read(file) for file in files}))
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


def _read(path: str) -> str:
    try:
        source = read_bytes(path, MAX_FILE_BYTES)
    except NotReady as error:
        raise invalid(error.verdict.seen, "let the gate's user read it, or remove it") from None
    return source.decode("utf-8-sig", "replace").replace("\r\n", "\n")

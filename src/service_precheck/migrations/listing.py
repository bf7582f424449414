"""List and read the application's files. The functions raise UsageError.

Unlike `glob`, they skip nothing that they cannot see into, because it may contain migrations.
"""

import errno
import glob
import os
import stat
from fnmatch import fnmatchcase
from pathlib import PurePath
from typing import NoReturn

from service_precheck.core.errors import NotReady, invalid
from service_precheck.core.runtime import Runtime
from service_precheck.system.environment import detect_runtime
from service_precheck.system.files import read_bytes
from service_precheck.targets import app_image

MAX_ENTRIES = 100_000
# Linux ends a loop of links after 40 levels.
MAX_DEPTH = 100
MAX_FILE_BYTES = 1 << 25
MOUNT = "mount or copy the application's migrations there, before the gate starts"
_LEADS_NOWHERE = errno.ENOENT, errno.ENOTDIR, errno.ELOOP
_NARROW = "name the folder with only the migrations"


def matching_folders(pattern: str) -> list[str]:
    """Return the folders with this path, at least one. A `*` matches any part of one name."""
    app_image.require_reachable(pattern)
    if "*" not in pattern:
        return [pattern]
    if "**" in pattern:
        advice = "write one * for each level, and repeat #migration-dir= for each depth"
        raise invalid(f"the gate does not support ** in {pattern}", advice)
    parts = PurePath(pattern).parts
    first = next(index for index, part in enumerate(parts) if "*" in part)
    folders = [str(PurePath(*parts[:first]))]
    if not os.path.exists(folders[0]):
        _reject_missing(folders[0], pattern)
    for part in parts[first:]:
        folders = [child for parent in folders for child in _subfolders(parent, part)]
        _check_count(pattern, len(folders))
    if not folders:
        advice = "correct the path; each * matches only within the name of one folder"
        if detect_runtime() is Runtime.POD and not app_image.is_in_image(pattern):
            advice = app_image.prefix_advice(pattern)
        raise invalid(f"no folder matches {pattern}", advice)
    # An absolute link matters only if it leads to a match. A link such as `media` does not.
    for folder in folders:
        app_image.require_reachable(folder)
    return folders


def _subfolders(parent: str, pattern: str) -> list[str]:
    """Return the visible folders in `parent` whose names match a pattern."""
    wanted = "*".join(map(glob.escape, pattern.split("*")))
    try:
        names = filter(_is_visible, os.listdir(app_image.behind_absolute_links(parent)))
        paths = [os.path.join(parent, name) for name in names if fnmatchcase(name, wanted)]
        return sorted(filter(_is_folder, paths))
    except OSError as error:
        _reject(error)


def _is_folder(path: str) -> bool:
    """Return True for a folder, or a link to one. Raises OSError if the gate cannot tell."""
    try:
        return stat.S_ISDIR(os.stat(app_image.behind_absolute_links(path)).st_mode)
    except OSError as error:
        if error.errno in _LEADS_NOWHERE:
            return False
        raise


def files_below(folder: str) -> list[str]:
    """Return the paths of all files below a folder, relative to it."""
    paths: list[str] = []
    entries = 0
    # The files of a ConfigMap are links into a hidden folder.
    for parent, folders, names in os.walk(folder, onerror=_reject, followlinks=True):
        entries += len(folders) + len(names)
        _check_count(folder, entries)
        folders[:] = filter(_is_visible, folders)
        names[:] = filter(_is_visible, names)
        for name in (*folders, *names):
            app_image.reject_link_to_folder(os.path.join(parent, name))
        relative = PurePath(parent).relative_to(folder)
        if len(relative.parts) > MAX_DEPTH:
            raise invalid(f"the folder {folder} has more than {MAX_DEPTH} levels", _NARROW)
        paths += (str(relative / name) for name in names)
    return sorted(paths)


def read_source(path: str) -> str:
    """Return the text of a Python file."""
    app_image.require_readable(path)
    try:
        source = read_bytes(path, MAX_FILE_BYTES)
    except NotReady as error:
        raise invalid(error.verdict.seen, "let the gate's user read it, or remove it") from None
    return source.decode("utf-8-sig", "replace").replace("\r\n", "\n")


def _check_count(folder: str, entries: int) -> None:
    if entries > MAX_ENTRIES:
        raise invalid(f"the folder {folder} contains more than {MAX_ENTRIES} files", _NARROW)


def _is_visible(name: str) -> bool:
    return not name.startswith(".") and name not in ("lost+found", "__pycache__")


def _reject(error: OSError) -> NoReturn:
    if isinstance(error, FileNotFoundError):
        _reject_missing(error.filename, error.filename)
    app_image.require_readable(error.filename)
    advice = "name a folder that the gate's user may read"
    raise invalid(f"the gate cannot list {error.filename}: {error.strerror}", advice)


def _reject_missing(folder: str, written: str) -> NoReturn:
    app_image.require_readable(folder)
    advice = app_image.prefix_advice(written) if detect_runtime() is Runtime.POD else MOUNT
    raise invalid(f"the folder {folder} does not exist", advice)

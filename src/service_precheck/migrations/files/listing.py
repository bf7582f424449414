"""List and read the application's files. The functions raise UsageError.

Unlike `glob`, they skip nothing that they cannot see into, because it may contain migrations.
"""

import errno
import os
import re
import stat
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import NamedTuple, NoReturn

from service_precheck.core.errors import NotReady, invalid
from service_precheck.core.runtime import Runtime
from service_precheck.system.environment import detect_runtime
from service_precheck.system.files import read_bytes
from service_precheck.targets import app_image

MAX_ENTRIES = 100_000
MAX_DEPTH = 100
MAX_FILE_BYTES = 1 << 25
MOUNT = "check the path, or mount or copy the migrations there before the gate starts"
# A comment at the start of a line, in JavaScript or PHP.
COMMENT = re.compile(r"^[ \t]*(?://.*|/\*(?s:.*?)(?:\*/|\Z))", re.MULTILINE)
# The packages in these folders belong to others, and the application may never run their files.
_INSTALLED = ("node_modules", "site-packages", "dist-packages")
# `pip install --target` accepts any folder, but leaves the packages' metadata there.
_METADATA = ".dist-info"
_LEADS_NOWHERE = errno.ENOENT, errno.ENOTDIR, errno.ELOOP
_NARROW = "name the folder with only the migrations, or add #migration-ignore=SUBFOLDER/"


class Folder(NamedTuple):
    """A folder with the files below it.

    files: the path at which the gate can open each file, by its name. The name is relative to the
        folder, and has `/` after each subfolder. The names are sorted.
    """

    path: str
    files: dict[str, str]

    def read(self, name: str) -> str:
        """Return the text of a file."""
        return read_source(self.files[name])


class Entry(NamedTuple):
    """An entry of a folder. For a link, `path` and `is_folder` describe the destination."""

    name: str
    path: str
    is_folder: bool
    is_link: bool


class Ignored:
    """The patterns of `#migration-ignore=`. Each matches an id, or the last parts of a path.

    A folder's path ends with `/`. So a Django app's label never drops another app in a folder with
    that name, or below it.
    """

    def __init__(self, patterns: Iterable[str]) -> None:
        cleaned = (pattern.strip().removeprefix("./").lstrip("/") for pattern in patterns)
        alternatives = "|".join(map(_wildcards, filter(None, cleaned)))
        self._pattern = re.compile(rf"(?:^|/)(?:{alternatives})\Z") if alternatives else None
        self.is_used = bool(alternatives)

    def __contains__(self, name: str) -> bool:
        return bool(self._pattern and self._pattern.search(name))

    def drops(self, parent: str, entry: Entry) -> bool:
        """Return True if a pattern matches an entry of a folder."""
        path = f"{parent}/{entry.name}"
        return (f"{path}/" if entry.is_folder else path) in self


def _wildcards(pattern: str) -> str:
    """Return the regular expression for a pattern in which `*` matches any part of one name."""
    first, *others = map(re.escape, pattern.split("*"))
    if not others:
        return first
    # Atomic groups keep many stars from trying all combinations.
    middle = "".join(f"(?>[^/]*?{part})" for part in others[:-1])
    return f"{first}{middle}[^/]*{others[-1]}"


def matching_folders(pattern: str, ignored: Ignored) -> list[str]:
    """Return the folders with this path, at least one. A `*` matches any part of one name."""
    app_image.require_reachable(pattern)
    if "*" not in pattern:
        return [os.path.normpath(pattern)]
    if "**" in pattern:
        advice = "write one * for each level; for Django, name the project's folder"
        raise invalid(f"the gate does not support ** in {pattern}", advice)
    start = os.path.dirname(pattern.partition("*")[0])
    folders = [start or "."]
    if not os.path.exists(folders[0]):
        _reject_missing(folders[0], pattern)
    for part in os.path.normpath(pattern.removeprefix(start)).strip(os.sep).split(os.sep):
        wanted = re.compile(_wildcards(part))
        folders = [
            os.path.normpath(os.path.join(parent, entry.name))
            for parent in folders
            for entry in entries(parent, wanted)
            if entry.is_folder and not ignored.drops(parent, entry)
        ]
        _check_count(pattern, len(folders))
    if not folders:
        advice = "correct the path; each * matches only within the name of one folder"
        if detect_runtime() is Runtime.POD and not app_image.is_in_image(pattern):
            advice = app_image.prefix_advice(pattern)
        raise invalid(f"no folder matches {pattern}", advice)
    return sorted(folders)


def list_folder(path: str, ignored: Ignored) -> Folder:
    """Return a folder with all files below it, apart from hidden ones and installed packages."""
    files: dict[str, str] = {}
    count = 0
    real_path = app_image.behind_absolute_links(path)
    # Each subfolder has the start of its files' names, and the links' destinations on its way.
    unlisted = [(real_path, "", frozenset({os.path.realpath(real_path)}))]
    while unlisted:
        folder, prefix, followed = unlisted.pop()
        if prefix.count("/") > MAX_DEPTH:
            raise invalid(f"the folder {path} has more than {MAX_DEPTH} levels", _NARROW)
        found = list(islice(_scan(folder), MAX_ENTRIES + 1))
        count += len(found)
        _check_count(path, count)
        if prefix and any(entry.name.endswith(_METADATA) for entry in found):
            continue
        if ignored.is_used:
            parent = f"{path}/{prefix}".removesuffix("/")
            found = [entry for entry in found if not ignored.drops(parent, entry)]
        for entry in found:
            if entry.name in _INSTALLED:
                continue
            name = prefix + entry.name
            if not entry.is_folder:
                files[name] = entry.path
            elif not entry.is_link:
                unlisted.append((entry.path, f"{name}/", followed))
            elif (destination := os.path.realpath(entry.path)) not in followed:
                unlisted.append((entry.path, f"{name}/", followed | {destination}))
    return Folder(path, dict(sorted(files.items())))


def entries(folder: str, wanted: re.Pattern[str]) -> Iterator[Entry]:
    """Yield the visible entries of a folder whose names match a pattern."""
    return _scan(app_image.behind_absolute_links(folder), wanted)


def _scan(folder: str, wanted: re.Pattern[str] | None = None) -> Iterator[Entry]:
    try:
        with os.scandir(folder) as found:
            for entry in found:
                if not _is_visible(entry.name) or (wanted and not wanted.fullmatch(entry.name)):
                    continue
                # The files of a ConfigMap are links into a hidden folder.
                if entry.is_symlink():
                    path = app_image.behind_absolute_links(entry.path)
                    yield Entry(entry.name, path, _is_folder(path), True)
                else:
                    yield Entry(entry.name, entry.path, entry.is_dir(), False)
    except OSError as error:
        _reject(error)


def _is_folder(path: str) -> bool:
    """Return True for a folder, or a link to one. Raises OSError if the gate cannot tell."""
    try:
        return stat.S_ISDIR(os.stat(path).st_mode)
    except OSError as error:
        if error.errno in _LEADS_NOWHERE:
            return False
        raise


def read_file(path: str) -> bytes:
    """Return the content of a file whose path leads through no absolute link of the image."""
    try:
        return read_bytes(path, MAX_FILE_BYTES)
    except NotReady as error:
        app_image.require_readable(path)
        raise invalid(error.verdict.seen, "let the gate's user read it, or remove it") from None


def read_source(path: str) -> str:
    """Like `read_file`, for the text of a program. Only its ASCII characters matter."""
    text = read_file(path).decode("utf-8-sig", "replace")
    return text.replace("\r\n", "\n").replace("\r", "\n")


def _check_count(folder: str, count: int) -> None:
    if count > MAX_ENTRIES:
        raise invalid(f"the folder {folder} contains more than {MAX_ENTRIES} files", _NARROW)


def _is_visible(name: str) -> bool:
    return not name.startswith(".") and name not in ("lost+found", "__pycache__")


def _reject(error: OSError) -> NoReturn:
    if isinstance(error, FileNotFoundError):
        _reject_missing(error.filename, error.filename)
    app_image.require_readable(error.filename)
    advice = "name a folder that the gate's user may read, or add #migration-ignore=SUBFOLDER/"
    if isinstance(error, NotADirectoryError):
        advice = "name the folder that contains the file"
    raise invalid(f"the gate cannot list {error.filename}: {error.strerror}", advice)


def _reject_missing(folder: str, written: str) -> NoReturn:
    app_image.require_readable(folder)
    advice = app_image.prefix_advice(written) if detect_runtime() is Runtime.POD else MOUNT
    raise invalid(f"the folder {folder} does not exist", advice)

"""All file access of `lint`, `graph` and `suggest`. A repository is untrusted input.

The boundary contains the Git repository of each path that the user names. Without git, it contains
the working directory and the path itself. It never contains `.git`, and a link counts as the place
that it leads to. A submodule that git has not fetched is outside, too. Other programs get only a
copy, in a `scratch` folder.

We assume that nobody changes the files during a run.
"""

from __future__ import annotations

import errno
import os
import re
import shutil
import sys
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path, PurePath

from service_precheck.core.errors import invalid
from service_precheck.system import signals
from service_precheck.targets.masking import mask

STDIN = Path("-")
# Folders that include each other twice double the size of a copy at each level.
MAX_SCRATCH_FILES = 10_000
MAX_SCRATCH_BYTES = 128 << 20
_SUBMODULE = re.compile(r"^[ \t]*path *=(.+)", re.MULTILINE)


class BeyondBoundary(OSError):
    """Raised for a path beyond the boundary, whether or not it exists."""

    def __init__(self) -> None:
        super().__init__(errno.EACCES, "it leads out of the repository, or into .git")


class TooLarge(OSError):
    """Raised for files that exceed the limits of a `scratch` folder."""

    def __init__(self) -> None:
        limits = f"{MAX_SCRATCH_FILES} files or {MAX_SCRATCH_BYTES >> 20} MiB"
        super().__init__(errno.EFBIG, f"it includes more than {limits}")


class Boundary:
    """The files that a run may use, given the paths that the user has `named`.

    `operands` contains these paths, absolute and without links, and STDIN for `-`. The constructor
    raises UsageError for a path that is missing, or that leaves a repository through a link.

    `pending` contains files that seem to be written already. Only `entries` does not list new ones.
    """

    def __init__(self, named: list[str], pending: Mapping[Path, bytes] | None = None) -> None:
        self._pending = pending or {}
        self._pending_folders = {file.parent for file in self._pending}
        self._roots: set[Path] = set()
        self._absent_submodules: set[Path] = set()
        self._streams: set[Path] = set()
        self._resolved: dict[Path, Path] = {}
        self.operands: list[Path] = []
        for given in named:
            with _as_error(given, "read"):
                self.operands.append(self._admit(given))
        for root in self._roots:
            with suppress(OSError):
                self._add_absent_submodules(root)

    def _add_absent_submodules(self, root: Path) -> None:
        listing = self.read(root / ".gitmodules").decode(errors="replace")
        for name in _SUBMODULE.findall(listing):
            folder = root / name.strip()
            if self.is_folder(folder) and not os.listdir(folder):
                self._absent_submodules.add(folder)
        self._resolved.clear()

    def _admit(self, given: str) -> Path:
        if given == "-":
            return STDIN
        path = _named(given)
        os.stat(given)
        if not path.is_file() and not path.is_dir():
            # A shell passes `<(helm template .)` as a link to a pipe, which has no real path.
            path = Path(given).absolute()
            self._streams.add(path)
        elif root := git_root(path):
            self._roots.add(root)
        else:
            self._roots.update(filter(None, (path, _working_directory())))
        return path

    @property
    def has_streams(self) -> bool:
        """True if an operand is standard input or a pipe, which can be read only once."""
        return STDIN in self.operands or bool(self._streams)

    def resolve(self, path: Path) -> Path:
        """Return a path without links. It need not exist. Raises BeyondBoundary."""
        if path not in self._resolved:
            found = _real(path)
            if _is_in_git(found) or not any(map(found.is_relative_to, self._roots)):
                raise BeyondBoundary
            if any(map(found.is_relative_to, self._absent_submodules)):
                raise BeyondBoundary
            self._resolved[path] = found
        return self._resolved[path]

    def contains(self, path: Path) -> bool:
        """Return True if a path is inside. It need not exist."""
        try:
            self.resolve(path)
        except BeyondBoundary:
            return False
        return True

    def is_file(self, path: Path) -> bool:
        """Return True if a path leads to a regular file inside."""
        return (path in self._pending or os.path.isfile(path)) and self.contains(path)

    def is_folder(self, path: Path) -> bool:
        """Return True if a path leads to a folder inside."""
        exists = path in self._pending_folders or os.path.isdir(path)
        return path != STDIN and exists and self.contains(path)

    def has_entry(self, folder: Path, name: str) -> bool:
        """Return True if a folder inside has this entry, which may be a link to anywhere."""
        path = folder / name
        return (path in self._pending or os.path.lexists(path)) and self.contains(folder)

    def entries(self, folder: Path) -> tuple[list[str], list[str]]:
        """Return the sorted names of the subfolders, and of the files and links. Raises OSError."""
        folders, others = [], []
        with os.scandir(self.resolve(folder)) as entries:
            for entry in entries:
                if _is_in_git(PurePath(entry.name)):
                    continue
                if entry.is_dir(follow_symlinks=False):
                    folders.append(entry.name)
                else:
                    others.append(entry.name)
        return sorted(folders), sorted(others)

    def read(self, path: Path) -> bytes:
        """Return the content of a regular file or an operand. Raises OSError."""
        if path == STDIN:
            return sys.stdin.buffer.read()
        if path in self._streams:
            return path.read_bytes()
        found = self.resolve(path)
        if found in self._pending:
            return self._pending[found]
        if not found.is_file():
            raise OSError(errno.EINVAL, "it is not a regular file")
        return found.read_bytes()

    def write(self, files: Mapping[Path, bytes]) -> None:
        """Create or replace all of these files in their order, or none. Raises UsageError."""
        with signals.postponed(), ExitStack() as undo:
            for file, data in files.items():
                with _as_error(os.path.relpath(file), "write"):
                    self._write(file, data, undo)
            undo.pop_all()

    def _write(self, file: Path, data: bytes, undo: ExitStack) -> None:
        if self.resolve(file) != file:
            raise BeyondBoundary
        if not file.parent.exists():
            file.parent.mkdir()
            undo.callback(file.parent.rmdir)
            _copy_owner(file.parent.parent, file.parent)
        if file.exists():
            previous = file.read_bytes()
            _replace(file, data)
            undo.callback(_replace, file, previous)
        else:
            _replace(file, data)
            undo.callback(file.unlink)


def _replace(file: Path, data: bytes) -> None:
    """Give a file its new content in one step, and keep its mode and its owner."""
    with tempfile.TemporaryDirectory(prefix=".precheck-", dir=file.parent) as folder:
        new = Path(folder, "new")
        new.write_bytes(data)
        if file.exists():
            _copy_owner(file, new)
            shutil.copymode(file, new)
        else:
            _copy_owner(file.parent, new)
        new.replace(file)


def read_named(given: str) -> bytes:
    """Return the content of a file that the user has named. Raises UsageError."""
    boundary = Boundary([given])
    with _as_error(given, "read"):
        return boundary.read(boundary.operands[0])


def _copy_owner(source: Path, target: Path) -> None:
    """Keep root, as in a container, from taking over a user's files."""
    if sys.platform != "win32" and os.geteuid() == 0:
        status = source.stat()
        # Even root may lack this right, as on NFS.
        with suppress(OSError):
            os.chown(target, status.st_uid, status.st_gid)


def write_named(given: str, data: bytes) -> None:
    """Write a file that the user has named, unless it is a link. Raises UsageError."""
    with _as_error(given, "write"):
        path = _named(given)
        if os.path.islink(given):
            raise OSError(errno.ELOOP, "it is a link; remove it, or choose another name")
        path.write_bytes(data)


def git_root(path: Path) -> Path | None:
    """Return the top folder of the Git repository that contains a path."""
    return next((top for top in (path, *path.parents) if os.path.exists(top / ".git")), None)


@contextmanager
def scratch(files: Iterable[tuple[PurePath, bytes]]) -> Iterator[Path]:
    """Yield a temporary folder that only this user can read, as the input of another program.

    `files` contains relative paths and contents. Raises OSError, also if they exceed the limits.
    """
    accepted = list(within_limits(files))
    with tempfile.TemporaryDirectory(prefix="precheck-") as folder:
        for name, data in accepted:
            file = Path(folder, name)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(data)
        yield Path(folder)


def within_limits(files: Iterable[tuple[PurePath, bytes]]) -> Iterator[tuple[PurePath, bytes]]:
    """Yield the files for a `scratch` folder. Raises OSError as soon as one does not fit."""
    size = 0
    for count, (name, data) in enumerate(files, start=1):
        if name.anchor or ".." in name.parts:
            raise BeyondBoundary
        size += len(data)
        if count > MAX_SCRATCH_FILES or size > MAX_SCRATCH_BYTES:
            raise TooLarge
        yield name, data


def read_output(folder: Path, pattern: str) -> bytes | None:
    """Return the file that a program has written to a `scratch` folder, or None. Raises OSError."""
    file = next(folder.glob(pattern), None)
    if file is None:
        return None
    if file.stat().st_size > MAX_SCRATCH_BYTES:
        raise TooLarge
    return file.read_bytes()


def read_cached(name: PurePath) -> bytes | None:
    """Return a file in the user's cache, or None."""
    try:
        return (_cache_folder() / name).read_bytes()
    except OSError:
        return None


def write_cached(name: PurePath, data: bytes) -> None:
    """Put a file into the user's cache. No other run sees only a part of it. Raises OSError."""
    file = _cache_folder() / name
    file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    _replace(file, data)


def _cache_folder() -> Path:
    """Return our folder according to XDG. A relative path could lead into the input."""
    for base in (os.environ.get("XDG_CACHE_HOME", ""), os.path.expanduser("~/.cache")):
        if os.path.isabs(base):
            return Path(base, "service-precheck")
    raise FileNotFoundError


def _named(given: str) -> Path:
    """Resolve a path from the user. A pull request may have made any part of it a link."""
    path = Path()
    for name in Path(given).absolute().parts:
        step = path / name
        target = _real(step)
        owner = git_root(path) or _working_directory()
        leaves_owner = owner and path.is_relative_to(owner) and not target.is_relative_to(owner)
        if leaves_owner and os.path.islink(step):
            raise BeyondBoundary
        path = target
    if _is_in_git(path):
        raise BeyondBoundary
    return path


def _real(path: Path) -> Path:
    try:
        found = os.path.realpath(path)
        # After a loop of links, `realpath` leaves the remaining links in the path.
        if found != str(path) and found != os.path.realpath(found):
            raise BeyondBoundary
    except (RecursionError, ValueError):
        raise BeyondBoundary from None
    return Path(found)


def _is_in_git(path: PurePath) -> bool:
    # The file systems of macOS and Windows ignore case.
    return ".git" in map(str.lower, path.parts)


def _working_directory() -> Path | None:
    """Return the working directory, unless it is the whole file system, as in many containers."""
    folder = _real(Path.cwd())
    return folder if folder.parents else None


@contextmanager
def _as_error(given: str, verb: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        problem = f"cannot {verb} the file: {error.strerror}"
        remedy = "name a path without links" if isinstance(error, BeyondBoundary) else ""
        raise invalid(problem, remedy, given=mask(given)) from error

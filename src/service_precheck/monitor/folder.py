"""A private folder in /dev/shm, which the processes of one replica share.

All containers of a pod share /dev/shm, and its files survive the restart of a container. Outside
a pod, a replica is a process group, and its folder is valid only while a process has joined it.

Anybody can create names in /dev/shm. So we check the owner and the mode of the open folder, and
then reach its files only through that descriptor. All locks are those of flock(2), which the
kernel releases when a process ends.
"""

import errno
import hashlib
import os
import shutil
import sys
import time
from contextlib import ExitStack, closing, suppress
from pathlib import Path

from service_precheck.core.runtime import Runtime
from service_precheck.system.environment import CAN_RUN_MONITOR, detect_runtime

if CAN_RUN_MONITOR:
    import fcntl

    # A forked child keeps this value, even if it leaves the group, as each job of RQ does.
    _PROCESS_GROUP = os.getpgrp()

PARENT = Path("/tmp" if sys.platform == "darwin" else "/dev/shm")
MAX_FILE_BYTES = 8 << 20
MAX_JOIN_RETRIES = 100
JOIN_RETRY_SECONDS = 0.01


class Folder:
    """An open folder. All methods, and the constructor, can raise OSError."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._locks: dict[str, int] = {}
        self._descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
        self._status = os.fstat(self._descriptor)
        if self._status.st_uid != os.geteuid() or self._status.st_mode & 0o077:
            self.close()
            raise PermissionError(errno.EACCES, "Wrong owner or mode", str(path))

    @classmethod
    def join(cls, path: Path) -> Folder:
        """Open or create a folder, and protect it from `remove_unused` until `close`."""
        for _ in range(MAX_JOIN_RETRIES):
            with suppress(FileExistsError):
                path.mkdir(mode=0o700)
            # Another process may be removing the folder right now.
            with suppress(FileNotFoundError), ExitStack() as cleanup:
                folder = cleanup.enter_context(closing(cls(path)))
                if folder.try_hold(fcntl.LOCK_SH):
                    cleanup.pop_all()
                    return folder
            time.sleep(JOIN_RETRY_SECONDS)
        raise OSError(errno.EBUSY, os.strerror(errno.EBUSY), str(path))

    @property
    def is_lost(self) -> bool:
        """True if somebody has removed the folder, or if this process has changed its user."""
        try:
            status = self._path.lstat()
        except OSError:
            return True
        return not os.path.samestat(status, self._status) or status.st_uid != os.geteuid()

    def try_hold(self, kind: int) -> bool:
        """Lock the folder itself, with LOCK_SH or LOCK_EX. Return False if it is busy or lost."""
        return _try_flock(self._descriptor, kind) and not self.is_lost

    def names(self) -> list[str]:
        """Return the names of all files."""
        return os.listdir(self._descriptor)

    def read(self, name: str) -> bytes:
        """Return the start of a file. A missing file, a link and a FIFO count as empty."""
        try:
            with open(name, "rb", opener=self._open) as file:
                return file.read(min(os.fstat(file.fileno()).st_size, MAX_FILE_BYTES))
        except OSError as error:
            if error.errno in (errno.ENOENT, errno.ELOOP, errno.EISDIR):
                return b""
            raise

    def write(self, name: str, data: bytes, temporary: str) -> None:
        """Replace a file in one step. No other process may use the name `temporary`."""
        self.remove(temporary)
        with open(temporary, "xb", opener=self._open) as file:
            file.write(data)
        os.replace(temporary, name, src_dir_fd=self._descriptor, dst_dir_fd=self._descriptor)

    def remove(self, name: str) -> None:
        """Remove a file if it exists."""
        with suppress(FileNotFoundError):
            os.unlink(name, dir_fd=self._descriptor)

    def try_lock(self, name: str) -> bool:
        """Lock a file until `unlock` or `close`. Return False if another process has the lock."""
        if name not in self._locks:
            self._locks[name] = self._open(name, os.O_RDONLY | os.O_CREAT)
        return _try_flock(self._locks[name], fcntl.LOCK_EX)

    def unlock(self, name: str) -> None:
        """Release a lock if this process has it."""
        if name in self._locks:
            os.close(self._locks.pop(name))

    def is_locked(self, name: str) -> bool:
        """Return True if a running process has locked a file."""
        with suppress(FileNotFoundError), open(name, "rb", opener=self._open) as file:
            return not _try_flock(file.fileno(), fcntl.LOCK_SH)
        return False

    def remove_if_unused(self) -> None:
        """Remove the folder, unless a running process has joined it."""
        if self.try_hold(fcntl.LOCK_EX):
            shutil.rmtree(self._path)

    def close(self) -> None:
        """Close all descriptors. In a forked child, this leaves the parent's locks intact."""
        for descriptor in (*self._locks.values(), self._descriptor):
            os.close(descriptor)

    def _open(self, name: str, flags: int) -> int:
        # Without O_NONBLOCK, a FIFO or a file with a lease would block this call.
        flags |= os.O_NOFOLLOW | os.O_NONBLOCK
        return os.open(name, flags, 0o600, dir_fd=self._descriptor)


def path_for(key: str) -> Path:
    """Return the path of this replica's folder. The key must not contain a secret."""
    # With `hostIPC`, several pods share /dev/shm. But each has its own network.
    network = 0 if sys.platform == "darwin" else Path("/proc/self/ns/net").stat().st_ino
    scope = "pod" if detect_runtime() is Runtime.POD else f"group{_PROCESS_GROUP}"
    return PARENT / f"service-precheck-{os.geteuid()}-{scope}-{digest(f'{network} {key}')}"


def remove_unused() -> None:
    """Remove this user's folders whose processes have ended, except those of a pod."""
    with suppress(OSError):
        for path in PARENT.glob(f"service-precheck-{os.geteuid()}-group*"):
            with suppress(OSError), closing(Folder(path)) as folder:
                folder.remove_if_unused()


def digest(text: str) -> str:
    """Return a short hash for the name of a file."""
    return hashlib.sha256(text.encode(errors="surrogatepass")).hexdigest()[:16]


def _try_flock(descriptor: int, kind: int) -> bool:
    try:
        fcntl.flock(descriptor, kind | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True

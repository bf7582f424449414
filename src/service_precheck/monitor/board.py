"""What the processes of a pod tell each other, in a folder in /dev/shm.

All containers of a pod share /dev/shm, and its files survive the restart of a container. One process probes the
dependencies and posts what it finds, and the others read that. When it ends, the kernel releases its lock, and the
next process takes over at once.

| file       | contains                                                  | who locks `FILE.lock`                     |
|------------|-----------------------------------------------------------|-------------------------------------------|
|`probes-...`| what is known about the dependencies                      | the process that probes them              |
| `8081`     | (does not exist)                                          | the process that serves pages on the port |
| `app-...`  | what that process knows about the application's own port  |                                           |
| `own-...`  | what one process knows about the application's own checks | that process                              |
| `ready-...`| nothing; exists once everything has been ready            |                                           |
| `left-...` | the failed checks that keep the replica out of service    |                                           |
| `of-...`   | nothing; names a server whose workers use the folder      |                                           |
| `in-...`   | (a link from a process to the name of its application)    |                                           |

Several applications may use one folder. Each has its own probes, checks and readiness, because only the process that
probes reports changes. In a pod, all processes with the same checks count as one application.

The locks are those of flock(2). With the locks of fcntl(2), two processes could not wait for each other. A child
process inherits the locks, so it must close the board of its parent.

The folder belongs to one user, and only its mode keeps other users out. A server that runs as root uses the folder of
its workers' user. So the files have different owners, and nobody writes to a file that already exists.

Without /dev/shm, each process is on its own. On macOS, the folder is in /tmp.
"""

from __future__ import annotations

import fcntl
import hashlib
import marshal
import os
import sys
from collections.abc import Callable
from errno import EACCES, EADDRINUSE
from typing import Any

from service_precheck.system import clock, threads

from . import family
from .health import LAYOUT, UNKNOWN, Health, combined, plain, restored

FOLDER = "/tmp" if sys.platform == "darwin" else "/dev/shm"
# The names of two roles. The third kind of role is a port, as `PORT` or `ADDRESS:PORT`.
PROBES, OWN = "probes", "own-"
# The start of the name of the file about the application's port.
APP = "app-"
# The start of the name of a server's file. See `family.server`.
SERVER = "of-"
# The start of the name of a process's link to its application.
MEMBER = "in-"
# A port may still be in use when a process takes over. Try again after the first of these pauses, and then after longer
# ones, up to the last. In seconds.
SHORTEST, LONGEST = 0.001, 1.0
# Check at most this often whether the folder still exists, in seconds.
LOOK = 0.1

# All versions of Python can read this format of `marshal`.
FORMAT = 2
# The mode of all files.
MODE = 0o644
# Ignore a file with more bytes than this.
LARGEST = 8 << 20

# A task for one process of the pod: its name, and the function that begins it.
Role = tuple[str, Callable[[], None]]


class Board:
    """The files of all processes that watch the same dependencies. These processes have the same `user` and `key`.

    `checks` identifies the application's own checks. Only processes with the same checks and the same `application`
    share `was_ready` and the results of probes and checks. A fork passes the `application` of its parent. Processes
    with different `secrets` share nothing. Only root can pass another `user` than its own. Any thread may use a board.
    """

    def __init__(
        self, key: str, checks: str = "", secrets: str = "", application: str = "", user: int = 0
    ) -> None:
        self.user = os.geteuid() or user
        # A suffix for file names. In the folder's name, other users could read it and use it to guess passwords.
        self._login = f"-{_digest(secrets)}" if secrets else ""
        self._was_ready = False
        # What this process knows about its own checks, and what it has read, with the version of each file.
        self._checks: Health | None = None
        self._read: dict[str, tuple[object, Health | None]] = {}
        self._locks: dict[str, int] = {}
        self._closed = self._is_removed = False
        self._next_look = 0.0
        # True once a process of this application with other targets has had the port of a role.
        self.waits_for_old_targets = False
        self._server = family.server()
        # The folder, and the reason if this process cannot use it.
        self.path, self.problem = FOLDER, ""
        try:
            self.path = _path_of(key, self.user)
            self._folder = _shared_folder(self.path, self._server, self.user)
        except OSError as error:
            self._folder, self.problem = -1, str(error.strerror)
        if self._server:
            self._touch(SERVER + self._server)
        self.application = "" if in_pod() else self._enter(application)
        # The end of the names of this application's files.
        self._ours = f"{_digest(checks)}{self._login}@{self.application}"
        self._own = f"{OWN}{os.urandom(8).hex()}-{self._ours}"
        self._probes = f"{PROBES}-{self._ours}"
        self._ready = f"ready-{self._ours}"
        self._left = f"left-{self._ours}"

    def _enter(self, application: str) -> str:
        """Record which application this process belongs to, and return its name.

        A process belongs to the application of its nearest ancestor that has a link. So gunicorn's new master
        continues the application of the old one. Without /proc, all processes belong to the same application.
        """
        lineage = family.lineage()
        if not lineage:
            return ""
        inherited = next(filter(None, map(self._application_of, lineage)), "")
        application = application or inherited or self._server or lineage[0]
        try:
            for process in filter(None, (self._server, lineage[0])):
                try:
                    os.symlink(application, MEMBER + process, dir_fd=self._folder)
                except FileExistsError:
                    continue
            self._forget_ended()
        except OSError:
            # The folder is missing or full.
            pass
        return application

    def _application_of(self, process: str) -> str:
        try:
            return os.readlink(MEMBER + process, dir_fd=self._folder)
        except OSError:
            return ""

    def _forget_ended(self) -> None:
        """Remove the files of processes and applications that have ended. Another one may use the folder for years."""
        names = os.listdir(self._folder)
        running = set()
        for process in (name.removeprefix(MEMBER) for name in names if name.startswith(MEMBER)):
            if family.runs(process):
                running.add(self._application_of(process))
            else:
                self._remove(MEMBER + process)
        for name in names:
            application = name.partition("@")[2].partition(".")[0]
            if application and application not in running:
                self._remove(name)

    def lead(self, *roles: Role, patient: bool = False) -> None:
        """Begin each role as soon as no other process has it. A role is a name, and the function that begins it.

        This method does not wait. If another process has a role, a thread begins the role when that process ends.
        With `patient`, this thread also tries again if a port is not available. Otherwise, that raises OSError.
        """
        later = [(name, begin) for name, begin in roles if not self._begin(name, begin, patient)]
        if later:
            # `library` expects that a thread with a name from `net.spawn` ends soon. This one may never end.
            threads.start_thread(self._take_over, (later,))

    def _lock_of(self, role: str) -> str:
        return self._probes if role == PROBES else role + self._login

    def _begin(self, name: str, begin: Callable[[], None], patient: bool) -> bool:
        lock = self._lock_of(name)
        if not self._lock(lock, fcntl.LOCK_NB):
            return False
        try:
            begin()
        except OSError as error:
            if patient:
                return False
            if error.errno != EADDRINUSE:
                raise
            # After a reload with other targets, an older worker may still serve the port. And without a folder, a port
            # in use is the only sign that another process of the application serves it.
            if self._folder >= 0:
                if not family.serves(name.rpartition(":")[2]):
                    raise
                self.waits_for_old_targets = True
            return False
        except RuntimeError:
            # This process cannot start a thread. Perhaps another one can.
            if lock in self._locks:
                os.close(self._locks.pop(lock))
            raise
        return True

    def _take_over(self, roles: list[Role]) -> None:
        for name, begin in roles:
            self._lock(self._lock_of(name))
            pause = SHORTEST
            while not self._closed:
                try:
                    begin()
                    break
                except (OSError, RuntimeError):
                    # The kernel closes the port of a process a moment after it has released the lock. Or perhaps this
                    # process cannot start a thread now.
                    clock.sleep(pause)
                    pause = min(2 * pause, LONGEST)

    def _lock(self, name: str, flags: int = 0) -> bool:
        """Lock a file until this process ends. With LOCK_NB, return False if another process has locked it."""
        if self._folder < 0:
            return True
        if name not in self._locks:
            self._locks[name] = self._open_lock(f"{name}.lock")
        try:
            fcntl.flock(self._locks[name], fcntl.LOCK_EX | flags)
        except BlockingIOError:
            return False
        return True

    def _open_lock(self, name: str) -> int:
        while True:
            try:
                return self._create(name)
            except FileExistsError:
                pass
            try:
                return self._open(name, os.O_RDONLY)
            except FileNotFoundError:
                # Another process has just removed it.
                continue

    def _open(self, name: str, flags: int) -> int:
        # Without O_NONBLOCK, a FIFO or a file with a lease would block this call.
        flags |= os.O_NOFOLLOW | os.O_CLOEXEC | os.O_NONBLOCK
        return os.open(name, flags, MODE, dir_fd=self._folder)

    def _create(self, name: str) -> int:
        """Open a new file that the folder's user can read, whatever the umask is."""
        file = self._open(name, os.O_WRONLY | os.O_CREAT | os.O_EXCL)
        try:
            os.fchmod(file, MODE)
        except OSError:
            # This process has just changed its user.
            pass
        return file

    @property
    def is_removed(self) -> bool:
        """True soon after somebody has removed the folder, as systemd does when its user logs out."""
        if self._next_look < clock.monotonic():
            self._next_look = clock.monotonic() + LOOK
            try:
                self._is_removed = not os.fstat(self._folder).st_nlink
            except OSError:
                return False
        return self._is_removed

    @property
    def was_ready(self) -> bool:
        """True once everything has been ready at the same time, in any process of the application.

        In a pod, this stays true when a container restarts. Elsewhere, it ends with the application: a server
        keeps it even if it replaces all its workers at once.
        """
        if not self._was_ready:
            try:
                os.stat(self._ready, dir_fd=self._folder)
                self._was_ready = True
            except OSError:
                return False
        return self._was_ready

    def mark_ready(self) -> None:
        """Set `was_ready`."""
        self._was_ready = True
        self._touch(self._ready)

    def _touch(self, name: str) -> None:
        """Create an empty file. This works even if /dev/shm is full."""
        try:
            os.close(self._create(name))
        except OSError:
            return

    def post(self, health: Health) -> None:
        """Tell the others what is known about the dependencies. Only the process that probes them calls this."""
        self._write(self._probes, health, self._probes)

    def post_checks(self, health: Health) -> None:
        """Tell the others what this process knows about its own checks."""
        self._checks = health
        self._write(self._own, health, self._own)
        known = combined(self.read_checks())
        left = Health(tuple(one for one in known.dependencies if one.keeps_out))
        if left != (self._load(self._left) or Health()):
            self._write(self._left, left, self._own)

    def post_app(self, key: str, health: Health) -> None:
        """Tell the others what is known about the application's port. Only the process with the pages calls this."""
        name = self._app_file(key)
        self._write(name, health, name)

    def read_app(self, key: str) -> Health:
        """Return what is known about the application's port."""
        return self._load(self._app_file(key)) or Health()

    def _app_file(self, key: str) -> str:
        return f"{APP}{_digest(key)}-{self._ours}"

    def _write(self, name: str, health: Health, role: str) -> None:
        """Replace a file. The new file has the name of a role, so no other process writes it at the same time."""
        value: Any = plain(health)
        try:
            # The lock of the pages already protects the file about the application's port.
            if not role.startswith(APP):
                self._lock(role)
            self._replace(name, f"{role}.new", marshal.dumps(value, FORMAT))
        except OSError:
            # /dev/shm is full. What the other processes know expires.
            return

    def _replace(self, name: str, new: str, data: bytes) -> None:
        try:
            file = self._create(new)
        except FileExistsError:
            os.unlink(new, dir_fd=self._folder)
            file = self._create(new)
        try:
            # With little space left, the kernel writes only a part.
            complete = os.write(file, data) == len(data)
        finally:
            os.close(file)
        if complete:
            os.replace(new, name, src_dir_fd=self._folder, dst_dir_fd=self._folder)

    def read(self) -> Health:
        """Return what is known about the dependencies."""
        return self._load(self._probes) or Health()

    def read_checks(self) -> list[Health]:
        """Return what each running process of the application knows about its own checks.

        If the replica has left because of a check, this failure counts until a running process has a result.
        """
        found = self._running_checks()
        decided = {
            one.state.target
            for health in found
            for one in health.dependencies
            if one.condition != UNKNOWN
        }
        before = self._load(self._left) or Health()
        left = tuple(one for one in before.dependencies if one.state.target not in decided)
        return [*found, Health(left)] if left else found

    def _running_checks(self) -> list[Health]:
        found = [self._checks]
        try:
            names = os.listdir(self._folder)
        except OSError:
            names = []
        # If a process was killed while it posted, only its new file may exist.
        posted = {
            name.removesuffix(".new")
            for name in names
            if name.startswith(OWN) and not name.endswith(".lock")
        }
        for name in posted - {self._own}:
            if not self._runs(name):
                self._remove(name)
            elif name.endswith(self._ours):
                found.append(self._load(name))
        return [health for health in found if health is not None]

    def leave(self) -> None:
        """Give up all roles. Outside a pod, the last process also removes the files, unless it is a worker."""
        # After a removal, the path may belong to a new folder.
        is_needed = in_pod() or self._server or self._is_removed
        try:
            if self._folder >= 0 and not is_needed and _empty_if_unused(self._folder):
                os.rmdir(self.path)
        except OSError:
            pass
        self.close()

    def close(self) -> None:
        """Close all files. In a child process, this does not affect the roles of its parent."""
        self._closed = True
        files = (*self._locks.values(), self._folder)
        self._folder = -1
        self._locks.clear()
        for file in files:
            if file >= 0:
                os.close(file)

    def _runs(self, name: str) -> bool:
        """Return False if the process with this name has ended."""
        try:
            lock = self._open(f"{name}.lock", os.O_RDONLY)
            try:
                fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
            finally:
                os.close(lock)
        except FileNotFoundError:
            return False
        except OSError:
            # The process holds the lock, or this process has no free descriptor.
            return True
        return False

    def _remove(self, name: str) -> None:
        self._read.pop(name, None)
        for file in (name, f"{name}.new", f"{name}.lock"):
            try:
                os.unlink(file, dir_fd=self._folder)
            except OSError:
                # Another process has already removed it.
                continue

    def _load(self, name: str) -> Health | None:
        """Return what a process has posted, or None."""
        try:
            status = os.stat(name, dir_fd=self._folder)
        except OSError:
            return None
        # Each post is a new file.
        version = status.st_ino, status.st_mtime_ns
        before, health = self._read.get(name, (None, None))
        if version != before:
            found = self._parse(name)
            if found is None:
                # Perhaps there is no free descriptor. What was known expires.
                return health
            health = found
            self._read[name] = version, health
        return health

    def _parse(self, name: str) -> Health | None:
        try:
            file = self._open(name, os.O_RDONLY)
            try:
                size = os.fstat(file).st_size
                if size > LARGEST:
                    return None
                data = os.read(file, size)
            finally:
                os.close(file)
            if not _is_plain(data):
                return None
            health = restored(marshal.loads(data))  # noqa: S302 the data is plain
        except (OSError, EOFError, LookupError, RecursionError, TypeError, ValueError):
            return None
        return health if isinstance(health, Health) else None


def _is_plain(data: bytes) -> bool:
    """Return True if the data contains only tuples, texts, numbers and constants. Root must not load a worker's code."""
    at = items = 0
    while at < len(data):
        kind = chr(data[at])
        count = int.from_bytes(data[at + 1 : at + 5], "little", signed=True)
        if kind in "NTF":
            at += 1
        elif kind in "(i":
            at += 5
            items += abs(count) if kind == "(" else 0
        elif kind == "g":
            at += 9
        elif kind in "ul":
            at += 5 + abs(count) * (2 if kind == "l" else 1)
        else:
            return False
    # `marshal` allocates memory before it reads the items. Each item needs at least one byte.
    return items <= at == len(data)


def _path_of(key: str, user: int) -> str:
    """Return the path of the folder of all processes with this key."""
    # Each pod has a network of its own. With `hostIPC`, several pods share /dev/shm.
    network = 0 if sys.platform == "darwin" else os.stat("/proc/self/ns/net").st_ino
    return f"{FOLDER}/service-precheck-{user}-{_digest(f'{network} {LAYOUT} {key}')}"


def _shared_folder(path: str, server: str, user: int) -> int:
    """Return a file descriptor for the folder. Raises OSError if there is none, or if another user can write to it."""
    if not in_pod() and not os.access(path, os.F_OK):
        for name in os.listdir(FOLDER):
            if name.startswith(f"service-precheck-{user}-"):
                _remove_if_abandoned(f"{FOLDER}/{name}", user)
    while True:
        try:
            os.mkdir(path, 0o700)
            if user != os.geteuid():
                os.chown(path, user, -1, follow_symlinks=False)
        except FileExistsError:
            pass
        try:
            return _join(path, server, user)
        except FileNotFoundError:
            # The last process of an earlier program has just removed the folder.
            continue


def _join(path: str, server: str, user: int) -> int:
    """Open the folder, and show the other processes that this one uses it."""
    folder = _open_folder(path, user)
    try:
        if not in_pod() and SERVER + server not in os.listdir(folder):
            _empty_if_unused(folder)
        fcntl.flock(folder, fcntl.LOCK_SH)
        if os.stat(path).st_ino != os.fstat(folder).st_ino:
            raise FileNotFoundError(path)
    except OSError:
        os.close(folder)
        raise
    return folder


def _open_folder(path: str, user: int) -> int:
    folder = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC)
    status = os.fstat(folder)
    if status.st_uid != user or status.st_mode & 0o077:
        os.close(folder)
        raise PermissionError(EACCES, "Wrong owner or mode", path)
    return folder


def _remove_if_abandoned(path: str, user: int) -> None:
    """Remove the folder of an application that has ended. Workers and killed processes leave theirs behind."""
    try:
        folder = _open_folder(path, user)
        try:
            servers = (name for name in os.listdir(folder) if name.startswith(SERVER))
            is_needed = any(family.runs(name.removeprefix(SERVER)) for name in servers)
            if not is_needed and _empty_if_unused(folder):
                os.rmdir(path)
        finally:
            os.close(folder)
    except OSError:
        # Another process has removed it, or it belongs to another user.
        return


def _empty_if_unused(folder: int) -> bool:
    """Remove the files of a program that has ended. Return False if a process still uses them."""
    try:
        fcntl.flock(folder, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    for name in os.listdir(folder):
        os.unlink(name, dir_fd=folder)
    return True


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode(errors="surrogatepass")).hexdigest()[:16]


def in_pod() -> bool:
    """Return True in a pod of Kubernetes."""
    return "KUBERNETES_SERVICE_HOST" in os.environ

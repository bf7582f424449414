"""Open and lock files, and read secrets from them or from environment variables.

Nothing is cached, because secrets rotate. If a value is missing or unusable, the readers raise
NotReady (`local`), because somebody may still provide the value.
"""

import errno
import io
import os
import re
import stat
import sys

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import keep_secret

from .environment import secret_problem

# Even the token of a large directory has only a few KiB.
MAX_SECRET_BYTES = 65_536
if sys.platform == "win32":
    NONBLOCKING = 0
else:
    NONBLOCKING = os.O_NONBLOCK | os.O_NOCTTY


def native_path(path: str) -> str:
    """Return the file for the path in a URL. On Windows, `/C:/a` means `C:/a` (RFC 8089)."""
    return path[1:] if sys.platform == "win32" and re.match("/[A-Za-z]:", path) else path


def lock(descriptor: int) -> None:
    """Wait for the exclusive lock of a file. Closing the file releases it."""
    if sys.platform == "win32":
        from . import windows  # noqa: PLC0415 it loads only there

        windows.lock(descriptor)
    else:
        import fcntl  # noqa: PLC0415 Windows lacks it

        fcntl.flock(descriptor, fcntl.LOCK_EX)


def current_user() -> str:
    """Return the user of this process, for a message about permissions."""
    if sys.platform == "win32":
        return "this user"
    return f"user {os.geteuid()}:{os.getegid()}"


def require_writable(path: str) -> None:
    """Raise OSError unless this process may write to a file."""
    if sys.platform == "win32":
        # There, `os.access` ignores the file's access control list.
        os.close(os.open(path, os.O_WRONLY))
    elif not os.access(path, os.W_OK, effective_ids=True):
        # Opening the file would wake the programs that watch it.
        number = errno.EROFS if os.statvfs(path).f_flag & os.ST_RDONLY else errno.EACCES
        raise OSError(number, os.strerror(number))


def open_nonblocking(path: str) -> io.FileIO:
    """Open a file for reading. Unlike `open`, this does not wait for the writer of a pipe."""
    return io.FileIO(path, opener=lambda name, flags: os.open(name, flags | NONBLOCKING))


def read_secret(path: str) -> str:
    """Return the text of a file without its final line break, and mask it in all output."""
    return keep_secret(read_text(path))


def read_text(path: str) -> str:
    """Return the text of a file without its final line break."""
    text = read_whole(path, MAX_SECRET_BYTES).rstrip("\r\n")
    if not text:
        raise blocked(Cause.LOCAL, f"{path} is empty")
    return text


def read_whole(path: str, max_bytes: int) -> str:
    """Return the text of a file that has at most `max_bytes` bytes."""
    from service_precheck.formats import text  # noqa: PLC0415 most runs read no file

    try:
        return text.decoded(read_bytes(path, max_bytes))
    except text.InvalidText:
        raise blocked(Cause.LOCAL, f"{path} is not valid UTF-8") from None


def read_bytes(path: str, max_bytes: int) -> bytes:
    """Return the content of a file that has at most `max_bytes` bytes."""
    try:
        with open_nonblocking(path) as file:
            status = os.fstat(file.fileno())
            if stat.S_ISFIFO(status.st_mode):
                hint = "each attempt reads it again, so use a regular file or a variable"
                raise blocked(Cause.LOCAL, f"{path} is a pipe, which can be read only once", hint)
            # Allocate no more memory than the file needs. Files in /proc do not report a size.
            raw = os.read(file.fileno(), min(max(MAX_SECRET_BYTES, status.st_size), max_bytes) + 1)
    except OSError as error:
        why = os.strerror(error.errno or 0)
        raise blocked(Cause.LOCAL, f"{path} cannot be read: {why}") from error
    if len(raw) > max_bytes:
        raise blocked(Cause.LOCAL, f"{path} is longer than {max_bytes >> 10} KiB")
    return raw


def secret_from_environment(name: str) -> str:
    """Return the value of an environment variable, and mask it in all output."""
    secret = os.environ.get(name, "")
    if problem := secret_problem(secret):
        raise blocked(Cause.LOCAL, f"the environment variable {name} {problem}")
    return keep_secret(secret)


def file_version(path: str) -> object:
    """Return a value that changes whenever a file does, or None if the file does not exist."""
    try:
        status = os.stat(path)
    except OSError:
        return None
    return status.st_mtime_ns, status.st_ino, status.st_size

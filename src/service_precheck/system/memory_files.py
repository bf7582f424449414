"""Files that exist only in memory. They need no writable folder, and never reach a disk."""

import os
import sys

_CLOSE_ON_EXEC = 1


def create(name: str) -> int | None:
    """Return a descriptor that no program inherits, or None without such files. Raises OSError."""
    if sys.platform != "linux":
        return None
    if hasattr(os, "memfd_create"):
        return os.memfd_create(name)
    # conda-forge builds the image's Python for a libc that lacks the function.
    import ctypes  # noqa: PLC0415 other builds do not need it

    libc = ctypes.CDLL(None, use_errno=True)
    if not hasattr(libc, "memfd_create"):
        return None
    descriptor: int = libc.memfd_create(name.encode(), _CLOSE_ON_EXEC)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return descriptor

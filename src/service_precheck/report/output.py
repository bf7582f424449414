"""Write to standard output and standard error without ever waiting for them."""

import os
import sys
import time
from collections.abc import Callable, Iterable

from service_precheck.core.secrets import redacted
from service_precheck.core.text import escaped
from service_precheck.system import polling
from service_precheck.system.environment import HAS_JOB_CONTROL

STDOUT, STDERR = 1, 2

# Descriptors that were closed at the start. A socket may get their number, and must not get our
# text.
_closed: set[int] = set()
# Descriptors whose last line was cut, for example by a full disk.
_torn: set[int] = set()


def find_closed_descriptors() -> None:
    """Note which standard descriptors are closed, before anything else can get their numbers."""
    for descriptor in (STDOUT, STDERR):
        try:
            os.fstat(descriptor)
        except OSError:
            _closed.add(descriptor)


def is_closed(descriptor: int) -> bool:
    """Return True for a standard descriptor that was closed at the start."""
    return descriptor in _closed


def write(descriptor: int, text: str) -> None:
    """Write lines, but drop them rather than wait. A full pipe or disk must not delay the gate.

    A line of up to `ATOMIC_WRITE_BYTES` bytes is written whole or not at all, so the reader of a
    pipe never sees half a line, or one with another process's text in it.
    """
    if descriptor in _closed:
        return
    data = text.encode("utf-8", "backslashreplace")
    own = reopened(descriptor)
    if descriptor in _torn:
        data = b"\n" + data
    start = 0
    try:
        while start < len(data):
            end = start + polling.ATOMIC_WRITE_BYTES
            if end < len(data):
                end = data.rfind(b"\n", start, end) + 1 or end
            if not polling.is_writable(descriptor):
                break
            start += os.write(descriptor if own < 0 else own, data[start:end])
            _torn.discard(descriptor)
    except OSError:
        pass
    finally:
        if own >= 0:
            os.close(own)
    if start and data[start - 1 : start] != b"\n":
        _torn.add(descriptor)


def write_log(descriptor: int, lines: Iterable[str]) -> None:
    """Write lines at once, each with the time."""
    clock = rfc3339(time.time())
    write(descriptor, "".join(f"{clock} {line}\n" for line in lines))


def rfc3339(at: float) -> str:
    """Return a time in seconds since 1970 in the format of RFC 3339."""
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(at))


def reopened(terminal: int) -> int:
    """Return a new non-blocking descriptor for a terminal, or -1 if it cannot be opened.

    A writable terminal may have room for a single character, and block for the rest. Making the
    shared descriptor non-blocking would affect all processes that use it.
    """
    if not (HAS_JOB_CONTROL and os.isatty(terminal)):
        return -1
    flags = os.O_WRONLY | os.O_NONBLOCK | os.O_NOCTTY | os.O_CLOEXEC
    try:
        # In a container, the terminal's own path may not exist.
        path = os.ttyname(terminal) if sys.platform == "darwin" else f"/proc/self/fd/{terminal}"
        return os.open(path, flags)
    except OSError:
        return -1


# Functions that restore the terminal, however the gate ends.
restores: list[Callable[[], None]] = []


def write_traceback(error: BaseException, *, in_attempt: bool = True) -> None:
    """Write the traceback of a defect to standard error, below the live table, without secrets.

    Outside an attempt, nobody knows which secrets the exception's text contains, so the text is
    left out.
    """
    import traceback  # noqa: PLC0415 only a defect needs it

    for restore in restores:
        restore()
    if in_attempt:
        lines = redacted("".join(traceback.format_exception(error))).split("\n")
        text = "\n".join(escaped(line, len(line)) for line in lines)
    else:
        text = f"{''.join(traceback.format_tb(error.__traceback__))}{type(error).__name__}\n"
    write(STDERR, text)

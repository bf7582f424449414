"""Run a tool such as kustomize or kubectl to its end, with limits, and return all of its output.

Probes use `command` instead, which keeps only the end of the output, and does not run on Windows.
Its supervisor takes as long to start as kustomize takes for a typical folder.

Only Linux enforces the limit for memory. Without `/bin/sh`, as on Windows, a program's own children
can outlive it, and the program survives if this process is killed.

A program starts in the user's home folder. It may be the shim of a version manager such as mise or
asdf, which runs whatever a file in or above its working directory names. Our own working directory
and the temporary folder may both be inside an untrusted repository.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import IO

from . import cleanup

MIB = 1 << 20
# After a program's end, wait this long for the rest of its output.
DRAIN_SECONDS = 5
_SHELL = "/bin/sh"
# The arguments are the memory in KiB, the program's input, and its command line. The script's own
# input is a pipe from us. When that closes, even by SIGKILL, a subshell kills the program's group.
# Go reserves far more address space than it uses, so the limit is for data.
_LAUNCHER = """
ulimit -d "$1" 2>/dev/null
exec 3<&0 <"$2"
shift 2
{ read -r _ <&3; kill -s KILL -- -$$ $$; } 2>/dev/null &
exec "$@" 3<&-
"""


@dataclass(frozen=True)
class Limits:
    """The limits of one run. The memory is for each process, and the output for each stream."""

    seconds: float
    memory_bytes: int
    output_bytes: int


@dataclass(frozen=True)
class Completed:
    """A program's exit status (-N for a signal), standard output and standard error."""

    status: int
    output: str
    errors: str


class LimitExceeded(Exception):
    """Raised with a phrase for the user, such as "no answer within 5 s"."""


def find(name: str) -> str | None:
    """Return the path of a program on the PATH.

    Unlike Windows and an empty entry, this never searches the working directory, which may be an
    untrusted repository.
    """
    for folder in filter(os.path.isabs, os.get_exec_path()):
        for file in (name, f"{name}.exe"):
            if path := shutil.which(os.path.join(folder, file)):
                return path
    return None


def run(
    words: Sequence[str], environment: Mapping[str, str], limits: Limits, *, may_ask: bool = False
) -> Completed:
    """Run a program from `find` with only these variables. Raises LimitExceeded and OSError.

    All paths must be absolute. Any thread may call this, and `cleanup.before_exit` ends the program
    early. With `may_ask`, a program can use our terminal for a login. Its children, such as a
    browser, then outlive it.
    """
    process = _start(words, environment, limits, has_terminal=may_ask and _owns_terminal())
    cleanup.registry.commands[process.pid] = process.kill
    try:
        output = _Reader(process.stdout, limits.output_bytes, process.kill)
        errors = _Reader(process.stderr, limits.output_bytes, process.kill)
        if cleanup.registry.exiting:
            raise InterruptedError
        _wait(process, limits.seconds)
    finally:
        process.kill()
        if process.stdin:
            process.stdin.close()
        process.wait()
        cleanup.registry.commands.pop(process.pid, None)
    if cleanup.registry.exiting:
        raise InterruptedError
    done = Completed(process.returncode, output.text(), errors.text())
    if done.status and "fatal error:" in done.errors and " memory" in done.errors:
        # Go's runtime prints this before it exits.
        raise LimitExceeded(f"it needs more than {limits.memory_bytes // MIB} MiB of memory")
    return done


def _start(
    words: Sequence[str], environment: Mapping[str, str], limits: Limits, *, has_terminal: bool
) -> subprocess.Popen[bytes]:
    stdin = None if has_terminal else subprocess.DEVNULL
    if sys.platform != "win32" and os.access(_SHELL, os.X_OK):
        source = "/dev/tty" if has_terminal else os.devnull
        words = [_SHELL, "-c", _LAUNCHER, "sh", str(limits.memory_bytes // 1024), source, *words]
        stdin = subprocess.PIPE
    # With fewer garbage collections, Go needs a quarter less time. Near the limit, it needs more.
    tuning = {"GOGC": "400", "GOMEMLIMIT": str(limits.memory_bytes // 2)}
    home = _home()
    return subprocess.Popen(
        words,
        bufsize=0,
        cwd=home,
        env={**tuning, **environment, "PWD": home},
        start_new_session=not has_terminal,
        stdin=stdin,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    )


def _home() -> str:
    """Return the home folder, or else the root. A container's user often has no home."""
    home = os.path.expanduser("~")
    is_usable = os.path.isabs(home) and os.path.isdir(home) and os.access(home, os.X_OK)
    return home if is_usable else os.path.abspath(os.sep)


def _wait(process: subprocess.Popen[bytes], seconds: float) -> None:
    # With a timeout, `Popen.wait` polls, and notices the end up to 50 ms late.
    waiter = threading.Thread(target=process.wait, daemon=True)
    waiter.start()
    waiter.join(seconds)
    if waiter.is_alive():
        raise LimitExceeded(f"no answer within {seconds:g} s")


def _owns_terminal() -> bool:
    if sys.platform == "win32":
        return os.isatty(0)
    try:
        return os.tcgetpgrp(0) == os.getpgrp()
    except OSError:
        return False


class _Reader:
    """Reads a pipe in a thread, because Windows cannot poll pipes."""

    def __init__(self, pipe: IO[bytes] | None, max_bytes: int, kill: Callable[[], None]) -> None:
        self._data = bytearray()
        self._max_bytes = max_bytes
        self._thread = threading.Thread(target=self._read, args=(pipe, kill), daemon=True)
        self._thread.start()

    def _read(self, pipe: IO[bytes], kill: Callable[[], None]) -> None:
        with pipe:
            while chunk := pipe.read(65_536):
                self._data += chunk
                if len(self._data) > self._max_bytes:
                    kill()
                    return

    def text(self) -> str:
        self._thread.join(DRAIN_SECONDS)
        if len(self._data) > self._max_bytes:
            raise LimitExceeded(f"its output exceeds {self._max_bytes // MIB} MiB")
        return self._data.decode(errors="replace").replace("\r\n", "\n")

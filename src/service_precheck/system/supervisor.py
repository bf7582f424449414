"""The supervisor: a small process between an application and a command. The gate never needs one.

An application may reap all of its child processes, or ignore SIGCHLD. The probe would then lose the command's
exit status. gunicorn's master even takes status 3 or 4 for a worker that failed to boot, and shuts down.

So the application starts only the supervisor, which always exits with status 0. It is a new interpreter,
because a fork of a process with threads can hang. It starts with all signals blocked, and kills the command's
process group when the command ends or SIGTERM arrives.

An application that is killed, or that becomes a daemon, cannot send SIGTERM. So the supervisor also ends the
command when its own parent changes, and at a time limit. It does not watch the pipe, because the application's
forks keep that open.

Descriptor 0 of the supervisor is the writing end of a pipe. It writes two lines there: the errno of the
command's start, which is 0 after a success, and then the command's status from waitpid(2).
"""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping

from .environment import child_environment

# The supervisor gets the command's variables with this prefix, so that they and its interpreter cannot affect
# each other. Arguments would show their secrets in the list of processes.
_PREFIX = "COMMAND_"
# The supervisor needs these variables of the application to start, and to find the command.
_NEEDED = ("LD_LIBRARY_PATH", "DYLD_LIBRARY_PATH", "PATH")
# The supervisor checks its parent and its time limit at this interval, in seconds.
_LOOK = 0.25

# This is a text, because the package may be in an archive.
_PROGRAM = f"""# service-precheck
import _signal as signal, posix as os, sys, time

def reap(children, options):
    try:
        while (ended := os.waitpid(children, options))[0]:
            statuses.setdefault(*ended)
    except ChildProcessError:
        pass

try:
    parent, deadline = os.getppid(), time.monotonic() + float(sys.argv[1])
    # A server may have made its listening socket inheritable. A process that keeps it blocks the server's restart.
    try:
        os.closerange(3, max(map(int, os.listdir("/dev/fd"))) + 1)
    except OSError:
        os.closerange(3, os.sysconf("SC_OPEN_MAX"))
    try:
        # Adopt the command's orphans (PR_SET_CHILD_SUBREAPER), because the application may be process 1.
        import ctypes
        ctypes.CDLL(None).prctl(36, ctypes.c_ulong(1))
    except (ImportError, OSError, AttributeError):
        pass
    # Without a handler, macOS discards the signals.
    signal.signal(signal.SIGCHLD, lambda *_: None)
    signal.signal(signal.SIGALRM, lambda *_: None)
    prefix = b"{_PREFIX}"
    try:
        child = os.posix_spawnp(
            sys.argv[2],
            sys.argv[2:],
            {{k[len(prefix):]: v for k, v in os.environ.items() if k.startswith(prefix)}},
            file_actions=[(os.POSIX_SPAWN_OPEN, 0, "/dev/null", os.O_RDONLY, 0)],
            setpgroup=0,
            setsigmask=(),
            setsigdef=(signal.SIGPIPE, signal.SIGXFSZ),
        )
    except OSError as error:
        os.write(0, b"%d\\n" % error.errno)
        raise
    statuses = {{}}
    try:
        os.write(0, b"0\\n")
        signal.setitimer(signal.ITIMER_REAL, {_LOOK}, {_LOOK})
        while child not in statuses and os.getppid() == parent and time.monotonic() < deadline:
            if signal.sigwait((signal.SIGCHLD, signal.SIGALRM, signal.SIGTERM)) == signal.SIGTERM:
                break
            reap(-1, os.WNOHANG)
    finally:
        for kill in (os.killpg,) if child in statuses else (os.killpg, os.kill):
            try:
                kill(child, signal.SIGKILL)
            except OSError:
                pass
        if child not in statuses:
            reap(child, 0)
        reap(-child, 0)
        reap(-1, os.WNOHANG)
    os.write(0, b"%d\\n" % statuses[child])
finally:
    os._exit(0)
"""


def find_interpreter() -> str:
    """Return the path of this Python's interpreter, or an empty text if it has none, as in a frozen application."""
    name = f"python{sys.version_info.major}.{sys.version_info.minor}"
    # In an embedded Python, such as that of uWSGI, `sys.executable` can be the server.
    for path in (f"{sys.base_exec_prefix}/bin/{name}", sys.executable or ""):
        if path.rpartition("/")[2].startswith("python") and os.access(path, os.X_OK):
            return "" if getattr(sys, "frozen", False) else path
    return ""


def supervised(
    interpreter: str, words: tuple[str, ...], environment: Mapping[str, str], limit: float
) -> tuple[tuple[str, ...], dict[str, str]]:
    """Return the command line and the environment of a supervisor that runs a command for `limit` seconds."""
    variables = {name: value for name, value in child_environment().items() if name in _NEEDED}
    variables |= {_PREFIX + name: value for name, value in environment.items()}
    return (interpreter, "-ISB", "-c", _PROGRAM, str(limit), *words), variables

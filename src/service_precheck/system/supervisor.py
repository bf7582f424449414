"""A script that runs a command for an application. The gate never needs it.

    python -I -S supervisor.py PARENT_PID SECONDS PROGRAM [ARGUMENT...]

An application may reap all of its children, or ignore SIGCHLD. The probe would then lose the
command's exit status. gunicorn's master even takes status 3 or 4 for a worker that failed to boot,
and shuts down. So the application starts only this script, which exits with status 0.

Standard input is a socket. The script writes two lines to it: the errno of the command's start (0
for success), and then its exit status. It kills the command's process group when the command ends,
the application shuts down the socket, the parent process changes, or the time is over.

The script can import only the standard library.
"""

import os
import select
import signal
import subprocess
import sys
import time
from contextlib import suppress

# The script gets the command's variables with this prefix, so that they and its interpreter cannot
# affect each other. Arguments would show their secrets in the list of processes.
VARIABLE_PREFIX = "COMMAND_"
# The pause between two checks whether a command has ended.
POLL_SECONDS = 0.02

_CHANNEL = 0
_PR_SET_CHILD_SUBREAPER = 36


def supervise(parent: int, timeout: float, command: list[str]) -> None:
    """Run a command, and report its start and its exit status."""
    deadline = time.monotonic() + timeout
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    _adopt_orphans()
    variables = {
        name.removeprefix(VARIABLE_PREFIX): value
        for name, value in os.environ.items()
        if name.startswith(VARIABLE_PREFIX)
    }
    try:
        child = subprocess.Popen(command, env=variables, stdin=subprocess.DEVNULL, process_group=0)
    except OSError as error:
        _report(error.errno or -1)
        return
    try:
        _report(0)
        while child.poll() is None and os.getppid() == parent and time.monotonic() < deadline:
            is_shut_down, _, _ = select.select([_CHANNEL], [], [], POLL_SECONDS)
            if is_shut_down:
                break
    finally:
        _end(child)
    _report(child.returncode)


def _report(number: int) -> None:
    os.write(_CHANNEL, b"%d\n" % number)


def _adopt_orphans() -> None:
    """Keep the command's orphans from the application, which may be PID 1. See prctl(2)."""
    with suppress(ImportError, OSError, AttributeError):
        import ctypes  # noqa: PLC0415 some builds of Python lack it

        ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, ctypes.c_ulong(1))


def _end(child: subprocess.Popen[bytes]) -> None:
    """Kill and reap a command and its process group. Reap other orphans that have ended, too."""
    with suppress(OSError):
        os.killpg(child.pid, signal.SIGKILL)
    child.kill()
    child.wait()
    for processes, options in ((-child.pid, 0), (-1, os.WNOHANG)):
        with suppress(ChildProcessError):
            while os.waitpid(processes, options)[0]:
                pass


if __name__ == "__main__":
    # The application notices a failure by the missing report.
    with suppress(Exception):
        supervise(int(sys.argv[1]), float(sys.argv[2]), sys.argv[3:])

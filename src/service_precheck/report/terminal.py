"""Find out if the gate shares its terminal. The live table would erase other programs' lines."""

import os
import signal

from .output import STDERR


def is_in_background(descriptor: int) -> bool:
    """Return True if a shell has given the terminal to another job."""
    try:
        return os.tcgetpgrp(descriptor) != os.getpgrp()
    except OSError:
        # No shell controls jobs on this terminal.
        return False


def is_shared() -> bool:
    """Return True if other programs may write to the terminal on standard error."""
    # A script does not control jobs. It starts `COMMAND &` in its own process group, with SIGINT
    # ignored (POSIX).
    if is_in_background(STDERR) or signal.getsignal(signal.SIGINT) == signal.SIG_IGN:
        return True
    terminal = _file("self", STDERR)
    if not terminal:
        # This system has no /proc.
        return False
    others = _neighbours()
    # The later commands of the gate's pipeline only wait for its output.
    readers = {_file(pid, 0): pid for pid in others}
    pipe = _file("self", 1)
    while pipe.startswith("pipe:") and pipe in readers:
        pid = readers.pop(pipe)
        others.remove(pid)
        pipe = _file(pid, 1)
    return any(terminal in (_file(pid, 1), _file(pid, 2)) for pid in others)


def _neighbours() -> set[str]:
    """Return the ids of the processes in the gate's session that are not suspended.

    Leave out the gate and its ancestors, because a shell or `make` waits for the gate.
    """
    session = os.getsid(0)
    parents: dict[str, str] = {}
    running: set[str] = set()
    try:
        ids = [name for name in os.listdir("/proc") if name.isdigit()]
    except OSError:
        return running
    for pid in ids:
        try:
            if os.getsid(int(pid)) != session:
                continue
            with open(f"/proc/{pid}/stat", "rb") as file:
                state, parent = file.read().rpartition(b")")[2].split()[:2]
        except OSError, ValueError:
            # The process has ended, or it is hidden from this user.
            continue
        parents[pid] = parent.decode()
        if state != b"T":
            running.add(pid)
    pid = str(os.getpid())
    while pid in parents:
        running.discard(pid)
        pid = parents.pop(pid)
    return running


def _file(pid: str, descriptor: int) -> str:
    """Return the name of the file behind a descriptor of a process, or "" if it is unknown."""
    try:
        return os.readlink(f"/proc/{pid}/fd/{descriptor}")
    except OSError:
        return ""

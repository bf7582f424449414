"""The commands and temporary files that must not outlive this process.

`atexit` alone is not enough, because the gate ends with `os._exit` or `os.execve`.
"""

import os
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress

# At the exit and before a fork, wait this long for a command that is just starting.
START_TIMEOUT_SECONDS = 0.5
# A killed process ends at once, unless it is stuck in the kernel.
KILL_TIMEOUT_SECONDS = 1.0


class Registry:
    """The running commands and the temporary files of one process."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        """Forget everything. A forked child must not clean up for its parent."""
        # Hold this lock from before the start of a command until it is in `commands`.
        self.lock = threading.RLock()
        # The process id of each command, and a function that kills the command.
        self.commands: dict[int, Callable[[], None]] = {}
        self.files: set[str] = set()
        # Once this is True, no command may start, because nothing would kill it.
        self.exiting = False

    def pause(self) -> None:
        """Wait for a command that is starting, and let no other one start until `resume`."""
        self.lock.acquire(timeout=START_TIMEOUT_SECONDS)

    def resume(self) -> None:
        """Undo `pause`, which may have timed out."""
        with suppress(RuntimeError):
            self.lock.release()


registry = Registry()


def remove_file(path: str) -> None:
    """Remove a temporary file, unless another thread has just done so."""
    with suppress(OSError):
        os.unlink(path)
    registry.files.discard(path)


def before_exit() -> None:
    """Kill all commands, let no new one start, and remove the temporary files."""
    registry.exiting = True
    registry.pause()
    registry.resume()
    for kill in tuple(registry.commands.values()):
        kill()
    for path in tuple(registry.files):
        remove_file(path)


def before_exec() -> None:
    """Clean up, and reap the killed processes, so that the next program inherits no zombies."""
    groups = set(registry.commands)
    before_exit()
    deadline = time.monotonic() + KILL_TIMEOUT_SECONDS
    for group in groups.union(registry.commands):
        # PID 1 also becomes the parent of the command's children, so wait for the whole group.
        with suppress(ChildProcessError):
            while time.monotonic() < deadline:
                os.waitpid(-group, os.WNOHANG)
                time.sleep(0.001)
    if os.getpid() == 1:
        reap_orphans()


def reap_orphans() -> None:
    """Reap orphaned processes as PID 1 must, but never a command that a probe is waiting for."""
    if sys.platform != "linux":
        return
    if not registry.lock.acquire(blocking=False):
        # A command is starting, and is not registered yet.
        return
    try:
        with suppress(ChildProcessError):
            while ended := os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT):
                if ended.si_pid in registry.commands:
                    break
                os.waitpid(ended.si_pid, os.WNOHANG)
    finally:
        registry.lock.release()

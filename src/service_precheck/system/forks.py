"""Delays a fork of the application while one of our threads is at a dangerous point.

A child has only the thread that forked, so it can never finish what another thread has begun:

- If a thread is starting a command, the child inherits the pipe on which `Popen` waits, and the
  start never ends in the parent.
- If a thread is importing a module, the child inherits the lock of that module, and hangs when it
  imports the module itself. Probes import modules at their first use, and so do the libraries
  that they call.
- If a thread is inside OpenSSL, the child may inherit one of OpenSSL's locks, and then hangs in
  its own first TLS connection.
"""

import os
import sys
import threading
import time
import traceback
from types import FrameType

from . import clock, threads
from .cleanup import registry

# A thread that runs one of these modules may hold such a lock. Neither waits for the network.
LOCKING_MODULES = ("importlib._bootstrap", "service_precheck.net.tls")
# The wait needs a limit, because our thread may need a module that the forking thread is importing.
TIMEOUT_SECONDS = 5.0


def register() -> None:
    """Protect all later forks. Call this once, after `logging` has been imported.

    Python calls the newest hook first. The hook of `logging` takes a lock that many imports need.
    """
    if sys.platform != "win32":
        os.register_at_fork(
            before=_before_fork, after_in_parent=registry.resume, after_in_child=registry.reset
        )


def _before_fork() -> None:
    registry.pause()
    deadline = clock.monotonic() + TIMEOUT_SECONDS
    while _may_hold_lock() and clock.monotonic() < deadline:
        time.sleep(0.001)


def _may_hold_lock() -> bool:
    """Return True if one of our threads, except the current one, is in `LOCKING_MODULES`."""
    others = {thread.ident for thread in threads.running()} - {threading.get_ident()}
    if not others:
        return False
    innermost = sys._current_frames()  # noqa: SLF001 it is documented, despite its name
    frames = (frame for ident, frame in innermost.items() if ident in others)
    return any(map(_is_in_locking_module, frames))


def _is_in_locking_module(innermost: FrameType) -> bool:
    modules = (frame.f_globals.get("__name__") for frame, _ in traceback.walk_stack(innermost))
    return any(module in LOCKING_MODULES for module in modules)

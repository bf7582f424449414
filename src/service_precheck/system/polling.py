"""Wait for sockets and pipes until a deadline.

This uses poll(2), because epoll and kqueue need a descriptor of their own, and none may be free.
Windows has only select, which takes only sockets.
"""

import select
import selectors
import sys
from collections.abc import Iterable
from typing import Protocol

from . import clock

# poll(2) rejects a timeout of more than 24 days.
MAX_POLL_SECONDS = 86_400.0
if sys.platform == "win32":
    ATOMIC_WRITE_BYTES = 4096

    class _Selector(selectors.SelectSelector):
        def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
            if self.get_map():
                return super().select(timeout)
            # Windows rejects a call without sockets.
            clock.sleep(max(0, timeout or 0))
            return []

else:
    # A writable pipe takes this many bytes at once (pipe(7)): 4096 on Linux, and 512 on macOS.
    ATOMIC_WRITE_BYTES = select.PIPE_BUF


class Waitable(Protocol):
    """Any object with a file descriptor."""

    def fileno(self) -> int:
        """Return the file descriptor."""


def wait(reading: Iterable[Waitable], writing: Iterable[Waitable], deadline: float) -> set[int]:
    """Block until a file is usable or the deadline passes. Return the usable descriptors."""
    with _new_selector() as selector:
        for file in reading:
            selector.register(file, selectors.EVENT_READ)
        for file in writing:
            selector.register(file, selectors.EVENT_WRITE)
        while True:
            remaining = deadline - clock.monotonic()
            events = selector.select(min(remaining, MAX_POLL_SECONDS))
            if events or remaining <= 0:
                return {key.fd for key, _ in events}


def _new_selector() -> selectors.BaseSelector:
    if sys.platform == "win32":
        return _Selector()
    # gevent may replace this class after our import.
    return selectors.PollSelector()


def is_writable(descriptor: int) -> bool:
    """Return True if writing a line to the descriptor would not block. Windows cannot tell."""
    if sys.platform == "win32":
        return True
    with selectors.PollSelector() as selector:
        selector.register(descriptor, selectors.EVENT_WRITE)
        return bool(selector.select(0))

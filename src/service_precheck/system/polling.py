"""Wait for sockets and pipes until a deadline.

This uses poll(2), because epoll and kqueue need a descriptor of their own, and none may be free.
"""

import selectors
from collections.abc import Iterable
from typing import Protocol

from . import clock

# poll(2) rejects a timeout of more than 24 days.
MAX_POLL_SECONDS = 86_400.0


class Waitable(Protocol):
    """Any object with a file descriptor."""

    def fileno(self) -> int:
        """Return the file descriptor."""


def wait(reading: Iterable[Waitable], writing: Iterable[Waitable], deadline: float) -> set[int]:
    """Block until a file is usable or the deadline passes. Return the usable descriptors."""
    with selectors.PollSelector() as selector:
        for file in reading:
            selector.register(file, selectors.EVENT_READ)
        for file in writing:
            selector.register(file, selectors.EVENT_WRITE)
        while True:
            remaining = deadline - clock.monotonic()
            events = selector.select(min(remaining, MAX_POLL_SECONDS))
            if events or remaining <= 0:
                return {key.fd for key, _ in events}


def is_writable(descriptor: int) -> bool:
    """Return True if writing a line to the descriptor would not block."""
    with selectors.PollSelector() as selector:
        selector.register(descriptor, selectors.EVENT_WRITE)
        return bool(selector.select(0))

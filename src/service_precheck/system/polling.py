"""Wait for file descriptors until a deadline."""

from __future__ import annotations

import os
import select
from collections.abc import Iterable
from typing import Protocol

from . import clock, signals
from .threads import _MAIN, SIGNAL_CHECK, Poll, get_ident


class Waitable(Protocol):
    """Any object with a file descriptor."""

    def fileno(self) -> int:
        """Return the file descriptor."""


# The largest timeout of poll(2), in milliseconds: 24 days.
_LONGEST_POLL = 0x7FFF_FFFF


def wait(
    reading: Iterable[Waitable], writing: Iterable[Waitable], deadline: float
) -> dict[int, int]:
    """Block until a socket is usable or the deadline passes. Return the events by file descriptor."""
    poll = Poll()
    for sock in reading:
        poll.register(sock.fileno(), select.POLLIN)
    for sock in writing:
        poll.register(sock.fileno(), select.POLLOUT)
    longest, alarm = _LONGEST_POLL, -1
    if get_ident() == _MAIN:
        if signals.pipe:
            alarm = signals.pipe[0]
            poll.register(alarm, select.POLLIN)
        else:
            longest = int(SIGNAL_CHECK * 1000)
    while True:
        left = deadline - clock.monotonic()
        # Round up: a timeout of 0 ms just before the deadline would make this loop spin.
        events = dict(poll.poll(min(int(left * 1000) + 1, longest) if left > 0 else 0))
        if events.pop(alarm, 0):
            os.read(alarm, 4096)
        if events or left <= 0:
            return events


def is_writable(descriptor: int) -> bool:
    """Return True if writing a line to the descriptor would not block."""
    poll = Poll()
    poll.register(descriptor, select.POLLOUT)
    return bool(poll.poll(0))

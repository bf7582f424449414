"""Notices a blocked event loop. It accepts no requests, and makes all its open calls look slow."""

import asyncio
from contextlib import suppress

from service_precheck.system import clock

# A loop is blocked if a callback has to wait for this long.
BLOCKED_SECONDS = 1.0


class LoopWatchdog:
    """Watches the loop that handles the requests of this process.

    resumed: the `monotonic()` time at which the last block ended.
    """

    def __init__(self) -> None:
        self.resumed = 0.0
        self._loop: asyncio.AbstractEventLoop | None = None
        self._sent: float | None = None

    def watch(self, loop: asyncio.AbstractEventLoop | None) -> None:
        """Watch this loop from now on."""
        if loop is not self._loop:
            self._loop, self._sent = loop, None

    def send(self) -> None:
        """Give the loop a callback, unless one is waiting. Call this regularly."""
        loop = self._loop
        if loop is None or not loop.is_running():
            self._sent = None
        elif self._sent is None:
            self._sent = clock.monotonic()
            # The loop may have just closed.
            with suppress(RuntimeError):
                loop.call_soon_threadsafe(self._receive)

    def blocked_since(self) -> float | None:
        """Return since when the loop has been blocked, or None if it is not."""
        sent = self._sent
        if sent is None or clock.monotonic() < sent + BLOCKED_SECONDS:
            return None
        return sent

    def _receive(self) -> None:
        if self.blocked_since() is not None:
            self.resumed = clock.monotonic()
        self._sent = None


def running_loop() -> asyncio.AbstractEventLoop | None:
    """Return the caller's loop, or None with another library, such as trio."""
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None

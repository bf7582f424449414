"""Redraw lines in place on a terminal, without ever waiting for it.

`rich.live.Live` does not fit. It blocks on a suspended terminal, and its console holds back the
text of a signal handler that interrupts a frame, which leaves the cursor hidden.
"""

import math
import os

from rich.text import Text

from service_precheck.system import clock, polling

from .output import reopened

# How long the last output waits for a slow terminal. A suspended one must not delay the exit.
FLUSH_TIMEOUT_SECONDS = 0.1
FLUSH_RETRY_SECONDS = 0.002

# Every terminal emulator knows these escape sequences (ECMA-48, DEC).
HIDE_CURSOR, SHOW_CURSOR = "\x1b[?25l", "\x1b[?25h"
NO_WRAP, WRAP = "\x1b[?7l", "\x1b[?7h"
ERASE_LINE, ERASE_BELOW = "\x1b[2K", "\x1b[J"
# Ends an escape sequence that was cut in the middle.
CANCEL = "\x18"


class Display:
    """The last lines of a terminal. The cursor is hidden while they show a frame."""

    def __init__(self, descriptor: int) -> None:
        non_blocking = reopened(descriptor)
        self._descriptor = non_blocking if non_blocking >= 0 else descriptor
        # Bytes that the terminal has not taken yet.
        self._pending = b""
        self._frame: list[str] = []

    def size(self) -> os.terminal_size:
        """Return the terminal's current columns and rows."""
        try:
            columns, rows = os.get_terminal_size(self._descriptor)
        except OSError:
            columns = rows = 0
        return os.terminal_size((max(20, columns or 80), max(4, rows or 24)))

    def draw(self, lines: list[str]) -> None:
        """Replace the frame, unless the terminal has not taken all of it yet."""
        self._send("")
        if self._pending or lines == self._frame:
            return
        start = ("" if self._frame else HIDE_CURSOR) + self._to_first_line()
        # Erase each line before writing it. After a full line, the cursor is still on its last
        # character, so erasing would remove that character.
        body = "".join(f"{ERASE_LINE}{line}\r\n" for line in lines[:-1])
        # Set this first: a signal handler may run before the text is sent.
        self._frame = lines
        # End at the start of the line. At its end, the ^C of Ctrl-C could wrap it.
        self._send(f"{start}{NO_WRAP}{body}{ERASE_BELOW}{lines[-1]}{WRAP}\r")

    def finish(self, lines: list[str]) -> None:
        """Replace the frame with lines that stay, and restore the terminal."""
        self._send("", FLUSH_TIMEOUT_SECONDS)
        self._leave(self._to_first_line() + ERASE_BELOW + "".join(f"{line}\r\n" for line in lines))

    def restore(self) -> None:
        """Restore the terminal, and leave the frame on it."""
        if self._frame:
            self._leave("\r\n")

    def _leave(self, text: str) -> None:
        start = CANCEL if self._pending else ""
        end = WRAP + SHOW_CURSOR if self._frame else ""
        self._pending = b""
        self._send(start + text + end, FLUSH_TIMEOUT_SECONDS)
        self._frame = []

    def _to_first_line(self) -> str:
        """Return the escape sequence that moves the cursor to the start of the frame.

        If the terminal has become narrower, some lines now take several rows.
        """
        columns, _ = self.size()
        widths = (Text.from_ansi(line).cell_len for line in self._frame)
        rows = sum(max(1, math.ceil(width / columns)) for width in widths)
        return f"\r\x1b[{rows - 1}A" if rows > 1 else "\r"

    def _send(self, text: str, timeout: float = 0.0) -> None:
        """Add a text to the pending output, and write as much as possible in `timeout` seconds."""
        self._pending += text.encode("utf-8", "backslashreplace")
        deadline = clock.monotonic() + timeout
        while self._pending:
            try:
                if polling.is_writable(self._descriptor):
                    written = os.write(
                        self._descriptor, self._pending[: polling.ATOMIC_WRITE_BYTES]
                    )
                    self._pending = self._pending[written:]
                    continue
            except BlockingIOError:
                pass
            except OSError:
                self._pending = b""
            if clock.monotonic() >= deadline:
                return
            clock.sleep(FLUSH_RETRY_SECONDS)

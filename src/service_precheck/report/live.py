"""A live table for a terminal, redrawn in place. At the end a summary remains.

It never waits for the terminal, and restores it at the end, at a signal and at Ctrl-Z. It uses only
escape sequences that every terminal emulator knows (ECMA-48, DEC): move the cursor up, erase, hide the
cursor, and no automatic wrapping while it draws a frame.

Once the gate is in the background, it continues with plain lines.
"""

from __future__ import annotations

import _signal
import os
import time

from service_precheck.core.text import seconds
from service_precheck.engine.reports import Progress
from service_precheck.engine.state import Outcome, State, unready_optional
from service_precheck.system import clock, polling, signals

from .output import reopened, restores
from .plain import Plain
from .table import Style, Table
from .terminal import is_in_background
from .words import advice, ended_by, needs_advice, sentence

# If the gate opens within this many seconds, it shows only the summary.
FIRST = 0.15
GAP = 0.125
# Drawing may use at most this share of the time, because a frame with a thousand targets takes long to draw.
SHARE = 0.05
# How many seconds the summary waits for a slow terminal. A suspended terminal must not delay the exit.
PATIENCE = 0.1

HIDE, SHOW = "\x1b[?25l", "\x1b[?25h"
NO_WRAP, WRAP = "\x1b[?7l", "\x1b[?7h"
ERASE, BELOW = "\x1b[2K", "\x1b[J"
# Ends an escape sequence that was cut in the middle.
CANCEL = "\x18"


class Live:
    """Draws on the terminal that a descriptor refers to. With `verbose`, it shows the number of attempts."""

    __slots__ = (
        "_descriptor",
        "_drawn",
        "_due",
        "_gate",
        "_hidden",
        "_own",
        "_pending",
        "_plain",
        "_ready_after",
        "_style",
        "_widths",
        "verbose",
        "wake",
    )

    def __init__(self, descriptor: int, verbose: bool) -> None:
        self._descriptor = descriptor
        own = reopened(descriptor)
        # A negative descriptor means that there is no terminal.
        self._own = own if own >= 0 else descriptor
        self._style = Style(os.environ, verbose)
        self._gate: Progress | None = None
        # The report that has replaced the table.
        self._plain: Plain | None = None
        # Bytes that the terminal has not taken yet.
        self._pending = b""
        # The lines of the frame on the screen, and their widths.
        self._drawn: list[str] = []
        self._widths: list[int] = []
        self._ready_after: dict[tuple[str, str], float] = {}
        self._hidden = False
        self._due = 0.0
        self.verbose = verbose
        self.wake = float("inf")

    def begin(self, gate: Progress) -> None:
        self._gate = gate
        self._due = self.wake = clock.monotonic() + FIRST
        signals.before_exit.append(self._ended_by)
        restores.append(self._leave)
        if _signal.getsignal(_signal.SIGTSTP) == _signal.SIG_DFL:
            _signal.signal(_signal.SIGTSTP, self._stopped)

    def changed(self, state: State) -> None:
        if self._plain is not None:
            self._plain.changed(state)
            return
        assert self._gate is not None
        if state.ready:
            self._ready_after[state.name, state.target] = self._gate.waited()
        self.wake = min(self.wake, self._due)

    def attempted(self, state: State) -> None:
        if self._plain is not None:
            self._plain.attempted(state)
            return
        self.wake = min(self.wake, self._due)

    def noted(self, name: str, text: str) -> None:
        """Do nothing while there is a table, because it shows the server in the next verdict."""
        if self._plain is not None:
            self._plain.noted(name, text)

    def tick(self, now: float) -> None:
        if plain := self._replacement():
            if plain.wake <= now:
                plain.tick(now)
            self.wake = plain.wake
            return
        assert self._gate is not None
        before = time.thread_time()
        self._draw()
        self._due = clock.monotonic() + max(GAP, (time.thread_time() - before) / SHARE)
        next_second = self._gate.begun + int(self._gate.waited()) + 1.0
        self.wake = max(self._due, next_second)

    def end(self, outcome: Outcome) -> None:
        closing = [sentence(outcome)]
        if outcome.ready and len(outcome.states) == 1 and not unready_optional(outcome.states):
            # The only row already says that the dependency is ready.
            closing = []
        elif not outcome.ready and needs_advice(outcome):
            closing.append(advice(outcome))
        if plain := self._replacement():
            plain.end(outcome)
        else:
            self._finish(outcome.states, outcome.waited, closing)
        # Remove these functions only now, because they must restore the terminal if a signal arrives
        # earlier.
        signals.before_exit.remove(self._ended_by)
        restores.remove(self._leave)

    def _replacement(self) -> Plain | None:
        """Return the plain report if the gate is or was in the background. There, a frame would erase other text."""
        if self._plain is None and self._descriptor >= 0 and is_in_background(self._descriptor):
            from .plain import Plain

            assert self._gate is not None
            self._leave()
            self._plain = Plain(self._descriptor, self.verbose, False)
            self._plain.begin(self._gate)
            for state in self._gate.states():
                if state.verdict is not None:
                    self._plain.changed(state)
        return self._plain

    def _draw(self) -> None:
        """Draw the current state over the last frame."""
        self._flush()
        if self._pending:
            return
        columns, rows = self._size()
        assert self._gate is not None
        table = Table(
            self._gate.states(), self._gate.waited(), self._ready_after, columns, self._style
        )
        lines = table.frame(rows, self._gate.settings.timeout)
        drawn = [line.rendered(self._style) for line in lines]
        if drawn == self._drawn:
            return
        # Erase each line before writing it. After a full line, the cursor is still on its last character, so
        # erasing would remove that character.
        body = "".join(f"{ERASE}{line}\r\n" for line in drawn[:-1])
        # Return to the start of the last line. Ctrl-C makes the terminal print ^C, which would wrap a full
        # line if the cursor were at its end.
        text = f"{self._up(columns)}{NO_WRAP}{body}{BELOW}{drawn[-1]}{WRAP}\r"
        self._drawn, self._widths = drawn, [line.width for line in lines]
        hide = "" if self._hidden else HIDE
        # Set this first: a signal handler may run before the text is sent.
        self._hidden = True
        self._send(hide + text)

    def _finish(self, states: tuple[State, ...], waited: float, closing: list[str]) -> None:
        """Replace the frame with the summary, and restore the terminal."""
        columns, _ = self._size()
        table = Table(states, waited, self._ready_after, columns, self._style)
        lines = [line.rendered(self._style) for line in table.summary(closing)]
        self._flush(PATIENCE)
        start = CANCEL if self._pending else ""
        self._pending = b""
        text = start + self._up(columns) + BELOW + "\r\n".join(lines) + "\r\n"
        self._send(text + (WRAP + SHOW if self._hidden else ""), PATIENCE)
        self._hidden = False
        self._drawn, self._widths = [], []

    def _leave(self) -> None:
        """Restore the terminal, and leave the frame on it."""
        if self._hidden:
            self._pending = b""
            self._send(f"{CANCEL}{WRAP}{SHOW}\r\n", PATIENCE)
            self._hidden = False
            self._drawn, self._widths = [], []

    def _ended_by(self, number: int) -> None:
        if self._replacement():
            # The plain report has added its own function to `signals.before_exit`, which runs next.
            return
        assert self._gate is not None
        after = seconds(self._gate.waited())
        closing = [f"{ended_by(number)} after {after}"]
        self._finish(self._gate.states(), self._gate.waited(), closing)

    def _stopped(self, _number: int, _frame: object) -> None:
        """Handle Ctrl-Z: return the terminal to the shell, and later continue below the shell's output."""
        self._leave()
        os.kill(os.getpid(), _signal.SIGSTOP)
        # Draw again when the gate's loop runs next. The signal has already woken it.
        self._due = self.wake = clock.monotonic()

    def _up(self, columns: int) -> str:
        """Return the escape sequence that moves the cursor to the first line of the last frame.

        If the terminal has become narrower, some lines of that frame now take several rows.
        """
        rows = sum(max(1, -(-width // columns)) for width in self._widths)
        return f"\r\x1b[{rows - 1}A" if rows > 1 else "\r"

    def _size(self) -> tuple[int, int]:
        """Return the terminal's columns and rows.

        Reading them for each frame is simpler than handling the signal for a changed size.
        """
        try:
            columns, rows = os.get_terminal_size(self._own)
        except OSError:
            columns, rows = 80, 24
        return max(20, columns or 80), max(4, rows or 24)

    def _send(self, text: str, patience: float = 0.0) -> None:
        self._pending += text.encode("utf-8", "backslashreplace")
        self._flush(patience)

    def _flush(self, patience: float = 0.0) -> None:
        """Write as much of the pending output as the terminal accepts within `patience` seconds."""
        if self._own < 0:
            self._pending = b""
        until = clock.monotonic() + patience
        while self._pending:
            try:
                if polling.is_writable(self._own):
                    self._pending = self._pending[os.write(self._own, self._pending[:4096]) :]
                    continue
            except BlockingIOError:
                pass
            except OSError:
                self._pending = b""
                return
            if clock.monotonic() >= until:
                return
            clock.sleep(0.002)

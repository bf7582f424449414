"""A live table for a terminal, redrawn in place. At the end a summary remains.

The report restores the terminal at the end, at a signal and at Ctrl-Z.
Once the gate is in the background, it continues with plain lines.
"""

import os
import signal
import time

from service_precheck.core.text import seconds
from service_precheck.engine.reports import Progress, Report
from service_precheck.engine.state import Outcome, State, blocking, warnings
from service_precheck.system import clock, signals

from .display import Display
from .output import restores
from .plain import Plain
from .table import Style, Table
from .terminal import is_in_background
from .words import advice, ended_by, leaves, needs_advice, remedy, sentence, title

# If the gate opens within this many seconds, it shows only the summary.
FIRST_FRAME_SECONDS = 0.15
MIN_FRAME_SECONDS = 0.125
# Drawing may use at most this share of the time, because a frame with a thousand targets takes long
# to draw.
MAX_CPU_SHARE = 0.05


class Live(Report):
    """Draws on a terminal. With `verbose`, it shows the number of attempts."""

    def __init__(self, descriptor: int, verbose: bool) -> None:
        self._descriptor = descriptor
        self._display = Display(descriptor)
        self._style = Style(os.environ, verbose)
        # The report that has replaced the table.
        self._plain: Plain | None = None
        self._ready_after: dict[tuple[str, str], float] = {}
        # The name and target of each dependency whose cause has lasted a few seconds.
        self._lasting: set[tuple[str, str]] = set()
        self._notes: list[str] = []
        self._due = 0.0
        self.verbose = verbose

    def begin(self, gate: Progress) -> None:
        super().begin(gate)
        self._due = self.wake = clock.monotonic() + FIRST_FRAME_SECONDS
        signals.before_exit.append(self._ended_by)
        restores.append(self._display.restore)
        if signal.getsignal(signal.SIGTSTP) == signal.SIG_DFL:
            signal.signal(signal.SIGTSTP, self._stopped)

    def changed(self, state: State) -> None:
        if self._plain is not None:
            self._plain.changed(state)
            return
        self._lasting.discard((state.name, state.target))
        if state.ready:
            self._ready_after[state.name, state.target] = self._gate.waited()
        self.wake = min(self.wake, self._due)

    def lasted(self, state: State) -> None:
        if self._plain is not None:
            self._plain.lasted(state)
        else:
            self._lasting.add((state.name, state.target))
            self.wake = min(self.wake, self._due)

    def attempted(self, state: State) -> None:
        if self._plain is not None:
            self._plain.attempted(state)
        else:
            self.wake = min(self.wake, self._due)

    def noted(self, name: str, text: str) -> None:
        if self._plain is not None:
            self._plain.noted(name, text)
        else:
            self._notes.append(f"note: {name}: {text}")

    def tick(self, now: float) -> None:
        if plain := self._replacement():
            if plain.wake <= now:
                plain.tick(now)
            self.wake = plain.wake
            return
        before = time.thread_time()
        states, height = self._gate.states(), self._display.size().lines
        table = self._table(states, self._gate.waited())
        below = self._hints(states) + self._remarks(states)
        self._display.draw(table.frame(height, self._gate.settings.timeout, below))
        pause = max(MIN_FRAME_SECONDS, (time.thread_time() - before) / MAX_CPU_SHARE)
        self._due = clock.monotonic() + pause
        next_second = self._gate.begun + int(self._gate.waited()) + 1.0
        self.wake = max(self._due, next_second)

    def end(self, outcome: Outcome) -> None:
        closing = [sentence(outcome)]
        if outcome.ready and len(outcome.states) == 1 and outcome.states[0].ready:
            # The only row already says that the dependency is ready.
            closing = []
        elif not outcome.ready and needs_advice(outcome):
            closing.append(advice(outcome))
        if plain := self._replacement():
            plain.end(outcome)
        else:
            table = self._table(outcome.states, outcome.waited)
            self._display.finish(table.summary(self._remarks(outcome.states) + closing))
        # Remove these functions only now, because they must restore the terminal if a signal
        # arrives earlier.
        signals.before_exit.remove(self._ended_by)
        restores.remove(self._display.restore)

    def _hints(self, states: tuple[State, ...]) -> list[str]:
        """Return the hints for lasting causes. If targets share a hint, name the first one."""
        names: dict[str, str] = {}
        for state in leaves(blocking(states)):
            if (state.name, state.target) in self._lasting and (text := remedy(state)):
                names.setdefault(text, title(state))
        return [f"hint for {first}: {text}" for text, first in names.items()]

    def _remarks(self, states: tuple[State, ...]) -> list[str]:
        """Return the notes and the warnings."""
        lines = (f"warning: {title(state)}: {text}" for state in states for text in warnings(state))
        return [*self._notes, *lines]

    def _replacement(self) -> Plain | None:
        """Return the plain report if the gate is or was in the background."""
        if self._plain is None and is_in_background(self._descriptor):
            self._display.restore()
            self._plain = Plain(self._descriptor, self.verbose, False)
            self._plain.begin(self._gate)
            for state in self._gate.states():
                if state.verdict is not None:
                    self._plain.changed(state)
        return self._plain

    def _table(self, states: tuple[State, ...], waited: float) -> Table:
        return Table(states, waited, self._ready_after, self._display.size().columns, self._style)

    def _ended_by(self, number: int) -> None:
        # A plain report has added its own function to `signals.before_exit`, which runs next.
        if not self._replacement():
            waited = self._gate.waited()
            closing = [*self._notes, f"{ended_by(number)} after {seconds(waited)}"]
            self._display.finish(self._table(self._gate.states(), waited).summary(closing))

    def _stopped(self, _number: int, _frame: object) -> None:
        """Handle Ctrl-Z: return the terminal to the shell, and later continue below its output."""
        self._display.restore()
        os.kill(os.getpid(), signal.SIGSTOP)
        # Draw again when the gate's loop runs next, which is within a second.
        self._due = self.wake = clock.monotonic()

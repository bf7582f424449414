"""The interface between a gate and its reports."""

import math
from typing import Protocol

from .state import GateSettings, Outcome, State


class Progress(Protocol):
    """A running gate, as a report sees it. `begun` is the `monotonic()` time of its start."""

    settings: GateSettings
    begun: float

    def waited(self) -> float:
        """Return the seconds since the gate began."""

    def states(self) -> tuple[State, ...]:
        """Return the state of each dependency, in the order given."""


class Report:
    """Receives the events of a gate, and ignores them by default. None of its methods may block."""

    # The `monotonic()` time at which the gate should call `tick`.
    wake = math.inf
    # True if the gate should call `attempted` for each verdict.
    verbose = False

    def begin(self, gate: Progress) -> None:
        """Handle the start of the gate, before the first attempt."""
        self._gate = gate

    def changed(self, state: State) -> None:
        """Handle a dependency that became ready, was lost, failed, or has a new cause."""

    def lasted(self, state: State) -> None:
        """Handle a dependency whose cause has blocked the gate for a few seconds."""

    def attempted(self, state: State) -> None:
        """Handle a verdict. The gate calls this only if `verbose` is True."""

    def noted(self, name: str, text: str) -> None:
        """Log a sentence about a target at once. Any thread may call this."""

    def tick(self, now: float) -> None:
        """Do what is due at the time `wake`."""

    def end(self, outcome: Outcome) -> None:
        """Handle the end of the gate. No other call follows."""

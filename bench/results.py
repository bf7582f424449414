"""Samples, and the goals for them."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from statistics import mean, median

MILLI, MEBI = 1000.0, 1.0 / (1 << 20)
FIGURES: dict[str, Callable[[list[float]], float]] = {
    "median": median,
    "mean": mean,
    "max": max,
    "sum": sum,
}


@dataclass(frozen=True)
class Goal:
    """An upper limit for our figure, or for its ratio to the figure of `against`.

    `figure` is a key of `FIGURES`.
    """

    limit: float
    against: str = ""
    figure: str = "median"


class Row:
    """The samples of several programs for one quantity, in `unit`. Our program comes first."""

    def __init__(
        self, key: str, unit: str, samples: Mapping[str, Sequence[float]], goal: Goal | None = None
    ) -> None:
        self.key = key
        self.unit = unit
        self.samples = {
            name: [round(float(value), 5) for value in values] for name, values in samples.items()
        }
        self.goal = goal

    def figure(self, name: str, kind: str = "median") -> float:
        """Return one of `FIGURES` for a program's samples."""
        return FIGURES[kind](self.samples[name])

    def report(self) -> str:
        """Return a line with each program's median and range, and whether the goal is met."""
        parts = []
        for name, values in self.samples.items():
            low, high = number(min(values)), number(max(values))
            spread = "" if low == high else f" ({low} to {high})"
            parts.append(f"{name} {number(median(values))}{spread}")
        if self.goal:
            parts.append(self._result(self.goal))
        return f"{self.key} ({self.unit}): {'; '.join(parts)}"

    def _result(self, goal: Goal) -> str:
        value = self.figure(next(iter(self.samples)), goal.figure)
        quantity = goal.figure
        if goal.against:
            value /= self.figure(goal.against, goal.figure)
            quantity = f"ratio to {goal.against}"
        outcome = "met" if value <= goal.limit else "MISSED"
        return f"{quantity} {value:.4g}, goal {goal.limit:g}: {outcome}"


def number(value: float) -> str:
    """Format a number with three significant digits and no exponent.

    A whole number has no decimals.
    """
    if value >= 100 or value == int(value):
        return f"{value:.0f}"
    if value >= 10:
        return f"{value:.1f}"
    return f"{value:.2f}" if value >= 1 else f"{value:.3g}"

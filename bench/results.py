"""Samples, ratios, goals, and the tables that show them.

The ratio of paired samples is the median of the ratios of all pairs. If the machine slows down for
a minute, it slows down both sides of a pair, so the ratio stays the same.
"""

from dataclasses import dataclass
from statistics import mean, median

MILLI, MEBI = 1000.0, 1.0 / (1 << 20)


@dataclass(frozen=True)
class Goal:
    """An upper limit for the subject's figure, or for its ratio to the figure of `against`.

    `figure` is `median`, `mean` or `max`.
    """

    limit: float
    against: str = ""
    subject: str = ""
    figure: str = "median"


class Row:
    """One figure of several programs.

    If `paired`, samples with the same index come from the same round.

    The samples are in the unit shown.
    """

    def __init__(
        self,
        key: str,
        title: str,
        unit: str,
        samples: dict[str, list[float]],
        *goals: Goal,
        paired: bool = True,
        note: str = "",
    ) -> None:
        self.key = key
        self.title = title
        self.unit = unit
        # Round here, so that a page created from the JSON file is the same.
        self.samples = {
            name: [round(float(value), 5) for value in values]
            for name, values in samples.items()
            if values
        }
        self.goals = goals
        self.paired = paired
        self.note = note

    @property
    def label(self) -> str:
        """Return the title, followed by the unit.

        Omit a unit that the title already contains, such as "queries".
        """
        counted = len(self.unit) > 3 and self.unit in self.title
        return self.title if counted else f"{self.title} ({self.unit})"

    @property
    def subject(self) -> str:
        """Return the first program of the row, which is ours."""
        return next(iter(self.samples), "")

    def figure(self, name: str, kind: str = "median") -> float:
        """Return the `median`, `mean` or `max` of a program's samples."""
        values = sorted(self.samples[name])
        if kind == "mean":
            return mean(values)
        if kind == "max":
            return values[-1]
        return median(values)

    def ratio(self, subject: str, against: str, kind: str = "median") -> float | None:
        """Return the ratio of two programs' figures, or None if one is missing or zero."""
        ours, theirs = self.samples.get(subject), self.samples.get(against)
        if not ours or not theirs:
            return None
        if kind == "median" and self.paired and len(ours) == len(theirs):
            pairs = [a / b for a, b in zip(ours, theirs, strict=True) if b > 0]
            return median(pairs) if pairs else None
        below = self.figure(against, kind)
        return self.figure(subject, kind) / below if below > 0 else None

    def result(self, goal: Goal) -> tuple[float, bool] | None:
        """Return the figure that a goal limits, and whether the goal is met.

        If the figure was not measured, return None.
        """
        subject = goal.subject or self.subject
        if goal.against:
            value = self.ratio(subject, goal.against, goal.figure)
        else:
            value = self.figure(subject, goal.figure) if subject in self.samples else None
        return None if value is None else (value, value <= goal.limit)

    def verdicts(self) -> list[str]:
        """Return a text for each goal: the goal, the measured figure, and whether the goal is
        met."""
        texts = []
        for goal in self.goals:
            if goal.against:
                aim = "at most" if goal.limit == 1 else f"at most {goal.limit:g} times"
                aim += f" the {goal.figure} of {shown_as(goal.against)}"
            elif goal.figure == "max":
                aim = f"at most {self._amount(f'{goal.limit:g}')} in each run"
            else:
                aim = f"a {goal.figure} of at most {self._amount(f'{goal.limit:g}')}"
            found = self.result(goal)
            if found is None:
                texts.append(f"goal: {aim}; not measured")
                continue
            value, met = found
            shown = f"{value:.3g} times that" if goal.against else self._amount(number(value))
            if not met and f"{value:.3g}" == f"{goal.limit:.3g}":
                shown = "just above the goal"
            texts.append(f"goal: {aim}; measured: {shown}; {'met' if met else '**missed**'}")
        return texts

    def _amount(self, value: str) -> str:
        return "1 query" if self.unit == "queries" and float(value) == 1 else f"{value} {self.unit}"


def number(value: float) -> str:
    """Format a number with three significant digits and no exponent.

    A whole number has no decimals.
    """
    if value >= 100 or value == int(value):
        return f"{value:.0f}"
    if value >= 10:
        return f"{value:.1f}"
    return f"{value:.2f}" if value >= 1 else f"{value:.3g}"


def shown_as(program: str) -> str:
    """Return the name of a program as it appears in a sentence."""
    return f"the {program}" if program.endswith(" loop") else program


def table(rows: list[Row]) -> str:
    """Return the rows of a section as a Markdown table: median (minimum to maximum), and the
    goals."""
    names = list(dict.fromkeys(name for row in rows for name in row.samples))
    lines = ["| measure | " + " | ".join(names) + " | goal and result |"]
    lines.append("|---" * (len(names) + 2) + "|")
    for row in rows:
        cells = [row.label]
        for name in names:
            values = row.samples.get(name)
            if values is None:
                cells.append("")
            elif len(values) == 1:
                cells.append(number(values[0]))
            else:
                low, high = number(min(values)), number(max(values))
                cells.append(f"{number(row.figure(name))} ({low} to {high})")
        verdicts = row.verdicts()
        # A ratio of two shares of the machine's CPU time would mean nothing.
        if not verdicts and row.unit != "%":
            against = next((name for name in row.samples if name.startswith("wait4x")), "")
            ratio = row.ratio(row.subject, against)
            if against != row.subject and ratio is not None:
                times = (
                    "as much as" if f"{ratio:.3g}" == "1" else f"{ratio:.3g} times the value for"
                )
                verdicts.append(f"no goal; {times} {against}")
        cells.append("<br>".join(verdicts))
        lines.append("| " + " | ".join(cells) + " |")
    notes = dict.fromkeys(row.note for row in rows if row.note)
    return "\n".join([*lines, *(f"\n{note}" for note in notes)]) + "\n"


def from_json(data: dict[str, object]) -> Row:
    """Return the row that `as_json` wrote."""
    goals = data["goals"]
    samples = data["samples"]
    assert isinstance(goals, list)
    assert isinstance(samples, dict)
    return Row(
        str(data["key"]),
        str(data["title"]),
        str(data["unit"]),
        {str(name): [float(value) for value in values] for name, values in samples.items()},
        *(
            Goal(goal["limit"], goal["against"], subject=goal["subject"], figure=goal["figure"])
            for goal in goals
        ),
        paired=bool(data["paired"]),
        note=str(data["note"]),
    )


def as_json(row: Row) -> dict[str, object]:
    """Return the row with all of its samples, in the form of the JSON file."""
    goals = []
    for goal in row.goals:
        found = row.result(goal)
        goals.append(
            {
                "limit": goal.limit,
                "against": goal.against,
                "subject": goal.subject,
                "figure": goal.figure,
                "value": found and round(found[0], 4),
                "met": found and found[1],
            }
        )
    return {
        "key": row.key,
        "title": row.title,
        "unit": row.unit,
        "paired": row.paired,
        "note": row.note,
        "samples": row.samples,
        "goals": goals,
    }

"""The results of a run: every sample in `outages.json`, and the tables in `outages.md`."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from statistics import median

from bench.pages import Machine, Section
from tests.monitor.shop.outages import OUTAGES
from tools.docs_tables import code, table

from .trials import WATCHERS, Finding, Trial

GOAL_SECONDS = 3.0
TEXT = """\
# The monitor in ten outages

Latest run: {date}, {cpu}, {versions}. Runs of each outage: {rounds}. \
[How we measure](README.md#outages) describes the application.

Each cell shows the first alarm, and its time after the first failed call: the median, with the \
worst in parentheses. If no call fails, the time starts with the outage. An arrow leads to the \
final condition. Our goal is one alarm with the right reason, within {goal:g} s of a failed call.

{outages}
{noise}

## The monitor's messages

{messages}"""


@dataclass(frozen=True)
class Results:
    """A whole run. `noise` describes the machine during the trials."""

    machine: Machine
    trials: list[Trial]
    noise: str
    sections: dict[str, Section]

    def text(self) -> str:
        """Return the page as Markdown."""
        groups = [
            [trial for trial in self.trials if trial.outage == outage.name] for outage in OUTAGES
        ]
        messages = [(trial.outage, code(trial.findings[0].message)) for trial, *_ in groups]
        heads = "outage", "users saw", *WATCHERS, "goal"
        return TEXT.format(
            **self.machine,
            versions=", ".join(map(" ".join, self.machine["rivals"].items())),
            rounds=len(groups[0]),
            goal=GOAL_SECONDS,
            outages=table(heads, [line(trials) for trials in groups]),
            noise=self.noise,
            messages=table(("outage", "message"), messages),
        ) + "".join(section.text() for section in self.sections.values())

    def write(self, folder: Path) -> None:
        """Write both files."""
        sections = {name: section.as_json() for name, section in self.sections.items()}
        samples = json.dumps(asdict(self) | {"sections": sections}, indent=1)
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "outages.json").write_text(f"{samples}\n")
        (folder / "outages.md").write_text(self.text())


def line(trials: Sequence[Trial]) -> tuple[str, ...]:
    """Return the cells for the trials of one outage."""
    failed = sum(trial.failed for trial in trials)
    users = f"{failed} of {sum(trial.requests for trial in trials)} requests failed"
    if firsts := [trial.first_failure for trial in trials if trial.first_failure is not None]:
        users += f", the first after {median(firsts):.1f} s"
    cells = map(cell, zip(*(trial.findings for trial in trials), strict=True))
    return trials[0].outage, users, *cells, "met" if all(map(meets_goal, trials)) else "**missed**"


def cell(findings: Sequence[Finding]) -> str:
    """Return one watcher's conditions and times. Mention the runs without an alarm."""
    delays = [finding.delay for finding in findings if finding.delay is not None]
    if not delays:
        return "no alarm"
    conditions = Counter(finding.condition for finding in findings).most_common()
    text = " or ".join(condition for condition, _ in conditions)
    text += f", {median(delays):.1f} s ({max(delays):.1f})"
    missed = len(findings) - len(delays)
    return f"{text}; no alarm in {missed} of {len(findings)} runs" if missed else text


def meets_goal(trial: Trial) -> bool:
    """Return True if our monitor was right, and soon enough after a failed call."""
    delay = trial.findings[0].delay
    is_in_time = delay is not None and (trial.first_failure is None or delay <= GOAL_SECONDS)
    return trial.is_right and is_in_time

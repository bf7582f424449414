"""The results of a run: every sample as JSON, tables as Markdown, and pictures.

The pages contain only what is in the JSON file, so a test can create them again and compare.
"""

from __future__ import annotations

import datetime
import functools
import json
import os
import platform
import subprocess
from pathlib import Path
from typing import Any

from . import draw
from .results import Row, as_json, from_json, table

ROOT = Path(__file__).resolve().parents[1]
OUTPUT = ROOT / "docs" / "benchmarks"

Machine = dict[str, Any]


class Section:
    """The rows of one measure, and a sentence on the state of the machine during it."""

    def __init__(self, title: str, noise: str, rows: list[Row]) -> None:
        self.title = title
        self.noise = noise
        self.rows = rows

    def text(self) -> str:
        """Return the heading and the table."""
        shown = table(self.rows) if self.rows else "not measured"
        return f"\n## {self.title}\n\n{shown}\n{self.noise}\n"

    def as_json(self) -> dict[str, object]:
        """Return the section in the form of the JSON file."""
        return {"noise": self.noise, "rows": [as_json(row) for row in self.rows]}


class Pages:
    """`STEM.json`, `STEM.md` and the pictures of one benchmark, in one folder.

    `titles` lists the measures in their order. `drawn` lists the rows that get pictures. It
    contains the part of each row's key that follows the measure's name. If `drawn` is empty, all
    rows get pictures.
    """

    def __init__(
        self, stem: str, title: str, titles: dict[str, str], drawn: tuple[str, ...] = ()
    ) -> None:
        self.stem = stem
        self.title = title
        self.titles = titles
        self.drawn = drawn

    def read(self, folder: Path) -> tuple[Machine, dict[str, Section]]:
        """Return the stored description of the machine, and the stored sections.

        Both are empty if there is no JSON file.
        """
        file = folder / f"{self.stem}.json"
        if not file.exists():
            return {}, {}
        data = json.loads(file.read_text())
        sections = {
            name: Section(
                self.titles[name], section["noise"], [from_json(row) for row in section["rows"]]
            )
            for name, section in data["sections"].items()
        }
        return data["machine"], sections

    def write(self, folder: Path, machine: Machine, sections: dict[str, Section]) -> None:
        """Write these sections, and keep the stored sections and versions of others."""
        folder.mkdir(parents=True, exist_ok=True)
        earlier, known = self.read(folder)
        machine = machine | {"rivals": earlier.get("rivals", {}) | machine["rivals"]}
        known |= sections
        ordered = {name: known[name] for name in self.titles if name in known}
        written = {
            "machine": machine,
            "sections": {name: section.as_json() for name, section in ordered.items()},
        }
        (folder / f"{self.stem}.json").write_text(json.dumps(written, indent=1) + "\n")
        (folder / f"{self.stem}.md").write_text(self.text(machine, ordered))
        for name, section in ordered.items():
            for file, picture in self._pictures(name, section).items():
                (folder / file).write_text(picture)

    def text(self, machine: Machine, sections: dict[str, Section]) -> str:
        """Return the page as Markdown."""
        text = f"# {self.title}\n\n{header(machine)}"
        for name, section in sections.items():
            text += section.text()
            for file in self._pictures(name, section):
                text += f"\n![{section.title}]({file})\n"
        return text

    def _pictures(self, name: str, section: Section) -> dict[str, str]:
        rows = [
            row for row in section.rows if not self.drawn or row.key.partition("/")[2] in self.drawn
        ]
        return draw.pictures(name, rows)


def machine(rivals: dict[str, str]) -> Machine:
    """Describe the machine, the date and the versions of the measured programs."""
    model = next(
        (
            line.partition(":")[2].strip()
            for line in Path("/proc/cpuinfo").read_text().splitlines()
            if line.startswith("model name")
        ),
        platform.machine(),
    )
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / (1 << 30)
    return {
        "date": datetime.datetime.now(datetime.UTC).date().isoformat(),
        "cpu": f"{os.cpu_count()} cores, {model}",
        "memory": f"{memory:.0f} GiB",
        "kernel": platform.release(),
        "system": platform.freedesktop_os_release().get("PRETTY_NAME", "?"),
        "rivals": rivals,
    }


@functools.cache
def commit() -> str:
    """Return the commit that is checked out at the first call."""
    describe = ["git", "describe", "--always", "--dirty", "--exclude=*"]
    return subprocess.run(describe, cwd=ROOT, capture_output=True, text=True).stdout.strip()


def header(machine: Machine) -> str:
    """Return the first lines of a page, about the machine."""
    rivals = machine["rivals"]
    lines = [
        (
            f"Latest run: {machine['date']}, {machine['cpu']}, {machine['memory']}, "
            f"Linux {machine['kernel']},"
        )
    ]
    lines += [
        f"{machine['system']}. [How we measure](README.md) explains the rows and columns.",
        "A table may come from an earlier run. Its commit and date follow it.\n",
        (
            "Each cell shows the median of all runs, with the minimum and the maximum in "
            "parentheses. The last"
        ),
        (
            "column shows the goal for service-precheck, and whether it is met. "
            "If there is no goal, the column"
        ),
        "compares service-precheck with wait4x, if that took part.\n",
    ]
    lines += [f"- {name}: {version}" for name, version in rivals.items()]
    return "\n".join(lines) + "\n"


def jiffies() -> list[int]:
    """Return the CPU time counters of the machine, for `spent` and `noise`."""
    return [int(word) for word in Path("/proc/stat").read_text().split("\n", 1)[0].split()[1:9]]


def spent(before: list[int]) -> tuple[float, float]:
    """Return the share of CPU time since `before` that was busy, and the share that the hypervisor
    took."""
    elapsed = [after - was for after, was in zip(jiffies(), before, strict=True)]
    total = sum(elapsed) or 1
    return 1 - (elapsed[3] + elapsed[4]) / total, elapsed[7] / total


def noise(before: list[int]) -> str:
    """Return a sentence on the commit, the time, and how busy the machine was since `before`."""
    busy, stolen = spent(before)
    now = datetime.datetime.now(datetime.UTC)
    return (
        f"We measured commit {commit()} and finished at {now:%Y-%m-%d %H:%M} UTC. The machine was "
        f"{busy:.0%} busy, and the hypervisor took {stolen:.1%} of its CPU time. At the end, "
        f"the load average was {os.getloadavg()[0]:.1f}."
    )

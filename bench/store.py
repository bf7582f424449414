"""The stored samples: `bench/results/NAME.json` has a section for each measure of a benchmark."""

import datetime
import json
import os
import platform
import subprocess
from dataclasses import dataclass
from pathlib import Path

from .results import Row

ROOT = Path(__file__).resolve().parents[1]
RESULTS = ROOT / "bench" / "results"
PRODUCT = ("src", "image", "examples", "requirements", "pyproject.toml")


@dataclass(frozen=True)
class Section:
    """The rows of one measure, and the circumstances of its run.

    `versions` has the version of each competitor. `load` describes how busy the machine was.
    """

    date: str
    commit: str
    machine: str
    versions: dict[str, str]
    load: str
    rows: list[Row]


def read(file: Path) -> dict[str, Section]:
    """Return the sections of a file, by the names of their measures. The file may be missing."""
    stored = json.loads(file.read_text()) if file.exists() else {}
    return {
        name: Section(**section | {"rows": [Row(**row) for row in section["rows"]]})
        for name, section in stored.items()
    }


def write(file: Path, measure: str, section: Section) -> None:
    """Replace the section of one measure, and keep the others."""
    stored = {
        name: vars(kept) | {"rows": [_as_json(row) for row in kept.rows]}
        for name, kept in (read(file) | {measure: section}).items()
    }
    file.parent.mkdir(parents=True, exist_ok=True)
    # An interrupted run must not destroy the earlier sections.
    partial = file.with_suffix(".partial")
    partial.write_text(json.dumps(stored, indent=1) + "\n")
    partial.replace(file)


def _as_json(row: Row) -> dict[str, object]:
    return {"key": row.key, "unit": row.unit, "samples": row.samples}


def today() -> str:
    """Return the date in UTC."""
    return datetime.datetime.now(datetime.UTC).date().isoformat()


def commit() -> str:
    """Return the current commit, with `-dirty` if the product or the benchmark differs from it."""
    head = _git("rev-parse", "--short", "HEAD").stdout.strip()
    changes = _git("status", "--porcelain", "--", *PRODUCT, "bench", ":!bench/results").stdout
    return f"{head}-dirty" if changes else head


def _git(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True)


def machine() -> str:
    """Describe the processor, the memory and the system."""
    lines = Path("/proc/cpuinfo").read_text().splitlines()
    models = (line.partition(":")[2].strip() for line in lines if line.startswith("model name"))
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / (1 << 30)
    system = platform.freedesktop_os_release().get("PRETTY_NAME", "Linux")
    return f"{os.cpu_count()} cores, {next(models, platform.machine())}, {memory:.0f} GiB, {system}"


def jiffies() -> list[int]:
    """Return the CPU time counters of the machine, for `load`."""
    return [int(word) for word in Path("/proc/stat").read_text().split("\n", 1)[0].split()[1:9]]


def load(before: list[int]) -> str:
    """Describe how busy the machine was since `before`, and how much time the hypervisor took."""
    elapsed = [after - was for after, was in zip(jiffies(), before, strict=True)]
    total = sum(elapsed) or 1
    busy, stolen = 1 - (elapsed[3] + elapsed[4]) / total, elapsed[7] / total
    return f"{busy:.0%} busy, {stolen:.1%} stolen, load average {os.getloadavg()[0]:.1f}"

"""Score `precheck suggest` on public Compose files: `python -m bench.compose FOLDER`.

Clone the repositories in `labels.toml` to `FOLDER/repos/OWNER+NAME`, at their commits. A gate is
complete if it has a target of the right kind for each store. `precheck` runs without a network.
"""

from __future__ import annotations

import argparse
import shutil
import subprocess
import tomllib
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from bench import store
from bench.repositories.__main__ import OFFLINE, PRECHECK
from bench.repositories.score import Count, read_waits
from bench.results import Row

LABELS = Path(__file__).with_name("labels.toml")
RESULTS = store.RESULTS / "compose.json"


@dataclass(frozen=True)
class Project:
    """One entry of the labels."""

    name: str
    commit: str
    file: str
    needs: dict[str, list[str]]
    env: str = ""


def main() -> None:
    """Print each miss, and the totals for each half."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="contains repos/")
    parser.add_argument("--record", action="store_true", help="store the totals")
    options = parser.parse_args()
    for half, entries in tomllib.loads(LABELS.read_text()).items():
        total = Counter[Count]()
        for entry in entries:
            total += score(Project(**entry), options.folder)
        print(f"{half}: {total[Count.COMPLETE]} of {total[Count.APPLICATIONS]} complete")
        if options.record:
            record(half, total)


def score(project: Project, folder: Path) -> Counter[Count]:
    """Run `precheck suggest` on a project, and count its complete gates."""
    top = folder / "repos" / project.name
    if project.env:
        shutil.copy(top / project.env, top / ".env")
    words = [*OFFLINE, str(PRECHECK), "suggest", "--output", "json", project.file]
    waits = read_waits(subprocess.run(words, cwd=top, stdout=subprocess.PIPE, text=True).stdout)
    counts = Counter({Count.APPLICATIONS: len(project.needs)})
    for service, schemes in project.needs.items():
        covered = Counter(wait.scheme for wait in waits if wait.workload == f"default/{service}")
        if missing := Counter(schemes) - covered:
            print(f"  {project.name}: {service} lacks {', '.join(missing.elements())}")
        else:
            counts[Count.COMPLETE] += 1
    return counts


def record(half: str, total: Counter[Count]) -> None:
    """Store the totals. The first run on the held-out half gets its own row, which stays."""
    if half == "held_out" and "first_try" not in store.read(RESULTS):
        half = "first_try"
    counts = (Count.APPLICATIONS, Count.COMPLETE)
    row = Row(f"compose/{half}", half, "count", {count: [total[count]] for count in counts})
    section = store.Section(store.today(), store.commit(), store.machine(), {}, "", [row])
    store.write(RESULTS, half, section)


if __name__ == "__main__":
    main()

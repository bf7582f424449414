"""Score `precheck suggest` on public repositories: `python -m bench.repositories FOLDER`.

Clone the repositories of a file in `bench/repositories/halves` to `FOLDER/repos/OWNER+NAME`, at
their labelled commits. Unpack their charts to `FOLDER/charts/NAME-VERSION`. The benchmark fetches
nothing, and runs `precheck` without a network.
"""

from __future__ import annotations

import argparse
import re
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

from bench import store
from bench.results import Row

from .labels import HALVES, Repository, read_half
from .score import Count, read_waits, score

PRECHECK = Path(sys.executable).with_name("precheck")
OFFLINE = ("unshare", "--net", "--map-root-user")
RESULTS = store.RESULTS / "repositories.json"


def main() -> None:
    """Print the score of each repository, and the totals for each half."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="contains repos/ and charts/")
    parser.add_argument("--only", default="", metavar="TEXT", help="a part of a repository's name")
    parser.add_argument("--raw", type=Path, help="keeps precheck's output (default: FOLDER/raw)")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--reuse", action="store_true", help="score the kept output again")
    mode.add_argument("--record", action="store_true", help="store the totals of a whole half")
    options = parser.parse_args()
    folder = options.folder.resolve()
    raw = options.raw or folder / "raw"

    present = {path.name for path in folder.glob("repos/*") if options.only in path.name}
    halves = {file.stem: read_half(file) for file in sorted(HALVES.glob("*.toml"))}
    if not any(repository.name in present for half in halves.values() for repository in half):
        parser.error(f"{folder}/repos has no such repository with labels in {HALVES}")
    for half, repositories in halves.items():
        chosen = [repository for repository in repositories if repository.name in present]
        if not chosen:
            continue
        if options.record and chosen != repositories:
            parser.error(f"--record needs all repositories of {half}")
        total = Counter[Count]()
        for repository in chosen:
            print(repository.name, flush=True)
            if not options.reuse:
                suggest(repository, folder, raw)
            total += report(repository, folder, raw)
        share = total[Count.COMPLETE] / total[Count.APPLICATIONS]
        print(f"{half}, {len(chosen)} of {len(repositories)} repositories: {share:.1%} complete")
        print_counts(total)
        if options.record:
            record(half, total)


def suggest(repository: Repository, folder: Path, raw: Path) -> None:
    """Run `precheck suggest` at the top of a repository, and keep its output in `raw`."""
    start = time.monotonic()
    process = subprocess.run(
        [*OFFLINE, PRECHECK, "suggest", "--output", "json", "--charts", folder / "charts", "."],
        cwd=folder / "repos" / repository.name,
        capture_output=True,
    )
    print(f"  status {process.returncode} after {time.monotonic() - start:.0f} s")
    raw.mkdir(parents=True, exist_ok=True)
    (raw / f"{repository.name}.json").write_bytes(process.stdout)
    log = raw / f"{repository.name}.log"
    log.write_bytes(process.stderr)
    if not process.stdout:
        print(f"  no output, which counts as no gates: see {log}")


def report(repository: Repository, folder: Path, raw: Path) -> Counter[Count]:
    """Print the score of the kept output, and return its counts."""
    charts = {re.sub(r"-v?\d+\.\d.*", "", path.name) for path in folder.glob("charts/*")}
    waits = read_waits((raw / f"{repository.name}.json").read_text())
    result = score(repository, waits, charts)
    print_counts(result.counts)
    for line in sorted(result.lines):
        print(f"  {line}")
    return result.counts


def print_counts(counts: Counter[Count]) -> None:
    """Print a line for each count."""
    for count in Count:
        print(f"{counts[count]:5} {count}")


def record(half: str, total: Counter[Count]) -> None:
    """Store the totals. The first run on the organisations gets its own row, which stays."""
    if half == "organisations" and "first_try" not in store.read(RESULTS):
        half = "first_try"
    row = Row(f"repositories/{half}", half, "count", {count: [total[count]] for count in Count})
    section = store.Section(store.today(), store.commit(), store.machine(), {}, "", [row])
    store.write(RESULTS, half, section)


if __name__ == "__main__":
    main()

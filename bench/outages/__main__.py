"""`python -m bench.outages [--quick]`: measure the monitor in ten outages of a real application.

A full run takes about 20 minutes, and writes `docs/benchmarks/outages.md` and `outages.json`.
"""

from __future__ import annotations

import argparse
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest

from bench import pages
from bench.launch import Failed
from bench.pages import OUTPUT, Section
from bench.rivals import HEALTH_CHECK, PACKAGE, Field
from tests.monitor.shop.outages import OUTAGES

from .cost import cost
from .page import Results
from .trials import false_alarms, play

# The outages mostly wait, so this many shops run at the same time.
SHOPS = 3


def main() -> int:
    """Run all measures. Return 1 if one of them fails. A missed goal is not a failure."""
    description = (__doc__ or "").partition("\n")[0]
    parser = argparse.ArgumentParser(prog="bench.outages", description=description)
    parser.add_argument("--quick", action="store_true", help="run fewer rounds with shorter waits")
    parser.add_argument(
        "--output",
        type=Path,
        help="write the results to this folder (a full run writes them to docs/benchmarks)",
    )
    options = parser.parse_args()
    if os.geteuid() != 0:
        print("bench.outages: needs root, for mount namespaces", file=sys.stderr)
        return 2
    try:
        with Field([HEALTH_CHECK]) as field:
            results = measure(field, quick=options.quick)
    except (Failed, AssertionError, OSError, pytest.skip.Exception) as error:
        print(f"bench.outages: {error}", file=sys.stderr)
        return 1
    print(results.text())
    if options.output or not options.quick:
        results.write(options.output or OUTPUT)
    return 0


def measure(field: Field, *, quick: bool) -> Results:
    """Measure the costs, the outages and the healthy minutes, one after the other."""
    if field.missing:
        raise Failed(f"cannot install {HEALTH_CHECK}: {field.missing[HEALTH_CHECK]}")
    packages = field.of(PACKAGE)[HEALTH_CHECK]()
    machine = pages.machine({HEALTH_CHECK: field.rivals[HEALTH_CHECK].version})

    before = pages.jiffies()
    rows = list(cost(rounds=1 if quick else 5))
    costs = Section("Costs", pages.noise(before), rows)

    with ThreadPoolExecutor(SHOPS) as pool:
        before = pages.jiffies()
        plans = [OUTAGES[shop::SHOPS] if quick else OUTAGES for shop in range(SHOPS)]
        trials = [trial for part in pool.map(partial(play, packages), plans) for trial in part]
        noise = pages.noise(before)

        before = pages.jiffies()
        rows = list(pool.map(partial(false_alarms, packages, 30 if quick else 600), (True, False)))
        healthy = Section("A healthy application with 2% user errors", pages.noise(before), rows)
    return Results(machine, trials, noise, {"healthy": healthy, "cost": costs})


if __name__ == "__main__":
    sys.exit(main())

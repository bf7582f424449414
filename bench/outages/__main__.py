"""`python -m bench.outages`: measure the monitor in ten outages of a real application.

It stores each measure in `bench/results/outages.json`.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from bench.results import Row
from bench.rivals import HEALTH_CHECK, PACKAGE, Field
from bench.session import Session, parser
from tests.monitor.shop.outages import OUTAGES

from .cost import cost
from .trials import false_alarms, play, rows

# The outages mostly wait, so this many shops run at the same time.
SHOPS = 3
TITLES = {
    "cost": "The cost of tracking calls",
    "outages": "Ten outages",
    "healthy": "A healthy application with 2% user errors",
}


def main() -> int:
    """Run the chosen measures. Return 1 if one of them fails. A missed goal is not a failure."""
    options = parser("bench.outages", __doc__, TITLES).parse_args()
    if os.geteuid() != 0:
        print("bench.outages: needs root, for mount namespaces", file=sys.stderr)
        return 2
    session = Session("outages", options)
    with Field([HEALTH_CHECK]) as field:
        if field.missing:
            session.failures |= field.missing
            return session.finish()
        session.versions = field.versions()
        packages = field.of(PACKAGE)[HEALTH_CHECK]()
        measures = {
            "cost": partial(cost, rounds=1 if options.quick else 5),
            "outages": partial(outages, packages, quick=options.quick),
            "healthy": partial(healthy, packages, quick=options.quick),
        }
        for name in session.chosen(measures):
            session.measure(name, TITLES[name], measures[name])
    return session.finish()


def outages(packages: Sequence[str], *, quick: bool) -> Iterator[Row]:
    """Play each outage in each shop, or with `quick` in one of them."""
    plans = [OUTAGES[shop::SHOPS] if quick else OUTAGES for shop in range(SHOPS)]
    with ThreadPoolExecutor(SHOPS) as pool:
        trials = [trial for part in pool.map(partial(play, packages), plans) for trial in part]
    for outage in OUTAGES:
        yield from rows([trial for trial in trials if trial.outage == outage.name])


def healthy(packages: Sequence[str], *, quick: bool) -> Iterator[Row]:
    """Count the false alarms in ten minutes, with and without `ignore=`."""
    with ThreadPoolExecutor(SHOPS) as pool:
        yield from pool.map(partial(false_alarms, packages, 30 if quick else 600), (True, False))


if __name__ == "__main__":
    sys.exit(main())

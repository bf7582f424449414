"""`python -m bench.outages`: measure the monitor in two applications that we did not write.

It stores each measure in `bench/results/outages.json`. With `--quick`, the cases are too short for
alerts.
"""

import os
import re
import sys
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from functools import partial
from importlib.metadata import distributions
from pathlib import Path
from tempfile import TemporaryDirectory

from bench.competitors import HEALTH_CHECK
from bench.launch import Failed
from bench.results import Row
from bench.session import FAILURES, Session, parser

from .cases import CASES, Case
from .cost import cost
from .deployments import ENVIRONMENT, install
from .scores import case_row, goal_rows
from .trials import play

# The cases mostly wait, so this many run at the same time.
DEPLOYMENTS = 13
PACKAGES = "wagtail", "data-horizon", HEALTH_CHECK
TITLES = {"cases": "Outages and healthy cases", "cost": "The time of a request"}


def main() -> int:
    """Run the chosen measures. Return 1 if one of them fails. A missed goal is not a failure."""
    arguments = parser("bench.outages", __doc__, TITLES)
    arguments.add_argument(
        "--case",
        default="",
        metavar="REGEX",
        help="play only the cases whose names match, and store them only with --output",
    )
    arguments.add_argument("--rounds", type=int, default=3, help="the rounds of the measure `cost`")
    options = arguments.parse_args()
    cases = [case for case in CASES if re.search(options.case, case.name)]
    if not cases:
        arguments.error("--case matches no case in bench/outages/cases.py")
    if os.geteuid() != 0:
        arguments.error("needs root, for mount namespaces")
    session = Session("outages", options, is_trial=bool(options.case))
    installed = distributions(path=[str(path) for path in ENVIRONMENT.glob("lib/*/site-packages")])
    session.versions = {each.name: each.version for each in installed if each.name in PACKAGES}
    with TemporaryDirectory(prefix="bench-outages-") as temporary:
        folder = Path(temporary)
        install(folder)
        measures = {
            "cases": partial(play_all, cases, folder, quick=options.quick),
            "cost": partial(cost, folder, rounds=1 if options.quick else options.rounds),
        }
        for name in session.chosen(measures):
            session.measure(name, TITLES[name], measures[name])
    return session.finish()


def play_all(cases: Sequence[Case], folder: Path, *, quick: bool) -> Iterator[Row]:
    """Play the cases side by side, the longest first. Print each result at once."""
    records = {}
    with ThreadPoolExecutor(DEPLOYMENTS) as pool:
        names = {
            pool.submit(play, case, folder, quick=quick): case.name
            for case in sorted(cases, key=lambda case: -case.seconds)
        }
        for trial in as_completed(names):
            try:
                records[names[trial]] = trial.result()
            except FAILURES as error:
                print(f"  {names[trial]}: {error}", file=sys.stderr)
                continue
            row = case_row(trial.result())
            print(f"  {row.note} {row.samples}", file=sys.stderr)
    if len(records) < len(cases):
        raise Failed(f"no result for {[case.name for case in cases if case.name not in records]}")
    yield from (case_row(records[case.name]) for case in cases)
    yield from goal_rows(list(records.values()))


if __name__ == "__main__":
    sys.exit(main())

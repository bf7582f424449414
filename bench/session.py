"""The options that all benchmarks share, and the code that runs, prints and stores the measures."""

import argparse
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Collection, Iterable, Mapping
from pathlib import Path

import pytest

from . import store
from .competitors import Programs
from .launch import Failed
from .results import Row

# A function with the signature `measure(programs, *, quick)`.
type Measure = Callable[..., Iterable[Row]]

# If a server is not installed, the code that starts it raises pytest's exception for skipped tests.
FAILURES = (Failed, AssertionError, OSError, subprocess.SubprocessError, pytest.skip.Exception)


def parser(program: str, doc: str | None, measures: Collection[str]) -> argparse.ArgumentParser:
    """Return a parser with the options that `run` needs."""
    made = argparse.ArgumentParser(prog=program, description=(doc or "").partition("\n")[0])
    made.add_argument(
        "--only", action="append", choices=measures, help="run only this measure; may be repeated"
    )
    made.add_argument(
        "--quick", action="store_true", help="run fewer rounds, and store them only with --output"
    )
    made.add_argument(
        "--output", type=Path, metavar="DIR", help="store the samples here, not in bench/results"
    )
    return made


def run(suite: str, measures: Mapping[str, Measure], options: argparse.Namespace) -> int:
    """Run the chosen measures, and store each in `SUITE.json` as soon as it ends.

    A measure that fails keeps its earlier samples, and the result is then 1. A missed goal is not a
    failure.
    """
    file = (options.output or store.RESULTS) / f"{suite}.json"
    commit, status = store.commit(), 0
    with tempfile.TemporaryDirectory(prefix="bench-") as folder:
        for name in options.only or measures:
            print(f"\n## {name}\n", flush=True)
            programs, began, before = Programs(Path(folder)), time.monotonic(), store.jiffies()
            try:
                rows = list(measures[name](programs, quick=options.quick))
            except FAILURES as error:
                print(f"{name} failed: {type(error).__name__}: {error}", file=sys.stderr)
                status = 1
                continue
            load = store.load(before)
            print(*(row.report() for row in rows), sep="\n")
            print(f"\nTook {(time.monotonic() - began) / 60:.1f} minutes; {load}.", flush=True)
            if options.output or not options.quick:
                circumstances = store.today(), commit, store.machine(), programs.versions, load
                store.write(file, name, store.Section(*circumstances, rows))
    return status

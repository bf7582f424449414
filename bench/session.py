"""The options that all benchmarks share, and the code that runs, prints and stores one measure."""

import argparse
import resource
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Collection, Iterable
from pathlib import Path

import pytest

from . import store
from .launch import Failed
from .results import Row, table
from .store import RESULTS, Section

# If a server is not installed, the code that starts it raises pytest's exception for skipped tests.
FAILURES = (Failed, AssertionError, OSError, subprocess.SubprocessError, pytest.skip.Exception)


def parser(program: str, doc: str | None, measures: Collection[str]) -> argparse.ArgumentParser:
    """Return a parser with the options that `Session` needs."""
    made = argparse.ArgumentParser(prog=program, description=(doc or "").partition("\n")[0])
    made.add_argument(
        "--only", action="append", choices=measures, help="run only this measure; may be repeated"
    )
    made.add_argument(
        "--resume",
        action="store_true",
        help="skip each measure whose stored samples come from the current product",
    )
    made.add_argument(
        "--quick", action="store_true", help="run fewer rounds, and store them only with --output"
    )
    made.add_argument(
        "--output", type=Path, metavar="DIR", help="store the samples here, not in bench/results"
    )
    return made


class Session:
    """One run of a benchmark. It stores each measure in `NAME.json` as soon as the measure ends.

    A trial, like a quick run, does not replace the samples in `bench/results`.
    """

    def __init__(self, name: str, options: argparse.Namespace, *, is_trial: bool = False) -> None:
        self.versions: dict[str, str] = {}
        self.failures: dict[str, str] = {}
        self._options = options
        self._file: Path = (options.output or RESULTS) / f"{name}.json"
        self._stores = options.output or not (options.quick or is_trial)
        self._commit = store.commit()
        self._began = time.monotonic()
        self._lock = threading.Lock()
        _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))

    def chosen(self, measures: Iterable[str]) -> list[str]:
        """Return the measures that `--only` and `--resume` select."""
        stored = store.read(self._file) if self._options.resume else {}
        done = {name for name, section in stored.items() if store.is_current(section)}
        only = self._options.only
        return [name for name in measures if name not in done and (not only or name in only)]

    def measure(self, name: str, title: str, run: Callable[[], Iterable[Row]]) -> bool:
        """Run a measure. If it fails, keep its earlier samples and return False."""
        before = store.jiffies()
        rows = []
        try:
            for row in run():
                rows.append(row)
                print(f"  {row.title}: done", file=sys.stderr, flush=True)
        except FAILURES as error:
            self.failures[name] = f"{error.__class__.__name__}: {error}"
            print(f"  {name}: failed", file=sys.stderr, flush=True)
            return False
        load = store.load(before)
        section = Section(store.today(), self._commit, store.machine(), self.versions, load, rows)
        with self._lock:
            print(f"\n## {title}\n\n{table(rows)}\nThe machine: {load}.", flush=True)
            if self._stores:
                store.write(self._file, name, section)
        return True

    def finish(self) -> int:
        """Print a summary. Return 1 if a measure failed. A missed goal is not a failure."""
        print(f"\nTook {(time.monotonic() - self._began) / 60:.1f} minutes.")
        for name, reason in self.failures.items():
            print(f"Not measured: {name}: {reason}")
        return 1 if self.failures else 0

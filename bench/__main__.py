"""`python -m bench [--quick] [--only NAME]...`: measure, print the results, and write them after a
full run.

A full run takes about 25 minutes. It writes every sample to `docs/benchmarks/results.json`,
the tables to `results.md`, and pictures. It needs root to create network namespaces.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import os
import resource
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from . import cost, extras, lateness, lint, many, monitor, pages, services, signals
from .launch import Failed
from .pages import OUTPUT, Pages, Section
from .results import Row
from .rivals import ALL, Field, checkers

Measure = Callable[..., Iterator[Row]]

# The measures in ALONE need the whole machine. Those in TOGETHER mostly wait, so they run at the
# same time.
ALONE: dict[str, Measure] = {
    "cost": cost.cost,
    "tls-login": services.tls_cost,
    "extras": extras.cost,
    "limits": cost.limits,
    "many": many.many,
    "blind": signals.blind_window,
    "sigterm": signals.sigterm,
    "services-cost": services.cost,
    "services-late": services.lateness,
    "stack": services.stack,
    "monitor": monitor.monitor,
    "lint": lint.lint,
}
TOGETHER: dict[str, Measure] = {
    "lateness": lateness.lateness,
    "queries": lateness.queries,
    "cached": lateness.negative_cache,
    "dead": lateness.dead_resolver,
}
TITLES = {
    "cost": "CPU time and memory to check one ready target",
    "tls-login": "CPU time and memory to log in over TLS",
    "extras": "CPU time and memory of the extras",
    "limits": "Time to check a ready port under a CPU limit",
    "many": "A hundred and a thousand targets",
    "blind": "Time until process 1 reacts to SIGTERM",
    "sigterm": "Time from SIGTERM to exit, depending on what the program does",
    "lateness": "Delay from a target becoming ready to the exit",
    "queries": "Load on other systems while waiting",
    "cached": "With a DNS cache that remembers missing names",
    "dead": "With dead DNS servers",
    "services-cost": "Services with their own protocols: CPU time and memory",
    "services-late": "Services with their own protocols: delay after a service is ready",
    "stack": "One gate that waits for eight servers",
    "monitor": "The monitor",
    "lint": "Time to lint a large stack",
}
PAGES = Pages("results", "Results", TITLES)


def main() -> int:
    """Run the chosen measures. Return 1 if one of them fails. A missed goal is not a failure."""
    parser = argparse.ArgumentParser(prog="bench", description=(__doc__ or "").partition("\n")[0])
    names = [*ALONE, *TOGETHER]
    parser.add_argument("--quick", action="store_true", help="run fewer rounds with shorter waits")
    parser.add_argument(
        "--only", action="append", choices=names, help="run only this measure; may be repeated"
    )
    parser.add_argument(
        "--rival", action="append", choices=ALL, help="run only this program; may be repeated"
    )
    parser.add_argument(
        "--output",
        type=Path,
        help="write the results to this folder (a full run writes them to docs/benchmarks)",
    )
    parser.add_argument("--wait4x", type=wait4x, metavar="PROGRAM", help="the full build of wait4x")
    options = parser.parse_args()
    if os.geteuid() != 0:
        print("bench: needs root, for network namespaces and cgroups", file=sys.stderr)
        return 2
    chosen = [name for name in names if not options.only or name in options.only]
    output = options.output or (
        OUTPUT if not (options.quick or options.only or options.rival) else None
    )
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))

    began = time.monotonic()
    sections: dict[str, Section] = {}
    failures: dict[str, str] = {}
    with Field(options.rival or ALL, options.wait4x) as field:
        machine = pages.machine({rival.name: rival.version for rival in field.rivals.values()})
        print(pages.header(machine))
        failures |= field.missing

        together = [name for name in chosen if name in TOGETHER]
        all_set_up = threading.Barrier(max(1, len(together)))

        def set_up() -> None:
            with contextlib.suppress(threading.BrokenBarrierError):
                all_set_up.wait()

        field.set_up = set_up

        def measure(name: str) -> None:
            rows: list[Row] = []
            before = pages.jiffies()
            try:
                for row in (ALONE | TOGETHER)[name](field, quick=options.quick):
                    rows.append(row)
                    print(f"  {row.title}: done", file=sys.stderr, flush=True)
            # If a test server is not installed, the code that starts it raises pytest's exception
            # for skipped tests. For the benchmark, that is a failure.
            except (Failed, AssertionError, OSError, pytest.skip.Exception) as error:
                failures[name] = f"{error.__class__.__name__}: {error}"
                if name in TOGETHER:
                    all_set_up.abort()
            sections[name] = Section(TITLES[name], pages.noise(before), rows)
            print(sections[name].text(), flush=True)

        for name in chosen:
            if name in ALONE:
                measure(name)
        with concurrent.futures.ThreadPoolExecutor(max(1, len(together))) as pool:
            for future in [pool.submit(measure, name) for name in together]:
                future.result()
    summary = f"Took {(time.monotonic() - began) / 60:.1f} minutes.\n"
    summary += "".join(f"\nNot measured: {name}: {why}\n" for name, why in failures.items())
    print(summary)
    if output is not None:
        PAGES.write(output, machine, sections)
    return 1 if failures else 0


def wait4x(path: str) -> str:
    """Return the absolute path of this build of wait4x.

    If it is something else, argparse shows an error.
    """
    program = str(Path(path).resolve())
    try:
        checkers(program)
    except (Failed, OSError, subprocess.SubprocessError):
        raise argparse.ArgumentTypeError(f"{program} is not a program of wait4x") from None
    return program


if __name__ == "__main__":
    sys.exit(main())

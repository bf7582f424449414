"""`python -m bench.cluster [--quick] [--only NAME]...`: measure on a real Kubernetes cluster.

A full run takes about an hour and a half. After each measure, it writes `docs/benchmarks/cluster.*`
and updates the other pages that show these figures. It starts a new cluster for each measure. Like
`make cluster-test`, it needs root, Debian, Go and micromamba.
"""

from __future__ import annotations

import argparse
import resource
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import pytest

from bench import docs_tables, pages
from bench.launch import Failed
from bench.pages import OUTPUT, Section
from bench.results import Row
from bench.rivals import DEBIAN, GATE, GETADDRINFO, NSLOOKUP, Field
from tools.cluster import __main__ as run
from tools.cluster.settings import BIN

from . import PAGES, TITLES, airflow, fleet, start, stories, why

Measure = Callable[..., Iterator[Row]]

MEASURES: dict[str, Measure] = {
    "start": start.measure,
    "mysql": stories.mysql,
    "hdfs": stories.hdfs,
    "airflow": airflow.measure,
    "fleet": fleet.uncached,
    "fleet-cached": fleet.cached,
    "why": why.measure,
}


def main() -> int:
    """Run the chosen measures. Return 1 if one of them fails. A missed goal is not a failure."""
    parser = argparse.ArgumentParser(
        prog="bench.cluster", description=(__doc__ or "").partition("\n")[0]
    )
    parser.add_argument(
        "--quick", action="store_true", help="run fewer rounds and gates with shorter waits"
    )
    parser.add_argument(
        "--only", action="append", choices=MEASURES, help="run only this measure; may be repeated"
    )
    parser.add_argument(
        "--output",
        type=lambda text: Path(text).resolve(),
        help="write the results to this folder (a full run writes them to docs/benchmarks)",
    )
    parser.add_argument(
        "--baseline",
        type=Path,
        metavar="DIR",
        help="an earlier dist/image, for the measure `start`",
    )
    options = parser.parse_args()
    measures = MEASURES | {"start": partial(start.measure, baseline=options.baseline)}
    if reason := run.missing():
        print(f"bench.cluster: this machine cannot run a cluster: {reason}", file=sys.stderr)
        return 2
    if run.pid():
        print(
            "bench.cluster: a cluster is already running; stop it with `make cluster-down`",
            file=sys.stderr,
        )
        return 2
    output = options.output or (OUTPUT if not (options.quick or options.only) else None)
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))

    began = time.monotonic()
    failures: dict[str, str] = {}
    # The measure `start` uses only images.
    rivals = () if options.only == ["start"] else (GATE, DEBIAN, NSLOOKUP, GETADDRINFO)
    with Field(rivals) as field:
        versions = {rival.name: rival.version for rival in field.rivals.values()}
        machine = pages.machine(versions | parts())
        print(pages.header(machine))
        failures |= field.missing
        for name, measure in measures.items():
            if options.only and name not in options.only:
                continue
            rows: list[Row] = []
            before = pages.jiffies()
            try:
                rows += measure(field, quick=options.quick)
            # If a test server is not installed, the code that starts it raises pytest's exception
            # for skipped tests. For the benchmark, that is a failure.
            except (
                *(Failed, AssertionError, OSError, subprocess.SubprocessError),
                pytest.skip.Exception,
            ) as error:
                failures[name] = f"{error.__class__.__name__}: {error}"
                continue
            section = Section(TITLES[name], pages.noise(before), rows)
            print(section.text(), flush=True)
            if output is not None:
                PAGES.write(output, machine, {name: section})
            if output == OUTPUT:
                docs_tables.main()
    summary = f"Took {(time.monotonic() - began) / 60:.1f} minutes.\n"
    summary += "".join(f"\nNot measured: {name}: {reason}\n" for name, reason in failures.items())
    print(summary)
    return 1 if failures else 0


def parts() -> dict[str, str]:
    """Return the versions of the programs in the cluster."""
    versions = {}
    programs = {"Kubernetes": str(BIN / "kubelet"), "containerd": "containerd", "runc": "runc"}
    for name, program in programs.items():
        result = subprocess.run([program, "--version"], capture_output=True, text=True, check=True)
        versions[name] = result.stdout.splitlines()[0].removeprefix(name).strip()
    for name, program in (("CoreDNS", "coredns"), ("etcd", "etcd")):
        versions[name] = (BIN / program).resolve().name.rpartition("-")[2]
    return versions


if __name__ == "__main__":
    sys.exit(main())

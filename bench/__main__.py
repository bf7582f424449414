"""`python -m bench`: compare the gate and the monitor with other programs on this machine.

It stores each measure in `bench/results/local.json`, from which `make docs` fills the tables of
`docs/explanations/benchmarks.md`. It needs root to create network namespaces.
"""

import argparse
import concurrent.futures
import contextlib
import os
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

from tools.servers.paths import cache

from . import (
    cost,
    first_steps,
    folders,
    late_user,
    lateness,
    lint,
    many,
    monitor,
    published_port,
    server_load,
    servers,
    services,
    signals,
    size,
    slow_start,
    verdicts,
)
from .competitors import ALL, WAIT4X, InstalledPrograms, checkers
from .launch import Failed
from .results import Row
from .session import Session, parser

Measure = Callable[..., Iterator[Row]]

# The measures in ALONE need the whole machine. Those in TOGETHER mostly wait, so they run at the
# same time.
ALONE: dict[str, Measure] = {
    "cost": cost.cost,
    "first-steps": first_steps.measure,
    "folders": folders.measure,
    "tls-login": services.tls_cost,
    "limits": cost.limits,
    "many": many.many,
    "sigterm": signals.sigterm,
    "suspend": signals.suspend,
    "services-late": services.lateness,
    "slow-start": slow_start.measure,
    "late-user": late_user.measure,
    "server-load": server_load.measure,
    "stack": services.stack,
    "monitor": monitor.monitor,
    "servers": servers.measure,
    "lint": lint.lint,
    "size": size.size,
    "verdicts": verdicts.verdicts,
    "published-port": published_port.measure,
}
TOGETHER: dict[str, Measure] = {
    "lateness": lateness.lateness,
    "queries": lateness.queries,
}
TITLES = {
    "cost": "CPU time and memory to check one ready target",
    "first-steps": "auto at PostgreSQL and Redis",
    "folders": "CPU time to check a folder of migrations",
    "tls-login": "CPU time and memory to log in over TLS",
    "limits": "Time to check a ready port under a CPU limit",
    "many": "A hundred and a thousand targets",
    "sigterm": "Time from SIGTERM to exit, depending on what the program does",
    "suspend": "Hangs after the program was suspended",
    "lateness": "Delay from a target becoming ready to the exit",
    "queries": "Load on other systems while waiting",
    "services-late": "Services with their own protocols: delay after a service is ready",
    "slow-start": "Delay after a server has started slowly",
    "late-user": "Delay after a user has been created late",
    "server-load": "Load on PostgreSQL while replicas wait for a migration",
    "stack": "One gate that waits for eight servers",
    "monitor": "The monitor",
    "servers": "The monitor under the common application servers",
    "lint": "Time to lint a large stack",
    "size": "The size of the image",
    "verdicts": "Wrong verdicts about servers with an open port",
    "published-port": "Wrong verdicts about a port that Docker has published",
}
FULL_WAIT4X = cache() / "wait4x-full"


def main() -> int:
    """Run the chosen measures. Return 1 if one of them fails. A missed goal is not a failure."""
    measures = ALONE | TOGETHER
    options = parsed(measures)
    if os.geteuid() != 0:
        print("bench: needs root, for network namespaces and cgroups", file=sys.stderr)
        return 2
    session = Session("local", options, is_trial=bool(options.competitor))
    chosen = session.chosen(measures)
    with InstalledPrograms(options.competitor or ALL, options.wait4x) as installed:
        if installed.missing:
            session.failures |= installed.missing
            return session.finish()
        session.versions = installed.versions()
        together = [name for name in chosen if name in TOGETHER]
        all_set_up = threading.Barrier(max(1, len(together)))

        def set_up() -> None:
            with contextlib.suppress(threading.BrokenBarrierError):
                all_set_up.wait()

        def measure(name: str) -> None:
            try:
                session.measure(
                    name, TITLES[name], lambda: measures[name](installed, quick=options.quick)
                )
            finally:
                # If it failed early, the other measures must not wait for it.
                if name in TOGETHER:
                    all_set_up.abort()

        for name in chosen:
            if name in ALONE:
                measure(name)
        installed.set_up = set_up
        with concurrent.futures.ThreadPoolExecutor(max(1, len(together))) as pool:
            list(pool.map(measure, together))
    return session.finish()


def parsed(measures: dict[str, Measure]) -> argparse.Namespace:
    """Return the options. Exit if the run needs the full build of wait4x, and it is missing."""
    arguments = parser("bench", __doc__, measures)
    arguments.add_argument(
        "--competitor",
        action="append",
        choices=ALL,
        help="run only this program, and store the samples only with --output; may be repeated",
    )
    arguments.add_argument(
        "--wait4x",
        type=wait4x,
        default=str(FULL_WAIT4X) if FULL_WAIT4X.exists() else None,
        metavar="PROGRAM",
        help=f"the full build of wait4x (default: {FULL_WAIT4X})",
    )
    options = arguments.parse_args()
    if not options.wait4x and WAIT4X in (options.competitor or ALL):
        arguments.error(
            "the full build of wait4x is missing: get it from "
            f"https://github.com/wait4x/wait4x/releases, and save the program as {FULL_WAIT4X}"
        )
    return options


def wait4x(path: str) -> str:
    """Return the absolute path of this build of wait4x.

    If it is something else, argparse shows an error.
    """
    program = str(Path(path).resolve())
    try:
        checkers(program)
    except Failed, OSError, subprocess.SubprocessError:
        raise argparse.ArgumentTypeError(f"{program} is not a program of wait4x") from None
    return program


if __name__ == "__main__":
    sys.exit(main())

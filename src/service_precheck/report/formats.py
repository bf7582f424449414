"""What people and programs see of a gate: plain lines, a live table, JSON lines, the termination log.

Progress goes to standard error, which leaves standard output to `-- COMMAND`. JSON goes to standard
output. A report never delays the gate or changes its exit status: it skips what it cannot write at once.
"""

from __future__ import annotations

import os

from service_precheck.engine.reports import Progress, Report
from service_precheck.engine.state import Outcome, State
from service_precheck.system.files import file_version

from . import output

FORMATS = ("plain", "json", "live", "auto")
# The kubelet reads a container's termination message from this file.
TERMINATION_LOG = "/dev/termination-log"


class Several:
    """Passes each event on to several reports."""

    __slots__ = ("_reports", "verbose")

    def __init__(self, reports: list[Report]) -> None:
        self._reports = reports
        self.verbose = any(report.verbose for report in reports)

    @property
    def wake(self) -> float:
        return min(report.wake for report in self._reports)

    def begin(self, gate: Progress) -> None:
        for report in self._reports:
            report.begin(gate)

    def changed(self, state: State) -> None:
        for report in self._reports:
            report.changed(state)

    def attempted(self, state: State) -> None:
        for report in self._reports:
            if report.verbose:
                report.attempted(state)

    def noted(self, name: str, text: str) -> None:
        for report in self._reports:
            report.noted(name, text)

    def tick(self, now: float) -> None:
        for report in self._reports:
            if report.wake <= now:
                report.tick(now)

    def end(self, outcome: Outcome) -> None:
        for report in self._reports:
            report.end(outcome)


def choose(wanted: str, verbose: bool, quiet: bool, termination_log: str) -> Report:
    """Return the report that these options of the gate select."""
    output.find_closed_descriptors()
    reports: list[Report] = []
    if wanted == "auto":
        wanted = "live" if _is_terminal() else "plain"
    if wanted == "json":
        from .jsonlines import JsonLines

        reports.append(JsonLines(output.STDOUT, verbose, quiet))
    elif wanted == "live" and not quiet:
        from .live import Live

        closed = output.is_closed(output.STDERR)
        reports.append(Live(-1 if closed else output.STDERR, verbose))
    else:
        from .plain import Plain

        reports.append(Plain(output.STDERR, verbose, quiet))
    if termination_log != TERMINATION_LOG or file_version(termination_log):
        # By default, this file exists only in Kubernetes. Elsewhere, this module is not needed.
        from .termination import TerminationLog

        reports.append(TerminationLog(termination_log))
    return Several(reports) if len(reports) > 1 else reports[0]


def _is_terminal() -> bool:
    """Return True if the gate has a terminal to itself."""
    if not os.isatty(output.STDERR) or os.environ.get("TERM", "dumb") == "dumb":
        return False
    from .terminal import is_shared

    return not is_shared()

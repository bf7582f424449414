"""Choose a gate's reports: plain lines, a live table or JSON lines, and the termination log.

Progress goes to standard error, which leaves standard output to `-- COMMAND`. JSON goes to standard
output. A report never delays the gate or changes its exit status: it skips what it cannot write at
once.
"""

import os

from service_precheck.arguments import TERMINATION_LOG
from service_precheck.engine.reports import Report
from service_precheck.system.environment import HAS_JOB_CONTROL
from service_precheck.system.files import file_version

from . import output
from .plain import Plain
from .terminal import is_shared
from .termination import TerminationLog


def choose(
    format_name: str, verbose: bool, quiet: bool, termination_log: str, *, keeps_result: bool
) -> list[Report]:
    """Return the reports that these options of the gate select. See also `TerminationLog`."""
    output.find_closed_descriptors()
    reports: list[Report] = []
    if format_name in ("auto", "live") and not HAS_JOB_CONTROL:
        format_name = "plain"
    elif format_name == "auto":
        format_name = "live" if _is_terminal() else "plain"
    if format_name == "json":
        from .jsonlines import JsonLines  # noqa: PLC0415 a format loads when it is chosen

        reports.append(JsonLines(output.STDOUT, verbose, quiet))
    elif format_name == "live" and not quiet and not output.is_closed(output.STDERR):
        reports.append(_live_or_plain(verbose))
    else:
        reports.append(Plain(output.STDERR, verbose, quiet))
    if termination_log != TERMINATION_LOG or file_version(termination_log):
        # By default, this file exists only in Kubernetes.
        reports.append(TerminationLog(termination_log, keeps_result=keeps_result))
    return reports


def _live_or_plain(verbose: bool) -> Report:
    """Return the live table, or plain lines if `rich` is missing or too old."""
    try:
        from .live import Live  # noqa: PLC0415 it loads rich
    except ImportError:
        return Plain(output.STDERR, verbose, quiet=False)
    return Live(output.STDERR, verbose)


def _is_terminal() -> bool:
    """Return True if the gate has a terminal to itself."""
    if not os.isatty(output.STDERR) or os.environ.get("TERM", "dumb") == "dumb":
        return False
    return not is_shared()

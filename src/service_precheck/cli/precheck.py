"""The entry point of `precheck` and `kubectl precheck`."""

from __future__ import annotations

import os
import signal
import sys

from service_precheck.system import signals


def main() -> int:
    """Run the verb on the command line, or else the gate. Return the exit status."""
    # SIGTERM raises an exception, like Ctrl-C, so that a verb ends the programs that it started.
    if signal.getsignal(signal.SIGTERM) != signal.SIG_IGN:
        signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    signals.keep_exit_statuses()
    try:
        from . import verbs  # noqa: PLC0415 without a handler, PID 1 would lose SIGTERM meanwhile

        return verbs.run(sys.argv[1:], os.environ)
    except KeyboardInterrupt:
        signals.die_of_interrupt()
        return 128 + signal.SIGINT

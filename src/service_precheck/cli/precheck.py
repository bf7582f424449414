"""The entry point of `precheck` and `kubectl precheck`."""

import os
import signal
import sys

from service_precheck.system import cleanup, signals

from .garbage import collect_late


def main() -> int:
    """Run the subcommand on the command line, or else the gate. Return the exit status."""
    for name in ("SIGTERM", "SIGINT", "SIGHUP"):
        # Windows lacks SIGHUP.
        number = getattr(signal, name, None)
        if number and signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, _unwind)
    signals.keep_exit_statuses()
    collect_late()
    try:
        from . import dispatch  # noqa: PLC0415 without a handler, PID 1 would lose SIGTERM meanwhile

        return dispatch.run(sys.argv[1:], os.environ)
    except KeyboardInterrupt:
        signals.die_of_interrupt()
        return 128 + signal.SIGINT


def _unwind(number: int, _frame: object) -> None:
    """End the programs that threads wait for, and raise, so that a subcommand cleans up."""
    cleanup.before_exit()
    if number == signal.SIGINT:
        raise KeyboardInterrupt
    sys.exit(128 + number)

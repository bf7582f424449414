"""The entry point of `service-precheck`."""

import os
import sys
from typing import NoReturn

from service_precheck.system import signals

from .garbage import collect_late


def main() -> NoReturn:
    """Run the gate, and end the process with its exit status."""
    signals.install_handlers()
    collect_late()
    from . import gate  # noqa: PLC0415 without handlers, PID 1 would lose a signal meanwhile

    gate.run_and_exit(sys.argv[1:], os.environ)

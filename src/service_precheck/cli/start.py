"""The entry point of `service-precheck`."""

import gc
import os
import sys
from typing import NoReturn

from service_precheck.system import signals


def main() -> NoReturn:
    """Run the gate, and end the process with its exit status."""
    signals.install_handlers()
    # Modules stay until the end, so the collector would search them for garbage in vain.
    gc.disable()
    from . import gate  # noqa: PLC0415 without handlers, PID 1 would lose a signal meanwhile

    gc.freeze()
    gc.enable()
    gate.run_and_exit(sys.argv[1:], os.environ)

"""The gate's entry point. It installs the signal handlers before it loads anything else."""

from __future__ import annotations

from service_precheck.system import cleanup, signals

signals.install_handlers()


def main() -> None:
    """Run the gate and end the process with its exit status. Never returns."""
    import os
    import sys

    if sys.platform == "win32":
        sys.stderr.write("service-precheck: the gate does not run on Windows; run it in WSL\n")
        sys.exit(2)
    status = 70
    try:
        from .gate import run

        status = run(sys.argv[1:], os.environ)
    except Exception as error:
        # This is a defect in the engine. A defect in a probe becomes a verdict.
        from service_precheck.report.output import write_traceback

        write_traceback(error, in_attempt=False)
    finally:
        cleanup.before_exit()
        # A normal exit could wait for ever, because threads may be stuck in system calls.
        os._exit(status)

"""`precheck demo`: show a real gate, in a child process, that waits for four real services."""

from __future__ import annotations

import re
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from service_precheck.core.errors import invalid
from service_precheck.core.text import seconds
from service_precheck.report import output
from service_precheck.system import threads
from service_precheck.targets.target import Option
from service_precheck.targets.values import DURATION

from .demo_services import Services
from .syntax import Syntax

OPTIONS = (Option("duration", DURATION, "how long the services need to start", 14.0),)
DESCRIPTION = """\
Start four services on 127.0.0.1, one after another, and a gate that waits for
them. The demo needs no special rights, and leaves no files behind.
"""
SYNTAX = Syntax("demo", "[OPTIONS]", DESCRIPTION, OPTIONS)
# The gate gets only the variables for Python and the terminal. `auto` must not find the user's
# own servers.
INHERITED = re.compile(r"PYTHON|LC_|(DY)?LD_|(PATH|HOME|APPDATA|SYSTEMROOT|TERM|LANG|NO_COLOR)$")
POLL_SECONDS = 0.05
EXIT_TIMEOUT_SECONDS = 5.0


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Run the demo. Return the gate's exit status, or 128 + N after signal N."""
    parsed = SYNTAX.read(arguments)
    if parsed.operands:
        advice = "write precheck demo [--duration DURATION]"
        raise invalid("the demo takes no targets", advice)
    output.find_closed_descriptors()
    # The handlers only note a signal. An exception while the gate starts would leave it running.
    signals: list[int] = []
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda number, _: signals.append(number))
    try:
        temporary = tempfile.TemporaryDirectory(prefix="demo-")
    except OSError:
        problem = "there is no folder for temporary files"
        raise invalid(problem, "set TMPDIR to a writable folder") from None
    with temporary as folder:
        return _show(Services(Path(folder)), parsed.options["duration"], environment, signals)


def _show(
    services: Services, duration: float, environment: Mapping[str, str], signals: Sequence[int]
) -> int:
    """Start the services and the gate, and wait until it exits or `signals` has an item."""
    # If the demo is killed, this timeout ends the gate.
    arguments = [*services.targets(), f"--timeout={duration + 60:.0f}s"]
    shown = " \\\n    ".join(map(shlex.quote, arguments))
    settings = " ".join(f"{name}={value}" for name, value in services.settings().items())
    output.write(
        output.STDOUT,
        f"Four services on 127.0.0.1 become ready within {seconds(duration)}.\n"
        f"This gate waits for them:\n\n  export {settings}\n  precheck {shown}\n\n",
    )
    # Leave the termination log of a pod alone.
    arguments.append(f"--termination-log={services.folder / 'no-termination-log'}")
    variables = {name: environment[name] for name in environment if INHERITED.match(name)}
    variables |= services.settings()
    command = [sys.executable, "-P", "-m", "service_precheck", *arguments]
    gate = subprocess.Popen(command, env=variables)
    threads.spawn(lambda: services.start(duration), "demo")
    while gate.poll() is None and not signals:
        time.sleep(POLL_SECONDS)
    if signals:
        _stop(gate, signals[0])
        return 128 + signals[0]
    if gate.returncode == 0 and services.ready_at:
        delay = time.monotonic() - services.ready_at
        print(
            "\nThe gate showed why each service was not ready. It opened with exit status 0,\n"
            f"{delay * 1000:.0f} ms after the last service became ready."
        )
    return gate.returncode


def _stop(gate: subprocess.Popen[bytes], number: int) -> None:
    """End the gate. After Ctrl-C, the gate is already ending by itself."""
    # Windows cannot send SIGINT.
    with suppress(ValueError):
        gate.send_signal(number)
    try:
        gate.wait(EXIT_TIMEOUT_SECONDS)
    except subprocess.TimeoutExpired:
        gate.kill()
        gate.wait()

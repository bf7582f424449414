"""`precheck demo`: show a real gate, in a child process, that waits for a scripted database."""

import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from service_precheck.core.errors import invalid
from service_precheck.report import output
from service_precheck.system import threads

from .demo_database import LOGGED_IN, NO_USER, STARTING, Database
from .syntax import Syntax

DESCRIPTION = """\
Show a gate that waits for a database, which is down, then starts, and then gets
its user. The demo takes 15 seconds, and needs no special rights.
"""
SYNTAX = Syntax("demo", "[-h]", DESCRIPTION)
INTRODUCTION = """\
The database is down, then it starts, and then it still lacks the user "app".
The gate is real. The database is a script that sends PostgreSQL's replies.

$ export DATABASE_URL={url}
$ precheck -- my-app
"""
MY_APP = (sys.executable, "-c", "print('my-app: started, and my database works')")
# The gate gets only the variables for Python and the terminal. `auto` must not find the user's
# own servers.
INHERITED = re.compile(r"PYTHON|LC_|(DY)?LD_|(PATH|HOME|APPDATA|SYSTEMROOT|TERM|LANG|NO_COLOR)$")
# People can read each reason in this many seconds. A hint appears after five.
READING_SECONDS = 3.0
POLL_SECONDS = 0.05
EXIT_TIMEOUT_SECONDS = 5.0


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Run the demo. Return the gate's exit status, or 128 + N after signal N."""
    if SYNTAX.read(arguments).operands:
        raise invalid("the demo takes no targets", "write precheck demo")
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
        return _show(Path(folder, "termination-log"), environment, signals)


def _show(log: Path, environment: Mapping[str, str], signals: Sequence[int]) -> int:
    """Start the database and the gate, and wait until it exits or `signals` has an item."""
    database = Database()
    url = f"postgres://app:secret@127.0.0.1:{database.server_address[1]}/shop"
    output.write(output.STDOUT, INTRODUCTION.format(url=url))
    variables = {name: environment[name] for name in environment if INHERITED.match(name)}
    variables |= {"DATABASE_URL": url, "PRECHECK_TERMINATION_LOG": str(log)}
    log.touch()
    command = [sys.executable, "-P", "-m", "service_precheck", "--", *MY_APP]
    gate = subprocess.Popen(command, env=variables)
    threads.spawn(lambda: _play(database, log), "demo")
    while gate.poll() is None and not signals:
        time.sleep(POLL_SECONDS)
    if signals:
        _stop(gate, signals[0])
        return 128 + signals[0]
    return gate.returncode


def _play(database: Database, log: Path) -> None:
    """Take the database through its states. Even a slow gate sees each of them."""
    with suppress(OSError):
        while not log.stat().st_size:
            time.sleep(POLL_SECONDS)
    time.sleep(READING_SECONDS)
    database.reply(STARTING)
    time.sleep(READING_SECONDS)
    database.reply(NO_USER)
    time.sleep(2 * READING_SECONDS)
    database.reply(LOGGED_IN)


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

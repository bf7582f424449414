"""Wrong verdicts about the servers of `server_states`, for each step of the README."""

from __future__ import annotations

import shlex
import subprocess
from collections.abc import Iterator

from .competitors import (
    AUTO,
    AUTO_LOGIN,
    GATE,
    HTTP,
    STRICT_GATE,
    STRICT_WAIT4X,
    USUAL,
    WAIT4X,
    InstalledPrograms,
)
from .launch import Failed, Launcher
from .results import Row
from .server_states import HOST, SERVICES, Checks, State, http_states

PORT_CHECK = "nc -z"
# A program that has not succeeded after this time reports "not ready".
WAIT_SECONDS = 2
# The exit statuses of the gate and wait4x for "ready" and "not ready". Others mean an error here.
STATUSES = dict.fromkeys((AUTO, AUTO_LOGIN, STRICT_GATE, WAIT4X, STRICT_WAIT4X), (0, 1, 124))
# The gate gets the application's URL in this variable.
VARIABLE = "SERVER_URL"


def verdicts(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Yield a row for each state, with 1 for each program whose verdict is wrong."""
    with Launcher() as launcher:
        for states in (http_states,) if quick else SERVICES:
            for state in states():
                yield judged(state, installed, launcher)


def judged(state: State, installed: InstalledPrograms, launcher: Launcher) -> Row:
    """Run one program after another. Raise `Failed` if the state is not as intended."""
    confirm(state)
    wrong = {}
    for name, words in commands(state.checks, installed).items():
        state.checks.reset()
        run = launcher.ended(launcher.start(words, env={VARIABLE: state.checks.url}))
        if run.status not in STATUSES.get(name, range(126)):
            raise Failed(f"{state.title}: {name} ended with {run.status}: {launcher.tail()}")
        wrong[name] = [float((run.status == 0) != state.is_usable)]
    confirm(state)
    kind = "usable" if state.is_usable else "unusable"
    return Row(f"verdicts/{kind}/{state.title}", state.title, "wrong verdicts", wrong)


def commands(checks: Checks, installed: InstalledPrograms) -> dict[str, list[str]]:
    """Return the command line of each program."""
    arguments = {
        AUTO: (GATE, AUTO),
        AUTO_LOGIN: (GATE, AUTO_LOGIN),
        STRICT_GATE: (GATE, f"env({VARIABLE}){checks.gate_options}"),
        WAIT4X: (WAIT4X, checks.wait4x),
        STRICT_WAIT4X: (WAIT4X, checks.wait4x + checks.wait4x_options),
    }
    paths = {name: command("")[0] for name, command in installed.of(HTTP, GATE, WAIT4X).items()}
    found = {
        name: [paths[program], *text.split(), f"--timeout={WAIT_SECONDS}s"]
        for name, (program, text) in arguments.items()
        if program in paths
    }
    found[USUAL] = ["timeout", str(WAIT_SECONDS), *shlex.split(checks.usual)]
    found[PORT_CHECK] = ["nc", "-z", HOST, str(checks.port)]
    return found


def confirm(state: State) -> None:
    """Raise `Failed` unless the service's own client confirms the state."""
    words = ["timeout", str(WAIT_SECONDS), "sh", "-c", state.checks.client]
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if (done.returncode == 0) != state.is_usable:
        raise Failed(f"{state.title}: the client ended with {done.returncode}: {done.stderr}")

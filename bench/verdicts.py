"""Wrong verdicts about the servers of `server_states` and `further_states`.

The gate runs as `precheck -- app`, and with its strictest target. The default has no timeout, and
starts the application after one minute in some states. So it gets more time than the other
programs, and the services run at the same time.
"""

import contextlib
import shlex
import subprocess
from collections.abc import Callable, Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from enum import StrEnum

from image.python import PYTHON
from service_precheck.engine.state import ExitStatus
from service_precheck.targets import waivers

from . import further_states, server_states
from .competitors import DEFAULT_GATE, GATE, STRICT_GATE, STRICT_WAIT4X, USUAL, WAIT4X, Programs
from .launch import Failed, Launcher
from .results import Goal, Row
from .server_states import HOST, Checks, State

PORT_CHECK = "nc -z"
UNIT = "wrong verdicts"
# A program that has not succeeded after this time reports "not ready". It is wait4x's default.
WAIT_SECONDS = 10
# A client that must succeed gets more time, because the machine may be busy.
USABLE_CLIENT_SECONDS = 60
DEFAULT_GATE_SECONDS = waivers.SECONDS + 10
# The exit statuses of the gate and wait4x for "ready" and "not ready". Others mean an error here.
STATUSES = dict.fromkeys((DEFAULT_GATE, STRICT_GATE, WAIT4X, STRICT_WAIT4X), (0, 1, 124))
# The gate gets the application's URL in this variable.
VARIABLE = "SERVER_URL"
# The image has no `true`.
APPLICATION = f"/{PYTHON}", "-c", "pass"


class Group(StrEnum):
    """States that have a total of their own. The keys in bench/results contain these values."""

    DATABASES = "databases"
    FURTHER = "further"
    NGINX = "nginx"


SERVICES = {
    Group.DATABASES: server_states.DATABASES,
    Group.FURTHER: further_states.SERVICES,
    Group.NGINX: (server_states.http_states,),
}
GOALS = {Group.DATABASES: Goal(3)}


def measure(programs: Programs, *, quick: bool) -> Iterator[Row]:
    """Yield a row for each state, with 1 for each program whose verdict is wrong, and totals."""
    gate, wait4x = programs.gate, programs.wait4x
    with ThreadPoolExecutor(sum(map(len, SERVICES.values()))) as pool:
        jobs = {
            group: [pool.submit(_rows, group, states, gate, wait4x) for states in SERVICES[group]]
            for group in ((Group.NGINX,) if quick else Group)
        }
    for group, of_group in jobs.items():
        rows = [row for job in of_group for row in job.result()]
        yield from rows
        totals = {name: [sum(row.figure(name) for row in rows)] for name in rows[0].samples}
        yield Row(f"verdicts-total/{group}", UNIT, totals, GOALS.get(group))


def _rows(group: Group, states: Callable[[], Iterator[State]], gate: str, wait4x: str) -> list[Row]:
    """Return the rows of one service. Its servers stop even if a state fails."""
    running = states()
    assert isinstance(running, Generator)
    with contextlib.closing(running), Launcher() as launcher:
        return [
            judged(group, state, commands(state.checks, gate, wait4x), launcher)
            for state in running
        ]


def judged(group: Group, state: State, programs: dict[str, list[str]], launcher: Launcher) -> Row:
    """Run one program after another. Raise `Failed` if the state is not as intended."""
    confirm(state)
    wrong = {}
    for name, words in programs.items():
        state.checks.reset()
        seconds = DEFAULT_GATE_SECONDS if name == DEFAULT_GATE else 2 * WAIT_SECONDS
        status = exit_status(launcher, words, state.checks.url, seconds)
        if group is Group.NGINX and name == DEFAULT_GATE and status == ExitStatus.INVALID_INPUT:
            # The default does not look at HTTP services, so it has no verdict.
            continue
        if status not in (None, *STATUSES.get(name, range(126))):
            raise Failed(f"{state.title}: {name} ended with {status}: {launcher.tail()}")
        wrong[name] = [float((status == 0) != state.is_usable)]
    confirm(state)
    kind = "usable" if state.is_usable else "unusable"
    return Row(f"verdicts/{group}/{kind}/{state.title}", UNIT, wrong)


def exit_status(launcher: Launcher, words: list[str], url: str, seconds: float) -> int | None:
    """Return the exit status of a program. If it still waits after `seconds`, stop it: None."""
    run = launcher.started(launcher.start(words, env={VARIABLE: url}))
    try:
        return launcher.ended(run, seconds).status
    except Failed:
        launcher.stop(run)
        return None


def commands(checks: Checks, gate: str, wait4x: str) -> dict[str, list[str]]:
    """Return the command line of each program."""
    timeout = f"--timeout={WAIT_SECONDS}s"
    return {
        DEFAULT_GATE: [gate.removesuffix(GATE) + "precheck", "--", *APPLICATION],
        STRICT_GATE: [gate, f"env({VARIABLE}){checks.gate_options}", timeout],
        WAIT4X: [wait4x, *checks.wait4x.split(), timeout],
        STRICT_WAIT4X: [wait4x, *(checks.wait4x + checks.wait4x_options).split(), timeout],
        USUAL: ["timeout", str(WAIT_SECONDS), *shlex.split(checks.usual)],
        PORT_CHECK: ["nc", "-z", HOST, str(checks.port)],
    }


def confirm(state: State) -> None:
    """Raise `Failed` unless the service's own client confirms the state."""
    seconds = USABLE_CLIENT_SECONDS if state.is_usable else WAIT_SECONDS
    words = ["timeout", str(seconds), "sh", "-c", state.checks.client]
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if (done.returncode == 0) != state.is_usable:
        raise Failed(f"{state.title}: the client ended with {done.returncode}: {done.stderr}")
